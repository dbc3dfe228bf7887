"""Describe a default that an upgrade changes."""

from typing import NamedTuple


class ChangedDefault(NamedTuple):
    """An omitted field, the effect of its new default, and the line that keeps the previous behavior."""

    path: str
    effect: str
    line: str

    def __str__(self) -> str:
        return (
            f"{self.path}: only on an upgrade from 0.8 or earlier, {self.effect}."
            f" To keep the behavior of that release, write `{self.line}`"
        )
