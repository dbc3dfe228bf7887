"""A client that is recreated manually under the same ID is a different client, which a tenant cannot adopt."""

from typing import Any

import pytest
from tests.fakes.pocketid import Fake, serving
from tests.fakes.pocketid.model import Client

from moorage.core.meta import JsonObject, Key
from moorage.kube.errors import NotFound
from moorage.kube.resources import SECRETS
from moorage.pocketid.types.oidcclient import KIND

from .harness import CALLBACK, KEY, Harness, add_server_client
from .tenants import (
    SELECT_NOTHING,
    TENANT,
    create_in,
    create_own_instance,
    ready_status,
    reconcile_tenant,
    tenant_secret_works,
)

pytestmark = pytest.mark.case("B74")
THEIRS = "the-admins-own-secret-xx"
SOURCE = {"clientSecretRef": {"name": "source", "key": "value"}}
VALUE = "declared-by-the-tenant-01"
each_mode = pytest.mark.parametrize("spec", [{}, SOURCE], ids=["own", "declared"])


async def create_with_id(env: Harness, key: Key = TENANT, **spec: Any) -> JsonObject:
    """Create a Ready client with a declared ID."""
    source = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "source", "namespace": key.namespace}}
    await env.client.create(SECRETS, {**source, "stringData": {"value": VALUE}})
    await create_in(env, key.namespace, KIND, key.name, {"clientID": "wiki-app", "callbackUrls": [CALLBACK], **spec})
    await env.settle(key)
    found = await env.client.get(KIND.resource, key)
    assert ready_status(found) == "True/Reconciled"
    return found


def replace_on_server(env: Harness, *secrets: str, **settings: object) -> Client:
    """Delete the client in Pocket-ID, and create another with the same ID."""
    env.advance(minutes=1)
    env.fake.store.delete_client("wiki-app")
    client = add_server_client(env, "wiki-app", **{"isGroupRestricted": True, **settings})
    for secret in secrets:
        env.fake.place_legacy_secret("wiki-app", secret)
        client.secrets[-1].prefix = secret[:4]
    env.events.clear()
    env.fake.journal.clear()
    return client


@each_mode
@pytest.mark.parametrize("secrets", [(THEIRS,), ()], ids=["a secret", "no secret"])
async def test_tenant_cannot_adopt_a_replaced_client(
    tenant_env: Harness, spec: JsonObject, secrets: tuple[str, ...]
) -> None:
    await create_with_id(tenant_env, **spec)
    client = replace_on_server(tenant_env, *secrets)
    theirs = dict(client.settings)
    found = await reconcile_tenant(tenant_env)
    assert ready_status(found) == "False/NotPermitted"
    assert "clientID" not in found["status"]
    assert [event.reason for event in tenant_env.events] == ["ClientLost", "NotPermitted"]
    assert ready_status(await reconcile_tenant(tenant_env)) == "False/NotPermitted"
    await tenant_env.client.delete(KIND.resource, TENANT)
    await tenant_env.settle(TENANT)
    with pytest.raises(NotFound):
        await tenant_env.client.get(KIND.resource, TENANT)
    assert tenant_env.server_writes() == []
    assert client.settings == theirs
    assert all(tenant_env.fake.authenticates("wiki-app", secret) for secret in secrets)


@each_mode
async def test_trusted_namespace_adopts_a_replaced_client(tenant_env: Harness, spec: JsonObject) -> None:
    await create_with_id(tenant_env, KEY, allowAllUsers=True, **spec)
    replace_on_server(tenant_env, THEIRS)
    await tenant_env.settle()
    assert (await tenant_env.ready_status())[0] == "True/Reconciled"
    assert [event.reason for event in tenant_env.events][-2:] == ["ClientLost", "ClientAdopted"]
    await tenant_env.verified_secret()
    assert not tenant_env.fake.authenticates("wiki-app", THEIRS)
    tenant_env.events.clear()
    tenant_env.fake.journal.clear()
    await tenant_env.reconcile_once()
    assert (tenant_env.server_writes(), tenant_env.events) == ([], [])


