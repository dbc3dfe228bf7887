"""Introspection, the v3 facade and key rotation."""

import random

import pytest
import requests
from joserfc import jwt
from tests.real.delegation.cloud import SYSTEM

from moorage.delegation.maintenance import maintain

pytestmark = pytest.mark.e2e


@pytest.fixture
async def grant(service, alice):
    return await service.grant(alice)


async def active(service, token):
    return (await service.introspect(token))["active"]


async def sign(service, claims, domain="default"):
    keyring = await service.ctx.keys.ensure(domain)
    return jwt.encode({"alg": "ES256", "kid": keyring.primary.kid}, claims, service.ctx.keys.signing_key(keyring))


def validate(service, subject, caller=None, prefix="", query=""):
    caller = caller or service.cloud.account.token
    return service.request("GET", f"{prefix}/v3/auth/tokens{query}", token=caller, headers={"X-Subject-Token": subject})


async def published(service):
    return [key["kid"] for key in (await service.request("GET", "/v4/oauth2/default/jwks"))["keys"]]


@pytest.mark.case("B55")
async def test_introspection_follows_live_state(service, cloud):
    user = cloud.user("reader", "operator")
    grant = await service.grant(user)
    issued = await service.redeem(grant)
    assert (await service.introspect(issued.token)).body.items() >= issued.claims.items()
    assert (await service.introspect(issued.token, svid="")).status == 401
    user.unassign("operator")
    assert (await service.introspect(issued.token))["openstack"]["roles"].split(",") == ["reader", *service.labels()]
    for allowed in (False, True):
        await service.set_policy(service_grants=allowed)
        assert await active(service, issued.token) is allowed
    await service.delete(grant, token=user.token)
    assert not await active(service, issued.token)


@pytest.mark.case("T66")
async def test_a_narrowed_token_is_valid_only_at_its_service(service, grant):
    token = (await service.redeem(grant, audience="image")).token
    for types, valid in (([], False), (["compute"], False), (["image"], True)):
        await service.update(service_types=types)
        assert await active(service, token) is valid
        prefix = "".join(f"/services/{name}" for name in types)
        assert (await validate(service, token, prefix=prefix)).status == (200 if valid else 404)
    assert (await validate(service, token, caller=token)).status == 200
    assert (await service.show(grant, token=token)).status == 401


async def test_the_facade_serves_both_kinds_of_token(service, cloud, alice, grant, proxy, advance):
    url = "http://volume.test/v3/"
    cloud.create("endpoint", service_id=cloud.services["volumev3"], interface="public", url=url + "$(project_id)s")
    token = (await service.redeem(grant)).token
    ours, theirs = (await validate(service, token))["token"], (await validate(service, alice.token))["token"]
    assert (ours["project"], ours["OS-DELEGATION"]["grant_id"]) == (theirs["project"], grant["id"])
    assert url + alice.project_id in {endpoint["url"] for entry in ours["catalog"] for endpoint in entry["endpoints"]}
    for subject in (token, alice.token):
        assert (await validate(service, subject, caller=cloud.bob.token)).status == 403
        assert (await validate(service, subject, caller="invalid")).status == 401
        proxy.respond("/auth/tokens", 503, {}, once=True)
        assert (await validate(service, subject)).status == 503
    advance(901)
    assert (await validate(service, token)).status == 404
    assert (await validate(service, token, query="?allow_expired=1")).status == 200


@pytest.mark.case("T69")
async def test_a_delegated_token_cannot_obtain_other_credentials(service, cloud, alice, grant):
    token = (await service.redeem(grant)).token
    rescope = {"auth": {"identity": {"methods": ["token"], "token": {"id": token}}, "scope": alice.scope}}
    assert (await service.request("POST", "/v3/auth/tokens", json=rescope)).status == 401
    user = f"/users/{alice.id}"
    for path, body, status in (
        (f"{user}/application_credentials", {"application_credential": {"name": "x"}}, 403),
        (f"{user}/credentials/OS-EC2", {"tenant_id": alice.project_id}, 403),
        (
            "/OS-TRUST/trusts",
            {"trust": {"trustor_user_id": alice.id, "trustee_user_id": alice.id, "impersonation": True}},
            403,
        ),
    ):
        assert (await service.request("POST", f"/v3{path}", json=body, token=token)).status == status
        assert requests.post(cloud.url + path, json=body, headers={"X-Auth-Token": token}).status_code == 401  # noqa: ASYNC210


