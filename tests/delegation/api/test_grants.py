"""Creating, listing and deleting grants."""

import asyncio
import json
from datetime import UTC, datetime, timedelta

import pytest
from tests.delegation.harness import HEAT, spiffe_id

from moorage.delegation.maintenance import maintain
from moorage.delegation.policy.rules import ACTIONS

pytestmark = pytest.mark.e2e
DELEGATED = (403, "delegated_chain")
QUOTA = (429, "quota_exceeded")


def after(seconds):
    return (datetime.now(UTC) + timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%SZ")


def names(grant):
    return [role["name"] for role in grant["roles"]]


async def listed(service, token, **query):
    response = await service.request("GET", "/v4/service-grants", token=token, params=query)
    return {grant["id"] for grant in response["service_grants"]}


@pytest.mark.case("T18", "T29", "T82", "B59")
async def test_invalid_fields_are_named(service, cloud, alice):
    await service.set_policy(max_grant_lifetime=3600)
    times = (
        after(7200),
        after(-60),
        after(10),
        after(600)[:-1],
        after(600)[:-1] + "-12:00",
        "9999-12-31T23:59:59-23:00",
    )
    for field, value in (
        *((name, cloud.bob.id) for name in ("grantor_user_id", "id", "enabled", "impersonation", "conditions")),
        *(("expires_at", value) for value in (*times, "0001-01-01T00:00:00+23:00")),
        ("roles", []),
        ("roles", [{}]),
        ("description", "a" * 256),
    ):
        response = await service.create_grant(alice, **{field: value})
        assert response.error == (400, "invalid_request"), (field, value)
        assert field in response.message
    assert await listed(service, alice.token) == set()
    earliest = after(3600)
    assert earliest <= (await service.grant(alice))["expires_at"] <= after(3600)


@pytest.mark.case("T19", "T20")
async def test_roles_are_limited_by_the_grantor_and_the_ceiling(service, alice):
    assert names(await service.grant(alice)) == ["member", "operator", "reader"]
    assert (await service.create_grant(alice, roles=[{"name": "admin"}])).error == (403, "role_not_held")
    await service.set_policy(max_role_ids=["reader", "admin"])
    assert (await service.create_grant(alice, roles=[{"name": "member"}])).error == (403, "role_above_ceiling")
    assert names(await service.grant(alice)) == ["reader"]
    await service.set_policy(max_role_ids=["admin"])
    assert (await service.create_grant(alice)).error == (403, "role_above_ceiling")


async def test_roles_without_a_stored_assignment_cannot_be_granted(service, alice, proxy):
    proxy.respond("/role_assignments", 200, {"role_assignments": []})  # as for an ephemeral federated group
    assert (await service.create_grant(alice)).error == (403, "no_persistent_roles")


@pytest.mark.case("T22", "T23", "T24", "T25", "T69", "B60")
async def test_delegated_callers_cannot_create_grants(service, cloud, alice):
    rules = [{"service": "image", "method": "GET", "path": "/v2/images"}]
    for token in (
        cloud.bob.login({"OS-TRUST:trust": {"id": alice.trust(cloud.bob)}}),
        alice.application_credential()[1],
        alice.application_credential(unrestricted=True, access_rules=rules)[1],
        (await service.redeem(await service.grant(alice))).token,
        (await service.exchange(alice.token)).token,
    ):
        assert (await service.create_grant(alice, token=token)).error == DELEGATED


@pytest.mark.case("T23", "B60")
async def test_an_unrestricted_application_credential_caps_its_grants(service, start, cloud, alice):
    expiry = after(3000)
    id, token = alice.application_credential(unrestricted=True, roles=[{"name": "reader"}], expires_at=expiry)
    grant = await service.grant(alice, token=token)
    assert (names(grant), grant["expires_at"]) == (["reader"], expiry)
    assert (await service.create_grant(alice, token=token, roles=[{"name": "member"}])).status == 403
    assert (await service.create_grant(alice, token=token, expires_at=after(4000))).status == 400
    strict = await start(delegation={"app_cred_grantors": False})
    strict.client_ids = service.client_ids
    assert (await strict.create_grant(alice, token=token)).error == DELEGATED
    cloud.call("DELETE", f"/users/{alice.id}/application_credentials/{id}")
    lenient = await start(delegation={"cascade_app_cred": False})
    assert (await lenient.redeem(grant)).status == 200
    assert (await strict.redeem(grant)).error == (403, "grant_disabled")


@pytest.mark.case("T27", "T28")
async def test_the_token_must_be_scoped_to_the_project(service, cloud, alice):
    user = cloud.user("member")
    user.assign("member", on="domains/default")
    domain_token = user.login({"domain": {"id": "default"}})
    for token in (alice.token, cloud.system_token, domain_token, user.login(None)):
        assert (await service.create_grant(user, token=token)).error == (403, "project_scope_required")
    assert (await service.create_grant(user, token=domain_token, project_id="default")).status == 403
    assert (await service.create_grant(user, token="invalid")).status == 401


async def test_projects_of_other_domains_can_be_excluded(start, cloud, alice):
    service = await start(delegation={"allow_foreign_domain_target": False})
    user = cloud.user("member", domain_id=cloud.create("domain"), project_id=alice.project_id)
    assert (await service.create_grant(user)).error == (403, "foreign_domain")
    assert (await service.exchange(user.token, domain=user.domain_id)).error == (400, "invalid_grant")


@pytest.mark.case("T30")
async def test_grants_are_immutable(service, alice):
    grant = await service.grant(alice)
    for method in ("PATCH", "PUT"):
        response = await service.request(method, f"/v4/service-grants/{grant['id']}", token=alice.token, json={})
        assert response.error == (405, "method_not_allowed")
    assert (await service.show(grant, token=alice.token))["service_grant"] == grant


async def test_a_retry_with_the_same_idempotency_key_creates_nothing(service, alice):
    headers = {"Idempotency-Key": "stack-42"}
    grants = await asyncio.gather(*(service.grant(alice, headers=headers) for _ in range(3)))
    assert {grant["id"] for grant in grants} == await listed(service, alice.token) == {grants[0]["id"]}
    assert (await service.create_grant(alice, headers=headers, description="other")).status == 409


@pytest.mark.case("T83", "T84")
async def test_quotas_hold_under_concurrency_and_leave_no_residue(start, alice, advance):
    service = await start(delegation={"max_grants_per_project": 2})
    await service.set_policy(max_grants_per_project=1)
    responses = await asyncio.gather(*(service.create_grant(alice, expires_at=after(300)) for _ in range(20)))
    assert sorted(response.error for response in responses) == [(201, None)] + [QUOTA] * 19
    advance(301)
    second = await service.grant(alice)
    await service.set_policy(max_grants_per_project=None)
    assert (await service.create_grant(alice)).error == QUOTA  # the expired grant still takes up storage
    await service.delete(second, token=alice.token)
    for _ in range(2):
        advance(31 * 86400)
        await maintain(service.ctx)
    assert await service.ctx.store.scan("grant", limit=10) == []


@pytest.mark.case("T78")
async def test_lists_show_only_own_and_administered_grants(service, cloud, alice):
    mine, theirs = await service.grant(alice), await service.grant(cloud.bob)
    admin, domain = cloud.user("admin", project_id=alice.project_id), cloud.create("domain")
    assert await listed(service, alice.token) == await listed(service, admin.token) == {mine["id"]}
    assert await listed(service, alice.token, grantor_user_id=cloud.bob.id) == set()
    assert await listed(service, admin.token, project_id=cloud.bob.project_id) == set()
    assert await listed(service, cloud.system_token, project_id=cloud.bob.project_id) == {theirs["id"]}
    assert await listed(service, cloud.system_token, enabled="false") == set()
    for id, expected in ((domain, set()), ("default", {mine["id"], theirs["id"]})):
        admin.assign("manager", on=f"domains/{id}")
        assert await listed(service, admin.login({"domain": {"id": id}})) == expected
    assert [(await service.delete(grant, token=admin.token)).status for grant in (theirs, mine)] == [404, 204]


async def test_a_delegated_caller_is_confined_to_its_project(service, cloud, alice):
    user = cloud.user("member")
    user.assign("member", on=f"projects/{alice.project_id}")
    inside, outside = await service.grant(user), await service.grant(alice, token=user.login(alice.scope))
    redeemed, (_, credential) = (await service.redeem(inside)).token, user.application_credential()
    for token in (redeemed, credential):
        assert await listed(service, token) == {inside["id"]}
        assert (await service.delete(outside, token=token)).status == 404
    _, unrestricted = user.application_credential(unrestricted=True)
    assert [(await service.delete(grant, token=unrestricted)).status for grant in (outside, inside)] == [404, 204]


async def test_restricted_and_delegated_tokens_change_nothing(start, cloud, alice, tmp_path):
    actions = [action for action in ACTIONS if not action.endswith((":list", ":show", ":validate"))]
    (tmp_path / "policy.json").write_text(json.dumps(dict.fromkeys(actions, "@")))
    service = await start(policy={"file": tmp_path / "policy.json"})
    grant, rules = await service.grant(alice), [{"service": "delegation", "method": "DELETE", "path": "/**"}]
    tokens = (
        alice.application_credential(roles=[{"name": "reader"}])[1],
        alice.application_credential()[1],
        alice.application_credential(unrestricted=True, access_rules=rules)[1],
        cloud.bob.login({"OS-TRUST:trust": {"id": alice.trust(cloud.bob)}}),
        (await service.redeem(grant)).token,
        (await service.exchange(alice.token)).token,
    )
    before = await service.ctx.store.scan("", limit=100)
    for token in tokens:
        responses = [
            await service.delete(grant, token=token),
            await service.register("other", token=token),
            await service.update(enabled=False, token=token),
            await service.admin("DELETE", "clients/heat", token=token),
            await service.admin("POST", "ensure-signing-key", token=token),
            await service.admin("POST", "rotate-signing-key", token=token),
            await service.admin("POST", "confirm-rotate-signing-key", {"rotation_id": "a"}, token=token),
        ]
        assert [response.error for response in responses] == [DELEGATED] * len(responses)
    assert await service.ctx.store.scan("", limit=100) == before


async def test_pages_can_be_followed_in_both_directions(service, alice):
    async def follow(url, link):
        response = await service.request("GET", url.removeprefix(service.public), token=alice.token)
        return [grant["id"] for grant in response["service_grants"]], response["links"][link]

    ids = sorted([(await service.grant(alice))["id"] for _ in range(4)])
    first, second_url = await follow("/v4/service-grants?limit=2", "next")
    assert (first, await follow(second_url, "next")) == (ids[:2], (ids[2:], None))
    _, back = await follow(second_url, "previous")
    assert await follow(back, "previous") == (ids[:2], None)


@pytest.mark.case("T79", "T80", "T81")
async def test_a_foreign_grant_looks_like_an_unknown_one(service, cloud, alice):
    grant = await service.grant(alice)
    await service.register("magnum")
    for caller in ({"token": cloud.bob.token}, {"svid": spiffe_id("magnum")}, {"svid": spiffe_id("unregistered")}):
        for call in (service.show, service.delete):
            foreign, unknown = await call(grant, **caller), await call({"id": "0" * 32}, **caller)
            assert (foreign.status, foreign.body) == (404, unknown.body)
    assert (await service.request("GET", "/v4/service-grants", svid=HEAT)).status == 403
    assert (await service.show(grant, svid=HEAT)).status == 200


async def test_a_resolver_reads_grants_and_learns_of_deletion(start, alice):
    service, nova = await start(delegation={"resolver_spiffe_ids": spiffe_id("nova/*")}), spiffe_id("nova/a")
    grant = await service.grant(alice)
    current = {"If-None-Match": (await service.show(grant, svid=nova)).headers["ETag"]}
    assert (await service.show(grant, svid=nova, headers=current)).status == 304
    assert (await service.delete(grant, svid=nova)).status == 403
    await service.admin("DELETE", "clients/heat")
    assert (await service.show(grant, svid=nova, headers=current))["service_grant"]["version"] == 2
    await service.delete(grant, token=alice.token)
    assert (await service.show(grant, svid=nova)).status == 410
