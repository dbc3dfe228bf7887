"""Resolve the groups, APIs and public keys that a client references.

Every group is verified on the server, because Pocket-ID silently drops unknown IDs.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Final

from moorage.core import conditions
from moorage.core.meta import JsonObject, Key, is_terminating, key_of
from moorage.core.secret_data import decode_value
from moorage.kube.errors import NotFound as NoObject
from moorage.kube.resources import CONFIG_MAPS, SECRETS
from moorage.pocketid.lifecycle.client_factory import InstanceInfo, ServerCache
from moorage.pocketid.rest.client import Access, Group, NotFound, PocketID, PocketIDError, nfc
from moorage.pocketid.tenancy.selection import admits, applies_to, trusts
from moorage.pocketid.types.api import KIND as API
from moorage.pocketid.types.client_access import ApiAccess, GroupRef
from moorage.pocketid.types.oidcclient import GROUP_FINALIZER, PocketIDOIDCClient
from moorage.pocketid.types.usergroup import KIND as USER_GROUP
from moorage.runtime.context import ReconcileContext

from .registration.identities import resolved, source_of
from .registration.observe import unknown
from .state import Apis, ClientState, DesiredGrant, Fault, Groups

BY_LISTED: Final = "pocketid-group-by-client"
NOT_FOUND: Final = "UserGroupNotFound"
MAX_AGE_FOR_WRITE: Final = 1.0
"""Seconds. Clients that are edited together share one list request."""
GRACE: Final = 10.0
"""Seconds that a client stays restricted after its last group is removed."""


def listing_groups(ctx: ReconcileContext, state: ClientState) -> Groups:
    """Find the groups that list this client and are allowed to."""
    here = state.binding.obj
    listing = ctx.cache.list(USER_GROUP.resource, index=BY_LISTED, value=str(state.key))
    found = [item for item in listing if _may_list(item, state, here)]
    vanished = not found and state.client.spec.allowed_user_groups is None and _are_gone(ctx, state, here)
    return Groups(listed_by=tuple(sorted(str(key_of(item)) for item in found)), vanished=vanished)


def _may_list(group: JsonObject, state: ClientState, here: JsonObject | None) -> bool:
    """Whether the group is active on this instance, and in the client's namespace or a trusted one."""
    if here is None or is_terminating(group) or not applies_to(group, here):
        return False
    namespace = group["metadata"]["namespace"]
    return bool(namespace == state.key.namespace or trusts(here, namespace))


def _are_gone(ctx: ReconcileContext, state: ClientState, here: JsonObject | None) -> bool:
    """Whether a group that listed the client has disappeared.

    Removing the client from a list opens it to all users. Deleting, moving or disallowing the group must not.
    """
    status = state.client.status
    if status.groups_vanished or GROUP_FINALIZER not in state.client.metadata.finalizers:
        return bool(status.groups_vanished)
    staying = (item for item in ctx.cache.list(USER_GROUP.resource) if _may_list(item, state, here))
    known = {(item.get("status") or {}).get("groupID") for item in staying}
    recorded = status.allowed_user_group_ids
    return not recorded or not known.issuperset(recorded)


async def groups_of(ctx: ReconcileContext, state: ClientState, cache: ServerCache, *, fresh: bool = False) -> Groups:
    """Resolve the groups that the client references or that list it.

    Pass `fresh` before a write, because a group may have been recreated under the same name.
    """
    refs, listing = state.client.spec.allowed_user_groups or (), state.groups.listed_by
    if not refs and not listing:
        return replace(state.groups, opens_in=wait) if (wait := _opens_in(state, cache)) else state.groups
    assert state.remote is not None
    cache.restricted[state.client.metadata.uid] = None
    age = MAX_AGE_FOR_WRITE if fresh else state.settings.resync
    try:
        known = await cache.groups.get(state.remote.reader, state.remote.list_user_groups, state.now, age)
        search = _Search(state.remote, dict(known), cache)
        direct = [await _direct(ctx, state, ref, search) for ref in refs]
        reverse = [(name, await _reverse(ctx, state, name, search)) for name in listing]
    except PocketIDError as error:
        lookup = replace(unknown(error), message=f"groups cannot be looked up: {error}")
        return replace(state.groups, faults=(Fault("ReconcileError", lookup.message, lookup),))
    ids = {item for item in direct if isinstance(item, str)} | {id for _, id in reverse if id}
    return replace(
        state.groups,
        ids=tuple(sorted(ids)),
        faults=tuple(item for item in direct if isinstance(item, Fault)),
        unready=tuple(_unready(ctx, state)),
        pending=tuple(name for name, id in reverse if not id),
    )


