"""Find the Pocket-ID object of a user, group or API, and check who owns it."""

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, replace
from typing import Any, Final, Literal

from moorage.core.meta import JsonObject, Key, is_terminating, key_of
from moorage.pocketid import metrics
from moorage.pocketid.rest.errors import (
    Forbidden,
    InvalidResponse,
    NotFound,
    PocketIDError,
    RateLimited,
    ServerFailed,
    Unauthorized,
    Unreachable,
)
from moorage.pocketid.rest.listings import Identified, Listing
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.tenancy.ownership import age, owns_object
from moorage.pocketid.tenancy.selection import applies_to, bound_instance
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.references import AWAITED
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event
from moorage.schema.kind import Kind

from .binding import InstanceBinding
from .client_factory import ServerCache
from .deletion import may_be_unfinished
from .state import REFUSED_POLL, ExternalResourceState, ReleasableState, RequestFailure

_DIRECTORY: Final = ("ldap_user_update", "ldap_user_group_update")


def failure_of(error: PocketIDError) -> RequestFailure:
    """Classify an error: transient ones retry soon, and those that need user action retry after minutes."""
    match error:
        case RateLimited():
            return RequestFailure("Pocket-ID is rate limiting requests (429)", after=error.wait, stops=True)
        case Unreachable() | ServerFailed():
            return RequestFailure(str(error), stops=True)
        case InvalidResponse() if error.status >= 400:  # from a proxy, which may still pass other requests on
            return RequestFailure(str(error))
        case Unauthorized():
            return RequestFailure(str(error), after=REFUSED_POLL, stops=True)
        case Forbidden():
            return RequestFailure(str(error), after=REFUSED_POLL, refused_by_directory=error.reason in _DIRECTORY)
    return RequestFailure(str(error), after=REFUSED_POLL)


@dataclass(frozen=True)
class Search[T: Identified]:
    """How to find an object. `matches` selects the one to adopt."""

    listing: Listing[T]
    reader: str
    list_all: Callable[[], Awaitable[Iterable[T]]]
    get: Callable[[str], Awaitable[T]]
    matches: Callable[[T], bool]


async def find[StateT: ExternalResourceState[Any, Any], T: Identified](
    ctx: ReconcileContext, state: StateT, search: Search[T]
) -> StateT:
    """Find the object by its recorded ID, or else one to adopt.

    An ID missing from the shared list is fetched directly before it counts as deleted.
    """
    client = state.binding.client
    assert client is not None

    try:
        state = replace(state, lacks=frozenset([item for item in Feature if not await client.supports(item)]))
        items = await search.listing.get(search.reader, search.list_all, ctx.now(), state.resync)
        if state.known_id is not None:
            found = items.get(state.known_id)
            if found is not None:
                return replace(state, found=found)
            try:
                return replace(state, found=_cached(search, await search.get(state.known_id)), fresh=True)
            except NotFound:
                state = replace(state, lost=True)
        return replace(state, found=next((item for item in items.values() if search.matches(item)), None))
    except PocketIDError as error:
        return replace(state, lookup_failure=failure_of(error))


async def refetch[StateT: ExternalResourceState[Any, Any], T: Identified](state: StateT, search: Search[T]) -> StateT:
    """Fetch the object before a write, because the shared list may be stale."""
    if state.found is None or state.fresh:
        return state
    try:
        return replace(state, found=_cached(search, await search.get(state.found.id)), fresh=True)
    except NotFound:
        search.listing.forget(state.found.id)
        return replace(state, found=None, lost=state.known_id is not None)
    except PocketIDError as error:
        return replace(state, lookup_failure=failure_of(error))


def _cached[T: Identified](search: Search[T], item: T) -> T:
    search.listing.note(item)
    return item


@dataclass(frozen=True, slots=True)
class ExternalKind:
    """Describes one type of Pocket-ID object.

    Args:
        noun, reason: its name in messages, and the prefix of its event reasons.
        field: the status field that holds its ID.
        name_attribute, purpose: attributes quoted in events.
        abandoning_policy: the `deletionPolicy` that leaves the object as it is.
    """

    kind: Kind[Any]
    noun: str
    reason: str
    field: str
    listing: Callable[[ServerCache], Listing[Any]]
    name_attribute: str = "name"
    purpose: str = ""
    abandoning_policy: str = "Retain"


def with_recorded_id[StateT: ExternalResourceState[Any, Any]](
    state: StateT, id: str | None, external: ExternalKind
) -> StateT:
    """Use the ID from the status. After a move it belongs to the old instance, so emit an event instead."""
    left = state.binding.previous
    if left is None:
        return replace(state, known_id=id)
    if id is None:
        return state
    stays = f"{external.noun} {id} stays at PocketIDInstance {left.namespace}/{left.name}"
    return replace(state, events=(*state.events, Event("Normal", "LeftBehind", stays)))


def check_ownership[StateT: ExternalResourceState[Any, Any]](
    ctx: ReconcileContext, state: StateT, external: ExternalKind
) -> StateT:
    """Detect an externally deleted object, or a conflicting owner."""
    if state.lookup_failure is not None:
        return state
    if state.lost and state.binding.withdrawn:
        return state  # the object is not recreated
    if state.lost:
        state = replace(state, known_id=None, events=(*state.events, _lost_event(state, external)))
    return state if state.found is None else replace(state, conflict=conflict_message(ctx, state, external))


