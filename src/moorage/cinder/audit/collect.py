"""Fill a snapshot from Cinder's API. A part that cannot be read becomes a gap."""

from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cached_property
from typing import Final
from urllib.parse import quote

from moorage.core.errors import MoorageError, TransportError
from moorage.core.meta import JsonObject
from moorage.core.remote_errors import RemoteError
from moorage.openstack.audit.findings import Gap, failure_of
from moorage.openstack.identity.errors import Forbidden, NotFound, ServerFailed

from .api import VolumeApi
from .snapshot import STARTED_AT, VOLUME_BINARY, Pool, Service, Snapshot, Usage, VolumeType
from .volume import Volume, backend_of

ALL_PROJECTS: Final = {"all_tenants": "1"}
_HOST: Final = "os-vol-host-attr:host"
_SERVICES_VERSION: Final = "3.7"
"""From 3.49 on, the list of services waits for the scheduler, which may be down."""
_NAME_ID: Final = "os-vol-mig-status-attr:name_id"
_MOVED_PREFIX: Final = "migration src for "
_PROGRESS_STEP: Final = 10_000


@dataclass
class Collector:
    api: VolumeApi
    snapshot: Snapshot
    progress: Callable[[str], None]

    @contextmanager
    def reading(self, part: str) -> Iterator[None]:
        """Turn a failure into a gap, and skip the rest of the block."""
        self.progress(f"reading the {part}")
        try:
            yield
        except RemoteError as error:
            if self.api.requests == 1 and not error.status:
                fix = "Check that cinder-api is running, or choose another interface in clouds.yaml"
                raise TransportError(f"Cinder at {self.api.url}", error.why, fix) from None
            self.snapshot.gaps.append(Gap("forbidden" if isinstance(error, Forbidden) else "failed", part, error.why))
        except KeyError, TypeError, ValueError, AttributeError:
            self.snapshot.gaps.append(Gap("failed", part, "the response is not from the Block Storage API"))

    def read_services(self) -> None:
        with self.reading("services"):
            listed = self.api.get("/os-services", version=_SERVICES_VERSION)["services"]
            self.snapshot.services = [self._with_backend_name(_service(item)) for item in listed]

    def read_pools(self) -> None:
        if self.snapshot.is_scheduler_down:
            self.snapshot.gaps.append(Gap("failed", "pools", "only a scheduler knows them, and none is up"))
            return

        with self.reading("pools"):
            listed = self.api.get("/scheduler-stats/get_pools", {"detail": "true"})["pools"]
            self.snapshot.pools = [Pool(item["name"], dict(item["capabilities"])) for item in listed]

            if self.snapshot.services is not None:
                self.snapshot.services = [_with_start(item, self.snapshot.pools) for item in self.snapshot.services]

    def read_types(self) -> None:
        with self.reading("types"):
            self._require_admin("private types and extra specs")
            types = [type_from(item) for item in self.api.items("/types", "volume_types", {"is_public": "None"})]
            self.snapshot.lacks_default_type = self.default_type is None
            self.snapshot.types = types

    def read_volumes(self) -> None:
        with self.reading("volumes"):
            usage: dict[str, Usage] = defaultdict(Usage)
            for item in self.all_volumes():
                self.snapshot.count_owned(item.get("os-vol-tenant-attr:tenant_id"), "volumes")

                volume = volume_from(item)
                used = usage[volume.pool]
                used.volumes += 1
                used.gib += volume.size
                used.type_ids.add(volume.type_id)
                used.is_clustered |= volume.is_clustered

                if not volume.is_settled:
                    self.snapshot.unsettled.append(volume)

            self.snapshot.usage = dict(usage)

    def all_volumes(self) -> Iterator[JsonObject]:
        self._require_admin("the hosts of volumes and those of other projects")

        # The default order has no index, so the database would sort every volume for each page.
        for count, item in enumerate(self.api.items("/volumes/detail", "volumes", ALL_PROJECTS | {"sort": "id"}), 1):
            if count % _PROGRESS_STEP == 0:
                self.progress(f"read {count} volumes")
            yield item

    @cached_property
    def default_type(self) -> VolumeType | None:
        try:
            return type_from(self.api.get("/types/default")["volume_type"])
        except NotFound, ServerFailed:  # Cinder reports a wrong default_volume_type as its own failure
            return None

    def failure(self) -> MoorageError | None:
        return failure_of(self.snapshot.gaps, "Use an account with the admin role on a project")

    def _require_admin(self, hidden: str) -> None:
        """Raise RemoteError unless the user is an administrator.

        Cinder does not refuse other users. It gives them a shorter list, which would look healthy.
        """
        if not self._is_admin:
            raise Forbidden("GET /volumes/detail", f"Cinder shows {hidden} only to an administrator", 403)

    @cached_property
    def _is_admin(self) -> bool:
        sample = self.api.get("/volumes/detail", ALL_PROJECTS | {"limit": "1", "sort": "id"})["volumes"]
        if sample:
            return shows_internals(sample[0])

        was_refused = any(gap.id == "forbidden" for gap in self.snapshot.gaps)
        return not was_refused and "admin" in map(str.lower, self.api.access.role_names or ())

    def _with_backend_name(self, service: Service) -> Service:
        """Ask a disabled service for its name, which tells a mistyped type from one that is meant for it."""
        if service.binary == VOLUME_BINARY and service.is_up and not service.is_schedulable:
            with suppress(RemoteError):
                name = self.api.get(f"/capabilities/{quote(service.host, safe='@')}").get("volume_backend_name")
                return service._replace(backend_name=name)
        return service


