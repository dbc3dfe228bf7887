"""The observed state of a Cinder. Without its storage, its size follows the number of faults, not that of volumes.

A backend is named `HOST@SECTION`, and a pool `HOST@SECTION#POOL`. In an active-active deployment, the name of the
cluster replaces that of the host.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Final, NamedTuple

from moorage.cinder.scripts.patches.type_guards import IS_RESERVED
from moorage.openstack.audit.findings import Gap

from .backups import Target
from .images import Storage
from .volume import Volume, backend_of

VOLUME_BINARY: Final = "cinder-volume"
SCHEDULER_BINARY: Final = "cinder-scheduler"
STUCK_AFTER: Final = timedelta(hours=1)
STARTED_AT: Final = "moorage_started_at"
"""The capability in which a service that Moorage runs reports the start of its process."""


class Service(NamedTuple):
    binary: str
    host: str
    is_up: bool
    is_disabled: bool = False
    is_frozen: bool = False
    disabled_reason: str = ""
    cluster: str = ""
    zone: str = ""
    backend_name: str | None = None
    """Its `volume_backend_name`, if known. It matters only while the scheduler lists no pool of this service."""
    started_at: datetime | None = None
    """The start of its process, if known. An operation from before then was interrupted."""

    @property
    def backend(self) -> str:
        return self.cluster or self.host

    @property
    def is_schedulable(self) -> bool:
        return self.is_up and not self.is_disabled and not self.is_frozen


class Pool(NamedTuple):
    name: str
    capabilities: Mapping[str, Any]

    @property
    def is_ceph(self) -> bool:
        return self.capabilities.get("storage_protocol") == "ceph"

    @property
    def is_run_by_moorage(self) -> bool:
        return STARTED_AT in self.capabilities

    @property
    def backend_name(self) -> str:
        return str(self.capabilities.get("volume_backend_name"))

    @property
    def is_reserved(self) -> bool:
        """Whether Moorage's scheduler keeps it for the types that name it."""
        return IS_RESERVED in self.capabilities


class VolumeType(NamedTuple):
    id: str
    name: str
    extra_specs: Mapping[str, str | None]
    is_public: bool = True


@dataclass(slots=True)
class Usage:
    volumes: int = 0
    gib: int = 0
    type_ids: set[str] = field(default_factory=set)
    is_clustered: bool = False


class Client(NamedTuple):
    """How the commands of a repair reach this Cinder."""

    cloud: str = ""
    url: str = ""
    curl_options: tuple[str, ...] = ()
    namespace: str = ""


@dataclass(slots=True)
class Snapshot:
    """A part that is None was not seen, and the rules that need it report nothing."""

    now: datetime
    stuck_after: timedelta = STUCK_AFTER
    services: list[Service] | None = None
    pools: list[Pool] | None = None
    """As the scheduler lists them, so without those of services that are down, disabled or frozen."""
    types: list[VolumeType] | None = None
    lacks_default_type: bool = False
    usage: dict[str, Usage] | None = None
    """By the pool that each volume names."""
    unsettled: list[Volume] = field(default_factory=list)
    owned: dict[str, Counter[str]] = field(default_factory=dict)
    """The numbers of volumes, snapshots and backups, by project ID."""
    deleted_projects: list[str] = field(default_factory=list)
    storage: Storage | None = None
    backup_target: Target | None = None
    gaps: list[Gap] = field(default_factory=list)
    client: Client = field(default_factory=Client)
    assumes_stopped: bool = False
    """The user has confirmed that the unfinished operation no longer runs."""

    def count_owned(self, project: str | None, kind: str) -> None:
        if project:
            self.owned.setdefault(project, Counter())[kind] += 1

    def is_cluster(self, backend: str) -> bool:
        return any(service.cluster == backend for service in self.services_of(backend))

    def pool_of(self, backend: str) -> str:
        return next((pool.name for pool in self.pools or () if backend_of(pool.name) == backend), "")

    @property
    def is_run_by_moorage(self) -> bool:
        return bool(self.client.namespace) or any(pool.is_run_by_moorage for pool in self.pools or ())

    def services_of(self, backend: str) -> list[Service]:
        services = self.services or ()
        return [item for item in services if item.binary == VOLUME_BINARY and backend in (item.host, item.backend)]

    def usage_of(self, backend: str) -> Usage:
        parts = [usage for pool, usage in (self.usage or {}).items() if backend_of(pool) == backend]
        type_ids = {id for part in parts for id in part.type_ids}
        is_clustered = any(part.is_clustered for part in parts)
        return Usage(sum(part.volumes for part in parts), sum(part.gib for part in parts), type_ids, is_clustered)

    def type_of(self, volume: Volume) -> VolumeType | None:
        return next((item for item in self.types or () if item.id == volume.type_id), None)

    def backends_without_pools(self) -> list[str]:
        if self.pools is None:
            return []

        registered = {item.backend for item in self.services or () if item.binary == VOLUME_BINARY}
        return sorted(registered - {backend_of(pool.name) for pool in self.pools})

    @property
    def is_scheduler_down(self) -> bool:
        if self.services is None:
            return False
        return not any(item.binary == SCHEDULER_BINARY and item.is_up for item in self.services)
