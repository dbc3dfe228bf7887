"""The kinds of finding. Their IDs are stable, because scripts filter on them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from moorage.openstack.audit.findings import Kind

_MAINTENANCE: Final = "in the guide to Cinder maintenance"
_REMOVE_SERVICE: Final = "If it is gone for good and has no volumes, run `cinder-manage service remove BINARY HOST`"
_TYPE_IN_USE: Final = (
    "Cinder changes only a type without volumes, so first delete its failed ones, and retype the others"
)
_RESET: Final = "run `openstack volume set --state available ID` (in-use if it is attached), and repeat the operation"
_ADD_CAPACITY: Final = "Add storage or raise the pool's quota"

KINDS: Final[Mapping[str, Kind]] = {
    "image-missing": Kind(
        "dangerous",
        "Check that the backend uses the right pool, and look in `rbd trash list POOL`. After a restore of the"
        " database, the volume may have been deleted or moved since the backup. Otherwise restore it from a backup",
    ),
    "image-larger": Kind(
        "dangerous",
        "Run `openstack volume set --size GIB ID` with the image's size, before any backup or move cuts it short",
    ),
    "image-smaller": Kind("dangerous", "Have the owner check the data, then grow the image with `rbd resize`"),
    "scheduler-down": Kind("broken", "Start cinder-scheduler, and check that it reaches the broker and the database"),
    "service-down": Kind("broken", f"Start the service, and read its log. {_REMOVE_SERVICE}"),
    "storage-unreachable": Kind(
        "broken",
        "Read the volume service's log, and check its credentials, its storage and the broker. After a restart, wait"
        " two minutes first",
    ),
    "volumes-stranded": Kind(
        "broken",
        "Attach that backend again. If its host was renamed, run `moorage cinder move-volumes --from-host HOST"
        " --to-backend NAME -n NAMESPACE`, or `cinder-manage volume update_host` where Moorage does not run Cinder",
    ),
    "pool-full": Kind("broken", f"{_ADD_CAPACITY}. Do that first, because deletions can fail on full storage"),
    "pool-oversubscribed": Kind(
        "broken", "Add storage, delete or move volumes, or raise the backend's max_over_subscription_ratio"
    ),
    "default-type-missing": Kind("broken", "Create the type that [DEFAULT] default_volume_type names, or correct that"),
    "type-backend-unknown": Kind(
        "broken",
        "Attach that backend, or run `openstack volume type set --property volume_backend_name=NAME TYPE`."
        f" {_TYPE_IN_USE}",
    ),
    "type-spec-unmatched": Kind(
        "broken",
        "Correct the extra spec with `openstack volume type set`, or unset it. The scheduler ignores a key with a"
        f" prefix of your own, such as site:tier. {_TYPE_IN_USE}",
    ),
    "type-backend-unavailable": Kind("broken", "Repair, enable or attach a backend for the type, or retire the type"),
    "type-without-capacity": Kind("broken", "Make room in one of these pools, or add a backend for the type"),
    "volume-move-stuck": Kind(
        "broken", f'Unless data is still being copied, follow "Repair an interrupted move" {_MAINTENANCE}'
    ),
    "volume-stuck": Kind(
        "broken",
        "Search the service's log for the ID. Once the operation has stopped and you have checked the volume's size and"
        f" attachments, {_RESET}",
    ),
    "volume-error": Kind(
        "broken",
        "Search the service's log for the ID, and fix the cause. Delete a volume whose creation failed. For others,"
        f" check the size and attachments, {_RESET}",
    ),
    "service-disabled": Kind(
        "verify", "Unless it is being drained, run `openstack volume service set --enable HOST BINARY`"
    ),
    "service-frozen": Kind("verify", "After its maintenance, run `openstack volume host set --enable HOST`"),
    "pool-nearly-full": Kind("verify", f"{_ADD_CAPACITY}, or move volumes to another backend"),
    "volume-move-failed": Kind(
        "verify", "Search the logs of the scheduler and both volume services for the ID, then repeat the move"
    ),
    "volume-reserved": Kind(
        "verify", "Find its server with `openstack volume attachment list`. Unless that is shelved, detach it in Nova"
    ),
    "image-of-other-backend": Kind(
        "verify",
        "Keep it if both backends use this pool, or if the volume has no other image. Otherwise a move left it behind",
    ),
    "image-unknown": Kind(
        "verify",
        "Find its owner before you delete it. If it is newer than a restored database, add it again with"
        " `openstack volume create --remote-source source-name=IMAGE --host POOL`",
    ),
    "volume-not-placed": Kind(
        "stale", "Run `moorage cinder explain-volume ID`. The volume holds no data, so delete it and create it again"
    ),
    "service-dead": Kind("stale", f"Start the service. {_REMOVE_SERVICE}"),
    "image-of-deleted-volume": Kind("stale", f'Follow "Remove leftover images" {_MAINTENANCE}'),
}


class Finding(NamedTuple):
    """`id` is a key of KINDS."""

    id: str
    object: str
    message: str
    backend: str = ""
    """The backend that it concerns, if there is one."""

    @property
    def severity(self) -> str:
        return KINDS[self.id].severity

    @property
    def fix(self) -> str:
        return KINDS[self.id].fix
