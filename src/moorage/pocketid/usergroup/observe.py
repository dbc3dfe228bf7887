"""Observe a group. In steady state this uses the shared list, plus one request if it declares members or notes."""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from moorage.core.meta import JsonObject, Key, text_at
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
from moorage.pocketid.lifecycle.state import PatchStatus, key_in
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import NotFound, PocketIDError
from moorage.pocketid.rest.models import Group, User, nfc
from moorage.pocketid.settings import settings
from moorage.pocketid.tenancy.listed_clients import listed_clients, unresolved_clients
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.user import KIND as USER
from moorage.pocketid.types.usergroup import KIND
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Finalized

from .decide import OWNERSHIP, decide
from .state import GroupState

BY_NAMED_GROUP: Final = "pocketid-client-by-named-group"
EXTERNAL_KIND: Final = ExternalKind(KIND, "group", "Group", "groupID", lambda lists: lists.groups)


async def observe(ctx: ReconcileContext, key: Key) -> GroupState | None:
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        metrics.forget(KIND.kind, key)
        return None
    group = KIND.parse(obj)
    binding = bind_instance(ctx, group)
    state = GroupState(
        group, binding, settings().resync, referring=referring_clients(ctx, binding, BY_NAMED_GROUP, key)
    )
    state = replace(state, expects_late_request=ctx.late_requests.may_arrive(KIND.resource, key))
    state = with_recorded_id(state, group.status.group_id, EXTERNAL_KIND)
    if binding.client is None or not binding.ready:
        return state
    search = _search(ctx, state, binding.client)
    if group.metadata.deletion_timestamp:
        state = await observe_deletion(ctx, state, search, EXTERNAL_KIND, OWNERSHIP.is_marked)
        return await observe_release(ctx, state, search, EXTERNAL_KIND)
    return await _observe_server(ctx, _with_clients(ctx, state, obj), binding.client, search)


def _search(ctx: ReconcileContext, state: GroupState, client: PocketID) -> Search[Group]:
    cache = server_cache(ctx, client.url)
    return Search(
        cache.groups,
        client.reader,
        client.list_user_groups,
        client.get_user_group,
        lambda group: nfc(group.name) == state.name,
    )


async def _observe_server(
    ctx: ReconcileContext, state: GroupState, client: PocketID, search: Search[Group]
) -> GroupState:
    state = await find(ctx, state, search)
    if OWNERSHIP.denial_reason(state):
        return state
    state = check_ownership(ctx, state, EXTERNAL_KIND)
    if state.lookup_failure is None and state.resource.spec.users is not None:
        state = _with_inherited(ctx, await _with_members(ctx, state, client))
    if _needs_refetch(state):
        state = await refetch(state, search)
    return await _without_barred_members(ctx, state, client)


async def _without_barred_members(ctx: ReconcileContext, state: GroupState, client: PocketID) -> GroupState:
    """Keep an untrusted namespace from adding an administrator to a group of a client with the built-in API.

    That client could then act with the administrator's rights. The server allows it, because it trusts Moorage's key.
    """
    group = state.found
    if state.binding.trusted or group is None or not group.client_ids:
        return state

    joining = state.members - (group.users or frozenset())
    if not joining:
        return state

    admins = server_cache(ctx, client.url).users.matching(lambda user: user.is_admin and user.id in joining)
    barred = frozenset(user.id for user in admins)
    try:
        for id in sorted(group.client_ids) if barred else ():
            if await client.may_use_built_in_api(id):
                return replace(state, members=state.members - barred, barred=barred)
    except PocketIDError as error:
        return replace(state, lookup_failure=failure_of(error))
    return state


def _with_inherited(ctx: ReconcileContext, state: GroupState) -> GroupState:
    """Inherit members that the previous owner added, or they could never be removed after a resource is renamed."""
    if state.found is None or state.owned is not None:
        return state
    recorded = (item.get("status") or {} for item in ctx.cache.list(KIND.resource))
    added = {
        id for status in recorded if status.get("groupID") == state.found.id for id in status.get("managedUserIDs", ())
    }
    return replace(state, inherited=state.members & added)


def _needs_refetch(state: GroupState) -> bool:
    if state.members or state.missing or state.managed_members or state.known_id is None:
        return True
    if state.notes is not None:
        return True  # the list lacks them
    result = decide(state)
    return not isinstance(result, Outcome | Finalized | PatchStatus)


def _with_clients(ctx: ReconcileContext, state: GroupState, group: JsonObject) -> GroupState:
    assert state.binding.obj is not None
    unresolved = tuple(unresolved_clients(group, state.binding.obj, ctx.cache))

    resolved = set(listed_clients(group)).difference(entry.key for entry in unresolved)
    ids = {text_at(ctx.cache.get(CLIENT.resource, key), "status", "clientID") for key in resolved}
    return replace(state, clients=tuple(sorted(filter(None, ids))), unresolved_clients=unresolved)


async def _with_members(ctx: ReconcileContext, state: GroupState, client: PocketID) -> GroupState:
    declared = state.resource.spec.users
    assert declared is not None

    found: set[str] = set()
    missing: list[str] = []
    try:
        listing = server_cache(ctx, client.url).users
        users = await listing.get(client.reader, partial(client.list_users, with_groups=False), ctx.now(), state.resync)
        for name in declared.usernames or ():
            user = next(iter(listing.named(name.casefold())), None) or await _named(ctx, client, name)
            if user is None:
                missing.append(f"Pocket-ID has no user named {name!r}")
            else:
                found.add(user.id)

        ids, without = _referred(ctx, state)
        missing += without
        for id in (*(declared.user_ids or ()), *ids):
            if await _exists(ctx, client, users, id):
                found.add(id)
            else:
                missing.append(f"Pocket-ID has no user with id {id}")
    except PocketIDError as error:
        return replace(state, lookup_failure=failure_of(error))

    return replace(state, members=frozenset(found), missing=tuple(missing), unresolved_refs=bool(without))


async def _named(ctx: ReconcileContext, client: PocketID, name: str) -> User | None:
    user = await client.find_user_named(name)
    if user is not None:
        server_cache(ctx, client.url).users.note(user)
    return user


async def _exists(ctx: ReconcileContext, client: PocketID, users: Mapping[str, User], id: str) -> bool:
    if id in users:
        return True
    try:
        server_cache(ctx, client.url).users.note(await client.get_user(id))
    except NotFound:
        return False
    return True


def _referred(ctx: ReconcileContext, state: GroupState) -> tuple[list[str], list[str]]:
    """Resolve `userRefs` to IDs and error messages."""
    ids = []
    wrong = []
    binding = state.binding.instance
    declared = state.resource.spec.users

    for ref in (declared.user_refs if declared else None) or ():
        key = key_in(ref, state.resource.metadata.namespace)
        obj = ctx.cache.get(USER.resource, key)
        status = (obj or {}).get("status") or {}
        where = status.get("instance") or {}

        if obj is None:
            wrong.append(f"PocketIDUser {key} {ctx.cache.absence(USER.resource, key)}")
        elif not status.get("userID"):
            wrong.append(f"PocketIDUser {key} is not in Pocket-ID yet")
        elif binding is not None and (where.get("namespace"), where.get("name")) != (binding.namespace, binding.name):
            wrong.append(f"PocketIDUser {key} belongs to another PocketIDInstance")
        else:
            ids.append(status["userID"])

    return ids, wrong
