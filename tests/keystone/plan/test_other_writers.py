"""A plan names the objects that a deployment tool writes too."""

import pytest
from tests.export.deployments import write
from tests.export.kolla_folder import DOMAIN, DOMAIN_FILE, GLOBALS, OVERRIDE, PROVIDER, kolla_folder
from tests.export.manifests import cloud, ldap, oidc

from moorage.app.export.current.read import read_any_tool
from moorage.app.plan.installed_files import with_installed_files
from moorage.app.plan.resources import Resources, created, terminating

ACME = oidc(identityProviderName="acme")[0]
EXPORTED = {
    "globals.d/moorage-keystone.yml": {
        "moorage_identity_providers": [PROVIDER | {"attribute_mapping": "new"}],
        **OVERRIDE,
    }
}


def warnings(current, backend, **spec):
    resources = Resources(created(cloud(**spec)), [created(backend)], [], set(), False, [])
    return with_installed_files(resources, read_any_tool([current])).warnings


@pytest.mark.parametrize(
    ("changes", "deployed_by", "expected"),
    [
        ({}, None, ["spec.deployedBy"]),
        ({}, "kolla-ansible", []),
        (EXPORTED, "kolla-ansible", ["globals.yml: keystone_identity_providers is overridden"]),
        (EXPORTED | {"globals.d/own.yml": GLOBALS}, "kolla-ansible", ["export has no effect"]),
        (EXPORTED | {"globals.yml": ""}, "kolla-ansible", []),
        (EXPORTED | {"globals.yml": ""}, None, ["spec.deployedBy"]),
    ],
)
def test_kolla_provider(tmp_path, changes, deployed_by, expected):
    folder = kolla_folder(tmp_path, changes)
    (folder / DOMAIN_FILE).unlink()

    found = warnings(folder, ACME, deployedBy=deployed_by)
    assert all(text in warning for text, warning in zip(expected, found, strict=True))


def test_kolla_keeps_a_deleted_directory(tmp_path):
    [warning] = warnings(kolla_folder(tmp_path), terminating(created(ldap()[0])))
    assert "/etc/kolla/keystone/domains/keystone.planetexpress.conf" in warning


def test_openstack_ansible_provider_and_role(tmp_path):
    grant = {"domain": ACME["spec"]["domain"]["name"], "group": "staff", "project": "demo"}
    providers = [{"name": "other"}, {"name": "acme", "federated_identities": [grant]}]
    write(tmp_path, {"user_variables.yml": {"keystone_sp": {"trusted_idp_list": providers}}})

    provider, role = warnings(tmp_path, ACME | {"spec": ACME["spec"] | {"groups": [{"name": "staff"}]}})

    assert "trusted_idp_list[1] also declares this provider" in provider
    assert "a role of the group staff" in role


@pytest.mark.parametrize(
    "current",
    [{"user_variables.yml": {"keystone_sp": "{{ own }}"}}, {"globals.yml": "", DOMAIN_FILE: DOMAIN}],
)
def test_unresolved_value_is_not_checked(tmp_path, current):
    write(tmp_path, current)
    resources = Resources(created(cloud()), [created(ACME)], [], set(), False, [])
    assert with_installed_files(resources, read_any_tool([tmp_path])).unread


def test_helm_domain(tmp_path):
    write(tmp_path, {"values.yaml": {"conf": {"ks_domains": {"planetexpress": {"ldap": {}}}}}})
    [warning] = warnings(tmp_path / "values.yaml", ldap()[0], domainConfig="API")
    assert "conf.ks_domains.planetexpress" in warning
