"""Apply the planned changes to an API."""

from dataclasses import replace
from functools import partial

from moorage.pocketid.lifecycle.apply import create_object, delete_object, perform, record_update
from moorage.pocketid.lifecycle.client_factory import server_cache
from moorage.pocketid.lifecycle.removal import Remover
from moorage.pocketid.lifecycle.state import Delete
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import AlreadyExists, NotFound
from moorage.pocketid.rest.models import Api
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event

from .observe import EXTERNAL_KIND
from .state import ApiState, Create, Plan, Rename, Revoke, SetCimdAccess, SetPermissions, SetSetting


async def apply(ctx: ReconcileContext, state: ApiState, plan: Plan) -> ApiState:
    return await perform(ctx, EXTERNAL_KIND, state, plan, _apply_plan)


async def _apply_plan(ctx: ReconcileContext, state: ApiState, plan: Plan) -> ApiState:
    client = state.binding.client
    assert client is not None, "decide plans nothing without a client"
    apis = server_cache(ctx, client.url).apis
    match plan:
        case Create():
            return await create_object(ctx, EXTERNAL_KIND, state, partial(_create, client, plan))
        case Rename(id, name):
            return record_update(
                EXTERNAL_KIND, state, apis, await client.update_api(id, name), f"renamed API to {name!r}"
            )
        case SetSetting(id, feature, value):
            response = await client.update_api_setting(id, feature, value)
            message = f"set {feature.member} of API {response.name!r} to {value!r}"
            return record_update(EXTERNAL_KIND, state, apis, response, message)
        case SetPermissions(id, permissions):
            response = await client.update_api_permissions(id, permissions)
            return record_update(EXTERNAL_KIND, state, apis, response, f"set permissions of API {response.name!r}")
        case SetCimdAccess(id, enabled, keys):
            ids = state.found.permission_ids() if state.found else {}
            response = await client.set_api_cimd_access(id, enabled, [ids[key] for key in keys])
            what = "opened" if enabled else "closed"
            message = f"{what} API {response.name!r} for clients with a metadata document"
            return record_update(EXTERNAL_KIND, state, apis, response, message)
        case Revoke():
            return await _revoke(state, client, plan)
        case Delete(id):
            remover = Remover(client.delete_api, client.get_api, client.list_apis)
            return await delete_object(ctx, EXTERNAL_KIND, state, id, remover)
    raise AssertionError(f"no such plan: {plan!r}")


async def _revoke(state: ApiState, client: PocketID, plan: Revoke) -> ApiState:
    left = tuple(item for item in state.disallowed if item.id != plan.client_id)
    try:
        await client.remove_api_client_grant(plan.id, plan.client_id)
    except NotFound:
        return replace(state, disallowed=left)
    name = next((item.name for item in state.disallowed if item.id == plan.client_id), "")
    message = (
        f"revoked the grants of client {name!r} (id {plan.client_id}): it does not belong to a namespace in"
        " spec.allowedNamespaces"
    )
    event = Event("Warning", "AccessRevoked", message)
    return replace(state, disallowed=left, events=(*state.events, event))


async def _create(client: PocketID, plan: Create) -> tuple[Api, bool]:
    """Create the API, or return the one with this audience, which a create with a lost response may have left."""
    try:
        return await client.create_api(plan.name, plan.resource), True
    except AlreadyExists:
        found = await client.find_api_of(plan.resource)
        if found is None:
            raise
        return found, False
