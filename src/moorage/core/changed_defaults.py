"""Describe a default that an upgrade changes."""

from typing import NamedTuple


class ChangedDefault(NamedTuple):
    """An omitted field, the effect of its new default, and the line that keeps the previous behavior."""

    path: str
    effect: str
    line: str

    def __str__(self) -> str:
        return f"{self.path}: {self.effect}. To keep the previous behavior, write `{self.line}`"
