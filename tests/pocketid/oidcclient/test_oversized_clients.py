"""Clients too large for the shared list cache are fetched individually, without affecting the others."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from tests.crashpoints import reconcile_until_stable

from moorage.core.meta import Key
from moorage.kube.resources import SECRETS
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.rest import rows
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

from .harness import CALLBACK, INSTANCE_KEY, KEY, Harness, add_server_client, harness
from .tenants import create_in, create_namespaces

HEAVY = tuple(Key("crowd", f"heavy{number}") for number in range(4))
URLS = [f"https://heavy.example.org/{index}" for index in range(250)]


@pytest.fixture
async def env(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Harness]:
    """A harness with one ordinary client, and oversized ones in another namespace."""
    async with harness(tmp_path) as created:
        await create_namespaces(created, "crowd")
        for key in HEAVY:
            await create_in(created, key.namespace, KIND, key.name, {"callbackUrls": URLS})
            await created.settle(key)
        await created.create()
        await created.settle()
        monkeypatch.setattr(rows, "MAX_LIST_SIZE", 64 << 10)
        created.fake.journal.clear()
        yield created


async def test_ordinary_client_needs_only_the_list(env: Harness) -> None:
    async with env.context() as ctx:
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
    assert [item.target for item in env.fake.journal.entries] == ["clients"]
    assert (await env.ready_status())[0] == "True/Reconciled"
    await env.verified_secret()


@pytest.mark.slow
async def test_oversized_client_is_fetched_individually_and_reconciled(env: Harness) -> None:
    key = HEAVY[0]
    id = (await env.client.get(KIND.resource, key))["status"]["clientID"]
    await env.settle(key)
    assert env.server_writes() == []
    assert [item.target for item in env.fake.journal.entries] == ["clients", f"clients/{id}"]
    env.server_client(id).settings["callbackURLs"] = [CALLBACK]
    await env.settle(key)
    assert env.server_client(id).settings["callbackURLs"] == URLS
    secret = await env.client.get(SECRETS, Key(key.namespace, f"{key.name}-oidc-credentials"))
    assert secret["data"]
    await env.client.delete(KIND.resource, key)
    await env.settle(key)
    assert id not in env.fake.store.clients


@pytest.mark.slow
async def test_oversized_client_is_adopted_by_name(env: Harness) -> None:
    add_server_client(env, "by-hand", name="by-hand", callbackURLs=URLS)
    await env.create("by-hand", callbackUrls=None)
    await env.settle(Key(KEY.namespace, "by-hand"))
    assert (await env.status("by-hand"))["clientID"] == "by-hand"
    assert env.server_client("by-hand").settings["callbackURLs"] == URLS


async def test_only_the_instance_reports_oversized_clients(env: Harness) -> None:
    await env.reconcile_instance()
    (ready_condition,) = (await env.client.get(INSTANCE.resource, INSTANCE_KEY))["status"]["conditions"]
    assert (ready_condition["status"], ready_condition["reason"]) == ("True", "Ready")
    assert "clients are too large for the shared cache and are fetched individually" in ready_condition["message"]
    assert (
        "of them in namespace crowd: limit them with a ResourceQuota on count/pocketidoidcclients.pocketid.internal"
        in ready_condition["message"]
    )
    await env.settle()
    assert "crowd" not in str(await env.status())
