"""Apply the plans shared by users, groups and APIs.

Creating, adopting and deleting take a lock and recheck ownership, since reconciles run concurrently (ADR 0019).
"""

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any

from moorage.core.meta import JsonObject, with_finalizer
from moorage.kube.errors import Conflict
from moorage.pocketid import metrics
from moorage.pocketid.rest.errors import PocketIDError
from moorage.pocketid.rest.listings import Identified, Listing
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event
from moorage.schema.kind import Kind

from .client_factory import server_cache
from .observe import ExternalKind, conflict_message, failure_of, left_to_successor, ownership_event
from .removal import Remover
from .state import ExternalResourceState, PatchStatus, SetFinalizer, TakeOwnership


async def perform[StateT: ExternalResourceState[Any, Any]](
    ctx: ReconcileContext,
    external: ExternalKind,
    state: StateT,
    plan: Any,
    act: Callable[[ReconcileContext, Any, Any], Awaitable[Any]],
) -> StateT:
    """Apply a shared plan, or delegate to `act`. Pocket-ID errors are recorded against the plan."""
    match plan:
        case TakeOwnership(id):
            async with _ownership_lock(ctx, external, state, id):
                return await _claim(ctx, external, state, plan)
        case PatchStatus():
            return await _patch_status(ctx, external.kind, state, dict(plan.fields))
        case SetFinalizer(finalizer, on):
            meta = state.resource.metadata
            kind = external.kind
            desired = with_finalizer(meta.finalizers, finalizer, present=on)
            stored = await ctx.patch_finalizers(kind.resource, state.resource.key, desired, meta.resource_version)
            return replace(state, resource=kind.parse(stored))
    ctx.wrote()
    try:
        done: StateT = await act(ctx, state, plan)
    except PocketIDError as error:
        return replace(state, failed=(*state.failed, (plan, failure_of(error))))
    return replace(done, tried=(*done.tried, plan))


async def create_object[StateT: ExternalResourceState[Any, Any], T: Identified](
    ctx: ReconcileContext, external: ExternalKind, state: StateT, create: Callable[[], Awaitable[tuple[T, bool]]]
) -> StateT:
    """Create the object and keep the lock until `TakeOwnership`, so that its creator gets it.

    Args:
        create: returns the object and whether this resource created it.
    """
    await ctx.locks.acquire((external.kind.resource, _url(state)))
    item, created = await create()
    _listing(ctx, external, state).note(item)
    events = [ownership_event(external, item, "created")] if created else []
    return replace(state.with_found(item, *events), known_id=None, created=created)


async def _claim[StateT: ExternalResourceState[Any, Any]](
    ctx: ReconcileContext, external: ExternalKind, state: StateT, plan: TakeOwnership
) -> StateT:
    """Record ownership, unless another reconcile deleted or claimed the object since it was found."""
    if not state.created and not _listing(ctx, external, state).matching(lambda item: item.id == plan.id):
        return replace(state, found=None)
    if conflict := conflict_message(ctx, state, external):
        return replace(state, conflict=conflict)
    state = await _with_id(ctx, external, state, plan)
    events = [] if state.created else [ownership_event(external, state.found, "adopted")]
    return replace(state, known_id=plan.id, events=(*state.events, *events))


async def _with_id[StateT: ExternalResourceState[Any, Any]](
    ctx: ReconcileContext, external: ExternalKind, state: StateT, plan: TakeOwnership
) -> StateT:
    """Write the ID to the status. After a create, retry on conflict, because it may be the only proof of ownership."""
    status = {external.field: plan.id, **dict(plan.further_fields)}
    try:
        return await _patch_status(ctx, external.kind, state, status)
    except Conflict:
        live = await ctx.refresh(external.kind.resource, state.resource.key)
        if not state.created or live is None or live["metadata"]["uid"] != state.resource.metadata.uid:
            raise
    await _patch_status(ctx, external.kind, replace(state, resource=external.kind.parse(live)), status)
    return state


def record_update[StateT: ExternalResourceState[Any, Any], T: Identified](
    external: ExternalKind, state: StateT, listing: Listing[T], item: T, what: str
) -> StateT:
    listing.note(item)
    metrics.record_operation(external.kind.kind, "updated")
    return state.with_found(item, Event("Normal", f"{external.reason}Updated", f"{what} (id {item.id})"))


async def delete_object[StateT: ExternalResourceState[Any, Any]](
    ctx: ReconcileContext, external: ExternalKind, state: StateT, id: str, remover: Remover
) -> StateT:
    """Delete the object, unless another resource now owns it."""
    async with _ownership_lock(ctx, external, state, id):
        if handed_over := left_to_successor(ctx, state, external, id):
            return handed_over
        try:
            if not await remover.remove(id):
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
    """Lock the server and then the ID, because one server may have two addresses."""
    try:
        await ctx.locks.acquire((external.kind.resource, _url(state)))
        await ctx.locks.acquire((external.kind.resource, "id", id))
        yield
    finally:
        ctx.locks.release_all()


def _url(state: ExternalResourceState[Any, Any]) -> str:
    assert state.binding.client is not None, "decide plans nothing without a client"
    return state.binding.client.url


def _listing(ctx: ReconcileContext, external: ExternalKind, state: ExternalResourceState[Any, Any]) -> Listing[Any]:
    return external.listing(server_cache(ctx, _url(state)))


async def _patch_status[StateT: ExternalResourceState[Any, Any]](
    ctx: ReconcileContext, kind: Kind[Any], state: StateT, status: JsonObject
) -> StateT:
    """Patch with a resourceVersion, so that a concurrent write restarts the reconcile."""
    patch = {"status": status, "metadata": {"resourceVersion": state.resource.metadata.resource_version}}
    stored = await ctx.patch(kind.resource, state.resource.key, patch, subresource="status")
    return replace(state, resource=kind.parse(stored))
