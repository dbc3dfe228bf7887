"""Observe a user and their Secrets. In steady state this needs only the shared list."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from moorage.core.meta import JsonObject, Key, annotations_of, controlled_by, is_terminating, key_of
from moorage.core.outcome import Outcome
from moorage.kube.errors import Conflict
from moorage.kube.resources import SECRETS
from moorage.pocketid import metrics
from moorage.pocketid.lifecycle.binding import bind_instance
from moorage.pocketid.lifecycle.client_factory import protected_secret_error, server_cache
from moorage.pocketid.lifecycle.credentials import data_text
from moorage.pocketid.lifecycle.observe import (
    ExternalKind,
    Search,
    check_ownership,
    failure_of,
    find,
    observe_deletion,
    other_owners,
    refetch,
    with_recorded_id,
)
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import PocketIDError
from moorage.pocketid.rest.models import STATIC_KEY_OWNER, User
from moorage.pocketid.settings import settings
from moorage.pocketid.types.user import DATA_SUFFIX, KIND, PocketIDUser, Value, token_location
from moorage.runtime.context import ReconcileContext
from moorage.runtime.late_requests import AWAITING_LATE_REQUESTS
from moorage.runtime.spec import Finalized

from .authorization import denial_reason, was_created_here
from .decide import decide
from .keys import RECORD, KeySecret, ids_of, parse_key_secret, supplies_tokens, with_inherited_keys
from .state import UserState, Values

KEYS_BY_USER: Final = "pocketid-key-secret-by-user"
EXTERNAL_KIND: Final = ExternalKind(
    KIND, "user", "User", "userID", lambda lists: lists.users, "username", abandoning_policy="Orphan"
)
PROFILE_FIELDS: Final = ("username", "firstName", "lastName", "email", "displayName")


def owner_of_keys(secret: JsonObject) -> Iterator[str]:
    """Index key Secrets by their owner's UID."""
    if RECORD in annotations_of(secret):
        yield from (item["uid"] for item in secret["metadata"].get("ownerReferences") or () if item.get("controller"))


async def observe(ctx: ReconcileContext, key: Key) -> UserState | None:
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        metrics.forget(KIND.kind, key)
        return None

    state = _observe_cluster(ctx, obj)
    if state.pending_mark or state.stray_keys or state.due_keys:
        state = _observe_cluster(ctx, await _refreshed(ctx, state))

    client = state.binding.client
    if client is None or not state.binding.ready:
        return state

    if state.resource.metadata.deletion_timestamp:
        return await _observe_deletion(ctx, state, client)

    if state.values is None and state.known_id is None:
        return state
    return await _observe_server(ctx, state, client)


async def _observe_deletion(ctx: ReconcileContext, state: UserState, client: PocketID) -> UserState:
    """Read a retained user if the deletion may have to remove their access."""
    search = _search(ctx, client, lambda user: user.id == state.desired_id)
    if not state.retains or state.known_id is None:
        state = await observe_deletion(ctx, state, search, EXTERNAL_KIND, was_created_here)
    if not state.retains or state.known_id is None:
        return state

    if owners := other_owners(ctx, state, EXTERNAL_KIND, state.known_id):
        return replace(state, conflict=f"{KIND.kind} {key_of(owners[0])}")
    if state.disables_on_deletion or _may_have_been_overtaken(state):
        return await refetch(await find(ctx, state, search), search)
    return state


def _may_have_been_overtaken(state: UserState) -> bool:
    """Whether a late request may arrive, or the deletion has been waiting for one."""
    has_waited = any(item.reason == AWAITING_LATE_REQUESTS for item in state.resource.status.conditions)
    return has_waited or state.expects_late_request


def _observe_cluster(ctx: ReconcileContext, obj: JsonObject) -> UserState:
    user = KIND.parse(obj)
    state = UserState(
        user, bind_instance(ctx, user), settings().resync, now=ctx.now(), pending_mark=user.status.pending_api_key_mark
    )
    state = replace(state, expects_late_request=ctx.late_requests.may_arrive(KIND.resource, user.key))
    return _with_secrets(ctx, with_recorded_id(state, user.status.user_id, EXTERNAL_KIND))


async def _refreshed(ctx: ReconcileContext, state: UserState) -> JsonObject:
    """Reread the resource and its Secrets, so that keys are never created or deleted from a stale cache."""
    key = state.resource.key
    for name in state.key_secrets:
        await ctx.refresh(SECRETS, Key(key.namespace, name))
    live = await ctx.client.get(KIND.resource, key)
    if live["metadata"]["uid"] != state.resource.metadata.uid:
        raise Conflict(409, "Conflict", f"{KIND.kind} {key} was recreated")
    return live


def _search(ctx: ReconcileContext, client: PocketID, matches: Callable[[User], bool]) -> Search[User]:
    return Search(
        server_cache(ctx, client.url).users,
        client.reader,
        partial(client.list_users, with_groups=False),
        client.get_user,
        matches,
    )


