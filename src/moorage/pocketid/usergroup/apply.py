"""Performs one plan of a group and returns the snapshot with the answer in it.

Enters: a snapshot with a REST client, and a plan. Leaves: the snapshot. It decides nothing and never writes which clients may use a group.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from moorage.pocketid.lifecycle.apply import created, deleted, perform, updated
from moorage.pocketid.lifecycle.client_factory import lists_of
from moorage.pocketid.lifecycle.state import Delete
from moorage.pocketid.rest.client import AlreadyExists, Group, PocketID
from moorage.runtime.context import ReconcileContext

from .observe import NOUN
from .state import Create, GroupState, Plan, Rename, SetClaims, SetMembers


async def apply(ctx: ReconcileContext, state: GroupState, plan: Plan) -> GroupState:
    """Perform one plan; a refusal becomes a trouble of it."""
    return await perform(ctx, NOUN, state, plan, _act)


async def _act(ctx: ReconcileContext, state: GroupState, plan: Plan) -> GroupState:
    client = state.bond.client
    assert client is not None, "decide plans nothing without a client"
    groups = lists_of(ctx, client.url).groups
    match plan:
        case Create():
            return await created(ctx, NOUN, state, partial(_create, client, plan))
        case Rename(id, name, friendly_name):
            made = await client.update_user_group(id, name, friendly_name)
            return updated(NOUN, state, groups, made, f"named group {name!r}")
        case SetClaims(id, claims):
            answered = await client.update_user_group_custom_claims(id, claims)
            assert state.found is not None
            return updated(
                NOUN, state, groups, replace(state.found, claims=answered), f"set claims of group {state.name!r}"
            )
        case SetMembers(id, users):
            made = await client.update_user_group_users(id, users)
            return updated(NOUN, state, groups, made, f"set members of group {state.name!r}")
        case Delete(id):
            return await deleted(ctx, NOUN, state, id, client.delete_user_group)
    raise AssertionError(f"no such plan: {plan!r}")


async def _create(client: PocketID, plan: Create) -> tuple[Group, bool]:
    """A name that is taken belongs to a group that may be adopted, a lost answer's own included."""
    try:
        return await client.create_user_group(plan.name, plan.friendly_name), True
    except AlreadyExists:
        named = await client.find_user_group_named(plan.name)
        if named is None:
            raise
        return await client.get_user_group(named.id), False
