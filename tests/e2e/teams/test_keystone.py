"""Projects on an existing Keystone of the oldest and the newest release, with `apply --state`."""

import subprocess

import pytest
from tests.e2e.teams.site import OTHER_GROUP, entry, site
from tests.real.cloud_in_use import GROUP, cloud_objects

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]

MEMBER = {"member", "reader"}
FAULTY_PROXY = """\
RewriteEngine On
RewriteCond %{REQUEST_METHOD} DELETE
RewriteCond /etc/apache2/answer-404 -f
RewriteRule /groups/.+/roles/ - [R=404,L]
RewriteCond %{REQUEST_METHOD} DELETE
RewriteCond /etc/apache2/answer-503 -f
RewriteRule /groups/.+/roles/ - [R=503,L]
"""
"""Apache answers each revocation itself, while one of these files exists."""


@pytest.fixture(scope="module", params=[30, 25])
def teams(request, tmp_path_factory):
    """One apply creates the domain, a project in it, and that project's role."""
    with site(tmp_path_factory.mktemp("teams"), request.param) as running:
        running.declare("first")
        running.apply()
        yield running


def test_one_apply_onboards_a_team(teams):
    assert teams.member_roles("first") == MEMBER
    teams.check_plan_is_empty()


def test_rename_keeps_the_id_and_gives_nothing_on_the_old_name(teams):
    teams.declare("optics")
    teams.apply()
    before = teams.find("project", "optics")

    teams.declare("optics", name="photonics")
    teams.apply()
    teams.create("project", name="optics", domain_id=before["domain_id"])
    teams.apply()

    assert teams.find("project", "photonics")["id"] == before["id"]
    assert (teams.member_roles("photonics"), teams.member_roles("optics")) == (MEMBER, set())
    teams.cloud.admin("DELETE", f"/projects/{teams.find('project', 'optics')['id']}")


def test_proxys_response_is_no_revocation(teams):
    def leavers_login():
        scope = {"project": {"name": "proxied", "domain": {"name": "corp"}}}
        return teams.cloud.login("u1", "u1-password", "corp", scope).status

    (teams.cloud.includes / "faults.conf").write_text(FAULTY_PROXY)
    teams.cloud.restart()
    teams.declare("proxied", groups=[entry("member"), entry("member") | {"name": OTHER_GROUP}])
    teams.apply()

    teams.declare("proxied")
    for status in (404, 503):
        fault = teams.cloud.apache / f"answer-{status}"
        fault.touch()
        output = teams.apply(status=1)
        fault.unlink()

        assert f"a proxy answered {status}" in output
        assert leavers_login() == 201

    teams.apply()
    assert (leavers_login(), teams.member_roles("proxied")) == (401, MEMBER)
    teams.check_plan_is_empty()


def test_role_that_implies_admin_is_refused(teams):
    # By default, Keystone lets no role imply admin.
    (teams.cloud.settings / "roles.conf").write_text("[assignment]\nprohibited_implied_role = none\n")
    teams.cloud.restart()
    teams.cloud.admin("PUT", f"/roles/{teams.create('role', name='boss')}/implies/{teams.find('role', 'admin')['id']}")

    teams.allow_roles("boss")
    teams.declare("ambitious", groups=[entry("boss", "member")])
    teams.apply(status=1)

    assert teams.obstacles()["ambitious"][0] == "RoleRefused"
    assert teams.member_roles("ambitious") == MEMBER
    teams.remove("ambitious")
    teams.apply()


def test_other_role_is_given_only_while_the_owner_allows_it(teams):
    teams.create("role", name="delegation_reader")
    teams.declare("curious", groups=[entry("Member", "delegation_reader")])
    assert "allowedRoles" in teams.moorage("lint manifests", status=1, stderr=subprocess.STDOUT)
    teams.apply(status=1)
    assert teams.member_roles("curious") == MEMBER

    teams.allow_roles("delegation_reader")
    teams.apply()
    assert teams.member_roles("curious") == {*MEMBER, "delegation_reader"}

    teams.allow_roles()
    teams.apply(status=1)
    assert teams.member_roles("curious") == MEMBER
    teams.remove("curious")
    teams.apply()


def test_names_are_taken_as_mariadb_compares_them(teams):
    teams.declare("web", groups=[entry("manager")])
    teams.apply()
    domain = teams.find("domain", "corp")["id"]
    by_hand = [teams.create("project", name=name, domain_id=domain) for name in ("HPC", "Équipe", "Straße", "Shop")]

    for name in ("hpc", "equipe", "strase"):
        teams.declare(name)
    teams.declare("web", name="shop")
    reasons = {name: reason for name, (reason, _) in teams.obstacles().items()}
    assert reasons == dict.fromkeys(("hpc", "equipe", "strase"), "ProjectAlreadyExists") | {"web": "NameTaken"}

    teams.apply(status=1)
    assert (teams.member_roles("web"), teams.member_roles("Shop")) == (MEMBER, set()), "the demotion takes effect"

    teams.declare("web", name="WEB")
    for name in ("hpc", "equipe", "strase"):
        teams.declare(name, mode="Adopt")
    teams.apply()
    assert (teams.find("project", "hpc")["name"], teams.member_roles("HPC")) == ("HPC", MEMBER)
    assert teams.find("project", "web")["name"] == "WEB"

    for name in ("hpc", "equipe", "strase"):
        teams.remove(name)
    teams.apply()
    for id in by_hand:
        teams.cloud.admin("DELETE", f"/projects/{id}")