async def _observe_server(ctx: ReconcileContext, state: UserState, client: PocketID) -> UserState:
    search = _search(ctx, client, lambda user: _matches(state, user))
    state = await find(ctx, state, search)
    if state.found is None and state.lookup_failure is None:
        state = await _find_by_email(ctx, state, search)
    if not denial_reason(state):
        state = check_ownership(ctx, state, EXTERNAL_KIND)
    if isinstance(decide(state), Outcome | Finalized):
        return state
    return await refetch(state, search)


def _matches(state: UserState, user: User) -> bool:
    if state.resource.spec.user_id is not None:
        return user.id == state.resource.spec.user_id
    if state.values is None:
        return False
    return user.id != STATIC_KEY_OWNER and user.username.casefold() == state.values.username.casefold()


async def _find_by_email(ctx: ReconcileContext, state: UserState, search: Search[User]) -> UserState:
    email = state.values.email if state.values else None
    if email is None or state.resource.spec.user_id is not None:
        return state
    try:
        users = await search.listing.get(search.reader, search.list_all, ctx.now(), state.resync)
    except PocketIDError as error:
        return replace(state, lookup_failure=failure_of(error))
    desired = email.casefold()
    return replace(
        state, found=next((user for user in users.values() if (user.email or "").casefold() == desired), None)
    )


def _with_secrets(ctx: ReconcileContext, state: UserState) -> UserState:
    user = state.resource
    values = _values(ctx, user)
    state = replace(state, values=values) if isinstance(values, Values) else replace(state, fault=values)

    data = ctx.cache.get(SECRETS, Key(user.key.namespace, f"{user.metadata.name}{DATA_SUFFIX}"))
    key_secrets = {
        item["metadata"]["name"]: parse_key_secret(item, foreign=False) for item in _owned_key_secrets(ctx, user)
    }

    supplied = set()
    for key in user.spec.api_keys or ():
        name = token_location(user, key)[0]
        if name not in key_secrets:
            live = ctx.cache.get(SECRETS, Key(user.key.namespace, name))
            if live is None:
                key_secrets[name] = KeySecret(name)
            elif supplies_tokens(user, live):
                key_secrets[name] = KeySecret(name)  # empty, so that no rule writes or deletes the Secret
                supplied.add(name)
            else:
                key_secrets[name] = with_inherited_keys(
                    user, parse_key_secret(live, foreign=not controlled_by(live, user.metadata.uid))
                )

    foreign = [name for name, key_secret in sorted(key_secrets.items()) if key_secret.foreign]
    if data is not None and not controlled_by(data, user.metadata.uid):
        foreign.append(data["metadata"]["name"])
    return replace(
        state,
        data=data,
        key_secrets=key_secrets,
        foreign=tuple(foreign),
        supplied=frozenset(supplied),
        key_ids=ids_of(user, key_secrets.values()),
    )


def _owned_key_secrets(ctx: ReconcileContext, user: PocketIDUser) -> list[JsonObject]:
    found = ctx.cache.list(SECRETS, user.metadata.namespace, index=KEYS_BY_USER, value=user.metadata.uid)
    return [item for item in found if not is_terminating(item)]


def _values(ctx: ReconcileContext, user: PocketIDUser) -> Values | str:
    """Resolve the profile fields, or return an error message."""
    spec = user.spec
    info = None
    if spec.user_info_secret_ref is not None:
        info = ctx.cache.get(SECRETS, Key(user.key.namespace, spec.user_info_secret_ref.name))
        if info is None:
            return f"spec.userInfoSecretRef: Secret {spec.user_info_secret_ref.name} does not exist"
        if reason := protected_secret_error(ctx, info):
            return f"spec.userInfoSecretRef: {reason}"

    found: dict[str, str | None] = {}
    given = (spec.username, spec.first_name, spec.last_name, spec.email, spec.display_name)
    for name, value in zip(PROFILE_FIELDS, given, strict=True):
        if value is None or not value.to_wire():  # pocket-id-operator allows {} for an unset value
            found[name] = (data_text(info, name) or None) if info is not None else None
            continue
        found[name], reason = _value(ctx, user, value)
        if reason:
            return f"spec.{name}: {reason}"

    username, first, last, email, display = (found[name] for name in PROFILE_FIELDS)
    return Values(username or user.metadata.name, first, last, email, display)


def _value(ctx: ReconcileContext, user: PocketIDUser, value: Value) -> tuple[str | None, str]:
    """Return the value and an error message. A missing optional value has neither."""
    if value.value_from is None:
        return value.value, "" if value.value else "the value is missing or empty"
    ref = value.value_from.ref
    secret = ctx.cache.get(SECRETS, Key(user.key.namespace, ref.name))
    if secret is not None and (reason := protected_secret_error(ctx, secret)):
        return None, reason
    text = data_text(secret, ref.key) if secret is not None else ""
    missing = f"key {ref.key} of Secret {ref.name} is missing, empty or not UTF-8 text"
    return text or None, "" if text or ref.optional else missing
