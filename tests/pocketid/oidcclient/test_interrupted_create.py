"""Deleting a client whose creation was interrupted, so that its status has no ID.

A client that provably belongs to the resource is deleted. Any other candidate is kept and reported.
"""

from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable

from moorage.core.meta import JsonObject, Key
from moorage.kube.errors import NotFound
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

from .harness import CALLBACK, INSTANCE_KEY, KEY, Harness, add_server_client, harness, sync_cache
from .scenarios import harness_factory
from .tenants import MODES, TENANT, create_in, create_tenant_client, ready_status, reconcile_tenant

pytestmark = pytest.mark.case("PIDX3")


async def create_unanswered(env: Harness, key: Key = TENANT, **spec: Any) -> None:
    """Create the resource and reconcile it once, losing the response to the create request."""
    env.fake.faults.add("drop_after", method="POST", path="clients", times=1)
    await create_in(env, key.namespace, KIND, key.name, {"callbackUrls": [CALLBACK], **spec})
    await env.reconcile_once(key)
    assert len(env.fake.store.clients) == 1
    env.fake.journal.clear()


async def delete_resource(env: Harness, key: Key = TENANT) -> None:
    """Delete the resource, and assert that it is gone."""
    await env.client.delete(KIND.resource, key)
    await env.settle(key)
    with pytest.raises(NotFound):
        await env.client.get(KIND.resource, key)


def events(env: Harness, reason: str) -> list[str]:
    """Messages of the events of that reason."""
    return [event.message for event in env.events if event.reason == reason]


@pytest.mark.parametrize("spec", MODES.values(), ids=list(MODES))
async def test_client_with_the_ownership_marker_is_deleted(tenant_env: Harness, spec: JsonObject) -> None:
    await create_unanswered(tenant_env, **spec)
    await delete_resource(tenant_env)
    assert tenant_env.fake.store.clients == {}
    assert [item.method for item in tenant_env.fake.journal] == ["GET", "DELETE", "GET"]
    assert ready_status(await create_tenant_client(tenant_env, **spec)) == "True/Reconciled"


async def test_retain_policy_keeps_the_client(tenant_env: Harness) -> None:
    await create_unanswered(tenant_env, deletionPolicy="Retain")
    await delete_resource(tenant_env)
    assert len(tenant_env.fake.store.clients) == 1
    assert tenant_env.fake.journal.calls() == []


async def test_derived_id_proves_ownership_in_a_trusted_namespace(tenant_env: Harness) -> None:
    await create_unanswered(tenant_env, KEY)
    await delete_resource(tenant_env, KEY)
    assert tenant_env.fake.store.clients == {}


async def test_client_of_uncertain_ownership_is_kept_and_reported(tenant_env: Harness) -> None:
    """Trusted namespaces create a client with a declared ID without an ownership marker."""
    await create_unanswered(tenant_env, KEY, clientID="wiki-app")
    await delete_resource(tenant_env, KEY)
    (id,) = tenant_env.fake.store.clients
    (message,) = events(tenant_env, "ClientOrphaned")
    assert f"client {id} may belong to this resource" in message


async def test_failed_create_reports_no_orphan(tenant_env: Harness) -> None:
    tenant_env.fake.faults.add("status", method="POST", path="clients", status=503, times=1)
    for key in (KEY, TENANT):
        await create_in(tenant_env, key.namespace, KIND, key.name, {"callbackUrls": [CALLBACK]})
        await tenant_env.reconcile_once(key)
        await delete_resource(tenant_env, key)
    assert events(tenant_env, "ClientOrphaned") == []


async def test_foreign_client_with_the_declared_id_is_kept(tenant_env: Harness) -> None:
    add_server_client(tenant_env, "grafana")
    assert ready_status(await create_tenant_client(tenant_env, clientID="grafana")) == "False/NotPermitted"
    await delete_resource(tenant_env)
    assert list(tenant_env.fake.store.clients) == ["grafana"]
    assert events(tenant_env, "ClientOrphaned") == []


