"""Performs the plans that groups, APIs and users have in common, and notes what became of a kind's own.

Enters: the world, a snapshot, a plan. Leaves: the snapshot with the answer. It decides nothing: an error becomes a Trouble, an answer a fact.
Who has a counterpart changes in turns: creating, taking and deleting ask once more, when their turn has come, what other passes did meanwhile.
Source: ADR 0019; spec/pocketid.md 3.14; contracts of issue 5.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any, TypeVar

from moorage.core.meta import JsonObject, key_of
from moorage.kube.errors import Conflict
from moorage.pocketid import metrics
from moorage.pocketid.rest.client import NotFound, PocketIDError
from moorage.pocketid.rest.listings import Identified, Listing
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event
from moorage.schema.kind import Kind

from .client_factory import server_cache
from .observe import ExternalKind, conflict_message, failure_of, other_owners, ownership_event
from .state import ExternalResourceState, PatchStatus, SetFinalizer, TakeOwnership

T = TypeVar("T", bound=Identified)
StateT = TypeVar("StateT", bound=ExternalResourceState[Any, Any])


async def perform(
    ctx: ReconcileContext,
    external: ExternalKind,
    state: StateT,
    plan: Any,
    act: Callable[[ReconcileContext, Any, Any], Awaitable[Any]],
) -> StateT:
    """Perform a shared plan, or the kind's own by `act`; a refusal becomes a trouble of that plan."""
    match plan:
        case TakeOwnership(id):
            async with _ownership_lock(ctx, external, state, id):
                return await _claim(ctx, external, state, id)
        case PatchStatus():
            return await _patch(ctx, external.kind, state, {"status": dict(plan.fields)}, "status")
        case SetFinalizer(finalizer, on):
            others = [item for item in state.resource.metadata.finalizers if item != finalizer]
            meta = {"finalizers": [*others, finalizer] if on else others}
            return await _patch(ctx, external.kind, state, {"metadata": meta}, "")
    ctx.wrote()
    try:
        done: StateT = await act(ctx, state, plan)
    except PocketIDError as error:
        return replace(state, failed=(*state.failed, (plan, failure_of(error))))
    return replace(done, tried=(*done.tried, plan))


async def create_object(
    ctx: ReconcileContext, external: ExternalKind, state: StateT, create: Callable[[], Awaitable[tuple[T, bool]]]
) -> StateT:
    """The snapshot after a create. The turn is kept for the Take that follows, so that who made a counterpart gets it.

    Args:
        create: answers with the counterpart, and whether it is of our making.
    """
    await ctx.turns.take((external.kind.resource, _url(state)))
    item, created = await create()
    _listing(ctx, external, state).note(item)
    events = [ownership_event(external, item, "created")] if created else []
    return replace(state.with_found(item, *events), known_id=None, created=created)


async def _claim(ctx: ReconcileContext, external: ExternalKind, state: StateT, id: str) -> StateT:
    """Since it was found, another pass may have deleted it, or taken it."""
    if not state.created and not _listing(ctx, external, state).matching(lambda item: item.id == id):
        return replace(state, found=None)
    if conflict := conflict_message(ctx, state, external):
        return replace(state, conflict=conflict)
    state = await _with_id(ctx, external, state, id)
    events = [] if state.created else [ownership_event(external, state.found, "adopted")]
    return replace(state, known_id=id, events=(*state.events, *events))


async def _with_id(ctx: ReconcileContext, external: ExternalKind, state: StateT, id: str) -> StateT:
    """A resource that was edited or deleted while its counterpart was made gets the id all the same: nothing else may tell whose it is."""
    patch = {"status": {external.field: id}}
    try:
        return await _patch(ctx, external.kind, state, patch, "status")
    except Conflict:
        live = await ctx.refresh(external.kind.resource, state.resource.key)
        if not state.created or live is None or live["metadata"]["uid"] != state.resource.metadata.uid:
            raise
    await _patch(ctx, external.kind, replace(state, resource=external.kind.parse(live)), patch, "status")
    return state


def record_update(external: ExternalKind, state: StateT, listing: Listing[T], item: T, what: str) -> StateT:
    """The snapshot after a change; `what` says what was done."""
    listing.note(item)
    metrics.record_operation(external.kind.kind, "updated")
    return state.with_found(item, Event("Normal", f"{external.reason}Updated", f"{what} (id {item.id})"))


async def delete_object(
    ctx: ReconcileContext, external: ExternalKind, state: StateT, id: str, delete: Callable[[str], Awaitable[None]]
) -> StateT:
    """Delete the counterpart, unless another resource has it by now; one that is gone already is as good."""
    async with _ownership_lock(ctx, external, state, id):
        if successors := other_owners(ctx, state, external, id):
            message = (
                f"{external.noun} {id} belongs to {external.kind.kind} {key_of(successors[0])} and stays in Pocket-ID"
            )
            return replace(state, gone=True, events=(*state.events, Event("Normal", "Retained", message)))
        try:
            await delete(id)
        except NotFound:
            return replace(state, gone=True)
        finally:
            _listing(ctx, external, state).forget(id)
    metrics.record_operation(external.kind.kind, "deleted")
    event = Event("Normal", f"{external.reason}Deleted", f"deleted {external.noun} (id {id})")
    return replace(state, gone=True, events=(*state.events, event))


@asynccontextmanager
async def _ownership_lock(
    ctx: ReconcileContext, external: ExternalKind, state: ExternalResourceState[Any, Any], id: str
) -> AsyncIterator[None]:
    """That of the server, then that of the id, since a server may have two addresses. The rest of the pass holds nobody up."""
    try:
        await ctx.turns.take((external.kind.resource, _url(state)))
        await ctx.turns.take((external.kind.resource, "id", id))
        yield
    finally:
        ctx.turns.end()


def _url(state: ExternalResourceState[Any, Any]) -> str:
    assert state.binding.client is not None, "decide plans nothing without a client"
    return state.binding.client.url


def _listing(ctx: ReconcileContext, external: ExternalKind, state: ExternalResourceState[Any, Any]) -> Listing[Any]:
    return external.listing(server_cache(ctx, _url(state)))


async def _patch(ctx: ReconcileContext, kind: Kind[Any], state: StateT, patch: JsonObject, subresource: str) -> StateT:
    """The snapshot with the resource as it is now; guarded, so that the pass is run again when somebody else wrote."""
    meta = {"resourceVersion": state.resource.metadata.resource_version, **patch.get("metadata", {})}
    stored = await ctx.patch(kind.resource, state.resource.key, {**patch, "metadata": meta}, subresource=subresource)
    return replace(state, resource=kind.parse(stored))
