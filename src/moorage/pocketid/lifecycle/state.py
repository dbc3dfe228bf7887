"""What groups, APIs and users have in common: the snapshot of a pass, the shared plans, and the rules that stand around a kind's own.

Enters: what a kind's `observe.py` read. Leaves: the first plan of a list of rules, or what the pass came to, and the condition that says
so. Pure. A write that failed holds up no other write, unless the server is not to be asked at all just now.
Source: spec/pocketid.md 2.2 to 2.4, 3.3, 3.13 to 3.15; contracts of issue 5.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final, Generic, Self, TypeAlias, TypeVar

from moorage.core.meta import Key
from moorage.runtime.spec import Event

if TYPE_CHECKING:
    from moorage.pocketid.lifecycle.binding import InstanceBinding
    from moorage.pocketid.rest.listings import Identified

REFUSED_POLL: Final = 300.0
"""Seconds until a write that was refused is tried again; a changed object is looked at at once."""
BLOCKED_POLL: Final = 5.0
"""Seconds until another look at what only another resource can release."""

BLOCKED: Final = "DeletionBlocked"


@dataclass(frozen=True, slots=True)
class RequestFailure:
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
class PatchStatus:
    """Write fields of the status now, before the server is touched: what we are about to do must outlive us. `why` is for people."""

    fields: tuple[tuple[str, Any], ...]
    why: str


@dataclass(frozen=True, slots=True)
class SetFinalizer:
    """Put the finalizer that tells of referring clients onto the object, or take it off."""

    finalizer: str
    on: bool


@dataclass(frozen=True, slots=True)
class TakeOwnership:
    """Write the id of the counterpart into the status, unless another resource was quicker."""

    id: str


@dataclass(frozen=True, slots=True)
class Delete:
    """Delete the object in Pocket-ID, which also removes its grants or API keys."""

    id: str


SharedPlan: TypeAlias = PatchStatus | SetFinalizer | TakeOwnership | Delete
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
    binding: InstanceBinding
    resync: float
    known_id: str | None = None
    found: S | None = None
    fresh: bool = False
    created: bool = False
    lost: bool = False
    gone: bool = False
    lookup_failure: RequestFailure | None = None
    referring: tuple[str, ...] = ()
    conflict: str = ""
    failed: tuple[tuple[Any, RequestFailure], ...] = ()
    tried: tuple[Any, ...] = ()
    events: tuple[Event, ...] = ()

    @property
    def owned(self) -> S | None:
        """The counterpart, once it is that of this resource and of no other."""
        return self.found if self.found is not None and self.found.id == self.known_id and not self.conflict else None

    @property
    def retains(self) -> bool:
        """Whether the counterpart is to outlive the resource."""
        resource: Any = self.resource
        return bool(resource.spec.deletion_policy == "Retain")

    def with_found(self, found: S, *events: Event) -> Self:
        """The snapshot with the counterpart as the server answered."""
        return replace(self, found=found, fresh=True, lost=False, events=(*self.events, *events))


# --- rules before a kind's own


# --- what a person reads


def key_in(ref: Any, namespace: str) -> Key:
    """The key that a reference names from within a namespace."""
    return Key(ref.namespace or namespace, ref.name)
