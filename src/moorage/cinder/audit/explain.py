"""Explain why a volume failed or is stuck, or why a new one cannot be placed, with the rules of the audit."""

import operator
import re
from contextlib import suppress
from dataclasses import replace
from typing import Final

from moorage.core.durations import format_age
from moorage.core.errors import InputError
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.core.spelling import did_you_mean
from moorage.core.timestamps import format_timestamp
from moorage.openstack.audit.findings import Finding, Gap, Repair
from moorage.openstack.identity.errors import NotFound
from moorage.openstack.identity.paging import items_in

from . import checks, findings, image_checks
from .collect import ALL_PROJECTS, Collector, shows_internals, time_from, volume_from
from .explanation import Cause, Explanation
from .facts import Presence, facts_of
from .placement import Fit, Request, causes, place, unevaluated_filters
from .repairs.placement import repair_type
from .snapshot import Snapshot, Usage, VolumeType
from .storage import NOT_COMPARED, read_storage
from .volume import Volume, backend_of

_ID: Final = re.compile(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}")
_MAX_MESSAGES: Final = "3"
_NOT_REPRODUCED: Final = Cause(
    "not-reproduced",
    "a pool could take such a volume now; the cause has passed, or lies in a driver, a hint or an additional filter",
    Repair("Delete the volume and create it again. If that fails too, search the scheduler's log for its ID"),
)


def explain_request(collector: Collector, type_name: str | None, size: int, zone: str) -> Explanation:
    snapshot = collector.snapshot
    collector.read_services()
    collector.read_types()
    volume_type = _find_type(collector, type_name)

    name = volume_type.name if volume_type else type_name
    subject = f"a new volume of {size} GiB, of " + (f"type {name}" if name else "the default type")
    conclusion = "The default filters would place it, if the project's quota allows it."
    explanation = Explanation(subject, snapshot.gaps, conclusion)

    collector.read_pools()
    if volume_type is not None:
        explanation.causes += _size_limits(volume_type, size)
        _add_placement(collector, Request(volume_type, size, zone), explanation)

    relevant = (findings.SCHEDULER_DOWN,) if type_name else (findings.SCHEDULER_DOWN, findings.DEFAULT_TYPE_MISSING)
    explanation.causes += [_cause(finding) for finding in checks.find_faults(snapshot) if finding.kind in relevant]
    return explanation


def explain_volume(collector: Collector, name_or_id: str, *, with_storage: bool = False) -> Explanation:
    snapshot = collector.snapshot
    collector.read_services()
    item = _find_volume(collector, name_or_id)
    volume = volume_from(item)

    subject = f"{volume.label}: {volume.status}, {volume.size} GiB, type {item['volume_type']}"
    explanation = Explanation(f"{subject}, on {volume.pool}" if volume.pool else subject, snapshot.gaps)
    explanation.if_sound = _conclusion(snapshot, volume)
    with collector.reading("messages"):
        explanation.messages = _messages(collector, volume)

    if not shows_internals(item):
        snapshot.gaps.append(Gap("forbidden", "volume's backend", "Cinder shows it only to an administrator"))
        return explanation

    collector.read_pools()
    if volume.was_refused:
        _explain_refusal(collector, volume, explanation)
        return explanation

    if with_storage:
        _read_storage(collector, volume, explanation)
    else:
        explanation.limits.append(NOT_COMPARED)

    explanation.causes = [_cause(finding) for finding in _faults_of(snapshot, volume)]
    return explanation


def _read_storage(collector: Collector, volume: Volume, explanation: Explanation) -> None:
    snapshot = collector.snapshot
    collector.read_volumes()
    if snapshot.gaps:
        return

    read_storage(collector)
    explanation.limits += image_checks.unchecked_sizes(snapshot, [volume])

    presence = facts_of(snapshot, volume).presence
    if presence is Presence.CHANGING:
        snapshot.gaps.append(Gap("failed", "storage", "the volume changed while its storage was read"))
    elif presence is Presence.PRESENT:
        # The other backends can only have further copies, so they do not decide the result.
        explanation.limits += snapshot.gaps
        snapshot.gaps.clear()


def _explain_refusal(collector: Collector, volume: Volume, explanation: Explanation) -> None:
    collector.read_types()
    if volume_type := collector.snapshot.type_of(volume):
        _add_placement(collector, Request(volume_type, volume.size, volume.zone), explanation)

    if not explanation.causes and not explanation.gaps:
        explanation.causes.append(_NOT_REPRODUCED)


