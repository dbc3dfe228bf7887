"""Status, health checks, events and metrics shared by users, groups and APIs."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import datetime
from typing import Any, Final, Literal

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.health import Check, Result, Verdict, pending
from moorage.core.outcome import Done, Failed, Outcome, Waiting
from moorage.core.timestamps import format_timestamp
from moorage.pocketid import metrics
from moorage.pocketid.types.references import AWAITED, READY
from moorage.runtime.spec import Event, Report
from moorage.schema.kind import Kind

from .binding import InstanceBinding
from .state import BLOCKED, ExternalResourceState, ReleasableState, current_ready

SHARED_REASONS: Final = (
    "Reconciled", BLOCKED, "InstanceSelectionError", "InstanceNotReady", "APIClientNotReady", "APIClientError",
    "GetError", "Conflict", "ReconcileError", "Deleting", "TooManySteps", "UnsupportedVersion",
)  # fmt: skip

SHARED_EVENTS: Final = (
    "InstanceSelectionError", "InstanceNotReady", "APIClientNotReady", "APIClientError", "GetError", "Conflict",
    "ReconcileError", "TooManySteps", "LeftBehind", "DeletedElsewhere", "InstanceMoved", "UnsupportedVersion",
)  # fmt: skip
NAMESPACES_NOT_LISTED: Final = "NamespacesNotListed"
_CHECK: Final = "Registration"
_MATCHES: Final = (Check(_CHECK, Result.PASSED, "Reconciled"),)


def ready_of(state: ExternalResourceState[Any, Any], outcome: Outcome) -> Condition:
    if isinstance(outcome, Done):
        return conditions.true(READY, "Reconciled", "Pocket-ID matches the spec")
    if outcome.reason == BLOCKED:
        return conditions.true(READY, BLOCKED, outcome.message)
    stored = current_ready(state.resource)
    if isinstance(outcome, Waiting | Failed) and outcome.keep and stored is not None and stored.is_true:
        return conditions.true(READY, stored.reason, stored.message)
    return conditions.false(READY, outcome.reason, outcome.message)


def build_report(state: ExternalResourceState[Any, Any], outcome: Outcome, status: Mapping[str, Any]) -> Report:
    events = list(state.events)
    if not isinstance(outcome, Done):
        kind: Literal["Normal", "Warning"] = "Normal" if outcome.reason == BLOCKED else "Warning"
        events.append(Event(kind, outcome.reason, outcome.message))

    checks = checks_of(state.binding, matches=isinstance(outcome, Done))
    return Report((ready_of(state, outcome),), dict(status), tuple(events), checks)


def checks_of(binding: InstanceBinding, *, matches: bool) -> tuple[Check, ...]:
    """The health checks of a resource, derived from the state of its instance.

    `matches` means that this reconcile found the object as declared.
    """
    instance = binding.info
    if instance is None:
        return ()

    command = f"moorage status PocketIDInstance {instance.key.name} -n {instance.key.namespace}"
    if instance.is_down:
        message = f"PocketIDInstance {instance.key} does not respond"
        return (Check(_CHECK, Result.FAILED, "InstanceFailing", message, next_command=command),)
    if instance.version and not instance.version.is_supported:
        message = f"PocketIDInstance {instance.key} runs the unsupported version {instance.version.text}"
        return (Check(_CHECK, Result.UNTESTABLE, "UnsupportedVersion", message, next_command=command),)

    if matches:
        return _MATCHES

    is_outage_unconfirmed = not instance.ready and instance.verdict is Verdict.WORKING
    return (pending(_CHECK),) if is_outage_unconfirmed else ()


def with_warning(report: Report, reason: str, warning: str) -> Report:
    """Add a warning event, and repeat it in the message of a resource that is Ready, because events expire."""
    if not warning:
        return report

    (ready,) = report.conditions
    if ready.is_true and warning not in ready.message:
        ready = conditions.true(READY, ready.reason, f"{ready.message}; {warning}")
    return replace(report, conditions=(ready,), events=(*report.events, Event("Warning", reason, warning)))


def ownership_status(state: ReleasableState[Any, Any]) -> dict[str, Any]:
    """Build the fields that decide what a deletion does, and who takes the object over.

    A trusted, conflicting resource registers as successor. Users have none, so that passkeys are never inherited.
    """
    awaited = state.found if state.conflict and state.binding.trusted else None
    status = {AWAITED: awaited.id if awaited else None, "explicitDeletionPolicy": state.has_explicit_policy}
    return status | ({"createdID": state.owned.id} if state.created and state.owned else {})


def optional_timestamp(time: datetime | None) -> str | None:
    return None if time is None else format_timestamp(time)


def with_ready_metric(kind: Kind[Any], report: Callable[[Any, Outcome], Report]) -> Callable[[Any, Outcome], Report]:

    def reported(state: ExternalResourceState[Any, Any], outcome: Outcome) -> Report:
        result = report(state, outcome)
        metrics.ready(kind.kind, state.resource.key, all(item.is_true for item in result.conditions))
        return result

    return reported
