"""The marks and warnings of a plan that edits or removes a project."""

import json

import pytest
from tests.keystone.project.harness import entry, project
from tests.keystone.state.harness import directory, open_site

from moorage.apiserver.patch import merge_patch

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]


@pytest.fixture
async def site(tmp_path):
    async with open_site(tmp_path / "site") as opened:
        yield opened


async def plan(site, *documents, status=4):
    site.declare(*documents)
    return json.loads(await site.change("plan", "--prune", "-o", "json", status=status))


def marks(report):
    return {change["action"]: change["effects"] for change in report["changes"]}


def with_role(role):
    return project(groups=[entry("staff", role)])


async def test_role_that_its_replacement_implies_has_no_mark(site):
    keystone = site.cloud.federated
    ids = {role["name"]: id for id, role in keystone.roles.items()}
    keystone.implications[keystone.role("manager")] = [ids["member"]]
    keystone.implications[ids["member"]] = [keystone.role("between")]
    keystone.implications[keystone.implications[ids["member"]][0]] = [ids["reader"]]
    keystone.role("creator")
    await site.apply(with_role("member"), directory())

    assert marks(await plan(site, with_role("reader"), directory())) == {"create": [], "delete": ["cuts-access"]}
    assert marks(await plan(site, with_role("manager"), directory())) == {"create": ["widens-access"], "delete": []}

    both = {"create": ["widens-access"], "delete": ["cuts-access"]}
    assert marks(await plan(site, with_role("creator"), directory())) == both

    site.cloud.directory_groups["2"] = "guests"
    assert marks(await plan(site, project(groups=[entry("guests", "reader")]), directory())) == both


async def test_rename_is_marked_and_lost_lines_are_named(site):
    await site.apply(project(name="Optics Lab"), directory())

    stated = await plan(site, project(name="Lasers"), directory())
    assert (marks(stated), stated["warnings"]) == ({"update": ["renames-project"]}, [])
    assert "[RENAMES PROJECT]" in await site.change("plan", status=4)

    lost = await plan(site, project(groups=None), directory())
    assert [warning.split(": ")[1] for warning in lost["warnings"]] == ["spec.groups", "spec.name"]

    (warning,) = (await plan(site, project("lasers"), directory()))["warnings"]
    assert "keep metadata.name: optics, and set spec.name" in warning


async def test_released_project_is_named_with_the_roles_that_stay(site):
    keystone = site.cloud.federated
    await site.apply(directory())
    optics, _ = (keystone.project(name, site.cloud.domain_id("corp")) for name in ("optics", "empty"))
    direct = {"user": {"id": "ada"}, "role": {"id": keystone.role("lead")}, "scope": {"project": {"id": optics}}}
    keystone.user_assignments.append(direct)
    await site.apply(project(mode="Adopt"), project("empty", mode="Adopt", groups=None), directory())

    empty, released, remedy, remaining = (await plan(site, directory()))["warnings"]

    assert "/empty: will only be released" in empty
    assert "/optics: will only be released" in released
    assert "enabled: false" in remedy
    assert "role lead of user ada on project optics in domain corp stays" in remaining
    assert f"openstack role remove --user ada --project {optics} " in remaining


async def test_role_that_moved_to_a_project_is_not_reported_as_lost(site):
    groups = [{"name": "staff", "roleAssignments": [{"role": "member", "project": {"name": "optics"}}]}]
    await site.apply(project(), merge_patch(directory(), {"spec": {"groups": groups}}))

    assert (await plan(site, project(), directory(), status=0))["warnings"] == []
    assert len((await plan(site, project(groups=[]), directory()))["warnings"]) == 1


async def test_emptied_file_is_named_when_a_project_is_pruned(site):
    await site.apply(project(), directory())
    (site.folder / "projects").mkdir()
    (site.folder / "projects/optics.yaml").write_text("# kind: KeystoneProject\n")
    (site.folder / "projects/values.yaml").write_text("replicas: 2\n")
    assert "WARNINGS" not in await site.change("plan", "--prune", "-f", site.folder / "projects")

    site.declare(directory())
    output = await site.change("plan", "--prune", "-f", site.folder / "projects", status=4)

    assert output.count("is empty") == output.count("optics.yaml: is empty") == 1


async def test_project_of_another_keystone_is_blocked(site):
    report = await plan(site, project(keystoneRef={"name": "keystone"}), directory(), status=1)

    assert [item["reason"] for item in report["blocked"]] == ["KeystoneNotFound"]
