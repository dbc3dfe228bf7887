"""On-behalf-of exchange and renewal."""

import pytest
from tests.delegation.harness import HEAT, spiffe_id

pytestmark = pytest.mark.e2e
REFUSED = (400, "invalid_grant")


@pytest.mark.case("T67")
async def test_renewal_keeps_the_root_and_does_not_grow(service, alice):
    first = last = await service.exchange(alice.token)
    assert (first.claims["sub"], first.claims["act"]["sub"]) == (alice.id, HEAT)
    assert first.claims["amr"] == ["on_behalf_of", "password"]
    assert "delegated_project_id" not in first.claims["delegation_context"]
    for _ in range(20):
        last = await service.renew(last.token)
    assert len(last.token) == len(first.token)
    for claim in ("sub", "act", "amr", "delegation_context", "openstack_context"):
        assert last.claims[claim] == first.claims[claim]


@pytest.mark.case("T55", "T56", "B58")
async def test_only_a_users_own_project_token_starts_a_chain(service, cloud, alice):
    await service.register("glance")
    own = (await service.exchange(alice.token)).token
    trust = cloud.bob.login({"OS-TRUST:trust": {"id": alice.trust(cloud.bob)}})
    _, limited = alice.application_credential(access_rules=[{"service": "image", "method": "GET", "path": "/v2"}])
    for token in (trust, limited, own, cloud.system_token, alice.login(None), "invalid", "line\nbreak"):
        assert (await service.exchange(token)).error == REFUSED
    for token in (alice.token, (await service.redeem(await service.grant(alice))).token):
        assert (await service.renew(token)).error == REFUSED
    assert (await service.renew(own, svid=spiffe_id("glance"))).error == REFUSED
    assert (await service.exchange(alice.token, domain="other")).error == REFUSED
    assert (await service.renew(own, domain="other")).error == REFUSED


@pytest.mark.case("T58")
async def test_a_chain_ends_at_the_operation_ceiling(service, alice, advance):
    await service.set_policy(max_operation_lifetime=1000)
    root = alice.login(alice.scope)
    first = await service.exchange(root)
    advance(600)
    last = await service.renew(first.token)
    assert last.claims["exp"] == first.claims["delegation_context"]["auth_time"] + 1000
    advance(401)
    assert "operation lifetime exhausted" in (await service.exchange(root)).message
    await service.set_policy(max_operation_lifetime=7200)
    assert (await service.renew(last.token)).error == REFUSED


@pytest.mark.case("T59", "T60", "T61", "B58")
@pytest.mark.parametrize("change", ["root", "parent", "password", "user", "project", "role"])
async def test_the_users_revocation_controls_end_the_chain(service, cloud, change):
    user = cloud.user("member")
    parent = user.login(None)
    root, sibling = (cloud.login("token", {"id": parent}, user.scope) for _ in range(2))
    first = await service.exchange(root)
    cloud.revoke(sibling)
    token = (await service.renew(first.token)).token
    {
        "root": lambda: cloud.revoke(root),
        "parent": lambda: cloud.revoke(parent),
        "password": lambda: cloud.update("user", user.id, password="changed"),
        "user": lambda: cloud.update("user", user.id, enabled=False),
        "project": lambda: cloud.update("project", user.project_id, enabled=False),
        "role": lambda: user.unassign("member"),
    }[change]()
    assert (await service.renew(token)).error == REFUSED
    assert (await service.introspect(token)).body == {"active": False}


@pytest.mark.case("T62")
async def test_a_revocation_is_neither_missed_in_an_outage_nor_forgotten(service, cloud, alice, proxy):
    root = alice.login(alice.scope)
    token = (await service.exchange(root)).token
    proxy.respond("/OS-REVOKE", 503, {}, once=True)
    cloud.revoke(root)
    assert (await service.renew(token)).status == 503
    assert (await service.renew(token)).error == REFUSED
    proxy.respond("/OS-REVOKE", 200, {"events": []})
    assert (await service.renew(token)).error == REFUSED


@pytest.mark.case("T64", "B55")
async def test_renewal_narrows_but_never_widens(service, alice):
    first = await service.exchange(alice.token, audience=["image", "compute"], scope="member reader")
    narrow = (await service.renew(first.token, audience="image", scope="reader")).token
    inherited = (await service.renew(narrow)).claims
    assert (inherited["aud"], inherited["scope"]) == (["openstack-apis:default:image"], "reader")
    assert (await service.renew(narrow, audience="compute")).error == (400, "invalid_target")
    assert (await service.renew(narrow, scope="member")).error == (400, "invalid_scope")
    await service.set_policy(max_role_ids=["member"])
    assert (await service.renew(first.token))["scope"] == "member"
    assert (await service.renew(narrow)).error == (403, "access_denied")


@pytest.mark.case("T68")
async def test_an_application_credential_bounds_the_chain(service, cloud, alice):
    id, root = alice.application_credential(roles=[{"name": "reader"}])
    renewed = await service.renew((await service.exchange(root)).token)
    assert (renewed["scope"], renewed.claims["delegation_context"]["delegated_project_id"]) == (
        "reader",
        alice.project_id,
    )
    cloud.call("DELETE", f"/users/{alice.id}/application_credentials/{id}")
    assert (await service.renew(renewed.token)).error == REFUSED
