"""The kinds of finding, most severe first, and of repair. Their IDs are stable, because scripts filter on them."""

from enum import StrEnum
from typing import Final

from moorage.openstack.audit.findings import Kinds

KINDS: Final = Kinds()

IMAGE_MISSING = KINDS.dangerous("image-missing", "A volume's backend has no image of exactly its name")
IMAGE_LARGER = KINDS.dangerous(
    "image-larger", "An image is larger than the database says, so a copy would lose its end"
)
IMAGE_SMALLER = KINDS.dangerous("image-smaller", "An image is smaller than the database says")
BACKUP_DATA_MISSING = KINDS.dangerous("backup-data-missing", "A backup is `available`, but its target lacks its data")
VOLUME_NOT_ENCRYPTED = KINDS.dangerous("volume-not-encrypted", "A volume of an encrypted type has no key")
IMAGE_WRONG_FORMAT = KINDS.dangerous(
    "image-wrong-format", "An encrypted volume has the format of another kind of backend"
)

SCHEDULER_DOWN = KINDS.broken("scheduler-down", "No scheduler is up")
SERVICE_DOWN = KINDS.broken("service-down", "A volume or backup service is down, and no other does its work")
STORAGE_UNREACHABLE = KINDS.broken(
    "storage-unreachable", "A service is up, but reports no pool, a size of 0, or that its storage is down"
)
VOLUMES_STRANDED = KINDS.broken("volumes-stranded", "Volumes name a host or cluster that has no service")
POOL_FULL = KINDS.broken("pool-full", "A pool has no free space")
POOL_OVERSUBSCRIBED = KINDS.broken(
    "pool-oversubscribed",
    "The sizes of a pool's volumes have reached its size times `max_over_subscription_ratio`, however empty they are",
)
DEFAULT_TYPE_MISSING = KINDS.broken("default-type-missing", "The default volume type does not exist")
TYPE_BACKEND_UNKNOWN = KINDS.broken("type-backend-unknown", "No backend has a type's `volume_backend_name`")
TYPE_SPEC_UNMATCHED = KINDS.broken(
    "type-spec-unmatched", "No pool meets a type's other extra specs, or its availability zones"
)
TYPE_BACKEND_UNAVAILABLE = KINDS.broken("type-backend-unavailable", "A type's backends are down, disabled or frozen")
TYPE_WITHOUT_CAPACITY = KINDS.broken("type-without-capacity", "None of a type's pools has room for 1 GiB")
VOLUME_MOVE_STUCK = KINDS.broken(
    "volume-move-stuck", "A migration or retype is older than `--stuck-after`, or than its service's process"
)
VOLUME_MOVE_LEFTOVER = KINDS.broken(
    "volume-move-leftover", "A move has finished, but Cinder could not delete the temporary record of its source"
)
VOLUME_WITHOUT_BACKEND = KINDS.broken("volume-without-backend", "A volume looks usable, but no backend has it")
VOLUME_STUCK = KINDS.broken(
    "volume-stuck", "Another kind of operation is older than `--stuck-after`, or than its service's process"
)
VOLUME_ERROR = KINDS.broken("volume-error", "A volume on a backend is in `error` or an `error_*` state")
BACKUP_METADATA_MISSING = KINDS.broken(
    "backup-metadata-missing", "A backup on Ceph has its data, but not the record of its volume"
)

PRIVATE_BACKEND_OPEN = KINDS.verify(
    "private-backend-open", "A public type, such as `__DEFAULT__`, reaches a backend whose other types are private"
)
SERVICE_DISABLED = KINDS.verify("service-disabled", "A service is up and disabled")
SERVICE_FROZEN = KINDS.verify("service-frozen", "A backend is frozen")
POOL_NEARLY_FULL = KINDS.verify(
    "pool-nearly-full", "Less than a tenth of a pool's real or over-subscribed space is left"
)
VOLUME_MOVE_FAILED = KINDS.verify(
    "volume-move-failed", "A volume's last move failed. Cinder gives its owner no message for that"
)
VOLUME_RESERVED = KINDS.verify(
    "volume-reserved",
    "A volume has been `reserved` for longer than `--stuck-after`, which is normal only for a shelved server",
)
IMAGE_OF_OTHER_BACKEND = KINDS.verify(
    "image-of-other-backend", "An image belongs to a volume that the database places elsewhere"
)
IMAGE_UNKNOWN = KINDS.verify("image-unknown", "An image belongs to no volume")
BACKUP_DATA_UNKNOWN = KINDS.verify("backup-data-unknown", "The backup target has data that belongs to no backup")

PROJECT_DELETED = KINDS.stale("project-deleted", "Volumes, snapshots or backups belong to a deleted project")
VOLUME_NOT_PLACED = KINDS.stale("volume-not-placed", "A volume went to `error` before it reached a backend")
SERVICE_DEAD = KINDS.stale("service-dead", "A service is down, but is replaced, or disabled and without volumes")
IMAGE_OF_DELETED_VOLUME = KINDS.stale(
    "image-of-deleted-volume", "Ceph keeps a `.deleted` image that no clone needs, or one whose removal was interrupted"
)
BACKUP_ERROR = KINDS.stale("backup-error", "A backup, or its deletion, has failed")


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
    FINISH_REMOVAL = "finish-removal"
    ADOPT_IMAGE = "adopt-image"
    ENABLE_SERVICE = "enable-service"
    THAW_SERVICE = "thaw-service"
    REMOVE_SERVICE = "remove-service"
    MOVE_VOLUMES = "move-volumes"
    UPDATE_HOST = "update-host"
    RENAME_CLUSTER = "rename-cluster"
    SET_BACKEND_NAME = "set-backend-name"
