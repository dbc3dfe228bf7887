"""Performs plans about the client itself at Pocket-ID.

Enters: a snapshot and a plan. Leaves: the snapshot with what the server answered. It decides nothing. Source: spec/pocketid.md 3.4, 4.2, 4.12.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TypeAlias

from moorage.pocketid import metrics
from moorage.pocketid.lifecycle.client_factory import Lists, lists_of
from moorage.pocketid.oidcclient.credentials.facts import with_secrets
from moorage.pocketid.oidcclient.credentials.secrets import Made, Trigger
from moorage.pocketid.oidcclient.plans import (
    CreateClient,
    DeleteClient,
    LeaveInstance,
    Look,
    LookThere,
    RefreshMetadata,
    SetGroups,
    UpdateClient,
)
from moorage.pocketid.oidcclient.state import Absent, ClientState, Failure, Found
from moorage.pocketid.rest.client import (
    CIMD,
    AlreadyExists,
    Client,
    Feature,
    GroupName,
    MadeSecret,
    NotFound,
    PocketID,
    PocketIDError,
    dropped,
)
from moorage.pocketid.types.oidcclient import KIND
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event

from .authorization import overreach
from .observe import fetch, look_aside, look_there

ClientPlan: TypeAlias = (
    Look | LookThere | CreateClient | UpdateClient | SetGroups | DeleteClient | LeaveInstance | RefreshMetadata
)


async def perform(ctx: ReconcileContext, state: ClientState, plan: ClientPlan) -> ClientState:
    """Perform it.

    Raises:
        PocketIDError: it was refused, or not answered.
    """
    if isinstance(plan, LeaveInstance | LookThere):
        return await _elsewhere(ctx, state, plan)
    assert state.remote is not None, "decide plans nothing without a client"
    remote, lists = state.remote, lists_of(ctx, state.remote.url)
    try:
        match plan:
            case Look():
                return _known(state, await fetch(remote, lists, _id(state)), lists)
            case CreateClient():
                return await _create(ctx, state, remote, plan)
            case UpdateClient():
                return await _update(state, remote, lists, plan)
            case SetGroups():
                return await _groups(state, remote, lists, plan)
            case DeleteClient():
                return await _delete(state, remote, lists, plan)
            case RefreshMetadata():
                client = await remote.refresh_oidc_client_metadata(_id(state))
                lists.clients.note(client)
                return state.after(refreshing=False, look=Found(client, True, True)).tells(
                    Event("Normal", "MetadataRefreshed", "Pocket-ID fetched the metadata document again")
                )
    except NotFound:
        if state.found is None:
            raise
        lists.clients.forget(_id(state))
        return state.after(look=Absent(lost=True), secrets=None)


def _id(state: ClientState) -> str:
    found = state.found
    return found.id if found is not None else state.client.status.client_id or ""


def _known(state: ClientState, client: Client, lists: Lists) -> ClientState:
    """The client as it is now; the first look of a pass is what secrets are judged by."""
    assert state.remote is not None
    if state.secrets is None:
        return with_secrets(state.with_client(client), client, lists.clock(state.remote, state.now))
    return state.with_client(client)


# --- create, or adopt


async def _create(ctx: ReconcileContext, state: ClientState, remote: PocketID, plan: CreateClient) -> ClientState:
    """An id that is taken is adopted: it is what the resource names. What hangs on the client is looked for at once, so that Ready means all of it."""
    lists = lists_of(ctx, remote.url)
    lost = isinstance(state.look, Absent) and state.look.lost
    id, me = plan.body.get("id"), (state.client.metadata.uid, state.key)
    claim = state.client.spec.client_id or f"name:{state.shown_name}"
    if (other := state.claimed(claim)) is not None:
        return state.after(rival=other, held_back=True)
    if lost:
        state = _lost(state, remote)
    lists.takers[claim] = me
    try:
        made = await remote.create_oidc_client(plan.body)
    except AlreadyExists:
        if id is None:
            raise
        client = await fetch(remote, lists, id)
        if client.client_type == CIMD:
            raise
        state = state.after(look=Found(client, fresh=True))
        if overreach(state):
            del lists.takers[claim]
            return state
        state = await look_aside(ctx, state, remote)
        return with_secrets(state, client, lists.clock(remote, state.now))
    except PocketIDError:
        lists.takers.pop(claim, None)
        raise
    lists.clients.note(made.client)
    lists.takers[made.client.id] = me
    metrics.operated(KIND.kind, "created")
    state = _lacking(state, lists, plan, made.client)
    state = state.after(created=True, look=Found(made.client, fresh=True, dirty=True))
    state = await look_aside(ctx, state, remote)
    state = state.tells(Event("Normal", "ClientCreated", f"created client {made.client.name!r} (id {made.client.id})"))
    return _with_first_secret(with_secrets(state, made.client, lists.clock(remote, state.now)), made.secret)


def _lost(state: ClientState, remote: PocketID) -> ClientState:
    """The recorded client is not there: somebody deleted it, or the instance was pointed at another server."""
    id, bound = state.client.status.client_id, state.client.status.instance
    if bound is not None and bound.url not in ("", remote.url):
        told = f"client {id} is not at {remote.url}, where the instance points now; at {bound.url} it stays with its secrets"
        return state.tells(Event("Warning", "InstanceMoved", told))
    metrics.EXTERNAL_DELETIONS.labels(KIND.kind).inc()
    return state.tells(Event("Warning", "ClientLost", f"client {id} was deleted in Pocket-ID"))


def _with_first_secret(state: ClientState, made: MadeSecret | None) -> ClientState:
    """A newer server makes a secret with the client: it is the initial one, where one is made at all."""
    if made is None or state.secrets is None:
        return state
    return state.after(secrets=state.secrets.minted(Made(made, Trigger.INITIAL)))


# --- change


async def _update(state: ClientState, remote: PocketID, lists: Lists, plan: UpdateClient) -> ClientState:
    before, client = state.found, await remote.update_oidc_client(_id(state), plan.body)
    lists.clients.note(client)
    metrics.operated(KIND.kind, "updated")
    state = _lacking(state, lists, plan, client).with_client(client, dirty=True)
    if before is not None and before.is_group_restricted and not client.is_group_restricted:
        state = state.tells(
            Event("Warning", "ClientOpened", "no group is named any more: everybody may use the client")
        )
    return state.tells(Event("Normal", "ClientUpdated", f"wrote {', '.join(plan.changes)}"))


def _lacking(state: ClientState, lists: Lists, plan: UpdateClient | CreateClient, client: Client) -> ClientState:
    """A member that did not come back is a feature that the server does not have; it is not sent again."""
    missing = dropped(plan.body, client.raw)
    ends = {path.rpartition(".")[2] for path in missing}
    found = dict.fromkeys((item for item in Feature if item.member in ends), state.now)
    lists.lacks |= found
    return state.after(lacks={**state.lacks, **found})


async def _groups(state: ClientState, remote: PocketID, lists: Lists, plan: SetGroups) -> ClientState:
    """The answer tells no groups: what was sent counts until the readback."""
    assert state.found is not None
    await remote.update_oidc_client_allowed_groups(_id(state), plan.ids)
    client = replace(state.found, groups=tuple(GroupName(id, "") for id in plan.ids), group_count=len(plan.ids))
    lists.clients.note(client)
    return state.with_client(client, dirty=True).tells(
        Event("Normal", "GroupsUpdated", f"set {len(plan.ids)} groups that may use the client")
    )


# --- leave


async def _delete(state: ClientState, remote: PocketID, lists: Lists, plan: DeleteClient) -> ClientState:
    """One that is gone already is done."""
    try:
        await remote.delete_oidc_client(plan.id)
    except NotFound:
        lists.clients.forget(plan.id)
        return state.after(gone=True)
    lists.clients.forget(plan.id)
    lists.pushed.pop(state.client.metadata.uid, None)
    lists.restricted.pop(state.client.metadata.uid, None)
    metrics.operated(KIND.kind, "deleted")
    return state.after(gone=True).tells(Event("Normal", "ClientDeleted", f"deleted client {plan.id}"))


async def _elsewhere(ctx: ReconcileContext, state: ClientState, plan: LeaveInstance | LookThere) -> ClientState:
    """What is done at another instance, or at that of a resource on its way out."""
    here = state.instance is not None and state.instance.key == plan.instance
    remote = state.remote if here else state.elsewhere.get(plan.instance)
    if remote is None:
        message = f"what is there of this resource cannot be deleted at PocketIDInstance {plan.instance}, which cannot be reached; set deletionPolicy to Retain to leave it"
        return state.after(failures={**state.failures, plan.part: Failure(message, state.settings.resync)})
    lists = lists_of(ctx, remote.url)
    if isinstance(plan, LeaveInstance):
        return await _leave(state, remote, lists, plan)
    place = next((item for item in state.places if item.key == plan.instance), None)
    there = await look_there(state, place, remote, lists)
    if place is None:
        return state.after(look=there)
    looked = place.looked_at(there)
    return state.after(places=tuple(looked if item is place else item for item in state.places))


async def _leave(state: ClientState, remote: PocketID, lists: Lists, plan: LeaveInstance) -> ClientState:
    """The client on the other instance goes; gone already is done."""
    lists.clients.forget(plan.client_id)
    try:
        await remote.delete_oidc_client(plan.client_id)
    except NotFound:
        return state
    told = f"deleted client {plan.client_id} at the instance that it no longer belongs to"
    return state.tells(Event("Normal", "ClientMoved", told))
