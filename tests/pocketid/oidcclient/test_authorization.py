"""A namespace outside `adminNamespaces` can create clients, but cannot adopt existing ones."""

import base64
import contextlib
import copy
import itertools
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable
from tests.fakes.pocketid import Fake, serving

from moorage.core.meta import JsonObject, Key
from moorage.kube.resources import SECRETS
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

from .harness import CALLBACK, INSTANCE_KEY, Harness, add_server_client, harness
from .login_checks import check_logins
from .tenants import (
    MODES,
    SELECT_NOTHING,
    TENANT,
    create_in,
    create_namespaces,
    create_own_instance,
    create_tenant_client,
    ready_status,
    reconcile_tenant,
    tenant_secret_works,
)


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    """A harness with a tenant namespace, which the instance allows but does not trust."""
    async with harness(tmp_path) as created:
        await create_namespaces(created, TENANT.namespace)
        yield created
        await check_logins(created)


async def set_admin_namespaces(env: Harness, *spaces: str) -> None:
    """Set the instance's `adminNamespaces`."""
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": {"adminNamespaces": list(spaces)}})


@pytest.mark.case("B74")
@pytest.mark.parametrize(
    "spec", [{}, {"clientID": "payroll"}, {"clientID": "payroll", **MODES["kept"]}], ids=["name", "id", "kept"]
)
async def test_tenant_cannot_adopt_an_existing_client(env: Harness, spec: JsonObject) -> None:
    client = add_server_client(env, "payroll", isGroupRestricted=True)
    env.fake.place_legacy_secret("payroll", "somebody-elses-secret")
    before = copy.deepcopy(client.settings)
    found = await create_tenant_client(env, **spec)
    assert ready_status(found) == "False/NotPermitted"
    (ready,) = found["status"]["conditions"]
    assert "client 'wiki' (id payroll) already exists" in ready["message"]
    assert "add team to spec.adminNamespaces of PocketIDInstance apps/pocketid" in ready["message"]
    assert not {"clientID", "initialSecretPending"} & set(found["status"])
    await env.client.delete(KIND.resource, TENANT)
    await env.settle(TENANT)
    assert env.server_writes() == []
    assert client.settings == before
    assert env.fake.authenticates("payroll", "somebody-elses-secret")
    assert "ClientAdopted" not in [event.reason for event in env.events]


@pytest.mark.case("PIDC5", "PIDC6")
@pytest.mark.parametrize("spec", [{}, {"clientID": "payroll"}], ids=["name", "id"])
async def test_admin_namespace_can_adopt_an_existing_client(env: Harness, spec: JsonObject) -> None:
    add_server_client(env, "payroll", isGroupRestricted=True)
    await set_admin_namespaces(env, TENANT.namespace)
    found = await create_tenant_client(env, allowAllUsers=True, **spec)
    assert ready_status(found) == "True/Reconciled"
    assert found["status"]["clientID"] == "payroll"
    assert await tenant_secret_works(env)


async def test_earlier_tenant_resource_does_not_block_a_trusted_one(env: Harness) -> None:
    add_server_client(env, "payroll")
    assert ready_status(await create_tenant_client(env, clientID="payroll")) == "False/NotPermitted"
    await env.create(clientID="payroll")
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    await env.verified_secret()
    assert ready_status(await reconcile_tenant(env)) == "False/Conflict"


@pytest.mark.parametrize("status", [400, 500, 503])
@pytest.mark.parametrize("spec", MODES.values(), ids=MODES)
async def test_failed_create_gives_no_claim_on_a_later_client(env: Harness, spec: JsonObject, status: int) -> None:
    code = "validation_failed" if status == 400 else "internal"
    env.fake.faults.add("status", method="POST", path="clients", status=status, code=code, times=-1)
    found = await create_tenant_client(env, **spec)
    assert ready_status(found) == "False/APIClientError"
    assert "initialSecretPending" not in found["status"]
    await env.client.patch(KIND.resource, TENANT, {"spec": SELECT_NOTHING})
    assert ready_status(await reconcile_tenant(env)) == "False/InstanceSelectionError"
    env.fake.faults.clear()
    client = add_server_client(env, spec.get("clientID", "payroll"), isGroupRestricted=True)
    env.fake.place_legacy_secret(client.id, "somebody-elses-secret")
    assert ready_status(await reconcile_tenant(env)) == "False/InstanceSelectionError"
    await env.client.patch(KIND.resource, TENANT, {"spec": {"instanceSelector": None}})
    assert ready_status(await reconcile_tenant(env)) == "False/NotPermitted"
    assert client.settings["isGroupRestricted"] is True
    assert env.fake.authenticates(client.id, "somebody-elses-secret")


