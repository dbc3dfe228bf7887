"""Look up an LDAP backend's groups and their role assignments in Keystone.

A backend without `spec.groups` and without recorded assignments sends no request.
"""

from __future__ import annotations

from dataclasses import replace

from moorage.keystone.backend.caches import caches_of
from moorage.keystone.backend.ldap.lookups import keystone_credential
from moorage.keystone.backend.state import BackendState
from moorage.openstack.identity.client import Identity, IdentityError
from moorage.runtime.context import ReconcileContext

from .backoff import GROUP_LOOKUP, attempts_of, backoff_reason, note_failure
from .decide_directory import may_look_up_groups
from .desired import group_names
from .group_cache import GroupCache
from .lookup import observe_roles
from .record import recorded_groups, undeclared
from .state import GroupLookup, Roles


async def with_directory_roles(ctx: ReconcileContext, state: BackendState) -> BackendState:
    """Call this last, because it depends on whether the configuration is in effect."""
    spec = state.served.spec
    if spec.type != "LDAP" or not (spec.groups or recorded_groups(state.served)):
        return state

    state = replace(state, group_lookup=GroupLookup(backoff=backoff_reason(ctx, state)))
    if state.identity is None or state.terminating or not spec.groups or not may_look_up_groups(state):
        return state

    try:
        groups = _group_cache(ctx, state)
        roles = await _look_up(ctx, state, state.identity, groups, groups.due(group_names(spec)))

        # A name may have moved to another group, or become ambiguous, so an old lookup never leads to a grant.
        to_grant = {item.group for item, grant in roles.resolved.items() if grant not in roles.grants}
        if expired := groups.expired(sorted(to_grant), ctx.now()):
            roles = await _look_up(ctx, state, state.identity, groups, expired)
    except IdentityError as error:
        note_failure(ctx, state, error)
        return replace(state, group_lookup=GroupLookup(error=str(error)))

    ambiguous = tuple(name for name, ids in sorted(groups.ids.items()) if len(ids) > 1)
    state = replace(state, roles=roles, group_lookup=GroupLookup(done=True, ambiguous=ambiguous))
    if roles.grants.issuperset(roles.resolved.values()) and not undeclared(state):
        attempts_of(ctx, state).accepted()
    return state


def _group_cache(ctx: ReconcileContext, state: BackendState) -> GroupCache:
    caches = caches_of(ctx).directory_groups
    key = state.served.key
    credential = keystone_credential(ctx, state, GROUP_LOOKUP)
    inputs = (state.domain_id, group_names(state.served.spec), state.served.metadata.annotations, credential)

    if key not in caches or caches[key].inputs != inputs:
        caches[key] = GroupCache(inputs)
    return caches[key]


async def _look_up(
    ctx: ReconcileContext, state: BackendState, identity: Identity, groups: GroupCache, names: list[str]
) -> Roles:
    """Ask by name, since a directory may have 100,000 groups. One at a time, so that a wrong password is tried once."""
    for name in names:
        groups.note(name, await identity.access.directory_groups(state.domain_id, name), ctx.now())

    unique = {name: ids[0] for name, ids in groups.ids.items() if len(ids) == 1}
    assignments = [item for item in state.assignments if item.group in unique]
    return await observe_roles(state, identity, assignments, unique, caches_of(ctx).names, ctx.now())
