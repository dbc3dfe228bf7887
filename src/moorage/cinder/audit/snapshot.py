"""The observed state of a Cinder. Its size follows the number of faults, not the number of volumes.

A backend is named `HOST@SECTION`, and a pool `HOST@SECTION#POOL`. In an active-active deployment, the name of the
cluster replaces that of the host.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Final, NamedTuple

from moorage.openstack.audit.findings import Gap

VOLUME_BINARY: Final = "cinder-volume"
SCHEDULER_BINARY: Final = "cinder-scheduler"
STUCK_AFTER: Final = timedelta(hours=1)
SETTLED_STATES: Final = ("available", "in-use", "awaiting-transfer")
SETTLED_MIGRATIONS: Final = ("", "none", "success")


def backend_of(pool: str) -> str:
    return pool.partition("#")[0]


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


class VolumeType(NamedTuple):
    id: str
    name: str
    extra_specs: Mapping[str, str | None]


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

    @property
    def is_settled(self) -> bool:
        return self.status in SETTLED_STATES and self.migration_status in SETTLED_MIGRATIONS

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


@dataclass(slots=True)
class Usage:
    volumes: int = 0
    gib: int = 0
    type_ids: set[str] = field(default_factory=set)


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
    gaps: list[Gap] = field(default_factory=list)

    def services_of(self, backend: str) -> list[Service]:
        services = self.services or ()
        return [item for item in services if item.binary == VOLUME_BINARY and backend in (item.host, item.backend)]

    def usage_of(self, backend: str) -> Usage:
        parts = [usage for pool, usage in (self.usage or {}).items() if backend_of(pool) == backend]
        type_ids = {id for part in parts for id in part.type_ids}
        return Usage(sum(part.volumes for part in parts), sum(part.gib for part in parts), type_ids)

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
