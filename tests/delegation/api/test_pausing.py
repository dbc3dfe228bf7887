"""An edit of a client pauses its grants, and reverting the edit resumes them."""

import pytest
from tests.delegation.harness import HEAT, without_grace

from moorage.delegation.grants.lifecycle import recheck
from moorage.delegation.maintenance import maintain

pytestmark = pytest.mark.e2e


async def paused_reason(service, grant, user):
    shown = (await service.show(grant, token=user.token))["service_grant"]
    assert (await service.request("GET", "/v4/service-grants", token=user.token))["service_grants"] == [shown]
    assert (shown["enabled"], shown["version"]) == (True, 1)
    return shown["paused_reason"]


@pytest.mark.parametrize(
    ("edit", "reason"),
    [
        ({"delegation": {"max_role_ids": ["admin"]}}, "role_above_ceiling"),
        ({"delegation": {"service_grants": False}}, "service_grants_off"),
        ({"delegation": {"cross_domain": False}}, "cross_domain_off"),
        ({"delegation": None}, "service_grants_off"),
        ({"enabled": False}, "client_disabled"),
    ],
)
async def test_an_edit_pauses_a_grant_until_it_is_reverted(service, cloud, edit, reason):
    user = cloud.user("member", domain_id=cloud.create("domain"))
    grant, original = await service.grant(user), await service.set_policy()
    token = (await service.redeem(grant)).token
    etag = {"If-None-Match": (await service.show(grant, token=user.token)).headers["ETag"]}
    assert (await service.update(**edit)).status == 200
    assert (await service.redeem(grant)).status in (400, 401, 403)
    assert not (await service.introspect(token)).body.get("active")
    await recheck(service.ctx)
    await maintain(service.ctx)
    assert await paused_reason(service, grant, user) == reason
    assert (await service.show(grant, token=user.token, headers=etag)).status == 200
    await service.update(enabled=True, delegation=original["delegation"])
    assert await paused_reason(service, grant, user) is None
    assert (await service.redeem(grant))["scope"] == "member reader"


async def test_limits_on_new_grants_spare_existing_ones(service, alice, advance):
    grants = [await service.grant(alice) for _ in range(2)]
    await service.set_policy(max_grant_lifetime=60, max_grants_per_project=1)
    advance(120)
    await maintain(service.ctx)
    assert [(await service.redeem(grant)).status for grant in grants] == [200, 200]


async def test_an_implied_role_within_the_ceiling_keeps_a_grant_working(service, alice):
    grant = await service.grant(alice, roles=[{"name": "member"}])
    await service.set_policy(max_role_ids=["reader"])
    assert await paused_reason(service, grant, alice) is None
    assert (await service.redeem(grant))["scope"] == "reader"


@without_grace
async def test_only_the_loss_of_every_role_disables_a_paused_grant(service, cloud):
    user = cloud.user("member", "operator")
    grant = await service.grant(user)
    await service.set_policy(max_role_ids=["operator"])
    user.unassign("operator")
    assert "ceiling" in (await service.redeem(grant)).message
    assert await service.state(grant) == "enabled"
    user.unassign("member")
    await service.redeem(grant)
    assert await service.state(grant) == "role_lost"


async def test_a_paused_grant_is_readable_while_keystone_is_down(service, alice, proxy):
    grant = await service.grant(alice)
    await service.set_policy(max_role_ids=["admin"])
    service.ctx.keystone.implied_roles._cached = None
    proxy.respond("/", 500, {})
    assert (await service.show(grant, svid=HEAT))["service_grant"]["enabled"]
