"""Two state files in one cloud, and a state that replaces a lost one."""

import re
from dataclasses import replace

import pytest
from tests.keystone.project.harness import MEMBER, entry, project
from tests.keystone.state.harness import directory, open_site

from moorage.apiserver.patch import merge_patch
from moorage.app.plan import runner
from moorage.core.errors import RefusedError
from moorage.core.reclaim import RECLAIM

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]

BIOLOGY = merge_patch(directory(), {"spec": {"domain": {"name": "biology"}}})


@pytest.fixture
async def site(tmp_path):
    async with open_site(tmp_path / "site") as opened:
        yield opened


def another_state(site, name):
    folder = site.folder.with_name(name)
    folder.mkdir()
    return replace(site, folder=folder)


def projects(site):
    return {item["name"]: item["enabled"] for item in site.cloud.federated.projects.values()}


async def test_second_state_takes_no_project_of_the_first(site):
    second = another_state(site, "second")
    await site.apply(directory(), project(name="physics", domainName="Default"))
    grants = set(site.cloud.federated.grants)

    for mode in ("Manage", "Adopt"):
        taken = project(name="physics", domainName="Default", mode=mode)
        assert "OwnedByAnotherInstallation" in await second.apply(BIOLOGY, taken, status=1)
    assert site.cloud.federated.grants == grants

    second.declare(BIOLOGY)
    output = await second.change("apply", "--yes", "--prune")
    assert "leaves the cloud's projects as they are" in output

    await second.apply(BIOLOGY, project(name="biology", domainName="Default"))
    second.declare(BIOLOGY)
    await second.change("apply", "--yes", "--prune")

    assert projects(site) == {"physics": True, "biology": False}
    assert site.cloud.federated.grants == grants
    await site.change("plan", status=0)


async def test_state_that_reclaims_a_backend_finds_its_projects(site):
    await site.apply(directory(), project(), project("empty", groups=None), project("removed"))
    successor = another_state(site, "successor")
    teams = (project(name="photonics"), project("empty", groups=None))

    with pytest.raises(RefusedError) as refusal:
        await successor.apply(directory(), *teams)
    uid = re.search(rf"{RECLAIM}=([\w-]+)", str(refusal.value))[1]
    output = await successor.apply(merge_patch(directory(), {"metadata": {"annotations": {RECLAIM: uid}}}), *teams)

    assert projects(site) == {"photonics": True, "empty": True, "removed": True}
    assert "ProjectReclaimed" in output
    assert "project 'removed' was created for KeystoneProject" in output

    await successor.apply(directory(), *teams)
    await successor.change("plan", status=0)


async def test_removal_of_a_team_and_its_released_backend_shows_and_ends_the_role(site):
    await site.apply(merge_patch(directory(), {"spec": {"onDelete": "Release"}}), project())
    site.declare()

    plan = await site.change("plan", "--prune", status=4)
    assert plan.count("- delete role member of group staff on project optics") == 1

    assert "did not show" not in await site.change("apply", "--yes", "--prune")
    assert site.cloud.federated.granted() == set()


async def test_taken_names_are_blocked_and_stop_no_removal(site):
    await site.apply(directory(), project(), project("web"))
    for name in ("HPC", "Shop"):
        site.cloud.federated.project(name, site.cloud.domain_id("corp"))
    site.declare(directory(), project(groups=[]), project("web", name="shop"), project("hpc"))

    plan = await site.change("plan", status=1)
    await site.change("apply", "--yes", status=1)

    assert ("NameTaken" in plan, "ProjectAlreadyExists" in plan) == (True, True)
    assert site.cloud.federated.granted() == {("staff", "member", "web")}


async def test_project_that_never_settles_is_named_and_stops_no_other(site, monkeypatch):
    def report(state, outcome):
        found = controller.report(state, outcome)
        is_restless = state.resource.metadata.name == "restless"
        return replace(found, status=found.status | {"installation": str(next(numbers))}) if is_restless else found

    controller = runner.PROJECT_CONTROLLER
    numbers = iter(range(1000))
    monkeypatch.setattr(runner, "PROJECT_CONTROLLER", replace(controller, report=report))

    output = await site.apply(directory(), project(), project("restless", groups=[entry("staff", "reader")]), status=1)

    assert "restless: NotSettled" in output
    assert MEMBER in site.cloud.federated.granted()
