"""Which project a resource gets, and which attributes it writes."""

import operator

import pytest
from tests.crashpoints import cached_context, reconcile_until_stable
from tests.fakes.keystone.strict import ADMIN_PROJECT
from tests.keystone.external.harness import LOOPBACK, NAMESPACE
from tests.keystone.project.harness import MEMBER, PROJECTS, entry, opened

from moorage.app.connection.selection import Named
from moorage.app.resources.triggers import request_reconcile
from moorage.core.meta import Key, key_of
from moorage.keystone.backend.controller import CONTROLLER as BACKEND_CONTROLLER
from moorage.keystone.external.controller import CONTROLLER as EXTERNAL_CONTROLLER
from moorage.keystone.project.controller import CONTROLLER


@pytest.mark.parametrize("kind", ["API", "Files", "Keystone"])
async def test_project_may_be_applied_before_its_backend_and_domain(tmp_path, kind):
    async with opened(tmp_path, kind, attaches=False) as teams:
        await teams.apply(description="Quantum optics", quotas={"compute": {"cores": 64}}, volumeTypes=["nvme"])
        assert await teams.reason() == "DomainNotFound"

        await teams.env.attach_groups("corp", None)
        await teams.env.settle()

        assert await teams.reason() == "AllReady"
        assert teams.granted() == {MEMBER}
        assert teams.project()["description"] == "Quantum optics"
        assert teams.limit("compute", "cores") == 64
        assert teams.openstack.access == {("nvme", teams.project()["id"])}


async def test_rename_keeps_the_id_and_the_roles(teams):
    await teams.apply()
    id = teams.project()["id"]
    teams.env.cloud.requests.clear()

    await teams.apply(name="photonics")

    assert teams.project("photonics")["id"] == id
    assert teams.granted() == {("staff", "member", "photonics")}
    assert [method for method, _, _ in teams.env.cloud.writes()] == ["PATCH"]
    assert await teams.reason() == "AllReady"


async def test_rename_revokes_nothing_while_the_groups_cannot_be_looked_up(teams):
    await teams.apply()
    teams.env.cloud.fail("GET /v3/groups$", 502, times=-1)

    await teams.apply(name="photonics")

    assert teams.granted() == {("staff", "member", "photonics")}


async def test_taken_name_delays_no_suspension_or_removal_and_gets_no_role(teams):
    await teams.apply(volumeTypes=["nvme"])
    teams.add_project("photonics")

    await teams.apply(name="photonics", enabled=False, groups=[entry(), entry("ops")])

    assert await teams.reason() == "NameTaken"
    assert teams.project("photonics")["id"] in await teams.message()
    assert not teams.project()["enabled"]
    assert teams.openstack.access == set()
    assert teams.granted() == {MEMBER}


@pytest.mark.parametrize(("existing", "declared"), [("HPC", "hpc"), ("Équipe", "equipe"), ("Straße", "strase")])
async def test_name_is_taken_in_every_spelling_that_keystone_takes_for_it(teams, existing, declared):
    teams.add_project(existing)

    await teams.apply(name=declared)
    assert await teams.reason() == "ProjectAlreadyExists"
    assert repr(existing) in await teams.message()

    await teams.apply()
    await teams.apply(name=declared)
    assert await teams.reason() == "NameTaken"


async def test_other_spelling_is_free_in_a_case_sensitive_database(teams):
    teams.keystone.is_same_name = operator.eq
    teams.add_project("OPTICS")

    await teams.apply()

    assert teams.granted() == {MEMBER}


async def test_adoption_keeps_the_spelling_unless_one_is_written(teams):
    names = [f"TEAM-{number}" for number in range(6)]
    for name in names:
        teams.add_project(name)
        await teams.declare(name.lower(), mode="Adopt", domainName="CORP", groups=[entry("staff", "Member")])

    await teams.env.settle()
    assert teams.granted() == {("staff", "member", name) for name in names}

    await teams.apply("team-0", name="Team-0", mode="Adopt", domainName="CORP")
    assert teams.project("Team-0")


