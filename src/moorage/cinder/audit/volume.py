"""The record of a volume in Cinder's database."""

from datetime import datetime
from typing import Final, NamedTuple

SETTLED_STATES: Final = ("available", "in-use", "awaiting-transfer")
SETTLED_MIGRATIONS: Final = ("", "none", "success")


def backend_of(pool: str) -> str:
    return pool.partition("#")[0]


class Volume(NamedTuple):
    id: str
    status: str
    pool: str
    """Empty if the scheduler has not placed it."""
    updated_at: datetime
    migration_status: str = ""
    name: str = ""
    size: int = 0
    type_id: str = ""
    zone: str = ""
    name_id: str = ""
    source_id: str = ""
    """The volume that it was cloned from."""
    moved_id: str = ""
    """The volume whose former image this record names, if it is the source of a finished move."""
    key_id: str = ""
    """Empty for a fixed key, which Cinder never deletes."""
    is_encrypted: bool = False
    is_attached: bool = False
    is_clustered: bool = False
    is_in_group: bool = False

    @property
    def backend(self) -> str:
        return backend_of(self.pool)

    @property
    def image_id(self) -> str:
        """The ID in the name of its image, which differs from its own after some moves."""
        return self.name_id or self.id

    @property
    def is_settled(self) -> bool:
        return bool(self.pool) and self.status in SETTLED_STATES and self.migration_status in SETTLED_MIGRATIONS

    @property
    def has_failed(self) -> bool:
        return self.status.startswith("error")

    @property
    def is_move_target(self) -> bool:
        return self.migration_status.startswith("target:")

    @property
    def is_temporary(self) -> bool:
        """Whether Cinder created this record to move another volume."""
        return self.is_move_target or self.migration_status == "deleting"

    @property
    def owner_id(self) -> str:
        """The volume that a temporary record belongs to, if known."""
        return self.migration_status.removeprefix("target:") if self.is_move_target else self.moved_id

    @property
    def is_moving(self) -> bool:
        return self.status == "retyping" or self.migration_status not in (*SETTLED_MIGRATIONS, "error")

    @property
    def was_refused(self) -> bool:
        """Whether its creation failed before it reached a backend."""
        return self.status == "error" and not self.pool

    @property
    def label(self) -> str:
        return f'volume {self.id} "{self.name}"' if self.name else f"volume {self.id}"
