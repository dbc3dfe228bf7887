"""Redeeming grants against live roles on a real Keystone."""

import socket
from datetime import UTC, datetime, timedelta

import pytest
from joserfc import jwt
from joserfc.jwk import KeySet
from tests.delegation.harness import HEAT, spiffe_id, without_grace
from tests.delegation.proxy_responses import PROXY_RESPONSES

from moorage.delegation.store.base import Transaction

pytestmark = pytest.mark.e2e
DISABLED = (403, "grant_disabled")
UNKNOWN = (400, "invalid_grant")
UNAVAILABLE = (503, "temporarily_unavailable")


async def test_the_token_names_user_and_service_and_verifies_by_discovery(service, alice):
    grant = await service.grant(alice, roles=[{"name": "member"}])
    response = await service.redeem(grant)
    assert (response["expires_in"], response["scope"]) == (900, "member reader")
    assert response.headers["Cache-Control"] == "no-store"
    assert "refresh_token" not in response.body
    discovery = await service.request("GET", "/v4/oauth2/default/.well-known/openid-configuration")
    keys = await service.request("GET", discovery["jwks_uri"].removeprefix(service.public))
    claims = jwt.decode(response.token, KeySet.import_key_set(keys.body), ["ES256"]).claims
    assert (claims["iss"], claims["sub"], claims["aud"]) == (discovery["issuer"], alice.id, "openstack-apis:default")
    assert claims["act"] == {"client_id": service.client_ids["heat"], "sub_type": "spiffe", "sub": HEAT}
    assert claims["amr"] == ["service_grant"]
    assert claims["delegation_context"] == {
        "auth_method": "service_grant",
        "grant_id": grant["id"],
        "delegated_project_id": alice.project_id,
    }
    shown = (await service.show(grant, token=alice.token))["service_grant"]
    assert shown["last_redeemed_at"]
    assert shown["version"] == 1


@pytest.mark.case("T02", "T17", "T95", "B58")
async def test_foreign_and_unknown_grants_are_indistinguishable(service, alice):
    grant = await service.grant(alice)
    await service.register("magnum")
    unknown = await service.redeem(grant, grant_id="0" * 32)
    assert unknown.error == UNKNOWN
    assert (await service.redeem(grant, svid=spiffe_id("magnum"))).body == unknown.body
    assert (await service.redeem(grant, domain="elsewhere")).body == unknown.body
    (entry,) = await service.ctx.store.get(f"grant/{grant['id']}")
    moved = entry.value.replace(b'"client_domain_id":"default"', b'"client_domain_id":"other"')
    await service.ctx.store.commit(Transaction(writes={entry.key: moved}))
    assert (await service.redeem(grant)).body == unknown.body


@pytest.mark.case("T31", "T34")
@without_grace
async def test_roles_shrink_with_the_grantor_and_never_grow(service, cloud):
    user = cloud.user("reader", "operator")
    grant = await service.grant(user)
    user.assign("admin")
    assert (await service.redeem(grant))["scope"] == "operator reader"
    user.unassign("admin")
    user.unassign("operator")
    assert (await service.redeem(grant))["scope"] == "reader"
    user.unassign("reader")
    assert (await service.redeem(grant)).error == DISABLED
    assert await service.state(grant) == "role_lost"
    user.assign("reader")
    assert (await service.redeem(grant)).error == DISABLED


@pytest.mark.case("T32", "T33")
@pytest.mark.parametrize("source", ["group", "inherited"])
@without_grace
async def test_losing_an_indirect_role_disables_the_grant(service, cloud, source):
    user, role = cloud.user(), cloud.roles["member"]
    path = f"/OS-INHERIT/domains/default/users/{user.id}/roles/{role}/inherited_to_projects"
    if source == "group":
        group = cloud.create("group")
        cloud.call("PUT", f"/projects/{user.project_id}/groups/{group}/roles/{role}")
        path = f"/groups/{group}/users/{user.id}"
    cloud.call("PUT", path)
    grant = await service.grant(user)
    assert (await service.redeem(grant)).status == 200
    cloud.call("DELETE", path)
    assert (await service.redeem(grant)).error == DISABLED
    assert await service.state(grant) == "role_lost"


