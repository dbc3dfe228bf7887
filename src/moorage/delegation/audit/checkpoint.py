"""The checkpoint of an audit directory: the changes that the node knows to be committed, and the processes that it ran.

Every audited change has an ID, which is written to its events and, in the change's own transaction, to the store.
Comparing IDs shows which changes a store or a backup lacks, without a clock.

change/{writer}   the number of this writer's last change
"""

import secrets
from collections.abc import Iterable
from pathlib import Path
from typing import Final, Literal, NamedTuple, Self

from pydantic import BaseModel, ValidationError

from moorage.core.errors import RefusedError
from moorage.delegation.store.base import Store, read_values
from moorage.process.files import write_if_changed

from .index import locked

CHECKPOINT_NAME: Final = ".checkpoint"
CHECKPOINT_START: Final = b'{"moorage_audit_checkpoint"'
CHANGES: Final = "change/"


class ChangeId(NamedTuple):
    """A writer commits one change at a time, numbered from 1. A process has one writer per concurrent change."""

    writer: str
    number: int

    @classmethod
    def of_new_writer(cls, number: int = 1) -> Self:
        """Create a change ID with a new, random writer.

        Number 0 marks a state of the store, and has no event that a restore would need.
        """
        return cls(secrets.token_hex(8), number)

    @classmethod
    def parse(cls, text: str) -> Self:
        writer, _, number = text.partition(":")
        return cls(writer, int(number))

    @property
    def key(self) -> str:
        return CHANGES + self.writer

    def __str__(self) -> str:
        return f"{self.writer}:{self.number}"


BASELINE: Final = ChangeId("baseline", 0)
"""Stands for all changes that a store had before its first change with an ID."""


class Checkpoint(BaseModel):
    moorage_audit_checkpoint: Literal[1] = 1
    writers: dict[str, int] = {}
    """The number of each writer's last change."""
    processes: dict[str, int] = {}
    """The number of each process's last registration in the store."""

    @classmethod
    def parse(cls, content: bytes, path: Path) -> Self:
        try:
            return cls.model_validate_json(content)
        except ValidationError:
            fix = "Use an intact copy, or delete it if the store has not lost any changes"
            raise RefusedError(str(path), "is damaged", fix) from None

    @classmethod
    def load(cls, directory: Path) -> Self:
        path = directory / CHECKPOINT_NAME
        try:
            return cls.parse(path.read_bytes(), path)
        except FileNotFoundError, NotADirectoryError:
            return cls()

    @classmethod
    def from_entries(cls, entries: Iterable[tuple[str, bytes]]) -> Self:
        return cls(writers={key.removeprefix(CHANGES): int(value) for key, value in entries if key.startswith(CHANGES)})

    @classmethod
    async def of_store(cls, store: Store) -> Self:
        return cls.from_entries(await read_values(store, CHANGES))

    def entries(self) -> list[tuple[str, bytes]]:
        """The entries of a store that has these changes."""
        return [(change.key, b"%d" % change.number) for change in self.last_changes()]

    def last_changes(self) -> list[ChangeId]:
        return [ChangeId(*item) for item in self.writers.items()]

    def includes(self, change: ChangeId) -> bool:
        return self.writers.get(change.writer, -1) >= change.number

    def lacks(self, changes: Iterable[ChangeId]) -> list[ChangeId]:
        return [change for change in changes if not self.includes(change)]

    def shares_history(self, other: Checkpoint) -> bool:
        common = self.writers.keys() & other.writers.keys()
        return bool(common - {BASELINE.writer})

    def add(self, *changes: ChangeId) -> None:
        for change in changes:
            if not self.includes(change):
                self.writers[change.writer] = change.number

    def merge(self, other: Checkpoint) -> None:
        self.add(*other.last_changes())
        for process, number in other.processes.items():
            self.processes[process] = max(number, self.processes.get(process, 0))

    def save(self, directory: Path) -> None:
        """Merge into the directory's file, which other processes may share."""
        with locked(directory):
            merged = self.load(directory)
            merged.merge(self)
            write_if_changed(directory / CHECKPOINT_NAME, merged.model_dump_json().encode())
