"""The previous release's OIDC and SAML examples are upgraded, and taken back. Real logins are the judge."""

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


@pytest.fixture
def upgrade(tmp_path, monkeypatch):
    upgrade = Upgrade(tmp_path, monkeypatch)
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
        for resource, name in ((BACKEND, ACME), (BACKEND, CORP), (KEYSTONE, "keystone")):
            assert not held_change_of(await api.until(resource, name, holds("Ready")))
        await api.until(DEPLOYMENTS, "keystone", rolled_out)
    assert await access(site) == before

    await asyncio.to_thread(upgrade.back, site.up)
    assert await access(site) == before
