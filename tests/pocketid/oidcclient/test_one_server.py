"""Moving a tenant's client between two instances that are the same server, or only claim to be."""

import copy
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.fakes.pocketid import Fake, serving

from moorage.core.meta import JsonObject, Key
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

from .harness import INSTANCE_KEY, NAMESPACE, Harness, harness
from .login_checks import check_logins
from .tenants import (
    MODES,
    TENANT,
    create_namespaces,
    create_own_instance,
    create_tenant_client,
    ready_status,
    reconcile_tenant,
    tenant_secret_works,
)

pytestmark = pytest.mark.case("PIDX14")
MAIN, OTHER = (
    {"instanceSelector": {"matchLabels": {"at": "main"}}},
    {"instanceSelector": {"matchLabels": {"at": "other"}}},
)


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    """A harness with a tenant namespace, which the instance allows but does not trust."""
    async with harness(tmp_path) as created:
        await create_namespaces(created, TENANT.namespace)
        await created.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"labels": {"at": "main"}}})
        yield created


async def select_instance(env: Harness, spec: JsonObject) -> str:
    """Patch the tenant's client, reconcile it and return its Ready status."""
    await env.client.patch(KIND.resource, TENANT, {"spec": spec})
    return ready_status(await reconcile_tenant(env))


def events(env: Harness) -> list[str]:
    return [event.reason for event in env.events]


@pytest.mark.parametrize("spec", [MODES["generated"], MODES["declared"]], ids=["generated", "declared"])
async def test_move_between_two_urls_of_one_server_retains_the_client(env: Harness, spec: JsonObject) -> None:
    second = Key(NAMESPACE, "second")
    await env.create_instance("second", env.url.replace("127.0.0.1", "localhost"))
    await env.client.patch(INSTANCE.resource, second, {"metadata": {"labels": {"at": "other"}}})
    await env.reconcile_instance(second)
    assert ready_status(await create_tenant_client(env, **MAIN, **spec)) == "True/Reconciled"
    (id,) = env.fake.store.clients
    for to, left in ((OTHER, "apps/pocketid"), (MAIN, "apps/second")):
        env.fake.journal.clear()
        env.events.clear()
        assert await select_instance(env, to) == "True/Reconciled"
        assert (env.server_writes(), list(env.fake.store.clients)) == ([], [id])
        assert await tenant_secret_works(env)
        (message,) = [event.message for event in env.events if event.reason == "ClientRetained"]
        assert f"client {id} stays at PocketIDInstance {left}" in message
    await check_logins(env)


@pytest.mark.parametrize("claims_issuer", [False, True], ids=["ids of secrets", "its issuer, too"])
@pytest.mark.parametrize("spec", [MODES["generated"], MODES["declared"]], ids=["generated", "declared"])
async def test_tenant_server_with_copied_ids_does_not_prevent_deletion(
    env: Harness, spec: JsonObject, claims_issuer: bool
) -> None:
    own = Fake()
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": {"appUrl": "https://id.example.org"}})
    async with serving(own) as url:
        await create_own_instance(env, TENANT.namespace, url, own, at="other")
        if claims_issuer:
            issuer: dict[str, Any] = {"spec": {"appUrl": "https://id.example.org"}}
            await env.client.patch(INSTANCE.resource, Key(TENANT.namespace, "own"), issuer)
        await env.reconcile_instance()
        await env.reconcile_instance(Key(TENANT.namespace, "own"))
        assert ready_status(await create_tenant_client(env, **MAIN, **spec)) == "True/Reconciled"
        own.store.clients = copy.deepcopy(env.fake.store.clients)
        assert await select_instance(env, OTHER) == "True/Reconciled"
        assert env.fake.store.clients == {}
        assert "ClientMoved" in events(env)
        assert "ClientRetained" not in events(env)
