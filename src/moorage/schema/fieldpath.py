"""Field paths as linked tuples: cheap to extend, and formatted only when an error needs them."""

from typing import Any


class MapKey(str):
    """The key of a map in a path that is shown as `[key]`."""

    __slots__ = ()


Path = tuple[Any, str | int] | None
"""None for the root, otherwise (parent path, property name or index)."""


def path_text(path: Path) -> str:
    """Format a path, as in `spec.groups[0].name`."""
    parts: list[str] = []
    while path is not None:
        path, step = path
        parts.append(f"[{step}]" if isinstance(step, int | MapKey) else f".{step}")
    return "".join(reversed(parts)).removeprefix(".")
