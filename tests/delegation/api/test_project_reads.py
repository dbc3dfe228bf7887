"""A delegated token gets the catalog and the projects that real Keystone shows to its own tokens."""

import re
from asyncio import to_thread

import pytest
import requests
from tests.delegation.catalogs import assert_catalogs_match_keystones, delegated_catalog
from tests.delegation.harness import running_service
from tests.real.delegation.cloud import running_cloud

from moorage.core.errors import InputError
from moorage.delegation.server import check

pytestmark = pytest.mark.e2e


async def warnings(service):
    found = []
    await check(service.ctx.config, lambda _: None, found.append)
    return found


async def test_catalog_follows_the_endpoint_filter(service, cloud, proxy):
    await assert_catalogs_match_keystones(service)
    await delegated_catalog(service, cloud.bob)

    assert proxy.paths.count(f"/v3/OS-EP-FILTER/projects/{cloud.bob.project_id}/endpoints") == 1
    assert await warnings(service) == []


@pytest.mark.acceptance
async def test_keystone_may_hide_everything_from_unfiltered_projects(tmp_path):
    conf = "[endpoint_filter]\nreturn_all_endpoints_if_no_filter = false\n"
    with running_cloud(tmp_path / "keystone", conf) as cloud:
        async with running_service(cloud, tmp_path / "service") as service:
            await service.register()
            await assert_catalogs_match_keystones(service)


@pytest.mark.parametrize("rule", ["identity:list_endpoints_for_project", "identity:list_groups_for_user"])
async def test_check_names_a_read_that_the_policy_denies(service, cloud, rule):
    policy = cloud.server.folder / "etc/policy.yaml"
    current = policy.read_text()
    policy.write_text(re.sub(rf'"{rule}".*\n', "", current))

    try:
        with pytest.raises(InputError, match=rule):
            await warnings(service)
    finally:
        policy.write_text(current)


@pytest.mark.parametrize(("role", "statuses"), [("admin", [200, 404, 200]), ("member", [403, 403, 403])])
async def test_project_lookups_match_a_trust(service, cloud, role, statuses):
    user = cloud.user("admin")
    roles = [{"id": cloud.roles[role]}]
    scope = {"OS-TRUST:trust": {"id": user.trust(cloud.bob, roles=roles)}}
    trusted = cloud.bob.login(scope)
    await service.set_policy(max_role_ids=["admin", "manager", "member", "reader"])
    grant = await service.grant(user, roles=roles)
    token = (await service.redeem(grant)).token
    narrowed = (await service.redeem(grant, audience="image")).token

    paths = [f"/projects/{cloud.bob.project_id}", "/projects/no%20such", "/projects?name=service"]
    for path, status in zip(paths, statuses, strict=True):
        control = await to_thread(requests.get, cloud.url + path, headers={"X-Auth-Token": trusted})
        response = await service.request("GET", f"/v3{path}", token=token)

        assert response.status == control.status_code == status
        assert project_names(response.body) == project_names(control.json())
        assert (await service.request("GET", f"/v3{path}", token=narrowed)).status == 403

    assert (await service.request("DELETE", f"/v3{paths[0]}", token=token)).status == 403
    assert (await service.request("GET", f"/v3{paths[0]}/tags", token=token)).status == 403


def project_names(body):
    projects = [body["project"]] if "project" in body else body.get("projects", [])
    return [project["name"] for project in projects]
