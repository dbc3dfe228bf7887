"""The backend grants and revokes a project's roles, and a broken project harms nothing else."""

from dataclasses import replace

import pytest
from tests.keystone.project.harness import MEMBER, PROJECTS, entry
from tests.keystone.roles import declare

from moorage.core.edits import held_change_of
from moorage.core.health import health_of
from moorage.keystone.backend.clients.ldap.result import Impact, ProbeResult
from moorage.keystone.backend.controller import CONTROLLER as BACKEND_CONTROLLER
from moorage.keystone.backend.reconcile.roles import capacity
from moorage.keystone.project.controller import CONTROLLER

OTHER = ("ops", "member", "other")


async def test_removed_entry_is_revoked_before_the_project_is_ready(teams):
    await teams.apply(groups=[entry(), entry("ops", "reader")])
    teams.env.cloud.fail("DELETE ", 403, times=-1)

    await teams.apply()
    assert await teams.reason() == "WaitingForBackend"

    teams.env.cloud.failures.clear()
    await teams.apply(groups=None)
    assert teams.granted() == set()
    assert await teams.reason() == "AllReady"


@pytest.mark.parametrize(
    ("broken", "reason"),
    [
        (entry("nobody"), "GroupNotFound"),
        (entry("staff", "wizard"), "RoleNotFound"),
        (entry("staff", "superuser"), "RoleRefused"),
        (entry("staff", "admin"), "RoleRefused"),
        (entry("twins"), "GroupAmbiguous"),
        (entry(backend="missing"), "BackendNotFound"),
    ],
)
async def test_broken_entry_harms_no_other_entry_project_or_backend(teams, broken, reason):
    teams.keystone.implications[teams.keystone.role("superuser")] = [teams.keystone.role("admin")]
    teams.env.cloud.directory_groups |= {"3": "twins", "4": "twins"}
    await teams.declare("other", groups=[entry("ops")])

    await teams.apply(groups=[broken, entry("ops", "reader")])

    assert await teams.reason() == reason
    assert health_of(await teams.stored()).verdict == "Failing"
    assert teams.granted() == {OTHER, ("ops", "reader", "optics")}
    assert await teams.reason("other") == "AllReady"
    assert await teams.backend_is_ready()


async def test_role_that_comes_to_imply_admin_is_revoked(teams):
    role = teams.keystone.role("lead")
    await teams.allow_roles("lead")
    await teams.apply(groups=[entry("staff", "lead", "member")])
    assert ("staff", "lead", "optics") in teams.granted()

    teams.keystone.implications[role] = [teams.keystone.role("service")]
    await teams.env.settle()

    assert teams.granted() == {MEMBER}


@pytest.mark.parametrize("typo", [entry("staf"), entry("staff", "membre"), entry(backend="crop")])
async def test_typo_keeps_the_old_access_until_its_entry_is_removed(teams, typo):
    await teams.apply(groups=[entry(), entry("ops", "reader")])

    await teams.apply(groups=[typo])
    await teams.env.settle()
    assert teams.granted() == {MEMBER}
    assert "the old access remains" in await teams.message()
    assert await teams.backend_is_ready()

    await teams.apply(groups=[])
    assert teams.granted() == set()


async def test_mistyped_backend_delays_no_removal_of_a_role(teams):
    await teams.apply(groups=[entry("staff", "member", "reader")])

    await teams.apply(groups=[entry("staff", "member", "manager", backend="crop")])
    assert teams.granted() == {MEMBER}

    await teams.apply(groups=[entry("staff", "reader", backend="crop")])
    assert teams.granted() == set()


async def test_earlier_mistyped_backend_delays_no_removal(teams):
    await teams.apply(groups=[entry(), entry(backend="crop")])

    await teams.apply(groups=[entry(backend="crop")])

    assert teams.granted() == set()


async def test_entry_moves_once_its_new_backend_exists(teams):
    await teams.apply()
    await teams.apply(groups=[entry(backend="other")])

    await teams.env.attach_groups("other", None)
    await teams.env.settle()

    backends = {name: await teams.env.get(name) for name in ("corp", "other")}
    assert [name for name, obj in backends.items() if "member" in str(obj["status"].get("applied"))] == ["other"]
    assert await teams.reason() == "AllReady"