@each_mode
@pytest.mark.case("PIDS16")
async def test_manually_replaced_secret_does_not_break_ownership(tenant_env: Harness, spec: JsonObject) -> None:
    """The name and URLs still match the status."""
    await create_with_id(tenant_env, **spec)
    tenant_env.fake.store.clients["wiki-app"].secrets.clear()
    tenant_env.fake.place_legacy_secret("wiki-app", THEIRS)
    tenant_env.fake.store.clients["wiki-app"].secrets[-1].prefix = THEIRS[:4]
    assert ready_status(await reconcile_tenant(tenant_env)) == "True/Reconciled"
    assert await tenant_secret_works(tenant_env)
    assert not tenant_env.fake.authenticates("wiki-app", THEIRS)


@each_mode
async def test_manually_edited_settings_do_not_break_ownership(tenant_env: Harness, spec: JsonObject) -> None:
    await create_with_id(tenant_env, **spec)
    client = tenant_env.fake.store.clients["wiki-app"]
    client.settings["name"], client.settings["callbackURLs"] = "Other", ["https://other.example.org/cb"]
    assert ready_status(await reconcile_tenant(tenant_env)) == "True/Reconciled"
    assert (client.settings["name"], client.settings["callbackURLs"]) == ("wiki", [CALLBACK])


@each_mode
async def test_stale_status_after_a_crash_does_not_break_ownership(tenant_env: Harness, spec: JsonObject) -> None:
    """The credentials Secret still identifies the client."""
    before = await create_with_id(tenant_env, **spec)
    await tenant_env.client.patch(KIND.resource, TENANT, {"spec": {"name": "Renamed"}})
    note = {"metadata": {"annotations": {"pocketid.internal/regenerate-client-secret": "true"}}}
    await tenant_env.client.patch(KIND.resource, TENANT, note)
    tenant_env.advance(minutes=1)
    await tenant_env.settle(TENANT)
    kept = {name: before["status"].get(name) for name in ("name", "secrets", "clientSecret", "lastRotatedAt")}
    await tenant_env.client.patch(KIND.resource, TENANT, {"status": kept}, subresource="status")
    assert ready_status(await reconcile_tenant(tenant_env)) == "True/Reconciled"
    assert await tenant_secret_works(tenant_env)


# --- while the client is not observed

PUBLIC = {"isPublic": True}
each_mode_and_public = pytest.mark.parametrize("spec", [{}, SOURCE, PUBLIC], ids=["own", "declared", "public"])
SAME = {"name": "wiki", "callbackURLs": [CALLBACK], "logoutCallbackURLs": []}


async def create_and_deselect(env: Harness, **spec: Any) -> None:
    """Create a tenant's client, then make it select no instance."""
    await create_with_id(env, **spec)
    await env.client.patch(KIND.resource, TENANT, {"spec": SELECT_NOTHING})
    assert ready_status(await reconcile_tenant(env)) == "False/InstanceSelectionError"


async def reselect(env: Harness) -> str:
    """Select the instance again, and return the Ready status."""
    await env.client.patch(KIND.resource, TENANT, {"spec": {"instanceSelector": None, "isPublic": False}})
    return ready_status(await reconcile_tenant(env))


@each_mode_and_public
async def test_client_replaced_while_unobserved_is_not_adopted(tenant_env: Harness, spec: JsonObject) -> None:
    """Matching name and URLs are not enough, because the tenant chose them."""
    await create_and_deselect(tenant_env, **spec)
    client = replace_on_server(tenant_env, THEIRS, **SAME)
    assert await reselect(tenant_env) == "False/NotPermitted"
    found = await reconcile_tenant(tenant_env)
    assert ready_status(found) == "False/NotPermitted"
    assert not {"clientID", "unproven"} & set(found["status"])
    await tenant_env.client.delete(KIND.resource, TENANT)
    await tenant_env.settle(TENANT)
    assert tenant_env.server_writes() == []
    assert client.settings["isGroupRestricted"] is True
    assert tenant_env.fake.authenticates("wiki-app", THEIRS)