def shows_internals(volume: JsonObject) -> bool:
    return _HOST in volume and "migration_status" in volume


def volume_from(item: JsonObject) -> Volume:
    return Volume(
        id=item["id"],
        status=item["status"] or "unknown",
        pool=item.get("cluster_name") or item.get(_HOST) or "",
        updated_at=time_from(item["updated_at"] or item["created_at"]),
        migration_status=item.get("migration_status") or "",
        name=item["name"] or "",
        size=item["size"] or 0,
        type_id=item["volume_type_id"],
        zone=item["availability_zone"] or "",
        name_id=item.get(_NAME_ID) or "",
        source_id=item.get("source_volid") or "",
        moved_id=_moved_id(item) if item.get("migration_status") == "deleting" else "",
        key_id=item.get("encryption_key_id") or "",
        is_encrypted=bool(item.get("encrypted")),
        is_attached=bool(item.get("attachments")),
        is_clustered=bool(item.get("cluster_name")),
        is_in_group=bool(item.get("group_id") or item.get("consistencygroup_id")),
    )


def _moved_id(item: JsonObject) -> str:
    """Return the ID of the volume whose move left this record behind, or else the ID in its image's name, or "".

    Cinder stores this link only in the description. The image has the same ID unless the volume had moved before.
    """
    description: str = item.get("description") or ""
    if description.startswith(_MOVED_PREFIX):
        return description.removeprefix(_MOVED_PREFIX)
    return item.get(_NAME_ID) or ""


def _with_start(service: Service, pools: list[Pool]) -> Service:
    for pool in pools:
        if pool.is_run_by_moorage and backend_of(pool.name) == service.host:
            return service._replace(started_at=time_from(pool.capabilities[STARTED_AT]))
    return service


def type_from(item: JsonObject) -> VolumeType:
    return VolumeType(item["id"], item["name"], dict(item["extra_specs"] or {}), item.get("is_public", True))


def time_from(text: str) -> datetime:
    return datetime.fromisoformat(text).replace(tzinfo=UTC)


def _service(item: JsonObject) -> Service:
    return Service(
        binary=item["binary"],
        host=item["host"],
        is_up=item["state"] == "up",
        is_disabled=item["status"] == "disabled",
        is_frozen=bool(item.get("frozen")),
        disabled_reason=item.get("disabled_reason") or "",
        cluster=item.get("cluster") or "",
        zone=item["zone"],
    )
