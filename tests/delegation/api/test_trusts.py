"""The OS-TRUST routes, which must allow no more than `/v4` does."""

import shutil
from datetime import datetime, timedelta

import pytest
from aiohttp import web
from tests.delegation.harness import HEAT, without_grace
from tests.delegation.trusts import AODH, as_grant, as_trust_id, running_with_trusts
from tests.real.delegation.cloud import SYSTEM
from tests.real.keystone import PASSWORD

from moorage.delegation.models import utcnow
from moorage.delegation.roles import imitates_label

pytestmark = pytest.mark.e2e

UNKNOWN = f"sg.{'0' * 32}.default"


@pytest.fixture(scope="module")
def trustee(cloud):
    return cloud.user("service", project_id=cloud.account.project_id)


@pytest.fixture
async def trusts(cloud, proxy, trustee, tmp_path, grace_period):
    sections = {"keystone": {"auth_url": proxy.url}, "delegation": {"grace_period": grace_period}}
    async with running_with_trusts(cloud, tmp_path, trustee.id, **sections) as running:
        await running.service.register("heat")
        yield running


@pytest.fixture
def service(trusts):
    return trusts.service


@pytest.fixture
async def trust_id(trusts, alice):
    return await trusts.trust_id(alice)


async def stored(service):
    return (await service.request("GET", "/v4/service-grants", token=service.cloud.system_token))["service_grants"]


def names(item):
    return [role["name"] for role in item["roles"] if not imitates_label(role["name"])]


def identity_urls(token):
    return {point["url"] for item in token["catalog"] if item["type"] == "identity" for point in item["endpoints"]}


def details(event):
    return event["attachments"][0]["content"]


async def test_a_trust_is_a_grant_from_creation_to_deletion(trusts, service, cloud, alice, trustee):
    trust = (await trusts.create(alice))["trust"]
    [grant] = await stored(service)
    assert trust["id"] == f"sg.{grant['id']}.default"
    assert (grant["grantee"]["client_id"], names(grant)) == (service.client_ids["aodh"], ["member"])
    assert cloud.call("GET", f"/OS-TRUST/trusts?trustee_user_id={trustee.id}")["trusts"] == []

    token = (await trusts.log_in(trust["id"]))["token"]
    assert (token["user"]["id"], token["project"]["id"]) == (alice.id, alice.project_id)
    assert (names(token), token["OS-DELEGATION"]["actor"]["spiffe_id"]) == (["member", "reader"], AODH)
    parties = {"trustor_user": {"id": alice.id}, "trustee_user": {"id": trustee.id}}
    assert token["OS-TRUST:trust"] == {"id": trust["id"], "impersonation": True, **parties}

    assert (await trusts.delete(trust["id"], token=alice.token)).status == 204
    assert (await trusts.log_in(trust["id"])).error == (401, "invalid_grant")
    events = [(e["name"], e["outcome"]) for e in await service.events() if e["target"]["id"] == grant["id"]]
    assert [event for event in events if event[1] != "pending"] == [
        ("service_grant.create", "success"),
        ("service_grant.redeem", "success"),
        ("service_grant.revoke", "success"),
        ("service_grant.redeem", "failure"),
    ]


@pytest.mark.case("T19", "T20")
async def test_roles_are_capped_by_the_ceiling(trusts, service, cloud, alice):
    await service.set_policy("aodh", max_role_ids=[cloud.roles["member"], cloud.roles["reader"]])
    trust = (await trusts.create(alice, "operator", "reader"))["trust"]
    assert names(trust) == ["reader"]
    await service.set_policy("aodh", max_role_ids=[])
    assert names((await trusts.log_in(trust["id"]))["token"]) == ["reader"]
    await service.set_policy("aodh", max_role_ids=[cloud.roles["member"]])
    assert (await trusts.create(alice, "operator")).error == (403, "role_above_ceiling")
    assert (await trusts.create(alice, "member", "admin")).error == (403, "role_not_held")
    assert len(await stored(service)) == 1


@pytest.mark.case("T18", "T27", "T28", "T82")
async def test_other_parties_and_projects_are_refused(trusts, service, cloud, alice):
    for field, value in (("trustor_user_id", cloud.bob.id), ("trustee_user_id", cloud.bob.id), ("project_id", "other")):
        response = await trusts.create(alice, **{field: value})
        assert (response.status, response.message.partition(":")[0]) == (403, field)
    for token in (cloud.admin_token, cloud.system_token):
        assert (await trusts.create(alice, token=token)).status == 403
    assert (await trusts.create(alice, token="invalid")).status == 401
    assert await stored(service) == []


