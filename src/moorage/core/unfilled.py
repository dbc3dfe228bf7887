"""Mark the values in generated manifests that the user must supply."""

import re
from collections.abc import Iterator
from typing import Any, Final

MARKER: Final = re.compile(r"<REPLACE with [^<>\n]+>")


def placeholder(what: str) -> str:
    return f"<REPLACE with {what}>"


def unfilled(value: Any, path: str = "") -> Iterator[tuple[str, str]]:
    """Yield the path and text of each value that is still a placeholder."""
    for field, text in texts_in(value, path):
        if MARKER.fullmatch(text.strip()):
            yield field, text.strip()


def texts_in(value: Any, path: str = "") -> Iterator[tuple[str, str]]:
    """Yield the path and text of each string in a JSON value."""
    if isinstance(value, str):
        yield path, value
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from texts_in(item, f"{path}[{index}]")
    elif isinstance(value, dict):
        for name, item in value.items():
            yield from texts_in(item, f"{path}.{name}" if path else name)