def _opens_in(state: ClientState, cache: ServerCache) -> float:
    """Return the remaining grace period, counted from when this process first saw the groups removed."""
    uid = state.client.metadata.uid
    if uid not in cache.restricted:
        return 0.0
    since = cache.restricted[uid] = cache.restricted[uid] or state.now
    passed = (state.now - since).total_seconds()
    if 0 <= passed < GRACE and not state.groups.vanished:
        return GRACE - passed
    del cache.restricted[uid]
    return 0.0


def _unready(ctx: ReconcileContext, state: ClientState) -> Iterator[Fault]:
    """Report groups that are not Ready. They still restrict the client, or one unknown member would open it."""
    for ref in state.client.spec.allowed_user_groups or ():
        group = ctx.cache.get(USER_GROUP.resource, _key(ref, state))
        if group is not None and not conditions.is_ready(group):
            yield _not_ready(key_of(group))


def _key(ref: GroupRef, state: ClientState) -> Key:
    return Key(ref.namespace or state.key.namespace, ref.name or "")


def _not_ready(group: Key) -> Fault:
    return Fault("ReconcileError", f"PocketIDUserGroup {group} is not ready")


class _Search:
    """Looks up groups in the shared list, and asks the server on a miss."""

    def __init__(self, remote: PocketID, known: dict[str, Group], cache: ServerCache) -> None:
        self._remote, self._known, self._lists = remote, known, cache

    async def has(self, id: str) -> bool:
        if id not in self._known:
            try:
                group = await self._remote.get_user_group(id)
            except NotFound:
                return False
            self._known[id] = group
            self._lists.groups.note(group)
        return True

    async def named(self, name: str) -> str | None:
        desired = nfc(name)
        found = next((item for item in self._known.values() if nfc(item.name) == desired), None)
        found = found or await self._remote.find_user_group_named(name)
        return None if found is None else found.id


async def _direct(ctx: ReconcileContext, state: ClientState, ref: GroupRef, search: _Search) -> str | Fault:
    if ref.group_id is not None:
        if await search.has(ref.group_id):
            return ref.group_id
        return Fault(NOT_FOUND, f"Pocket-ID has no group with the id {ref.group_id}")
    if ref.group_name is not None:
        id = await search.named(ref.group_name)
        return id or Fault(NOT_FOUND, f"Pocket-ID has no group with the name {ref.group_name!r}")
    return await _declared_group(ctx, state, _key(ref, state), search)


async def _declared_group(ctx: ReconcileContext, state: ClientState, key: Key, search: _Search) -> str | Fault:
    group = ctx.cache.get(USER_GROUP.resource, key)
    if group is None:
        return Fault(NOT_FOUND, f"PocketIDUserGroup {key} {ctx.cache.absence(USER_GROUP.resource, key)}")
    if (reason := _instance_mismatch(group, state.instance)) is not None:
        return Fault("ReconcileError", f"PocketIDUserGroup {key} {reason}")
    if not (id := (group.get("status") or {}).get("groupID")):
        return _not_ready(key)
    if not await search.has(id):
        return Fault(NOT_FOUND, f"the group of PocketIDUserGroup {key} is gone from Pocket-ID")
    return str(id)


async def _reverse(ctx: ReconcileContext, state: ClientState, name: str, search: _Search) -> str:
    """Return the ID of a group that lists the client, as soon as it exists on the server, even if it is not Ready."""
    namespace, _, plain = name.partition("/")
    group = ctx.cache.get(USER_GROUP.resource, Key(namespace, plain))
    if group is None or _instance_mismatch(group, state.instance) is not None:
        return ""
    id = (group.get("status") or {}).get("groupID") or ""
    return id if id and await search.has(id) else ""


