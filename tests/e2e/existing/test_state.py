"""`apply --state` on a cloud that stores its LDAP settings, and the handover to an operator and back."""

import re

import pytest
from demos.cloud_in_use import CloudCommands, users_logging_in
from tests.real.cloud_in_use import GROUP, GROUP_LDIF, SCOPE, USER_FILTER, cloud_in_use, cloud_objects
from tests.real.directory import CORP, CORP_PASSWORD, corp
from tests.real.existing_cloud import CLOUD

from moorage.app.state.file import read_state
from moorage.core.reclaim import RECLAIM
from moorage.keystone.types.backend import ADOPT_CONFIG

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]
OPTIONS = f"-f manifests --os-cloud {CLOUD} --state state.json --yes"


@pytest.fixture(scope="module", params=[30, 25])
def in_use(request, tmp_path_factory):
    with cloud_in_use(tmp_path_factory.mktemp("state"), release=request.param) as running:
        yield running


def imported(in_use, folder):
    commands = CloudCommands(folder, in_use.cloud)
    commands.moorage(f"keystone audit --os-cloud {CLOUD} --out manifests --keystone cloud", status=None)
    for unwanted in folder.glob("manifests/acme*"):
        unwanted.unlink()
    commands.edit("corp.secrets.yaml", {"stringData": {"password": CORP_PASSWORD}})
    commands.edit("corp.yaml", {"metadata": {"annotations": {ADOPT_CONFIG: "true"}}})
    return commands


@pytest.fixture
def site(in_use, tmp_path):
    """The directory is adopted. Each test ends with its release."""
    before = cloud_objects(in_use.cloud)
    commands = imported(in_use, tmp_path)

    with users_logging_in(in_use):
        commands.moorage(f"apply {OPTIONS}")
        yield commands
        commands.moorage(f"delete {OPTIONS}")

    assert cloud_objects(in_use.cloud) == before


def test_edit_is_tried_and_restored(site):
    site.edit_users(filter=f"(&{USER_FILTER}(!(uid=u1)))")
    site.moorage(f"apply {OPTIONS}")
    assert not site.can_log_in("u1")

    site.edit("corp.yaml", {"spec": {"ldap": {"url": "ldap://127.0.0.1:1"}, "onDelete": "Restore"}})
    assert "ChangeHeldBack" in site.show(f"apply {OPTIONS}", status=1)


def test_role_beside_a_moved_directory_gets_its_own_plan(in_use, tmp_path):
    site = imported(in_use, tmp_path)
    site.moorage(f"apply {OPTIONS}")

    with corp(tmp_path / "old", more_ldif=GROUP_LDIF) as old:
        ldap = {"url": old.url, "groups": {"treeDN": f"ou=groups,{CORP}", "nameAttribute": "cn"}}
        site.edit("corp.yaml", {"spec": {"ldap": ldap, "onDelete": "Restore"}})
        assert "The new plan:" not in site.show(f"apply {OPTIONS}")

    with corp(tmp_path / "new", more_ldif=GROUP_LDIF) as new:
        admin = {"role": "admin", "project": {"name": "research", "domainName": "Default"}}
        groups = [{"name": GROUP, "roleAssignments": [admin]}]
        site.edit("corp.yaml", {"spec": {"ldap": {"url": new.url}, "groups": groups}})
        _, second = site.show(f"apply {OPTIONS}").split("The new plan:")

        assert f"create role admin of group {GROUP} on project research in domain Default" in second
        token = site.cloud.login("u0", "u0-password", "corp", SCOPE).body["token"]
        assert "admin" in {role["name"] for role in token["roles"]}
        assert "The new plan:" not in site.show(f"delete {OPTIONS}")


def test_handover_in_both_directions(site):
    state = site.folder / "state.json"
    uid = read_state(state).backends[0]["metadata"]["uid"]
    site.edit("corp.yaml", {"metadata": {"annotations": {RECLAIM: uid}}})
    site.edit("cloud.secrets.yaml", {"stringData": {"password": site.cloud.password}})

    site.moorage("up --detach --data data --allow-private-networks 127.0.0.1/32")
    try:
        site.moorage("apply -f manifests")
        site.moorage("wait -f manifests --timeout 2m")
        assert "OwnedByAnotherBackend" in site.show(f"apply {OPTIONS}", status=1)

        state.unlink()
        (record,) = site.cloud.admin("GET", "/services?type=moorage-state")["services"]
        site.cloud.admin("DELETE", f"/services/{record['id']}")
        refusal = site.show(f"apply {OPTIONS}", status=1)
    finally:
        site.moorage("down --data data")

    site.edit("corp.yaml", {"metadata": {"annotations": {RECLAIM: re.search(rf"{RECLAIM}=([\w-]+)", refusal)[1]}}})
    site.moorage(f"apply {OPTIONS}")
