"""Users, and groups without a backend."""

import pytest
from tests.keystone.project.harness import (
    MEMBER,
    PROJECTS,
    entry,
    errors,
    local_group,
    opened,
    project,
    requests_to,
    user,
)

from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.health import health_of
from moorage.keystone.project.controller import CONTROLLER

pytestmark = pytest.mark.slow

ROBOT = ("robot", "member")


@pytest.fixture
def robot(teams):
    return teams.keystone.user("robot")


async def test_cloud_without_a_backend(tmp_path):
    async with opened(tmp_path, attaches=False) as teams:
        teams.keystone.user("robot")
        teams.keystone.group("lab")

        await teams.apply(domainName="Default", users=[user()], groups=[local_group("lab", "reader")])
        assert (teams.user_roles(), teams.granted()) == ({ROBOT}, {("lab", "reader", "optics")})
        assert health_of(await teams.stored()).verdict == "Working"

        await teams.delete()
        assert (teams.user_roles(), teams.granted(), await teams.stored()) == (set(), set(), None)
        assert [item["name"] for item in teams.keystone.users.values()] == ["robot"]


async def test_missing_user_delays_no_other_and_is_not_created(teams, robot):
    await teams.apply(users=[user("newcomer"), user()])
    assert (await teams.reason(), teams.user_roles()) == ("UserNotFound", {ROBOT})
    assert "spec.users[0]" in await teams.message()
    assert list(teams.keystone.users) == [robot]

    teams.keystone.user("newcomer")
    await teams.env.settle()
    assert (await teams.reason(), teams.user_roles()) == ("AllReady", {ROBOT, ("newcomer", "member")})


async def test_revoked_role_waits_for_one_confirmation_each_time(teams, robot):
    await teams.apply(users=[user()])

    for _ in range(2):
        teams.keystone.user_assignments.clear()
        await teams.env.settle()
        await teams.apply(users=[user()], description="an unrelated edit")
        assert (await teams.reason(), teams.user_roles()) == ("RoleWithheld", set())
        assert "spec.users[0]" in await teams.message()

        await teams.force()
        assert (await teams.reason(), teams.user_roles()) == ("AllReady", {ROBOT})
        assert FORCE_ROLLOUT in (await teams.stored())["metadata"]["annotations"]


async def test_edited_role_does_not_let_an_offboarded_user_back_in(teams, robot):
    await teams.apply(users=[user()])
    teams.keystone.user_assignments.clear()
    await teams.env.settle()

    await teams.apply(users=[user("robot", "reader")])

    assert (await teams.reason(), teams.user_roles()) == ("RoleWithheld", set())


async def test_group_gets_a_revoked_role_back(teams):
    teams.keystone.group("lab")
    await teams.apply(groups=[local_group("lab")])

    teams.keystone.grants.clear()
    await teams.env.settle()

    assert teams.granted() == {("lab", "member", "optics")}


async def test_new_account_with_the_old_name_gets_nothing(teams, robot):
    await teams.apply(users=[user()])

    teams.keystone.users[robot]["name"] = "retired"
    await teams.env.settle()
    assert (await teams.reason(), teams.user_roles()) == ("UserNotFound", {("retired", "member")})

    teams.keystone.user("robot")
    await teams.env.settle()
    assert (await teams.reason(), teams.user_roles()) == ("RoleWithheld", set())


async def test_name_that_returns_to_the_directory_gets_nothing(teams):
    teams.env.cloud.more_users = ("carol",)
    await teams.apply(users=[user("carol", domain="corp")])
    assert teams.user_roles() == {("carol", "member")}

    teams.env.cloud.more_users = ()
    await teams.env.settle()
    assert (await teams.reason(), teams.user_roles()) == ("UserNotFound", set())

    teams.env.cloud.more_users = ("carol",)
    await teams.env.settle()
    assert (await teams.reason(), teams.user_roles()) == ("RoleWithheld", set())


