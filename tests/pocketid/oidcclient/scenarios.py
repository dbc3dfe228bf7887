"""Client scenarios to interrupt with a crash or a lost response, and the final state to compare."""

import contextlib
import itertools
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

from tests.fakes.pocketid import Fake
from tests.fakes.pocketid.model import Client

from moorage.pocketid.types.oidcclient import KIND, ROTATE

from .features import AUDIENCE, access, icon
from .harness import KEY, SECRET, SETTINGS, Harness, harness

Step = Callable[[Harness], Awaitable[None]]
HOURLY = {"enabled": True, "interval": "1h"}


async def create_rotating_client(env: Harness, **spec: Any) -> None:
    """Create a Ready client that rotates hourly."""
    await env.create(**{"clientSecretRotation": HOURLY, **spec})
    await env.settle()


async def all_features(env: Harness) -> dict[str, Any]:
    """Return a spec that uses every optional feature, after creating the objects it refers to."""
    await env.create_api("orders", AUDIENCE, "read", "write")
    await env.set_secret("scim", token="scim-token")
    env.add_server_group("staff")
    return {
        "scim": {"endpoint": "https://scim.example.org", "tokenSecretRef": {"name": "scim", "key": "token"}},
        "apiAccess": [access("orders", clientPermissions=["read"], delegatedAccess=True)],
        "logo": {"logoUrl": icon("light"), "darkLogoUrl": icon("dark")},
        "allowedUserGroups": [{"groupName": "staff"}],
    }


# --- scenarios: each prepares the work that will be interrupted


async def created(env: Harness) -> None:
    await env.create(clientSecretRotation=HOURLY)


async def created_with_features(env: Harness) -> None:
    """A new client with SCIM, API access, both logos, groups, and a group that lists it."""
    await env.create_group("listing", clients=(KEY.name,))
    await env.create(**await all_features(env))


async def features_removed(env: Harness) -> None:
    """All optional features are removed from the spec."""
    spec = await all_features(env)
    await create_rotating_client(env, **spec)
    await env.edit(**dict.fromkeys(spec))


async def adopted_by_id(env: Harness) -> None:
    """The client already exists, with a secret of its own."""
    env.fake.store.clients["wiki-app"] = Client("wiki-app", {**SETTINGS, "name": "Old"})
    env.fake.place_legacy_secret("wiki-app", "somebody-elses-secret")
    await env.create(clientID="wiki-app", **await all_features(env))


async def adopted_by_name(env: Harness) -> None:
    """The client already exists. Its secret is not stored, so it stays valid."""
    env.fake.store.clients["some-id"] = Client("some-id", {**SETTINGS})
    env.fake.place_legacy_secret("some-id", "somebody-elses-secret")
    await env.create(secret={"storeClientSecret": False})


async def rotated(env: Harness) -> None:
    await create_rotating_client(env)
    env.advance(hours=2)


async def regeneration_requested(env: Harness) -> None:
    """A new secret is requested, with an overlap."""
    await create_rotating_client(env, clientSecretOverlap="1h")
    await env.annotate(regenerate_client_secret="true")


async def rotation_committed(env: Harness) -> None:
    await create_rotating_client(env)
    await env.client.patch(KIND.resource, KEY, {"metadata": {"annotations": {ROTATE: "1"}}})


async def declared(env: Harness) -> None:
    """A declared secret replaces the generated one, and a group is added."""
    await create_rotating_client(env)
    await env.set_secret("source", value="a-declared-secret-0123456789")
    env.add_server_group("staff")
    ref = {"name": "source", "key": "value"}
    await env.edit(clientSecretRef=ref, clientSecretRotation=None, allowedUserGroups=[{"groupName": "staff"}])


async def renamed_while_due(env: Harness) -> None:
    """The Secret and its key are renamed while a rotation is due."""
    await create_rotating_client(env)
    await env.edit(secret={"name": "wiki-login", "keys": {"clientSecret": "password"}})
    env.advance(hours=2)


async def deleted_in_pocketid(env: Harness) -> None:
    """The client was deleted in Pocket-ID, and must be recreated with all its features."""
    await create_rotating_client(env, **await all_features(env))
    env.fake.store.delete_client(env.server_client().id)


