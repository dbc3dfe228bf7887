"""Create, update and delete a client in Pocket-ID."""

from dataclasses import replace
from typing import Final

from moorage.core.meta import with_finalizer
from moorage.pocketid import metrics
from moorage.pocketid.client_settings import SETTINGS
from moorage.pocketid.lifecycle.client_factory import ServerCache, server_cache
from moorage.pocketid.oidcclient.credentials.observe import with_secrets
from moorage.pocketid.oidcclient.credentials.secrets import NewSecret, Trigger
from moorage.pocketid.oidcclient.features.observe import with_features
from moorage.pocketid.oidcclient.plans import (
    CreateClient,
    DeleteClient,
    FetchClient,
    FindAtInstance,
    LeaveInstance,
    RefreshMetadata,
    SetGroupFinalizer,
    SetGroups,
    UpdateClient,
)
from moorage.pocketid.oidcclient.state import Absent, ClientState, Found
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import AlreadyExists, NotFound, PocketIDError
from moorage.pocketid.rest.models import CIMD, Client, CreatedSecret, GroupName
from moorage.pocketid.rest.version import Feature, dropped
from moorage.pocketid.types.oidcclient import GROUP_FINALIZER, KIND
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event

from .authorization import denial_reason
from .observe import client_remover, fetch, find_at_instance

ClientPlan = (
    FetchClient
    | FindAtInstance
    | CreateClient
    | UpdateClient
    | SetGroups
    | DeleteClient
    | LeaveInstance
    | RefreshMetadata
    | SetGroupFinalizer
)
_DETECTABLE: Final = (Feature.PUBLIC_KEYS, *(setting.feature for setting in SETTINGS if setting.feature))
"""Features that are absent from the response of a server that lacks them."""


async def perform(ctx: ReconcileContext, state: ClientState, plan: ClientPlan) -> ClientState:
    if isinstance(plan, SetGroupFinalizer):
        return await _set_group_finalizer(ctx, state, present=plan.present)
    if isinstance(plan, LeaveInstance | FindAtInstance):
        return await _perform_at_instance(ctx, state, plan)

    assert state.remote is not None, "decide plans nothing without a client"
    remote = state.remote
    cache = server_cache(ctx, state.remote.url)

    try:
        match plan:
            case FetchClient():
                return _with_fetched(state, await fetch(remote, cache, _id(state)), cache)
            case CreateClient():
                return await _create(ctx, state, remote, plan)
            case UpdateClient():
                return await _update(state, remote, cache, plan)
            case SetGroups():
                return await _groups(state, remote, cache, plan)
            case DeleteClient():
                return await _delete(state, remote, cache, plan)
            case RefreshMetadata():
                client = await remote.refresh_oidc_client_metadata(_id(state))
                cache.clients.note(client)
                return replace(state, refreshing=False, lookup=Found(client, True, True)).with_events(
                    Event("Normal", "MetadataRefreshed", "Pocket-ID fetched the metadata document again")
                )
    except NotFound:
        if state.found is None:
            raise
        cache.clients.forget(_id(state))
        return replace(state, lookup=Absent(lost=True), secrets=None)


def _id(state: ClientState) -> str:
    found = state.found
    return found.id if found is not None else state.client.status.client_id or ""


def _with_fetched(state: ClientState, client: Client, cache: ServerCache) -> ClientState:
    assert state.remote is not None
    if state.secrets is None:
        return with_secrets(state.with_client(client), client, cache.clock(state.remote, state.now))
    return state.with_client(client)


async def _create(ctx: ReconcileContext, state: ClientState, remote: PocketID, plan: CreateClient) -> ClientState:
    """Create the client, or adopt it if the ID is taken. Observe its features too, so that Ready covers them."""
    cache = server_cache(ctx, remote.url)
    lost = isinstance(state.lookup, Absent) and state.lookup.lost
    id = plan.body.get("id")
    uid = state.client.metadata.uid
    claim = state.client.spec.client_id or f"name:{state.display_name}"

    if (other := state.claimed(claim)) is not None:
        return replace(state, conflict=other, held_back=True)
    if lost:
        state = _lost(state, remote)

    cache.reserve(claim, uid, state.key)
    try:
        created = await remote.create_oidc_client(plan.body)
    except AlreadyExists:
        if id is None:
            raise
        client = await fetch(remote, cache, id)
        if client.client_type == CIMD:
            raise

        state = replace(state, lookup=Found(client, fresh=True))
        if denial_reason(state):
            del cache.pending_owners[claim]
            return state
        state = await with_features(ctx, state, remote, cache)
        return with_secrets(state, client, cache.clock(remote, state.now))
    except PocketIDError:
        cache.pending_owners.pop(claim, None)
        raise

    cache.clients.note(created.client)
    cache.reserve(created.client.id, uid, state.key)
    metrics.record_operation(KIND.kind, "created")

    state = _record_unsupported(state, cache, plan, created.client)
    state = replace(state, created=True, lookup=Found(created.client, fresh=True, dirty=True))
    state = await with_features(ctx, state, remote, cache)
    state = state.with_events(
        Event("Normal", "ClientCreated", f"created client {created.client.name!r} (id {created.client.id})")
    )
    return _with_first_secret(with_secrets(state, created.client, cache.clock(remote, state.now)), created.secret)


