"""Resolve the groups that may use a client.

Every group is verified on the server, because Pocket-ID silently drops unknown IDs.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from moorage.core import conditions
from moorage.core.meta import JsonObject, Key, is_terminating, key_of, status_of, text_at
from moorage.core.pause import is_paused
from moorage.pocketid.lifecycle.client_factory import ServerCache
from moorage.pocketid.oidcclient.observe_references import instance_mismatch
from moorage.pocketid.oidcclient.state import ClientState, Fault, Groups
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import NotFound, PocketIDError
from moorage.pocketid.rest.models import Group, nfc
from moorage.pocketid.tenancy.listed_clients import may_mean, may_reach, unresolved_clients
from moorage.pocketid.tenancy.selection import applies_to, bound_key
from moorage.pocketid.types.client_access import GroupRef
from moorage.pocketid.types.oidcclient import GROUP_FINALIZER
from moorage.pocketid.types.usergroup import CLIENT_NOT_FOUND
from moorage.pocketid.types.usergroup import KIND as USER_GROUP
from moorage.runtime.context import ReconcileContext

from .decide_config import OPENING
from .observe import unknown

BY_LISTED: Final = "pocketid-group-by-client"
NOT_FOUND: Final = "UserGroupNotFound"
MAX_AGE_FOR_WRITE: Final = 1.0
"""Seconds. Clients that are edited together share one list request."""
GRACE: Final = 10.0
"""Seconds that a client with `allowAllUsers: true` stays restricted after its last group is removed."""


def listing_groups(ctx: ReconcileContext, state: ClientState) -> Groups:
    """Find the groups that list this client and are allowed to."""
    instance = state.binding.obj
    listing = ctx.cache.list(USER_GROUP.resource, index=BY_LISTED, value=str(state.key))
    found = [item for item in listing if _may_list(item, state, instance)]
    spec = state.client.spec
    closed = spec.says_who_is_admitted and not spec.allow_all_users and not spec.allowed_user_groups
    if found or spec.allowed_user_groups:
        return Groups(listed_by=tuple(sorted(str(key_of(item)) for item in found)), closed=closed)

    if not spec.says_who_is_admitted and _listing_group_vanished(ctx, state, instance):
        return Groups(vanished=True)
    if instance and not state.terminating and (hold := min(_holds(ctx, state, instance), default="")):
        return Groups(hold=hold, closed=closed)
    if spec.says_who_is_admitted:
        return Groups(closed=closed)
    return Groups(revoked=frozenset(state.client.status.allowed_user_group_ids or ()))


def _may_list(group: JsonObject, state: ClientState, instance: JsonObject | None) -> bool:
    """Whether the group is active on this instance, and in the client's namespace or a trusted one."""
    if instance is None or is_terminating(group):
        return False

    # A withdrawal must not take a namespace's own groups away from its clients.
    if state.binding.withdrawn and key_of(group).namespace == state.key.namespace:
        return bound_key(group) == key_of(instance)
    if not applies_to(group, instance):
        return False
    return may_reach(group, state.key, instance)


def _listing_group_vanished(ctx: ReconcileContext, state: ClientState, instance: JsonObject | None) -> bool:
    """Whether a group that listed the client has disappeared.

    Removing the client from a list revokes the group's access. A group that is retained or moved keeps it.
    """
    status = state.client.status
    if status.groups_vanished or GROUP_FINALIZER not in state.client.metadata.finalizers:
        return bool(status.groups_vanished)
    staying = (item for item in ctx.cache.list(USER_GROUP.resource) if _may_list(item, state, instance))
    known = {status_of(item).get("groupID") for item in staying}
    recorded = status.allowed_user_group_ids
    return not recorded or not known.issuperset(recorded)


def _holds(ctx: ReconcileContext, state: ClientState, instance: JsonObject) -> Iterator[str]:
    """Yield the reasons to leave a client as it is after it has lost its last group.

    Any unresolved entry of that group may stand for the client. Another group's entry must resemble its name, or one
    mistake would affect every client.
    """
    recorded = state.client.status.allowed_user_group_ids or ()
    was_listed = GROUP_FINALIZER in state.client.metadata.finalizers
    if not recorded and not was_listed:
        return

    for group in ctx.cache.list(USER_GROUP.resource):
        if not _may_list(group, state, instance):
            continue

        name = f"{USER_GROUP.kind} {key_of(group)}"
        is_former = was_listed and text_at(group, "status", "groupID") in recorded
        if is_former and is_paused(group):
            yield f"{name} is paused; resume it"

        for entry in unresolved_clients(group, instance, ctx.cache):
            if is_former or may_mean(entry.key, state.key):
                yield f"spec.allowedOIDCClients of {name} has {entry.key}, which {entry.why}; correct or remove it"


