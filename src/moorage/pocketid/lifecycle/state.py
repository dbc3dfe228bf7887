"""Observed state and plans shared by users, groups and APIs."""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final, Self

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.meta import Key
from moorage.pocketid.lifecycle.binding import InstanceBinding
from moorage.pocketid.rest.models import Claim
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.types.api import PocketIDAPI
from moorage.pocketid.types.references import DELETE, READY
from moorage.pocketid.types.usergroup import PocketIDUserGroup
from moorage.runtime.spec import Event

if TYPE_CHECKING:
    from moorage.pocketid.lifecycle.binding import InstanceBinding
    from moorage.pocketid.rest.listings import Identified

REFUSED_POLL: Final = 300.0
"""Seconds before retrying a refused write, unless the resource changes."""
BLOCKED_POLL: Final = 5.0
"""Seconds between checks while another resource blocks progress."""

BLOCKED: Final = conditions.DELETION_BLOCKED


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
    further_fields: tuple[tuple[str, Any], ...] = ()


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
        lacks: the features that the server does not have. They are known once the object was looked up.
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
    lacks: frozenset[Feature] = frozenset()
    failed: tuple[tuple[Any, RequestFailure], ...] = ()
    tried: tuple[Any, ...] = ()
    events: tuple[Event, ...] = ()

    @property
    def owned(self) -> S | None:
        return self.found if self.found is not None and self.found.id == self.known_id and not self.conflict else None

    @property
    def is_annotated_for_deletion(self) -> bool:
        resource: Any = self.resource
        return bool(resource.metadata.annotations.get(DELETE) == "true")

    @property
    def retains(self) -> bool:
        """Whether the deletion policy keeps the object."""
        resource: Any = self.resource
        return resource.spec.deletion_policy in ("Retain", "Orphan") and not self.is_annotated_for_deletion

    @property
    def abandons(self) -> bool:
        """Whether a deletion leaves the object as it is."""
        return self.retains

    def with_found(self, found: S, *events: Event) -> Self:
        return replace(self, found=found, fresh=True, lost=False, events=(*self.events, *events))


@dataclass(frozen=True)
class ReleasableState[R: PocketIDUserGroup | PocketIDAPI, S: "Identified"](ExternalResourceState[R, S]):
    """State of a group or API. By default, one is deleted only if the status proves that Moorage created it."""

    @property
    def has_explicit_policy(self) -> bool:
        """Whether a `Delete` in the spec was written, or will have been.

        The API server filled it in up to release 0.9. So it counts only on a resource that is new, or that has been
        seen without it.
        """
        status = self.resource.status
        is_new = status.observed_generation in (None, conditions.NOT_OBSERVED) and status.name is None
        return bool(status.explicit_deletion_policy) or is_new or self.resource.spec.deletion_policy != "Delete"

    @property
    def releases(self) -> bool:
        """Whether a deletion keeps the object, and takes back what the resource added."""
        if self.retains or self.is_annotated_for_deletion:
            return False
        if self.resource.spec.deletion_policy == "Delete" and self.has_explicit_policy:
            return False
        return not self.created and self.known_id != self.resource.status.created_id

    def was_adopted_with(self, entry: str) -> bool:
        return entry in (self.resource.status.adopted_with or ())


def current_ready(resource: Any) -> Condition | None:
    """Return the stored Ready condition, if it is for this generation."""
    status = resource.status
    if status.observed_generation != resource.metadata.generation:
        return None

    return conditions.find(conditions.from_wire(item.to_wire() for item in status.conditions), READY)


def key_in(ref: Any, namespace: str) -> Key:
    return Key(ref.namespace or namespace, ref.name)
