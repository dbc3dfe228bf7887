"""Finds the instance and the counterpart of a group, an API or a user; writes nothing.

Enters: the world, an object. Leaves: parts of a snapshot. It decides nothing: an error becomes a Trouble, an answer a fact.
Source: spec/pocketid.md 3.3, 3.14; decisions, Pocket-ID 3; contracts of issue 5, one paged list an instance.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, replace
from typing import Any, Final, Generic, Literal, TypeVar

from moorage.core.meta import JsonObject, Key, is_terminating, key_of
from moorage.pocketid import metrics
from moorage.pocketid.rest.client import (
    Forbidden,
    NotFound,
    PocketIDError,
    RateLimited,
    ServerFailed,
    Unauthorized,
    Unreachable,
)
from moorage.pocketid.rest.listings import Identified, Listing
from moorage.pocketid.tenancy.ownership import age, has_it
from moorage.pocketid.tenancy.selection import bound_instance, counts_at
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.references import AWAITED
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event
from moorage.schema.kind import Kind

from .binding import InstanceBinding
from .client_factory import Lists
from .deletion import may_be_unfinished
from .state import REFUSED_POLL, ExternalResourceState, Trouble

_DIRECTORY: Final = ("ldap_user_update", "ldap_user_group_update")
T = TypeVar("T", bound=Identified)
Seen = TypeVar("Seen", bound=ExternalResourceState[Any, Any])


def trouble_of(error: PocketIDError) -> Trouble:
    """How long an error keeps us from trying again: seconds when it may pass by itself, minutes when a person must act."""
    match error:
        case RateLimited():
            return Trouble("Pocket-ID asks us to slow down (429)", after=error.wait, stops=True)
        case Unreachable() | ServerFailed():
            return Trouble(str(error), stops=True)
        case Unauthorized():
            return Trouble(str(error), after=REFUSED_POLL, stops=True)
        case Forbidden():
            return Trouble(str(error), after=REFUSED_POLL, refused_by_directory=error.reason in _DIRECTORY)
    return Trouble(str(error), after=REFUSED_POLL)


@dataclass(frozen=True)
class Search(Generic[T]):
    """How to find a counterpart: the shared list, who reads it and how to fill it, one by its id, the one that would be adopted."""

    listing: Listing[T]
    reader: str
    every: Callable[[], Awaitable[Iterable[T]]]
    one: Callable[[str], Awaitable[T]]
    fits: Callable[[T], bool]


async def find(ctx: ReconcileContext, state: Seen, search: Search[T]) -> Seen:
    """The snapshot with the counterpart: by the known id, else by what it would be adopted for.

    What the shared list does not know is asked for by its id before it counts as deleted.
    """
    try:
        items = await search.listing.get(search.reader, search.every, ctx.now(), state.resync)
        if state.known is not None:
            found = items.get(state.known)
            if found is not None:
                return replace(state, found=found)
            try:
                return replace(state, found=_noted(search, await search.one(state.known)), fresh=True)
            except NotFound:
                state = replace(state, lost=True)
        return replace(state, found=next((item for item in items.values() if search.fits(item)), None))
    except PocketIDError as error:
        return replace(state, look=trouble_of(error))


async def look_again(state: Seen, search: Search[T]) -> Seen:
    """The counterpart as the server has it now; the shared list is a moment old, and a write needs more."""
    if state.found is None or state.fresh:
        return state
    try:
        return replace(state, found=_noted(search, await search.one(state.found.id)), fresh=True)
    except NotFound:
        search.listing.forget(state.found.id)
        return replace(state, found=None, lost=state.known is not None)
    except PocketIDError as error:
        return replace(state, look=trouble_of(error))


def _noted(search: Search[T], item: T) -> T:
    search.listing.note(item)
    return item


@dataclass(frozen=True, slots=True)
class Noun:
    """How a kind's counterpart is called: in sentences, in event reasons; where the status keeps its id; which shared list has it; what it is shown by, and for what."""

    kind: Kind[Any]
    word: str
    reason: str
    field: str
    listed: Callable[[Lists], Listing[Any]]
    shown: str = "name"
    purpose: str = ""


def remembered(state: Seen, id: str | None, noun: Noun) -> Seen:
    """The snapshot with the id that the status knows; after a move it is an id of the old instance, which is told."""
    left = state.bond.previous
    if left is None:
        return replace(state, known=id)
    if id is None:
        return state
    stays = f"{noun.word} {id} stays at PocketIDInstance {left.namespace}/{left.name}"
    return replace(state, happened=(*state.happened, Event("Normal", "LeftBehind", stays)))


