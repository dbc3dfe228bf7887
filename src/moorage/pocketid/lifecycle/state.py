"""Observed state and plans shared by users, groups and APIs."""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final, Self

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.meta import Key
from moorage.pocketid.lifecycle.binding import InstanceBinding
from moorage.pocketid.rest.models import Claim
from moorage.pocketid.types.references import READY
from moorage.runtime.spec import Event

if TYPE_CHECKING:
    from moorage.pocketid.lifecycle.binding import InstanceBinding
    from moorage.pocketid.rest.listings import Identified

REFUSED_POLL: Final = 300.0
"""Seconds before retrying a refused write, unless the resource changes."""
BLOCKED_POLL: Final = 5.0
"""Seconds between checks while another resource blocks progress."""

BLOCKED: Final = "DeletionBlocked"


@dataclass(frozen=True, slots=True)
class RequestFailure:
    """A request that was refused or got no response.

    Args:
        after: seconds until a retry, or None for the queue's backoff.
        stops: whether to skip all further requests in this reconcile.
        refused_by_directory: whether LDAP manages the object.
    """

    message: str
    after: float | None = None
    stops: bool = False
    refused_by_directory: bool = False


@dataclass(frozen=True, slots=True)
class PatchStatus:
    """Write status fields before changing the server, so that the intent survives a crash."""

    fields: tuple[tuple[str, Any], ...]
    why: str


@dataclass(frozen=True, slots=True)
class SetFinalizer:
    """Add or remove the finalizer that marks a resource as referenced by clients."""

    finalizer: str
    on: bool


@dataclass(frozen=True, slots=True)
class TakeOwnership:
    """Write the object's ID to the status, unless another resource claimed it first."""

    id: str


@dataclass(frozen=True, slots=True)
class SetClaims:
    id: str
    claims: tuple[Claim, ...]


@dataclass(frozen=True, slots=True)
class Delete:
    """Delete the object in Pocket-ID, which also removes its grants or API keys."""

    id: str


SharedPlan = PatchStatus | SetFinalizer | TakeOwnership | SetClaims | Delete


@dataclass(frozen=True)
class ExternalResourceState[R, S: "Identified"]:
    """State of one reconcile of a resource `R` that manages a Pocket-ID object `S`.

    Args:
        known_id: the ID in the status; None after a move.
        found: the object, or None if it is absent or was not looked up.
        fresh: whether `found` was fetched directly instead of from the shared list.
        lost: whether the recorded ID no longer exists on the server.
        referring: non-terminating clients that reference the resource.
        conflict: describes another resource that owns the object.
        failed, tried: plans that failed or succeeded in this reconcile.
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
        return self.found if self.found is not None and self.found.id == self.known_id and not self.conflict else None

    @property
    def retains(self) -> bool:
        resource: Any = self.resource
        return bool(resource.spec.deletion_policy == "Retain")

    @property
    def abandons(self) -> bool:
        """Whether a deletion leaves the object as it is."""
        return self.retains

    def with_found(self, found: S, *events: Event) -> Self:
        return replace(self, found=found, fresh=True, lost=False, events=(*self.events, *events))


def current_ready(resource: Any) -> Condition | None:
    """Return the stored Ready condition, if it is for this generation."""
    status = resource.status
    if status.observed_generation != resource.metadata.generation:
        return None

    return conditions.find(conditions.from_wire(item.to_wire() for item in status.conditions), READY)


def key_in(ref: Any, namespace: str) -> Key:
    return Key(ref.namespace or namespace, ref.name)
