"""Who the token endpoint believes a caller is, and which requests it refuses outright."""

import asyncio
import time
from urllib.parse import quote

import aiohttp
import pytest
from tests.delegation.harness import HEAT, spiffe_id

from moorage.delegation.clients.models import SERVICE_GRANT
from moorage.delegation.maintenance import maintain
from moorage.delegation.spiffe.dev import DevAuthority
from moorage.delegation.tokens.request import JWT_BEARER

pytestmark = pytest.mark.e2e
REFUSED = (401, "invalid_client")
MALFORMED = (400, "invalid_request")


@pytest.fixture
async def jwt_grant(service, alice):
    await service.register("vm", jwt=True)
    return await service.grant(alice, "vm")


@pytest.mark.case("T01", "T03", "T52")
async def test_a_grant_id_is_useless_without_the_svid(service, alice):
    grant, client_id = await service.grant(alice), service.client_ids["heat"]
    await service.register("magnum")
    certificate = quote((service.directory / "dev" / "heat.pem").read_text())
    headers = {"X-Forwarded-Client-Cert": f'URI={HEAT};Cert="{certificate}"', "SSL-Client-Cert": certificate}
    for svid in (None, "", spiffe_id("magnum")):
        assert (await service.redeem(grant, svid=svid, client_id=client_id, headers=headers)).error == REFUSED
    assert (await service.redeem(grant, client_id=client_id)).status == 200


@pytest.mark.case("T04", "T05", "T06", "T07")
async def test_only_matching_svids_authenticate(service, alice):
    grant = await service.grant(alice)
    await service.update(spiffe_ids=[HEAT, f"{HEAT}/host/*"])
    assert (await service.redeem(grant, svid=f"{HEAT}/host/a")).claims["act"]["sub"] == f"{HEAT}/host/a"
    suffixes = ("/host/a/b", "/host", "/host/", "/host/*", "2", "-evil", "/", "//host/a", "/host/..", "/host/a%2fb")
    domains = ("other.test", "cloud.test.evil", "CLOUD.test")
    for svid in (*(HEAT + suffix for suffix in suffixes), *(HEAT.replace("cloud.test", name) for name in domains)):
        assert (await service.redeem(grant, svid=svid)).error == REFUSED, svid


@pytest.mark.case("T15", "T16")
async def test_another_domain_needs_cross_domain(service, cloud):
    user = cloud.user("member", domain_id=cloud.create("domain"))
    grant = await service.grant(user)
    assert (await service.redeem(grant)).status == 200
    await service.set_policy(cross_domain=False)
    assert (await service.redeem(grant)).error == REFUSED
    assert (await service.create_grant(user)).status == 404


@pytest.mark.case("T53")
async def test_a_client_uses_only_its_registered_method(service, alice, jwt_grant):
    assert (await service.redeem(jwt_grant, svid=spiffe_id("vm"))).error == REFUSED
    assert (await service.redeem(await service.grant(alice), assertion=service.assertion("heat"))).error == REFUSED
    assert (await service.exchange(alice.token, assertion=service.assertion("vm"))).error == (
        400,
        "unauthorized_client",
    )


@pytest.mark.case("T42", "T44", "B66")
async def test_an_assertion_is_accepted_once(service, jwt_grant, advance):
    assertion, wasted = service.assertion("vm"), service.assertion("vm")
    responses = await asyncio.gather(*(service.redeem(jwt_grant, assertion=assertion) for _ in range(8)))
    assert sorted(response.status for response in responses) == [200] + [401] * 7
    assert (await service.redeem(jwt_grant, assertion=wasted, grant_id="unknown")).status == 400
    assert (await service.redeem(jwt_grant, assertion=wasted)).error == REFUSED
    assert (await service.events("client_assertion.replay"))[0]["severity"] == "critical"
    advance(305)
    await maintain(service.ctx)
    assert "already used" in (await service.redeem(jwt_grant, assertion=assertion)).message
    advance(300)
    await maintain(service.ctx)
    assert await service.ctx.store.scan("assertion/", limit=1) == []


