"""The delegation service beside each supported Keystone, with the shipped policy overrides."""

import pytest
from tests.delegation.catalogs import assert_catalogs_match_keystones
from tests.delegation.federated import FederatedUser
from tests.delegation.harness import HEAT, running_service, without_grace
from tests.delegation.subjects import assert_concurrent_reads_agree, varied_subjects
from tests.real.delegation.cloud import User, running_cloud
from tests.real.directory import CORP_DOMAIN_CONF, corp

from moorage.delegation.server import check

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(900)]


async def validate(service, token):
    """Validate through the facade, as a service does."""
    headers = {"X-Subject-Token": token}
    return await service.request("GET", "/v3/auth/tokens", token=service.cloud.account.token, headers=headers)


async def delegate_then_remove_role(service, user):
    grant = await service.grant(user)
    redeemed = (await service.redeem(grant)).token
    exchanged = (await service.exchange(user.token, domain=user.domain_id)).token
    renewed = (await service.renew(exchanged, domain=user.domain_id)).token
    for token in (user.token, redeemed, exchanged, renewed):
        body = (await validate(service, token))["token"]
        roles = {"member", "reader", *(() if token == user.token else service.labels())}
        assert (body["user"]["id"], {role["name"] for role in body["roles"]}) == (user.id, roles)
        assert "identity" in {entry["type"] for entry in body["catalog"]}

    user.unassign("member")
    assert (await service.redeem(grant)).error == (403, "grant_disabled")
    assert [(await validate(service, token)).status for token in (redeemed, renewed)] == [404, 404]
    assert (await service.delete(grant, svid=HEAT)).status == 204


async def test_check_passes(service, release, cloud):
    assert (cloud.server.packages / f"keystone-{release.keystone}.dist-info").exists()
    passed = []
    await check(service.ctx.config, passed.append)
    assert "Keystone account" in passed


async def test_catalog_follows_the_endpoint_filter(service):
    await assert_catalogs_match_keystones(service)


@without_grace
async def test_a_lapsed_membership_only_pauses(service, cloud):
    user = FederatedUser(cloud, inherit_from="parent")
    grant = await service.grant(user)
    assert grant["membership_expires_at"]

    user.stay_away()
    assert (await service.redeem(grant)).error == (403, "grant_disabled")
    user.come_back()
    assert (await service.redeem(grant)).status == 200

    cloud.call("DELETE", user.group_role)
    await service.redeem(grant)
    assert await service.state(grant) == "role_lost"


async def test_local_user_delegates(service, cloud):
    await delegate_then_remove_role(service, cloud.user("member"))


async def test_concurrent_reads_agree_with_single_ones(service, proxy, cloud):
    await assert_concurrent_reads_agree(service.ctx.keystone, varied_subjects(cloud))

    assert "/v3/projects" in proxy.paths


async def test_a_list_limit_hides_no_disabled_project(release, tmp_path):
    with running_cloud(tmp_path / "keystone", "[resource]\nlist_limit = 2\n", release.keystone_packages()) as cloud:
        async with running_service(cloud, tmp_path / "service") as service:
            await assert_concurrent_reads_agree(service.ctx.keystone, varied_subjects(cloud))


async def test_directory_user_delegates(service, cloud, tmp_path):
    domain_id = cloud.create("domain", name="corp")
    with corp(tmp_path / "directory") as directory:
        (cloud.server.domains / "keystone.corp.conf").write_text(CORP_DOMAIN_CONF.format(url=directory.url))
        cloud.server.reload()
        [found] = cloud.call("GET", f"/users?domain_id={domain_id}&name=u0")["users"]
        user = User(cloud, found["id"], "u0", domain_id, cloud.create("project", domain_id=domain_id))
        user.assign("member")
        user.token = cloud.login("password", {"user": {"id": user.id, "password": "u0-password"}}, user.scope)
        await delegate_then_remove_role(service, user)


async def test_revoking_the_users_token_stops_renewal(service, cloud):
    root = cloud.alice.login(cloud.alice.scope)
    exchanged = (await service.exchange(root)).token
    cloud.call("DELETE", "/auth/tokens", token=root, headers={"X-Subject-Token": root})
    assert (await service.renew(exchanged)).error == (400, "invalid_grant")


async def test_deleting_the_application_credential_stops_renewal(service, cloud):
    # With the in-memory cache, Keystone 2025.1 rejects its own response if it lists a newly created role.
    credential_id, token = cloud.alice.application_credential(roles=[{"name": "member"}])
    renewed = (await service.renew((await service.exchange(token)).token)).token
    cloud.call("DELETE", f"/users/{cloud.alice.id}/application_credentials/{credential_id}", token=cloud.system_token)
    assert (await service.renew(renewed)).error == (400, "invalid_grant")