@pytest.mark.case("T63", "T70", "T71", "T72", "T73", "T94")
async def test_inconsistent_tokens_are_refused_despite_a_real_signature(service, cloud, alice, grant):
    claims, hop = (await service.redeem(grant)).claims, (await service.exchange(alice.token)).claims
    assert await active(service, await sign(service, claims | {"nbf": claims["nbf"] + 50}))
    for change in (
        {"openstack_context": claims["openstack_context"] | {"project_id": cloud.bob.project_id}},
        {"delegation_context": claims["delegation_context"] | {"auth_method": "plain"}},
        {"aud": "openstack-apis:other"},
        {"sub": cloud.bob.id},
        {"token_use": "id"},
        {"act": None},
        {"act": claims["act"] | {"act": claims["act"]}},
        {"nbf": claims["nbf"] + 300},
    ):
        assert not await active(service, await sign(service, claims | change)), change
    for change in ({}, {"iss": service.ctx.config.issuer("other"), "aud": "openstack-apis:other"}):
        assert (await service.renew(await sign(service, hop | change, "other"))).error == (400, "invalid_grant")


@pytest.mark.case("T63")
async def test_one_domains_key_cannot_speak_for_another_domains_user(service, cloud, alice):
    hop, other = (await service.exchange(alice.token)).claims, cloud.create("domain")
    hop |= {"iss": service.ctx.config.issuer(other), "aud": f"openstack-apis:{other}"}
    hop["openstack_context"]["user_domain_id"] = other
    forged = await sign(service, hop, other)
    assert not await active(service, forged)
    assert (await service.renew(forged, domain=other)).error == (400, "invalid_grant")


async def test_changing_any_character_invalidates_a_token(service, grant):
    token = (await service.redeem(grant)).token
    for position in random.Random(0).sample(range(len(token) - 1), 100):
        replacement = "A" if token[position] != "A" else "B"
        assert not await active(service, token[:position] + replacement + token[position + 1 :])


@pytest.mark.case("T77")
async def test_planned_rotation_uses_a_published_key_and_retires_the_old_one(service, alice, grant, advance):
    claims, (old, upcoming) = (await service.redeem(grant)).claims, await published(service)
    long_lived = await sign(service, claims | {"exp": claims["exp"] + 86400})
    assert (await service.admin("POST", "rotate-signing-key", token=alice.token)).status == 403
    assert (await service.admin("POST", "rotate-signing-key"))["signing_key"]["kid"] == upcoming
    assert await active(service, long_lived)
    assert await active(service, (await service.redeem(grant)).token)
    advance(4000)
    assert old not in await published(service)
    assert not await active(service, long_lived)
    advance(90 * 86400)
    await maintain(service.ctx)
    assert (await published(service))[0] != upcoming


@pytest.mark.parametrize(("options", "stays_valid"), [({}, False), ({"withdraw_previous": False}, True)])
async def test_emergency_rotation_withdraws_the_old_key_unless_declined(service, cloud, grant, options, stays_valid):
    second = cloud.user()
    second.assign("admin", on="system")
    issued = await service.redeem(grant)

    staged = (await service.admin("POST", "rotate-signing-key", {"emergency": True, **options}))["signing_key"]
    confirmation = {"rotation_id": staged["emergency"]["rotation_id"]}
    await service.admin("POST", "confirm-rotate-signing-key", confirmation, token=second.login(SYSTEM))

    assert (await active(service, issued.token), staged["kid"] in await published(service)) == (stays_valid,) * 2
    assert await active(service, (await service.redeem(grant)).token)


@pytest.mark.parametrize("withdraw", [None, True])
async def test_emergency_rotation_needs_two_administrators(service, cloud, grant, advance, withdraw):
    async def stage():
        body = {"emergency": True, "withdraw_previous": withdraw, "revoke_jtis": [leaked.claims["jti"]]}
        staged = (await service.admin("POST", "rotate-signing-key", body))["signing_key"]["emergency"]
        return {"rotation_id": staged["rotation_id"]}

    second = cloud.user()
    second.assign("admin", on="system")
    leaked, other, before = await service.redeem(grant), await service.redeem(grant), await published(service)
    confirmation, path, token = await stage(), "confirm-rotate-signing-key", second.login(SYSTEM)
    assert (await service.admin("POST", path, confirmation)).error == (403, "dual_control")
    assert (await service.admin("POST", path, confirmation, token=token))["signing_key"]["kid"] not in before
    assert (await active(service, leaked.token), await active(service, other.token)) == (False, not withdraw)
    assert (await service.admin("GET", "jwks/revocation"))["revoked_jtis"] == [leaked.claims["jti"]]
    confirmation = await stage()
    advance(901)
    assert (await service.admin("POST", path, confirmation, token=token)).status == 400