async def test_created_project_stays_created(teams):
    await teams.apply()
    await teams.apply(mode="Adopt")

    await teams.delete()

    assert not teams.project()["enabled"]


async def test_name_of_a_deleted_adopted_project_is_not_adopted_again(teams):
    id = teams.add_project("optics")
    await teams.apply(mode="Adopt")
    teams.keystone._drop(teams.keystone.projects, "project", id)
    teams.add_project("optics")

    await teams.env.settle()

    assert (await teams.reason(), teams.granted()) == ("ProjectNotFound", set())


async def test_kept_project_goes_to_a_new_team_only_by_adoption(teams):
    await teams.apply()
    await teams.delete()

    await teams.apply(groups=[entry("ops")])
    assert await teams.reason() == "ProjectAlreadyExists"
    assert (teams.project()["enabled"], teams.granted()) == (False, set())

    await teams.apply(groups=[entry("ops")], mode="Adopt")
    assert (teams.project()["enabled"], teams.granted()) == (True, {("ops", "member", "optics")})

    await teams.delete()
    assert not teams.project()["enabled"]


async def test_team_that_was_removed_after_its_backend_returns_with_it(teams):
    await teams.apply(domainName="Default")
    await teams.env.delete("corp")
    await teams.env.settle()
    await teams.delete()

    await teams.env.attach_groups("corp", None)
    await teams.apply(domainName="Default")

    assert (teams.project()["enabled"], teams.granted()) == (True, {MEMBER})


async def test_suspension_names_the_children_that_prevent_it(teams):
    await teams.apply()
    child = teams.add_project("thesis", parent_id=teams.project()["id"])

    await teams.apply(enabled=False, description="closed")
    assert (await teams.reason(), teams.project()["description"]) == ("ProjectNotDisabled", "closed")
    assert "thesis" in await teams.message()

    teams.keystone.projects[child]["enabled"] = False
    await teams.env.settle()
    assert not teams.project()["enabled"]


async def test_existing_project_needs_adoption(teams):
    id = teams.add_project("optics", description="by hand")

    await teams.apply()
    assert await teams.reason() == "ProjectAlreadyExists"
    assert teams.granted() == set()

    await teams.apply(mode="Adopt")
    assert await teams.reason() == "AllReady"
    assert teams.granted() == {MEMBER}
    assert teams.keystone.projects[id] == teams.project() | {"description": "by hand"}
    assert "tags" not in teams.project()


async def test_adoption_creates_nothing(teams):
    await teams.apply(mode="Adopt")

    assert await teams.reason() == "ProjectNotFound"
    assert teams.project() is None


def hold(teams, user, role, project):
    id = next((id for id, item in teams.keystone.roles.items() if item["name"] == role), None)
    assignment = {"user": {"id": user}, "role": {"id": id or teams.keystone.role(role)}}
    teams.keystone.user_assignments.append(assignment | {"scope": {"project": {"id": project}}})


@pytest.mark.parametrize("role", ["admin", "service", "own credential"])
async def test_project_of_an_administrator_or_a_service_is_not_adopted(teams, role):
    id = teams.add_project("optics")
    if role == "own credential":
        teams.keystone.projects[ADMIN_PROJECT] = teams.keystone.projects.pop(id) | {"id": ADMIN_PROJECT}
    else:
        hold(teams, "someone", role, id)

    await teams.apply(mode="Adopt", enabled=False, quotas={"compute": {"cores": 0}})

    assert await teams.reason() == "ProjectProtected"
    assert teams.granted() == set()
    assert teams.project().get("enabled", True)
    assert teams.limit("compute", "cores") == 20


async def test_administrator_of_every_project_protects_none(teams):
    for name in ("optics", "other"):
        hold(teams, "root", "admin", teams.add_project(name))

    await teams.apply(mode="Adopt")

    assert await teams.reason() == "AllReady"