def test_removed_file_ends_access_and_a_restored_one_returns_it(teams):
    teams.declare("leaving")
    teams.apply()
    id = teams.find("project", "leaving")["id"]
    token = teams.member_login("leaving").token

    teams.remove("leaving")
    teams.apply()
    assert not teams.find("project", "leaving")["enabled"]
    assert teams.cloud.admin("GET", f"/role_assignments?scope.project.id={id}")["role_assignments"] == []
    assert teams.cloud.request("GET", "/auth/projects", headers={"X-Auth-Token": token}).status in (401, 404)

    teams.declare("leaving")
    teams.apply()
    assert (teams.find("project", "leaving")["id"], teams.member_roles("leaving")) == (id, MEMBER)


def test_project_that_a_restore_reopens_is_disabled_again(teams):
    teams.declare("restored")
    teams.apply()
    id = teams.find("project", "restored")["id"]
    robot = teams.create("user", name="robot", password="robot-password")
    teams.cloud.admin("PUT", f"/projects/{id}/users/{robot}/roles/{teams.find('role', 'member')['id']}")

    def robot_logs_in():
        return teams.cloud.login("robot", "robot-password", scope={"project": {"id": id}}).status == 201

    backup = teams.cloud.database.dump()
    teams.remove("restored")
    teams.apply()
    assert not robot_logs_in()

    teams.cloud.database.sql(backup)
    teams.cloud.flush_cache()
    assert (robot_logs_in(), teams.member_roles("restored")) == (True, MEMBER)

    teams.apply()
    assert (robot_logs_in(), teams.member_roles("restored")) == (False, set())
    teams.check_plan_is_empty()


def test_delete_waits_for_a_child_project(teams):
    teams.declare("course", deletionPolicy="Delete")
    teams.apply()
    parent = teams.find("project", "course")
    child = teams.create("project", name="exam", parent_id=parent["id"], domain_id=parent["domain_id"], enabled=False)

    teams.remove("course")
    assert "child projects (exam)" in teams.apply(status=1)
    assert teams.member_roles("course") == set()

    teams.cloud.admin("DELETE", f"/projects/{child}")
    teams.apply()
    assert teams.find("project", "course") is None


def test_import_has_an_empty_plan_and_its_removal_keeps_the_project(teams):
    domain = teams.find("domain", "corp")["id"]
    group = teams.find("group", GROUP, domain_id=domain)["id"]
    member = teams.find("role", "member")["id"]
    project = teams.create("project", name="Lab 1", domain_id=domain, description="Größe: 1")
    teams.create("project", name="lab-1", domain_id=domain, enabled=False)
    teams.create("project", name="service", domain_id="default")
    teams.cloud.admin("PUT", f"/projects/{project}/groups/{group}/roles/{member}")
    teams.cloud.admin("PUT", f"/OS-INHERIT/projects/{project}/groups/{group}/roles/{member}/inherited_to_projects")
    before = cloud_objects(teams.cloud)

    specs = teams.import_projects()

    assert specs.keys() == {"lab-1", "corp-lab-1"}
    assert (specs["corp-lab-1"]["groups"], specs["lab-1"]["enabled"]) == ([entry("member")], False)
    teams.moorage("lint manifests")
    teams.check_plan_is_empty()
    teams.apply()
    assert cloud_objects(teams.cloud) == before

    teams.remove("corp-lab-1")
    teams.apply()
    assert teams.cloud.admin("GET", f"/projects/{project}")["project"]["enabled"]
    assert teams.member_roles("Lab 1") == set()


def test_roles_of_a_removed_project_end_although_its_backend_is_released(tmp_path):
    with site(tmp_path) as teams:
        for name in ("together", "later"):
            teams.create("project", name=name, domain_id="default")
            teams.declare(name, mode="Adopt", domainName="Default")
        teams.edit("cloud.yaml", {"spec": {"onDelete": "Release"}})
        teams.apply()

        def roles(name):
            scope = {"project": {"name": name, "domain": {"id": "default"}}}
            return teams.cloud.roles_in(scope, teams.cloud.login("u0", "u0-password", "corp"))

        teams.write("cloud.yaml", teams.keystone_manifest())
        teams.remove("together")
        teams.apply(status=1)
        assert (roles("together"), roles("later")) == (set(), MEMBER)

        teams.remove("later")
        teams.apply()
        assert roles("later") == set()
