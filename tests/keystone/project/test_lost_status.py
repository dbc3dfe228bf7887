"""A project without its status keeps its roles, and an older status grants none again."""

import pytest
from tests.keystone.project.harness import MEMBER, PROJECTS, entry, in_hours, user

from moorage.core.pause import PAUSE

pytestmark = pytest.mark.slow


async def test_an_adopted_project_keeps_its_roles_until_it_is_adopted_again(teams):
    teams.add_project("optics")
    await teams.apply(mode="Adopt")
    await teams.apply(mode="Manage")

    await teams.replace_status({})
    assert await teams.reason() == "ProjectAlreadyExists"
    assert teams.granted() == {MEMBER}

    await teams.delete()
    assert teams.granted() == set()


async def test_a_paused_project_keeps_its_roles(teams):
    await teams.apply()
    await teams.env.edit("optics", PROJECTS, annotations={PAUSE: "true"})

    await teams.replace_status({})

    assert teams.granted() == {MEMBER}


async def test_the_older_status_of_a_paused_project_undoes_no_removal(teams):
    await teams.apply(groups=[entry("staff", "member", "reader")])
    earlier = (await teams.stored())["status"]
    await teams.apply()
    await teams.env.edit("optics", PROJECTS, annotations={PAUSE: "true"})

    await teams.replace_status(earlier)

    assert teams.granted() == {MEMBER}


@pytest.mark.parametrize("mode", ["Manage", "Adopt"])
async def test_lost_status_does_not_undo_an_offboarding(teams, mode):
    leaver, _ = teams.keystone.user("leaver"), teams.keystone.user("robot")
    if mode == "Adopt":
        teams.add_project("optics")
        await teams.apply(mode=mode)
    await teams.apply(mode=mode, users=[user("leaver"), user("robot")])
    teams.keystone.user_assignments = [item for item in teams.keystone.user_assignments if item["user"]["id"] != leaver]

    await teams.replace_status({})
    assert (await teams.reason(), teams.user_roles()) == ("RoleWithheld", {("robot", "member")})

    await teams.apply(mode=mode, users=[])
    assert (await teams.reason(), teams.user_roles()) == ("AllReady", set())


async def test_lost_status_gives_no_expired_role_back(teams):
    teams.keystone.user("robot")
    await teams.apply(groups=[entry() | {"expiresAt": in_hours(1)}], users=[user(expiresAt=in_hours(1))])
    await teams.wait(2)

    await teams.replace_status({})

    assert (teams.granted(), teams.user_roles()) == (set(), set())


async def test_lost_status_holds_the_ownership_of_all_roles_again(teams):
    await teams.apply(roleOwnership="All")
    teams.give(teams.keystone.user("guest"), "reader")

    await teams.replace_status({})

    assert (await teams.reason(), teams.user_roles()) == ("RevokesRoles", {("guest", "reader")})
