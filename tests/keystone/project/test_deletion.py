"""Removing a project's file ends the team's access, and loses nothing."""

import pytest
from tests.crashpoints import cached_context, observed
from tests.keystone.external.harness import CLOUDS, LOOPBACK
from tests.keystone.project.harness import MEMBER, PROJECTS, entry

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.meta import key_of
from moorage.keystone.project.apply import apply
from moorage.keystone.project.controller import CONTROLLER
from moorage.keystone.project.state import DeleteProject
from moorage.kube.resources import SECRETS


async def cause(teams):
    return held_change_of(await teams.stored()).cause


def events(teams):
    return {event.reason for event in teams.env.events}


async def test_restored_file_restores_the_team(teams):
    await teams.apply()
    project = teams.project()
    tags = project["tags"]

    await teams.delete()
    assert await teams.stored() is None
    assert (project["enabled"], teams.granted()) == (False, set())
    assert "ProjectRetained" in events(teams)

    await teams.apply()
    assert list(teams.keystone.projects.values()) == [project]
    assert (project["enabled"], teams.granted()) == (True, {MEMBER})
    assert project["tags"] == tags


async def test_restored_file_does_not_end_a_suspension(teams):
    await teams.apply(enabled=False)
    await teams.delete()

    await teams.apply()

    assert not teams.project()["enabled"]


async def test_new_team_with_the_same_file_name_gets_a_new_project(teams):
    await teams.apply()
    await teams.delete()

    await teams.apply(name="photonics")

    assert not teams.project("optics")["enabled"]
    assert teams.granted() == {("staff", "member", "photonics")}


@pytest.mark.parametrize("later", [{"mode": "Adopt"}, {}, {"deletionPolicy": "Delete"}])
async def test_adopted_project_only_loses_its_roles(teams, later):
    teams.add_project("optics", enabled=True)
    await teams.apply(mode="Adopt")
    await teams.apply(**later)

    await teams.delete()

    assert await teams.stored() is None
    assert (teams.project()["enabled"], teams.granted()) == (True, set())


async def test_refused_resource_leaves_the_project_alone(teams):
    teams.add_project("optics", enabled=True)
    await teams.apply(deletionPolicy="Delete")

    await teams.delete()

    assert await teams.stored() is None
    assert teams.project()["enabled"]


async def test_project_is_disabled_while_its_roles_cannot_be_revoked(teams):
    await teams.apply(deletionPolicy="Delete")
    teams.env.cloud.fail("DELETE .*/roles/", 403, times=-1)

    await teams.delete()

    assert not teams.project()["enabled"]
    assert await teams.reason() == "Deleting"


@pytest.mark.parametrize("collection", ["volumes", "children"])
async def test_deletion_waits_for_data_even_if_forced(teams, collection):
    await teams.apply(deletionPolicy="Delete")
    id = teams.project()["id"]
    if collection == "children":
        teams.add_project("thesis", parent_id=id, enabled=False)
    else:
        teams.openstack.contents[collection, id] = ["thesis"]
    uid = (await teams.stored())["metadata"]["uid"]
    await teams.env.edit("optics", PROJECTS, annotations={FORCE_ROLLOUT: f"delete-{uid[:8]}"})

    await teams.delete()
    assert await cause(teams) == "ProjectNotEmpty"
    assert "thesis" in await teams.message()
    assert (teams.project()["enabled"], teams.granted()) == (False, set())

    await teams.env.edit("optics", PROJECTS, deletionPolicy="Retain")
    await teams.env.settle()
    assert await teams.stored() is None
    assert teams.project()["id"] == id


async def test_project_that_cannot_be_disabled_loses_its_roles_and_waits_until_forced(teams):
    await teams.apply(deletionPolicy="Delete")
    teams.add_project("child", parent_id=teams.project()["id"])

    await teams.delete()
    assert await cause(teams) == "ProjectNotDisabled"
    assert teams.granted() == set()

    await teams.force()
    assert await teams.stored() is None
    assert teams.project()["enabled"]

    await teams.apply(groups=[entry("ops")])
    assert await teams.reason() == "ProjectAlreadyExists", "it is still the former team's"


async def test_policy_is_read_again_before_the_project_is_deleted(teams):
    await teams.apply(deletionPolicy="Delete")
    key = key_of(await teams.stored())

    async with cached_context(teams.env.client, [CONTROLLER], allowed=LOOPBACK) as ctx:
        state = await observed(CONTROLLER, ctx, key)
        await teams.env.edit("optics", PROJECTS, deletionPolicy="Retain")
        await apply(ctx, state, DeleteProject())

    assert teams.project() is not None


async def test_deletion_waits_for_keystone(teams):
    await teams.apply()
    teams.env.cloud.fail("/v3/projects", 503, times=-1)

    await teams.delete()
    assert await teams.reason() == "Deleting"

    teams.env.cloud.failures.clear()
    await teams.env.settle()
    assert (await teams.stored(), teams.project()["enabled"]) == (None, False)


async def test_deletion_without_the_credential_waits_until_forced(teams):
    await teams.apply()
    await teams.env.delete("admin", SECRETS)

    await teams.delete()
    assert await cause(teams) == "ProjectNotDisabled"

    await teams.force()
    assert await teams.stored() is None
    assert "ProjectAbandoned" in events(teams)


async def test_external_keystone_waits_for_its_projects(teams):
    await teams.apply(groups=None)
    await teams.env.delete("corp")
    await teams.env.delete("cloud", CLOUDS)
    await teams.env.settle()
    assert await teams.env.get("cloud", CLOUDS) is not None

    await teams.delete()

    assert not teams.project()["enabled"]
    assert await teams.env.get("cloud", CLOUDS) is None
