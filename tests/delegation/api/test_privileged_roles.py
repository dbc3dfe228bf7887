"""No request gives `admin` or `service` to a grantee unless a ceiling or the request names the role."""

import pytest
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

from moorage.delegation.identity.models import User

ADMIN = static_user("root")


class AdministratorsKeystone(StaticKeystone):
    def __init__(self):
        super().__init__()
        self.live = {"admin", "service", "member"}

    async def user(self, user_id):
        return User(id=user_id, name=user_id, enabled=True, domain_id="default")


@pytest.fixture
async def service(tmp_path):
    options = {"facts": AdministratorsKeystone(), "delegation": {"human_grantees": True}}
    async with running_service(STATIC_CLOUD, tmp_path, **options) as service:
        await service.register()
        yield service


async def test_a_client_without_a_ceiling_gets_the_other_roles(service):
    grant = await service.grant(ADMIN)

    assert grant["role_ids"] == ["member"]
    assert (await service.redeem(grant))["scope"] == (await service.exchange(ADMIN.token))["scope"] == "member"
    for role in ("admin", "service"):
        assert (await service.create_grant(ADMIN, roles=[{"name": role}])).error == (403, "role_above_ceiling")


async def test_admin_lasts_only_while_the_ceiling_lists_it(service):
    await service.set_policy(max_role_ids=["admin", "member"])
    grant = await service.grant(ADMIN)
    issued = await service.redeem(grant)
    assert issued["scope"] == "admin member"

    await service.set_policy(max_role_ids=[])

    assert (await service.redeem(grant))["scope"] == (await service.introspect(issued.token))["scope"] == "member"


async def test_no_request_removes_the_ceiling(service):
    assert (await service.update(unlimited_roles=True)).error == (400, "invalid_request")
    assert (await service.update(delegation={"unlimited_roles": True})).error == (400, "invalid_request")


async def test_another_user_gets_admin_only_by_name(service):
    assert (await service.grant(ADMIN, grantee_user_id="bob"))["role_ids"] == ["member"]
    assert (await service.grant(ADMIN, grantee_user_id="bob", roles=[{"name": "admin"}]))["role_ids"] == ["admin"]
