"""Grants from one user to another."""

from datetime import UTC, datetime, timedelta

import pytest

pytestmark = pytest.mark.e2e


@pytest.fixture
async def service(start):
    return await start(delegation={"human_grantees": True, "max_user_grants_per_grantor": 1})


def redeem(service, grant, token):
    return service.redeem(grant, svid=None, headers={"Authorization": f"Bearer {token}"})


async def test_a_user_finds_and_redeems_a_grant(service, cloud, alice):
    grantee, expiry = cloud.user("member"), datetime.now(UTC).replace(microsecond=0) + timedelta(minutes=5)
    await service.grant(alice, grantee_user_id=grantee.id)
    (grant,) = (await service.request("GET", "/v4/service-grants?role=grantee", token=grantee.token))["service_grants"]
    _, token = grantee.application_credential(unrestricted=True, expires_at=f"{expiry:%Y-%m-%dT%H:%M:%SZ}")
    response = await redeem(service, grant, token)
    assert (response.claims["sub"], response.claims["act"]) == (alice.id, {"sub_type": "user_id", "sub": grantee.id})
    assert response.claims["exp"] == expiry.timestamp()
    assert "client_id" not in response.claims
    assert (await service.introspect(response.token))["active"]
    cloud.update("user", grantee.id, enabled=False)
    assert not (await service.introspect(response.token))["active"]
    assert (await service.create_grant(alice, grantee_user_id=cloud.bob.id)).error == (429, "quota_exceeded")


@pytest.mark.case("T89", "T25", "T55")
async def test_delegation_between_users_has_depth_one(service, cloud, alice):
    grant = await service.grant(alice, grantee_user_id=cloud.bob.id)
    as_bob, as_alice = (
        (await service.exchange(cloud.bob.token)).token,
        (await redeem(service, grant, cloud.bob.token)).token,
    )
    assert (await redeem(service, grant, as_bob)).error == (403, "delegated_chain")
    assert (await redeem(service, grant, alice.token)).error == (400, "invalid_grant")
    assert (await service.redeem(grant)).error == (400, "invalid_grant")
    assert (await service.create_grant(alice, token=as_alice)).error == (403, "delegated_chain")
    assert (await service.renew(as_alice)).error == (400, "invalid_grant")


@pytest.mark.case("T89")
async def test_unusable_grantees_are_indistinguishable(service, cloud, alice):
    ids = (
        alice.id,
        "unknown",
        cloud.create("user", enabled=False),
        cloud.create("user", domain_id=cloud.create("domain")),
    )
    responses = [await service.create_grant(alice, grantee_user_id=id) for id in ids]
    assert {(response.status, response.message) for response in responses} == {(400, responses[0].message)}


async def test_the_feature_is_off_by_default(service, start, cloud, alice):
    grant, default = await service.grant(alice, grantee_user_id=cloud.bob.id), await start()
    assert (await default.create_grant(cloud.bob, grantee_user_id=alice.id)).status == 400
    assert (await redeem(default, grant, cloud.bob.token)).error == (401, "invalid_client")
