"""Describe a default that an upgrade changes."""

from typing import NamedTuple


class ChangedDefault(NamedTuple):
    """An omitted field, the effect of its new default, and the line that keeps the previous behavior.

    `release` is the last one with the previous default.
    """

    path: str
    effect: str
    line: str
    release: str = "0.8"

    def __str__(self) -> str:
        return (
            f"{self.path}: only on an upgrade from {self.release} or earlier, {self.effect}."
            f" To keep the behavior of that release, write `{self.line}`"
        )
