"""Build the status to store from a controller's report."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.edits import CHANGE_HELD_BACK, FORCE_ROLLOUT, HeldChange
from moorage.core.gate import rejections_after
from moorage.core.health import Health, health_of, health_status
from moorage.core.meta import JsonObject, is_terminating, key_of, status_of
from moorage.core.pending_edits import with_pending_notice

from .diff import without_nulls
from .spec import Report

RECONCILING: Final = "Reconciling"
NOT_WORKING: Final = "NotWorking"


def desired_status(
    obj: JsonObject, report: Report, generation: int, now: str, refusals: Sequence[JsonObject] = ()
) -> JsonObject:
    """Overlay a report on the stored status."""
    stored: JsonObject = status_of(obj)
    before = conditions.from_wire(stored.get("conditions"))
    edited = stored.get("observedGeneration", generation) not in (generation, conditions.NOT_OBSERVED)

    desired: Sequence[Condition] = report.conditions
    if not is_terminating(obj):  # deletion also increments the generation
        desired = conditions.for_generation(desired, generation)
        desired = with_pending_notice(_with_advice(desired, report.held), before, edited=edited)

    held = report.held.to_wire() if report.held else None
    rejections = rejections_after(stored.get("rejections", ()), report.held, is_ready=_is_ready(desired))
    status = without_nulls({**stored, **report.status, "heldChange": held, "rejections": rejections or None})
    if report.checks is not None or "health" in stored:
        became_ready = _is_ready(desired) and not _is_ready(before)
        status["health"] = _health(obj, report, changed=edited or became_ready)
        if refusals:
            status["health"]["refusals"] = [*refusals]
        desired = _with_reconciling(desired, health_of({"status": status}))

    merged = conditions.merge(before, desired, generation=generation, now=now)
    status["observedGeneration"] = generation
    status["conditions"] = [item.to_wire() for item in merged]
    return status


def with_further_cause(desired: Sequence[Condition], cause: str) -> tuple[Condition, ...]:
    """Add a cause to an unmet Ready, and to the condition that Ready names, which our commands show instead."""
    ready = conditions.find(desired, "Ready")
    if ready is None or ready.is_true:
        return tuple(desired)

    shown = (ready, conditions.first_cause(ready, desired))
    suffix = f". Also, {cause}"
    return tuple(  # a report may repeat a stored condition, which already has the suffix
        replace(item, message=item.message.removesuffix(suffix) + suffix) if item in shown else item for item in desired
    )


def _with_advice(desired: Sequence[Condition], held: HeldChange | None) -> Sequence[Condition]:
    """Append the advice about a held change to the Ready message.

    kubectl and GitOps tools show Ready. Our commands show its cause, and add their own advice.
    """
    ready = conditions.find(desired, "Ready")
    if not (held and ready and (ready.reason == CHANGE_HELD_BACK or conditions.first_cause(ready, desired))):
        return desired

    message = ". ".join((ready.message, *held.advice(f"set the annotation {FORCE_ROLLOUT}={held.revision}")))
    return [replace(item, message=message) if item is ready else item for item in desired]


def _health(obj: JsonObject, report: Report, *, changed: bool) -> JsonObject:
    key = key_of(obj)
    stored = status_of(obj).get("health") or {}
    tree = f"moorage tree {obj['kind']} {key.name} -n {key.namespace}"
    return health_status(report.checks or (), stored, changed=changed, next_command=tree)


def _with_reconciling(desired: Sequence[Condition], health: Health) -> Sequence[Condition]:
    """Add the Reconciling condition while a Ready resource's health blocks success, and remove it afterwards.

    Helm and Flux do not read the verdict, but they keep waiting for a Ready resource that has this condition.
    """
    others = [item for item in desired if (item.type, item.reason) != (RECONCILING, NOT_WORKING)]
    if not health.blocks_success or not _is_ready(others) or conditions.find(others, RECONCILING):
        return others
    return [*others, conditions.true(RECONCILING, NOT_WORKING, f"{health.reason}: {health.message}")]


def _is_ready(found: Sequence[Condition]) -> bool:
    ready = conditions.find(found, "Ready")
    return ready is not None and ready.is_true