async def groups_of(ctx: ReconcileContext, state: ClientState, cache: ServerCache, *, fresh: bool = False) -> Groups:
    """Resolve the groups that the client references or that list it.

    Pass `fresh` before a write, because a group may have been recreated under the same name.
    """
    refs = state.client.spec.allowed_user_groups or ()
    listing = state.groups.listed_by
    if not refs and not listing:
        return replace(state.groups, opens_in=wait) if (wait := _opens_in(state, cache)) else state.groups
    assert state.remote is not None
    cache.restricted[state.client.metadata.uid] = None
    references = {name: state.last_resolved(name) for name in (_reference_name(ref, state) for ref in refs)}

    age = MAX_AGE_FOR_WRITE if fresh else state.settings.resync
    try:
        known = await cache.groups.get(state.remote.reader, state.remote.list_user_groups, state.now, age)
        groups = _GroupLookup(state.remote, dict(known), cache)
        referenced = [await _referenced_group_id(ctx, state, ref, groups) for ref in refs]
        listing_ids = [(name, await _listing_group_id(ctx, state, name, groups)) for name in listing]
    except PocketIDError as error:
        lookup = replace(unknown(error), message=f"groups cannot be looked up: {error}")
        return replace(state.groups, faults=(Fault("ReconcileError", lookup.message, lookup),), references=references)

    for ref, result in zip(refs, referenced, strict=True):
        if isinstance(result, str):
            references[_reference_name(ref, state)] = result

    ids = {item for item in referenced if isinstance(item, str)} | {id for _, id in listing_ids if id}
    return replace(
        state.groups,
        ids=tuple(sorted(ids)),
        faults=tuple(item for item in referenced if isinstance(item, Fault)),
        unready=tuple(_unready(ctx, state)),
        pending=tuple(name for name, id in listing_ids if not id),
        references=references,
    )


def _reference_name(ref: GroupRef, state: ClientState) -> str:
    if ref.group_id is not None:
        return f"groupID {ref.group_id}"
    if ref.group_name is not None:
        return f"groupName {ref.group_name}"
    return f"{USER_GROUP.kind} {_key(ref, state)}"


def _opens_in(state: ClientState, cache: ServerCache) -> float:
    """Return the remaining grace period, counted from when this process first saw the groups removed."""
    uid = state.client.metadata.uid
    if not state.client.spec.allow_all_users:
        cache.restricted.pop(uid, None)
        return 0.0
    if state.groups.hold:
        cache.restricted[uid] = None
        return 0.0

    was_opening = any(item.reason == OPENING for item in state.client.status.conditions)
    if was_opening:
        cache.restricted.setdefault(uid, None)  # a restart must not cut the period short
    if uid not in cache.restricted:
        return 0.0
    since = cache.restricted[uid] = cache.restricted[uid] or state.now
    passed = (state.now - since).total_seconds()
    if 0 <= passed < GRACE:
        return GRACE - passed
    if not was_opening:  # otherwise a failed write would start the period again
        del cache.restricted[uid]
    return 0.0


def _unready(ctx: ReconcileContext, state: ClientState) -> Iterator[Fault]:
    """Report groups that are not Ready. They still restrict the client, or one unknown member would open it."""
    for ref in state.client.spec.allowed_user_groups or ():
        group = ctx.cache.get(USER_GROUP.resource, _key(ref, state))
        if group is None or conditions.is_ready(group):
            continue
        if conditions.ready_reason(group) != CLIENT_NOT_FOUND:  # that concerns another client
            yield _not_ready(key_of(group))


def _key(ref: GroupRef, state: ClientState) -> Key:
    return Key(ref.namespace or state.key.namespace, ref.name or "")


def _not_ready(group: Key) -> Fault:
    return Fault("ReconcileError", f"PocketIDUserGroup {group} is not ready")


class _GroupLookup:
    """Looks up groups in the shared list, and asks the server on a miss."""

    def __init__(self, remote: PocketID, known: dict[str, Group], cache: ServerCache) -> None:
        self._remote = remote
        self._known = known
        self._cache = cache

    async def has(self, id: str) -> bool:
        if id not in self._known:
            try:
                group = await self._remote.get_user_group(id)
            except NotFound:
                return False
            self._known[id] = group
            self._cache.groups.note(group)
        return True

    async def named(self, name: str) -> str | None:
        desired = nfc(name)
        found = next((item for item in self._known.values() if nfc(item.name) == desired), None)
        found = found or await self._remote.find_user_group_named(name)
        return None if found is None else found.id


async def _referenced_group_id(
    ctx: ReconcileContext, state: ClientState, ref: GroupRef, groups: _GroupLookup
) -> str | Fault:
    if ref.group_id is not None:
        if await groups.has(ref.group_id):
            return ref.group_id
        return Fault(NOT_FOUND, f"Pocket-ID has no group with the id {ref.group_id}")
    if ref.group_name is not None:
        id = await groups.named(ref.group_name)
        return id or Fault(NOT_FOUND, f"Pocket-ID has no group with the name {ref.group_name!r}")
    return await _declared_group(ctx, state, _key(ref, state), groups)


async def _declared_group(ctx: ReconcileContext, state: ClientState, key: Key, groups: _GroupLookup) -> str | Fault:
    group = ctx.cache.get(USER_GROUP.resource, key)
    if group is None:
        return Fault(NOT_FOUND, f"PocketIDUserGroup {key} {ctx.cache.absence(USER_GROUP.resource, key)}")
    if (reason := instance_mismatch(group, state.instance)) is not None:
        return Fault("ReconcileError", f"PocketIDUserGroup {key} {reason}")
    if not (id := status_of(group).get("groupID")):
        return _not_ready(key)
    if not await groups.has(id):
        return Fault(NOT_FOUND, f"the group of PocketIDUserGroup {key} is gone from Pocket-ID")
    return str(id)


async def _listing_group_id(ctx: ReconcileContext, state: ClientState, name: str, groups: _GroupLookup) -> str:
    """Return the ID of a group that lists the client, as soon as it exists on the server, even if it is not Ready."""
    namespace, _, plain = name.partition("/")
    group = ctx.cache.get(USER_GROUP.resource, Key(namespace, plain))
    if group is None or instance_mismatch(group, state.instance) is not None:
        return ""
    id = status_of(group).get("groupID") or ""
    return id if id and await groups.has(id) else ""
