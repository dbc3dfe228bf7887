"""The backend controller against a real Keystone 30."""

from collections.abc import AsyncIterator
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from tests.crashpoints import reconcile_until_stable
from tests.keystone.backend.harness import BACKENDS, ISSUER, KEY, Harness, conditions, harness
from tests.keystone.backend.waiting import settle, sync_cache
from tests.real.keystone import PASSWORD, keystone

from moorage.core.outcome import Done
from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.keystone.backend.controller import CONTROLLER
from moorage.openstack.identity.access import Grant, Scope
from moorage.openstack.identity.client import Identity, Login, Tokens
from moorage.openstack.identity.federation_models import Protocol

pytestmark = [pytest.mark.e2e, pytest.mark.xdist_group("keystone")]


@pytest.fixture
async def served(tmp_path: Path) -> AsyncIterator[tuple[Harness, Identity]]:
    """A harness with a real Keystone, and an administrator's client to inspect it."""
    with keystone(tmp_path / "keystone") as real:
        async with harness(tmp_path / "api") as env, Calls() as http:
            env.stub.port = urlsplit(real.url).port or 0
            tokens = Tokens(lambda: datetime.now(UTC))
            yield env, Identity(http, Login(real.url, "admin", SecretText(PASSWORD)), tokens)


@pytest.mark.case("S1", "S4", "K1", "K2", "K4", "B37")
async def test_lifecycle_on_a_real_keystone(served: tuple[Harness, Identity]) -> None:
    """Covers attach, steady state, edit, rename, a lost projection and deletion."""
    env, identity = served
    created = await env.oidc(domain={"name": "corp", "deletionPolicy": "Delete"})
    domain = created["metadata"]["uid"].replace("-", "")
    await settle(env)
    acme = await identity.federation.provider("acme")
    assert acme is not None
    assert (acme.enabled, acme.domain_id, acme.remote_ids) == (False, domain, (ISSUER,))
    await env.attach(KEY.name)
    assert await settle(env) == Done()
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
    assert await identity.federation.protocols("acme") == (Protocol("openid", "acme-mapping", "HTTP_OIDC_ISS"),)
    group, role = await identity.access.group(domain, "eng"), (await identity.access.roles())["member"]
    assert await identity.access.grants_of(group) == {Grant(group, role, Scope("domain", domain))}
    async with env.context() as ctx:
        before = ctx.client.writes
        assert await reconcile_until_stable(CONTROLLER, ctx, KEY) == Done()
        assert ctx.client.writes == before

    await env.edit_forced(
        groups=[{"name": "eng", "roleAssignments": [{"role": "reader", "domain": True}]}],
        oidc={"identityProviderName": "umbrella", "protocolID": "mapped"},
    )
    await settle(env)
    assert [(await identity.federation.provider(name)).enabled for name in ("acme", "umbrella")] == [True, False]  # type: ignore[union-attr]
    await env.attach(KEY.name)
    assert await settle(env) == Done()
    assert await identity.federation.provider("acme") is None
    assert await identity.federation.mapping("acme-mapping") is None
    umbrella = await identity.federation.provider("umbrella")
    assert umbrella is not None
    assert (umbrella.enabled, umbrella.remote_ids) == (True, (ISSUER,))
    reader = (await identity.access.roles())["reader"]
    assert await identity.access.grants_of(group) == {Grant(group, reader, Scope("domain", domain))}

    await env.project()
    await settle(env)
    closed = await identity.federation.provider("umbrella")
    assert closed is not None
    assert closed.enabled is False

    await env.client.delete(BACKENDS, KEY)
    async with env.context() as ctx:
        await sync_cache(env, ctx)
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
    await env.rolled_out()
    await settle(env)
    assert await env.stored() is None
    assert await identity.federation.providers() == ()
    assert await identity.domain(domain) is None