@pytest.mark.case("T35")
async def test_scope_narrows_and_a_wrong_one_changes_nothing(service, alice):
    grant = await service.grant(alice, roles=[{"name": "member"}])
    assert (await service.redeem(grant, scope="reader")).claims["openstack_context"]["roles"] == [
        "reader",
        *service.labels(),
    ]
    for scope in ("admin", "operator", "reader admin", " "):
        assert (await service.redeem(grant, scope=scope)).error == (400, "invalid_scope")
    assert await service.state(grant) == "enabled"


@pytest.mark.case("T65", "B55")
async def test_audiences_are_catalog_types(service, alice):
    grant = await service.grant(alice)
    response = await service.redeem(grant, audience=["image", "block-storage", "image"])
    assert response.claims["aud"] == ["openstack-apis:default:image", "openstack-apis:default:volumev3"]
    for audience in ("unknown", "https://image.test", "openstack-apis:default"):
        assert (await service.redeem(grant, audience=audience)).error == (400, "invalid_target")
    assert (await service.redeem(grant, resource="https://image.test")).error == (400, "invalid_request")


@pytest.mark.case("T36")
async def test_keystone_trouble_issues_nothing_and_disables_nothing(service, alice, proxy):
    grant = await service.grant(alice)
    row = {"role": {"id": "r", "name": "r"}, "user": {"id": "other"}, "scope": {"project": {"id": "other"}}}
    faults = [
        *(("/v3/", status, {}) for status in (500, 502, 404, 403, 302, 200)),
        ("/role_assignments", 404, {"error": {"message": "Could not find role."}}),
        ("/role_assignments", 200, {"role_assignments": None}),
        ("/role_assignments", 200, {"role_assignments": [], "truncated": True}),
        ("/role_assignments", 200, {"role_assignments": [{}]}),
        ("/role_assignments", 200, {"role_assignments": [row]}),
        ("/users/", 200, {"user": {"id": alice.id, "name": "alice", "domain_id": "default", "enabled": None}}),
        ("/users/", 200, {"user": {"id": alice.id, "name": "alice"}}),
        ("/users/", 404, {"error": {"message": f"no route for /v3/users/{alice.id}"}}),
        *(
            (path, *response)
            for path in ("/users/", "/projects/", "/domains/", "/role_assignments")
            for response in PROXY_RESPONSES.values()
        ),
    ]
    for fault in faults:
        proxy.respond(*fault)
        response = await service.redeem(grant)
        assert (response.error, response.headers["Retry-After"]) == (UNAVAILABLE, "1"), fault
        proxy.hooks.clear()
        assert (await service.redeem(grant)).status == 200


@pytest.mark.case("T36")
async def test_a_silent_keystone_times_out(service, start, alice):
    grant = await service.grant(alice)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        impatient = await start(keystone={"timeout": 0.2, "auth_url": f"http://127.0.0.1:{silent.getsockname()[1]}"})
        assert (await impatient.redeem(grant)).error == UNAVAILABLE
    assert await service.state(grant) == "enabled"


@pytest.mark.case("T37")
async def test_one_empty_role_list_is_not_believed(service, alice, proxy):
    grant = await service.grant(alice)
    proxy.respond("/role_assignments", 200, {"role_assignments": []}, once=True)
    assert (await service.redeem(grant)).status == 200
    assert not proxy.hooks


@pytest.mark.case("T38", "B58")
@pytest.mark.parametrize(
    ("kind", "mode", "state"),
    [
        ("user", "mark", "grantor_disabled"),
        ("domain", "mark", "grantor_disabled"),
        ("project", "mark", "enabled"),
        ("user", "check_only", "enabled"),
    ],
)
@without_grace
async def test_a_disabled_grantor_domain_or_project_is_refused(start, cloud, kind, mode, state):
    service = await start(delegation={"disable_on_grantor_disable": mode})
    user = cloud.user("member", domain_id=cloud.create("domain"))
    grant, id = await service.grant(user), {"user": user.id, "domain": user.domain_id, "project": user.project_id}[kind]
    cloud.update(kind, id, enabled=False)
    assert (await service.redeem(grant)).error == DISABLED
    assert await service.state(grant) == state
    cloud.update(kind, id, enabled=True)
    assert (await service.redeem(grant)).status == (200 if state == "enabled" else 403)


