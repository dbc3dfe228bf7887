"""The kinds of finding and of repair. Their IDs are stable, because scripts filter on them."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from typing import Final, NamedTuple

from moorage.openstack.audit.findings import Repair

SEVERITY: Final[Mapping[str, str]] = {
    "image-missing": "dangerous",
    "image-larger": "dangerous",
    "image-smaller": "dangerous",
    "scheduler-down": "broken",
    "service-down": "broken",
    "storage-unreachable": "broken",
    "volumes-stranded": "broken",
    "pool-full": "broken",
    "pool-oversubscribed": "broken",
    "default-type-missing": "broken",
    "type-backend-unknown": "broken",
    "type-spec-unmatched": "broken",
    "type-backend-unavailable": "broken",
    "type-without-capacity": "broken",
    "volume-move-stuck": "broken",
    "volume-move-leftover": "broken",
    "volume-without-backend": "broken",
    "volume-stuck": "broken",
    "volume-error": "broken",
    "service-disabled": "verify",
    "service-frozen": "verify",
    "pool-nearly-full": "verify",
    "volume-move-failed": "verify",
    "volume-reserved": "verify",
    "image-of-other-backend": "verify",
    "image-unknown": "verify",
    "volume-not-placed": "stale",
    "service-dead": "stale",
    "image-of-deleted-volume": "stale",
}
"""By the ID of a finding, in the order of a report."""


class Action(StrEnum):
    """The repairs that have commands. tests/e2e/cinder/repairs.py must run each on a real Cinder."""

    CANCEL_MOVE = "cancel-move"
    DELETE_LEFTOVER = "delete-leftover"
    DELETE_EMPTY_VOLUME = "delete-empty-volume"
    FINISH_DELETION = "finish-deletion"
    RESET_STATUS = "reset-status"
    RECORD_SIZE = "record-size"
    GROW_IMAGE = "grow-image"
    UNDELETE_IMAGE = "undelete-image"
    TRASH_IMAGE = "trash-image"
    ADOPT_IMAGE = "adopt-image"
    ENABLE_SERVICE = "enable-service"
    THAW_SERVICE = "thaw-service"
    REMOVE_SERVICE = "remove-service"
    MOVE_VOLUMES = "move-volumes"
    UPDATE_HOST = "update-host"
    RENAME_CLUSTER = "rename-cluster"
    SET_BACKEND_NAME = "set-backend-name"


class Finding(NamedTuple):
    """`id` is a key of SEVERITY."""

    id: str
    object: str
    message: str
    repair: Repair
    backend: str = ""
    """The backend that it concerns, if there is one."""

    @property
    def severity(self) -> str:
        return SEVERITY[self.id]
