"""Performs one plan of an API and returns the snapshot with the answer in it.

Enters: a snapshot with a REST client, and a plan. Leaves: the snapshot. It decides nothing and of what clients hold it only takes back.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from moorage.pocketid.lifecycle.apply import created, deleted, perform, updated
from moorage.pocketid.lifecycle.client_factory import lists_of
from moorage.pocketid.lifecycle.state import Delete
from moorage.pocketid.rest.client import AlreadyExists, Api, NotFound, PocketID
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event

from .observe import NOUN
from .state import ApiState, Create, Plan, Rename, Revoke, SetCimdAccess, SetPermissions


async def apply(ctx: ReconcileContext, state: ApiState, plan: Plan) -> ApiState:
    """Perform one plan; a refusal becomes a trouble of it."""
    return await perform(ctx, NOUN, state, plan, _act)


async def _act(ctx: ReconcileContext, state: ApiState, plan: Plan) -> ApiState:
    client = state.bond.client
    assert client is not None, "decide plans nothing without a client"
    apis = lists_of(ctx, client.url).apis
    match plan:
        case Create():
            return await created(ctx, NOUN, state, partial(_create, client, plan))
        case Rename(id, name):
            return updated(NOUN, state, apis, await client.update_api(id, name), f"named API {name!r}")
        case SetPermissions(id, permissions):
            answered = await client.update_api_permissions(id, permissions)
            return updated(NOUN, state, apis, answered, f"set permissions of API {answered.name!r}")
        case SetCimdAccess(id, enabled, keys):
            ids = state.found.permission_ids() if state.found else {}
            answered = await client.set_api_cimd_access(id, enabled, [ids[key] for key in keys])
            what = "opened" if enabled else "closed"
            return updated(
                NOUN, state, apis, answered, f"{what} API {answered.name!r} for clients with a metadata document"
            )
        case Revoke():
            return await _revoke(state, client, plan)
        case Delete(id):
            return await deleted(ctx, NOUN, state, id, client.delete_api)
    raise AssertionError(f"no such plan: {plan!r}")


async def _revoke(state: ApiState, client: PocketID, plan: Revoke) -> ApiState:
    """A client that is gone holds nothing, either."""
    left = tuple(item for item in state.barred if item.id != plan.client_id)
    try:
        await client.remove_api_client_grant(plan.id, plan.client_id)
    except NotFound:
        return replace(state, barred=left)
    name = next((item.name for item in state.barred if item.id == plan.client_id), "")
    told = f"took back what client {name!r} (id {plan.client_id}) held: it is no client of a namespace that spec.allowedNamespaces admits"
    event = Event("Warning", "AccessRevoked", told)
    return replace(state, barred=left, happened=(*state.happened, event))


async def _create(client: PocketID, plan: Create) -> tuple[Api, bool]:
    """An audience that is taken belongs to an API that may be adopted, a lost answer's own included."""
    try:
        return await client.create_api(plan.name, plan.resource), True
    except AlreadyExists:
        found = await client.find_api_of(plan.resource)
        if found is None:
            raise
        return found, False
