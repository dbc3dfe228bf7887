"""Directories in both kolla-ansible layouts, and the steps that remain."""

import pytest
import yaml
from tests.cli.runner import run_moorage
from tests.export.deployments import install_in_kolla, write
from tests.export.kolla_folder import DOMAIN, DOMAIN_FILE, VAULT, kolla_folder
from tests.export.manifests import cloud, export, ldap, nfs, oidc, read_options

from moorage.app.export.current.read import read_any_tool
from moorage.app.export.run import export_files
from moorage.app.plan import other_writers
from moorage.app.plan.resources import Resources, created
from moorage.keystone.service.config.conf import DEFAULT_METHODS

OWN_FILE = "config/keystone/domains/keystone.planetexpress.conf"


@pytest.fixture
def kolla(tmp_path):
    return kolla_folder(tmp_path, {"globals.yml": {"enable_openstack_core": False}})


@pytest.fixture
def imported(kolla):
    words = ["keystone", "import", "--current", "kolla", "--external", "--keystone", "cloud", "--out", "-"]
    return list(yaml.safe_load_all(run_moorage(words, kolla.parent).stdout))


def native(kolla, documents, *accepted):
    write(kolla.parent, {"cloud.yaml": yaml.safe_dump_all([cloud(deployedBy="kolla-ansible"), *documents])})
    return export_files([str(kolla.parent / "cloud.yaml")], kolla, "kolla-native", (), accepted=accepted)


def steps(result):
    return "\n".join(step.instruction for step in result.steps)


def test_imported_domain_is_left_alone(kolla, imported):
    result = native(kolla, imported)

    assert result.written
    assert [*result.files, *result.notes, *result.conflicts] == []
    assert "corp" not in steps(result)
    assert (kolla / DOMAIN_FILE).read_text() == DOMAIN


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_templated_password_is_no_conflict(kolla, imported, is_encrypted):
    write(kolla, {"passwords.yml": VAULT} if is_encrypted else {})
    result = export(kolla.parent, [cloud(), *imported], "kolla-ansible", "--current", "kolla")

    assert b"password = {{ corp_password }}\n" in result.files[f"secrets/{DOMAIN_FILE}"]
    assert ("not checked" in result.process.stderr) == ("not checked" in result.process.stdout) == is_encrypted


def test_another_custom_config_folder_is_a_conflict(kolla):
    write(kolla, {"globals.yml": {"node_custom_config": "{{ node_config }}/own"}})
    assert [item.reason for item in native(kolla, ldap()).conflicts] == ["DomainsIgnored"]


def test_plain_password_gets_a_note(kolla):
    assert "passwords.yml" in native(kolla, ldap()).notes[0].message


def test_outdated_secret_does_not_replace_a_variable(kolla):
    native(kolla, ldap(password="bind-secret"))
    write(kolla, {"passwords.yml": {"corp_password": "rotated"}})

    assert "differs from the bind Secret" in steps(native(kolla, ldap(password="bind-secret")))
    assert "password = {{ corp_password }}\n" in (kolla / OWN_FILE).read_text()


def test_own_file_conflicts_only_over_user_ids(kolla):
    documents = ldap()
    users = documents[0]["spec"]["ldap"]["users"]
    native(kolla, documents)

    users["filter"] = "(ou=crew)"
    assert native(kolla, documents).written
    users["idAttribute"] = "mail"
    assert [item.reason for item in native(kolla, documents).conflicts] == ["UserIDsChanged"]


def test_removed_domain_finds_no_users(kolla):
    native(kolla, ldap())
    assert not native(kolla, []).written

    native(kolla, [], "BackendRemoved")
    later = native(kolla, [])

    options = read_options(kolla.parent, (kolla / OWN_FILE).read_text(), "ldap", "user_filter", "url")
    assert options == {"user_filter": "(!(objectClass=*))", "url": "ldap://127.0.0.1:389"}
    assert "rm -f /etc/kolla/keystone/domains/keystone.planetexpress.conf" in steps(later)


def test_deleted_file_still_has_a_copy_on_the_hosts(kolla):
    native(kolla, ldap())
    (kolla / OWN_FILE).unlink()
    assert "rm -f /etc/kolla/keystone/domains/keystone.planetexpress.conf" in steps(native(kolla, []))


@pytest.mark.parametrize(
    ("layout", "mode", "rest", "expected"),
    [
        ("kolla-ansible", "Files", [], "/etc/kolla/keystone/domains/keystone.planetexpress.conf && systemctl restart"),
        ("openstack-ansible", "Files", nfs(), "/etc/keystone/domains/keystone.planetexpress.conf"),
        ("openstack-helm", "API", nfs(), "DELETE /v3/domains/ID/config"),
    ],
)
def test_second_export_names_what_the_tool_leaves(tmp_path, layout, mode, rest, expected):
    assert export(tmp_path, [cloud(domainConfig=mode), *ldap(password="plain")], layout).files
    process = export(tmp_path, [cloud(domainConfig=mode), *rest], layout).process
    assert expected in process.stdout + process.stderr


def test_installed_export_lists_only_the_remaining_steps(kolla):
    write(kolla, {"globals.d/own.yml": {"keystone_trusted_dashboards": ["https://127.0.0.1/auth/websso/"]}})
    arguments = (kolla.parent, [cloud(authMethods=list(DEFAULT_METHODS)), *oidc()], "kolla-ansible", "--current=kolla")
    install_in_kolla(export(*arguments), kolla)

    register, reconfigure, restart, apply = export(*arguments).report["steps"]

    assert register.startswith("Register")
    assert reconfigure.endswith("--tags keystone`.")
    assert "restart keystone_httpd" in restart
    assert apply.startswith("Apply")


def test_removed_import_is_named_until_its_file_is_gone(kolla):
    resources = Resources(created(cloud(deployedBy="kolla-ansible")), [], [], set(), False, [])
    copy = "/etc/kolla/keystone/domains/keystone.corp.conf"
    assert copy in str(native(kolla, ldap()).notes)
    assert copy in str(list(other_writers.warnings(resources, read_any_tool([kolla]))))

    (kolla / DOMAIN_FILE).unlink()
    assert copy not in str(native(kolla, ldap()).notes)


def test_kept_template_asks_for_its_variable(kolla, imported):
    write(kolla, {"passwords.yml": VAULT})
    assert "variable" in steps(native(kolla, imported))