def _add_placement(collector: Collector, request: Request, explanation: Explanation) -> None:
    if not checks.can_place(collector.snapshot):
        return

    collector.read_volumes()
    explanation.pools = place(collector.snapshot, request)
    for fit, reason in causes(explanation.pools).items():
        explanation.causes.append(Cause(fit.value, reason, repair_type(collector.snapshot, request.type, fit)))

    fitting = {placement.pool for placement in explanation.pools if placement.fit is Fit.FITS}
    explanation.limits += unevaluated_filters(pool for pool in collector.snapshot.pools or () if pool.name in fitting)


def _faults_of(snapshot: Snapshot, volume: Volume) -> list[Finding]:
    """Audit a cloud that has only this volume and the other records of its move, and keep what affects them."""
    records = [volume, *facts_of(snapshot, volume).temporary]
    if snapshot.storage is not None and volume.owner_id in snapshot.storage.volumes:
        records.append(snapshot.storage.volumes[volume.owner_id])

    usage = Usage(1, volume.size, is_clustered=volume.is_clustered)
    alone = replace(snapshot, usage={volume.pool: usage}, unsettled=records)
    labels = {record.label for record in records}

    found = [finding for finding in checks.find_faults(alone) if finding.object in labels or _affects(finding, volume)]
    return [*image_checks.image_faults(snapshot, volume), *found]


def _affects(finding: Finding, volume: Volume) -> bool:
    if finding.kind == findings.SCHEDULER_DOWN:
        return not volume.is_settled
    if not volume.pool or finding.backend != backend_of(volume.pool):
        return False

    # An extension passes through the scheduler, and fails for the same reasons as a new volume.
    if finding.kind in (findings.POOL_OVERSUBSCRIBED, findings.POOL_NEARLY_FULL, findings.SERVICE_DISABLED):
        return volume.status == "error_extending"
    return finding.reaches("verify")


def _size_limits(volume_type: VolumeType, size: int) -> list[Cause]:
    """List the type's size limits that `size` violates. The API enforces these before it asks the scheduler."""
    found = []
    for key, is_beyond in (("provisioning:min_vol_size", operator.lt), ("provisioning:max_vol_size", operator.gt)):
        limit = volume_type.extra_specs.get(key) or ""
        if limit.isdecimal() and is_beyond(size, int(limit)):
            repair = Repair("Choose another size or type")
            found.append(Cause("size-not-allowed", f"the type has {key} {limit}", repair))
    return found


def _conclusion(snapshot: Snapshot, volume: Volume) -> str:
    if volume.is_settled:
        return "Its record is in order, and its backend is up."

    age = format_age((snapshot.now - volume.updated_at).total_seconds())
    return (
        f"It has been {volume.status} for {age}, and its backend is up. Cinder does not show whether the operation"
        " still runs. If the service has restarted since, add --compare-storage --assume-stopped to see the repair."
    )


def _cause(finding: Finding) -> Cause:
    return Cause(finding.id, f"{finding.object}: {finding.message}", finding.repair)


def _messages(collector: Collector, volume: Volume) -> list[str]:
    query = {"resource_uuid": volume.id, "sort": "created_at:desc", "limit": _MAX_MESSAGES}
    listed = collector.api.get("/messages", query)["messages"]
    return [f"{format_timestamp(time_from(item['created_at']))}: {item['user_message']}" for item in listed]


def _find_type(collector: Collector, name: str | None) -> VolumeType | None:
    types = collector.snapshot.types
    if types is None:
        return None
    if name is None:
        return collector.default_type

    for volume_type in types:
        if name in (volume_type.id, volume_type.name):
            return volume_type

    hint = did_you_mean(name, [item.name for item in types])
    why = f'no type has the name or ID "{name}"' + (f" ({hint})" if hint else "")
    raise InputError("--type", printable(why), "Choose one from `openstack volume type list`")


def _find_volume(collector: Collector, name_or_id: str) -> JsonObject:
    if _ID.fullmatch(name_or_id):
        with suppress(NotFound):
            return dict(collector.api.get(f"/volumes/{name_or_id}")["volume"])

    path = "/volumes/detail"
    listed = items_in(collector.api.get(path, ALL_PROJECTS | {"name": name_or_id}), path, "volumes")
    found = [item for item in listed if not volume_from(item).is_temporary]
    if len(found) == 1:
        return dict(found[0])

    name = printable(name_or_id)
    if found:
        ids = join_limited([item["id"] for item in found], 5)
        raise InputError("VOLUME", f'several volumes are named "{name}"', f"Give one of the IDs {ids}")

    fix = "Choose one from `openstack volume list --all-projects`"
    raise InputError("VOLUME", f'no volume that you may see has the name or ID "{name}"', fix)
