"""Mark the values in generated manifests that the user must supply."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

MARKER: Final = re.compile(r"<REPLACE with [^<>\n]+>")


def placeholder(what: str) -> str:
    return f"<REPLACE with {what}>"


def unfilled(value: Any, path: str = "") -> Iterator[tuple[str, str]]:
    """Yield the path and text of each value that is still a placeholder."""
    if isinstance(value, str) and MARKER.fullmatch(value.strip()):
        yield path, value.strip()
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from unfilled(item, f"{path}[{index}]")
    elif isinstance(value, dict):
        for name, item in value.items():
            yield from unfilled(item, f"{path}.{name}" if path else name)