@pytest.mark.case("T45", "T47", "T48", "T54")
async def test_an_assertion_must_be_a_fresh_svid_for_this_endpoint(service, jwt_grant):
    spoofed = {"Host": "evil.test", "X-Forwarded-Host": "evil.test"}
    accepted = await service.redeem(jwt_grant, assertion=service.assertion("vm"), headers=spoofed)
    assert accepted.claims["iss"] == f"{service.public}/v4/oauth2/default"
    for assertion in (
        accepted.token,
        service.assertion("vm", domain="other"),
        service.assertion("vm", aud="http://evil.test/v4/oauth2/default/token"),
        service.assertion("vm", exp=int(time.time()) + 3600),
    ):
        assert (await service.redeem(jwt_grant, assertion=assertion, headers=spoofed)).error == REFUSED


@pytest.mark.case("T51")
async def test_forged_assertions_cost_the_victim_nothing(service, jwt_grant, tmp_path):
    await service.set_policy("vm", token_rate_limit={"burst": 1, "per_minute": 1})
    forger = DevAuthority.create(tmp_path / "forger", "cloud.test")
    for _ in range(20):
        forged = forger.jwt_svid(spiffe_id("vm"), service.ctx.config.token_urls("default"))
        assert (await service.redeem(jwt_grant, assertion=forged)).error == REFUSED
    assert await service.ctx.store.scan("assertion/", limit=1) == []
    assert (await service.redeem(jwt_grant, assertion=service.assertion("vm"))).status == 200
    limited = await service.redeem(jwt_grant, assertion=service.assertion("vm"))
    assert limited.error == (429, "invalid_request")
    assert int(limited.headers["Retry-After"]) >= 1


async def test_unregistered_svids_and_addresses_are_rate_limited(start, alice):
    service = await start(
        oauth2={"token_rate_limit_burst_size": 1, "token_rate_limit_replenish_per_minute": 1},
        rate_limit_global_ip={"enabled": True, "burst_size": 3, "replenish_rate_per_second": 1},
    )
    grant = await service.grant(alice)
    assert [(await service.redeem(grant, svid=spiffe_id("unknown"))).status for _ in range(2)] == [401, 429]
    flood = [service.redeem(grant, svid=None, headers={"X-Forwarded-For": f"192.0.2.{n}"}) for n in range(30)]
    assert 429 in {response.status for response in await asyncio.gather(*flood)}
    assert (await service.redeem(grant)).status == 200


@pytest.mark.case("T93")
async def test_two_authentication_methods_are_refused(service, alice):
    grant = await service.grant(alice)
    for second in (
        {"headers": {"Authorization": "Basic YTpi"}},
        {"client_secret": "secret"},
        {"client_assertion": service.assertion("heat"), "client_assertion_type": JWT_BEARER},
    ):
        assert (await service.redeem(grant, **second)).error == MALFORMED


@pytest.mark.case("T92", "T57")
async def test_malformed_requests_are_refused_before_any_lookup(service, proxy, monkeypatch):
    async def chunks():
        for _ in range(20):
            yield b"a" * 1024

    form, content_type = {"grant_type": SERVICE_GRANT, "grant_id": "a"}, "application/x-www-form-urlencoded"
    proxy.paths.clear()
    monkeypatch.setattr(service.ctx.store, "get", None)
    for options in (
        {},
        {"json": form},
        {"data": aiohttp.FormData(form, default_to_multipart=True)},
        {"data": form, "params": {"scope": "reader"}},
        {"data": form, "headers": {"DPoP": "proof"}},
        {"data": b"grant_type=%ff", "headers": {"Content-Type": content_type}},
        {"data": chunks(), "headers": {"Content-Type": content_type}},
        *({"data": form | extra} for extra in ({"grant_id": ["a", "b"]}, {"grant_id": "../a"}, {"x": "a" * 17000})),
    ):
        assert (await service.request("POST", "/v4/oauth2/default/token", svid=HEAT, **options)).error == MALFORMED
    assert (await service.exchange("token", actor_token="token")).error == MALFORMED
    assert (await service.token_request(grant_type="client_credentials")).error == (400, "unsupported_grant_type")
    assert proxy.paths == []