async def test_move_is_not_ready_until_the_previous_backend_has_revoked(teams):
    def report(state, outcome):
        reports.append(CONTROLLER.report(state, outcome))
        return reports[-1]

    reports = []
    await teams.env.attach_groups("other", None)
    await teams.apply()
    await teams.declare(groups=[entry(backend="other")])
    await teams.env.settle(BACKEND_CONTROLLER)
    before = await teams.stored()

    await teams.env.settle(replace(CONTROLLER, report=report))

    assert {item.reason for found in reports for item in found.conditions if item.type == "RolesReady"} == {
        "WaitingForBackend"
    }
    [watch] = (watch for watch in BACKEND_CONTROLLER.watches if watch.resource == PROJECTS)
    assert watch.relevant(before, await teams.stored())


async def test_earlier_typo_delays_no_removal(teams):
    await teams.apply(groups=[entry(), entry("staf")])

    await teams.apply(groups=[entry("staf")])

    assert teams.granted() == set()


async def test_typo_delays_no_removal_in_another_project(teams):
    await teams.apply("other")
    await teams.apply(groups=None)

    await teams.declare("other", groups=None)
    await teams.apply(groups=[entry("staf")])

    assert teams.granted() == set()


async def test_role_moves_from_the_backend_to_a_new_file_without_a_gap(teams):
    teams.add_project("optics")
    await declare(teams.env, {"name": "staff", "roleAssignments": [{"role": "member", "project": {"name": "optics"}}]})
    teams.env.cloud.requests.clear()

    await teams.declare(mode="Adopt")
    await declare(teams.env)

    assert teams.env.cloud.writes() == []
    assert await teams.reason() == "AllReady"

    await teams.delete()
    assert teams.granted() == set()


async def test_backend_that_owns_all_roles_keeps_those_of_its_projects(teams):
    await teams.apply()

    await declare(teams.env, roleOwnership="All")

    assert teams.granted() == {MEMBER}
    assert await teams.backend_is_ready()


async def test_ldap_edit_that_hides_a_projects_group_is_held(teams):
    await teams.apply(groups=[entry(), entry("ops")])

    await teams.env.edit(ldap={"groups": {"filter": "(!(cn=staff))"}})
    await teams.env.settle()

    assert held_change_of(await teams.env.get()) is not None

    await teams.apply(groups=[entry()])
    assert teams.granted() == {MEMBER}, "a removal does not wait for the hold"
    assert await teams.reason() == "AllReady"


async def test_project_is_working_only_while_it_gives_access(teams):
    await teams.apply()
    assert health_of(await teams.stored()).verdict == "Working"

    teams.env.probe = lambda _target: ProbeResult("False", "BindFailed", "invalid credentials", Impact.REJECTED)
    await teams.env.settle()
    assert health_of(await teams.stored()).reason == "BackendFailing"

    await teams.apply("other", groups=[])
    assert health_of(await teams.stored("other")).reason == "NoRoles"


async def test_full_backend_refuses_only_new_entries(teams, monkeypatch):
    monkeypatch.setattr(capacity, "MAX_ASSIGNMENTS", 1)
    await teams.apply("other", groups=[entry("ops")])

    await teams.apply()
    assert await teams.reason() == "TooManyAssignments"
    assert teams.granted() == {OTHER}

    await teams.apply("other", groups=[entry("staff", "reader")])
    assert teams.granted() == {("staff", "reader", "other")}, "a project keeps its places"


async def test_entries_that_name_nothing_take_no_place(teams, monkeypatch):
    monkeypatch.setattr(capacity, "MAX_ASSIGNMENTS", 1)
    await teams.declare("astronomy", groups=[entry("nobody"), entry("ops", "manager")])

    await teams.apply()

    assert teams.granted() == {MEMBER}


def rules(**groups_claim):
    remote = [{"type": "OIDC-sub"}, {"type": "OIDC-groups", **groups_claim}]
    return [{"remote": remote, "local": [{"user": {"name": "{0}"}}, {"groups": "{1}", "domain": {"name": "acme"}}]}]


@pytest.mark.parametrize(
    ("claim", "reason"),
    [({}, "AllReady"), ({"whitelist": ["guests"]}, "AllReady"), ({"whitelist": ["others"]}, "GroupNotMapped")],
)
async def test_sign_on_backend_creates_a_group_that_its_rules_can_reach(teams, claim, reason):
    await teams.env.add_oidc(mappings=rules(**claim), groups=None)

    await teams.apply(groups=[entry("guests", backend="acme")])

    assert await teams.reason() == reason
    assert teams.granted() == ({("guests", "member", "optics")} if reason == "AllReady" else set())

    await teams.delete()
    assert teams.granted() == set()
    assert await teams.stored() is None
