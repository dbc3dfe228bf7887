"""Decision rules for a group. Only the client controller writes which groups may use a client."""

from operator import attrgetter
from typing import Final

from moorage.core.listing import join_limited
from moorage.core.outcome import Outcome, Waiting
from moorage.pocketid.lifecycle.claims import (
    claims_are_accepted,
    claims_are_exact,
    remove_undeclared_claims,
    set_claims,
)
from moorage.pocketid.lifecycle.deletion import (
    before_deletion,
    delete_external,
    release,
)
from moorage.pocketid.lifecycle.managed_claims import MANAGED_CLAIMS
from moorage.pocketid.lifecycle.rules import (
    PRECONDITIONS,
    Decision,
    Rule,
    authorized,
    first_untried_plan,
    instance_is_selected,
    record_binding,
    record_origin,
    supported,
    sync_finalizer,
    within_limits,
)
from moorage.pocketid.lifecycle.state import REFUSED_POLL, PatchStatus
from moorage.pocketid.rest.models import Claim
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.tenancy.authorization import OwnershipProof, deny_if_untrusted, initial_name
from moorage.pocketid.types.usergroup import CLIENT_FINALIZER, CLIENT_NOT_FOUND
from moorage.runtime.spec import Event, Finalized

from .admission import limits
from .state import Create, GroupState, Plan, Rename, SetMembers, SetNotes

OWNERSHIP: Final = OwnershipProof("group", "groupID", attrgetter("friendly_name"))


def decide(state: GroupState) -> Plan | Outcome | Finalized:
    if state.resource.metadata.deletion_timestamp:
        return first_untried_plan(DELETION, state)
    if state.binding.withdrawn and state.owned is not None and state.lookup_failure is None:
        return first_untried_plan(WITHDRAWN, state)
    return first_untried_plan(RULES, state)


def group_exists(state: GroupState) -> Decision[Plan]:
    return Create(state.name, initial_name(state, state.friendly_name)) if state.found is None else None


def directory_agrees(state: GroupState) -> Decision[Plan]:
    """Report drift on an LDAP group, for which only claims can be written."""
    group = state.found
    if group is None or not group.ldap_id:
        return None
    declares_friendly_name = state.resource.spec.friendly_name is not None
    differs = {
        "name": group.name != state.name,
        "friendlyName": declares_friendly_name and group.friendly_name != state.friendly_name,
        "notes": state.notes not in (None, group.notes),
        "users": not state.members <= (group.users or frozenset()),
    }
    wrong = [name for name in differs if differs[name]]
    if not wrong:
        return None
    fields = ", ".join(f"spec.{name}" for name in wrong)
    message = f"the directory (LDAP) manages group {group.name!r}: change {fields} there, and here to match"
    return Waiting("ManagedByDirectory", message, after=REFUSED_POLL)


def names_are_current(state: GroupState) -> Decision[Plan]:
    group = state.found
    if group is None or group.ldap_id or (group.name, group.friendly_name) == (state.name, state.friendly_name):
        return None
    return Rename(group.id, state.name, state.friendly_name)


def notes_are_current(state: GroupState) -> Decision[Plan]:
    group = state.found
    if group is None or group.ldap_id or state.notes is None or state.notes == group.notes:
        return None
    return SetNotes(group.id, state.notes)


def record_new_members(state: GroupState) -> Decision[Plan]:
    """Record members before adding them, because only recorded members are ever removed."""
    group = state.found
    if group is None or group.users is None or group.ldap_id:
        return None
    new = state.members - group.users - state.managed_members
    if not new:
        return None
    return PatchStatus((("managedUserIDs", sorted(state.managed_members | new)),), "members that are added next")


def members_are_current(state: GroupState) -> Decision[Plan]:
    group = state.found
    if group is None or group.users is None or group.ldap_id or _desired_members(state) == group.users:
        return None
    return SetMembers(group.id, _desired_members(state))


