"""The backups in Cinder's database, and what the backup service found on its target."""

from collections.abc import Sequence
from typing import NamedTuple


class Backup(NamedTuple):
    id: str
    name: str
    status: str
    volume_id: str
    created: str
    """A UTC time, in a form that sorts as text."""
    missing: str | None
    """What the target lacks. Empty if it has all the data, and None if that was not checked."""
    missing_metadata: str = ""
    """The pool and the name of the RADOS object with the volume's record, if that is gone."""

    @property
    def has_data(self) -> bool:
        return self.missing == ""

    @property
    def label(self) -> str:
        return f'backup {self.id} "{self.name}"' if self.name else f"backup {self.id}"


class Target(NamedTuple):
    backups: Sequence[Backup] = ()
    unknown: Sequence[str] = ()
    """The images or files that are named like a backup's, but which no record uses."""
