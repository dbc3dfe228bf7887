"""A namespace outside `adminNamespaces` can create ordinary users, but no administrators, and cannot adopt users."""

import contextlib
import itertools
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable
from tests.fakes.pocketid.model import STATIC_OWNER, User, digest

from moorage.core.meta import Key
from moorage.kube.resources import SECRETS
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.user.controller import CONTROLLER

from .harness import INSTANCE_NAMESPACE, NAMESPACE, Harness, ready_message, ready_status, tenant_harness

KIND, NAME = "User", "ada"
BOSS = {
    "username": "boss",
    "email": "boss@example.org",
    "isAdmin": True,
    "locale": None,
    "disabled": False,
    "emailVerified": True,
    "firstName": "The",
    "lastName": "Boss",
    "displayName": "The Boss",
}


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with tenant_harness(tmp_path, CONTROLLER) as created:
        yield created


def add_user(env: Harness, **settings: Any) -> User:
    """Add an existing user to Pocket-ID, by default an administrator."""
    user = User("00000001-0000-4000-8000-000000000000", {**BOSS, **settings})
    env.fake.store.users[user.id] = user
    return user


async def assert_not_permitted(env: Harness, requests: str) -> None:
    """Assert that the resource reports NotPermitted with a remedy, and that nothing was written."""
    stored = await env.stored(KIND, NAME)
    assert ready_status(stored) == "False/NotPermitted"
    assert requests in ready_message(stored)
    assert "add pocket-id to spec.adminNamespaces of PocketIDInstance identity/main" in ready_message(stored)
    assert stored is not None
    assert "userID" not in stored["status"]
    assert env.fake.journal.writes() == []
    assert [
        item for item in (await env.client.list(SECRETS, NAMESPACE)).items if item["metadata"]["name"] != "api-key"
    ] == []


@pytest.mark.parametrize(("spec", "there"), [
    ({"username": {"value": "boss"}, "apiKeys": [{"name": "key"}]}, {}),
    ({"username": {"value": "boss"}}, {"isAdmin": False}),
    ({"email": {"value": "boss@example.org"}}, {"isAdmin": False}),
    ({"userID": "00000001-0000-4000-8000-000000000000"}, {"isAdmin": False}),
], ids=["administrator", "name", "address", "id"])  # fmt: skip
async def test_tenant_cannot_adopt_an_existing_user(env: Harness, spec: dict[str, Any], there: dict[str, Any]) -> None:
    """A tenant that could set the email address would receive the user's login codes."""
    user = add_user(env, **there)
    before = dict(user.settings)
    await env.create(KIND, NAME, **spec)
    await env.settle(NAME)
    await assert_not_permitted(env, "'boss'")
    assert user.settings == before


async def test_restoring_the_id_in_the_status_restores_ownership(env: Harness) -> None:
    await env.create(KIND, NAME, deletionPolicy="Orphan")
    await env.settle(NAME)
    stored = await env.stored(KIND, NAME)
    assert stored is not None
    id = stored["status"]["userID"]
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    await env.create(KIND, NAME)
    await env.settle(NAME)
    stored = await env.stored(KIND, NAME)
    assert ready_status(stored) == "False/NotPermitted"
    assert "have its id written to status.userID (kubectl edit --subresource=status)" in ready_message(stored)
    home = {"namespace": INSTANCE_NAMESPACE, "name": "main", "url": env.url}
    await env.set_status(KIND, NAME, userID=id, instance=home)
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"
    assert len([user for user in env.fake.store.users if user != STATIC_OWNER]) == 1


async def test_tenant_cannot_create_an_administrator(env: Harness) -> None:
    await env.create(KIND, NAME, admin=True, apiKeys=[{"name": "key"}])
    await env.settle(NAME)
    await assert_not_permitted(env, "spec.admin creates an administrator")


async def test_tenant_recovers_its_own_user_but_cannot_promote_it(env: Harness) -> None:
    await env.create(KIND, NAME, email={"value": "ada@example.org"}, apiKeys=[{"name": "key"}])
    await env.settle(NAME)
    stored = await env.stored(KIND, NAME)
    assert ready_status(stored) == "True/Reconciled"
    await env.set_status(KIND, NAME, userID=None)
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"
    await env.edit(KIND, NAME, admin=True)
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "False/NotPermitted"
    assert not [user for user in env.fake.store.users.values() if user.id != STATIC_OWNER and user.settings["isAdmin"]]


@pytest.mark.slow
@pytest.mark.parametrize("names", [{}, {"displayName": {"value": "Ada L."}}], ids=["undeclared", "declared"])
async def test_declared_id_recovers_from_lost_responses_and_crashes(
    env: Harness, tmp_path: Path, names: dict[str, Any]
) -> None:
    counter = itertools.count()
    id = "00000002-0000-4000-8000-000000000000"
    env.fake.faults.add("drop_after", method="POST", path="users")
    await env.create(KIND, NAME, userID=id, **names)
    await env.settle(NAME)
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"

    @contextlib.asynccontextmanager
    async def fresh() -> AsyncIterator[Harness]:
        async with tenant_harness(tmp_path / str(next(counter)), CONTROLLER) as created:
            await created.create(KIND, NAME, userID=id, **names)
            yield created

    async def drive(env: Harness, fence: Fence) -> None:
        async with env.context(fence) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, NAME))

    async def state(env: Harness) -> Any:
        return env.fake.store.users[id].settings["displayName"], ready_status(await env.stored(KIND, NAME))

    assert await every_crash_point(fresh, drive, state) >= 7
    assert env.fake.store.users[id].settings["displayName"] == ("Ada L." if names else "ada")


async def test_tenant_keys_are_revoked_when_the_user_becomes_an_administrator(env: Harness) -> None:
    """The tenant holds the token, which would now control the whole server."""
    await env.create(KIND, NAME, apiKeys=[{"name": "key"}, {"name": "cron"}])
    await env.settle(NAME)
    stored = await env.stored(KIND, NAME)
    assert stored is not None
    token = (await env.secret_data("ada-key-key"))["token"]
    user = env.fake.store.users[stored["status"]["userID"]]
    user.settings["isAdmin"] = True
    assert digest(token) in {key.digest for key in env.fake.store.keys.values()}
    await env.settle(NAME)
    stored = await env.stored(KIND, NAME)
    assert ready_status(stored) == "False/NotPermitted"
    assert stored is not None
    assert "apiKeys" not in stored["status"]
    assert env.fake.store.keys == {}
    secrets = {item["metadata"]["name"] for item in (await env.client.list(SECRETS, NAMESPACE)).items}
    assert secrets == {"api-key", "ada-user-data"}
    user.settings["isAdmin"] = False
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"
    assert digest((await env.secret_data("ada-key-key"))["token"]) in {
        key.digest for key in env.fake.store.keys.values()
    }


async def test_admin_namespace_can_adopt_an_administrator(env: Harness) -> None:
    user = add_user(env)
    await env.client.patch(
        INSTANCE.resource, Key(INSTANCE_NAMESPACE, "main"), {"spec": {"adminNamespaces": [NAMESPACE]}}
    )
    await env.create(KIND, NAME, userID=user.id, username={"value": "boss"}, admin=True)
    await env.settle(NAME)
    stored = await env.stored(KIND, NAME)
    assert ready_status(stored) == "True/Reconciled"
    assert stored is not None
    assert stored["status"]["userID"] == user.id
