"""Roles that end by themselves, in a project and in a backend."""

import json
from dataclasses import dataclass
from datetime import timedelta

import pytest
from tests.keystone.external.harness import BACKENDS, LOOPBACK, probing_with
from tests.keystone.project.harness import PROJECTS, Teams, entry, errors, in_hours, local_group, project, user
from tests.keystone.state.harness import directory
from tests.runtime.running import running_operator
from tests.waiting import until

from moorage.app.plan.runner import CONTROLLERS
from moorage.app.resources.status import state_of
from moorage.core.pause import PAUSE
from moorage.core.timestamps import format_timestamp, utc_now
from moorage.keystone.roles.expiry import written_time
from moorage.runtime.operator import Options

pytestmark = pytest.mark.slow

PLACES = ("user", "local group", "backend's group", "LDAP", "OIDC")


@dataclass
class Role:
    """The role reader, in one of the PLACES that can declare it."""

    teams: Teams
    place: str

    @property
    def resource(self):
        return {"LDAP": ("corp", BACKENDS), "OIDC": ("sso", BACKENDS)}.get(self.place, ("optics", PROJECTS))

    async def declare(self, expires_at, name="ops"):
        line = {"expiresAt": expires_at} if expires_at else {}
        if self.place == "user":
            await self.teams.apply(users=[user(name, "reader", **line)] if name else [])
        elif self.place == "local group":
            await self.teams.apply(groups=[local_group(name, "reader", **line)] if name else [])
        elif self.place == "backend's group":
            await self.teams.apply(groups=[entry(name, "reader") | line] if name else [])
        else:
            roles = [{"role": "reader", "domain": True} | line]
            await self.teams.env.edit(
                self.resource[0], groups=[{"name": name, "roleAssignments": roles}] if name else []
            )
            await self.teams.env.settle()

    @property
    def exists(self):
        return ("ops", "reader") in {*self.teams.user_roles(), *(item[:2] for item in self.teams.granted())}

    async def state(self):
        return state_of(await self.teams.env.get(*self.resource))


@pytest.fixture(params=PLACES)
async def role(request, teams):
    teams.keystone.user("ops")
    teams.keystone.group("ops")
    if request.param == "OIDC":
        await teams.env.attach("sso", "OIDC")
        await teams.env.settle()
    return Role(teams, request.param)


async def test_role_ends_at_its_time_and_only_a_new_line_gives_it_back(role):
    at = in_hours(2)
    await role.declare(at)
    await role.teams.wait(1)
    assert (role.exists, (await role.state()).next_expiry) == (True, at)

    await role.teams.wait(2)
    assert (role.exists, (await role.state()).ready, (await role.state()).next_expiry) == (False, True, "")

    await role.declare(None)
    assert not role.exists, "the line is lost"

    await role.declare(None, name=None)
    await role.declare(None)
    assert not role.exists, "the entry is deleted, and both commits are reverted"

    await role.declare("never")
    await role.declare(None)
    await role.teams.wait(1000)
    assert role.exists


async def test_lost_line_extends_nothing(role):
    await role.declare(in_hours(2))

    await role.declare(None)
    assert role.exists

    await role.teams.wait(3)
    assert not role.exists


async def test_revert_of_an_earlier_time_gives_nothing_back(role):
    original = in_hours(100)
    await role.declare(original)
    await role.declare(in_hours(1))
    await role.teams.wait(2)

    await role.declare(original)
    assert not role.exists

    await role.declare(in_hours(101))
    assert role.exists


async def test_role_that_a_typo_keeps_still_ends(role):
    at = in_hours(2)
    await role.declare(at)
    await role.declare(at if role.place == "OIDC" else in_hours(100), name="opss")
    assert role.exists or role.place == "OIDC", "a provider's backend creates the misspelt group"

    await role.teams.wait(3)

    assert not role.exists


async def test_paused_resource_only_reports_it(role):
    at = in_hours(1)
    await role.declare(at)
    await role.teams.env.edit(*role.resource, annotations={PAUSE: "true"})

    await role.teams.wait(2)
    assert role.exists
    assert at in (await role.state()).message

    await role.teams.env.edit(*role.resource, annotations={PAUSE: None})
    await role.teams.env.settle()
    assert not role.exists


async def test_overdue_role_is_never_green(role):
    await role.declare(in_hours(1))
    role.teams.env.cloud.fail("GET /v3/(role_assignments|groups|OS-FEDERATION)|DELETE ", 503, times=-1)

    await role.teams.wait(2)

    assert (role.exists, (await role.state()).ready) == (True, False)


