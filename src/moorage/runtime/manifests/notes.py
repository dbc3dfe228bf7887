"""Report the input that a command leaves out."""

from typing import NamedTuple


class Note(NamedTuple):
    """Says why a file or document was left out."""

    file: str
    message: str

    def __str__(self) -> str:
        return f"{self.file}: note: {self.message}"


class Unread(Note):
    """The input may declare resources, so one that seems to have no manifest must not be pruned."""

    __slots__ = ()


class Hidden(Note):
    """A hidden file, or a hidden folder with YAML or JSON files."""

    __slots__ = ()


class Blocked(Note):
    """A team's file that breaks a rule. The command continues without it, and then fails."""

    __slots__ = ()

    def __str__(self) -> str:
        return f"{self.file}: error: {self.message}"