def _instance_mismatch(obj: JsonObject, instance: InstanceInfo | None) -> str | None:
    bound = (obj.get("status") or {}).get("instance")
    if not bound or instance is None or Key(bound["namespace"], bound["name"]) == instance.key:
        return None
    return f"belongs to another PocketIDInstance ({bound['namespace']}/{bound['name']})"


def apis_of(ctx: ReconcileContext, state: ClientState) -> tuple[Apis, Mapping[Key, str]]:
    """Resolve `apiAccess` to desired grants and audiences."""
    client = state.client
    needs: list[DesiredGrant] = []
    faults: list[Fault] = []
    audiences: dict[Key, str] = {}
    disallowed: set[str] = set()
    for entry in client.spec.api_access or ():
        key = Key(entry.api_ref.namespace or client.metadata.namespace, entry.api_ref.name)
        api = ctx.cache.get(API.resource, key)
        if api is None:
            faults.append(Fault("APIAccessReconcileError", f"PocketIDAPI {key} {ctx.cache.absence(API.resource, key)}"))
            continue
        found = _desired_grant(key, api, entry, state.instance)
        if not admits(api, state.key.namespace):
            disallowed.add((api.get("status") or {}).get("apiID") or "")
            reason = (
                f"PocketIDAPI {key} does not allow clients from namespace {state.key.namespace}: see its"
                " spec.allowedNamespaces"
            )
            found = Fault("APIAccessReconcileError", reason)
        if isinstance(found, Fault):
            faults.append(found)
            continue
        audiences[key] = found.audience
        if found.access.grants_anything:
            needs.append(found)
    return Apis(tuple(needs), tuple(faults), frozenset(disallowed)), audiences


def _desired_grant(key: Key, api: JsonObject, entry: ApiAccess, instance: InstanceInfo | None) -> DesiredGrant | Fault:
    if (reason := _instance_mismatch(api, instance)) is not None:
        return Fault("APIAccessReconcileError", f"PocketIDAPI {key} {reason}")
    status = api.get("status") or {}
    if not status.get("apiID") or not conditions.is_ready(api):
        return Fault("APIAccessReconcileError", f"PocketIDAPI {key} is not ready")
    ids = {item["key"]: item["id"] for item in status.get("permissions") or ()}
    desired = (*(entry.delegated_permissions or ()), *(entry.client_permissions or ()))
    if missing := sorted({name for name in desired if name not in ids}):
        return Fault("APIAccessReconcileError", f"PocketIDAPI {key} has no permission {', '.join(missing)}")
    delegated, own = (
        frozenset(ids[name] for name in names or ())
        for names in (entry.delegated_permissions, entry.client_permissions)
    )
    access = Access(entry.delegates, entry.uses_client_credentials, delegated, own)
    return DesiredGrant(key.name, status["apiID"], status.get("resource") or "", access, entry.client_permissions or ())


async def identities_of(ctx: ReconcileContext, client: PocketIDOIDCClient) -> tuple[JsonObject, ...] | Fault:
    """Resolve federated identities, reading referenced keys past the cache."""
    identities = client.spec.federated_identities or ()
    sources = {
        source
        for identity in identities
        for entry in identity.public_keys or ()
        if (source := source_of(entry)) is not None
    }
    contents = {source: await _content(ctx, client.metadata.namespace, source) for source in sorted(sources)}
    return resolved(identities, contents)


async def _content(ctx: ReconcileContext, namespace: str, source: tuple[str, str, str]) -> bytes | None:
    kind, name, key = source
    try:
        obj = await ctx.client.get(SECRETS if kind == "Secret" else CONFIG_MAPS, Key(namespace, name))
    except NoObject:
        return None
    plain = (obj.get("data") or {}).get(key) if kind == "ConfigMap" else None
    if plain is not None:
        return str(plain).encode(errors="surrogatepass")
    encoded = (obj.get("data" if kind == "Secret" else "binaryData") or {}).get(key)
    return None if encoded is None else decode_value(encoded) or b""
