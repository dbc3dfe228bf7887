"""Performs one plan of a user and returns the snapshot with the answer in it.

Enters: a snapshot with a REST client, and a plan. Leaves: the snapshot. It decides nothing; codes and tokens go into Secrets and nowhere else.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from functools import partial
from typing import Literal

from moorage.core.meta import Key
from moorage.kube.errors import ApiError, BadRequest, ConnectionFailed, Forbidden, Invalid, TooLarge
from moorage.kube.resources import SECRETS
from moorage.pocketid import metrics
from moorage.pocketid.reach import lists_of
from moorage.pocketid.rest import AlreadyExists, NotFound, PocketID, ServerFailed, User
from moorage.pocketid.sibling import REFUSED_POLL, Trouble
from moorage.pocketid.sibling_apply import created, deleted, perform, updated
from moorage.runtime.room import Event
from moorage.runtime.world import World

from .keys import Held, Shelf, described, encoded, end_of, manifest, place, shelf_of
from .observe import NOUN
from .powers import is_made_here
from .seen import (
    Create,
    Delete,
    DropKey,
    FindKeys,
    MakeKey,
    MakeLink,
    Plan,
    Seen,
    SetClaims,
    Update,
    WriteData,
    WriteKeys,
)
from .types import ApiKey


async def apply(world: World, seen: Seen, plan: Plan) -> Seen:
    """Perform one plan; a refusal becomes a trouble of it."""
    return await perform(world, NOUN, seen, plan, _act)


async def _act(world: World, seen: Seen, plan: Plan) -> Seen:
    match plan:
        case WriteData():
            return replace(seen, data=await world.ensure(SECRETS, seen.wanted_data()))
        case WriteKeys():
            return await _try_to_write_keys(world, seen, plan)
    client = seen.bond.client
    assert client is not None, "decide plans nothing without a client"
    users = lists_of(world, client.url).users
    match plan:
        case Create():
            return await created(world, NOUN, seen, partial(_create, seen, client, plan))
        case Update(id, members):
            assert seen.found is not None
            body = seen.found.body(seen.managed)
            if "email" in members and body["email"].lower() != (seen.found.email or "").lower():
                # The server trusts the flag that an administrator sends, even when the address changes.
                body["emailVerified"] = await client.verifies_all_emails()
            made = await client.update_user(id, body)
            return updated(NOUN, seen, users, made, f"set {', '.join(members)} of user {made.username!r}")
        case SetClaims(id, claims):
            answered = await client.update_user_custom_claims(id, claims)
            assert seen.found is not None
            return updated(
                NOUN, seen, users, replace(seen.found, claims=answered), f"set claims of user {seen.found.username!r}"
            )
        case MakeLink(id, until):
            link = await client.create_one_time_access_token(id, datetime.fromisoformat(until) - seen.now)
            return replace(seen, link=link)
        case MakeKey():
            return await _make_key(seen, client, plan)
        case FindKeys():
            return await _find_keys(seen, client, plan)
        case DropKey(user, id):
            return await _drop_key(seen, client, user, id)
        case Delete(id):
            return await deleted(world, NOUN, seen, id, client.delete_user)
    raise AssertionError(f"no such plan: {plan!r}")


def _declared(seen: Seen, name: str) -> ApiKey:
    return next(key for key in seen.resource.spec.api_keys or () if key.name == name)


async def _create(seen: Seen, client: PocketID, plan: Create) -> tuple[User, bool]:
    """A taken name or address is somebody's, who may be adopted; a taken id is our own from a pass whose answer was lost."""
    try:
        return await client.create_user(seen.fresh_body), True
    except (AlreadyExists, ServerFailed):
        there = await _there(seen, client, plan)
        if there is None:
            raise
        return there, is_made_here(seen.with_found(there))


async def _there(seen: Seen, client: PocketID, plan: Create) -> User | None:
    try:
        return await client.get_user(plan.id)
    except NotFound:
        if seen.resource.spec.user_id is not None:
            return None
    named = await client.find_user_named(seen.managed["username"])
    if named is not None or seen.values is None or seen.values.email is None:
        return named
    email = seen.values.email.casefold()
    return next((user for user in await client.list_users() if (user.email or "").casefold() == email), None)