def users_are_found(state: GroupState) -> Decision[Plan]:
    if not state.missing:
        return None
    message = f"spec.users: {'; '.join(state.missing)}"
    if staying := (state.managed_members - state.members) & _desired_members(state):
        message += f"; no members are removed until all userRefs resolve ({len(staying)} would be)"
    return Waiting("UserNotFound", message, after=state.resync)


def members_are_permitted(state: GroupState) -> Decision[Plan]:
    if not state.barred:
        return None
    action = "spec.users adds an administrator to a group of a client that may use Pocket-ID's built-in API"
    return Waiting("NotPermitted", deny_if_untrusted(state, action), after=state.resync)


def clients_are_found(state: GroupState) -> Decision[Plan]:
    if not state.unresolved_clients:
        return None

    entries = [f"PocketIDOIDCClient {entry.key} {entry.why}" for entry in state.unresolved_clients]
    message = (
        f"spec.allowedOIDCClients: {join_limited(entries, 10, '; ')}; such an entry restricts no client, so correct its"
        " name or namespace, or remove it"
    )
    return Waiting(CLIENT_NOT_FOUND, message, after=state.resync)


def _desired_members(state: GroupState) -> frozenset[str]:
    """Keep members that others added."""
    present = (state.found.users if state.found else None) or frozenset()
    return (present - (frozenset() if state.unresolved_refs else state.managed_members - state.members)) | state.members


def _claim_entry(claim: Claim) -> str:
    """Describe a claim for `status.adoptedWith`."""
    return f"claim {claim.key}: {claim.value}"


RULES: Final[tuple[Rule[GroupState, Plan], ...]] = (
    *PRECONDITIONS,
    authorized(OWNERSHIP.denial_reason),
    within_limits(limits),
    record_binding("groupID", "managedUserIDs", MANAGED_CLAIMS),
    sync_finalizer(CLIENT_FINALIZER),
    group_exists,
    record_origin(OWNERSHIP.is_marked, lambda group: map(_claim_entry, group.claims)),
    names_are_current,
    claims_are_exact,
    record_new_members,
    members_are_current,
    notes_are_current,
    directory_agrees,
    members_are_permitted,
    claims_are_accepted,
    supported(lambda spec: [("spec.notes", Feature.NOTES)] if spec.notes else []),
    users_are_found,
    clients_are_found,  # last, so that its reason means that everything else is applied
)


def remove_undeclared_members(state: GroupState) -> Decision[Plan]:
    group = state.found
    if group is None or group.users is None or group.ldap_id:
        return None
    remaining = group.users & _desired_members(state)
    return None if remaining == group.users else SetMembers(group.id, remaining)


WITHDRAWN: Final[tuple[Rule[GroupState, Plan], ...]] = (
    remove_undeclared_members,
    remove_undeclared_claims,
    instance_is_selected,
)
"""For a namespace that the instance no longer allows. These rules only remove access, and then report the refusal."""


def remove_added_members(state: GroupState) -> Decision[Plan]:
    group = state.found
    if group is None or group.users is None or group.ldap_id or group.users.isdisjoint(state.managed_members):
        return None
    return SetMembers(group.id, group.users - state.managed_members)


def remove_added_claims(state: GroupState) -> Decision[Plan]:
    """Keep an administrator's claims, including those that the spec only repeats."""
    assert state.found is not None
    managed = state.resource.status.managed_claim_keys or ()
    present = state.found.claims
    kept = [item for item in present if item.key not in managed or state.was_adopted_with(_claim_entry(item))]
    return set_claims(state, kept)


def retain_ldap_group(state: GroupState) -> Decision[Plan]:
    refused = any(failure.refused_by_directory for _, failure in state.failed)
    if not refused and not state.resource.status.ldap_id:
        return None
    return Finalized(
        (Event("Normal", "Retained", f"the directory (LDAP) manages {state.known_id}; it stays in Pocket-ID"),)
    )


DELETION: Final[tuple[Rule[GroupState, Plan], ...]] = (
    *before_deletion(CLIENT_FINALIZER),
    *release(remove_added_members, remove_added_claims),
    retain_ldap_group,
    delete_external,
)
