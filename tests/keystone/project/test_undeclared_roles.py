"""Roles on a project that no file gives."""

import pytest
from tests.keystone.external.harness import BACKENDS
from tests.keystone.project.harness import MEMBER, PROJECTS, user

from moorage.core import conditions
from moorage.core.meta import key_of
from moorage.keystone.project.controller import CONTROLLER

pytestmark = pytest.mark.slow

GUEST = ("guest", "reader")


@pytest.fixture
def guest(teams):
    teams.keystone.role("admin")
    return teams.keystone.user("guest")


async def roles_message(teams):
    stored = conditions.from_wire((await teams.stored())["status"]["conditions"])
    return conditions.find(stored, "RolesReady").message


async def adopt_with(teams, user_id, role, **spec):
    teams.add_project("optics")
    teams.give(user_id, role)
    await teams.apply(mode="Adopt", **spec)


async def test_hand_made_admin_is_reported_and_stays(teams, guest):
    await teams.apply()

    teams.give(guest, "admin")
    await teams.env.settle()

    assert (await teams.reason(), teams.user_roles()) == ("UndeclaredRole", {("guest", "admin")})
    message = await teams.message()
    assert all(name in message for name in ("'guest'", "'admin'", "'optics'"))


async def test_hand_made_role_of_a_local_group_is_reported(teams):
    await teams.apply()
    (role,) = (id for id, item in teams.keystone.roles.items() if item["name"] == "reader")

    teams.keystone.grants.add(("projects", teams.project()["id"], teams.keystone.group("lab"), role))
    await teams.env.settle()

    assert await teams.reason() == "UndeclaredRole"


async def test_role_that_appears_before_the_backend_has_granted_its_own_is_drift(teams, guest):
    await teams.declare()
    await teams.env.settle(only=CONTROLLER)

    teams.give(guest, "admin")
    await teams.env.settle()

    assert await teams.reason() == "UndeclaredRole"


async def test_earlier_role_is_listed_and_is_drift_only_if_it_returns(teams, guest):
    await adopt_with(teams, guest, "reader")
    assert await teams.reason() == "AllReady"
    assert "'guest'" in await roles_message(teams)

    teams.keystone.user_assignments.clear()
    await teams.env.settle()
    teams.give(guest, "reader")
    await teams.env.settle()
    assert await teams.reason() == "UndeclaredRole"


async def test_role_from_before_the_upgrade_fails_nothing(teams, guest):
    await teams.apply()
    teams.give(guest, "reader")
    status = (await teams.stored())["status"]
    del status["applied"]["knownRoles"]

    await teams.replace_status(status)

    assert await teams.reason() == "AllReady"


async def test_force_accepts_only_the_listed_role(teams, guest):
    await teams.apply()
    teams.give(guest, "reader")
    await teams.env.settle()

    await teams.force()
    assert (await teams.reason(), teams.user_roles()) == ("AllReady", {GUEST})

    teams.give(guest, "admin")
    await teams.env.settle()
    assert await teams.reason() == "UndeclaredRole"


async def test_declaring_the_role_ends_the_drift(teams, guest):
    await teams.apply()
    teams.give(guest, "reader")

    await teams.apply(users=[user("guest", "reader")])

    assert await teams.reason() == "AllReady"


@pytest.mark.parametrize("has_record", [True, False])
async def test_role_of_a_backends_own_groups_is_no_drift(teams, has_record):
    await teams.apply(roleOwnership="All")
    await teams.env.edit(
        groups=[{"name": "ops", "roleAssignments": [{"role": "reader", "project": {"name": "optics"}}]}]
    )
    await teams.env.settle()

    if not has_record:
        backend = await teams.env.get()
        groups = [item for item in backend["status"]["applied"]["groups"] if item["name"] != "ops"]
        status = {"status": {"applied": {"groups": groups}}}
        await teams.env.client.patch(BACKENDS, key_of(backend), status, subresource="status")
        await teams.env.settle(only=CONTROLLER)

    assert (await teams.reason(), teams.granted()) == ("AllReady", {MEMBER, ("ops", "reader", "optics")})


async def test_role_that_a_mapping_gives_is_no_drift(teams):
    await teams.env.attach("sso", "OIDC")
    (rule,) = teams.env.rules("OIDC")
    rule["local"].append({"projects": [{"name": "optics", "roles": [{"name": "member"}]}]})
    await teams.env.edit("sso", mappings=[rule])
    await teams.apply(domainName="sso", groups=[], roleOwnership="All")

    visitor = teams.keystone.user("visitor", teams.env.cloud.domain_id("sso"))
    teams.give(visitor, "member")
    teams.give(visitor, "reader")
    await teams.env.settle()

    assert (await teams.reason(), teams.user_roles()) == ("AllReady", {("visitor", "member")})


async def test_ownership_is_held_while_it_would_revoke_and_outlives_its_line(teams, guest):
    await adopt_with(teams, guest, "reader", roleOwnership="All")
    assert (await teams.reason(), teams.user_roles()) == ("RevokesRoles", {GUEST})

    await teams.force()
    assert (await teams.reason(), teams.user_roles(), teams.granted()) == ("AllReady", set(), {MEMBER})

    teams.give(guest, "reader")
    await teams.apply(mode="Adopt")
    assert teams.user_roles() == set()

    teams.give(guest, "reader")
    await teams.apply(mode="Adopt", roleOwnership="Assigned")
    assert (await teams.reason(), teams.user_roles()) == ("UndeclaredRole", {GUEST})


async def test_ownership_spares_the_last_administrator(teams, guest):
    await teams.apply(roleOwnership="All")
    teams.give(guest, "admin")
    await teams.env.settle()
    assert (await teams.reason(), teams.user_roles()) == ("UndeclaredRole", {("guest", "admin")})

    teams.keystone.give({"id": teams.keystone.user("root")}, "admin", system={"all": True})
    await teams.env.settle()
    assert (await teams.reason(), teams.user_roles()) == ("AllReady", set())


async def test_ownership_spares_service_accounts_inherited_roles_and_missing_holders(teams, guest):
    await teams.apply(roleOwnership="All")
    teams.keystone.role("service")
    nova = teams.keystone.user("nova")
    teams.keystone.give({"id": nova}, "service", system={"all": True})

    teams.give(nova, "member")
    teams.give(guest, "reader")["scope"]["OS-INHERIT:inherited_to"] = "projects"
    teams.give("0" * 64, "member")
    await teams.env.settle()

    assert await teams.reason() == "UndeclaredRole"
    assert teams.user_roles() == {("nova", "member"), GUEST, ("someone", "member")}


async def test_ownership_does_not_start_while_a_role_cannot_be_checked(teams, guest):
    await adopt_with(teams, guest, "reader")
    teams.env.cloud.fail("GET /v3/users/", 503, times=-1)
    await teams.apply(mode="Adopt", roleOwnership="All")
    assert await teams.reason() == "RolesNotCompared"

    teams.env.cloud.failures.clear()
    await teams.env.settle()
    assert (await teams.reason(), teams.user_roles()) == ("RevokesRoles", {GUEST})


async def test_removal_of_an_adopted_project_names_who_stays(teams, guest):
    await adopt_with(teams, guest, "reader", roleOwnership="All")

    await teams.env.delete("optics", PROJECTS)
    await teams.env.settle()

    (event,) = (event for event in teams.env.events if event.reason == "ProjectRetained")
    assert (event.type, "'guest'" in event.message, teams.user_roles()) == ("Warning", True, {GUEST})
