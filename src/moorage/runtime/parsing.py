"""Describe stored objects that do not fit their model, such as those written under another operator's CRD."""

from pydantic import ValidationError


def field_problems(error: ValidationError) -> list[tuple[str, str]]:
    """Return each field path and the rule it breaks. Unlike `str(error)`, this omits values, which may be secret."""
    return [
        ("".join(f"[{part}]" if isinstance(part, int) else f".{part}" for part in item["loc"]).lstrip("."), item["msg"])
        for item in error.errors()
    ]


def describe(error: ValidationError) -> str:
    """Summarize the first few problems in one line."""
    return "; ".join(f"{path}: {rule}" for path, rule in field_problems(error)[:10])