@pytest.mark.case("T39", "T41")
@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (lambda service, grant: service.delete(grant, svid=HEAT), UNKNOWN),
        (lambda service, _: service.set_policy(service_grants=False), (400, "unauthorized_client")),
        (lambda service, _: service.update(enabled=False), (401, "invalid_client")),
        (lambda service, _: service.update(spiffe_ids=[spiffe_id("other")]), (401, "invalid_client")),
        (lambda service, _: service.set_policy(max_role_ids=["admin"]), DISABLED),
    ],
)
async def test_a_change_during_the_keystone_reads_stops_the_redemption(service, alice, proxy, change, expected):
    grant = await service.grant(alice)

    async def meanwhile():
        proxy.hooks.clear()
        await change(service, grant)

    proxy.hooks["/role_assignments"] = meanwhile
    assert (await service.redeem(grant)).error == expected


@pytest.mark.case("T40")
async def test_no_token_outlives_its_grant(service, alice, advance):
    expiry = datetime.now(UTC) + timedelta(minutes=5)
    grant = await service.grant(alice, expires_at=expiry.isoformat())
    assert (await service.redeem(grant)).claims["exp"] == int(expiry.timestamp())
    advance(301)
    assert (await service.redeem(grant)).error == DISABLED
    assert await service.state(grant) == "expired"


@pytest.mark.case("T41")
async def test_the_kill_switch_is_reversible_and_keeps_the_ceiling(service, alice):
    grant = await service.grant(alice)
    await service.set_policy(max_role_ids=["reader"])
    await service.set_policy(service_grants=False)
    assert (await service.redeem(grant)).error == (400, "unauthorized_client")
    await service.set_policy(service_grants=True)
    assert (await service.redeem(grant))["scope"] == "reader"


@pytest.mark.case("T90")
async def test_registering_a_deleted_client_again_revives_nothing(service, alice):
    grant = await service.grant(alice)
    assert (await service.admin("DELETE", "clients/heat")).status == 204
    assert await service.state(grant) == "grantee_removed"
    assert (await service.register()).status == 201
    assert (await service.redeem(grant)).error == UNKNOWN


@pytest.mark.case("T91", "B61")
@without_grace
async def test_a_deleted_grantors_grant_stays_dead_and_can_be_cleaned_up(service, cloud):
    user = cloud.user("member")
    grant = await service.grant(user)
    cloud.call("DELETE", f"/users/{user.id}")
    cloud.user("member", name=user.name, project_id=user.project_id)
    assert (await service.redeem(grant)).error == DISABLED
    assert (await service.show(grant, svid=HEAT))["service_grant"]["disabled_reason"] == "grantor_disabled"
    assert [(await service.delete(grant, svid=HEAT)).status for _ in range(2)] == [204, 404]


@without_grace
async def test_a_deleted_project_disables_the_grant(service, cloud):
    user = cloud.user("member")
    grant = await service.grant(user)
    cloud.call("DELETE", f"/projects/{user.project_id}")
    assert (await service.redeem(grant)).error == DISABLED
    assert await service.state(grant) == "role_lost"


async def test_a_redemption_costs_at_most_five_reads(service, cloud, alice, proxy):
    foreigner = cloud.user("member", domain_id=cloud.create("domain"), project_id=alice.project_id)
    await service.ctx.keystone.implied_roles.refresh()
    for user, reads in ((alice, 4), (foreigner, 5)):
        grant = await service.grant(user)
        proxy.paths.clear()
        assert (await service.redeem(grant)).claims["aud"] == f"openstack-apis:{user.domain_id}"
        assert len(proxy.paths) == reads