async def test_initial_secret_pending_does_not_prove_ownership(env: Harness) -> None:
    """Only the recorded ID or the ownership marker does. The flag could be years old."""
    client = add_server_client(env, "payroll", isGroupRestricted=True)
    await create_in(env, TENANT.namespace, KIND, TENANT.name, {"callbackUrls": [CALLBACK], "clientID": "payroll"})
    await env.client.patch(KIND.resource, TENANT, {"status": {"initialSecretPending": True}}, subresource="status")
    assert ready_status(await reconcile_tenant(env)) == "False/NotPermitted"
    assert client.settings["isGroupRestricted"] is True
    assert env.server_writes() == []


async def test_ownership_marker_is_replaced_once_the_id_is_recorded(env: Harness) -> None:
    await create_in(env, TENANT.namespace, KIND, TENANT.name, {"callbackUrls": [CALLBACK], **MODES["declared"]})
    await env.reconcile_once(TENANT)
    first = env.server_client().settings["name"]
    assert first != "wiki"
    found = await env.client.get(KIND.resource, TENANT)
    assert (ready_status(found), found["status"]["clientID"]) == ("False/Creating", "wiki-app")
    assert ready_status(await reconcile_tenant(env)) == "True/Reconciled"
    assert env.server_client().settings["name"] == "wiki"
    assert "ClientAdopted" not in [event.reason for event in env.events]


@pytest.mark.slow
@pytest.mark.parametrize("spec", MODES.values(), ids=MODES)
async def test_tenant_client_recovers_from_every_crash_point(tmp_path: Path, spec: JsonObject) -> None:
    numbers = itertools.count()

    @contextlib.asynccontextmanager
    async def fresh_harness() -> AsyncIterator[Harness]:
        async with harness(tmp_path / str(next(numbers))) as env:
            await create_namespaces(env, TENANT.namespace)
            await create_in(env, TENANT.namespace, KIND, TENANT.name, {"callbackUrls": [CALLBACK], **spec})
            yield env

    async def drive(env: Harness, fence: Fence) -> None:
        async with env.context(fence) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, TENANT)

    async def state(env: Harness) -> Any:
        found = await env.client.get(KIND.resource, TENANT)
        client = env.server_client()
        return (
            ready_status(found),
            found["status"]["clientID"] == client.id,
            len(client.secrets),
            await tenant_secret_works(env),
        )

    assert await every_crash_point(fresh_harness, drive, state) >= (
        5 if Fake().level < (2, 17) else 4
    )  # with its secret


@pytest.mark.case("PIDX3")
@pytest.mark.parametrize("spec", MODES.values(), ids=MODES)
async def test_tenant_client_recovers_from_a_lost_create_response(env: Harness, spec: JsonObject) -> None:
    env.fake.faults.add("drop_after", method="POST", path="clients")
    assert ready_status(await create_tenant_client(env, **spec)) in ("True/Reconciled", "False/APIClientError")
    assert ready_status(await reconcile_tenant(env)) == "True/Reconciled"
    assert len(env.server_client().secrets) == 1
    assert await tenant_secret_works(env)


@pytest.mark.case("PIDX14")
@pytest.mark.parametrize("kind", ["drop_after", "status"])
async def test_tenant_move_recovers_from_a_failed_create(env: Harness, kind: str) -> None:
    other = Fake(api_key=env.fake.api_key)
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"labels": {"at": "first"}}})
    async with serving(other) as url:
        await env.create_instance("second", url)
        second = Key(INSTANCE_KEY.namespace, "second")
        await env.client.patch(INSTANCE.resource, second, {"metadata": {"labels": {"at": "second"}}})
        await env.reconcile_instance(second)
        await create_tenant_client(env, instanceSelector={"matchLabels": {"at": "first"}}, **MODES["declared"])
        other.faults.add(kind, method="POST", path="clients", **({"status": 503} if kind == "status" else {}))
        await env.client.patch(KIND.resource, TENANT, {"spec": {"instanceSelector": {"matchLabels": {"at": "second"}}}})
        await reconcile_tenant(env)
        assert ready_status(await reconcile_tenant(env)) == "True/Reconciled"
        assert (len(env.fake.store.clients), len(other.store.clients)) == (0, 1)
        found = await env.client.get(SECRETS, Key(TENANT.namespace, "wiki-oidc-credentials"))
        assert other.authenticates("wiki-app", base64.b64decode(found["data"]["client_secret"]).decode())
        await check_logins(env)


