"""Locate the example manifests. The wheel has a copy of some; an editable install reads the checkout's."""

from __future__ import annotations

from pathlib import Path

_PACKAGE = Path(__file__).parent


def example(name: str) -> Path:
    """The path of `examples/NAME`. The folders that ship are listed under `force-include` in pyproject.toml."""
    shipped = _PACKAGE / "examples"
    return (shipped if shipped.is_dir() else _PACKAGE.parents[2] / "examples") / name
