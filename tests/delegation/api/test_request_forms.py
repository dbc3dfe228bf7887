"""Other spellings of a request work like the usual one, or are refused. They are never ignored."""

import pytest
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

ALICE = static_user("alice")


@pytest.fixture
async def service(tmp_path):
    async with running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone()) as running:
        await running.register()
        yield running


async def both_token_requests(service, **form):
    return await service.redeem(await service.grant(ALICE), **form), await service.exchange(ALICE.token, **form)


@pytest.mark.parametrize(
    ("form", "roles"),
    [
        ({"roles": "reader"}, {"reader"}),
        ({"roles": "reader member", "scope": "reader"}, {"reader"}),
        ({"roles": "reader", "scope": "openstack:api"}, {"reader"}),
        ({"scope": "openstack:api reader"}, {"reader"}),
        ({"scope": "openstack:api"}, {"member", "reader"}),
    ],
)
async def test_roles_and_scope_narrow_a_token(service, form, roles):
    for response in await both_token_requests(service, **form):
        assert set(response["scope"].split()) == roles


@pytest.mark.parametrize(
    ("form", "code"),
    [
        ({"roles": "admin"}, "invalid_scope"),
        ({"roles": " "}, "invalid_scope"),
        ({"roles": "reader", "scope": "member"}, "invalid_scope"),
        ({"role_ids": "reader"}, "invalid_request"),
    ],
)
async def test_narrowing_that_cannot_work_is_refused(service, form, code):
    for response in await both_token_requests(service, **form):
        assert response.error == (400, code)


async def test_role_ids_narrow_a_grant(service):
    key = {"Idempotency-Key": "one"}
    assert (await service.grant(ALICE, role_ids=["reader"], headers=key))["role_ids"] == ["reader"]
    assert (await service.create_grant(ALICE, role_ids=["member"], headers=key)).status == 409

    for fields in ({"role_ids": []}, {"role_ids": ["reader"], "roles": [{"name": "member"}]}):
        assert (await service.create_grant(ALICE, **fields)).error == (400, "invalid_request")


@pytest.mark.parametrize("path", ["/v3/auth/tokens/", "/services/image/v3/auth/tokens/", "/v3/auth/token%73"])
async def test_every_spelling_of_a_path_validates_a_delegated_token(service, path):
    token = (await service.exchange(ALICE.token)).token
    response = await service.request("GET", f"{path}?nocatalog", token="system", headers={"X-Subject-Token": token})
    assert response["token"]["user"]["id"] == ALICE.id
