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
from moorage.runtime.room import Event
from moorage.runtime.world import World
from moorage.schema.kind import Kind

from . import metrics
from .listings import Identified, Listing
from .reach import lists_of
from .rest import NotFound, PocketIDError
from .sibling import Mark, Record, Sibling, Take
from .sibling_observe import Noun, became, others_having, rival_of, trouble_of

T = TypeVar("T", bound=Identified)
Seen = TypeVar("Seen", bound=Sibling[Any, Any])


async def perform(
    world: World, noun: Noun, seen: Seen, plan: Any, act: Callable[[World, Any, Any], Awaitable[Any]]
) -> Seen:
    """Perform a shared plan, or the kind's own by `act`; a refusal becomes a trouble of that plan."""
    match plan:
        case Take(id):
            async with _turn(world, noun, seen, id):
                return await _take(world, noun, seen, id)
        case Record():
            return await _patched(world, noun.kind, seen, {"status": dict(plan.fields)}, "status")
        case Mark(finalizer, on):
            others = [item for item in seen.resource.metadata.finalizers if item != finalizer]
            meta = {"finalizers": [*others, finalizer] if on else others}
            return await _patched(world, noun.kind, seen, {"metadata": meta}, "")
    world.wrote()
    try:
        done: Seen = await act(world, seen, plan)
    except PocketIDError as error:
        return replace(seen, failed=(*seen.failed, (plan, trouble_of(error))))
    return replace(done, tried=(*done.tried, plan))


async def created(world: World, noun: Noun, seen: Seen, create: Callable[[], Awaitable[tuple[T, bool]]]) -> Seen:
    """The snapshot after a create. The turn is kept for the Take that follows, so that who made a counterpart gets it.

    Args:
        create: answers with the counterpart, and whether it is of our making.
    """
    await world.turns.take((noun.kind.resource, _url(seen)))
    item, born = await create()
    _listing(world, noun, seen).note(item)
    events = [became(noun, item, "created")] if born else []
    return replace(seen.with_found(item, *events), known=None, born=born)


async def _take(world: World, noun: Noun, seen: Seen, id: str) -> Seen:
    """Since it was found, another pass may have deleted it, or taken it."""
    if not seen.born and not _listing(world, noun, seen).those(lambda item: item.id == id):
        return replace(seen, found=None)
    if rival := rival_of(world, seen, noun):
        return replace(seen, rival=rival)
    seen = await _with_id(world, noun, seen, id)
    events = [] if seen.born else [became(noun, seen.found, "adopted")]
    return replace(seen, known=id, happened=(*seen.happened, *events))


async def _with_id(world: World, noun: Noun, seen: Seen, id: str) -> Seen:
    """A resource that was edited or deleted while its counterpart was made gets the id all the same: nothing else may tell whose it is."""
    patch = {"status": {noun.field: id}}
    try:
        return await _patched(world, noun.kind, seen, patch, "status")
    except Conflict:
        live = await world.refresh(noun.kind.resource, seen.resource.key)
        if not seen.born or live is None or live["metadata"]["uid"] != seen.resource.metadata.uid:
            raise
    await _patched(world, noun.kind, replace(seen, resource=noun.kind.parse(live)), patch, "status")
    return seen


def updated(noun: Noun, seen: Seen, listing: Listing[T], item: T, what: str) -> Seen:
    """The snapshot after a change; `what` says what was done."""
    listing.note(item)
    metrics.operated(noun.kind.kind, "updated")
    return seen.with_found(item, Event("Normal", f"{noun.reason}Updated", f"{what} (id {item.id})"))


async def deleted(world: World, noun: Noun, seen: Seen, id: str, delete: Callable[[str], Awaitable[None]]) -> Seen:
    """Delete the counterpart, unless another resource has it by now; one that is gone already is as good."""
    async with _turn(world, noun, seen, id):
        if heirs := others_having(world, seen, noun, id):
            told = f"{noun.word} {id} is that of {noun.kind.kind} {key_of(heirs[0])} and stays in Pocket-ID"
            return replace(seen, gone=True, happened=(*seen.happened, Event("Normal", "Retained", told)))
        try:
            await delete(id)
        except NotFound:
            return replace(seen, gone=True)
        finally:
            _listing(world, noun, seen).forget(id)
    metrics.operated(noun.kind.kind, "deleted")
    event = Event("Normal", f"{noun.reason}Deleted", f"deleted {noun.word} (id {id})")
    return replace(seen, gone=True, happened=(*seen.happened, event))


@asynccontextmanager
async def _turn(world: World, noun: Noun, seen: Sibling[Any, Any], id: str) -> AsyncIterator[None]:
    """That of the server, then that of the id, since a server may have two addresses. The rest of the pass holds nobody up."""
    try:
        await world.turns.take((noun.kind.resource, _url(seen)))
        await world.turns.take((noun.kind.resource, "id", id))
        yield
    finally:
        world.turns.end()


def _url(seen: Sibling[Any, Any]) -> str:
    assert seen.bond.client is not None, "decide plans nothing without a client"
    return seen.bond.client.url


def _listing(world: World, noun: Noun, seen: Sibling[Any, Any]) -> Listing[Any]:
    return noun.listed(lists_of(world, _url(seen)))


async def _patched(world: World, kind: Kind[Any], seen: Seen, patch: JsonObject, subresource: str) -> Seen:
    """The snapshot with the resource as it is now; guarded, so that the pass is run again when somebody else wrote."""
    meta = {"resourceVersion": seen.resource.metadata.resource_version, **patch.get("metadata", {})}
    stored = await world.patch(kind.resource, seen.resource.key, {**patch, "metadata": meta}, subresource=subresource)
    return replace(seen, resource=kind.parse(stored))
