"""The roles that `--out` imports."""

import pytest
import yaml
from tests.fakes.keystone.permissive import DEFAULT, ROLES, error, rule
from tests.keystone.audit.imported import LDAP, specs
from tests.keystone.audit.running import fill_in_and_lint
from tests.keystone.project.harness import entry, manifest

pytestmark = pytest.mark.integration

LAB = {"name": "lab", "domainName": "Default"}
CORP = {"id": "corp-id", "name": "corp"}
LISTING = "GET /role_assignments"


def project(name="lab"):
    return {"project": {"id": name, "name": name, "domain": DEFAULT}}


def assignment(scope, role=ROLES["member"], **group):
    return {"group": {"id": "staff-id", "name": "staff", "domain": CORP} | group, "role": role, "scope": scope}


@pytest.fixture(params=["directory", "provider"], autouse=True)
def corp(request, fake):
    if request.param == "directory":
        fake.add_domain("corp", **LDAP, group_tree_dn="ou=groups,dc=example,dc=org")
    else:
        fake.add_provider("corp", rule("OIDC-sub"))


def assert_left_out(run, folder):
    assert "not imported: the groups' roles and roleOwnership" in run("--out", "out").stderr
    assert not specs(folder / "out")["corp"].keys() & {"groups", "roleOwnership"}


def test_role_that_a_projects_file_declares_is_left_to_it(fake, run, tmp_path):
    fake.assignments = [
        assignment(project()),
        assignment(project(), {"id": "reader-id", "name": "reader"}),
        assignment(project(), id="guests-id", name="guests"),
    ]
    reference = {"kind": "ExternalKeystone", "name": "keystone"}
    team = manifest(reference, "lab", domainName="Default", groups=[entry("staff"), entry("guests")])
    team["metadata"]["namespace"] = "openstack"
    (tmp_path / "out/teams").mkdir(parents=True)
    (tmp_path / "out/teams/lab.yaml").write_text(yaml.safe_dump(team))

    run("--out", "out")

    spec = specs(tmp_path / "out")["corp"]
    created = [] if spec["type"] == "LDAP" else [{"name": "guests"}]
    assert spec["groups"] == [*created, {"name": "staff", "roleAssignments": [{"role": "reader", "project": LAB}]}]


def test_every_kind_is_imported(fake, run, tmp_path):
    fake.assignments = [
        assignment(project()),
        assignment({"domain": CORP}),
        assignment({"domain": DEFAULT}),
        assignment({"domain": CORP, "OS-INHERIT:inherited_to": "projects"}),
        assignment({"system": {"all": True}}),
        assignment(project(), {"id": "own", "name": "member", "domain": DEFAULT}),
        assignment(project("foreign"), id="other", domain=DEFAULT),
        assignment(project("orphaned"), id="deleted", name="", domain={"id": "", "name": ""}),
    ]
    fake.add_users(1, "member")

    run("--out", "out")

    spec = specs(tmp_path / "out")["corp"]
    (group,) = spec["groups"]
    assert list(spec.items())[-1] == ("roleOwnership", "All")  # a file that is cut short loses it first
    assert group["roleAssignments"] == [{"role": "member", "domain": True}, {"role": "member", "project": LAB}]
    assert group["extraRoleAssignments"] == [
        {"role": "member", "domainName": "Default"},
        {"role": "member", "domainName": "corp", "inherited": True},
        {"role": "member", "roleDomain": "Default", "project": LAB},
        {"role": "member", "system": True},
    ]
    assert "- {role: member, system: true}\n" in (tmp_path / "out/corp.yaml").read_text()
    assert fill_in_and_lint(tmp_path / "out").returncode == 0


def test_group_that_is_not_found_prevents_ownership(fake, run, tmp_path):
    purged = assignment(project(), id="b" * 64, name="", domain={"id": "", "name": ""})
    fake.assignments = [assignment(project(), id="a" * 64), purged]

    assert "not imported: roleOwnership" in run("--out", "out").stderr
    assert specs(tmp_path / "out")["corp"].keys() & {"groups", "roleOwnership"} == {"groups"}


def test_long_list_continues_in_extra_assignments(fake, run, tmp_path):
    fake.assignments = [assignment(project(f"p{number}")) for number in range(264)]

    run("--out", "out")

    (group,) = specs(tmp_path / "out")["corp"]["groups"]
    assert (len(group["roleAssignments"]), len(group["extraRoleAssignments"])) == (256, 8)


@pytest.mark.parametrize(
    "responses",
    [[error(403), error(403)], [None, error(500)], [(200, {"role_assignments": [], "truncated": True})] * 2],
    ids=["refused", "no names", "truncated"],
)
def test_incomplete_listing_is_not_owned(fake, run, tmp_path, responses):
    remaining = iter(responses)
    fake.intercept = lambda request: request == LISTING and next(remaining, None)

    assert_left_out(run, tmp_path)


@pytest.mark.parametrize(
    "assignments",
    [
        [assignment(project(f"p{number}")) for number in range(3257)],
        [assignment(project(), name="n" * 129)],
        [assignment(project()), assignment(project("other"), id="namesake")],
    ],
    ids=["too many", "long name", "shared name"],
)
def test_roles_that_do_not_fit_are_not_owned(fake, run, tmp_path, assignments):
    fake.assignments = assignments

    assert_left_out(run, tmp_path)