def recognised(ctx: ReconcileContext, state: Seen, noun: Noun) -> Seen:
    """The snapshot with what there is to say of a counterpart that was found or lost: gone, or somebody else's."""
    if state.look is not None:
        return state
    if state.lost:
        state = replace(state, known=None, happened=(*state.happened, _lost(state, noun)))
    return state if state.found is None else replace(state, rival=rival_of(ctx, state, noun))


async def unfinished(
    ctx: ReconcileContext, state: Seen, search: Search[Any], noun: Noun, is_ours: Callable[[Seen], bool]
) -> Seen:
    """The snapshot of a resource on its way out, with the counterpart whose making was not answered: what can only be ours is known from now on.

    What may be ours or anybody's is told. Of one that is known, `rival` is who waits to inherit it.
    """
    if state.known is not None and not others_having(ctx, state, noun, state.known):
        waiting = others_having(ctx, state, replace(noun, field=AWAITED), state.known)
        return replace(state, rival=f"{noun.kind.kind} {key_of(waiting[0])}") if waiting else state
    if not may_be_unfinished(state):
        return state
    search.listing.expire()
    state = await find(ctx, state, search)
    there = state.found
    if there is None:
        return state
    rival = rival_of(ctx, state, noun)
    if is_ours(state) and not rival:
        return replace(state, known=there.id)
    state = replace(state, found=None)
    if rival or not state.bond.trusted:
        return state
    told = f"{noun.word} {getattr(there, noun.shown)!r} (id {there.id}) may be there for this resource, whose status has no id: it stays; delete it by hand if it is not wanted"
    return replace(state, happened=(*state.happened, Event("Warning", "LeftBehind", told)))


def _lost(state: ExternalResourceState[Any, Any], noun: Noun) -> Event:
    """Somebody deleted the counterpart, or the instance was pointed at another server."""
    here, bound = state.bond.instance, state.resource.status.instance
    if here is not None and bound is not None and bound.url not in ("", here.url):
        told = f"{noun.word} {state.known} is not at {here.url}, where the instance points now; at {bound.url} it stays"
        return Event("Warning", "InstanceMoved", told)
    metrics.EXTERNAL_DELETIONS.labels(noun.kind.kind).inc()
    return Event("Warning", "DeletedElsewhere", f"{noun.word} {state.known} is gone from Pocket-ID; it is made again")


def became(noun: Noun, item: Any, what: Literal["created", "adopted"]) -> Event:
    """The event of a counterpart that is ours from now on; it is counted."""
    metrics.operated(noun.kind.kind, what)
    purpose = f" for {getattr(item, noun.purpose)}" if noun.purpose else ""
    text = f"{what} {noun.word} {getattr(item, noun.shown)!r}{purpose} (id {item.id})"
    return Event("Normal", f"{noun.reason}{what.capitalize()}", text)


def rival_of(ctx: ReconcileContext, state: ExternalResourceState[Any, Any], noun: Noun) -> str:
    """Why a counterpart is not ours: another resource of the kind has it in its status, and had it first; "" when none does."""
    meta, id = state.resource.metadata, state.found.id if state.found else ""
    for other in others_having(ctx, state, noun, id):
        if state.known != id or age(other) < (meta.creation_timestamp or "", meta.uid):
            return f"{noun.kind.kind} {key_of(other)} has it already; name another one here, or delete one of the two"
    return ""


def others_having(
    ctx: ReconcileContext, state: ExternalResourceState[Any, Any], noun: Noun, id: str
) -> list[JsonObject]:
    """Other resources of the kind that stay and have this counterpart in their status."""
    instances = ctx.cache.list(INSTANCE.resource)
    here = bound_instance(state.bond.instance, instances)
    if here is None:
        return []
    having = (item for item in ctx.cache.list(noun.kind.resource) if has_it(item, noun.field, here, instances, id))
    return [item for item in having if key_of(item) != state.resource.key]


def clients_naming(ctx: ReconcileContext, bond: InstanceBinding, index: str, key: Key) -> tuple[str, ...]:
    """PocketIDOIDCClients of the same instance that stand in an index under a key; those on their way out hold nothing."""
    found = ctx.cache.list(CLIENT.resource, index=index, value=str(key))
    return tuple(sorted(str(key_of(item)) for item in found if not is_terminating(item) and counts_at(item, bond.obj)))
