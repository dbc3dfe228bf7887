"""Existing API keys survive a takeover, and a changed email address is not verified."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.fakes.pocketid.model import ApiKey, digest

from moorage.core.meta import Key, owner_reference, ref_of
from moorage.kube.resources import SECRETS
from moorage.pocketid.user.controller import CONTROLLER

from .scene import NAMESPACE, Scene, elsewhere, ready, scene
from .test_user import KIND, NAME, only, place, settled


@pytest.fixture
async def here(tmp_path: Path) -> AsyncIterator[Scene]:
    async with scene(tmp_path, CONTROLLER) as made:
        yield made


async def existing_key(here: Scene, *, admin: bool = False, **declared: Any) -> str:
    """Create a user and a key as pocket-id-operator leaves them, and return the ID of the key."""
    user, now = place(here, NAME, "ada@example.org", isAdmin=admin), here.fake.clock.now()
    key = ApiKey(user.id, digest("working"), "cli", "", now + 10**9, now)
    here.fake.store.keys[key.id] = key
    resource = await here.make(KIND, NAME, admin=admin, apiKeys=[{"name": "cli", **declared}])
    owners = [] if "secretRef" in declared else [owner_reference(ref_of(resource))]
    meta = {"name": "ada-cli-key", "namespace": NAMESPACE, "ownerReferences": owners}
    await here.client.create(SECRETS, {"metadata": meta, "stringData": {"token": "working"}})
    recorded = {"name": "cli", "id": key.id, "secretName": "ada-cli-key", "secretKey": "token"}
    await here.says(KIND, NAME, userID=user.id, apiKeys=[recorded])
    return key.id


async def assert_kept(here: Scene, id: str, reason: str = "True/Reconciled") -> None:
    for _ in range(2):
        await here.settle(NAME)
        assert ready(await here.stored(KIND, NAME)) == reason
        assert list(here.fake.store.keys) == [id]
        assert await here.secret_data("ada-cli-key") == {"token": "working"}


@pytest.mark.parametrize("declared", [{}, {"expiresAt": "2096-01-01T00:00:00Z"}])
async def test_an_inherited_key_works_until_it_is_removed_from_the_spec(here: Scene, declared: dict[str, Any]) -> None:
    await assert_kept(here, await existing_key(here, **declared))
    await here.edit(KIND, NAME, apiKeys=None)
    await here.settle(NAME)
    assert not here.fake.store.keys


async def test_an_administrator_in_an_untrusted_namespace_keeps_inherited_keys(tmp_path: Path) -> None:
    async with elsewhere(tmp_path, CONTROLLER) as here:
        await assert_kept(here, await existing_key(here, admin=True), "False/NotPermitted")


async def test_a_supplied_token_is_left_alone(here: Scene) -> None:
    id = await existing_key(here, secretRef={"name": "ada-cli-key", "key": "token"})
    before = await here.client.get(SECRETS, Key(NAMESPACE, "ada-cli-key"))
    await assert_kept(here, id)
    del here.fake.store.users[only(here).id]
    await here.settle(NAME)
    assert await here.client.get(SECRETS, Key(NAMESPACE, "ada-cli-key")) == before


@pytest.mark.parametrize("verifies_all", [False, True])
async def test_changing_the_address_resets_verification(here: Scene, verifies_all: bool) -> None:
    here.fake.config["emailsVerified"] = str(verifies_all).lower()
    (await settled(here, email={"value": "ada@example.org"})).settings["emailVerified"] = True
    await here.edit(KIND, NAME, firstName={"value": "Augusta"})
    await here.settle(NAME)
    assert only(here).settings["emailVerified"]
    await here.edit(KIND, NAME, email={"value": "other@example.org"})
    await here.settle(NAME)
    assert (only(here).settings["email"], only(here).settings["emailVerified"]) == ("other@example.org", verifies_all)
