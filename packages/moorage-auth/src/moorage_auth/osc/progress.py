"""Show progress on a terminal. OpenStackClient and its libraries have no progress bar."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, TypeVar

T = TypeVar("T")


def counted(app: Any, label: str, items: Sequence[T]) -> Iterator[T]:
    """Yield the items, and keep a count on the last line of the terminal."""
    if len(items) < 2 or not (app.stdout.isatty() and app.stderr.isatty()):
        yield from items
        return

    try:
        for number, item in enumerate(items, 1):
            app.stderr.write(f"\r{label} {number}/{len(items)}")
            app.stderr.flush()
            yield item
    finally:
        app.stderr.write("\n")
