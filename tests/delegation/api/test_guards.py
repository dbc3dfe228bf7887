"""Refusals that depend on Keystone's responses, with Keystone simulated so that `make test` covers them."""

import pytest
from tests.delegation.backups import ALICE, node
from tests.delegation.static_keystone import DOMAIN

from moorage.delegation.grants.lifecycle import disable
from moorage.delegation.identity.models import User


@pytest.fixture
async def service(tmp_path):
    async with node(tmp_path, human_grantees=True, cross_domain_human_grantees=True) as service:
        await service.register()
        yield service


async def test_a_grant_disabled_during_the_keystone_reads_gives_no_token(service, monkeypatch):
    grant = await service.grant(ALICE)
    read_access = service.ctx.keystone.access

    async def access(subject):
        await disable(service.ctx, await service.ctx.grants.get(grant["id"]), "role_lost")
        return await read_access(subject)

    monkeypatch.setattr(service.ctx.keystone, "access", access)
    assert (await service.redeem(grant)).error == (403, "grant_disabled")


async def test_disabling_a_grantees_domain_invalidates_their_tokens(service, monkeypatch):
    disabled = set()

    async def user(user_id):
        return User(id=user_id, name=user_id, enabled=True, domain_id="partner")

    async def domain(domain_id):
        return DOMAIN.model_copy(update={"id": domain_id, "enabled": domain_id not in disabled})

    monkeypatch.setattr(service.ctx.keystone, "user", user)
    monkeypatch.setattr(service.ctx.keystone, "domain", domain)
    grant = await service.grant(ALICE, grantee_user_id="bob")
    token = (await service.redeem(grant, svid=None, headers={"Authorization": "Bearer bob"})).token
    assert (await service.introspect(token))["active"]

    disabled.add("partner")
    assert not (await service.introspect(token))["active"]


async def test_a_certificate_bound_token_cannot_list_or_delete_grants(service, monkeypatch):
    grant = await service.grant(ALICE)
    plain = await service.ctx.keystone.validate(ALICE.token)

    async def validate(_token):
        return plain.model_copy(update={"oauth2_credential": {"x5t#S256": "thumbprint"}})

    monkeypatch.setattr(service.ctx.keystone, "validate", validate)
    assert (await service.request("GET", "/v4/service-grants", token=ALICE.token)).error == (403, "delegated_chain")
    assert (await service.delete(grant, token=ALICE.token)).error == (403, "delegated_chain")
    assert await service.state(grant) == "enabled"
