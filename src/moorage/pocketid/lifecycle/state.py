"""What groups, APIs and users have in common: the snapshot of a pass, the shared plans, and the rules that stand around a kind's own.

Enters: what a kind's `observe.py` read. Leaves: the first plan of a list of rules, or what the pass came to, and the condition that says
so. Pure. A write that failed holds up no other write, unless the server is not to be asked at all just now.
Source: spec/pocketid.md 2.2 to 2.4, 3.3, 3.13 to 3.15; contracts of issue 5.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final, Generic, Literal, Self, TypeAlias, TypeVar

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.meta import Key
from moorage.core.outcome import Done, Failed, Outcome, Waiting
from moorage.pocketid.types.references import AWAITED, READY, BoundInstance
from moorage.runtime.spec import Event, Finalized, Report

if TYPE_CHECKING:
    from moorage.pocketid.rest.client import PocketID
    from moorage.pocketid.rest.listings import Identified

REFUSED_POLL: Final = 300.0
"""Seconds until a write that was refused is tried again; a changed object is looked at at once."""
BLOCKED_POLL: Final = 5.0
"""Seconds until another look at what only another resource can release."""
NEVER_EQUAL: Final = "Pocket-ID took the write and answers with other values"
BLOCKED: Final = "DeletionBlocked"
SHARED_REASONS: Final = (
    "Reconciled", BLOCKED, "InstanceSelectionError", "InstanceNotReady", "APIClientNotReady", "APIClientError", "GetError",
    "Conflict", "ReconcileError", "Deleting", "TooManySteps",
)  # fmt: skip
SHARED_EVENTS: Final = (
    "InstanceSelectionError", "InstanceNotReady", "APIClientNotReady", "APIClientError", "GetError", "Conflict", "ReconcileError",
    "TooManySteps", "LeftBehind", "DeletedElsewhere", "InstanceMoved",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class InstanceBinding:
    """The instance of an object, for one pass.

    Args:
        instance: the selected one, or, of a terminating object, the one that it is bound to; None: `fault` says why there is none.
        ready: whether it can be used; `why` says what holds it up.
        client: speaks to its server; None: `why` says why not.
        left: the instance that the object was bound to before.
        issuer: what people open in a browser, without a trailing slash.
        leaves: the instance leaves what belongs to it at the server, whatever is deleted.
        trusts: objects of this namespace may make administrators, and take over who and what exists.
    """

    instance: BoundInstance | None = None
    fault: str = ""
    ready: bool = False
    why: str = ""
    client: PocketID | None = field(default=None, repr=False, compare=False)
    left: BoundInstance | None = None
    issuer: str = ""
    leaves: bool = False
    trusts: bool = False


@dataclass(frozen=True, slots=True)
class Trouble:
    """Something that Pocket-ID refused or did not answer.

    Args:
        after: seconds until it makes sense again, None for the queue's own back-off.
        stops: the server is not to be asked anything more in this pass.
        refused_by_directory: LDAP manages the object.
    """

    message: str
    after: float | None = None
    stops: bool = False
    refused_by_directory: bool = False


@dataclass(frozen=True, slots=True)
class Record:
    """Write fields of the status now, before the server is touched: what we are about to do must outlive us. `why` is for people."""

    fields: tuple[tuple[str, Any], ...]
    why: str


@dataclass(frozen=True, slots=True)
class Mark:
    """Put the finalizer that tells of referring clients onto the object, or take it off."""

    finalizer: str
    on: bool


@dataclass(frozen=True, slots=True)
class Take:
    """Write the id of the counterpart into the status, unless another resource was quicker."""

    id: str


SharedPlan: TypeAlias = Record | Mark | Take
R = TypeVar("R")
S = TypeVar("S", bound="Identified")


@dataclass(frozen=True)
class ExternalResourceState(Generic[R, S]):
    """One pass over a resource of type R whose counterpart at the server is an S.

    Args:
        known: id at the server, as the status remembers it; None after a move to another instance.
        found: the counterpart; None: there is none, or it was not asked for (`look` then says why).
        fresh: `found` was read in this pass, not taken from the shared list.
        born: this pass created it.
        lost: the status knows an id that the server does not.
        look: why the server could not be asked.
        referring: PocketIDOIDCClients that name the resource and stay.
        rival: another resource that has the counterpart already.
        failed: plans that were refused or not answered in this pass.
        tried: plans performed in this pass.
    """

    resource: R
    bond: InstanceBinding
    resync: float
    known: str | None = None
    found: S | None = None
    fresh: bool = False
    born: bool = False
    lost: bool = False
    gone: bool = False
    look: Trouble | None = None
    referring: tuple[str, ...] = ()
    rival: str = ""
    failed: tuple[tuple[Any, Trouble], ...] = ()
    tried: tuple[Any, ...] = ()
    happened: tuple[Event, ...] = ()

    @property
    def had(self) -> S | None:
        """The counterpart, once it is that of this resource and of no other."""
        return self.found if self.found is not None and self.found.id == self.known and not self.rival else None

    @property
    def retains(self) -> bool:
        """Whether the counterpart is to outlive the resource."""
        resource: Any = self.resource
        return bool(resource.spec.deletion_policy == "Retain")

    def with_found(self, found: S, *events: Event) -> Self:
        """The snapshot with the counterpart as the server answered."""
        return replace(self, found=found, fresh=True, lost=False, happened=(*self.happened, *events))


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


# --- rules before a kind's own


def instance_is_selected(state: ExternalResourceState[Any, Any]) -> Answer:
    """Exactly one instance; a watch wakes us when that changes."""
    return None if state.bond.instance else Waiting("InstanceSelectionError", state.bond.fault, after=state.resync)


def instance_is_ready(state: ExternalResourceState[Any, Any]) -> Answer:
    """A server that cannot be used now says nothing about the object."""
    bond = state.bond
    if bond.ready or bond.instance is None:
        return None
    message = f"PocketIDInstance {bond.instance.namespace}/{bond.instance.name} is not ready: {bond.why}"
    return Waiting("InstanceNotReady", message, after=state.resync, keep=True)


def server_can_be_asked(state: ExternalResourceState[Any, Any]) -> Answer:
    """Address and key are there."""
    return None if state.bond.client else Waiting("APIClientNotReady", state.bond.why, after=state.resync, keep=True)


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
        moved = tuple((name, None) for name in forget) if state.bond.left else ()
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


# --- what a person reads


def ready_of(state: ExternalResourceState[Any, Any], outcome: Outcome) -> Condition:
    """The one condition."""
    if isinstance(outcome, Done):
        return conditions.true(READY, "Reconciled", "Pocket-ID holds what is declared")
    if outcome.reason == BLOCKED:
        return conditions.true(READY, BLOCKED, outcome.message)
    stored = conditions.find(stored_conditions(state.resource), READY)
    same = state.resource.status.observed_generation == state.resource.metadata.generation
    if isinstance(outcome, Waiting | Failed) and outcome.keep and same and stored is not None and stored.is_true:
        return conditions.true(READY, stored.reason, stored.message)
    return conditions.false(READY, outcome.reason, outcome.message)


def stored_conditions(resource: Any) -> tuple[Condition, ...]:
    """Conditions as the status holds them."""
    return conditions.from_wire([item.to_wire() for item in resource.status.conditions])


def said(state: ExternalResourceState[Any, Any], outcome: Outcome, status: Mapping[str, Any]) -> Report:
    """The report of a pass with a kind's own status fields."""
    events = list(state.happened)
    if not isinstance(outcome, Done):
        kind: Literal["Normal", "Warning"] = "Normal" if outcome.reason == BLOCKED else "Warning"
        events.append(Event(kind, outcome.reason, outcome.message))
    return Report((ready_of(state, outcome),), dict(status), tuple(events))


def awaited(state: ExternalResourceState[Any, Any]) -> dict[str, Any]:
    """The status field by which a resource in Conflict inherits, where it may adopt. Not for users: nobody inherits a person's passkeys."""
    return {AWAITED: state.found.id if state.rival and state.found is not None and state.bond.trusts else None}


def key_in(ref: Any, namespace: str) -> Key:
    """The key that a reference names from within a namespace."""
    return Key(ref.namespace or namespace, ref.name)


def moment(time: datetime | None) -> str | None:
    """A time for a status: RFC 3339 in UTC, whole seconds, as the server gives it back later."""
    return None if time is None else time.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
