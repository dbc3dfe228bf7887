"""Decision rules shared by users, groups and APIs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final, TypeAlias

from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.runtime.spec import Finalized

from .state import REFUSED_POLL, ExternalResourceState, Mark, Record, Take, Trouble

NEVER_EQUAL: Final = "Pocket-ID took the write and answers with other values"

Answer: TypeAlias = Any
"""A plan of the kind, an Outcome, Released, or None for "go on"."""

Rule: TypeAlias = Callable[[Any], Answer]


def first_answer(rules: Sequence[Rule], state: ExternalResourceState[Any, Any]) -> Any:
    """The first plan that was not tried; else the first trouble; else Done until the resync.

    A plan that is wanted again although it was performed would be wanted for ever: it is told instead.
    """
    held_up: Outcome | None = None
    for rule in rules:
        answer = rule(state)
        if answer is None:
            continue
        if isinstance(answer, Finalized | Outcome):
            return held_up or answer
        trouble = next((item for plan, item in state.failed if plan == answer), None)
        if trouble is None and answer in state.tried:
            trouble = Trouble(NEVER_EQUAL, after=state.resync)
        if trouble is None:
            return answer
        held_up = held_up or outcome_of(reason_of(answer), trouble)
        if trouble.stops:
            return held_up
    return held_up or Done(after=state.resync)


def reason_of(plan: Any) -> str:
    """A counterpart that cannot be made is told apart from one that cannot be changed."""
    return str(getattr(plan, "reason", "ReconcileError"))


def outcome_of(reason: str, trouble: Trouble, *, keep: bool = False) -> Failed | Waiting:
    """What a trouble comes to: the queue's back-off, or a wait."""
    if trouble.after is None:
        return Failed(reason, trouble.message, keep=keep)
    return Waiting(reason, trouble.message, after=trouble.after, keep=keep)


def instance_is_selected(state: ExternalResourceState[Any, Any]) -> Answer:
    """Exactly one instance; a watch wakes us when that changes."""
    return state.bond.require_selected(state.resync)


def instance_is_ready(state: ExternalResourceState[Any, Any]) -> Answer:
    """A server that cannot be used now says nothing about the object."""
    return state.bond.require_ready(state.resync, keep_ready=True)


def server_can_be_asked(state: ExternalResourceState[Any, Any]) -> Answer:
    """Address and key are there."""
    return state.bond.require_client(state.resync, keep_ready=True)


def look_worked(state: ExternalResourceState[Any, Any]) -> Answer:
    """A failed look is no fact."""
    return outcome_of("GetError", state.look, keep=True) if state.look else None


def nobody_else_has_it(state: ExternalResourceState[Any, Any]) -> Answer:
    """Two resources never write one counterpart; the one that has it keeps it."""
    return Waiting("Conflict", state.rival, after=REFUSED_POLL) if state.rival else None


BEFORE: Final[tuple[Rule, ...]] = (
    instance_is_selected, instance_is_ready, server_can_be_asked, look_worked, nobody_else_has_it,
)  # fmt: skip


def within_limits(limits: Callable[[Any], Iterable[str]]) -> Rule:
    """The rule that nothing is sent which only the server refuses; its limit is named (decisions, Admission 4)."""

    def it_fits(state: ExternalResourceState[Any, Any]) -> Answer:
        found = "; ".join(limits(state.resource))
        return Waiting("ReconcileError", found, after=REFUSED_POLL) if found else None

    return it_fits


def bound_first(*forget: str) -> Rule:
    """The rule that the instance is written down before anything is made there; after a move these status fields are of the old one."""

    def it_is_bound(state: ExternalResourceState[Any, Any]) -> Answer:
        desired, stored = state.bond.instance, state.resource.status.instance
        if desired is None or (stored is not None and stored.to_wire() == desired.to_wire()):
            return None
        moved = tuple((name, None) for name in forget) if state.bond.previous else ()
        return Record((("instance", desired.to_wire()), *moved), "bound to its instance")

    return it_is_bound


def it_is_taken(state: ExternalResourceState[Any, Any]) -> Answer:
    """Before anything is written to a counterpart, and before its birthmark goes: from then on the id says whose it is."""
    return Take(state.found.id) if state.found is not None and state.had is None else None


def marked(finalizer: str) -> Rule:
    """The rule that the finalizer stands exactly while a client refers to the object."""

    def it_is_marked(state: ExternalResourceState[Any, Any]) -> Answer:
        meta, on = state.resource.metadata, bool(state.referring)
        if (finalizer in meta.finalizers) == on or (on and meta.deletion_timestamp):
            return None
        return Mark(finalizer, on)

    return it_is_marked


def authorized(denial_reason: Callable[[Any], str]) -> Rule:
    """Build a rule that stalls with NotPermitted when the namespace is denied."""

    def check(state: ExternalResourceState[Any, Any]) -> Answer:
        reason = denial_reason(state)
        return Stalled("NotPermitted", reason) if reason else None

    return check
