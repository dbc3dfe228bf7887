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

from .client_factory import lists_of
from .observe import Noun, became, others_having, rival_of, trouble_of
from .state import ExternalResourceState, Mark, Record, Take

T = TypeVar("T", bound=Identified)
Seen = TypeVar("Seen", bound=ExternalResourceState[Any, Any])


async def perform(
    ctx: ReconcileContext,
    noun: Noun,
    state: Seen,
    plan: Any,
    act: Callable[[ReconcileContext, Any, Any], Awaitable[Any]],
) -> Seen:
    """Perform a shared plan, or the kind's own by `act`; a refusal becomes a trouble of that plan."""
    match plan:
        case Take(id):
            async with _turn(ctx, noun, state, id):
                return await _take(ctx, noun, state, id)
        case Record():
            return await _patched(ctx, noun.kind, state, {"status": dict(plan.fields)}, "status")
        case Mark(finalizer, on):
            others = [item for item in state.resource.metadata.finalizers if item != finalizer]
            meta = {"finalizers": [*others, finalizer] if on else others}
            return await _patched(ctx, noun.kind, state, {"metadata": meta}, "")
    ctx.wrote()
    try:
        done: Seen = await act(ctx, state, plan)
    except PocketIDError as error:
        return replace(state, failed=(*state.failed, (plan, trouble_of(error))))
    return replace(done, tried=(*done.tried, plan))


async def created(
    ctx: ReconcileContext, noun: Noun, state: Seen, create: Callable[[], Awaitable[tuple[T, bool]]]
) -> Seen:
    """The snapshot after a create. The turn is kept for the Take that follows, so that who made a counterpart gets it.

    Args:
        create: answers with the counterpart, and whether it is of our making.
    """
    await ctx.turns.take((noun.kind.resource, _url(state)))
    item, born = await create()
    _listing(ctx, noun, state).note(item)
    events = [became(noun, item, "created")] if born else []
    return replace(state.with_found(item, *events), known=None, born=born)


async def _take(ctx: ReconcileContext, noun: Noun, state: Seen, id: str) -> Seen:
    """Since it was found, another pass may have deleted it, or taken it."""
    if not state.born and not _listing(ctx, noun, state).those(lambda item: item.id == id):
        return replace(state, found=None)
    if rival := rival_of(ctx, state, noun):
        return replace(state, rival=rival)
    state = await _with_id(ctx, noun, state, id)
    events = [] if state.born else [became(noun, state.found, "adopted")]
    return replace(state, known=id, happened=(*state.happened, *events))


async def _with_id(ctx: ReconcileContext, noun: Noun, state: Seen, id: str) -> Seen:
    """A resource that was edited or deleted while its counterpart was made gets the id all the same: nothing else may tell whose it is."""
    patch = {"status": {noun.field: id}}
    try:
        return await _patched(ctx, noun.kind, state, patch, "status")
    except Conflict:
        live = await ctx.refresh(noun.kind.resource, state.resource.key)
        if not state.born or live is None or live["metadata"]["uid"] != state.resource.metadata.uid:
            raise
    await _patched(ctx, noun.kind, replace(state, resource=noun.kind.parse(live)), patch, "status")
    return state


def updated(noun: Noun, state: Seen, listing: Listing[T], item: T, what: str) -> Seen:
    """The snapshot after a change; `what` says what was done."""
    listing.note(item)
    metrics.operated(noun.kind.kind, "updated")
    return state.with_found(item, Event("Normal", f"{noun.reason}Updated", f"{what} (id {item.id})"))


async def deleted(
    ctx: ReconcileContext, noun: Noun, state: Seen, id: str, delete: Callable[[str], Awaitable[None]]
) -> Seen:
    """Delete the counterpart, unless another resource has it by now; one that is gone already is as good."""
    async with _turn(ctx, noun, state, id):
        if heirs := others_having(ctx, state, noun, id):
            told = f"{noun.word} {id} is that of {noun.kind.kind} {key_of(heirs[0])} and stays in Pocket-ID"
            return replace(state, gone=True, happened=(*state.happened, Event("Normal", "Retained", told)))
        try:
            await delete(id)
        except NotFound:
            return replace(state, gone=True)
        finally:
            _listing(ctx, noun, state).forget(id)
    metrics.operated(noun.kind.kind, "deleted")
    event = Event("Normal", f"{noun.reason}Deleted", f"deleted {noun.word} (id {id})")
    return replace(state, gone=True, happened=(*state.happened, event))


@asynccontextmanager
async def _turn(
    ctx: ReconcileContext, noun: Noun, state: ExternalResourceState[Any, Any], id: str
) -> AsyncIterator[None]:
    """That of the server, then that of the id, since a server may have two addresses. The rest of the pass holds nobody up."""
    try:
        await ctx.turns.take((noun.kind.resource, _url(state)))
        await ctx.turns.take((noun.kind.resource, "id", id))
        yield
    finally:
        ctx.turns.end()


def _url(state: ExternalResourceState[Any, Any]) -> str:
    assert state.bond.client is not None, "decide plans nothing without a client"
    return state.bond.client.url


def _listing(ctx: ReconcileContext, noun: Noun, state: ExternalResourceState[Any, Any]) -> Listing[Any]:
    return noun.listed(lists_of(ctx, _url(state)))


async def _patched(ctx: ReconcileContext, kind: Kind[Any], state: Seen, patch: JsonObject, subresource: str) -> Seen:
    """The snapshot with the resource as it is now; guarded, so that the pass is run again when somebody else wrote."""
    meta = {"resourceVersion": state.resource.metadata.resource_version, **patch.get("metadata", {})}
    stored = await ctx.patch(kind.resource, state.resource.key, {**patch, "metadata": meta}, subresource=subresource)
    return replace(state, resource=kind.parse(stored))
