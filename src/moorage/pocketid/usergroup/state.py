"""Observed state and plans for a group."""

from dataclasses import dataclass
from functools import cached_property

from moorage.pocketid.lifecycle.managed_claims import desired_claims, sorted_claims
from moorage.pocketid.lifecycle.state import ReleasableState, SharedPlan
from moorage.pocketid.rest.models import Claim, Group, nfc
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.tenancy.listed_clients import Unresolved
from moorage.pocketid.types.usergroup import PocketIDUserGroup


@dataclass(frozen=True, slots=True)
class Create:
    """Create the group, or adopt the one that has its name."""

    name: str
    friendly_name: str
    reason: str = "APIClientError"


@dataclass(frozen=True, slots=True)
class Rename:
    id: str
    name: str
    friendly_name: str


@dataclass(frozen=True, slots=True)
class SetNotes:
    id: str
    notes: str


@dataclass(frozen=True, slots=True)
class SetMembers:
    """Replace all members. `users` includes the unmanaged ones."""

    id: str
    users: frozenset[str]


Plan = SharedPlan | Create | Rename | SetNotes | SetMembers


@dataclass(frozen=True)
class GroupState(ReleasableState[PocketIDUserGroup, Group]):
    """State of one reconcile.

    Args:
        members: IDs of the declared users.
        inherited: those that a previous owner added.
        missing: an error message for each unresolved user.
        unresolved_refs: a `userRefs` entry is unresolved. It could be any member, so none is removed.
        barred: declared administrators whom the namespace may not add. They are not in `members`.
        clients: IDs of the listed clients.
        unresolved_clients: entries of that list that restrict no client.
        expects_late_request: an unanswered request may still add a member, so a removed one stays recorded.
    """

    members: frozenset[str] = frozenset()
    inherited: frozenset[str] = frozenset()
    missing: tuple[str, ...] = ()
    unresolved_refs: bool = False
    barred: frozenset[str] = frozenset()
    clients: tuple[str, ...] = ()
    unresolved_clients: tuple[Unresolved, ...] = ()
    expects_late_request: bool = False

    @cached_property
    def name(self) -> str:
        return nfc(self.resource.spec.name or self.resource.metadata.name)

    @cached_property
    def friendly_name(self) -> str:
        return nfc(self.resource.spec.friendly_name or self.name)

    @cached_property
    def notes(self) -> str | None:
        """The declared notes, or None if they are not managed."""
        declared = self.resource.spec.notes
        return None if declared is None or Feature.NOTES in self.lacks else nfc(declared)

    @cached_property
    def claims(self) -> tuple[Claim, ...]:
        present = self.found.claims if self.found else ()
        return sorted_claims(desired_claims(self.resource, present))

    @property
    def managed_members(self) -> frozenset[str]:
        return frozenset(self.resource.status.managed_user_ids or ()) | self.inherited
