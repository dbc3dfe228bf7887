"""A project's parent and tags."""

import pytest
from tests.keystone.external.harness import CLOUDS
from tests.keystone.project.harness import errors, project

pytestmark = pytest.mark.slow


async def allow_parents(teams, *names):
    await teams.env.edit(
        "cloud", CLOUDS, projects={"allowedParents": [{"name": name, "domainName": "corp"} for name in names]}
    )


def own_tags(teams):
    return {tag for tag in teams.project()["tags"] if not tag.startswith("moorage:")}


async def test_parent_needs_the_owners_consent(teams):
    physics = teams.add_project("physics")
    await teams.apply(parent="physics")
    assert (await teams.reason(), teams.project()) == ("ParentRefused", None)

    await allow_parents(teams, "physics")
    await teams.env.settle()
    assert (await teams.reason(), teams.project()["parent_id"]) == ("AllReady", physics)

    await allow_parents(teams)
    await teams.env.settle()
    assert await teams.reason() == "AllReady"


async def test_missing_or_disabled_parent_creates_nothing(teams):
    await allow_parents(teams, "physics")
    await teams.apply(parent="physics")
    assert (await teams.reason(), teams.project()) == ("ParentNotFound", None)

    teams.add_project("physics", enabled=False)
    await teams.env.settle()
    assert (await teams.reason(), teams.project()) == ("ParentDisabled", None)


async def test_sixth_level_is_refused_unless_the_cloud_has_one(teams):
    parent = ""
    for level in range(1, 6):
        parent = teams.add_project(f"level-{level}", parent_id=parent)
    await allow_parents(teams, "level-5")

    await teams.apply(parent="level-5")
    assert await teams.reason() == "ParentRefused"

    teams.add_project("level-6", parent_id=parent)
    await teams.env.settle()
    assert await teams.reason() == "AllReady"


async def test_project_does_not_move(teams):
    teams.add_project("optics", parent_id=teams.add_project("physics"))
    teams.add_project("biology")

    await teams.apply(mode="Adopt", parent="biology")
    assert await teams.reason() == "ParentDiffers"

    for spec in ({"parent": "physics"}, {}):
        await teams.apply(mode="Adopt", **spec)
        assert await teams.reason() == "AllReady"


async def test_project_is_not_enabled_below_a_disabled_parent(teams):
    teams.add_project("optics", enabled=False, parent_id=teams.add_project("physics", enabled=False))

    await teams.apply(mode="Adopt", enabled=True)

    assert (await teams.reason(), teams.project()["enabled"]) == ("ParentDisabled", False)


async def test_deletion_waits_for_a_disabled_child(teams):
    await teams.apply(deletionPolicy="Delete")
    teams.add_project("lasers", enabled=False, parent_id=teams.project()["id"])

    await teams.delete()

    assert teams.project()["enabled"] is False
    assert "lasers" in await teams.message()


@pytest.mark.parametrize("mode", ["Manage", "Adopt"])
async def test_only_declared_tags_are_managed(teams, mode):
    if mode == "Adopt":
        teams.add_project("optics", tags=[])
    await teams.apply(mode=mode, tags=["physics", "gpu"])
    marker = set(teams.project()["tags"]) - own_tags(teams)
    teams.project()["tags"] = [*marker, "GPU", "by-hand"]

    await teams.env.settle()
    assert own_tags(teams) == {"physics", "GPU", "by-hand"}

    await teams.apply(mode=mode)
    assert (await teams.reason(), set(teams.project()["tags"])) == ("AllReady", {*marker, "by-hand"})


async def test_tags_beyond_keystones_limit_are_reported(teams):
    teams.add_project("optics", tags=[str(number) for number in range(80)])

    await teams.apply(mode="Adopt", tags=["physics"])

    assert (await teams.reason(), len(teams.project()["tags"])) == ("TooManyTags", 80)


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        ({"tags": ["moorage:project:openstack:other"]}, "spec.tags[0]"),
        ({"tags": ["MOORAGE:retained:enabled"]}, "spec.tags[0]"),
        ({"tags": ["móorage:team:0"]}, "spec.tags[0]"),
        ({"tags": ["gpu", "GPU"]}, "spec.tags[1]"),
        ({"tags": ["a,b"]}, "spec.tags[0]"),
        ({"tags": ["a/b"]}, "spec.tags[0]"),
        ({"parent": "Optics"}, "spec.parent"),
    ],
)
def test_refused_value(spec, path):
    assert list(errors(project(**spec))) == [path]
