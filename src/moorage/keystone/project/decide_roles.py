"""Rules for RolesReady: the file's entries are in effect, those that left it have ended, and no other exists."""

from collections.abc import Iterator
from typing import Final

from moorage.core.holds import first_hold
from moorage.core.listing import join_limited
from moorage.core.outcome import Waiting
from moorage.keystone.roles.project_roles import REQUEST_FAILED

from .holds import ROLE_CHECKS, ROLE_WITHHELD, user_lost_role
from .members import Standing
from .membership.direct_roles import Member, entry_of, grant_of
from .membership.state import Membership, RoleWrite, WriteRoles
from .services.decide import POLL, joined
from .state import ProjectState, RevokeRole

NOT_COMPARED: Final = "RolesNotCompared"
ASSIGNING: Final = Waiting("AssigningRoles", "roles are about to be granted", after=0.0)
_RETRY: Final = 300.0
"""Keystone binds to a directory for a revocation, so frequent attempts could lock the bind account."""


def role_step(state: ProjectState) -> RevokeRole | WriteRoles | Waiting | None:
    # The file may now give such a role without its backend, which only the comparison can show.
    untracked = state.roles_with(Standing.UNTRACKED)
    may_be_declared = state.membership is None and any(item.kind == "group" for item in state.direct_entries)
    if untracked and state.found is not None and not (state.revocation_error or may_be_declared):
        return RevokeRole(untracked[0].role)
    return direct_step(state) or joined(tuple(_obstacles(state)))


def direct_step(state: ProjectState) -> WriteRoles | None:
    """Revoke first, unless the same holder is about to get another role, as in a demotion."""
    membership = state.membership
    if membership is None:
        return None

    direct = membership.direct
    due = [item for item in direct.to_grant if item.grant not in membership.failed]
    awaiting = {item.record.id for item in due}

    revocations = [_revocation(state, item) for item in direct.to_revoke if item.record.id not in awaiting]
    if membership.owns_all:
        revocations += (RoleWrite(item.grant, item.description, "no file gives it") for item in membership.revocable)
    if writes := tuple(write for write in revocations if write.grant not in membership.failed):
        return WriteRoles(writes, revokes=True)

    stored = state.resource.applied.direct_roles or ()
    recorded = {grant_of(record, direct.project) for record in stored if record.state != "Withheld"}
    writes = tuple(_write(item) for item in due if item.grant in recorded)
    return WriteRoles(writes, revokes=False) if writes else None


def _write(member: Member) -> RoleWrite:
    assert member.grant is not None
    return RoleWrite(member.grant, str(member.role), holder=member.record.name)


def _revocation(state: ProjectState, member: Member) -> RoleWrite:
    if member.role.key in state.expiries.ended:
        return _write(member)._replace(why="it has expired", has_expired=True)
    return _write(member)._replace(why=member.obstacle.message if member.obstacle else "it is no longer declared")


def _obstacles(state: ProjectState) -> Iterator[Waiting]:
    yield from _direct_obstacles(state, state.membership) if state.membership else _not_compared(state)

    if untracked := state.roles_with(Standing.UNTRACKED):
        roles = join_limited([item.role for item in untracked], 3)
        why = state.revocation_error or state.membership_error or "the project is not available"
        yield Waiting(REQUEST_FAILED, f"{roles} has left this file, and cannot be revoked: {why}", after=_RETRY)

    if held := first_hold(ROLE_CHECKS, state, state.resource.metadata.annotations):
        yield Waiting(held.cause, held.message, after=POLL)
        if held.cause != ROLE_WITHHELD and (withheld := user_lost_role(state)):
            yield Waiting(withheld.cause, f"Then, with a force of its own: {withheld.message}", after=POLL)

    yield from (report.obstacle for report in state.roles if report.obstacle)


def _not_compared(state: ProjectState) -> Iterator[Waiting]:
    """An outage keeps the condition only while every recorded role is still to exist."""
    if state.was_created:
        yield from [ASSIGNING] if state.direct_entries or state.claims_all_roles else ()
        return

    why = state.membership_error or (state.unknown.message if state.unknown else "")
    declared = {item.key for item in state.direct_entries}
    overdue = [role for role in map(entry_of, state.direct_records) if role.key not in declared]
    if why and overdue:
        yield Waiting(
            REQUEST_FAILED, f"{join_limited(overdue, 3)} is to end, and is not revoked yet: {why}", after=POLL
        )
    elif why and not state.terminating and (declared or state.membership_error):
        yield Waiting(NOT_COMPARED, f"the roles on the project cannot be read: {why}", after=POLL, keep=True)


def _direct_obstacles(state: ProjectState, membership: Membership) -> Iterator[Waiting]:
    direct = membership.direct
    if any(item.grant not in membership.failed for item in direct.to_grant):
        yield ASSIGNING

    names = {item.grant: str(item.role) for item in direct.members}
    names |= {item.grant: item.description for item in membership.remaining}
    for grant, error in membership.failed.items():
        verb = "revoke" if grant in direct.existing else "grant"
        yield Waiting(REQUEST_FAILED, f"Keystone fails to {verb} {names[grant]}: {error}", after=POLL)

    kept = {item.record.kept_for: item.role for item in direct.members if item.record.kept_for}
    messages = {}
    for item in direct.members:
        if item.obstacle:
            old = kept.get(item.role.key)
            messages[item.obstacle.message + (f". Until then, {old} remains" if old else "")] = item.obstacle.reason
    yield from (Waiting(reason, message, after=POLL) for message, reason in messages.items())

    unchecked = [item for item in membership.remaining if item.is_unchecked]
    if unchecked and state.claims_all_roles:
        yield Waiting(NOT_COMPARED, f"roleOwnership All cannot judge {join_limited(unchecked, 3)}", after=POLL)
