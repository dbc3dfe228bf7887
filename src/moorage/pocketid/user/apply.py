"""Apply the planned changes to a user. Login codes and tokens are written only to Secrets."""

from dataclasses import replace
from datetime import datetime
from functools import partial
from typing import Literal

from moorage.core.meta import Key
from moorage.kube.errors import ApiError, BadRequest, ConnectionFailed, Forbidden, Invalid, TooLarge
from moorage.kube.resources import SECRETS
from moorage.pocketid import metrics
from moorage.pocketid.lifecycle.apply import create_object, delete_object, perform, record_update
from moorage.pocketid.lifecycle.client_factory import server_cache
from moorage.pocketid.lifecycle.observe import conflict_message
from moorage.pocketid.lifecycle.removal import Remover
from moorage.pocketid.lifecycle.state import REFUSED_POLL, Delete, RequestFailure, SetClaims
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import AlreadyExists, NotFound, ServerFailed
from moorage.pocketid.rest.models import User
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.types.user import ApiKey, token_location
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event

from .authorization import was_created_here
from .keys import (
    KeySecret,
    StoredKey,
    declared_scopes,
    default_scopes,
    described,
    encoded,
    expiry_of,
    manifest,
    parse_key_secret,
)
from .observe import EXTERNAL_KIND
from .state import (
    Create,
    CreateKey,
    CreateLink,
    DeleteKey,
    FindKeys,
    LogOut,
    Plan,
    SetScopes,
    Update,
    UserState,
    WriteData,
    WriteKeys,
)


async def apply(ctx: ReconcileContext, state: UserState, plan: Plan) -> UserState:
    state = await perform(ctx, EXTERNAL_KIND, state, plan, _apply_plan)
    client = state.binding.client
    return replace(state, is_logged_in=client is not None and client.has_open_session)


async def _apply_plan(ctx: ReconcileContext, state: UserState, plan: Plan) -> UserState:
    match plan:
        case WriteData():
            return replace(state, data=await ctx.ensure(SECRETS, state.desired_data()))
        case WriteKeys():
            return await _try_to_write_keys(ctx, state, plan)

    client = state.binding.client
    assert client is not None, "decide plans nothing without a client"
    users = server_cache(ctx, client.url).users

    match plan:
        case Create():
            state = await create_object(ctx, EXTERNAL_KIND, state, partial(_create, state, client, plan))
            # Another resource may have just created the user. That is a conflict, and no adoption to be unblocked.
            return state if state.created else replace(state, conflict=conflict_message(ctx, state, EXTERNAL_KIND))
        case Update(_, members):
            assert state.found is not None
            body = {name: state.managed[name] for name in members}
            if "email" in members and body["email"].lower() != (state.found.email or "").lower():
                # The server trusts the flag that an administrator sends, even when the address changes.
                body["emailVerified"] = await _is_verified(state, client)
            updated = await client.update_user(state.found, body)
            result = replace(updated, claims=state.found.claims)  # the response omits the claims
            return record_update(
                EXTERNAL_KIND, state, users, result, f"set {', '.join(members)} of user {result.username!r}"
            )
        case SetClaims(id, claims):
            response = await client.update_user_custom_claims(id, claims)
            assert state.found is not None
            result = replace(state.found, claims=response)
            return record_update(EXTERNAL_KIND, state, users, result, f"set claims of user {result.username!r}")
        case CreateLink(id, until):
            link = await client.create_one_time_access_token(id, datetime.fromisoformat(until) - state.now)
            return replace(state, link=link)
        case CreateKey():
            return await _create_key(state, client, plan)
        case SetScopes(user, id, scopes):
            await client.update_api_key_scopes(user, id, scopes)
            return replace(state, new_scopes={**state.new_scopes, id: scopes})
        case LogOut():
            await client.log_out()
            return state
        case FindKeys():
            return await _find_keys(state, client, plan)
        case DeleteKey(user, id):
            return await _delete_key(state, client, user, id)
        case Delete(id):
            remover = Remover(client.delete_user, client.get_user, partial(client.list_users, with_groups=False))
            return await delete_object(ctx, EXTERNAL_KIND, state, id, remover)

    raise AssertionError(f"no such plan: {plan!r}")


def _declared(state: UserState, name: str) -> ApiKey:
    return next(key for key in state.resource.spec.api_keys or () if key.name == name)


async def _create(state: UserState, client: PocketID, plan: Create) -> tuple[User, bool]:
    """Create the user, or return the one with this ID, username or email. An earlier response may have been lost."""
    # The server trusts the flag that an administrator sends. A placeholder address is never verified.
    verified = "email" in state.managed and await _is_verified(state, client)

    try:
        return await client.create_user({**state.create_body, "emailVerified": verified}), True
    except AlreadyExists, ServerFailed:
        existing = await _find_existing(state, client, plan)
        if existing is None:
            raise
        return existing, was_created_here(state.with_found(existing))


async def _is_verified(state: UserState, client: PocketID) -> bool:
    """Whether a new email address counts as verified."""
    declared: bool | None = state.managed.get("emailVerified")
    return await client.verifies_all_emails() if declared is None else declared


async def _find_existing(state: UserState, client: PocketID, plan: Create) -> User | None:
    try:
        return await client.get_user(plan.id)
    except NotFound:
        if state.resource.spec.user_id is not None:
            return None
    named = await client.find_user_named(state.managed["username"])
    if named is not None or state.values is None or state.values.email is None:
        return named
    email = state.values.email.casefold()
    return next(
        (user for user in await client.list_users(with_groups=False) if (user.email or "").casefold() == email), None
    )