@pytest.mark.parametrize("spec", MODES.values(), ids=list(MODES))
async def test_client_adopted_by_another_resource_is_kept(tenant_env: Harness, spec: JsonObject) -> None:
    await create_unanswered(tenant_env, **spec)
    (id,) = tenant_env.fake.store.clients
    await tenant_env.create("successor", clientID=id)
    successor = Key(KEY.namespace, "successor")
    await tenant_env.settle(successor)
    assert (await tenant_env.ready_status("successor"))[0] == "True/Reconciled"
    await delete_resource(tenant_env)
    assert list(tenant_env.fake.store.clients) == [id]
    await tenant_env.verified_secret("successor-oidc-credentials")


async def test_forbidden_deletion_names_the_instance_and_the_remedy(tenant_env: Harness) -> None:
    await create_unanswered(tenant_env)
    tenant_env.fake.faults.add("status", method="GET", path="clients", status=403, code="forbidden", times=-1)
    await tenant_env.client.delete(KIND.resource, TENANT)
    await tenant_env.settle(TENANT)
    (ready,) = (await tenant_env.client.get(KIND.resource, TENANT))["status"]["conditions"]
    assert (
        f"PocketIDInstance apps/pocketid: GET {tenant_env.fake.path('clients')}: Pocket-ID answered 403"
        in ready["message"]
    )
    assert "set deletionPolicy to Retain to leave the client in Pocket-ID" in ready["message"]
    await tenant_env.client.patch(KIND.resource, TENANT, {"spec": {"deletionPolicy": "Retain"}})
    await tenant_env.settle(TENANT)
    assert not await tenant_env.exists(TENANT)


async def test_deletion_waits_for_an_unavailable_server(tenant_env: Harness) -> None:
    await create_unanswered(tenant_env)
    tenant_env.fake.faults.add("status", status=503, times=-1)
    await tenant_env.client.delete(KIND.resource, TENANT)
    await tenant_env.settle(TENANT)
    assert ready_status(await reconcile_tenant(tenant_env)) == "False/APIClientError"
    tenant_env.fake.faults.clear()
    await tenant_env.settle(TENANT)
    assert tenant_env.fake.store.clients == {}


async def test_client_never_sent_to_a_server_is_deleted_without_requests(tenant_env: Harness) -> None:
    gone = {"external": {"url": tenant_env.url, "apiKeySecretRef": {"name": "absent", "key": "token"}}}
    await tenant_env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": gone})
    await tenant_env.reconcile_instance()
    assert ready_status(await create_tenant_client(tenant_env)).startswith("False/")
    tenant_env.fake.journal.clear()
    await delete_resource(tenant_env)
    assert tenant_env.fake.journal.calls() == []


async def test_recorded_id_is_deleted_without_a_lookup(tenant_env: Harness) -> None:
    await create_tenant_client(tenant_env)
    tenant_env.fake.journal.clear()
    await delete_resource(tenant_env)
    assert [item.method for item in tenant_env.fake.journal] == ["DELETE", "GET"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "spec", [MODES["kept"], {**MODES["kept"], "clientID": "wiki-app"}], ids=["generated", "declared"]
)
async def test_deletion_after_a_crash_during_creation_leaves_no_client(tmp_path: Path, spec: JsonObject) -> None:
    for allowed in range(9):
        async with harness(tmp_path / str(allowed)) as env:
            await env.create(**spec)
            fence = Fence(allowed)
            await env.run_until_crash(fence)
            await env.client.delete(KIND.resource, KEY)
            await env.settle()
            assert env.fake.store.clients == {}, f"killed after write {allowed}"
            if not fence.killed.is_set():
                return
    raise AssertionError("creation takes more writes than expected")


@pytest.mark.slow
@pytest.mark.timeout(900)
async def test_deletion_recovers_from_every_crash_point(tmp_path: Path) -> None:
    async def begun(env: Harness) -> None:
        await create_unanswered(env, KEY, **MODES["kept"])
        await env.client.delete(KIND.resource, KEY)

    async def drive(env: Harness, fence: Fence) -> None:
        if await env.stored() is not None:
            async with env.context(fence) as ctx:
                await sync_cache(env, ctx)
                await reconcile_until_stable(CONTROLLER, ctx, KEY)

    async def state(env: Harness) -> Any:
        return await env.stored(), list(env.fake.store.clients)

    assert await every_crash_point(harness_factory(tmp_path, begun), drive, state) >= 2
