"""Find the client's registrations on other instances, and other resources that claim the same client."""

from dataclasses import replace
from functools import partial

from moorage.core.meta import JsonObject, Key, is_terminating, key_of, status_of
from moorage.pocketid.lifecycle.client_factory import build_client, instance_info, server_cache
from moorage.pocketid.lifecycle.credentials import ClientUnavailable
from moorage.pocketid.oidcclient.state import ClientState, Registration
from moorage.pocketid.tenancy.client_conflicts import BY_CLAIM, BY_HOLDER, claims, find_conflict, has_client
from moorage.pocketid.tenancy.namespaces import trusts
from moorage.pocketid.tenancy.selection import bound_instance, is_bound_to
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND
from moorage.runtime.context import ReconcileContext


def with_claims(ctx: ReconcileContext, state: ClientState, obj: JsonObject) -> ClientState:
    """Add the registrations on other instances, and any conflict. Reads only the cache."""
    bound = state.client.status.instance
    if state.instance is not None:
        state = _with_other_registrations(ctx, state, state.instance.key)
    elif state.terminating and bound is not None:
        state = _with_other_registrations(ctx, state, Key(bound.namespace, bound.name))
    return _with_conflict(ctx, state, obj)


def _with_other_registrations(ctx: ReconcileContext, state: ClientState, target: Key) -> ClientState:
    status = state.client.status
    instances = state.binding.instances
    selected = state.binding.obj

    recorded = [(item.instance, item.client_id or "", bool(item.unproven), False) for item in status.moving or ()]
    if status.instance is not None:
        recorded.insert(0, (status.instance, status.client_id or "", bool(status.unproven), True))

    registrations = []
    other_clients = {}
    for bound, id, unproven, home in recorded:
        if is_bound_to(bound, target):
            continue

        obj = bound_instance(bound, instances)
        info = None if obj is None else instance_info(obj)
        if info is not None and bound.url.rstrip("/") not in ("", info.url):
            info = None

        trusted = obj is not None and trusts(obj, state.key.namespace)
        trusted_by_target = selected is not None and trusts(selected, bound.namespace)
        needs_proof = unproven and not trusted and state.client.spec.client_id is not None
        trusts_target = obj is not None and trusts(obj, target.namespace)
        registrations.append(
            Registration(bound, id, info, home, trusted, trusted_by_target, trusts_target, needs_proof)
        )
        if obj is not None and not isinstance(remote := build_client(ctx, obj), ClientUnavailable):
            other_clients[registrations[-1].key] = remote

    return replace(state, registrations=tuple(registrations), other_clients=other_clients)


def _with_conflict(ctx: ReconcileContext, state: ClientState, obj: JsonObject) -> ClientState:
    others = {
        item["metadata"]["uid"]: item
        for claim in claims(obj)
        for item in ctx.cache.list(KIND.resource, index=BY_CLAIM, value=claim)
    }
    conflict = find_conflict(obj, others.values(), state.binding.instances)
    state = replace(state, claimed=partial(_claimant, ctx, state, obj))
    if conflict is None:
        waiting = ctx.cache.list(KIND.resource, index=BY_HOLDER, value=str(state.key))
        return replace(state, conflict=str(min(map(key_of, waiting)))) if waiting else state
    if conflict.first and state.instance is not None:
        server_cache(ctx, state.instance.url).release(state.client.metadata.uid)
    return replace(state, conflict=str(conflict.key), held_back=conflict.first)


def _claimant(ctx: ReconcileContext, state: ClientState, obj: JsonObject, id: str, at: Key | None = None) -> str | None:
    """Return another resource that owns the client, if this one has none. `at` defaults to the selected instance."""
    if state.known_id is not None or state.instance is None:
        return None
    instances = ctx.cache.list(INSTANCE.resource)
    target = next(item for item in instances if key_of(item) == (at or state.instance.key))
    if at is None and (pending_owner := _pending_owner(ctx, state, obj, id)) is not None:
        return pending_owner
    for item in ctx.cache.list(KIND.resource, index=BY_CLAIM, value=f"id:{id}"):
        if item["metadata"]["uid"] != obj["metadata"]["uid"] and has_client(item, target, instances, id):
            return str(key_of(item))
    return None


def _pending_owner(ctx: ReconcileContext, state: ClientState, obj: JsonObject, id: str) -> str | None:
    """Return another resource that claimed the client but has not written its status yet."""
    assert state.instance is not None
    uid, key = server_cache(ctx, state.instance.url).pending_owners.get(id, ("", state.key))
    item = ctx.cache.get(KIND.resource, key)
    if item is None or item["metadata"]["uid"] != uid or uid == obj["metadata"]["uid"] or is_terminating(item):
        return None
    status = status_of(item)
    bound = status.get("instance") or {}
    recorded = (bound.get("namespace"), bound.get("name")) == (state.instance.key.namespace, state.instance.key.name)
    return str(key) if not recorded or status.get("clientID") in (None, id) else None
