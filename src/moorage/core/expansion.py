"""Escape `$(NAME)` in container arguments and variables, which the kubelet would expand, even from Secrets."""

from __future__ import annotations


def literal(text: str) -> str:
    return text.replace("$", "$$")
