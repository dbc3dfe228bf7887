"""Apply the planned changes to a group."""

from dataclasses import replace
from functools import partial

from moorage.pocketid.lifecycle.apply import create_object, delete_object, perform, record_update
from moorage.pocketid.lifecycle.client_factory import server_cache
from moorage.pocketid.lifecycle.removal import Remover
from moorage.pocketid.lifecycle.state import Delete, SetClaims
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import AlreadyExists
from moorage.pocketid.rest.models import Group
from moorage.runtime.context import ReconcileContext

from .observe import EXTERNAL_KIND
from .state import Create, GroupState, Plan, Rename, SetMembers, SetNotes


async def apply(ctx: ReconcileContext, state: GroupState, plan: Plan) -> GroupState:
    return await perform(ctx, EXTERNAL_KIND, state, plan, _apply_plan)


async def _apply_plan(ctx: ReconcileContext, state: GroupState, plan: Plan) -> GroupState:
    client = state.binding.client
    assert client is not None, "decide plans nothing without a client"
    groups = server_cache(ctx, client.url).groups
    match plan:
        case Create():
            return await create_object(ctx, EXTERNAL_KIND, state, partial(_create, client, plan))
        case Rename(id, name, friendly_name):
            result = await client.update_user_group(id, name, friendly_name)
            keeps_name = state.found is not None and state.found.name == name
            message = f"set the friendly name to {friendly_name!r}" if keeps_name else f"renamed group to {name!r}"
            return record_update(EXTERNAL_KIND, state, groups, result, message)
        case SetNotes(id, notes):
            result = await client.update_user_group_notes(id, notes)
            return record_update(EXTERNAL_KIND, state, groups, result, f"set notes of group {state.name!r}")
        case SetClaims(id, claims):
            response = await client.update_user_group_custom_claims(id, claims)
            assert state.found is not None
            result = replace(state.found, claims=response)
            return record_update(EXTERNAL_KIND, state, groups, result, f"set claims of group {state.name!r}")
        case SetMembers(id, users):
            result = await client.update_user_group_users(id, users)
            return record_update(EXTERNAL_KIND, state, groups, result, f"set members of group {state.name!r}")
        case Delete(id):
            remover = Remover(client.delete_user_group, client.get_user_group, client.list_user_groups)
            return await delete_object(ctx, EXTERNAL_KIND, state, id, remover)
    raise AssertionError(f"no such plan: {plan!r}")


async def _create(client: PocketID, plan: Create) -> tuple[Group, bool]:
    """Create the group, or return the one with this name, which a create with a lost response may have left."""
    try:
        return await client.create_user_group(plan.name, plan.friendly_name), True
    except AlreadyExists:
        named = await client.find_user_group_named(plan.name)
        if named is None:
            raise
        return await client.get_user_group(named.id), False
