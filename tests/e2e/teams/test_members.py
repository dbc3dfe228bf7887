"""Single users, local groups, end dates, drift and trees on real clouds. Only logins judge."""

import json
from datetime import timedelta
from itertools import pairwise

import pytest
import yaml
from tests.docs.newcomer import Newcomer
from tests.e2e.teams.site import OTHER_GROUP, Site, entry, manifest, site
from tests.keystone.project.harness import local_group, user
from tests.real.cloud_in_use import cloud_in_use
from tests.real.existing_cloud import CLOUD
from tests.waiting import until

from moorage.core.reclaim import RECLAIM
from moorage.core.timestamps import format_timestamp, utc_now
from moorage.keystone.roles.expiry import written_time

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]

MEMBER = {"member", "reader"}


def in_seconds(seconds):
    return format_timestamp(utc_now() + timedelta(seconds=seconds))


def add_user(teams, name):
    return teams.create("user", name=name, password=f"{name}-password", domain_id="default")


def assign(teams, kind, id, role, project, method="PUT"):
    role_id, project_id = teams.find("role", role)["id"], teams.find("project", project)["id"]
    teams.cloud.admin(method, f"/projects/{project_id}/{kind}s/{id}/roles/{role_id}")


def roles(teams, name, project, domain="Default"):
    login = teams.cloud.login(name, f"{name}-password", domain)
    return teams.cloud.roles_in({"project": {"id": teams.find("project", project)["id"]}}, login)


def declare(teams, name, /, **spec):
    teams.declare(name, **{"domainName": "Default", "groups": []} | spec)


@pytest.fixture(scope="module", params=[30, 25])
def in_use(request, tmp_path_factory):
    """A cloud with a directory and a provider, of which the folder declares neither."""
    folder = tmp_path_factory.mktemp("members")
    with cloud_in_use(folder, release=request.param) as running:
        (folder / "manifests").mkdir()
        teams = Site(folder, running.cloud)
        spec = {"authURL": running.cloud.url, "adminCredential": {"passwordSecretRef": {"name": "unused"}}}
        teams.write("cloud.yaml", manifest("ExternalKeystone", "cloud", spec=spec))
        yield teams, running


@pytest.fixture
def teams(in_use):
    return in_use[0]


def test_import_declares_everyone_and_its_removal_ends_their_access(teams):
    lab = teams.create("project", name="lab", domain_id="default", tags=["gpu"])
    group = teams.create("group", name="lab-members", domain_id="default")
    teams.cloud.admin("PUT", f"/groups/{group}/users/{add_user(teams, 'ada')}")
    assign(teams, "group", group, "member", "lab")
    assign(teams, "user", add_user(teams, "ci"), "member", "lab")

    specs = teams.import_projects()
    assert (specs["lab"]["groups"], specs["lab"]["users"]) == ([local_group("lab-members")], [user("ci")])
    assert user("u0", domain="corp") in specs["research"]["users"]
    teams.check_plan_is_empty()
    teams.apply()

    for project in (lab, "research"):
        rows = teams.moorage(f"keystone review --os-cloud {CLOUD} -f manifests --project {project} -o csv")
        assert ("manifests/project-" in rows, "undeclared" in rows) == (True, False)

    teams.remove("lab")
    teams.remove("research")
    teams.apply()
    assert roles(teams, "ada", "lab") == roles(teams, "ci", "lab") == set()


def test_users_of_each_source_and_an_offboarding(in_use):
    teams, running = in_use
    add_user(teams, "leaver")
    guests = [user(f"{name}@example.org", domain="acme") for name in ("alice", "erin")]
    members = [user("leaver"), user("u1", domain="corp"), *guests]
    declare(teams, "mixed", users=members)
    teams.apply(status=1)
    assert teams.obstacles()["mixed"][0] == "UserNotFound"

    running.federated_login("erin")
    teams.apply()
    scope = {"project": {"id": teams.find("project", "mixed")["id"]}}
    assert roles(teams, "leaver", "mixed") == roles(teams, "u1", "mixed", "corp") == MEMBER
    assert all(teams.cloud.roles_in(scope, running.federated_login(name)) == MEMBER for name in ("alice", "erin"))

    teams.show(f"keystone offboard u1 --domain corp --os-cloud {CLOUD} --yes", status=None)
    teams.apply(status=1)
    reason, message = teams.obstacles()["mixed"]
    assert (reason, "spec.users[1]" in message, roles(teams, "u1", "mixed", "corp")) == ("RoleWithheld", True, set())

    teams.show("force-rollout KeystoneProject/mixed --state state.json")
    teams.apply()
    assert roles(teams, "u1", "mixed", "corp") == MEMBER


def test_hand_made_admin_fails_the_plan_and_all_revokes_it(teams):
    declare(teams, "web")
    teams.apply()
    intruder = add_user(teams, "intruder")

    assign(teams, "user", intruder, "admin", "web")
    reason, message = teams.obstacles()["web"]
    assert (reason, "'intruder'" in message) == ("UndeclaredRole", True)

    Newcomer(teams.folder).run(
        f"OS_CLIENT_CONFIG_FILE={teams.cloud.clouds_yaml} OS_CLOUD={CLOUD} {message.split('`')[1]}"
    )
    assert roles(teams, "intruder", "web") == set()

    declare(teams, "web", roleOwnership="All")
    teams.apply()
    assign(teams, "user", intruder, "admin", "web")
    teams.apply()
    assert roles(teams, "intruder", "web") == set()


