"""A request to end or lower a team's access works, or fails and says so, whatever else is wrong."""

from contextlib import suppress
from itertools import count

import pytest
from tests.crashpoints import Fence, Killed
from tests.keystone.project.harness import MEMBER, PROJECTS, entry
from tests.keystone.roles import declare, group

from moorage.core.edits import held_change_of
from moorage.keystone.backend.reconcile.roles import capacity

READER = ("staff", "reader", "optics")
ON_OPTICS = {"name": "staff", "roleAssignments": [{"role": "member", "project": {"name": "optics"}}]}


async def hold_an_edit(teams):
    await teams.env.edit(ldap={"groups": {"filter": "(!(cn=staff))"}})
    await teams.env.settle()
    assert held_change_of(await teams.env.get()) is not None


@pytest.mark.parametrize("obstacle", ["none", "held edit", "taken name", "full backend"])
async def test_demotion_never_leaves_a_member_without_a_role(teams, monkeypatch, obstacle):
    await teams.apply()
    edit = {"groups": [entry("staff", "reader")]}
    match obstacle:
        case "held edit":
            await hold_an_edit(teams)
        case "taken name":
            teams.add_project("photonics")
            edit["name"] = "photonics"
        case "full backend":
            monkeypatch.setattr(capacity, "MAX_ASSIGNMENTS", 1)
            await teams.apply("astronomy", groups=[entry("ops")])

    seen = []
    teams.env.cloud.after = lambda _request: seen.append(teams.granted())
    await teams.apply(**edit)

    assert teams.granted() == {READER}
    assert all(seen)


async def test_demotion_in_a_backend_does_not_wait_for_a_held_edit(teams):
    teams.keystone.implications[teams.keystone.role("lead")] = [teams.keystone.role("helper")]
    await declare(teams.env, group("staff", "lead"))
    await hold_an_edit(teams)

    await declare(teams.env, group("staff", "helper"))

    assert teams.granted() == {("staff", "helper", "")}


async def test_promotion_waits_for_a_held_edit(teams):
    await teams.apply(groups=[entry("staff", "reader")])
    await hold_an_edit(teams)

    await teams.apply()

    assert MEMBER not in teams.granted()


async def test_demotion_of_a_sign_on_group_survives_every_crash(teams):
    await teams.env.add_oidc(groups=[{"name": "guests"}])
    await teams.apply(groups=[entry("guests", backend="acme")])
    await teams.declare(groups=[entry("guests", "reader", backend="acme")])

    for writes in count():
        with suppress(Killed):
            await teams.env.settle(fence=Fence(writes))
            break
        assert teams.granted()

    assert teams.granted() == {("guests", "reader", "optics")}


async def test_demotion_that_keystone_refuses_is_reported(teams):
    await teams.apply()
    teams.env.cloud.fail("PUT .*/roles/", 403, times=-1)

    await teams.apply(groups=[entry("staff", "reader")])

    assert (await teams.reason(), teams.granted()) == ("RequestFailed", {MEMBER})


@pytest.mark.parametrize("removal", ["entry", "file"])
async def test_role_that_the_backend_declares_too_is_not_removed_in_silence(teams, removal):
    teams.add_project("optics")
    await declare(teams.env, ON_OPTICS)
    await teams.apply(mode="Adopt")

    await (teams.apply(mode="Adopt", groups=[]) if removal == "entry" else teams.delete())
    await teams.env.settle()
    assert held_change_of(await teams.stored()).cause == "RoleStillDeclared"
    assert "spec.groups[0].roleAssignments[0] of backend corp" in await teams.message()

    await declare(teams.env)
    assert teams.granted() == set()
    assert await teams.stored() is None if removal == "file" else await teams.reason() == "AllReady"


async def test_force_leaves_a_role_to_the_backend(teams):
    await teams.apply()
    await teams.env.edit(groups=[ON_OPTICS])
    await teams.apply(groups=[])

    await teams.force()

    assert (await teams.reason(), teams.granted()) == ("AllReady", {MEMBER})


@pytest.mark.parametrize("when", ["together", "later"])
async def test_roles_of_a_removed_project_end_although_its_backend_is_released(teams, when):
    teams.add_project("optics")
    await teams.declare("other", groups=[entry("ops")])
    await teams.apply(mode="Adopt")
    await teams.env.edit(onDelete="Release")

    await teams.env.delete("corp")
    if when == "later":
        await teams.env.settle()
        assert MEMBER in teams.granted(), "a release revokes nothing"
    await teams.delete()

    assert await teams.stored() is None
    assert teams.granted() == {("ops", "member", "other")}


async def test_role_of_a_released_backend_that_cannot_be_revoked_is_reported(teams):
    await teams.apply()
    await teams.env.edit(onDelete="Release")
    await teams.env.delete("corp")
    await teams.env.settle()
    teams.env.cloud.fail("DELETE .*/roles/", 403, times=-1)

    await teams.apply(groups=[])
    assert (await teams.reason(), teams.granted()) == ("RequestFailed", {MEMBER})

    teams.env.cloud.failures.clear()
    await teams.env.settle()
    assert (await teams.reason(), teams.granted()) == ("AllReady", set())


async def test_one_failed_lookup_delays_no_removal(teams):
    await teams.declare("other", groups=[entry("ops")])
    await teams.apply()
    teams.env.cloud.fail("GET /v3/groups$", 500)
    await teams.env.settle()

    await teams.apply("other", groups=[])

    assert teams.granted() == {MEMBER}


async def test_group_that_keystone_cannot_look_up_stops_only_its_project(teams):
    teams.env.cloud.broken_groups = {"broken"}
    await teams.apply()
    await teams.declare("astronomy", groups=[entry("broken")])

    await teams.apply(groups=[entry("ops")])

    assert teams.granted() == {("ops", "member", "optics")}
    assert [await teams.reason(name) for name in ("optics", "astronomy")] == ["AllReady", "RequestFailed"]
    assert await teams.backend_is_ready()


@pytest.mark.parametrize("status", [403, 500])
async def test_revocation_that_fails_stops_only_its_project(teams, status):
    await teams.apply()
    teams.env.cloud.fail(f"DELETE /v3/projects/{teams.project()['id']}/", status, times=-1)
    await teams.env.delete("optics", PROJECTS)

    await teams.apply("other", groups=[entry("ops")])

    assert await teams.reason("other") == "AllReady"
    assert f"answered {status}" in await teams.message()


async def test_refused_bind_of_a_backend_in_use_is_tried_twice_and_names_the_next_attempt(teams):
    await teams.apply(groups=[entry(), entry("ops")])
    teams.env.cloud.fail("GET /v3/groups$", 500, times=-1)
    teams.env.cloud.requests.clear()
    await teams.env.settle()

    await teams.apply()

    assert sum(request[1].startswith("/v3/groups") for request in teams.env.cloud.requests) == 2
    assert "moorage reconcile" in await teams.message()