@pytest.mark.case("T22", "T23", "T25", "T69")
async def test_a_delegated_token_creates_and_redeems_nothing(trusts, service, cloud, alice, trust_id):
    own = await trusts.token(trust_id)
    bob = {"user": {"id": cloud.bob.id, "password": PASSWORD}}
    trusted = cloud.login("password", bob, {"OS-TRUST:trust": {"id": alice.trust(cloud.bob)}})
    for token in (own, (await service.exchange(alice.token)).token, trusted, alice.application_credential()[1]):
        assert (await trusts.create(alice, token=token)).error == (403, "delegated_chain")
    assert (await trusts.log_in(trust_id, identity={"token": {"id": own}})).error == (401, "delegated_chain")
    assert len(await stored(service)) == 1


async def test_unsupported_and_malformed_fields_are_refused(trusts, service, alice):
    for field, values in {
        "impersonation": (False, "true", None),
        "allow_redelegation": (True,),
        "redelegation_count": (1, -1),
        "remaining_uses": (0, 1),
        "redelegated_trust_id": ("a",),
        "roles": ([], None, ["member"], [{}]),
        "project_id": (None, "../x"),
        "expires_at": ("tomorrow", 5, "9999-12-31T23:59:59-23:00"),
    }.items():
        for value in values:
            response = await trusts.create(alice, **{field: value})
            assert (response.body["error"]["code"], field in response.message) == (400, True), (field, value)
    for data in (b"", b"{", b"[]", b'{"trust": null}', b"\xff"):
        options = {"data": data, "headers": {"Content-Type": "application/json"}, "token": alice.token}
        assert (await trusts.request("POST", "/OS-TRUST/trusts", **options)).error == (400, "invalid_request")
    assert await stored(service) == []
    assert (await trusts.create(alice, allow_redelegation=False, redelegation_count=0, remaining_uses=None))["trust"]


