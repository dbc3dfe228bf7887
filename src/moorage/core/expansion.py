"""Escape `$(NAME)` in container arguments and variables, which the kubelet would expand, even from Secrets."""


def literal(text: str) -> str:
    return text.replace("$", "$$")
