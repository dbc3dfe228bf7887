"""Existing API keys survive a takeover, and a changed email address is not verified."""

from collections.abc import AsyncIterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from tests.fakes.pocketid.model import ApiKey, digest

from moorage.core.meta import Key, owner_reference, ref_of
from moorage.core.timestamps import format_timestamp
from moorage.kube.resources import SECRETS
from moorage.pocketid.types.user import FINALIZER
from moorage.pocketid.types.user import KIND as USER
from moorage.pocketid.user.controller import CONTROLLER

from .harness import NAMESPACE, Harness, harness, ready_status, tenant_harness
from .users import KIND, NAME, add_user, create_ready, only_user


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path, CONTROLLER) as created:
        yield created


async def existing_key(env: Harness, *, admin: bool = False, **declared: Any) -> str:
    """Create a user and a key as pocket-id-operator leaves them, and return the ID of the key."""
    user, now = add_user(env, NAME, "ada@example.org", isAdmin=admin), env.fake.clock.now()
    key = ApiKey(user.id, digest("working"), "cli", "", now + 10**9, now)
    env.fake.store.keys[key.id] = key
    resource = await env.create(KIND, NAME, admin=admin, apiKeys=[{"name": "cli", **declared}])
    owners = [] if "secretRef" in declared else [owner_reference(ref_of(resource))]
    meta = {"name": "ada-cli-key", "namespace": NAMESPACE, "ownerReferences": owners}
    await env.client.create(SECRETS, {"metadata": meta, "stringData": {"token": "working"}})
    recorded = {"name": "cli", "id": key.id, "secretName": "ada-cli-key", "secretKey": "token"}
    await env.set_status(KIND, NAME, userID=user.id, apiKeys=[recorded])
    return key.id


async def assert_kept(env: Harness, id: str, reason: str = "True/Reconciled") -> None:
    for _ in range(2):
        await env.settle(NAME)
        assert ready_status(await env.stored(KIND, NAME)) == reason
        assert list(env.fake.store.keys) == [id]
        assert await env.secret_data("ada-cli-key") == {"token": "working"}


@pytest.mark.parametrize("declared", [{}, {"expiresAt": "2096-01-01T00:00:00Z"}])
async def test_an_inherited_key_works_until_it_is_removed_from_the_spec(env: Harness, declared: dict[str, Any]) -> None:
    await assert_kept(env, await existing_key(env, **declared))
    await env.edit(KIND, NAME, apiKeys=None)
    await env.settle(NAME)
    assert not env.fake.store.keys


async def test_an_administrator_in_an_untrusted_namespace_keeps_inherited_keys(tmp_path: Path) -> None:
    async with tenant_harness(tmp_path, CONTROLLER) as env:
        await assert_kept(env, await existing_key(env, admin=True), "False/NotPermitted")


async def test_a_supplied_token_is_left_alone(env: Harness) -> None:
    id = await existing_key(env, secretRef={"name": "ada-cli-key", "key": "token"})
    before = await env.client.get(SECRETS, Key(NAMESPACE, "ada-cli-key"))
    await assert_kept(env, id)
    del env.fake.store.users[only_user(env).id]
    await env.settle(NAME)
    assert await env.client.get(SECRETS, Key(NAMESPACE, "ada-cli-key")) == before


@pytest.mark.parametrize("verifies_all", [False, True])
async def test_new_address_follows_the_servers_setting(env: Harness, verifies_all: bool) -> None:
    env.fake.config["emailsVerified"] = str(verifies_all).lower()

    user = await create_ready(env, email={"value": "ada@example.org"})

    assert user.settings["emailVerified"] is verifies_all


async def test_placeholder_address_is_never_verified(env: Harness) -> None:
    env.fake.config["emailsVerified"] = "true"

    user = await create_ready(env)

    assert user.settings["emailVerified"] is False


@pytest.mark.parametrize("verifies_all", [False, True])
async def test_changing_the_address_resets_verification(env: Harness, verifies_all: bool) -> None:
    env.fake.config["emailsVerified"] = str(verifies_all).lower()
    (await create_ready(env, email={"value": "ada@example.org"})).settings["emailVerified"] = True
    await env.edit(KIND, NAME, firstName={"value": "Augusta"})
    await env.settle(NAME)
    assert only_user(env).settings["emailVerified"]
    await env.edit(KIND, NAME, email={"value": "other@example.org"})
    await env.settle(NAME)
    assert (only_user(env).settings["email"], only_user(env).settings["emailVerified"]) == (
        "other@example.org",
        verifies_all,
    )


async def test_changed_address_is_unverified_if_the_key_cannot_read_the_configuration(env: Harness) -> None:
    env.fake.config["emailsVerified"] = "true"
    (await create_ready(env, email={"value": "ada@example.org"})).settings["emailVerified"] = True
    env.fake.faults.add("status", status=403, code="forbidden", path="application-configuration/all", times=-1)
    await env.edit(KIND, NAME, email={"value": "other@example.org"})
    await env.settle(NAME)
    assert (only_user(env).settings["email"], only_user(env).settings["emailVerified"]) == ("other@example.org", False)


@pytest.mark.slow
@pytest.mark.parametrize("username", ["ann@example.org", "a..b", "a.@.b"])
async def test_generated_values_fit_the_server(env: Harness, username: str) -> None:
    user = await create_ready(
        env, username={"value": username}, firstName={"value": "f" * 50}, lastName={"value": "l" * 50}
    )
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"
    assert len(user.settings["displayName"]) == 100
    assert user.settings["email"].count("@") == 1
    assert ".." not in user.settings["email"]


async def test_a_value_may_name_its_secret_directly(env: Harness) -> None:
    await env.set_secret("profile", mail="ada@example.org")
    missing = {"valueFrom": {"name": "profile", "key": "other", "optional": True}}
    user = await create_ready(env, email={"valueFrom": {"name": "profile", "key": "mail"}}, lastName=missing)
    assert (user.settings["email"], user.settings["lastName"]) == ("ada@example.org", "")


@pytest.mark.parametrize("ours", [[], [FINALIZER]])
async def test_the_group_finalizer_does_not_block_deletion(env: Harness, ours: list[str]) -> None:
    await create_ready(env)
    finalizers = [*ours, "pocketid.internal/user-group-finalizer"]
    await env.client.patch(USER.resource, Key(NAMESPACE, NAME), {"metadata": {"finalizers": finalizers}})
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert await env.stored(KIND, NAME) is None


@pytest.mark.parametrize(("minutes", "kept"), [(30, True), (-30, False)])
async def test_an_inherited_login_link_stays_until_it_expires(env: Harness, minutes: int, kept: bool) -> None:
    await existing_key(env)
    expiry = format_timestamp(datetime.now(UTC) + timedelta(minutes=minutes))
    await env.set_status(KIND, NAME, oneTimeLoginToken="code", oneTimeLoginURL="/lc/code", oneTimeLoginExpiresAt=expiry)
    for _ in range(2):
        await env.settle(NAME)
    status = (await env.stored(KIND, NAME))["status"]
    assert ("oneTimeLoginToken" in status, "oneTimeLoginURL" in status) == (kept, kept)
