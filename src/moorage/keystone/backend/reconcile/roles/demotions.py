"""Find the assignments that lower a group's role, so that its members are never left without one.

A demotion widens no access, and the record has its group's ID. So it is granted even while other new roles wait.
"""

from collections import defaultdict
from contextlib import suppress
from dataclasses import replace

from moorage.core.meta import JsonObject
from moorage.keystone.backend.reconcile.state import BackendState
from moorage.keystone.connection.caches import shared_cache
from moorage.keystone.roles.allowed_roles import default_roles_above
from moorage.keystone.roles.assignments import Assignment
from moorage.keystone.roles.record import grant_of, last_known_ids, undeclared
from moorage.keystone.roles.state import GROUP_NOT_FOUND, ROLE_REFUSED, Demotion, Entry
from moorage.openstack.identity.administrators import with_implying_roles
from moorage.openstack.identity.client import Identity, IdentityError
from moorage.openstack.identity.names import folded
from moorage.runtime.context import ReconcileContext

from .lookup import NameCache


async def with_demotions[State: BackendState](ctx: ReconcileContext, state: State, identity: Identity) -> State:
    """Add the demotions, and resolve them. A failed request finds none, and so delays no removal."""
    candidates = _candidates(state)
    if not candidates:
        return state

    with suppress(IdentityError):
        demotions = await _demotions(ctx, state, identity, candidates)

        grants = state.roles.grants
        for group in sorted({item.new.holder for item in demotions}):
            grants |= await identity.access.grants_of(group)

        # A higher role that someone has revoked by hand shows no access that the group may keep.
        demotions = [item for item in demotions if item.old in grants]
        lowered = {item.assignment: item.new for item in demotions}
        obstacles = {item: why for item, why in state.roles.obstacles.items() if item not in lowered}
        resolved = {**state.roles.resolved, **lowered}
        roles = replace(state.roles, resolved=resolved, grants=grants, obstacles=obstacles, demotions=tuple(demotions))
        return replace(state, roles=roles)
    return state


def _candidates(state: BackendState) -> dict[Assignment, list[Entry]]:
    """Pair each assignment that may be missing with the roles that its group is about to lose in the same place."""
    removed = defaultdict(list)
    for entry in undeclared(state):
        for _, _, place in entry.aliases:
            removed[entry.group_id, place].append(entry)
    if not removed:
        return {}

    ids = last_known_ids(state)
    candidates = {}
    for item in state.requested_assignments:
        entries = removed.get((ids.get(item.group) or "no ID", item.alias[2]))
        if entries and state.roles.resolved.get(item) not in state.roles.grants and _has_group(state, item):
            candidates[item] = entries
    return candidates


def _has_group(state: BackendState, assignment: Assignment) -> bool:
    obstacle = state.group_obstacle(assignment)
    return obstacle is None or obstacle.reason != GROUP_NOT_FOUND


async def _demotions(
    ctx: ReconcileContext, state: BackendState, identity: Identity, candidates: dict[Assignment, list[Entry]]
) -> list[Demotion]:
    found = await shared_cache(ctx, NameCache).resolve(identity, [*candidates], state, ctx.now())
    refused = {item for item, obstacle in found.keep_only.items() if obstacle.reason == ROLE_REFUSED}
    inferences = await identity.access.inferences()

    demotions = []
    for item, grant in found.resolved.items():
        for entry in candidates[item] if item not in refused else ():
            old = grant_of(state, entry)
            if old.scope == grant.scope and _is_higher(entry, item, grant.role, inferences):
                demotions.append(Demotion(item, old, replace(old, role=grant.role)))
    return demotions


def _is_higher(entry: Entry, assignment: Assignment, role_id: str, inferences: list[JsonObject]) -> bool:
    """A cloud that was upgraded may lack the inferences between the default roles."""
    if entry.item.role_id in with_implying_roles([role_id], inferences):
        return True
    return not assignment.role_domain and folded(entry.item.role) in default_roles_above(assignment.role)