async def test_backend_that_owns_all_roles_does_not_warn_of_a_declared_user(teams):
    await teams.env.edit(roleOwnership="All")

    await teams.apply(users=[user("u0", domain="corp")])

    assert (await teams.reason(), await teams.backend_is_ready()) == ("AllReady", True)
    assert "UserRolesFound" not in {event.reason for event in teams.env.events}


async def test_domain_that_finds_nobody_revokes_nothing(teams):
    await teams.apply(users=[user("u0", domain="corp")], groups=[])
    granted = [*teams.keystone.user_assignments]

    teams.env.cloud.from_database = False
    await teams.env.settle(only=CONTROLLER)

    assert granted == teams.keystone.user_assignments != []


async def test_refused_bind_is_tried_once_for_all_projects(teams):
    teams.env.cloud.bind_password = "changed"
    for name in ("optics", "quantum"):
        await teams.declare(name, groups=[], users=[user(f"u{number}", domain="corp") for number in range(3)])

    await teams.env.settle(only=CONTROLLER)
    await teams.env.settle(only=CONTROLLER)

    assert (teams.env.cloud.failed_binds, await teams.reason()) == (1, "RequestFailed")


async def test_failed_lookup_keeps_the_role_and_delays_no_removal(teams, robot):
    teams.keystone.user("leaver")
    await teams.apply(users=[user(), user("leaver")])
    teams.env.cloud.fail("GET /v3/users$", 500, times=-1)

    await teams.apply(users=[user()])

    assert (await teams.reason(), teams.user_roles()) == ("AllReady", {ROBOT})


async def test_failed_revocation_is_reported_and_blocks_the_deletion(teams, robot):
    await teams.apply(users=[user()])
    teams.env.cloud.fail("DELETE /v3/projects/.*/users/", 503, times=-1)

    await teams.apply(users=[])
    assert await teams.reason() == "RequestFailed"

    await teams.delete()
    assert await teams.reason() == "Deleting"


async def test_unreadable_assignments_do_not_hide_a_removal(teams, robot):
    await teams.apply(users=[user()], groups=[])
    teams.env.cloud.fail("GET /v3/role_assignments", 503, times=-1)

    await teams.apply(users=[], groups=[])

    assert await teams.reason() == "RequestFailed"


async def test_ambiguous_name_gets_nothing(teams, robot):
    teams.keystone.user("robot")

    await teams.apply(users=[user()])

    assert (await teams.reason(), teams.user_roles()) == ("UserAmbiguous", set())


async def test_demotion_grants_first(teams, robot):
    await teams.apply(users=[user()])
    teams.env.cloud.requests.clear()

    await teams.apply(users=[user("robot", "reader")])

    assert [method for method, _, _ in teams.env.cloud.writes()] == ["PUT", "DELETE"]
    assert teams.user_roles() == {("robot", "reader")}


async def test_typo_keeps_the_old_role_and_another_name_does_not(teams, robot):
    await teams.apply(users=[user()])

    await teams.apply(users=[user("robbot")])
    assert (await teams.reason(), teams.user_roles()) == ("UserNotFound", {ROBOT})

    await teams.apply(users=[user("successor")])
    assert teams.user_roles() == set()


async def test_earlier_wrong_name_delays_no_removal(teams, robot):
    await teams.apply(users=[user(), user("robot2")])

    await teams.apply(users=[user("robot2")])

    assert teams.user_roles() == set()


async def test_roles_need_the_same_consent_as_those_of_groups(teams, robot):
    teams.keystone.role("publisher")
    await teams.apply(users=[user("robot", "publisher")])
    assert (await teams.reason(), teams.user_roles()) == ("RoleRefused", set())

    await teams.allow_roles("publisher")
    await teams.env.settle()
    assert teams.user_roles() == {("robot", "publisher")}

    await teams.allow_roles()
    await teams.env.settle()
    assert (await teams.reason(), teams.user_roles()) == ("RoleRefused", set())