def _lost(state: ClientState, remote: PocketID) -> ClientState:
    """Report whether the client was deleted externally or the instance now points elsewhere."""
    id = state.client.status.client_id
    bound = state.client.status.instance
    if bound is not None and bound.url not in ("", remote.url):
        message = (
            f"client {id} does not exist at the instance's new address {remote.url}; it remains at {bound.url}"
            " with its secrets"
        )
        return state.with_events(Event("Warning", "InstanceMoved", message))
    metrics.EXTERNAL_DELETIONS.labels(KIND.kind).inc()
    return state.with_events(Event("Warning", "ClientLost", f"client {id} was deleted in Pocket-ID"))


def _with_first_secret(state: ClientState, created: CreatedSecret | None) -> ClientState:
    """Use the secret that newer servers create along with the client."""
    if created is None or state.secrets is None:
        return state
    return replace(state, secrets=state.secrets.with_created(NewSecret(created, Trigger.INITIAL)))


async def _update(state: ClientState, remote: PocketID, cache: ServerCache, plan: UpdateClient) -> ClientState:
    before = state.found
    assert before is not None
    client = await remote.update_oidc_client(before, plan.body)
    cache.clients.note(client)
    metrics.record_operation(KIND.kind, "updated")
    state = _record_unsupported(state, cache, plan, client).with_client(client, dirty=True)
    if before.is_group_restricted and not client.is_group_restricted:
        state = state.with_events(
            Event("Warning", "ClientOpened", "no groups are listed any more: all users may use the client")
        )
    return state.with_events(Event("Normal", "ClientUpdated", f"wrote {', '.join(plan.changes)}"))


def _record_unsupported(
    state: ClientState, cache: ServerCache, plan: UpdateClient | CreateClient, client: Client
) -> ClientState:
    """Treat fields missing from the response as unsupported, and stop sending them."""
    missing = dropped(plan.body, client.raw)
    ends = {path.rpartition(".")[2] for path in missing}
    found = dict.fromkeys((item for item in _DETECTABLE if item.member in ends), state.now)
    if not found:
        return state

    cache.unsupported |= found
    return replace(state, unsupported={**state.unsupported, **found})


async def _groups(state: ClientState, remote: PocketID, cache: ServerCache, plan: SetGroups) -> ClientState:
    """Set the groups that may use the client.

    The response omits groups, so those of the request are assumed until the readback.
    """
    assert state.found is not None
    await remote.update_oidc_client_allowed_groups(_id(state), plan.ids)
    client = replace(state.found, groups=tuple(GroupName(id, "") for id in plan.ids), group_count=len(plan.ids))
    cache.clients.note(client)
    return state.with_client(client, dirty=True).with_events(
        Event("Normal", "GroupsUpdated", f"set {len(plan.ids)} groups that may use the client")
    )


async def _delete(state: ClientState, remote: PocketID, cache: ServerCache, plan: DeleteClient) -> ClientState:
    existed = await client_remover(remote).remove(plan.id)
    cache.clients.forget(plan.id)
    if not existed:
        return replace(state, gone=True)

    cache.pushed.pop(state.client.metadata.uid, None)
    cache.restricted.pop(state.client.metadata.uid, None)
    metrics.record_operation(KIND.kind, "deleted")
    return replace(state, gone=True).with_events(Event("Normal", "ClientDeleted", f"deleted client {plan.id}"))


async def _perform_at_instance(
    ctx: ReconcileContext, state: ClientState, plan: LeaveInstance | FindAtInstance
) -> ClientState:
    is_selected = state.instance is not None and state.instance.key == plan.instance
    remote = state.remote if is_selected else state.other_clients.get(plan.instance)
    if remote is None:
        message = (
            f"cannot delete the client at PocketIDInstance {plan.instance}, which cannot be reached; set"
            " deletionPolicy to Retain to leave it"
        )
        return state.with_failure(plan, message, state.settings.resync)
    cache = server_cache(ctx, remote.url)
    if isinstance(plan, LeaveInstance):
        return await _leave(state, remote, cache, plan)
    registration = next((item for item in state.registrations if item.key == plan.instance), None)
    existing = await find_at_instance(state, registration, remote, cache)
    if registration is None:
        return replace(state, lookup=existing)
    looked = registration.with_lookup(existing)
    return replace(state, registrations=tuple(looked if item is registration else item for item in state.registrations))


async def _leave(state: ClientState, remote: PocketID, cache: ServerCache, plan: LeaveInstance) -> ClientState:
    cache.clients.forget(plan.client_id)
    if not await client_remover(remote).remove(plan.client_id):
        return state

    message = f"deleted client {plan.client_id} at the instance that it no longer belongs to"
    return state.with_events(Event("Normal", "ClientMoved", message))


async def _set_group_finalizer(ctx: ReconcileContext, state: ClientState, *, present: bool) -> ClientState:
    meta = (ctx.cache.get(KIND.resource, state.key) or {"metadata": {}})["metadata"]
    desired = with_finalizer(meta.get("finalizers") or (), GROUP_FINALIZER, present=present)
    result = await ctx.patch_finalizers(KIND.resource, state.key, desired, meta.get("resourceVersion"))
    metadata = state.client.metadata.model_copy(
        update={"finalizers": tuple(result["metadata"].get("finalizers") or ())}
    )
    return replace(state, client=state.client.model_copy(update={"metadata": metadata}))
