"""Judge a snapshot. A rule reports something as missing only if the snapshot proves it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from moorage.core.durations import format_age
from moorage.core.timestamps import format_timestamp
from moorage.openstack.audit.findings import Repair

from .capacity import capacity_of
from .facts import was_interrupted
from .findings import SEVERITY, Finding
from .placement import LACKS_ROOM, UNAVAILABLE, Fit, Request, absence, causes, place, room_for
from .repairs.moves import cancel_move, delete_leftover
from .repairs.placement import repair_pool, repair_type
from .repairs.services import enable_service, reassign_volumes, start_or_remove
from .repairs.volumes import repair_volume
from .snapshot import SCHEDULER_BINARY, VOLUME_BINARY, Service, Snapshot
from .volume import SETTLED_STATES, Volume, backend_of

_TYPE_FINDINGS: Final = {
    Fit.BACKEND_NAME: "type-backend-unknown",
    Fit.EXTRA_SPEC: "type-spec-unmatched",
    Fit.ZONE: "type-spec-unmatched",
    **dict.fromkeys(LACKS_ROOM, "type-without-capacity"),
    **dict.fromkeys(UNAVAILABLE, "type-backend-unavailable"),
}


class _Fault(NamedTuple):
    id: str
    message: str
    repair: Repair


def find_faults(snapshot: Snapshot) -> list[Finding]:
    """Return the findings, most severe first."""
    return by_severity(finding for check in (services, pools, types, volumes) for finding in check(snapshot))


def by_severity(findings: Iterable[Finding]) -> list[Finding]:
    order = {id: position for position, id in enumerate(SEVERITY)}
    return sorted(findings, key=lambda finding: (order[finding.id], finding.object, finding.message))


def services(snapshot: Snapshot) -> Iterator[Finding]:
    if snapshot.is_scheduler_down:
        repair = Repair("Start cinder-scheduler, and check that it reaches the broker and the database")
        yield Finding("scheduler-down", SCHEDULER_BINARY, "no scheduler is up, so new volumes stay in creating", repair)

    for service in snapshot.services or ():
        if fault := _service_fault(snapshot, service):
            backend = service.backend if service.binary == VOLUME_BINARY else ""
            repair = enable_service(snapshot, service) if service.is_up else start_or_remove(snapshot, service)
            yield Finding(fault[0], f"{service.binary} on {service.host}", fault[1], repair, backend)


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
            yield Finding(fit.value, f"backend {backend}", state, repair_pool(fit), backend)

    for pool in snapshot.pools or ():
        smallest = room_for(snapshot, pool, 1)
        capacity = capacity_of(snapshot, pool)

        if smallest.fit is not Fit.FITS:
            repair = repair_pool(smallest.fit)
            yield Finding(smallest.fit.value, f"pool {pool.name}", smallest.reason, repair, backend_of(pool.name))
        elif capacity is not None and capacity.is_low:
            repair = Repair("Add storage or raise the pool's quota, or move volumes to another backend")
            yield Finding("pool-nearly-full", f"pool {pool.name}", str(capacity), repair, backend_of(pool.name))


def types(snapshot: Snapshot) -> Iterator[Finding]:
    if snapshot.lacks_default_type:
        message = "it does not exist, so a volume without a type fails"
        repair = Repair("Create the type that [DEFAULT] default_volume_type names, or correct that")
        yield Finding("default-type-missing", "default type", message, repair)

    if not can_place(snapshot):
        return

    for volume_type in snapshot.types or ():
        for fit, reason in causes(place(snapshot, Request(volume_type))).items():
            repair = repair_type(snapshot, volume_type, fit)
            yield Finding(_TYPE_FINDINGS[fit], f"type {volume_type.name}", reason, repair)


def can_place(snapshot: Snapshot) -> bool:
    return None not in (snapshot.services, snapshot.pools, snapshot.types)


def volumes(snapshot: Snapshot) -> Iterator[Finding]:
    yield from _stranded(snapshot)

    moving = {volume.id for volume in snapshot.unsettled if volume.is_moving}
    for volume in snapshot.unsettled:
        if volume.is_move_target and volume.owner_id in moving:
            continue  # the finding of its volume covers it

        judge = _temporary_fault if volume.is_temporary else _volume_fault
        if fault := judge(snapshot, volume):
            yield Finding(fault.id, volume.label, fault.message, fault.repair, volume.backend)


def _stranded(snapshot: Snapshot) -> Iterator[Finding]:
    if snapshot.services is None:
        return

    for backend in sorted({backend_of(pool) for pool in snapshot.usage or () if pool}):
        if snapshot.services_of(backend):
            continue

        usage = snapshot.usage_of(backend)
        count = "1 volume" if usage.volumes == 1 else f"{usage.volumes} volumes"
        message = f"no service has this name, so {count} ({usage.gib} GiB) cannot be attached or deleted"
        label = f"cluster {backend}" if usage.is_clustered else f"host {backend}"
        yield Finding("volumes-stranded", label, message, reassign_volumes(snapshot, backend), backend)


def _volume_fault(snapshot: Snapshot, volume: Volume) -> _Fault | None:
    if volume.is_settled:
        return None
    if volume.was_refused:
        message = f"it reached no backend{_refusal_today(snapshot, volume)}"
        return _Fault("volume-not-placed", message, repair_volume(snapshot, volume))

    state = _state_of(volume)
    repair = cancel_move if volume.is_moving and volume.pool else repair_volume
    if volume.has_failed:
        return _Fault("volume-error", state, repair(snapshot, volume))
    if volume.status in SETTLED_STATES and not volume.pool:
        return _Fault("volume-without-backend", state, repair(snapshot, volume))
    if volume.status in SETTLED_STATES and not volume.is_moving:
        advice = "Search the logs of the scheduler and both volume services for the ID, then repeat the move"
        return _Fault("volume-move-failed", f"its last move failed, and it is still on {volume.pool}", Repair(advice))

    evidence = _why_stuck(snapshot, volume)
    if not evidence:
        return None
    if volume.is_moving:
        message = f"{state}, {evidence}; its migration status is {volume.migration_status or 'none'}"
        return _Fault("volume-move-stuck", message, repair(snapshot, volume))

    id = "volume-reserved" if volume.status == "reserved" else "volume-stuck"
    return _Fault(id, f"{state}, {evidence}", repair(snapshot, volume))


def _temporary_fault(snapshot: Snapshot, record: Volume) -> _Fault | None:
    may_be_in_progress = record.is_move_target or record.status == "deleting"
    if may_be_in_progress and not record.has_failed and not _why_stuck(snapshot, record):
        return None

    owner = f"volume {record.owner_id}" if record.owner_id else "another volume"
    repair = delete_leftover(snapshot, record)
    if record.is_move_target:
        return _Fault("volume-move-stuck", f"the temporary target of a move of {owner}, {_state_of(record)}", repair)

    message = f"a temporary record for the image that {owner} had before its move, {_state_of(record)}"
    return _Fault("volume-move-leftover", message, repair)


def _state_of(volume: Volume) -> str:
    """This gives a time instead of an age, so that a status does not keep changing."""
    where = f"on {volume.pool}" if volume.pool else "without a backend"
    return f"{volume.status} {where} since {format_timestamp(volume.updated_at)}"


def _why_stuck(snapshot: Snapshot, volume: Volume) -> str:
    if was_interrupted(snapshot, volume):
        return "before its service restarted"
    if snapshot.now - volume.updated_at > snapshot.stuck_after:
        return f"for over {format_age(snapshot.stuck_after.total_seconds())}"
    return "and assumed to have stopped" if snapshot.assumes_stopped else ""


def _refusal_today(snapshot: Snapshot, volume: Volume) -> str:
    volume_type = snapshot.type_of(volume)
    if volume_type is None or not can_place(snapshot):
        return ""

    found = causes(place(snapshot, Request(volume_type, volume.size, volume.zone)))
    return f", and would fail again ({', '.join(found)})" if found else ", but a pool could take it now"
