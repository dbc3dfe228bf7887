"""The names in a grant, and the filters by name and status."""

import pytest
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

from moorage.delegation.grants.sweep import sweep_grants


@pytest.fixture
async def service(tmp_path):
    async with running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone()) as service:
        await service.register()
        yield service


async def test_the_sweep_names_the_grants_of_older_releases(service):
    grant = await service.grant(static_user("alice"))
    assert (grant["grantor_name"], grant["project_name"]) == ("user", "project")
    await service.ctx.grants.record_names(await service.ctx.grants.get(grant["id"]), None, None)

    await sweep_grants(service.ctx)

    assert (await service.show(grant, token="alice"))["service_grant"] == grant


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("grantor_name=USER&project_name=project", ["aodh", "heat"]),
        ("grantor_name=other", []),
        ("project_name=other", []),
        ("grantee_name=Aodh", ["aodh"]),
        ("status=active", ["heat"]),
        ("status=paused", ["aodh"]),
        ("status=disabled", []),
    ],
)
async def test_filters_select_among_the_callers_grants(service, query, expected):
    await service.register("aodh")
    for user, client in (("alice", "heat"), ("alice", "aodh"), ("bob", "heat")):
        await service.grant(static_user(user), client)
    await service.update("aodh", enabled=False)

    response = await service.request("GET", f"/v4/service-grants?{query}", token="alice")

    assert sorted(grant["grantee_name"] for grant in response["service_grants"]) == expected
