"""What the model remembers about each volume, snapshot and backup."""

from dataclasses import dataclass, field, replace

from tests.e2e.cinder.backup_model.client import TENANT


@dataclass
class Volume:
    backend: str
    size: int = 1
    encrypted_type: str | None = None
    content: dict = field(default_factory=dict)
    """The seed of each object that holds data, by its number."""
    image_metadata: dict = field(default_factory=dict)
    project: str = TENANT
    moves: int = 0

    @property
    def is_file(self):
        return self.backend.startswith("nfs-")

    @property
    def layout(self):
        """A restore needs the same layout. An encrypted file is qcow2, which has its size in its header."""
        return self.encrypted_type and (self.encrypted_type, self.is_file and self.size)

    def copy(self, **changes):
        return replace(self, **changes)


@dataclass
class Snapshot:
    volume: str
    state: Volume
    """The volume as it was."""


@dataclass
class Backup:
    volume: str
    state: Volume
    """The volume as it was."""
    target: str
    is_good: bool
    is_of_snapshot: bool = False
