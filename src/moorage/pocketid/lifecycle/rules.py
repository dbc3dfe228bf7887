"""Decision rules shared by users, groups and APIs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final, TypeAlias

from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.runtime.spec import Finalized

from .state import REFUSED_POLL, ExternalResourceState, PatchStatus, RequestFailure, SetFinalizer, TakeOwnership

WRITE_NOT_APPLIED: Final = "Pocket-ID accepted the write but returns different values"

Decision: TypeAlias = Any
"""A plan of the kind, an Outcome, Released, or None for "go on"."""

Rule: TypeAlias = Callable[[Any], Decision]


def next_decision(rules: Sequence[Rule], state: ExternalResourceState[Any, Any]) -> Any:
    """The first plan that was not tried; else the first trouble; else Done until the resync.

    A plan that is wanted again although it was performed would be wanted for ever: it is told instead.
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
        blocked = blocked or outcome_of(reason_of(result), failure)
        if failure.stops:
            return blocked
    return blocked or Done(after=state.resync)


def reason_of(plan: Any) -> str:
    """A counterpart that cannot be made is told apart from one that cannot be changed."""
    return str(getattr(plan, "reason", "ReconcileError"))


def outcome_of(reason: str, failure: RequestFailure, *, keep: bool = False) -> Failed | Waiting:
    """What a trouble comes to: the queue's back-off, or a wait."""
    if failure.after is None:
        return Failed(reason, failure.message, keep=keep)
    return Waiting(reason, failure.message, after=failure.after, keep=keep)


def instance_is_selected(state: ExternalResourceState[Any, Any]) -> Decision:
    """Exactly one instance; a watch wakes us when that changes."""
    return state.binding.require_selected(state.resync)


def instance_is_ready(state: ExternalResourceState[Any, Any]) -> Decision:
    """A server that cannot be used now says nothing about the object."""
    return state.binding.require_ready(state.resync, keep_ready=True)


def client_is_available(state: ExternalResourceState[Any, Any]) -> Decision:
    """Address and key are there."""
    return state.binding.require_client(state.resync, keep_ready=True)


def lookup_succeeded(state: ExternalResourceState[Any, Any]) -> Decision:
    """A failed look is no fact."""
    return outcome_of("GetError", state.lookup_failure, keep=True) if state.lookup_failure else None


def no_conflict(state: ExternalResourceState[Any, Any]) -> Decision:
    """Two resources never write one counterpart; the one that has it keeps it."""
    return Waiting("Conflict", state.conflict, after=REFUSED_POLL) if state.conflict else None


PRECONDITIONS: Final[tuple[Rule, ...]] = (
    instance_is_selected, instance_is_ready, client_is_available, lookup_succeeded, no_conflict,
)  # fmt: skip


def within_limits(limits: Callable[[Any], Iterable[str]]) -> Rule:
    """The rule that nothing is sent which only the server refuses; its limit is named (decisions, Admission 4)."""

    def it_fits(state: ExternalResourceState[Any, Any]) -> Decision:
        found = "; ".join(limits(state.resource))
        return Waiting("ReconcileError", found, after=REFUSED_POLL) if found else None

    return it_fits


def record_binding(*forget: str) -> Rule:
    """The rule that the instance is written down before anything is made there; after a move these status fields are of the old one."""

    def it_is_bound(state: ExternalResourceState[Any, Any]) -> Decision:
        desired, stored = state.binding.instance, state.resource.status.instance
        if desired is None or (stored is not None and stored.to_wire() == desired.to_wire()):
            return None
        moved = tuple((name, None) for name in forget) if state.binding.previous else ()
        return PatchStatus((("instance", desired.to_wire()), *moved), "bound to its instance")

    return it_is_bound


def record_ownership(state: ExternalResourceState[Any, Any]) -> Decision:
    """Before anything is written to a counterpart, and before its birthmark goes: from then on the id says whose it is."""
    return TakeOwnership(state.found.id) if state.found is not None and state.owned is None else None


def sync_finalizer(finalizer: str) -> Rule:
    """The rule that the finalizer stands exactly while a client refers to the object."""

    def it_is_marked(state: ExternalResourceState[Any, Any]) -> Decision:
        meta, on = state.resource.metadata, bool(state.referring)
        if (finalizer in meta.finalizers) == on or (on and meta.deletion_timestamp):
            return None
        return SetFinalizer(finalizer, on)

    return it_is_marked


def authorized(denial_reason: Callable[[Any], str]) -> Rule:
    """Build a rule that stalls with NotPermitted when the namespace is denied."""

    def check(state: ExternalResourceState[Any, Any]) -> Decision:
        reason = denial_reason(state)
        return Stalled("NotPermitted", reason) if reason else None

    return check
