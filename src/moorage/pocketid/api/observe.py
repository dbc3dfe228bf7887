"""Observe an API. In steady state this uses the shared list, plus one request if it has a namespace allowlist."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final

from moorage.core.meta import JsonObject, Key, is_terminating, key_of, status_of
from moorage.core.outcome import Outcome
from moorage.pocketid import metrics
from moorage.pocketid.lifecycle.binding import bind_instance
from moorage.pocketid.lifecycle.client_factory import server_cache
from moorage.pocketid.lifecycle.observe import (
    ExternalKind,
    Search,
    check_ownership,
    failure_of,
    find,
    observe_deletion,
    observe_release,
    referring_clients,
    refetch,
    with_recorded_id,
)
from moorage.pocketid.migrations import namespaces_to_record
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import NotFound, PocketIDError
from moorage.pocketid.rest.models import Api, Holder, audience, nfc
from moorage.pocketid.settings import settings
from moorage.pocketid.tenancy.client_conflicts import BY_CLAIM, has_client
from moorage.pocketid.tenancy.namespaces import admits, unlisted_warning
from moorage.pocketid.tenancy.selection import applies_to, bound_instance
from moorage.pocketid.types.api import KIND, PocketIDAPI
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.references import ALL_NAMESPACES
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Finalized

from .decide import OWNERSHIP, decide
from .state import ApiState
from .token_exchange import with_exchange_client

BY_NAMED_API: Final = "pocketid-client-by-named-api"
EXTERNAL_KIND: Final = ExternalKind(KIND, "API", "API", "apiID", lambda lists: lists.apis, purpose="resource")


async def observe(ctx: ReconcileContext, key: Key) -> ApiState | None:
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        metrics.forget(KIND.kind, key)
        return None

    api = KIND.parse(obj)
    binding = bind_instance(ctx, api)
    naming = referring_clients(ctx, binding, BY_NAMED_API, key)
    inherited = namespaces_to_record(obj, lambda: _namespaces_with_grants(ctx, api))
    admitted = tuple(name for name in naming if _is_admitted(obj, name.partition("/")[0], inherited))
    state = ApiState(api, binding, settings().resync, referring=admitted, inherited_namespaces=tuple(inherited))
    state = replace(state, namespace_warning=unlisted_warning(obj, inherited))
    state = replace(state, expects_late_request=ctx.late_requests.may_arrive(KIND.resource, key))
    state = with_recorded_id(state, api.status.api_id, EXTERNAL_KIND)

    if binding.client is None or not binding.ready:
        return state

    search = _search(ctx, state, binding.client)
    if api.metadata.deletion_timestamp:
        state = await observe_deletion(ctx, state, search, EXTERNAL_KIND, OWNERSHIP.is_marked)
        return await observe_release(ctx, state, search, EXTERNAL_KIND)
    return await _observe_server(ctx, state, binding.client, search)


def _namespaces_with_grants(ctx: ReconcileContext, api: PocketIDAPI) -> Iterator[str]:
    for client in ctx.cache.list(CLIENT.resource, index=BY_NAMED_API, value=str(api.key)):
        if api.status.api_id in (status_of(client).get("managedAPIs") or ()):
            yield key_of(client).namespace


def _is_admitted(api: JsonObject, namespace: str, inherited: list[str]) -> bool:
    return admits(api, namespace, is_in_use=namespace in inherited)


def _search(ctx: ReconcileContext, state: ApiState, client: PocketID) -> Search[Api]:
    return Search(
        server_cache(ctx, client.url).apis,
        client.reader,
        client.list_apis,
        client.get_api,
        lambda api: audience(api.resource) == state.audience,
    )


async def _observe_server(ctx: ReconcileContext, state: ApiState, client: PocketID, search: Search[Api]) -> ApiState:
    state = await find(ctx, state, search)
    if OWNERSHIP.denial_reason(state):
        return state
    state = await _with_disallowed(ctx, check_ownership(ctx, state, EXTERNAL_KIND), client)
    state = await with_exchange_client(ctx, state, client)
    if isinstance(decide(state), Outcome | Finalized):
        return state
    return await refetch(state, search)


async def _with_disallowed(ctx: ReconcileContext, state: ApiState, client: PocketID) -> ApiState:
    """Find the grants to revoke, unless the instance is annotated to leave its objects alone."""
    allowed = state.resource.spec.allowed_namespaces
    has_allowlist = allowed is not None and ALL_NAMESPACES not in allowed
    if state.found is None or state.conflict or state.binding.retains_objects or not has_allowlist:
        return state
    try:
        holders = await client.list_api_holders(state.found.id)
    except NotFound:
        return state
    except PocketIDError as error:
        return replace(state, lookup_failure=failure_of(error))
    return replace(state, disallowed=_disallowed_clients(ctx, state, holders))


def _disallowed_clients(ctx: ReconcileContext, state: ApiState, holders: tuple[Holder, ...]) -> tuple[Holder, ...]:
    instances = ctx.cache.list(INSTANCE.resource)
    api = ctx.cache.get(KIND.resource, state.resource.key)
    instance = bound_instance(state.binding.instance, instances)
    if api is None or instance is None:
        return ()
    claimed = ClientClaims(
        lambda claim: ctx.cache.list(CLIENT.resource, index=BY_CLAIM, value=claim), instance, instances
    )
    return tuple(item for item in holders if is_disallowed(api, item, claimed))


@dataclass(frozen=True, slots=True)
class ClientClaims:
    """Client ownership on one instance. `by` returns the resources that claim an `id:...` or `name:...` key."""

    by: Callable[[str], Sequence[JsonObject]]
    instance: JsonObject
    instances: Sequence[JsonObject]


def is_disallowed(api: JsonObject, holder: Holder, claimed: ClientClaims) -> bool:
    """Whether no resource in an allowed namespace owns the client.

    An unowned client counts as allowed if such a resource may be creating it: grants are written before the status.
    """
    known = [item for item in claimed.by(f"id:{holder.id}") if not is_terminating(item)]
    having = [item for item in known if has_client(item, claimed.instance, claimed.instances, holder.id)]
    if having:
        return not any(admits(api, item["metadata"]["namespace"]) for item in having)
    coming = [*known, *claimed.by(f"name:{nfc(holder.name)}")]
    return not any(admits(api, item["metadata"]["namespace"]) and _may_be_creating(item, claimed) for item in coming)


def _may_be_creating(client: JsonObject, claimed: ClientClaims) -> bool:
    return (
        not is_terminating(client)
        and applies_to(client, claimed.instance)
        and not has_client(client, claimed.instance, claimed.instances)
    )
