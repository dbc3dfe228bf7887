"""A restore of Keystone's database reopens no project in silence."""

import json
from copy import deepcopy
from datetime import UTC, datetime, timedelta

import pytest
from tests.crashpoints import Fence, Killed, cached_context
from tests.keystone.external.harness import CLOUDS, LOOPBACK, NAMESPACE
from tests.keystone.project.harness import MEMBER, add_services, entry, opened, project, requests_to
from tests.keystone.state.crashes import fenced
from tests.keystone.state.harness import back_up, directory, open_site, restore

from moorage.app.state.file import read_state, write_state
from moorage.core.health import PROBE_AT, health_of
from moorage.core.meta import Key
from moorage.keystone.access.api import Api
from moorage.keystone.backend.controller import CONTROLLER as BACKEND_CONTROLLER
from moorage.keystone.external.controller import CONTROLLER as EXTERNAL_CONTROLLER
from moorage.keystone.project.controller import CONTROLLER as PROJECT_CONTROLLER
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.runtime.reconciler import Reconciler

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]


@pytest.fixture
async def site(tmp_path):
    async with open_site(tmp_path / "site") as found:
        add_services(found.cloud)
        yield found


def enabled(site):
    return {item["name"] for item in site.cloud.federated.projects.values() if item.get("enabled", True)}


async def prune(site, *manifests, status=0):
    site.declare(*manifests)
    return await site.change("apply", "--yes", "--prune", status=status)


@pytest.mark.parametrize(("policy", "kept"), [("Retain", 1), ("Delete", 0)])
async def test_removed_project_is_removed_again(site, policy, kept):
    await site.apply(directory(), project(deletionPolicy=policy))
    backup = back_up(site)
    await prune(site, directory())

    for _ in range(2):
        restore(site, backup)
        assert "project optics in domain corp  [CUTS ACCESS]" in await site.apply(directory())

        found = site.cloud.federated
        assert (enabled(site), len(found.projects), found.granted()) == (set(), kept, set())
    await site.change("plan")


async def test_only_resource_of_a_state_is_removed_again(site):
    await site.apply(project(domainName="Default", groups=None))
    backup = back_up(site)
    await site.change("delete", "--yes")

    restore(site, backup)
    await site.apply(directory())

    assert not enabled(site)


async def test_project_whose_file_returned_stays_open(site):
    await site.apply(directory(), project())
    backup = back_up(site)
    await prune(site, directory())
    await site.apply(directory(), project())

    restore(site, backup)
    await site.apply(directory(), project())

    assert (enabled(site), site.cloud.federated.granted()) == ({"optics"}, {MEMBER})


async def test_other_team_with_the_same_name_does_not_get_the_project(site):
    site.cloud.directory_groups["2"] = "others"
    await site.apply(directory(), project())
    backup = back_up(site)
    await prune(site, directory())
    await site.apply(directory(), project(groups=[entry("others")]), status=1)

    restore(site, backup)
    for _ in range(2):
        await site.change("apply", "--yes", status=1)

    assert (enabled(site), site.cloud.federated.granted()) == (set(), set())


@pytest.mark.parametrize("crashes", [False, True])
async def test_removed_volume_type_is_removed_again(site, crashes):
    await site.apply(directory(), project(volumeTypes=["nvme"]), project("other"))
    backup = back_up(site)

    site.declare(directory(), project(), project("other", description="edited", volumeTypes=["nvme"]))
    if crashes:  # at the last write, when the removal is only in an appended step
        is_last = lambda _api, _method, path, *_: path.endswith("/action") and not site.cloud.openstack.access  # noqa: E731
        with fenced(Api, "call", Fence(0), is_last), pytest.raises(Killed):
            await site.change("apply", "--yes")
    else:
        await site.change("apply", "--yes")

    restore(site, backup)
    await site.apply(directory(), project(), project("other"))

    assert not site.cloud.openstack.access


async def test_removed_member_is_removed_again_without_its_backend(site):
    released = directory() | {"spec": directory()["spec"] | {"onDelete": "Release"}}
    await site.apply(released, project())
    await prune(site, project(), status=1)
    assert site.cloud.federated.granted() == {MEMBER}
    backup = back_up(site)
    await site.apply(project(groups=[]))

    restore(site, backup)
    await site.apply(project(groups=[]))

    assert not site.cloud.federated.granted()


async def test_project_that_an_earlier_release_removed_is_reported(site):
    await site.apply(directory(), project(), project("other"))
    backup = back_up(site)
    await prune(site, directory(), project("other"))

    state = read_state(site.state)
    history = [past.model_copy(update={"projects": [], "members": {}}) for past in state.history]
    write_state(site.state, state.model_copy(update={"history": history}))
    assert "members" not in json.loads(site.state.read_text())["keystone"]["history"][-1]

    restore(site, backup)
    assert "KeystoneProject openstack/optics" in await site.change("apply", "--yes", status=1)
    assert "KeystoneProject openstack/optics" in await site.change("plan")


@pytest.mark.parametrize(
    ("kind", "keystone"), [("API", ("cloud", CLOUDS)), ("Keystone", ("keystone", KEYSTONE.resource))]
)
async def test_operator_reports_a_project_without_a_resource(tmp_path, kind, keystone):
    async with opened(tmp_path, kind) as teams:

        async def health(request):
            await teams.env.edit(*keystone, annotations={PROBE_AT: request})
            await teams.env.settle()
            return health_of(await teams.env.get(*keystone))

        for name in ("optics", "declared"):
            await teams.apply(name)
        backup = deepcopy(teams.project())
        teams.add_project("foreign", tags=["moorage:project:openstack:foreign", "moorage:installation:another"])
        await teams.delete()
        assert (await health("1")).reason != "UndeclaredProject"

        teams.project().update(backup | {"enabled": True})
        found = await health("2")
        assert (found.reason, found.blocks_success) == ("UndeclaredProject", False)
        assert found.message.endswith(backup["id"])
        assert found.message.count("KeystoneProject") == 1

        teams.project()["enabled"] = False
        assert (await health("3")).reason != "UndeclaredProject"


async def test_operator_lists_projects_once_per_hour_and_not_at_its_start(teams):
    await teams.apply()
    backup = deepcopy(teams.project())
    await teams.delete()
    teams.project().update(backup | {"enabled": True})
    teams.env.cloud.requests.clear()

    controllers = (EXTERNAL_CONTROLLER, BACKEND_CONTROLLER, PROJECT_CONTROLLER)
    async with cached_context(teams.env.client, controllers, allowed=LOOPBACK) as ctx:
        lists = []
        for minutes in (0, 3, 6, 70):
            ctx.clock = lambda minutes=minutes: datetime.now(UTC) + timedelta(minutes=minutes)
            await Reconciler(EXTERNAL_CONTROLLER, ctx)(Key(NAMESPACE, "cloud"))
            lists.append(len(requests_to(teams, "/v3/projects")))

    assert lists == [0, 1, 1, 2]
    assert health_of(await teams.env.get("cloud", CLOUDS)).reason == "UndeclaredProject"