async def recreated_without_storing(env: Harness) -> None:
    """The client was deleted in Pocket-ID, and `storeClientSecret` is now false."""
    await create_rotating_client(env)
    await env.edit(clientSecretRotation=None, secret={"storeClientSecret": False})
    env.fake.store.delete_client(env.server_client().id)


async def created_without_storing(env: Harness) -> None:
    """A new client with `storeClientSecret: false`, whose first secret is stored and never replaced."""
    await env.create(secret={"storeClientSecret": False})


async def declared_id_without_storing(env: Harness) -> None:
    """The same with a declared ID, which does not prove ownership."""
    await env.create(clientID="wiki-app", secret={"storeClientSecret": False})


async def at_secret_limit(env: Harness) -> None:
    """The client has the maximum of twenty secrets, all within their overlap, and a new one is requested."""
    await create_rotating_client(
        env, clientSecretRotation={"enabled": True, "interval": "24h"}, clientSecretOverlap="24h"
    )
    for number in range(19):
        env.fake.place_legacy_secret(env.server_client().id, f"legacy-secret-{number:04}")
    mine, *others = env.server_client().secrets
    older = (replace(item, prefix=f"x{n:03}", created=mine.created - 10**12) for n, item in enumerate(others))
    env.server_client().secrets[:] = [*older, mine]
    env.advance(hours=23)
    await env.annotate(regenerate_client_secret="true")


async def deleted(env: Harness) -> None:
    """A client with every feature is deleted."""
    await create_rotating_client(env, **await all_features(env))
    with contextlib.suppress(Exception):
        await env.client.delete(KIND.resource, KEY)


def harness_factory(folder: Path, step: Step) -> Callable[[], contextlib.AbstractAsyncContextManager[Harness]]:
    """Return a factory of fresh harnesses, each prepared by the scenario."""
    numbers = itertools.count()

    @contextlib.asynccontextmanager
    async def fresh_harness() -> AsyncIterator[Harness]:
        async with harness(folder / str(next(numbers))) as env:
            await step(env)
            yield env

    return fresh_harness


async def assert_stored_secret_works(env: Harness) -> None:
    """Assert that any stored secret of an existing client authenticates."""
    for name, key in ((SECRET, "client_secret"), ("wiki-login", "password")):
        found = await env.credentials(name)
        row = env.fake.store.clients.get(found.get("client_id", ""))
        if row is not None and not row.public and key in found:
            assert await env.login(found["client_id"], found[key]) == 200


async def state(env: Harness) -> Any:
    """The final state to compare.

    Secrets are counted by value, because a declared secret whose revision was not yet recorded is pushed again, and two
    indistinguishable secrets are both kept.
    """
    if await env.stored() is None:
        return server_state(env.fake)  # the Secret is garbage collected later
    stored = [await env.credentials(name) for name in (SECRET, "wiki-login")]
    status = await env.status()
    known = (
        "initialSecretPending",
        "credentials",
        "logoUrl",
        "darkLogoUrl",
        "logoReachable",
        "darkLogoReachable",
        "clientType",
    )
    return {
        "server": server_state(env.fake),
        "keys": [sorted(found) for found in stored],
        "bound": [found["client_id"] in env.fake.store.clients for found in stored if found],
        "same": [found["client_id"] == status.get("clientID") for found in stored if found],
        "ready": await env.ready_status(),
        "source": bool(status.get("clientSecretSourceVersion")),
        "managed": (len(status.get("managedAPIs") or ()), len(status.get("managedAPIPermissionIDs") or ())),
        "provider": bool(status.get("scimProviderID")),
        "status": {name: status.get(name) for name in known},
    }


def server_state(fake: Fake) -> Any:
    """Summarize the clients, grants and SCIM providers in Pocket-ID, without generated IDs.

    Secrets are counted only up to two. A crash before the regenerate annotation is removed causes one more rotation,
    and the overlap keeps the replaced secret.
    """
    store = fake.store
    return {
        "clients": [
            (
                item.settings,
                min(2, len({secret.digest for secret in item.secrets})),
                len(item.groups),
                sorted(item.logos),
            )
            for item in store.clients.values()
        ],
        "grants": [
            (held.user, held.client, len(held.user_permissions), len(held.client_permissions))
            for held in store.grants.values()
        ],
        "providers": [(item.endpoint, item.token) for item in store.providers.values()],
    }
