"""`keystone audit --out` and `keystone import-projects` together, on a Keystone whose directory is already in use."""

import pytest
import yaml
from tests.e2e.teams.site import OPTIONS, entry, site
from tests.real.cloud_in_use import GROUP, cloud_objects
from tests.real.directory import CORP_PASSWORD
from tests.real.existing_cloud import CLOUD

from moorage.keystone.types.backend import ADOPT_CONFIG

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]

MEMBER = {"member", "reader"}
COMMENT = "# Ask the platform team before you edit this file.\n"


@pytest.fixture
def teams(tmp_path):
    """The group has the role member on `web` and on `shop`, and the folder is empty."""
    with site(tmp_path) as running:
        domain = running.attach_by_hand()
        group = running.find("group", GROUP, domain_id=domain)["id"]
        role = f"groups/{group}/roles/{running.find('role', 'member')['id']}"
        for name in ("web", "shop"):
            running.cloud.admin("PUT", f"/projects/{running.create('project', name=name, domain_id=domain)}/{role}")
        yield running


def audit(teams):
    """Also fill in what the audit cannot read, and comment the backend's file."""
    teams.show(f"keystone audit --os-cloud {CLOUD} --out manifests --keystone cloud", status=None)
    (teams.folder / "manifests/cloud.secrets.yaml").unlink()
    teams.edit("corp.secrets.yaml", {"stringData": {"password": CORP_PASSWORD}})
    teams.edit("corp.yaml", {"metadata": {"annotations": {ADOPT_CONFIG: "true"}}})

    backend = teams.folder / "manifests/corp.yaml"
    backend.write_text(COMMENT + backend.read_text())


def assignments(teams):
    listed = teams.cloud.admin("GET", "/role_assignments")["role_assignments"]
    return sorted(item["links"]["assignment"] for item in listed)


def check_group_can_be_removed(teams):
    assert "also declared" not in teams.show("lint manifests")
    teams.edit("project-web.yaml", {"spec": {"groups": []}})
    teams.apply()

    assert (teams.member_roles("web"), teams.member_roles("shop")) == (set(), MEMBER)


def test_import_after_the_audit_and_the_audit_after_the_import(teams):
    before = assignments(teams)
    audit(teams)
    assert teams.import_projects()["web"]["groups"] == [entry("member")]
    moved = yaml.safe_load((teams.folder / "manifests/corp.yaml").read_text())

    for file in teams.folder.glob("manifests/c*.yaml"):
        file.unlink()
    audit(teams)
    assert yaml.safe_load((teams.folder / "manifests/corp.yaml").read_text()) == moved

    assert " role " not in teams.apply()
    assert (assignments(teams), teams.member_roles("web")) == (before, MEMBER)
    check_group_can_be_removed(teams)


def test_import_after_the_backend_was_applied(teams):
    audit(teams)
    teams.apply()
    before = cloud_objects(teams.cloud)

    teams.import_projects()

    assert (teams.folder / "manifests/corp.yaml").read_text().startswith(COMMENT)
    assert "WARNINGS" not in teams.show(f"plan {OPTIONS}")
    teams.apply()
    assert (cloud_objects(teams.cloud), teams.member_roles("web")) == (before, MEMBER)
    check_group_can_be_removed(teams)
