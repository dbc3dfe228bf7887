"""Find the faults that belong to no backend: stranded volumes, leftover services and types that cannot be placed."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from moorage.cinder.audit.checks import find_faults, types
from moorage.cinder.audit.placement import MISMATCHES, Request, place
from moorage.cinder.audit.snapshot import SCHEDULER_BINARY, VOLUME_BINARY, Client, Pool, Service, Snapshot
from moorage.cinder.audit.volume import backend_of
from moorage.cinder.backend.overlaps import declared_types
from moorage.cinder.types.service import Cinder
from moorage.cinder.workload.diagnosis import Inventory
from moorage.cinder.workload.findings import uses_filter
from moorage.openstack.audit.findings import Finding

from .attached import AttachedBackend

_MAX_PLACEMENTS: Final = 2500
"""Types times backends. Beyond that, types are left to the audit, so that a reconcile stays short."""
_TYPE_FILTERS: Final = ("CapabilitiesFilter", "AvailabilityZoneFilter")


@dataclass(frozen=True, slots=True)
class CinderFindings:
    findings: Sequence[Finding] | None = None
    """None if nothing was checked."""
    without_type: frozenset[str] = frozenset()
    """The hosts of the backends that no volume type selects."""


def cinder_findings(
    cinder: Cinder, backends: Sequence[AttachedBackend], inventory: Inventory | None, now: datetime
) -> CinderFindings:
    if inventory is None:
        return CinderFindings()

    name = cinder.metadata.name
    own = _own_services(backends, inventory)
    hosts = {service.host for service in own}
    usage = {pool: used for pool, used in inventory.usage.items() if backend_of(pool) not in hosts}

    # Nobody will start the dead service of an adopted database again, so its volumes count as stranded.
    occupied = set(map(backend_of, usage))
    others = [item for item in inventory.services if item.host != name and item.host not in hosts]
    others = [item for item in others if item.is_up or item.binary != VOLUME_BINARY or item.backend not in occupied]

    scheduler = Service(SCHEDULER_BINARY, name, is_up=True)
    client = Client(namespace=cinder.metadata.namespace or "")
    found = find_faults(
        Snapshot(now, services=[scheduler, *others], usage=usage, unsettled=inventory.unsettled, client=client)
    )

    has_foreign_pools = any(item.binary == VOLUME_BINARY and item.is_up for item in others)
    is_cheap = 0 < len(own) * len(inventory.types) <= _MAX_PLACEMENTS
    if has_foreign_pools or not is_cheap or not all(uses_filter(cinder, item) for item in _TYPE_FILTERS):
        return CinderFindings(found)

    default = (cinder.spec.extra_config or {}).get("DEFAULT", {}).get("default_volume_type", "__DEFAULT__")
    declares_default = any(item.get("default") for backend in backends for item in declared_types(backend.stored))
    snapshot = Snapshot(
        now,
        services=own,
        pools=[_pool(service) for service in own if service.is_schedulable],
        types=[*inventory.types],
        lacks_default_type=not declares_default
        and all(item.name.lower() != default.lower() for item in inventory.types),
    )
    return CinderFindings([*found, *types(snapshot)], frozenset(hosts - _selected_hosts(snapshot)))


def _own_services(backends: Sequence[AttachedBackend], inventory: Inventory) -> list[Service]:
    """List the volume service of each attached backend.

    Each counts as up, because its backend reports an outage, and a restart is no finding.
    """
    registered = {item.host: item for item in inventory.services if item.binary == VOLUME_BINARY}
    found = []
    for backend in backends:
        host = backend.service["host"]
        service = registered.get(host, Service(VOLUME_BINARY, host, is_up=True))
        found.append(service._replace(is_up=True, backend_name=backend.name))
    return found


def _pool(service: Service) -> Pool:
    """Build a service's pool with an unknown capacity, because the backend judges its own capacity."""
    capabilities = {"volume_backend_name": service.backend_name, "total_capacity_gb": "unknown"}
    return Pool(f"{service.host}#{service.backend_name}", capabilities)


def _selected_hosts(snapshot: Snapshot) -> set[str]:
    placements = (item for volume_type in snapshot.types or () for item in place(snapshot, Request(volume_type)))
    return {backend_of(item.pool) for item in placements if item.fit not in MISMATCHES}