@pytest.mark.case("PIDC9")
async def test_tenant_client_deleted_in_pocketid_is_recreated(env: Harness) -> None:
    await create_tenant_client(env)
    env.fake.store.delete_client(env.server_client().id)
    assert ready_status(await reconcile_tenant(env)) == "True/Reconciled"
    assert await tenant_secret_works(env)
    assert "ClientLost" in [event.reason for event in env.events]


async def test_id_from_a_tenants_own_server_does_not_allow_adoption(env: Harness) -> None:
    """A tenant's own server can return any ID."""
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"labels": {"team": "a"}}})
    client = add_server_client(env, "payroll", isGroupRestricted=True)
    own = Fake()
    selector = {"matchLabels": {"team": "own"}}
    async with serving(own) as url:
        await create_own_instance(env, TENANT.namespace, url, own, team="own")
        found = await create_tenant_client(env, clientID="payroll", instanceSelector=selector)
        assert found["status"]["clientID"] == "payroll"
        spec = {"instanceSelector": {"matchLabels": {"team": "a"}}}
        await env.client.patch(KIND.resource, TENANT, {"spec": spec})
        assert ready_status(await reconcile_tenant(env)) == "False/NotPermitted"
        await env.client.delete(INSTANCE.resource, Key(TENANT.namespace, "own"))
        await env.client.patch(KIND.resource, TENANT, {"status": {"initialSecretPending": True}}, subresource="status")
        assert ready_status(await reconcile_tenant(env)) == "False/NotPermitted"
    assert client.settings["isGroupRestricted"] is True
    assert env.server_writes() == []


@pytest.mark.case("PIDF5")
async def test_tenant_cannot_manage_a_metadata_document_client(env: Harness) -> None:
    """All users of the application share such a client."""
    id = "https://app.example.org/client.json"
    assert (
        ready_status(await create_tenant_client(env, callbackUrls=None, clientID=id, skipConsent=True))
        == "False/NotPermitted"
    )
    env.fake.place_cimd_client(id, "App", ["https://app.example.org/cb"])
    assert ready_status(await reconcile_tenant(env)) == "False/NotPermitted"
    await env.client.delete(KIND.resource, TENANT)
    await env.settle(TENANT)
    assert env.server_client().settings["skipConsent"] is False
    assert env.server_writes() == []


async def test_id_recorded_through_a_non_admin_instance_proves_nothing(
    env: Harness,
) -> None:
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"labels": {"team": "a"}}})
    client = add_server_client(env, "payroll", isGroupRestricted=True)
    await create_own_instance(env, TENANT.namespace, env.url, Fake(api_key=env.fake.plain_key()), team="own")
    seen_there = {"instance": {"namespace": TENANT.namespace, "name": "own", "url": env.url}, "clientID": "payroll"}
    spec = {"clientID": "payroll", "callbackUrls": [CALLBACK], "instanceSelector": {"matchLabels": {"team": "own"}}}
    await create_in(env, TENANT.namespace, KIND, TENANT.name, spec)
    await env.client.patch(KIND.resource, TENANT, {"status": seen_there}, subresource="status")
    await env.client.patch(KIND.resource, TENANT, {"spec": {"instanceSelector": {"matchLabels": {"team": "a"}}}})
    assert ready_status(await reconcile_tenant(env)) == "False/NotPermitted"
    assert client.settings["isGroupRestricted"] is True
    assert env.server_writes() == []
    await env.create(clientID="payroll", allowAllUsers=True, instanceSelector={"matchLabels": {"team": "a"}})
    await env.settle()
    assert (await env.ready_status())[0] == "True/Reconciled"
    await env.verified_secret()
    assert ready_status(await reconcile_tenant(env)) == "False/Conflict"


async def test_id_recorded_through_a_tenants_instance_does_not_allow_adoption(
    env: Harness,
) -> None:
    """An instance trusts its own namespace, so its records prove nothing to another instance."""
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"labels": {"team": "a"}}})
    client = add_server_client(env, "payroll", isGroupRestricted=True)
    await create_own_instance(env, TENANT.namespace, env.url, env.fake, team="own")
    found = await create_tenant_client(
        env, clientID="payroll", allowAllUsers=True, instanceSelector={"matchLabels": {"team": "own"}}
    )
    assert found["status"]["clientID"] == "payroll"
    client.settings["isGroupRestricted"] = True
    env.fake.journal.clear()
    await env.client.patch(KIND.resource, TENANT, {"spec": {"instanceSelector": {"matchLabels": {"team": "a"}}}})
    assert ready_status(await reconcile_tenant(env)) == "False/NotPermitted"
    assert env.server_writes() == []
    assert client.settings["isGroupRestricted"] is True
    await set_admin_namespaces(env, TENANT.namespace)
    assert ready_status(await reconcile_tenant(env)) == "True/Reconciled"