async def observe_deletion[StateT: ExternalResourceState[Any, Any]](
    ctx: ReconcileContext, state: StateT, search: Search[Any], external: ExternalKind, is_ours: Callable[[StateT], bool]
) -> StateT:
    """Find what a terminating resource must delete.

    With a recorded ID, `conflict` names a waiting successor. Without one, an object is deleted only if it provably
    belongs to this resource; an uncertain match is reported.
    """
    if state.known_id is not None and not other_owners(ctx, state, external, state.known_id):
        waiting = other_owners(ctx, state, replace(external, field=AWAITED), state.known_id)
        return replace(state, conflict=f"{external.kind.kind} {key_of(waiting[0])}") if waiting else state

    if not may_be_unfinished(state):
        return state

    search.listing.expire()
    state = await find(ctx, state, search)
    existing = state.found
    if existing is None:
        return state

    conflict = conflict_message(ctx, state, external)
    if is_ours(state) and not conflict:
        return replace(state, known_id=existing.id, created=True)

    state = replace(state, found=None)
    if conflict or not state.binding.trusted:
        return state

    message = (
        f"{external.noun} {getattr(existing, external.name_attribute)!r} (id {existing.id}) may belong to this"
        " resource, but the status has no id, so it was kept; delete it manually if it is not needed"
    )
    return replace(state, events=(*state.events, Event("Warning", "LeftBehind", message)))


async def observe_release[StateT: ReleasableState[Any, Any]](
    ctx: ReconcileContext, state: StateT, search: Search[Any], external: ExternalKind
) -> StateT:
    """Read the object that a terminating resource releases, once nothing else delays the deletion."""
    is_delayed = bool(state.referring or state.conflict)
    if state.known_id is None or not state.releases or is_delayed or state.binding.retains_objects:
        return state

    handed_over = left_to_successor(ctx, state, external, state.known_id)
    return handed_over or await refetch(await find(ctx, state, search), search)


def left_to_successor[StateT: ExternalResourceState[Any, Any]](
    ctx: ReconcileContext, state: StateT, external: ExternalKind, id: str
) -> StateT | None:
    """Finish a deletion without a change if another resource now owns the object. Otherwise return None."""
    successors = other_owners(ctx, state, external, id)
    if not successors:
        return None
    message = f"{external.noun} {id} belongs to {external.kind.kind} {key_of(successors[0])} and stays in Pocket-ID"
    return replace(state, gone=True, events=(*state.events, Event("Normal", "Retained", message)))


def _lost_event(state: ExternalResourceState[Any, Any], external: ExternalKind) -> Event:
    instance = state.binding.instance
    bound = state.resource.status.instance
    if instance is not None and bound is not None and bound.url not in ("", instance.url):
        message = (
            f"{external.noun} {state.known_id} does not exist at the instance's new address {instance.url}; it remains"
            f" at {bound.url}"
        )
        return Event("Warning", "InstanceMoved", message)
    metrics.EXTERNAL_DELETIONS.labels(external.kind.kind).inc()
    return Event(
        "Warning", "DeletedElsewhere", f"{external.noun} {state.known_id} is gone from Pocket-ID; recreating it"
    )


def ownership_event(external: ExternalKind, item: Any, what: Literal["created", "adopted"]) -> Event:
    metrics.record_operation(external.kind.kind, what)
    purpose = f" for {getattr(item, external.purpose)}" if external.purpose else ""
    text = f"{what} {external.noun} {getattr(item, external.name_attribute)!r}{purpose} (id {item.id})"
    return Event("Normal", f"{external.reason}{what.capitalize()}", text)


def conflict_message(ctx: ReconcileContext, state: ExternalResourceState[Any, Any], external: ExternalKind) -> str:
    """Name the resource that owned the object first. Empty if there is none."""
    meta = state.resource.metadata
    id = state.found.id if state.found else ""
    for other in other_owners(ctx, state, external, id):
        if state.known_id != id or age(other) < (meta.creation_timestamp or "", meta.uid):
            return (
                f"{external.kind.kind} {key_of(other)} already owns it; choose another name, or set deletionPolicy"
                f" {external.abandoning_policy} on one of the two resources and delete that one"
            )
    return ""


def other_owners(
    ctx: ReconcileContext, state: ExternalResourceState[Any, Any], external: ExternalKind, id: str
) -> list[JsonObject]:
    """Return the other non-terminating resources whose status records this ID."""
    instances = ctx.cache.list(INSTANCE.resource)
    instance = bound_instance(state.binding.instance, instances)
    if instance is None:
        return []
    having = (
        item
        for item in ctx.cache.list(external.kind.resource)
        if owns_object(item, external.field, instance, instances, id)
    )
    return [item for item in having if key_of(item) != state.resource.key]


def referring_clients(ctx: ReconcileContext, binding: InstanceBinding, index: str, key: Key) -> tuple[str, ...]:
    """Return the non-terminating clients on the same instance that reference `key`."""
    found = ctx.cache.list(CLIENT.resource, index=index, value=str(key))
    return tuple(
        sorted(str(key_of(item)) for item in found if not is_terminating(item) and applies_to(item, binding.obj))
    )