def test_tree_and_tags(teams):
    department = teams.create("project", name="science", domain_id="default")
    inherited = f"users/{add_user(teams, 'dean')}/roles/{teams.find('role', 'reader')['id']}/inherited_to_projects"
    teams.cloud.admin("PUT", f"/OS-INHERIT/projects/{department}/{inherited}")

    names = ["science", "level-2", "level-3", "level-4", "level-5", "level-6"]
    keystone = teams.keystone_manifest()
    keystone["spec"]["projects"] = {"allowedParents": [{"name": name, "domainName": "Default"} for name in names]}
    teams.write("cloud.yaml", keystone)
    for parent, name in pairwise(names):
        declare(teams, name, parent=parent, tags=["GPU"])

    teams.apply(status=1)
    assert {name: reason for name, (reason, _) in teams.obstacles().items()} == {"level-6": "ParentRefused"}
    assert roles(teams, "dean", "level-5") == {"reader"}
    deepest = teams.find("project", "level-5")["id"]
    too_deep = {"project": {"name": "level-6", "domain_id": "default", "parent_id": deepest}}
    assert teams.cloud.admin_request("POST", "/projects", too_deep).status == 403

    teams.remove("level-6")
    teams.cloud.admin("PUT", f"/projects/{deepest}/tags/by-hand")
    for declared, expected in ((["gpu", "new"], {"GPU", "new"}), ([], set())):
        declare(teams, "level-5", parent="level-4", tags=declared)
        teams.apply()
        tags = {tag for tag in teams.find("project", "level-5")["tags"] if not tag.startswith("moorage:")}
        assert tags == {"by-hand", *expected}

    for name in names[1:-1]:
        teams.remove(name)
    teams.apply()
    assert roles(teams, "dean", "level-2") == set()

    for parent, name in pairwise(names[:-1]):
        declare(teams, name, parent=parent)
    teams.apply()
    assert roles(teams, "dean", "level-5") == {"reader"}


def test_lost_state_undoes_no_offboarding_and_no_expiry(teams):
    leaver, _, _ = (add_user(teams, name) for name in ("gone", "stays", "temporary"))
    declare(teams, "lost", users=[user("gone"), user("stays"), user("temporary", expiresAt=in_seconds(-1))])
    teams.apply()
    assign(teams, "user", leaver, "member", "lost", "DELETE")

    keystone = teams.keystone_manifest()
    keystone["metadata"]["annotations"] = {RECLAIM: json.loads((teams.folder / "state.json").read_text())["id"]}
    teams.write("cloud.yaml", keystone)
    (teams.folder / "state.json").unlink()
    teams.apply(status=1)

    assert teams.obstacles()["lost"][0] == "RoleWithheld"
    assert [roles(teams, name, "lost") for name in ("gone", "stays", "temporary")] == [set(), MEMBER, set()]


@pytest.fixture(params=[30, 25])
def with_backend(request, tmp_path):
    with site(tmp_path, request.param) as running:
        yield running


def test_name_that_returns_to_the_directory_gets_nothing(with_backend):
    teams = with_backend
    teams.declare("optics", groups=[], users=[user("u2", domain="corp")])
    teams.apply()
    assert roles(teams, "u2", "optics", "corp") == MEMBER

    for search, reason in (("(!(uid=u2))", "UserNotFound"), ("(uid=*)", "RoleWithheld")):
        teams.edit("cloud.yaml", {"spec": {"ldap": {"users": {"filter": search}}}})
        teams.apply(status=None)
        teams.cloud.restart()
        teams.cloud.flush_cache()
        teams.apply(status=1)
        assert teams.obstacles()["optics"][0] == reason

    assert roles(teams, "u2", "optics", "corp") == set()


async def test_operator_ends_roles_on_time_after_a_restart(with_backend):
    teams = with_backend
    keystone, secret, backend = yaml.safe_load_all((teams.folder / "manifests/cloud.yaml").read_text())
    keystone["spec"]["adminCredential"] = {"passwordSecretRef": {"name": "admin"}}
    admin = manifest("Secret", "admin", stringData={"password": teams.cloud.password})
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "openstack"}}
    add_user(teams, "contractor")
    start = "up --detach --data data --allow-private-networks 127.0.0.1/32"

    def access():
        on_system = teams.cloud.roles_in({"system": {"all": True}}, teams.cloud.login("u1", "u1-password", "corp"))
        return [roles(teams, "contractor", "optics"), roles(teams, "u0", "optics", "corp"), on_system]

    before = len(teams.cloud.admin("GET", "/role_assignments")["role_assignments"])
    teams.moorage(start)
    try:
        at = in_seconds(50)
        on_call = {"name": OTHER_GROUP, "extraRoleAssignments": [{"role": "admin", "system": True, "expiresAt": at}]}
        backend["spec"]["groups"] = [on_call]
        teams.write("cloud.yaml", namespace, admin, secret, keystone, backend)
        teams.declare("optics", groups=[entry("member") | {"expiresAt": at}], users=[user("contractor", expiresAt=at)])
        teams.moorage("apply --wait -f manifests")
        assert at in teams.moorage("status -n openstack -o json")

        teams.moorage("down --data data")
        teams.moorage(start)
        assert all(access())

        await until(
            lambda: len(teams.cloud.admin("GET", "/role_assignments")["role_assignments"]) <= before, seconds=90
        )
        assert timedelta() <= utc_now() - written_time(at) < timedelta(seconds=5)
        assert not any(access())
    finally:
        teams.moorage("down --data data")