async def _make_key(seen: Seen, client: PocketID, plan: MakeKey) -> Seen:
    key, mark = _declared(seen, plan.name), seen.resource.status.pending_api_key_mark
    assert mark, "decide has it written down first"
    made = await client.create_api_key_for_user(plan.id, key.name, end_of(key, seen.now), described(key, mark))
    _counted(seen, "created")
    return replace(seen, made={**seen.made, key.name: made}, key_ids=seen.key_ids | {made.key.id})


async def _find_keys(seen: Seen, client: PocketID, plan: FindKeys) -> Seen:
    try:
        keys = await client.list_api_keys(plan.user)
    except NotFound:
        keys = ()
    marked = {key.id for key in keys if key.description.endswith(plan.mark)}
    return replace(seen, key_ids=seen.key_ids | marked, sought=None)


async def _drop_key(seen: Seen, client: PocketID, user: str, id: str) -> Seen:
    done = replace(seen, dropped=seen.dropped | {id})
    try:
        await client.delete_api_key(user, id)
    except NotFound:
        return done
    _counted(seen, "deleted")
    return replace(done, happened=(*seen.happened, Event("Normal", "APIKeyDeleted", f"deleted API key (id {id})")))


def _counted(seen: Seen, operation: Literal["created", "deleted"]) -> None:
    instance = seen.bond.instance
    if instance is not None:
        metrics.key_operated(instance.namespace, instance.name, operation)


# --- Secrets with keys


async def _try_to_write_keys(world: World, seen: Seen, plan: WriteKeys) -> Seen:
    """A token that was refused is given up; without an answer it may be stored. What the API server says may quote it, and is not repeated."""
    try:
        return await _write_keys(world, seen, plan)
    except (BadRequest, Forbidden, Invalid, TooLarge) as error:
        why = f"Secret {plan.secret} cannot be written ({error.status} {error.reason}): delete it if it is immutable, else see to quota and admission policies"
        return replace(seen, made={}, failed=(*seen.failed, (plan, Trouble(why, after=REFUSED_POLL))))
    except (ApiError, ConnectionFailed) as error:
        why = f"the write of Secret {plan.secret} failed ({type(error).__name__}); it is tried again"
        return replace(seen, failed=(*seen.failed, (plan, Trouble(why, stops=True))))


async def _write_keys(world: World, seen: Seen, plan: WriteKeys) -> Seen:
    """The Secret with the keys that are declared for it and held, those made in this pass included; none left: no Secret."""
    before = seen.shelves[plan.secret]
    shelf = before if plan.names else Shelf(plan.secret)
    if seen.found is not None:
        shelf = replace(shelf if shelf.user == seen.found.id else Shelf(plan.secret), user=seen.found.id)
    shelf = _stocked(seen, shelf)
    if shelf.held:
        live = await world.ensure(SECRETS, manifest(seen.resource, shelf))
        shelves = {**seen.shelves, plan.secret: shelf_of(live, foreign=False)}
    else:
        live_secret = world.cache.get(SECRETS, Key(seen.resource.key.namespace, plan.secret))
        if live_secret is not None:
            await world.delete(SECRETS, live_secret)
        shelves = {**seen.shelves, plan.secret: Shelf(plan.secret)}
    seen = replace(seen, key_ids=seen.key_ids | {item.id for item in shelf.held})
    kept = {item.name for item in shelf.held}
    return replace(seen, shelves=shelves, made={name: key for name, key in seen.made.items() if name not in kept})


def _stocked(seen: Seen, shelf: Shelf) -> Shelf:
    held: list[Held] = []
    data = dict(shelf.data)
    for key in seen.resource.spec.api_keys or ():
        secret, entry = place(seen.resource, key)
        before = next((item for item in shelf.held if (item.name, item.entry) == (key.name, entry)), None)
        if secret != shelf.secret:
            continue
        former = tuple(id for id in (before.former if before else ()) if id not in seen.dropped)
        if key.name in seen.made:
            made = seen.made[key.name]
            data |= encoded([(entry, made.token.reveal())])
            replaced = (before.id,) if before else ()
            ends = (made.key.expires_at or end_of(key, seen.now)).isoformat()
            held.append(
                Held(
                    key.name,
                    made.key.id,
                    entry,
                    ends,
                    seen.now.isoformat(timespec="seconds"),
                    key.expires_at or "",
                    former + replaced,
                )
            )
        elif before is not None:
            held.append(replace(before, former=former))
    return replace(shelf, held=tuple(held), data=data)
