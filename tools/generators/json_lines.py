"""Write generated JSON with one entry per line, so that a diff or a search shows only that entry."""

import json
from typing import Any


def dumps(value: Any, depth: int = 1) -> str:
    """Format a file. The first `depth` levels have a line for each entry, and an object's keys are sorted."""
    return _format(value, depth, "") + "\n"


def _format(value: Any, depth: int, indent: str) -> str:
    if depth == 0 or not value or not isinstance(value, dict | list):
        return json.dumps(value, separators=(",", ":"), sort_keys=True, default=sorted)

    inner = f"{indent} "
    if isinstance(value, dict):
        entries = [f"{json.dumps(key)}: {_format(value[key], depth - 1, inner)}" for key in sorted(value)]
    else:
        entries = [_format(item, depth - 1, inner) for item in value]

    opening, closing = "{}" if isinstance(value, dict) else "[]"
    lines = ",\n".join(inner + entry for entry in entries)
    return f"{opening}\n{lines}\n{indent}{closing}"
