"""Projects with `plan` and `apply --state`."""

import json

import pytest
from tests.keystone.project.harness import MEMBER, add_services, entry, project
from tests.keystone.state.harness import directory, open_site

from moorage.core.errors import InputError, RefusedError

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]

LIMITS = {"quotas": {"volume": {"gigabytes": 500}, "network": {"floatingip": 2}}, "volumeTypes": ["nvme"]}


@pytest.fixture
async def site(tmp_path):
    async with open_site(tmp_path / "site") as opened:
        add_services(opened.cloud)
        yield opened


def only_project(site):
    (found,) = site.cloud.federated.projects.values()
    return found


async def test_mistyped_backend_keeps_the_old_access(site):
    site.declare(project(), directory())
    await site.change("apply", "--yes")

    site.declare(project(groups=[entry(backend="crop")]), directory())
    for _ in range(2):
        await site.change("apply", "--yes", status=1)

    assert site.cloud.federated.granted() == {MEMBER}


async def test_plan_shows_all_that_one_apply_does(site):
    site.declare(project(**LIMITS), directory())

    plan = await site.change("plan", status=4)
    assert site.cloud.writes() == []
    assert "+ create project optics in domain corp" in plan
    assert "gigabytes: 1000 -> 500" in plan
    assert "+ create access to volume type nvme of project optics in domain corp  [WIDENS ACCESS]" in plan
    assert "+ create role member of group staff on project optics in domain corp  [WIDENS ACCESS]" in plan

    output = await site.change("apply", "--yes")
    assert "did not show" not in output
    assert site.cloud.federated.granted() == {MEMBER}
    assert site.cloud.openstack.limit("network", only_project(site)["id"], "floatingip") == 2
    assert site.cloud.openstack.access == {("nvme", only_project(site)["id"])}

    stored = site.state.read_bytes()
    await site.change("plan", status=0)
    await site.change("apply", "--yes")
    assert site.state.read_bytes() == stored


async def test_removed_file_needs_prune_and_can_be_restored(site):
    await site.apply(project(**LIMITS), directory())

    assert "NotDeclared" in await site.apply(directory(), status=1)
    assert site.cloud.federated.granted() == {MEMBER}

    output = await site.change("apply", "--yes", "--prune")
    assert "~ update project optics in domain corp  [CUTS ACCESS]" in output
    assert (only_project(site)["enabled"], site.cloud.federated.granted()) == (False, set())
    assert "projects" not in json.loads(site.state.read_text()), "release 0.8 can read the file again"

    assert "~ update project optics in domain corp  [WIDENS ACCESS]" in await site.apply(project(), directory())
    assert (only_project(site)["enabled"], site.cloud.federated.granted()) == (True, {MEMBER})


async def test_broken_project_is_blocked_and_the_others_are_applied(site):
    site.cloud.fail(" /block-storage/", 500, times=-1)
    site.declare(project(**LIMITS), project("corp", groups=[entry("nobody")]), directory())
    await site.change("apply", "--yes", status=1)

    report = json.loads(await site.change("plan", "-o", "json", status=3))

    assert site.cloud.federated.granted() == {MEMBER}
    blocked = {item["project"].partition("/")[2]: item["reason"] for item in report["blocked"]}
    assert blocked == {"optics": "ServiceUnavailable", "corp": "GroupNotFound"}


async def test_deletion_that_cannot_inspect_a_service_is_forced_in_the_state(site):
    site.cloud.openstack.registered.add("object-store")
    await site.apply(project(deletionPolicy="Delete"), directory())
    site.declare(directory())
    await site.change("apply", "--yes", "--prune", status=1)
    assert not only_project(site)["enabled"]

    await site.run("force-rollout", "KeystoneProject/optics")
    await site.change("apply", "--yes", "--prune")

    assert site.cloud.federated.projects == {}


async def test_delete_needs_the_backend_that_revokes_the_roles(site):
    await site.apply(project(), directory())
    site.declare(project())

    with pytest.raises(InputError, match="--prune"):
        await site.change("delete", "--yes")


async def test_stale_state_with_only_projects_is_refused(site):
    alone = {"domainName": "Default", "groups": None}
    await site.apply(project(**alone))
    earlier = site.state.read_bytes()
    await site.apply(project(**alone), project("second", **alone))

    site.state.write_bytes(earlier)
    with pytest.raises(RefusedError, match="stale"):
        await site.change("plan")


async def test_plan_names_a_project_as_it_is_called_now(site):
    backend = directory()
    on_web = {"role": "member", "project": {"name": "web", "domainName": "Default"}}
    backend["spec"]["groups"] = [{"name": "staff", "roleAssignments": [on_web]}]
    site.cloud.federated.project("web", "default")
    await site.apply(backend)
    only_project(site)["name"] = "quantum"
    site.cloud.federated.project("web", "default")

    plan = await site.change("plan", status=4)

    assert "- delete role member of group staff on project quantum" in plan
    assert "+ create role member of group staff on project web" in plan


async def test_first_apply_looks_each_group_up_once(site):
    names = [f"team-{number}" for number in range(40)]
    await site.apply(directory())
    site.cloud.directory_groups |= {name: name for name in names}
    site.cloud.requests.clear()

    await site.apply(directory(), *(project(name, groups=[entry(name)]) for name in names))

    assert site.cloud.federated.granted() == {(name, "member", name) for name in names}
    assert sum("/v3/groups" in request[1] for request in site.cloud.requests) == len(names)