@pytest.mark.case("T29", "T40")
async def test_expiry_is_honored_or_refused(trusts, service, alice, advance):
    def after(seconds):
        return (utcnow() + timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%S.000000Z")

    await service.set_policy("aodh", max_grant_lifetime=600)
    for seconds in (-5, 700):
        assert (await trusts.create(alice, expires_at=after(seconds))).error == (400, "invalid_request")
    default = datetime.fromisoformat((await trusts.create(alice))["trust"]["expires_at"])
    assert utcnow() < default <= utcnow() + timedelta(seconds=600)
    expiry = after(300)
    trust = (await trusts.create(alice, expires_at=expiry.removesuffix("Z")))["trust"]  # Keystone assumes UTC too
    assert trust["expires_at"] == (await trusts.log_in(trust["id"]))["token"]["expires_at"] == expiry
    advance(301)
    assert (await trusts.log_in(trust["id"])).error == (401, "grant_disabled")


@pytest.mark.case("T01", "T02", "T17", "T52")
async def test_only_the_services_svid_redeems(trusts, service, alice, trust_id):
    for svid in (None, "", HEAT, f"{AODH}2"):
        response = await trusts.log_in(
            trust_id, password=PASSWORD, svid=svid, headers={"X-Forwarded-Client-Cert": AODH}
        )
        assert response.error == (401, "invalid_client")
    heats = as_trust_id(await service.grant(alice))
    assert (await trusts.log_in(heats, svid=HEAT)).error == (401, "invalid_client")
    refusals = [await trusts.log_in(id) for id in (heats, UNKNOWN, trust_id.replace("default", "other"))]
    assert {(response.error, response.message) for response in refusals} == {
        ((401, "invalid_grant"), refusals[0].message)
    }
    assert (await trusts.log_in(trust_id, scope=SYSTEM)).error == (400, "invalid_request")


@pytest.mark.case("T31", "T34")
@without_grace
async def test_a_login_follows_live_roles(trusts, service, cloud):
    user = cloud.user("reader", "operator")
    trust_id = await trusts.trust_id(user, "reader", "operator")
    user.assign("admin")
    user.unassign("operator")
    assert names((await trusts.log_in(trust_id))["token"]) == ["reader"]
    for role in ("admin", "reader"):
        user.unassign(role)
    assert (await trusts.log_in(trust_id)).error == (401, "grant_disabled")
    assert await service.state(as_grant(trust_id)) == "role_lost"


@pytest.mark.case("T41", "T90")
async def test_the_clients_switches_apply(trusts, service, alice, trust_id):
    await service.set_policy("aodh", service_grants=False)
    assert (await trusts.log_in(trust_id)).error == (401, "unauthorized_client")
    assert (await trusts.create(alice)).error == (403, "forbidden")
    await service.admin("DELETE", "clients/aodh")
    await service.register("aodh")
    assert (await trusts.log_in(trust_id)).error == (401, "invalid_client")
    assert "os_trust.services" in (await trusts.create(alice)).message


async def test_quota_and_rate_limit_are_shared_with_v4(trusts, service, alice):
    await service.set_policy("aodh", max_grants_per_project=2, token_rate_limit={"burst": 2, "per_minute": 1})
    grant, trust_id = await service.grant(alice, "aodh"), await trusts.trust_id(alice)
    assert (await trusts.create(alice)).error == (429, "quota_exceeded")
    assert (await service.redeem(grant, svid=AODH)).token
    assert await trusts.token(trust_id)
    limited = await trusts.log_in(trust_id)
    assert (limited.error, "Retry-After" in limited.headers) == ((429, "rate_limited"), True)


@pytest.mark.case("T79", "T80", "T81")
async def test_strangers_delete_nothing(trusts, service, cloud, alice, trust_id):
    heats = as_trust_id(await service.grant(alice))
    missing = await trusts.delete(UNKNOWN, token=alice.token)
    for id, caller in (
        (trust_id, {"token": cloud.bob.token}),
        (trust_id, {"token": cloud.bob.token, "svid": HEAT}),
        (trust_id.replace("default", "other"), {"svid": AODH}),
        (heats, {"svid": AODH}),
        (heats, {"svid": AODH, "token": alice.token}),
        (heats, {"token": alice.token}),
    ):
        response = await trusts.delete(id, **caller)
        assert (response.status, response.body) == (404, missing.body)
    for svid in (None, "", HEAT, f"{AODH}2"):
        assert (await trusts.delete(trust_id, svid=svid)).status == 401
    assert len(await stored(service)) == 2


async def test_the_service_deletes_despite_another_users_token(trusts, service, cloud, trust_id):
    assert (await trusts.delete(trust_id, svid=AODH, token=cloud.bob.token)).status == 204
    assert {event["initiator"]["name"] for event in await service.events("service_grant.revoke")} == {AODH}


async def test_a_token_deletes_only_its_own_grant(trusts, service, alice, trust_id):
    other = await trusts.trust_id(alice)
    own, heats = await service.redeem(as_grant(trust_id), svid=AODH), await service.grant(alice)
    exchanged, foreign = await service.exchange(alice.token, svid=AODH), await service.redeem(heats)
    for token in (own, exchanged, foreign):
        assert (await trusts.delete(other, token=token.token)).error == (403, "delegated_chain")
    assert (await trusts.delete(as_trust_id(heats), token=foreign.token)).status == 404
    narrowed = await service.redeem(as_grant(trust_id), svid=AODH, audience="image")
    assert (await trusts.delete(trust_id, token=narrowed.token)).status == 401
    assert (await service.delete(as_grant(trust_id), token=own.token)).error == (403, "delegated_chain")

    assert (await trusts.delete(trust_id, token=own.token)).status == 204
    assert {grant["id"] for grant in await stored(service)} == {as_grant(other)["id"], heats["id"]}
    event = details((await service.events("service_grant.revoke"))[-1])
    assert (event["jti"], event["actor"]["spiffe_id"]) == (own.claims["jti"], AODH)


async def test_a_malformed_trust_id_changes_nothing(trusts, service, alice, trust_id):
    for id in ("sg.", "sg..", "sg.x.default", trust_id.removesuffix(".default"), f"{trust_id}!", trust_id + "x" * 64):
        for response in (await trusts.log_in(id), await trusts.delete(id, svid=AODH)):
            assert (response.error, response.body["error"]["code"]) == ((400, "invalid_request"), 400)
    for id in (None, 5, [trust_id], {"id": trust_id}):
        assert (await trusts.log_in(id)).body["error"]["code"] == 400
    for id in ("..%2F..%2Fusers", "x" * 300):
        assert (await trusts.delete(id, token=alice.token)).body["error"]["code"] in (400, 404)
    assert len(await stored(service)) == 1


async def test_validation_names_the_facade_only_after_opting_in(trusts, service, cloud, alice, trust_id):
    async def validate(token, prefix="/services/alarming", query=""):
        options = {"prefix": prefix, "token": cloud.account.token, "headers": {"X-Subject-Token": token}, "svid": AODH}
        return (await trusts.request("GET", f"/auth/tokens{query}", **options))["token"]

    own, heats = await trusts.token(trust_id), (await service.redeem(await service.grant(alice))).token
    for token in (alice.token, own, heats):
        assert identity_urls(await validate(token)) == {f"{service.internal}/services/alarming/v3"}
        assert "catalog" not in await validate(token, query="?nocatalog")
    assert identity_urls(await validate(alice.token, "/services/image")) == {cloud.url}
    assert (await validate(own))["OS-TRUST:trust"]["id"] == trust_id
    for token in (await validate(own, "/services/image"), await validate(heats), await validate(alice.token)):
        assert "OS-TRUST:trust" not in token
    options = {"token": alice.token, "headers": {"X-Subject-Token": alice.token}}
    assert (await trusts.request("HEAD", "/auth/tokens", **options)).status == 200


@pytest.mark.parametrize("prefix", ["", "/services/image"])
async def test_other_urls_know_only_keystones_trusts(trusts, service, cloud, alice, trust_id, prefix):
    assert (await trusts.log_in(trust_id, password=PASSWORD, prefix=prefix)).status in (401, 404)
    assert (await trusts.delete(trust_id, token=alice.token, prefix=prefix)).status == 404
    created = await trusts.trust_id(alice, prefix=prefix)
    assert cloud.call("GET", f"/OS-TRUST/trusts/{created}", token=alice.token)
    assert (await trusts.delete(created, token=alice.token, prefix=prefix)).status == 204
    assert len(await stored(service)) == 1


async def test_keystones_trusts_keep_keystones_rules(trusts, cloud, alice, trustee):
    old = alice.trust(trustee)
    assert (await trusts.log_in(old, password="wrong")).status == 401
    assert (await trusts.log_in(old, password=PASSWORD))["token"]["OS-TRUST:trust"]["id"] == old
    assert (await trusts.delete(old, svid=AODH)).status == 401
    assert (await trusts.delete(old, svid=AODH, token=cloud.bob.token)).status == 403
    assert (await trusts.delete(old, svid=AODH, token=alice.token)).status == 204
    assert (await trusts.delete(old, token=alice.token)).status == 404


def misroute(proxy, status):
    async def wrong_page():
        return web.Response(status=status, text="<html>no route</html>", content_type="text/html")

    proxy.hooks["/v3"] = wrong_page


@pytest.mark.case("T36")
@pytest.mark.parametrize("status", [200, 302, 401, 403, 404, 502])
async def test_a_wrong_proxy_response_is_retryable_for_services(trusts, service, proxy, alice, trust_id, status):
    own = await trusts.token(trust_id)
    misroute(proxy, status)
    for response in (
        await trusts.log_in(trust_id),
        await trusts.log_in("a" * 32, password=PASSWORD),
        await trusts.delete(trust_id, token=own),
        await trusts.delete("a" * 32, token=alice.token),
    ):
        assert (response.error, "Retry-After" in response.headers) == ((503, "temporarily_unavailable"), True)
    assert await service.state(as_grant(trust_id)) == "enabled"


@pytest.mark.parametrize("status", [200, 302, 401, 403, 404, 502])
async def test_a_wrong_proxy_response_is_retryable_for_users(trusts, service, proxy, alice, trust_id, status):
    misroute(proxy, status)
    for response in (await trusts.create(alice), await trusts.delete(trust_id, token=alice.token)):
        assert (response.error, "Retry-After" in response.headers) == ((503, "temporarily_unavailable"), True)
    assert not any("OS-TRUST" in path for path in proxy.paths)
    assert await service.state(as_grant(trust_id)) == "enabled"


@pytest.mark.parametrize("body", [{}, {"token": []}, {"token": {"catalog": [{"type": "identity"}]}}])
async def test_an_unreadable_token_body_is_retryable(trusts, proxy, cloud, alice, body):
    options = {"token": cloud.account.token, "headers": {"X-Subject-Token": alice.token}}
    proxy.respond("/auth/tokens", 200, body)
    assert (await trusts.request("GET", "/auth/tokens", **options)).status == 503
    proxy.respond("/auth/tokens", 201, body)
    assert (await trusts.log_in("a" * 32)).status == 503


@pytest.mark.case("T86")
async def test_nothing_happens_without_the_audit_log(trusts, service, alice, trust_id):
    shutil.rmtree(service.directory / "audit")
    for response in (
        await trusts.create(alice),
        await trusts.log_in(trust_id),
        await trusts.delete(trust_id, svid=AODH),
    ):
        assert response.status == 503
    assert len(await stored(service)) == 1


@pytest.mark.parametrize("path", ["/OS-TRUST/trusts/", "/OS%2DTRUST/trusts/"])
async def test_other_spellings_of_the_path_also_use_grants(trusts, service, alice, path):
    trust_id = await trusts.trust_id(alice, path=path)
    assert [as_trust_id(grant) for grant in await stored(service)] == [trust_id]

    assert (await trusts.delete(f"{trust_id}/", token=alice.token)).status == 204
    assert await stored(service) == []
