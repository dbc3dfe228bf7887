"""Removing the sidecar image disables a provider until it is restored. Also covers a rejected operator login."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from tests.keystone.backend.federated_steps import attached, condition_message, roll_out
from tests.keystone.backend.harness import BACKENDS, KEY, KEYSTONE_KEY, PROXY, Harness, conditions, harness
from tests.keystone.backend.waiting import settle, sync_cache

from moorage.core.meta import JsonObject
from moorage.keystone.backend.controller import CONTROLLER
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path) as opened:
        yield opened


async def set_federation(env: Harness, federation: JsonObject | None) -> None:
    await env.client.patch(KEYSTONE.resource, KEYSTONE_KEY, {"spec": {"federation": federation}})


async def reconcile_once(env: Harness) -> list[Event]:
    """Reconcile once in a fresh process, tolerating failure."""
    events: list[Event] = []
    async with env.context() as ctx:
        await sync_cache(env, ctx)
        await Reconciler(CONTROLLER, ctx, lambda _ref, event: events.append(event))(KEY)
    return events


@pytest.mark.case("S1")
async def test_missing_proxy_image_disables_the_provider(env: Harness) -> None:
    await attached(env)
    await set_federation(env, None)
    await env.project()
    await settle(env)
    assert [body for _, _, body in env.stub.writes()] == [{"identity_provider": {"enabled": False}}]
    stored = await env.stored()
    assert conditions(stored)["FederationObjectsReady"] == "False/WaitingForConfigProjection"
    expected = "spec.federation.proxyImage of Keystone keystone is not set, and there is no sidecar without it"
    assert condition_message(stored, "ConfigProjected") == expected
    assert condition_message(stored, "Ready") == f"ConfigProjected: WaitingForProjection: {expected}"
    await set_federation(env, PROXY)
    await roll_out(env)
    assert env.stub.federated.providers["acme"]["enabled"] is True
    assert conditions(await env.stored())["Ready"] == "True/AllReady"


@pytest.mark.case("S1", "P3")
async def test_refused_admin_login_reports_that_the_provider_is_still_enabled(env: Harness) -> None:
    await attached(env)
    await env.secret("keystone-admin", password="not-the-right-one")
    await set_federation(env, None)
    await env.project()
    events = await reconcile_once(env)
    stored = await env.stored()
    assert env.stub.federated.providers["acme"]["enabled"] is True
    assert (
        "the identity provider is still enabled, because Keystone cannot be queried: login at Keystone: Keystone answered 401"
        in condition_message(stored, "ConfigProjected")
    )
    assert conditions(stored)["Ready"] == "False/NotAllReady"
    assert "login at Keystone: Keystone answered 401" in condition_message(stored, "Ready")
    assert any(event.reason == "IdentityAPIError" and "login at Keystone" in event.message for event in events)
    await env.secret("keystone-admin", password="admin-password")
    await settle(env)
    assert env.stub.federated.providers["acme"]["enabled"] is False


@pytest.mark.case("P3")
async def test_refused_admin_login_is_reported_on_creation_and_deletion(env: Harness) -> None:
    await env.secret("keystone-admin", password="not-the-right-one")
    await env.oidc()
    await reconcile_once(env)
    stored = await env.stored()
    assert conditions(stored)["DomainReady"] == "False/IdentityAPIError"
    assert condition_message(stored, "DomainReady").startswith("login at Keystone: Keystone answered 401")
    await env.secret("keystone-admin", password="admin-password")
    await settle(env)
    await roll_out(env)
    await env.secret("keystone-admin", password="not-the-right-one")
    await env.client.delete(BACKENDS, KEY)
    await reconcile_once(env)
    stored = await env.stored()
    assert conditions(stored)["Ready"] == "False/FederationTeardownFailed"
    assert condition_message(stored, "Ready").startswith("login at Keystone: Keystone answered 401")
    assert "not-the-right-one" not in str(stored)


async def test_refused_password_is_retried_right_after_bootstrap(env: Harness) -> None:
    await env.secret("keystone-admin", password="the-next-one")
    await env.oidc()
    async with env.context() as ctx:
        await Reconciler(CONTROLLER, ctx)(KEY)
        assert conditions(await env.stored())["DomainReady"] == "False/IdentityAPIError"
        env.stub.password = "the-next-one"
        updated = (await env.client.get(KEYSTONE.resource, KEYSTONE_KEY))["status"]["conditions"]
        ended = {"status": {"conditions": [*updated, updated[0] | {"type": "BootstrapReady"}]}}
        await ctx.patch(KEYSTONE.resource, KEYSTONE_KEY, ended, subresource="status")
        await Reconciler(CONTROLLER, ctx)(KEY)
    assert conditions(await env.stored())["DomainReady"].startswith("True/")