@pytest.mark.parametrize("mode", ["Manage", "Adopt"])
async def test_another_teams_project_is_not_adopted(teams, mode):
    if mode == "Adopt":
        teams.add_project("optics")
    await teams.apply(mode=mode)

    await teams.apply("intruder", name="optics", mode="Adopt", enabled=False, groups=[entry("ops")])

    assert await teams.reason("intruder") == "OwnedByAnotherResource"
    assert teams.granted() == {MEMBER}
    assert await teams.reason() == "AllReady"

    await teams.apply(mode=mode, groups=None)
    await teams.apply("intruder", name="optics", mode="Adopt")
    assert teams.granted() == set()


async def test_project_of_another_installation_is_not_adopted(teams):
    teams.add_project("optics", tags=["moorage:project:elsewhere:optics"])

    await teams.apply(mode="Adopt")

    assert await teams.reason() == "OwnedByAnotherResource"


async def test_changes_by_hand_are_put_back_and_other_tags_stay(teams):
    await teams.apply(description="Quantum optics", enabled=True)
    project = teams.project()
    marker = project["tags"]
    project |= {"name": "renamed", "description": "", "enabled": False, "tags": ["billing"]}

    await teams.env.settle()

    assert (project["name"], project["description"], project["enabled"]) == ("optics", "Quantum optics", True)
    assert project["tags"] == ["billing", *marker]


async def test_reconcile_command_reads_the_project_again(teams):
    await teams.apply(description="Quantum optics")
    key = Key(NAMESPACE, "optics")

    async with cached_context(teams.env.client, [CONTROLLER], allowed=LOOPBACK) as ctx:
        await reconcile_until_stable(CONTROLLER, ctx, key)
        teams.project()["description"] = "by hand"

        await request_reconcile(teams.env.client, Named(PROJECTS, key))
        await ctx.refresh(PROJECTS, key)
        await reconcile_until_stable(CONTROLLER, ctx, key)

    assert teams.project()["description"] == "Quantum optics"


async def test_only_a_written_line_enables_a_project(teams):
    await teams.apply(enabled=False)
    assert await teams.reason() == "AllReady"

    await teams.apply()
    assert not teams.project()["enabled"]
    assert await teams.reason() == "ProjectDisabled"

    await teams.apply(enabled=True)
    assert teams.project()["enabled"]


async def test_lost_status_finds_the_project_by_its_tag_and_revokes_nothing(teams):
    await teams.apply()
    id = teams.project()["id"]
    await teams.declare(name="photonics")
    await teams.env.client.patch(PROJECTS, key_of(await teams.stored()), {"status": None}, subresource="status")
    teams.env.cloud.requests.clear()

    await teams.env.settle(only=CONTROLLER)
    await teams.env.settle()

    assert list(teams.keystone.projects) == [id]
    assert "DELETE" not in [method for method, _, _ in teams.env.cloud.writes()]


async def test_project_that_was_deleted_by_hand_is_replaced_with_a_warning(teams):
    await teams.apply()
    teams.keystone._drop(teams.keystone.projects, "project", teams.project()["id"])

    await teams.env.settle()

    assert teams.granted() == {MEMBER}
    assert "ProjectReplaced" in {event.reason for event in teams.env.events if event.type == "Warning"}


async def test_name_that_is_taken_after_the_list_was_read_is_not_adopted(teams):
    await teams.apply("quantum")
    controllers = (EXTERNAL_CONTROLLER, BACKEND_CONTROLLER, CONTROLLER)

    await teams.declare()
    async with cached_context(teams.env.client, controllers, allowed=LOOPBACK) as ctx:
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, "quantum"))
        teams.add_project("optics", enabled=True)
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, "optics"))

    assert await teams.reason() == "ProjectAlreadyExists"
    assert not teams.project().get("tags")
