"""Judge a snapshot. A rule reports something as missing only if the snapshot proves it."""

from collections.abc import Iterator
from typing import Final, NamedTuple

from moorage.core.durations import format_age
from moorage.core.timestamps import format_timestamp
from moorage.openstack.audit.findings import Finding, Kind, Repair

from . import findings
from .capacity import capacity_of
from .facts import was_interrupted
from .findings import KINDS
from .placement import LACKS_ROOM, UNAVAILABLE, Fit, Request, absence, causes, place, room_for
from .repairs.moves import cancel_move, delete_leftover
from .repairs.placement import repair_pool, repair_type
from .repairs.services import enable_service, reassign_volumes, start_or_remove
from .repairs.volumes import repair_volume
from .snapshot import SCHEDULER_BINARY, VOLUME_BINARY, Service, Snapshot
from .volume import SETTLED_STATES, Volume, backend_of

_TYPE_FINDINGS: Final = {
    Fit.BACKEND_NAME: findings.TYPE_BACKEND_UNKNOWN,
    Fit.EXTRA_SPEC: findings.TYPE_SPEC_UNMATCHED,
    Fit.ZONE: findings.TYPE_SPEC_UNMATCHED,
    **dict.fromkeys(LACKS_ROOM, findings.TYPE_WITHOUT_CAPACITY),
    **dict.fromkeys(UNAVAILABLE, findings.TYPE_BACKEND_UNAVAILABLE),
}


class _Fault(NamedTuple):
    kind: Kind
    message: str
    repair: Repair


def find_faults(snapshot: Snapshot) -> list[Finding]:
    """Return the findings, most severe first."""
    return KINDS.in_order(finding for check in (services, pools, types, volumes) for finding in check(snapshot))


def services(snapshot: Snapshot) -> Iterator[Finding]:
    if snapshot.is_scheduler_down:
        repair = Repair("Start cinder-scheduler, and check that it reaches the broker and the database")
        yield findings.SCHEDULER_DOWN.found(
            SCHEDULER_BINARY, "no scheduler is up, so new volumes stay in creating", repair
        )

    for service in snapshot.services or ():
        if fault := _service_fault(snapshot, service):
            kind, message = fault
            backend = service.backend if service.binary == VOLUME_BINARY else ""
            repair = enable_service(snapshot, service) if service.is_up else start_or_remove(snapshot, service)
            yield kind.found(f"{service.binary} on {service.host}", message, repair, backend)


def _service_fault(snapshot: Snapshot, service: Service) -> tuple[Kind, str] | None:
    if service.is_schedulable:
        return None
    if service.is_up:
        fit, state = absence([service])
        return KINDS[fit], state

    if service.binary == VOLUME_BINARY:
        peers = snapshot.services_of(service.backend)
    else:
        peers = [other for other in snapshot.services or () if other.binary == service.binary]

    if any(peer.is_up for peer in peers):
        return findings.SERVICE_DEAD, "the service is down, and another one does its work"
    if service.binary == SCHEDULER_BINARY:
        return None  # reported as scheduler-down
    if service.binary == VOLUME_BINARY and snapshot.usage_of(service.backend).volumes:
        return findings.SERVICE_DOWN, "the service is down, so its volumes cannot be attached, changed or deleted"
    if service.is_disabled and snapshot.usage is not None:
        return findings.SERVICE_DEAD, "the service is down and disabled"
    return findings.SERVICE_DOWN, "the service is down"


