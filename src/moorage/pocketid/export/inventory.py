"""Read all objects from a Pocket-ID, and find those that no resource owns."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from moorage.core.meta import JsonObject, Key
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import NotFound, RateLimited
from moorage.pocketid.rest.models import STATIC_KEY_OWNER, Api, Client, Grant, Group, ScimProvider, User
from moorage.pocketid.types.api import KIND as API
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.user import KIND as USER
from moorage.pocketid.types.usergroup import KIND as GROUP

from .owners import Owners

CONCURRENCY: Final = 8
RATE_LIMIT_RETRIES: Final = 5
MIN_WAIT: Final = 1.0
MAX_WAIT: Final = 60.0


@dataclass(frozen=True, slots=True)
class Inventory:
    """The server's objects, excluding the static API key's user.

    `grants` and `providers` are keyed by client ID, and only `full_inventory` fills them.
    """

    clients: tuple[Client, ...] = ()
    groups: tuple[Group, ...] = ()
    apis: tuple[Api, ...] = ()
    users: tuple[User, ...] = ()
    grants: Mapping[str, tuple[Grant, ...]] = field(default_factory=dict)
    providers: Mapping[str, ScimProvider] = field(default_factory=dict)


async def list_inventory(remote: PocketID) -> Inventory:
    """Read only the four list endpoints."""
    users = await _with_retries(partial(remote.list_users, with_groups=False))
    return Inventory(
        clients=await _with_retries(remote.list_oidc_clients),
        groups=await _with_retries(remote.list_user_groups),
        apis=await _with_retries(remote.list_apis),
        users=tuple(user for user in users if user.id != STATIC_KEY_OWNER),
    )


async def full_inventory(remote: PocketID) -> Inventory:
    """Fetch the server's inventory, including the details that lists omit.

    Objects that are deleted in the meantime are skipped. So are the members of a directory's groups, which can be
    too many for one response.
    """
    first = await list_inventory(remote)
    restricted = {item.id for item in first.clients if item.is_group_restricted}
    fresh = await _fetch_each(restricted, remote.get_oidc_client)
    groups = await _fetch_each([item.id for item in first.groups if not item.ldap_id], remote.get_user_group)
    ids = [item.id for item in first.clients]
    grants = await _fetch_each(ids, remote.list_api_client_grants) if first.apis else {}
    providers = await _fetch_each(ids, remote.get_oidc_client_scim_service_provider)
    clients = (fresh.get(item.id) if item.id in restricted else item for item in first.clients)
    return Inventory(
        clients=tuple(item for item in clients if item is not None),
        groups=(*groups.values(), *(item for item in first.groups if item.ldap_id)),
        apis=first.apis,
        users=first.users,
        grants={id: found for id, found in grants.items() if found},
        providers={id: found for id, found in providers.items() if found is not None},
    )


async def _fetch_each[S](ids: Iterable[str], fetch: Callable[[str], Awaitable[S]]) -> dict[str, S]:
    semaphore = asyncio.Semaphore(CONCURRENCY)

    async def one(id: str) -> tuple[str, S] | None:
        async with semaphore:
            try:
                return id, await _with_retries(lambda: fetch(id))
            except NotFound:
                return None

    found = await asyncio.gather(*(one(id) for id in ids))
    return dict(item for item in found if item is not None)


async def _with_retries[T](fetch: Callable[[], Awaitable[T]]) -> T:
    for _ in range(RATE_LIMIT_RETRIES):
        try:
            return await fetch()
        except RateLimited as error:
            await asyncio.sleep(min(max(error.retry_after, MIN_WAIT), MAX_WAIT))
    return await fetch()


@dataclass(frozen=True, slots=True)
class Orphan:
    kind: str
    id: str
    name: str
    instance: Key

    def to_wire(self) -> JsonObject:
        instance = {"namespace": self.instance.namespace, "name": self.instance.name}
        return {"kind": self.kind, "id": self.id, "name": self.name, "instance": instance}


def orphans(inventory: Inventory, owners: Owners, instance: Key, kinds: frozenset[str]) -> tuple[Orphan, ...]:
    """Return unowned objects of the given kinds. LDAP entries count as owned."""
    found = (item for item in _candidates(inventory, instance) if item.kind in kinds)
    unowned = (item for item in found if (item.kind, item.id) not in owners.by_id)
    return tuple(sorted(unowned, key=lambda item: (item.kind, item.name, item.id)))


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
