"""The OIDC and SAML examples of 0.8.0 are upgraded as they were shipped, and taken back. Real logins are the judge."""

import asyncio

import pytest
from tests.e2e.cloud import BACKEND, KEYSTONE, holds
from tests.e2e.federation import manifests
from tests.e2e.federation.federated_keystone import ACME, CORP
from tests.e2e.federation.machine import client, federated_machine
from tests.e2e.one_machine.upgrade import Upgrade

from moorage.core.edits import held_change_of
from moorage.kube.resources import DEPLOYMENTS
from moorage.runtime.projection import rolled_out

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]

AGE_LIMIT = "spec.oidc.oauth2Introspection.maxTokenAgeSeconds"


@pytest.fixture
def upgrade(tmp_path, monkeypatch):
    upgrade = Upgrade(tmp_path, monkeypatch, "0.8.0")
    monkeypatch.setattr(manifests, "OIDC", upgrade.examples / "keystone-oidc")
    monkeypatch.setattr(manifests, "SAML", upgrade.examples / "keystone-saml")
    return upgrade


@pytest.fixture
def site(tmp_path, upgrade):
    with federated_machine(tmp_path) as running:
        yield running


async def access(site):
    """Log in by each method, and return the user's ID and roles."""
    keystone = site.federated_keystone
    bearer = await keystone.bearer(site.idp.token(ACME, "alice", "cli"))
    tokens = [(ACME, bearer.token), *[(name, await keystone.token_of(name)) for name in (ACME, CORP)]]

    found = []
    for domain, token in tokens:
        assert token, domain
        found.append(((await keystone.token_details(token))["user"]["id"], await keystone.scoped(token, domain)))
    return found


async def test_everybody_keeps_their_access(site, upgrade):
    async with client(site) as api:
        await site.serve(api)
        await site.attach(api, ACME, CORP)
    before = await access(site)
    assert all(roles == ["member", "reader"] for _, roles in before)

    await asyncio.to_thread(upgrade.forward, site.up)
    assert await access(site) == before

    async with client(site) as api:
        held = held_change_of(await api.until(BACKEND, ACME, held_change_of))
        assert held.fields == (AGE_LIMIT,)
        await api.until(BACKEND, CORP, lambda obj: "approved" in obj["status"] and holds("Ready")(obj))
        await api.until(DEPLOYMENTS, "keystone", rolled_out)
        assert await access(site) == before

        line = {"oidc": {"oauth2Introspection": {"maxTokenAgeSeconds": 300}}}
        await api.client.patch(BACKEND, api.key(ACME), {"spec": line})
        for resource, name in ((BACKEND, ACME), (BACKEND, CORP), (KEYSTONE, "keystone")):
            await api.until(resource, name, holds("Ready"))
    assert await access(site) == before

    await asyncio.to_thread(upgrade.back, site.up)
    assert await access(site) == before
