"""Decision rules shared by users, groups and APIs."""

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final

from moorage.core.listing import join_limited
from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.pocketid.rest.version import Feature
from moorage.runtime.spec import Finalized

from .state import (
    REFUSED_POLL,
    ExternalResourceState,
    PatchStatus,
    RequestFailure,
    SetFinalizer,
    SharedPlan,
    TakeOwnership,
)

WRITE_NOT_APPLIED: Final = "Pocket-ID accepted the write but returns different values"


type Decision[PlanT] = PlanT | Outcome | Finalized | None
"""None continues with the next rule."""
type Rule[StateT: ExternalResourceState[Any, Any], PlanT] = Callable[[StateT], Decision[PlanT]]

type SharedDecision = Decision[SharedPlan]
type SharedRule = Rule[ExternalResourceState[Any, Any], SharedPlan]
"""A rule that serves all three kinds."""


def first_untried_plan[StateT: ExternalResourceState[Any, Any], PlanT](
    rules: Sequence[Rule[StateT, PlanT]], state: StateT
) -> PlanT | Outcome | Finalized:
    """Return the first untried plan, otherwise the first failure, otherwise `Done`.

    A failed write does not block unrelated ones. A plan that is still needed after succeeding is reported as an error
    instead of repeated forever.
    """
    blocked: Outcome | None = None
    for rule in rules:
        result = rule(state)
        if result is None:
            continue
        if isinstance(result, Finalized | Outcome):
            return blocked or result

        failure = next((item for plan, item in state.failed if plan == result), None)
        if failure is None and result in state.tried:
            failure = RequestFailure(WRITE_NOT_APPLIED, after=state.resync)
        if failure is None:
            return result

        blocked = blocked or outcome_of(getattr(result, "reason", "ReconcileError"), failure)
        if failure.stops:
            return blocked

    return blocked or Done(after=state.resync)


def outcome_of(reason: str, failure: RequestFailure, *, keep: bool = False) -> Failed | Waiting:
    if failure.after is None:
        return Failed(reason, failure.message, keep=keep)
    return Waiting(reason, failure.message, after=failure.after, keep=keep)


def instance_is_selected(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    return state.binding.require_selected(state.resync)


def instance_is_ready(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    return state.binding.require_ready(state.resync, keep_ready=True)


def client_is_available(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    return state.binding.require_client(state.resync, keep_ready=True)


def lookup_succeeded(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    return outcome_of("GetError", state.lookup_failure, keep=True) if state.lookup_failure else None


def no_conflict(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    return Waiting("Conflict", state.conflict, after=REFUSED_POLL) if state.conflict else None


PRECONDITIONS: Final[tuple[SharedRule, ...]] = (
    instance_is_selected,
    instance_is_ready,
    client_is_available,
    lookup_succeeded,
    no_conflict,
)


def within_limits(limits: Callable[[Any], Iterable[str]]) -> SharedRule:
    """Build a rule that reports exceeded server limits instead of sending the request."""

    def check_limits(state: ExternalResourceState[Any, Any]) -> SharedDecision:
        found = "; ".join(limits(state.resource))
        return Waiting("ReconcileError", found, after=REFUSED_POLL) if found else None

    return check_limits


def supported(declared: Callable[[Any], Iterable[tuple[str, Feature]]]) -> SharedRule:
    """Build a rule that reports the fields which the server is too old for. It runs once the others are applied."""

    def check_version(state: ExternalResourceState[Any, Any]) -> SharedDecision:
        needs = [
            f"{path} needs Pocket-ID {feature.release}"
            for path, feature in declared(state.resource.spec)
            if feature in state.lacks
        ]
        message = f"{join_limited(needs, 10, '; ')}: upgrade the server, or remove the field"
        return Waiting("UnsupportedVersion", message, after=state.resync) if needs else None

    return check_version


def record_binding(*forget: str) -> SharedRule:
    """Build a rule that records the instance before any create. A move clears the `forget` status fields."""

    def check_binding(state: ExternalResourceState[Any, Any]) -> SharedDecision:
        desired = state.binding.instance
        stored = state.resource.status.instance
        if desired is None or (stored is not None and stored.to_wire() == desired.to_wire()):
            return None
        moved = tuple((name, None) for name in forget) if state.binding.previous else ()
        return PatchStatus((("instance", desired.to_wire()), *moved), "bound to its instance")

    return check_binding


def record_ownership(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    """Record the ID before any update, since an update removes the ownership marker."""
    return TakeOwnership(state.found.id) if state.found is not None and state.owned is None else None


def record_origin(is_marked: Callable[[Any], bool], entries: Callable[[Any], Iterable[str]]) -> SharedRule:
    """Build a rule that records the ID of a group or API, with its creation or the `entries` that it was found with."""

    def check_origin(state: ExternalResourceState[Any, Any]) -> SharedDecision:
        found = state.found
        if found is None or state.owned is not None:
            return None
        if state.created or is_marked(state):
            return TakeOwnership(found.id, (("createdID", found.id), ("adoptedWith", None)))
        return TakeOwnership(found.id, (("adoptedWith", sorted(entries(found))),))

    return check_origin


def sync_finalizer(finalizer: str) -> SharedRule:
    """Build a rule that keeps the finalizer while any client references the resource."""

    def check_finalizer(state: ExternalResourceState[Any, Any]) -> SharedDecision:
        meta = state.resource.metadata
        on = bool(state.referring)
        if (finalizer in meta.finalizers) == on or (on and meta.deletion_timestamp):
            return None
        return SetFinalizer(finalizer, on)

    return check_finalizer


def authorized[StateT](denial_reason: Callable[[StateT], str]) -> Callable[[StateT], Stalled | None]:
    """Build a rule that stalls with NotPermitted when the namespace is denied."""

    def check(state: StateT) -> Stalled | None:
        reason = denial_reason(state)
        return Stalled("NotPermitted", reason) if reason else None

    return check
