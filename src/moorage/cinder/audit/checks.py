"""Judge a snapshot. A rule reports something as missing only if the snapshot proves it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from moorage.core.durations import format_age
from moorage.core.timestamps import format_timestamp

from .capacity import capacity_of
from .findings import KINDS, Finding
from .placement import LACKS_ROOM, UNAVAILABLE, Fit, Request, absence, causes, place, room_for
from .snapshot import SCHEDULER_BINARY, VOLUME_BINARY, Service, Snapshot, Volume, backend_of

_TYPE_FINDINGS: Final = {
    Fit.BACKEND_NAME: "type-backend-unknown",
    Fit.EXTRA_SPEC: "type-spec-unmatched",
    Fit.ZONE: "type-spec-unmatched",
    **dict.fromkeys(LACKS_ROOM, "type-without-capacity"),
    **dict.fromkeys(UNAVAILABLE, "type-backend-unavailable"),
}
_DRIVEN_ELSEWHERE: Final = ("reserved", "attaching", "detaching", "backing-up", "restoring-backup")
"""States whose operation survives a restart of the volume service."""


def find_faults(snapshot: Snapshot) -> list[Finding]:
    """Return the findings, most severe first."""
    return by_severity(finding for check in (services, pools, types, volumes) for finding in check(snapshot))


def by_severity(findings: Iterable[Finding]) -> list[Finding]:
    order = {id: position for position, id in enumerate(KINDS)}
    return sorted(findings, key=lambda finding: (order[finding.id], finding))


def services(snapshot: Snapshot) -> Iterator[Finding]:
    if snapshot.is_scheduler_down:
        yield Finding("scheduler-down", SCHEDULER_BINARY, "no scheduler is up, so new volumes stay in creating")

    for service in snapshot.services or ():
        if fault := _service_fault(snapshot, service):
            backend = service.backend if service.binary == VOLUME_BINARY else ""
            yield Finding(fault[0], f"{service.binary} on {service.host}", fault[1], backend)


def _service_fault(snapshot: Snapshot, service: Service) -> tuple[str, str] | None:
    if service.is_schedulable:
        return None
    if service.is_up:
        fit, state = absence([service])
        return fit.value, state

    if service.binary == VOLUME_BINARY:
        peers = snapshot.services_of(service.backend)
    else:
        peers = [other for other in snapshot.services or () if other.binary == service.binary]

    if any(peer.is_up for peer in peers):
        return "service-dead", "the service is down, and another one does its work"
    if service.binary == SCHEDULER_BINARY:
        return None  # reported as scheduler-down
    if service.binary == VOLUME_BINARY and snapshot.usage_of(service.backend).volumes:
        return "service-down", "the service is down, so its volumes cannot be attached, changed or deleted"
    if service.is_disabled and snapshot.usage is not None:
        return "service-dead", "the service is down and disabled"
    return "service-down", "the service is down"


def pools(snapshot: Snapshot) -> Iterator[Finding]:
    for backend in snapshot.backends_without_pools():
        fit, state = absence(snapshot.services_of(backend))
        if fit is Fit.UNREACHABLE:
            yield Finding(fit.value, f"backend {backend}", state, backend)

    for pool in snapshot.pools or ():
        smallest = room_for(snapshot, pool, 1)
        capacity = capacity_of(snapshot, pool)

        if smallest.fit is not Fit.FITS:
            yield Finding(smallest.fit.value, f"pool {pool.name}", smallest.reason, backend_of(pool.name))
        elif capacity is not None and capacity.is_low:
            yield Finding("pool-nearly-full", f"pool {pool.name}", str(capacity), backend_of(pool.name))


def types(snapshot: Snapshot) -> Iterator[Finding]:
    if snapshot.lacks_default_type:
        yield Finding("default-type-missing", "default type", "it does not exist, so a volume without a type fails")

    if not can_place(snapshot):
        return

    for volume_type in snapshot.types or ():
        for fit, reason in causes(place(snapshot, Request(volume_type))).items():
            yield Finding(_TYPE_FINDINGS[fit], f"type {volume_type.name}", reason)


def can_place(snapshot: Snapshot) -> bool:
    return None not in (snapshot.services, snapshot.pools, snapshot.types)


def volumes(snapshot: Snapshot) -> Iterator[Finding]:
    if snapshot.services is not None:
        for backend in sorted({backend_of(pool) for pool in snapshot.usage or () if pool}):
            if not snapshot.services_of(backend):
                usage = snapshot.usage_of(backend)
                count = "1 volume" if usage.volumes == 1 else f"{usage.volumes} volumes"
                message = f"no service has this name, so {count} ({usage.gib} GiB) cannot be attached or deleted"
                yield Finding("volumes-stranded", f"host {backend}", message, backend)

    for volume in snapshot.unsettled:
        if fault := _volume_fault(snapshot, volume):
            yield Finding(fault[0], volume.label, fault[1], backend_of(volume.pool))


def _volume_fault(snapshot: Snapshot, volume: Volume) -> tuple[str, str] | None:
    """The messages give a time instead of an age, so that a status with them does not keep changing."""
    if volume.is_settled:
        return None
    if volume.was_refused:
        return "volume-not-placed", f"it reached no backend{_refusal_today(snapshot, volume)}"

    where = f"on {volume.pool}" if volume.pool else "without a backend"
    state = f"{volume.status} {where} since {format_timestamp(volume.updated_at)}"
    if volume.status.startswith("error"):
        return "volume-error", state
    if volume._replace(migration_status="").is_settled and not volume.is_moving:
        return "volume-move-failed", f"its last move failed, and it is still {where}"

    evidence = _why_stuck(snapshot, volume)
    if not evidence:
        return None
    if volume.is_moving:
        return "volume-move-stuck", f"{state}, {evidence}; its migration status is {volume.migration_status or 'none'}"
    return "volume-reserved" if volume.status == "reserved" else "volume-stuck", f"{state}, {evidence}"


def _why_stuck(snapshot: Snapshot, volume: Volume) -> str:
    starts = [service.started_at for service in snapshot.services_of(backend_of(volume.pool))]
    has_restarted = bool(starts) and all(start is not None and start > volume.updated_at for start in starts)
    if has_restarted and volume.status not in _DRIVEN_ELSEWHERE:
        return "before its service restarted"

    if snapshot.now - volume.updated_at > snapshot.stuck_after:
        return f"for over {format_age(snapshot.stuck_after.total_seconds())}"
    return ""


def _refusal_today(snapshot: Snapshot, volume: Volume) -> str:
    volume_type = snapshot.type_of(volume)
    if volume_type is None or not can_place(snapshot):
        return ""

    found = causes(place(snapshot, Request(volume_type, volume.size, volume.zone)))
    return f", and would fail again ({', '.join(found)})" if found else ", but a pool could take it now"
