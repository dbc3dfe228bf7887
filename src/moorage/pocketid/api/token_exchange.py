"""Find the client that an API's `tokenExchange` selects."""

from dataclasses import replace

from moorage.core.meta import text_at
from moorage.core.outcome import Waiting
from moorage.pocketid.lifecycle.client_factory import server_cache
from moorage.pocketid.lifecycle.observe import failure_of
from moorage.pocketid.lifecycle.rules import outcome_of
from moorage.pocketid.lifecycle.state import key_in
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import PocketIDError
from moorage.pocketid.rest.models import CIMD, nfc
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.tenancy.authorization import deny_if_untrusted
from moorage.pocketid.tenancy.ownership import owns_object
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.references import ObjectName
from moorage.pocketid.types.usergroup import CLIENT_NOT_FOUND
from moorage.runtime.context import ReconcileContext

from .state import ApiState


async def with_exchange_client(ctx: ReconcileContext, state: ApiState, client: PocketID) -> ApiState:
    declared = state.resource.spec.token_exchange
    if declared is None or state.lookup_failure or Feature.TOKEN_EXCHANGE in state.lacks:
        return state

    # Another team's client would begin to accept this API's tokens in its exchanges.
    ref = declared.client_ref
    is_own = ref is not None and ref.namespace in (None, state.resource.metadata.namespace)
    if not is_own and (denial := deny_if_untrusted(state, "spec.tokenExchange names a client that is not its own")):
        return replace(state, exchange_fault=Waiting("NotPermitted", denial, after=state.resync))

    if ref is not None:
        return _by_reference(ctx, state, ref)
    if declared.client_name is not None:
        return await _by_name(ctx, state, client, declared.client_name)
    return replace(state, exchange_client_id=declared.client_id)


def _by_reference(ctx: ReconcileContext, state: ApiState, ref: ObjectName) -> ApiState:
    key = key_in(ref, state.resource.metadata.namespace)
    obj = ctx.cache.get(CLIENT.resource, key)
    if obj is None:
        return _not_found(state, f"PocketIDOIDCClient {key} {ctx.cache.absence(CLIENT.resource, key)}")

    assert state.binding.obj is not None
    if not owns_object(obj, "clientID", state.binding.obj, state.binding.instances):
        return _not_found(state, f"PocketIDOIDCClient {key} has no client on this instance")
    return replace(state, exchange_client_id=text_at(obj, "status", "clientID"))


async def _by_name(ctx: ReconcileContext, state: ApiState, client: PocketID, name: str) -> ApiState:
    listing = server_cache(ctx, client.url).clients
    try:
        await listing.get(client.reader, client.outline_oidc_clients, ctx.now(), state.resync)
    except PocketIDError as error:
        return replace(state, exchange_fault=outcome_of("GetError", failure_of(error), keep=True))

    named = [item for item in listing.named(nfc(name)) if item.client_type != CIMD]
    if len(named) != 1:
        return _not_found(state, f"Pocket-ID has {len(named)} clients named {name!r}; name one by its clientID")
    return replace(state, exchange_client_id=named[0].id)


def _not_found(state: ApiState, why: str) -> ApiState:
    return replace(state, exchange_fault=Waiting(CLIENT_NOT_FOUND, f"spec.tokenExchange: {why}", after=state.resync))
