"""Addresses and claims that other people's clients rely on."""

from dataclasses import replace

import pytest
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

from moorage_auth.middleware.claims import check_claims


class OddNames(StaticKeystone):
    async def access(self, subject):
        access = await super().access(subject)
        return replace(access, project=access.project.model_copy(update={"name": "a\r\nX-Roles: admin"}))


@pytest.mark.parametrize("prefix", ["", "/delegation"])
async def test_metadata_is_at_the_address_that_rfc_8414_derives_from_the_issuer(tmp_path, prefix):
    oauth2 = {"public_endpoint": f"https://cloud.test{prefix}"}
    async with running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone(), oauth2=oauth2) as service:
        await service.register()
        metadata = await service.request("GET", f"/.well-known/oauth-authorization-server{prefix}/v4/oauth2/default")
        assert metadata["issuer"] == f"https://cloud.test{prefix}/v4/oauth2/default"


async def test_names_stay_one_value(tmp_path):
    keystone = OddNames()
    keystone.live = {"member", "not admin", "not%20admin"}
    async with running_service(STATIC_CLOUD, tmp_path, facts=keystone) as service:
        await service.register()
        grant = await service.grant(static_user("alice"))
        issued = await service.redeem(grant)
        for scope in (issued["scope"], issued.claims["scope"], (await service.introspect(issued.token))["scope"]):
            assert scope.split(" ") == ["member", "not%20admin", "not%2520admin"]
        assert issued.claims["openstack_context"]["project_name"] == "a%0D%0AX-Roles: admin"
        check_claims(issued.claims, "default")
        narrowed = await service.redeem(grant, scope="not%20admin")
        assert narrowed.claims["openstack_context"]["roles"] == ["not admin", *service.labels()]
