"""The client registry and the list of delegatable services."""

import asyncio

import pytest
from tests.delegation.harness import HEAT, spiffe_id

from moorage.delegation.errors import Unavailable
from moorage.delegation.maintenance import maintain

pytestmark = pytest.mark.e2e


@pytest.mark.case("T09")
async def test_invalid_updates_name_the_field_and_change_nothing(service):
    before = (await service.admin("GET", "clients/heat")).body
    patterns = ("*", "spiffe://*/a", f"{HEAT}/*/a", f"{HEAT}-*", "spiffe://other.test/a")
    for field, change in (
        *(("spiffe_ids", {"spiffe_ids": ids}) for ids in (*([pattern] for pattern in patterns), [], [HEAT, HEAT])),
        ("token_endpoint_auth_method", {"token_endpoint_auth_method": "private_key_jwt"}),
        ("client_secret", {"client_secret": "secret"}),
        ("grant_types", {"grant_types": []}),
        ("display_name", {"delegation": {"display_name": "Heat\u202e"}}),
        ("cross_domain", {"delegation": {"cross_domain": "false"}}),
        ("max_role", {"delegation": {"max_role": ["reader"]}}),
        ("max_role_ids", {"delegation": {"max_role_ids": ["no-such-role"]}}),
        ("max_operation_lifetime", {"delegation": {"max_operation_lifetime": 100_000}}),
    ):
        response = await service.update(**change)
        assert response.error == (400, "invalid_request"), change
        assert field in response.message
    assert (await service.admin("GET", "clients/heat")).body == before


@pytest.mark.case("T10")
async def test_an_svid_identifies_at_most_one_client(service, cloud):
    assert (await service.register("copy", spiffe_ids=[HEAT], domain=cloud.create("domain"))).status == 409
    assert (await service.register("wide", spiffe_ids=[spiffe_id("*")])).status == 409
    assert (await service.register("heat", spiffe_ids=[spiffe_id("other")])).status == 409
    racing = await asyncio.gather(
        *(service.register(f"c{n}", spiffe_ids=[spiffe_id(f"x/{last}")]) for n, last in enumerate("a*"))
    )
    assert sorted(response.status for response in racing) == [201, 409]
    await service.update(enabled=False)
    assert (await service.register("successor", spiffe_ids=[HEAT])).status == 201
    assert (await service.update(enabled=True)).status == 409


@pytest.mark.case("T11", "T12", "T13", "T14")
async def test_only_system_administrators_change_clients(service, cloud, alice):
    manager = cloud.user()
    manager.assign("manager", on="domains/default")
    manager_token = manager.login({"domain": {"id": "default"}})
    for token in (manager_token, cloud.admin_token, alice.token):
        assert (await service.register("own", token=token)).status == 403
        assert (await service.update(token=token, enabled=False)).status == 403
        assert (await service.update(token=token, delegation={"display_name": "x", "cross_domain": True})).status == 403
        assert (await service.admin("DELETE", "clients/heat", token=token)).status == 403
    own_change = {"oauth2_client": {"delegation": {"cross_domain": True}}}
    assert (await service.request("PUT", "/v4/oauth2/default/clients/heat", json=own_change, svid=HEAT)).status == 401
    assert len((await service.admin("GET", "clients", token=manager_token))["oauth2_clients"]) == 1
    assert (await service.admin("GET", "clients", token=manager_token, domain="other")).status == 403


@pytest.mark.case("T21", "B62")
async def test_role_names_are_resolved_in_the_clients_domain(service, cloud, alice, request):
    domain = cloud.create("domain")
    local = cloud.create("role", name="member", domain_id=domain)
    # While it has that name, the shared Keystone refuses every trust that names the role `member`.
    request.addfinalizer(lambda: cloud.update("role", local, name=local))
    client = await service.set_policy(max_roles=[{"name": "member"}])
    assert client["delegation"]["max_role_ids"] == [cloud.roles["member"]]
    assert (await service.update(delegation={"max_role_ids": [local]})).status == 400
    assert (await service.create_grant(alice, roles=[{"id": local}])).error == (403, "role_not_held")
    ambiguous = await service.register("local", domain=domain, delegation={"max_role_ids": ["member"]})
    assert ambiguous.status == 400
    assert local in ambiguous.message
    assert (await service.register("local", domain=domain, delegation={"max_role_ids": [local]})).status == 400
    cloud.call("PUT", f"/roles/{local}/implies/{cloud.roles['reader']}")
    expanded = await service.register("local", domain=domain, delegation={"max_role_ids": [local]})
    assert expanded["oauth2_client"]["delegation"]["max_role_ids"] == [cloud.roles["reader"]]


@pytest.mark.case("T85")
async def test_users_see_only_names_and_ceilings_of_usable_services(service, cloud, alice):
    await service.register("tenant", domain=cloud.create("domain"), delegation={"cross_domain": False})
    await service.register("off", enabled=False)
    await service.register("aodh")
    first = await service.request("GET", "/v4/delegatable-services?limit=1", token=alice.login(None))
    second = await service.request("GET", first["links"]["next"].removeprefix(service.public), token=alice.token)
    listed = first["delegatable_services"] + second["delegatable_services"]
    assert ([item["display_name"] for item in listed], second["links"]["next"]) == (["aodh", "heat"], None)
    assert set(listed[0]) == {
        *("client_id", "display_name", "service_grants", "on_behalf_of", "cross_domain"),
        *("max_role_ids", "max_grant_lifetime", "max_operation_lifetime", "max_grants_per_project"),
        "unlimited_roles",
    }
    assert (await service.request("GET", "/v4/delegatable-services")).status == 401


async def test_changes_are_audited_with_old_and_new_values(service):
    for _ in range(2):
        await service.update(spiffe_ids=["spiffe://cloud.test/*"])
    _, event = await service.events("oauth2_client.delegation.update")
    details = event["attachments"][0]["content"]
    assert (event["severity"], details["trust_domain_wildcard"]) == ("critical", True)
    assert (details["old"]["spiffe_ids"], details["new"]["spiffe_ids"]) == ([HEAT], ["spiffe://cloud.test/*"])


@pytest.mark.parametrize("commits", [1, 2, 3])
async def test_an_interrupted_deletion_is_finished_by_maintenance(service, alice, monkeypatch, commits):
    grants = [await service.grant(alice) for _ in range(2)]
    commit, allowed = service.ctx.store.commit, [None] * commits

    async def failing(transaction):
        if not allowed:
            raise Unavailable("the store", "crashed")
        allowed.pop()
        return await commit(transaction)

    with monkeypatch.context() as patch:
        patch.setattr(service.ctx.store, "commit", failing)
        assert (await service.admin("DELETE", "clients/heat")).status == 503
    assert [(await service.redeem(grant)).status for grant in grants] == [401, 401]
    await maintain(service.ctx)
    assert {await service.state(grant) for grant in grants} == {"grantee_removed"}
    assert await service.ctx.grants.pending_client_cleanups() == []