def pools(snapshot: Snapshot) -> Iterator[Finding]:
    for backend in snapshot.backends_without_pools():
        fit, state = absence(snapshot.services_of(backend))
        if fit is Fit.UNREACHABLE:
            yield findings.STORAGE_UNREACHABLE.found(f"backend {backend}", state, repair_pool(fit), backend)

    for pool in snapshot.pools or ():
        smallest = room_for(snapshot, pool, 1)
        capacity = capacity_of(snapshot, pool)

        if smallest.fit is not Fit.FITS:
            repair = repair_pool(smallest.fit)
            yield KINDS[smallest.fit].found(f"pool {pool.name}", smallest.reason, repair, backend_of(pool.name))
        elif capacity is not None and capacity.is_low:
            repair = Repair("Add storage or raise the pool's quota, or move volumes to another backend")
            yield findings.POOL_NEARLY_FULL.found(f"pool {pool.name}", str(capacity), repair, backend_of(pool.name))


def types(snapshot: Snapshot) -> Iterator[Finding]:
    if snapshot.lacks_default_type:
        message = "it does not exist, so a volume without a type fails"
        repair = Repair("Create the type that [DEFAULT] default_volume_type names, or correct that")
        yield findings.DEFAULT_TYPE_MISSING.found("default type", message, repair)

    if not can_place(snapshot):
        return

    for volume_type in snapshot.types or ():
        for fit, reason in causes(place(snapshot, Request(volume_type))).items():
            if fit is Fit.CLOSED:
                continue  # as declared

            repair = repair_type(snapshot, volume_type, fit)
            yield _TYPE_FINDINGS[fit].found(f"type {volume_type.name}", reason, repair)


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
            yield fault.kind.found(volume.label, fault.message, fault.repair, volume.backend)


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
        yield findings.VOLUMES_STRANDED.found(label, message, reassign_volumes(snapshot, backend), backend)


def _volume_fault(snapshot: Snapshot, volume: Volume) -> _Fault | None:
    if volume.is_settled:
        return None
    if volume.was_refused:
        message = f"it reached no backend{_refusal_today(snapshot, volume)}"
        return _Fault(findings.VOLUME_NOT_PLACED, message, repair_volume(snapshot, volume))

    state = _state_of(volume)
    repair = cancel_move if volume.is_moving and volume.pool else repair_volume
    if volume.has_failed:
        return _Fault(findings.VOLUME_ERROR, state, repair(snapshot, volume))
    if volume.status in SETTLED_STATES and not volume.pool:
        return _Fault(findings.VOLUME_WITHOUT_BACKEND, state, repair(snapshot, volume))
    if volume.status in SETTLED_STATES and not volume.is_moving:
        advice = "Search the logs of the scheduler and both volume services for the ID, then repeat the move"
        return _Fault(
            findings.VOLUME_MOVE_FAILED, f"its last move failed, and it is still on {volume.pool}", Repair(advice)
        )

    evidence = _why_stuck(snapshot, volume)
    if not evidence:
        return None
    if volume.is_moving:
        message = f"{state}, {evidence}; its migration status is {volume.migration_status or 'none'}"
        return _Fault(findings.VOLUME_MOVE_STUCK, message, repair(snapshot, volume))

    kind = findings.VOLUME_RESERVED if volume.status == "reserved" else findings.VOLUME_STUCK
    return _Fault(kind, f"{state}, {evidence}", repair(snapshot, volume))


def _temporary_fault(snapshot: Snapshot, record: Volume) -> _Fault | None:
    may_be_in_progress = record.is_move_target or record.status == "deleting"
    if may_be_in_progress and not record.has_failed and not _why_stuck(snapshot, record):
        return None

    owner = f"volume {record.owner_id}" if record.owner_id else "another volume"
    repair = delete_leftover(snapshot, record)
    if record.is_move_target:
        return _Fault(
            findings.VOLUME_MOVE_STUCK, f"the temporary target of a move of {owner}, {_state_of(record)}", repair
        )

    message = f"a temporary record for the image that {owner} had before its move, {_state_of(record)}"
    return _Fault(findings.VOLUME_MOVE_LEFTOVER, message, repair)


def _state_of(volume: Volume) -> str:
    """Describe a volume's status, its pool and when it last changed.

    This gives a time instead of an age, so that a status does not keep changing.
    """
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
