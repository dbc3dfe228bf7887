"""Read a client's SCIM provider and API grants from Pocket-ID."""

from dataclasses import replace

from moorage.core.meta import Key
from moorage.core.secret import SecretText
from moorage.kube.errors import NotFound as NoObject
from moorage.kube.resources import SECRETS
from moorage.pocketid.lifecycle.client_factory import ServerCache, protected_secret_error
from moorage.pocketid.lifecycle.credentials import data_text
from moorage.pocketid.oidcclient.credentials.secrets import source_version
from moorage.pocketid.oidcclient.registration.observe import unknown
from moorage.pocketid.oidcclient.state import Apis, ClientState, Found, Scim
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import PocketIDError
from moorage.pocketid.rest.models import Access, Client
from moorage.runtime.context import ReconcileContext


async def with_features(ctx: ReconcileContext, state: ClientState, remote: PocketID, cache: ServerCache) -> ClientState:
    """Read the SCIM provider and grants, if the client uses them and is not new."""
    return replace(state, scim=await _scim(ctx, state, remote), apis=await _apis(state, remote, cache))


async def _apis(state: ClientState, remote: PocketID, cache: ServerCache) -> Apis:
    if not (state.client.owns_access or state.is_document):
        return state.apis
    assert isinstance(state.lookup, Found)
    try:
        grants = () if state.created else await remote.list_api_client_grants(state.lookup.client.id)
        return replace(state.apis, grants=grants, narrowed=_narrowed(state, state.lookup.client, cache))
    except PocketIDError as error:
        return replace(state.apis, grants=unknown(error))


def _narrowed(state: ClientState, client: Client, cache: ServerCache) -> dict[str, tuple[Access, Access]]:
    """Return recently narrowed grants, unless the client has switched between public and confidential."""
    return {
        api: (item.sent, item.granted)
        for (id, api), item in cache.narrowed.items()
        if id == client.id and item.public == client.is_public and item.until > state.now
    }


async def _scim(ctx: ReconcileContext, state: ClientState, remote: PocketID) -> Scim:
    if state.is_without_scim:
        return Scim()
    assert isinstance(state.lookup, Found)
    scim = await _declared_token(ctx, state)
    try:
        provider = None if state.created else await remote.get_oidc_client_scim_service_provider(state.lookup.client.id)
    except PocketIDError as error:
        return Scim(lookup=unknown(error))

    status = state.client.status
    is_recorded = provider is not None and provider.id == status.scim_provider_id
    applied_version = status.scim_token_version if is_recorded else None
    return replace(scim, queried=True, provider=provider, applied_version=applied_version or "")


async def _declared_token(ctx: ReconcileContext, state: ClientState) -> Scim:
    """Read the bearer token, which is empty without a reference."""
    ref = state.client.spec.scim.token_secret_ref if state.client.spec.scim else None
    if ref is None:
        return Scim()

    try:
        secret = await ctx.client.get(SECRETS, Key(state.key.namespace, ref.name))
    except NoObject:
        secret = {}
    if secret and (reason := protected_secret_error(ctx, secret)):
        return Scim(fault=f"scim.tokenSecretRef: {reason}")

    token = data_text(secret, ref.key)
    if not token:
        missing = f"scim.tokenSecretRef names {ref.name}/{ref.key}, which does not exist, is empty or is not text"
        return Scim(fault=missing)

    version = source_version(ref.name, ref.key, secret["metadata"]["resourceVersion"])
    return Scim(token=SecretText(token), token_version=version)
