"""Field paths as linked tuples: cheap to extend, and formatted only when an error needs them."""

from __future__ import annotations

from typing import Any, TypeAlias


class MapKey(str):
    """The key of a map in a path that is shown as `[key]`."""

    __slots__ = ()


Path: TypeAlias = tuple[Any, str | int] | None
"""None for the root, otherwise (parent path, property name or index)."""


def path_text(path: Path) -> str:
    """Format a path, as in `spec.groups[0].name`."""
    parts: list[str] = []
    while path is not None:
        path, step = path
        parts.append(f"[{step}]" if isinstance(step, int | MapKey) else f".{step}")
    return "".join(reversed(parts)).removeprefix(".")