@pytest.mark.sample(2)
async def test_operator_that_starts_later_ends_the_role_on_time(role):
    env = role.teams.env
    await role.declare(in_hours(1))
    at = format_timestamp(utc_now() + timedelta(seconds=4))

    # The harness's clock is ahead, so the time goes into the stored objects directly.
    stored = await env.get(*role.resource)
    (written,) = {item["at"] for item in stored["status"]["expiries"].values()}
    await env.client.replace(role.resource[1], json.loads(json.dumps(stored).replace(written, at)))

    async with probing_with(env.probe), running_operator(env.client, CONTROLLERS, Options(allowed=LOOPBACK)):
        await until(lambda: not role.exists)
        assert timedelta() <= utc_now() - written_time(at) < timedelta(seconds=5)


@pytest.mark.parametrize("backend", ["corp", "sso"])
async def test_role_ends_while_an_edit_is_held(teams, backend):
    env = teams.env
    await env.attach("sso", "OIDC")
    await env.settle()
    role = Role(teams, "LDAP" if backend == "corp" else "OIDC")
    await role.declare(in_hours(100))

    new_ids = (
        {"ldap": {"users": {"idAttribute": "entryUUID"}}}
        if backend == "corp"
        else {"oidc": {"issuer": "https://new.test"}}
    )
    await env.edit(backend, **new_ids)
    await role.declare(in_hours(1))
    assert (role.exists, (await role.state()).held is not None) == (True, True)

    await teams.wait(2)
    assert (role.exists, (await role.state()).held is not None) == (False, True)


async def test_last_administrator_outlasts_the_time(teams):
    teams.keystone.role("admin")
    roles = [{"role": "admin", "system": True, "expiresAt": in_hours(1)}]
    await teams.env.edit(groups=[{"name": "ops", "extraRoleAssignments": roles}])
    await teams.env.settle()

    await teams.wait(2)
    assert (state_of(await teams.env.get()).reason, teams.granted()) == ("RoleProtected", {("ops", "admin", "")})

    teams.keystone.give({"id": teams.keystone.user("root")}, "admin", system={"all": True})
    await teams.env.settle()
    assert (await teams.backend_is_ready(), teams.granted()) == (True, set())


async def test_permanent_role_outlasts_a_dated_one_of_the_same_member(teams):
    teams.keystone.user("robot")
    dated = {"expiresAt": in_hours(1)}
    await teams.apply(
        groups=[entry("staff", "reader"), entry() | dated], users=[user("robot", "reader"), user(**dated)]
    )
    assert len(teams.granted()) == len(teams.user_roles()) == 2

    await teams.wait(2)

    assert (teams.granted(), teams.user_roles()) == ({("staff", "reader", "optics")}, {("robot", "reader")})


async def test_later_time_does_not_confirm_an_offboarded_user(teams):
    teams.keystone.user("robot")
    await teams.apply(users=[user(expiresAt=in_hours(1))])
    teams.keystone.user_assignments.clear()
    await teams.env.settle()
    await teams.wait(2)

    await teams.apply(users=[user(expiresAt=in_hours(100))])

    assert (await teams.reason(), teams.user_roles()) == ("RoleWithheld", set())


@pytest.mark.parametrize(
    ("written", "advice"),
    [
        ("2040-02-01T09:30:00", 'expiresAt: "2040-02-01T09:30:00Z"'),
        ("2040-02-01", 'expiresAt: "2040-02-01T00:00:00Z"'),
        ("in two weeks", "never"),
        ("Never", "never"),
        ("9999-12-31T23:59:59-10:00", "never"),
    ],
)
def test_time_without_a_zone_is_refused_with_the_line_to_write(written, advice):
    backend = directory("member")
    backend["spec"]["groups"][0]["roleAssignments"][0]["expiresAt"] = written

    found = errors(project(users=[user(expiresAt=written)]), backend)

    assert found.keys() == {"spec.users[0].expiresAt", "spec.groups[0].roleAssignments[0].expiresAt"}
    assert all(advice in message for message in found.values())


@pytest.mark.parametrize("role", ["local group", "backend's group"], indirect=True)
@pytest.mark.parametrize(("line", "reason"), [(None, "ProjectAlreadyExists"), (2, "AllReady")])
async def test_restored_file_needs_the_line_of_a_role_that_had_an_end(role, line, reason):
    await role.declare(in_hours(1))
    await role.declare(None)
    await role.teams.delete()

    await role.declare(line and in_hours(line))

    assert (await role.teams.reason(), role.exists) == (reason, bool(line))
