"""Apply changes to a client's logos, SCIM provider and API grants."""

import contextlib
from dataclasses import replace
from datetime import timedelta
from typing import Final

from moorage.core.meta import status_of
from moorage.pocketid.lifecycle.client_factory import NarrowedGrant, server_cache
from moorage.pocketid.oidcclient.plans import (
    CreateScim,
    DeleteLogo,
    DeleteScim,
    PushLogo,
    RemoveGrant,
    SetGrant,
    UpdateScim,
)
from moorage.pocketid.oidcclient.state import ClientState, Found
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import LogoRefused, NotFound
from moorage.pocketid.rest.models import Access, Api, Grant
from moorage.pocketid.types.oidcclient import KIND
from moorage.runtime.context import ReconcileContext
from moorage.runtime.rules import Unknown
from moorage.runtime.spec import Event

type FeaturePlan = PushLogo | DeleteLogo | CreateScim | UpdateScim | DeleteScim | SetGrant | RemoveGrant
REFUSED_FOR: Final = timedelta(hours=24)
NARROWED_FOR: Final = timedelta(hours=1)


async def perform(ctx: ReconcileContext, state: ClientState, plan: FeaturePlan) -> ClientState:
    assert state.remote is not None
    assert state.found is not None
    remote = state.remote
    id = state.found.id

    match plan:
        case PushLogo():
            return await _push(ctx, state, remote, plan)
        case DeleteLogo(side):
            with contextlib.suppress(NotFound):
                await remote.delete_oidc_client_logo(id, side)
            return _logo(state, side, None).with_events(
                Event("Normal", "LogoDeleted", f"deleted the {side} logo that this resource had set")
            )
        case CreateScim(endpoint, token, flags):
            result = await remote.create_scim_service_provider(id, endpoint, token, flags)
            event = Event("Normal", "ScimProviderCreated", f"created the SCIM provider {result.id}")
            return replace(state, scim=state.scim.after_write(result)).with_events(event)
        case UpdateScim(provider, endpoint, token, flags):
            result = await remote.update_scim_service_provider(provider, id, endpoint, token, flags)
            event = Event("Normal", "ScimProviderUpdated", f"updated the SCIM provider {result.id}")
            return replace(state, scim=state.scim.after_write(result)).with_events(event)
        case DeleteScim(provider):
            with contextlib.suppress(NotFound):
                await remote.delete_scim_service_provider(provider)
            left = await remote.get_oidc_client_scim_service_provider(id)
            event = Event("Normal", "ScimProviderDeleted", f"deleted the SCIM provider {provider}")
            return replace(state, scim=replace(state.scim, provider=left)).with_events(event)
        case SetGrant(api_id):
            await _record_first_grant(ctx, state, api_id)
            return await _grant(ctx, state, remote, plan)
        case RemoveGrant():
            return await _grant(ctx, state, remote, plan)


async def _push(ctx: ReconcileContext, state: ClientState, remote: PocketID, plan: PushLogo) -> ClientState:
    """Set a logo. A refused URL is skipped for a day and is not a failure, since the rest of the write commits."""
    assert state.found is not None
    cache = server_cache(ctx, remote.url)
    field = "logoUrl" if plan.side == "light" else "darkLogoUrl"
    try:
        client = await remote.update_oidc_client(state.found, {field: plan.url})
    except LogoRefused as error:
        cache.refused[plan.url] = state.now + REFUSED_FOR
        event = Event(
            "Warning", "LogoRefused", f"the {plan.side} logo {plan.url} will not be retried for a day: {error}"
        )
        return replace(state, refused_logos=state.refused_logos | {plan.url}).with_events(event)
    cache.clients.note(client)
    return _logo(state.with_client(client, dirty=True), plan.side, plan.url)


def _logo(state: ClientState, side: str, url: str | None) -> ClientState:
    found = state.lookup
    assert isinstance(found, Found)
    flag = "has_logo" if side == "light" else "has_dark_logo"
    client = replace(found.client, **{flag: url is not None})  # type: ignore[arg-type]
    return replace(
        state, lookup=replace(found, client=client, dirty=True), applied_logos={**state.applied_logos, side: url}
    )


async def _record_first_grant(ctx: ReconcileContext, state: ClientState, api_id: str) -> None:
    """Record a grant before it is sent. Otherwise it would stay if `apiAccess` were removed after a crash."""
    stored = ctx.cache.get(KIND.resource, state.key)
    if stored is None or status_of(stored).get("managedAPIs"):
        return

    precondition = {"resourceVersion": stored["metadata"]["resourceVersion"]}
    patch = {"metadata": precondition, "status": {"managedAPIs": [api_id]}}
    await ctx.patch(KIND.resource, state.key, patch, subresource="status")


def _first_grant(state: ClientState, api_id: str) -> Grant:
    need = next(item for item in state.apis.desired if item.api_id == api_id)
    return Grant(Api(api_id, need.name, need.audience), Access(), False)


async def _grant(
    ctx: ReconcileContext, state: ClientState, remote: PocketID, plan: SetGrant | RemoveGrant
) -> ClientState:
    """Record the grant that the server applied, which may be narrower than requested."""
    grants = state.apis.grants
    found = state.found
    assert isinstance(grants, tuple)
    assert found is not None

    id = found.id
    narrowed = server_cache(ctx, remote.url).narrowed
    narrowed.pop((id, plan.api_id), None)

    if isinstance(plan, RemoveGrant):
        with contextlib.suppress(NotFound):
            await remote.remove_api_client_grant(plan.api_id, id)
        applied = Access()
        event = Event("Normal", "AccessRevoked", f"revoked access to API {plan.api_id}")
    else:
        applied = await remote.set_api_client_grant(plan.api_id, id, plan.access)
        event = Event("Normal", "AccessGranted", f"granted access to API {plan.api_id}")
        if applied != plan.access:
            narrowed[id, plan.api_id] = NarrowedGrant(found.is_public, plan.access, applied, state.now + NARROWED_FOR)

    known = {grant.api.id: grant for grant in grants}
    before = known.get(plan.api_id) or _first_grant(state, plan.api_id)
    known[plan.api_id] = replace(before, access=applied)
    kept: tuple[Grant, ...] | Unknown = tuple(known.values())
    return replace(state, apis=replace(state.apis, grants=kept)).with_events(event)
