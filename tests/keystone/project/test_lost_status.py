"""A project without its status keeps its roles, and an older status grants none again."""

import pytest
from tests.keystone.project.harness import MEMBER, PROJECTS, entry

from moorage.core.meta import key_of
from moorage.core.pause import PAUSE

pytestmark = pytest.mark.slow


async def replace_status(teams, status):
    stored = await teams.stored()
    await teams.env.client.raw("PUT", PROJECTS.path(*key_of(stored), "status"), body=stored | {"status": status})
    await teams.env.settle()


async def test_an_adopted_project_keeps_its_roles_until_it_is_adopted_again(teams):
    teams.add_project("optics")
    await teams.apply(mode="Adopt")
    await teams.apply(mode="Manage")

    await replace_status(teams, {})
    assert await teams.reason() == "ProjectAlreadyExists"
    assert teams.granted() == {MEMBER}

    await teams.delete()
    assert teams.granted() == set()


async def test_a_paused_project_keeps_its_roles(teams):
    await teams.apply()
    await teams.env.edit("optics", PROJECTS, annotations={PAUSE: "true"})

    await replace_status(teams, {})

    assert teams.granted() == {MEMBER}


async def test_the_older_status_of_a_paused_project_undoes_no_removal(teams):
    await teams.apply(groups=[entry("staff", "member", "reader")])
    earlier = (await teams.stored())["status"]
    await teams.apply()
    await teams.env.edit("optics", PROJECTS, annotations={PAUSE: "true"})

    await replace_status(teams, earlier)

    assert teams.granted() == {MEMBER}