async def test_role_that_implies_admin_is_refused(teams, robot):
    teams.keystone.implications[teams.keystone.role("boss")] = [teams.keystone.role("admin")]
    await teams.allow_roles("boss")

    await teams.apply(users=[user("robot", "boss")])

    assert (await teams.reason(), teams.user_roles()) == ("RoleRefused", set())


async def test_backends_group_needs_its_backend(teams):
    await teams.apply(groups=[local_group("staff", domain="corp")])

    assert (await teams.reason(), teams.granted()) == ("GroupHasBackend", set())
    assert requests_to(teams, "/v3/groups") == []


async def test_group_moves_to_a_backend_and_back_without_a_gap(teams):
    await teams.env.attach("sso", "OIDC")
    await teams.env.edit("sso", groups=None, onDelete="Release")
    await teams.env.settle()
    teams.keystone.group("lab", teams.env.cloud.domain_id("sso"))
    await teams.apply(groups=[local_group("lab", domain="sso")])
    assert teams.granted() == {("lab", "member", "optics")}
    teams.env.cloud.requests.clear()

    await teams.env.edit("sso", groups=[{"name": "lab"}])
    await teams.apply(groups=[entry("lab", backend="sso")])
    assert await teams.reason() == "AllReady"
    assert "directRoles" not in (await teams.stored())["status"]["applied"]

    await teams.env.delete("sso")
    await teams.env.settle()
    await teams.apply(groups=[local_group("lab", domain="sso")])

    assert (await teams.reason(), teams.granted()) == ("AllReady", {("lab", "member", "optics")})
    assert not any(method == "DELETE" and "/roles/" in path for method, path, _ in teams.env.cloud.writes())


async def test_adoption_keeps_existing_roles_and_holds_new_ones(teams, robot):
    teams.keystone.user("newcomer")
    teams.add_project("optics")
    teams.give(robot, "member")

    await teams.apply(mode="Adopt", users=[user(), user("newcomer")])
    assert (await teams.reason(), teams.user_roles()) == ("RoleWithheld", {ROBOT})

    await teams.force()
    await teams.env.delete("optics", PROJECTS)
    await teams.env.settle()
    assert teams.user_roles() == set()


async def test_kept_project_returns_to_its_users_once_confirmed_and_to_no_others(teams, robot):
    teams.keystone.user("stranger")
    await teams.apply(users=[user()])
    await teams.delete()

    await teams.apply(users=[user(), user("stranger")])
    assert (await teams.reason(), teams.user_roles()) == ("ProjectAlreadyExists", set())

    await teams.apply(users=[user()])
    assert (await teams.reason(), teams.user_roles(), teams.granted()) == ("RoleWithheld", set(), {MEMBER})

    await teams.force()
    assert (await teams.reason(), teams.user_roles()) == ("AllReady", {ROBOT})


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        ({"users": [user("robot", "admin")]}, "spec.users[0].roles[0]"),
        ({"users": [user(), user("Robot", "reader")]}, "spec.users[1].name"),
        ({"users": [user(), user(expiresAt="never")]}, "spec.users[1].name"),
        ({"users": [user(" robot")]}, "spec.users[0].name"),
        ({"users": [{"name": "robot", "roles": []}]}, "spec.users[0].domainName"),
        ({"groups": [{"name": "lab", "roles": []}]}, "spec.groups[0]"),
        ({"groups": [entry() | {"domainName": "Default"}]}, "spec.groups[0]"),
        ({"users": [user(f"u{number}", "member", "reader", "manager") for number in range(700)]}, "spec.users"),
    ],
)
def test_refused_entry(spec, path):
    assert list(errors(project(**spec))) == [path]


async def test_undeclared_role_does_not_hide_a_withheld_one(teams, robot):
    await teams.apply(users=[user()])
    await teams.delete()
    await teams.apply(users=[user()])
    teams.give(teams.keystone.user("stranger"), "member")

    await teams.env.settle()

    assert (await teams.reason(), "spec.users[0]" in await teams.message()) == ("UndeclaredRole", True)
