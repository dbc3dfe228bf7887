"""Everything that a Pocket-ID holds, read once.

Enters: a REST client. Leaves: Holdings. It only reads. Lists tell most; groups of a restricted client, members of a group, grants and SCIM
providers are asked for one by one, a few at a time, and a server that asks to slow down is obeyed.
Source: spec/pocketid.md 4.1, 4.2, 4.6, 4.8, 4.9.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, TypeVar

from moorage.core.meta import JsonObject, Key
from moorage.pocketid.rest.client import (
    STATIC_KEY_OWNER,
    Api,
    Client,
    Grant,
    Group,
    NotFound,
    PocketID,
    RateLimited,
    ScimProvider,
    User,
)

from .owners import API, CLIENT, GROUP, USER, Owners

CONCURRENCY: Final = 8
"""Requests under way at a time."""
RATE_LIMIT_RETRIES: Final = 5
"""How often a request is sent again when the server asks to slow down."""
MIN_WAIT: Final = 1.0
MAX_WAIT: Final = 60.0
T = TypeVar("T")
S = TypeVar("S")


@dataclass(frozen=True, slots=True)
class Inventory:
    """What is there, without the user that owns the static API key.

    Args:
        grants, providers: by client ID; clients without any are absent. Only `everything` asks for them.
    """

    clients: tuple[Client, ...] = ()
    groups: tuple[Group, ...] = ()
    apis: tuple[Api, ...] = ()
    users: tuple[User, ...] = ()
    grants: Mapping[str, tuple[Grant, ...]] = field(default_factory=dict)
    providers: Mapping[str, ScimProvider] = field(default_factory=dict)


async def list_inventory(remote: PocketID) -> Inventory:
    """What the four lists tell: a request a page.

    Raises:
        PocketIDError: the server refused or did not answer.
    """
    users = await _with_retries(remote.list_users)
    return Inventory(
        clients=await _with_retries(remote.list_oidc_clients),
        groups=await _with_retries(remote.list_user_groups),
        apis=await _with_retries(remote.list_apis),
        users=tuple(user for user in users if user.id != STATIC_KEY_OWNER),
    )


async def full_inventory(remote: PocketID) -> Inventory:
    """The lists, and what only a look at each object tells. What goes away meanwhile counts as never seen.

    Raises:
        PocketIDError: the server refused or did not answer.
    """
    first = await list_inventory(remote)
    restricted = [item.id for item in first.clients if item.is_group_restricted]
    fresh = await _fetch_each(restricted, remote.get_oidc_client)
    groups = await _fetch_each([item.id for item in first.groups], remote.get_user_group)
    ids = [item.id for item in first.clients]
    grants = await _fetch_each(ids, remote.list_api_client_grants) if first.apis else {}
    providers = await _fetch_each(ids, remote.get_oidc_client_scim_service_provider)
    clients = (fresh.get(item.id) if item.id in restricted else item for item in first.clients)
    return Inventory(
        clients=tuple(item for item in clients if item is not None),
        groups=tuple(groups.values()),
        apis=first.apis,
        users=first.users,
        grants={id: found for id, found in grants.items() if found},
        providers={id: found for id, found in providers.items() if found is not None},
    )


async def _fetch_each(ids: Iterable[str], ask: Callable[[str], Awaitable[S]]) -> dict[str, S]:
    """Answers by id, in the order of the ids; ids that are gone are left out."""
    semaphore = asyncio.Semaphore(CONCURRENCY)

    async def one(id: str) -> tuple[str, S] | None:
        async with semaphore:
            try:
                return id, await _with_retries(lambda: ask(id))
            except NotFound:
                return None

    found = await asyncio.gather(*(one(id) for id in ids))
    return dict(item for item in found if item is not None)


async def _with_retries(ask: Callable[[], Awaitable[T]]) -> T:
    for _ in range(RATE_LIMIT_RETRIES):
        try:
            return await ask()
        except RateLimited as error:
            await asyncio.sleep(min(max(error.retry_after, MIN_WAIT), MAX_WAIT))
    return await ask()


@dataclass(frozen=True, slots=True)
class Orphan:
    """One object of a server that nobody declares."""

    kind: str
    id: str
    name: str
    instance: Key

    def to_wire(self) -> JsonObject:
        """The JSON form."""
        instance = {"namespace": self.instance.namespace, "name": self.instance.name}
        return {"kind": self.kind, "id": self.id, "name": self.name, "instance": instance}


def orphans(inventory: Inventory, owners: Owners, instance: Key, kinds: frozenset[str]) -> tuple[Orphan, ...]:
    """What none of the owners has, of these kinds."""
    found = (item for item in _candidates(inventory, instance) if item.kind in kinds)
    return tuple(sorted((item for item in found if (item.kind, item.id) not in owners.by_id), key=_order))


def _candidates(inventory: Inventory, instance: Key) -> Iterator[Orphan]:
    rows: tuple[tuple[str, tuple[Any, ...]], ...] = (
        (CLIENT.kind, inventory.clients),
        (GROUP.kind, tuple(item for item in inventory.groups if not item.ldap_id)),
        (API.kind, inventory.apis),
        (USER.kind, tuple(item for item in inventory.users if not item.ldap_id)),
    )
    for kind, objects in rows:
        for item in objects:
            yield Orphan(kind, item.id, item.username if kind == USER.kind else item.name, instance)


def _order(orphan: Orphan) -> tuple[str, str, str]:
    return orphan.kind, orphan.name, orphan.id
