"""The policy of a group, read from top to bottom: each rule answers with a plan, an outcome, or None for "go on".

Enters: a snapshot. Leaves: the next plan, or what the pass came to. Pure. Which clients may use the group is never written here: that
table has one writer, the client's room. Source: spec/pocketid.md 2.2, 4.6; decisions, Pocket-ID 3.
"""

from __future__ import annotations

from operator import attrgetter
from typing import Final

from moorage.core.outcome import Outcome, Waiting
from moorage.pocketid.lifecycle.deletion import (
    before_deletion,
    delete_external,
)
from moorage.pocketid.lifecycle.rules import (
    BEFORE,
    Answer,
    Rule,
    authorized,
    bound_first,
    first_answer,
    it_is_taken,
    marked,
    within_limits,
)
from moorage.pocketid.lifecycle.state import REFUSED_POLL, Record
from moorage.pocketid.tenancy.authorization import Birth, first_name
from moorage.pocketid.types.usergroup import CLIENT_FINALIZER
from moorage.runtime.spec import Event, Finalized

from .admission import limits
from .state import Create, GroupState, Plan, Rename, SetClaims, SetMembers

BIRTH: Final = Birth("group", "groupID", attrgetter("friendly_name"))


def decide(state: GroupState) -> Plan | Outcome | Finalized:
    """The next plan, or what the pass came to."""
    rules = DELETION if state.resource.metadata.deletion_timestamp else RULES
    answer: Plan | Outcome | Finalized = first_answer(rules, state)
    return answer


def group_exists(state: GroupState) -> Answer:
    """Created when no group has its name; one that has it is adopted."""
    return Create(state.name, first_name(state, state.friendly_name)) if state.found is None else None


def directory_agrees(state: GroupState) -> Answer:
    """A group of the directory takes claims only; what else is declared must be so there already."""
    group = state.found
    if group is None or not group.ldap_id:
        return None
    wrong = [
        name
        for name, differs in (
            ("name", group.name != state.name),
            (
                "friendlyName",
                state.resource.spec.friendly_name is not None and group.friendly_name != state.friendly_name,
            ),
            ("users", not state.members <= (group.users or frozenset())),
        )
        if differs
    ]
    if not wrong:
        return None
    fields = ", ".join(f"spec.{name}" for name in wrong)
    message = f"the directory (LDAP) manages group {group.name!r}: change {fields} there, and here to match"
    return Waiting("ManagedByDirectory", message, after=REFUSED_POLL)


def names_are_current(state: GroupState) -> Answer:
    """Both names, compared as the server keeps them."""
    group = state.found
    if group is None or group.ldap_id or (group.name, group.friendly_name) == (state.name, state.friendly_name):
        return None
    return Rename(group.id, state.name, state.friendly_name)


def claims_are_exact(state: GroupState) -> Answer:
    """Exactly the declared claims; their order means nothing."""
    group = state.found
    if group is None or tuple(sorted(group.claims, key=lambda item: item.key)) == state.claims:
        return None
    return SetClaims(group.id, state.claims)


def members_are_written_down(state: GroupState) -> Answer:
    """Whom we are about to add is recorded first: only those are ever taken out again, also by the next life of this process."""
    group = state.found
    if group is None or group.users is None or group.ldap_id:
        return None
    new = state.members - group.users - state.ours
    if not new:
        return None
    return Record((("managedUserIDs", sorted(state.ours | new)),), "members that are added next")


def members_are_there(state: GroupState) -> Answer:
    """The union of the members of others and ours."""
    group = state.found
    if group is None or group.users is None or group.ldap_id or _wanted(state) == group.users:
        return None
    return SetMembers(group.id, _wanted(state))


def users_are_found(state: GroupState) -> Answer:
    """Everybody else is a member by now; who stays only for want of certainty is told."""
    if not state.missing:
        return None
    message = f"spec.users: {'; '.join(state.missing)}"
    if staying := (state.ours - state.members) & _wanted(state):
        message += f"; until each of userRefs is found or removed, nobody is taken out ({len(staying)} would be)"
    return Waiting("UserNotFound", message, after=state.resync)


def _wanted(state: GroupState) -> frozenset[str]:
    """Nobody that others added is taken out."""
    present = (state.found.users if state.found else None) or frozenset()
    return (present - (frozenset() if state.unsure else state.ours - state.members)) | state.members


RULES: Final[tuple[Rule, ...]] = (
    *BEFORE, authorized(BIRTH.denial_reason), within_limits(limits), bound_first("groupID", "managedUserIDs"), marked(CLIENT_FINALIZER), group_exists, it_is_taken, names_are_current, claims_are_exact,
    members_are_written_down, members_are_there, directory_agrees, users_are_found,
)  # fmt: skip


# --- deletion


def directory_keeps_it(state: GroupState) -> Answer:
    """A group of the directory goes there, not here."""
    refused = any(trouble.refused_by_directory for _, trouble in state.failed)
    if not refused and not state.resource.status.ldap_id:
        return None
    return Finalized(
        (Event("Normal", "Retained", f"the directory (LDAP) manages {state.known}; it stays in Pocket-ID"),)
    )


DELETION: Final[tuple[Rule, ...]] = (*before_deletion(CLIENT_FINALIZER), directory_keeps_it, delete_external)
