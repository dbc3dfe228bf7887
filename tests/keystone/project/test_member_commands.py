"""Single users, end dates, drift and trees with `plan`, `apply --state` and `lint --old`."""

import json
from datetime import timedelta

import pytest
import yaml
from tests.keystone.project.harness import add_services, entry, give, in_hours, local_group, project, user, user_roles
from tests.keystone.state.harness import back_up, directory, open_site, restore

from moorage.app.offline.lint import lint_files
from moorage.core.timestamps import utc_now

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]

ROBOT = ("robot", "member", "optics")


@pytest.fixture
async def site(tmp_path):
    async with open_site(tmp_path / "site") as opened:
        add_services(opened.cloud)
        opened.cloud.federated.user("robot")
        yield opened


def local(name="optics", /, **spec):
    return project(name, **{"domainName": "Default", "groups": None} | spec)


async def test_one_apply_attaches_a_directory_and_grants_to_its_user(site):
    output = await site.apply(project(users=[user(), user("u0", domain="corp")]), directory())

    assert "did not show" not in output
    assert "+ create role member of user u0 on project optics in domain corp  [WIDENS ACCESS]" in output
    assert user_roles(site.cloud) == {ROBOT, ("u0", "member", "optics")}
    await site.change("plan", status=0)


async def test_overdue_role_is_drift_until_the_next_apply(site, monkeypatch):
    at = in_hours(1)
    assert at in await site.apply(local(users=[user(expiresAt=at)]))
    assert at in await site.change("plan", status=0)

    monkeypatch.setattr("moorage.app.plan.runner.utc_now", lambda: utc_now() + timedelta(hours=2))
    plan = json.loads(await site.change("plan", "-o", "json", status=4))
    assert [(item["action"], item["kind"]) for item in plan["changes"]] == [("delete", "role_assignment")]
    assert [(item["expiresAt"], item["expired"]) for item in plan["endDates"]] == [(at, True)]
    assert user_roles(site.cloud) == {ROBOT}

    await site.change("apply", "--yes")
    assert user_roles(site.cloud) == set()

    await site.apply(local(users=[user()]))
    assert user_roles(site.cloud) == set()


@pytest.mark.parametrize(("hours", "effects"), [(1, []), (100, ["widens-access"]), (None, ["widens-access"])])
async def test_edited_time_is_a_change(site, hours, effects):
    await site.apply(project(groups=[entry() | {"expiresAt": in_hours(10)}]), directory())

    site.declare(project(groups=[entry() | {"expiresAt": in_hours(hours) if hours else "never"}]), directory())
    (change,) = json.loads(await site.change("plan", "-o", "json", status=4))["changes"]
    assert (change["kind"], change["effects"]) == ("expiry", effects)

    await site.change("apply", "--yes")
    await site.change("plan", status=0)


async def test_hand_made_admin_fails_the_plan(site):
    await site.apply(local(users=[user()]))
    site.cloud.federated.role("admin")

    give(site.cloud, site.cloud.federated.user("intruder"), "admin")

    (blocked,) = json.loads(await site.change("plan", "-o", "json", status=1))["blocked"]
    assert blocked["reason"] == "UndeclaredRole"
    assert all(name in blocked["message"] for name in ("'intruder'", "'admin'", "'optics'"))


async def test_withheld_role_is_granted_after_a_force(site):
    await site.apply(local(users=[user()]))
    site.cloud.federated.user_assignments.clear()

    assert "spec.users[0]" in await site.change("apply", "--yes", status=1)
    assert user_roles(site.cloud) == set()

    await site.run("force-rollout", "KeystoneProject/optics")
    await site.change("apply", "--yes")
    assert user_roles(site.cloud) == {ROBOT}


async def test_removal_lists_everyone_who_keeps_access(site):
    keystone = site.cloud.federated
    department = keystone.project("physics", "default")
    keystone.projects[keystone.project("optics", "default")]["parent_id"] = department
    names = [f"guest-{number}" for number in range(30)]
    for name in names:
        give(site.cloud, keystone.user(name), "reader")
    give(site.cloud, keystone.user("dean"), "reader", "physics")["scope"]["OS-INHERIT:inherited_to"] = "projects"
    give(site.cloud, keystone.user("clerk"), "reader", "physics")

    assert "RolesNotInFile" in await site.apply(local(mode="Adopt"), local("other"))
    site.declare(local("other"))
    output = await site.change("apply", "--yes", "--prune")

    assert all(f"user {name} " in output for name in (*names, "dean"))
    assert "clerk" not in output
    assert (output.count("openstack role remove --user"), "enabled: false" in output) == (30, True)


async def test_restored_database_gives_no_removed_role_back(site):
    site.cloud.federated.group("lab")
    await site.apply(local(users=[user()], groups=[local_group("lab")]))
    backup = back_up(site)
    await site.apply(local(users=[], groups=[]))

    restore(site, backup)
    await site.change("apply", "--yes")

    assert (user_roles(site.cloud), site.cloud.federated.granted()) == (set(), set())


async def test_one_apply_creates_and_one_removes_a_whole_tree(site):
    parents = [{"name": name, "domainName": "Default"} for name in ("science", "physics")]
    site.keystone_spec = {"projects": {"allowedParents": parents}}
    tree = (local("science"), local("physics", parent="science"), local(parent="physics", users=[user()], tags=["gpu"]))

    output = await site.apply(*tree, local("other"))
    assert "did not show" not in output
    assert 'parent: "physics"' in output
    projects = {item["name"]: item for item in site.cloud.federated.projects.values()}
    assert projects["optics"]["parent_id"] == projects["physics"]["id"]
    assert projects["physics"]["parent_id"] == projects["science"]["id"]
    await site.change("plan", status=0)

    site.declare(local("other"))
    assert "did not show" not in await site.change("apply", "--yes", "--prune")
    assert [name for name, item in projects.items() if item["enabled"]] == ["other"]


async def test_requests_of_an_unchanged_plan_do_not_grow_with_projects_or_users(site):
    async def requests_with(count):
        teams = []
        for number in range(count):
            names = [f"user-{number}-{index}" for index in range(10)]
            known = {item["name"] for item in site.cloud.federated.users.values()}
            for name in set(names) - known:
                site.cloud.federated.user(name)
            teams.append(local(f"team-{number}", users=[*map(user, names)]))

        await site.apply(*teams)
        site.cloud.requests.clear()
        await site.change("plan", status=0)
        return len(site.cloud.requests)

    assert await requests_with(8) == await requests_with(16)


def test_lint_lists_users_and_times_and_notes_dead_and_lost_lines(tmp_path):
    soon, later = in_hours(1), in_hours(100)
    old = [user("extended", expiresAt=soon), user("lost", expiresAt=soon), user("leaver")]
    new = [user("extended", expiresAt=later), user("lost"), user("dead", expiresAt=in_hours(-1))]
    for name, users in (("old", old), ("new", new)):
        (tmp_path / f"{name}.yaml").write_text(yaml.safe_dump(local(users=users)))

    result = lint_files([str(tmp_path / "new.yaml")], [str(tmp_path / "old.yaml")])

    changes = {item.change: item.assignment for item in result.roles}
    assert ("'leaver'" in changes["removed"], "'dead'" in changes["added"], later in changes["changed"]) == (True,) * 3
    assert [(item.path, soon in item.message) for item in result.findings] == [("spec.users[1].expiresAt", True)]
    assert ["spec.users[2].expiresAt" in note.message for note in result.notes] == [True]
