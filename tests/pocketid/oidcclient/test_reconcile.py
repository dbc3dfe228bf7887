"""The client controller's basic lifecycle: creation, rotation, steady state and deletion."""

import asyncio

import pytest
from tests.crashpoints import reconcile_until_stable
from tests.fakes.pocketid import COMPARED

from moorage.core.meta import Key
from moorage.core.outcome import Done
from moorage.kube.resources import SECRETS
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.oidcclient import KIND

from .harness import CALLBACK, KEY, NAMESPACE, SECRET, Harness


@pytest.mark.pocketid("2.14.0", *COMPARED)
async def test_client_is_created_and_its_stored_secret_authenticates(env: Harness) -> None:
    await env.create()
    assert isinstance(await env.settle(), Done)
    created = env.server_client()
    assert await env.ready_status() == ("True/Reconciled", "Pocket-ID has the client as declared")
    stored = await env.credentials()
    assert stored["client_id"] == created.id
    assert stored["token_url"] == f"{env.url}/api/oidc/token"
    assert stored["callback_urls"] == f'["{CALLBACK}"]'
    await env.verified_secret()
    own_secret = [f"POST clients/{created.id}/secrets"] if env.fake.level < (2, 17) else []
    requests = ["GET clients", "POST clients", *own_secret, f"GET clients/{created.id}"]
    assert env.fake.journal.calls()[: len(requests)] == requests
    status = await env.status()
    assert status["clientID"] == created.id
    assert status["instance"] == {"namespace": NAMESPACE, "name": "pocketid", "url": env.url}
    assert [item["current"] for item in status["secrets"]] == [True]
    assert "initialSecretPending" not in status


@pytest.mark.case("PIDS19")
async def test_new_secret_is_stored_before_the_old_one_is_deleted(env: Harness) -> None:
    await env.create()
    await env.settle()
    old, id = await env.verified_secret(), env.server_client().id
    gate = env.fake.faults.add("hold", method="DELETE", path="*/secrets/*")
    await env.annotate(regenerate_client_secret="true")
    async with asyncio.TaskGroup() as group:
        group.create_task(env.settle())
        async with asyncio.timeout(30):
            await gate.reached.wait()
        assert await env.verified_secret() != old
        assert await env.login(id, old) == 200
        gate.release()
    assert await env.login(id, old) == 401


@pytest.mark.case("PIDC10")
async def test_second_reconcile_only_lists_clients(env: Harness) -> None:
    await env.create()
    await env.settle()
    env.fake.journal.clear()
    async with env.context() as ctx:
        before = ctx.client.writes
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
        assert ctx.client.writes == before
    assert env.fake.journal.calls() == ["GET clients"]


async def test_deleting_the_resource_deletes_the_client(env: Harness) -> None:
    await env.create()
    await env.settle()
    owner = (await env.client.get(SECRETS, Key(NAMESPACE, SECRET)))["metadata"]["ownerReferences"]
    assert [item["kind"] for item in owner] == ["PocketIDOIDCClient"]
    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    assert env.fake.store.clients == {}
    assert await env.stored() is None


@pytest.mark.case("PIDF4")
async def test_deletion_finishes_if_the_client_is_gone(env: Harness) -> None:
    await env.create()
    await env.settle()
    env.fake.store.delete_client(env.server_client().id)
    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    assert await env.stored() is None


async def test_retain_leaves_the_client_in_pocketid(env: Harness) -> None:
    await env.create(deletionPolicy="Retain")
    await env.settle()
    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    assert len(env.fake.store.clients) == 1
    assert await env.stored() is None
    assert env.events[-1].reason == "ClientRetained"