@each_mode
async def test_unobserved_client_is_recognized_by_its_secret(tenant_env: Harness, spec: JsonObject) -> None:
    await create_and_deselect(tenant_env, **spec)
    tenant_env.advance(days=20)
    tenant_env.fake.store.clients["wiki-app"].settings["name"] = "Other"
    assert await reselect(tenant_env) == "True/Reconciled"
    assert "unproven" not in (await reconcile_tenant(tenant_env))["status"]
    assert await tenant_secret_works(tenant_env)


async def test_public_client_keeps_its_owner_through_an_outage(tenant_env: Harness) -> None:
    await create_with_id(tenant_env, **PUBLIC)
    tenant_env.fake.faults.add("status", status=503, times=-1)
    assert ready_status(await reconcile_tenant(tenant_env)) == "False/GetError"
    await tenant_env.reconcile_instance()
    assert ready_status(await reconcile_tenant(tenant_env)) == "False/InstanceNotReady"
    tenant_env.fake.faults.clear()
    await tenant_env.reconcile_instance()
    assert ready_status(await reconcile_tenant(tenant_env)) == "True/Reconciled"


@each_mode_and_public
async def test_deletion_keeps_a_client_replaced_while_unobserved(tenant_env: Harness, spec: JsonObject) -> None:
    await create_and_deselect(tenant_env, **spec)
    replace_on_server(tenant_env, THEIRS, **SAME)
    await tenant_env.client.delete(KIND.resource, TENANT)
    await tenant_env.settle(TENANT)
    assert not await tenant_env.exists(TENANT)
    assert tenant_env.server_writes() == []
    assert [event.reason for event in tenant_env.events] == ["ClientOrphaned"]


@each_mode
async def test_deletion_removes_an_unobserved_original_client(tenant_env: Harness, spec: JsonObject) -> None:
    await create_and_deselect(tenant_env, **spec)
    await tenant_env.client.delete(KIND.resource, TENANT)
    await tenant_env.settle(TENANT)
    assert tenant_env.fake.store.clients == {}


@each_mode_and_public
async def test_move_keeps_a_client_replaced_while_unobserved(tenant_env: Harness, spec: JsonObject) -> None:
    await create_and_deselect(tenant_env, **spec)
    replace_on_server(tenant_env, THEIRS, **SAME)
    other = Fake()
    async with serving(other) as url:
        await create_own_instance(tenant_env, TENANT.namespace, url, other, team="own")
        selector = {"instanceSelector": {"matchLabels": {"team": "own"}}}
        await tenant_env.client.patch(KIND.resource, TENANT, {"spec": selector})
        assert ready_status(await reconcile_tenant(tenant_env)) == "True/Reconciled"
    assert tenant_env.server_writes() == []
    assert "ClientOrphaned" in [event.reason for event in tenant_env.events]


@each_mode_and_public
async def test_stalled_move_does_not_reserve_the_id(tenant_env: Harness, spec: JsonObject) -> None:
    await create_with_id(tenant_env, **spec)
    other = Fake()
    async with serving(other) as url:
        await create_own_instance(tenant_env, TENANT.namespace, url, other, team="own")
        other.faults.add("status", method="POST", status=400, code="validation_failed", times=-1)
        own = {"instanceSelector": {"matchLabels": {"team": "own"}}}
        await tenant_env.client.patch(KIND.resource, TENANT, {"spec": own})
        assert ready_status(await reconcile_tenant(tenant_env)) == "False/APIClientError"
        client = replace_on_server(tenant_env, THEIRS, **SAME)
        assert await reselect(tenant_env) == "False/NotPermitted"
    assert client.settings["isGroupRestricted"] is True
    assert tenant_env.server_writes() == []


async def test_public_client_replaced_by_a_confidential_one_is_not_adopted(tenant_env: Harness) -> None:
    await create_with_id(tenant_env, **PUBLIC)
    replace_on_server(tenant_env, THEIRS)
    assert ready_status(await reconcile_tenant(tenant_env)) == "False/NotPermitted"
    assert tenant_env.server_writes() == []
