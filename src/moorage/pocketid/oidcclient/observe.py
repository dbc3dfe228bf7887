"""Observe a client, first in Kubernetes and then in Pocket-ID.

In steady state, Pocket-ID is asked only for details that the shared list omits.
"""

from dataclasses import replace

from moorage.core.meta import Key
from moorage.pocketid.lifecycle.binding import bind_instance
from moorage.pocketid.lifecycle.client_factory import ServerCache, server_cache
from moorage.pocketid.metrics import EXTERNAL_DELETIONS
from moorage.pocketid.migrations import was_opened_by_empty_list
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.models import Client
from moorage.pocketid.settings import settings
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND
from moorage.runtime.context import ReconcileContext
from moorage.runtime.rules import Unknown

from . import metrics
from .credentials.observe import with_secrets
from .features.observe import with_features
from .observe_references import credentials_secrets, with_references
from .registration.authorization import denial_reason, was_replaced
from .registration.observe import find_client
from .registration.observe_claims import with_claims
from .registration.observe_groups import groups_of, listing_groups
from .sizes import excess
from .state import ClientState


async def observe(ctx: ReconcileContext, key: Key) -> ClientState | None:
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        metrics.forget(key)
        return None

    client = KIND.parse(obj)
    binding = bind_instance(ctx, client)
    instance = binding.info
    remote = binding.client
    now = ctx.now()

    unsupported = {}
    if instance is not None and instance.ready:
        unsupported = server_cache(ctx, instance.url).unsupported_features(instance.version, now)

    state = ClientState(
        client,
        settings(),
        now,
        binding,
        unsupported=unsupported,
        annotations=client.metadata.annotations,
        expects_late_request=ctx.late_requests.may_arrive(KIND.resource, key),
    )
    state = with_claims(ctx, state, obj)
    state = replace(state, groups=listing_groups(ctx, state))

    if state.terminating:
        return replace(state, credentials=credentials_secrets(ctx, client))
    if state.held_back or remote is None or instance is None or not instance.ready:
        return state
    if client.spec.is_path_traversal or excess(client.spec):
        return state

    state = await with_references(ctx, state)
    observed = await _observe_server(ctx, state, remote)
    if binding.withdrawn and not _manages_recorded_client(observed):
        return state  # a withdrawn namespace neither creates nor adopts a client
    return observed


def _manages_recorded_client(state: ClientState) -> bool:
    found = state.found
    return found is not None and found.id == state.known_id and not state.held_back and not denial_reason(state)


async def _observe_server(ctx: ReconcileContext, state: ClientState, remote: PocketID) -> ClientState:
    cache = server_cache(ctx, remote.url)
    state = replace(
        state,
        refused_logos=frozenset(url for url, until in cache.refused.items() if until > state.now),
        groups=await groups_of(ctx, state, cache),
    )

    lookup = await find_client(state, remote, cache)
    state = replace(state, lookup=lookup, list_age=cache.clients.age(remote.reader, state.now))
    if isinstance(lookup, Unknown) and lookup.after is None and state.instance is not None:
        # The instance polls an unreachable server for all clients. Its recovery enqueues them again.
        ctx.enqueue(INSTANCE.resource, state.instance.key)

    if (found := state.found) is None:
        return state
    if (owner := state.claimed(found.id)) is not None:
        return replace(state, conflict=owner, held_back=True)

    if was_replaced(state):
        if not state.is_unproven:
            EXTERNAL_DELETIONS.labels(KIND.kind).inc()
        state = replace(state, replaced=True)
    if denial_reason(state):
        return state

    _reserve_until_recorded(state, found, cache)
    if state.groups.closed and _stays_open(state, found):
        state = replace(state, groups=replace(state.groups, closed=False, left_open=True))
    if state.groups.desired_for(found) not in (None, found.group_ids):
        state = replace(state, groups=await groups_of(ctx, state, cache, fresh=True))  # a write follows

    state = await with_features(ctx, state, remote, cache)
    if pushed := cache.pushed.get(state.client.metadata.uid):
        state = replace(state, last_pushed=pushed)
    return with_secrets(state, found, cache.clock(remote, state.now))


def _stays_open(state: ClientState, found: Client) -> bool:
    """Whether `allowedUserGroups: []` opened this client under an earlier release, and still is all that it says."""
    is_open = not found.is_group_restricted and not state.groups.listed_by
    return is_open and state.is_recorded and was_opened_by_empty_list(state.client)


def _reserve_until_recorded(state: ClientState, found: Client, cache: ServerCache) -> None:
    """Keep other resources from adopting the client until its ID is in this one's status."""
    uid = state.client.metadata.uid
    if state.known_id == found.id:
        cache.release(uid)
    else:
        cache.reserve(found.id, uid, state.key)
