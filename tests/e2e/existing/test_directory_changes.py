"""What `plan` and `apply --state` report when the directory does not match the settings in effect."""

import pytest
from ldap3 import MODIFY_REPLACE
from tests.e2e.access.sites import State30
from tests.e2e.access.sources import OpenLDAP
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp
from tests.real.existing_cloud import CLOUD

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(600)]
OPTIONS = f"-f new --os-cloud {CLOUD} --state state.json"


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    with State30.open(tmp_path_factory.mktemp("cloud")) as site:
        yield site


@pytest.fixture
def directory(tmp_path):
    with corp(tmp_path / "directory", users=0, more_ldif=OpenLDAP.ldif) as running:
        yield running


@pytest.fixture
def site(cloud, directory, tmp_path):
    """Each test has its own state and domain."""
    site = State30(tmp_path, cloud.cloud)
    site.source = OpenLDAP(site, directory, directory.url, CORP_READER, CORP_PASSWORD)
    site.source.name = tmp_path.name.replace("_", "-")
    return site


def run(site, command, *replacements, status=0):
    manifest = OpenLDAP.manifest.replace("name: corp", f"name: {site.source.name}")
    for old, new in replacements:
        manifest = manifest.replace(old, new)
    site.write("new", manifest)

    done = site.run(f"{command} {OPTIONS}")
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def test_renamed_unit_changes_no_role(site, directory):
    run(site, "apply --yes")
    with directory.connection() as admin:
        admin.modify_dn(f"ou=groups,{CORP}", "ou=teams")
    site.access()
    renamed = ("ou=groups", "ou=teams")

    assert "role member" not in run(site, "plan", renamed, status=4)
    assert "The new plan:" not in run(site, "apply --yes", renamed)
    assert ("developer", "member") in site.access()


def test_password_that_the_server_already_has_blocks_nothing(site, directory):
    run(site, "apply --yes")
    with directory.connection() as admin:
        admin.modify(CORP_READER, {"userPassword": [(MODIFY_REPLACE, ["rotated"])]})
    directory.stop()  # Keystone's pooled connections are still bound
    directory.start()
    site.source.secrets["bind"]["password"] = "rotated"

    plan = run(site, "plan", status=4)
    assert "BLOCKED" not in plan
    assert "role member" not in plan
    assert "The new plan:" not in run(site, "apply --yes")


def test_groups_without_a_visible_member(site):
    by_id = ("    query_scope: sub\n", '    query_scope: sub\n    group_members_are_ids: "true"\n')

    assert "health Unknown (NoGroupMembers)" in run(site, "apply --yes", by_id)
    explained = run(site, "keystone explain-login developer", by_id, status=1)
    assert "group_members_are_ids" in explained
    assert "Add the user" not in explained

    by_dn = (by_id[0], by_id[1].replace("true", "false"))
    assert "health Working" in run(site, "apply --yes", by_dn)


def test_new_backend_waits_for_its_first_user(site):
    assert "the settings were not sent" in run(site, "apply --yes", ("ou=people", "ou=empty"), status=1)
    assert "health Working" in run(site, "apply --yes")


def test_advice_for_a_removal_that_waits(site):
    run(site, "apply --yes")
    only_contractors = ("(|(employeeType=staff)(employeeType=contractor))", "(employeeType=contractor)")

    last = run(site, "apply --yes", only_contractors, status=1).splitlines()[-1]
    assert "access remains, because the removal in spec.ldap.users.filter" in last
    assert ("developer", "member") in site.access()

    groups = OpenLDAP.manifest[OpenLDAP.manifest.index("\n  groups:\n") :]
    run(site, "apply --yes", only_contractors, (groups, "\n  groups: []\n"))
    assert {person for person, _ in site.access()} == {"contractor"}