async def _create_key(state: UserState, client: PocketID, plan: CreateKey) -> UserState:
    key = _declared(state, plan.name)
    mark = state.resource.status.pending_api_key_mark
    assert mark, "decide has it written down first"
    scopes = declared_scopes(key) or await _undeclared_scopes(state, client, key)
    expiry = expiry_of(key, state.now)
    result = await client.create_api_key_for_user(plan.id, key.name, expiry, described(key, mark), scopes)
    _counted(state, "created")
    return replace(
        state, created_keys={**state.created_keys, key.name: result}, key_ids=state.key_ids | {result.key.id}
    )


async def _undeclared_scopes(state: UserState, client: PocketID, key: ApiKey) -> tuple[str, ...]:
    """Choose the scopes of a key that declares none. A renewed key gets no scope that its predecessor lacks."""
    user = state.found
    if user is None or Feature.KEY_SCOPES in state.lacks:
        return ()

    scopes = default_scopes(is_admin=user.is_admin)
    if held := state.held(key):
        before = next((item.scopes for item in await client.list_api_keys(user.id) if item.id == held.id), held.scopes)
        scopes = scopes.intersection(before or scopes)
    return tuple(sorted(scopes))


async def _find_keys(state: UserState, client: PocketID, plan: FindKeys) -> UserState:
    try:
        keys = await client.list_api_keys(plan.user)
    except NotFound:
        keys = ()
    marked = {key.id for key in keys if key.description.endswith(plan.mark)}
    return replace(state, key_ids=state.key_ids | marked, pending_mark=None)


async def _delete_key(state: UserState, client: PocketID, user: str, id: str) -> UserState:
    done = replace(state, dropped=state.dropped | {id})
    try:
        await client.delete_api_key(user, id)
    except NotFound:
        return done
    _counted(state, "deleted")
    return replace(done, events=(*state.events, Event("Normal", "APIKeyDeleted", f"deleted API key (id {id})")))


def _counted(state: UserState, operation: Literal["created", "deleted"]) -> None:
    instance = state.binding.instance
    if instance is not None:
        metrics.API_KEYS.labels(instance.namespace, instance.name, operation).inc()


async def _try_to_write_keys(ctx: ReconcileContext, state: UserState, plan: WriteKeys) -> UserState:
    """Give up new tokens only if the write was refused, since an unanswered write may have succeeded.

    The API server's message is omitted because it may quote a token.
    """
    try:
        return await _write_keys(ctx, state, plan)
    except (BadRequest, Forbidden, Invalid, TooLarge) as error:
        reason = (
            f"Secret {plan.secret} cannot be written ({error.status} {error.reason}): if it is immutable, save a"
            " copy of its tokens and delete it; otherwise check quota and admission policies"
        )
        return replace(
            state, created_keys={}, failed=(*state.failed, (plan, RequestFailure(reason, after=REFUSED_POLL)))
        )
    except (ApiError, ConnectionFailed) as error:
        reason = f"writing Secret {plan.secret} failed ({type(error).__name__}); retrying"
        return replace(state, failed=(*state.failed, (plan, RequestFailure(reason, stops=True))))


async def _write_keys(ctx: ReconcileContext, state: UserState, plan: WriteKeys) -> UserState:
    """Write the Secret with its declared keys, or delete it if none remain."""
    before = state.key_secrets[plan.secret]
    key_secret = before if plan.names else KeySecret(plan.secret)
    if state.found is not None:
        key_secret = replace(
            key_secret if key_secret.user == state.found.id else KeySecret(plan.secret), user=state.found.id
        )
    key_secret = _with_declared_keys(state, key_secret)
    if key_secret.held:
        live = await ctx.ensure(SECRETS, manifest(state.resource, key_secret))
        key_secrets = {**state.key_secrets, plan.secret: parse_key_secret(live, foreign=False)}
    else:
        live_secret = ctx.cache.get(SECRETS, Key(state.resource.key.namespace, plan.secret))
        if live_secret is not None:
            await ctx.delete(SECRETS, live_secret)
        key_secrets = {**state.key_secrets, plan.secret: KeySecret(plan.secret)}
    state = replace(state, key_ids=state.key_ids | {item.id for item in key_secret.held})
    kept = {item.name for item in key_secret.held}
    return replace(
        state,
        key_secrets=key_secrets,
        created_keys={name: key for name, key in state.created_keys.items() if name not in kept},
    )


def _with_declared_keys(state: UserState, key_secret: KeySecret) -> KeySecret:
    held: list[StoredKey] = []
    data = dict(key_secret.data)

    for key in state.resource.spec.api_keys or ():
        secret, entry = token_location(state.resource, key)
        before = next((item for item in key_secret.held if (item.name, item.entry) == (key.name, entry)), None)
        if secret != key_secret.secret:
            continue

        former = tuple(id for id in (before.former if before else ()) if id not in state.dropped)
        if key.name in state.created_keys:
            result = state.created_keys[key.name]
            data |= encoded([(entry, result.token.reveal())])
            replaced = (before.id,) if before else ()
            ends = (result.key.expires_at or expiry_of(key, state.now)).isoformat()
            made = state.now.isoformat(timespec="seconds")
            stored = StoredKey(key.name, result.key.id, entry, ends, made, key.expires_at or "", former + replaced)
            held.append(replace(stored, scopes=declared_scopes(key) or (before.scopes if before else ())))
        elif before is not None:
            held.append(replace(before, former=former, scopes=state.new_scopes.get(before.id, before.scopes)))

    return replace(key_secret, held=tuple(held), data=data)
