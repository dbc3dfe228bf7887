"""`moorage export --current`: conflicts with a deployment, merging into it, and files that cannot be read."""

import base64
import re

import pytest
import yaml
from tests.export.deployments import export_into, install_in_kolla, write
from tests.export.manifests import (
    LAYOUTS,
    METHODS,
    ceph_key,
    cloud,
    everything,
    export,
    helm_mounts,
    ldap,
    nfs,
    oidc,
    rbd,
    saml,
    secret,
)
from tests.keystone.external.federated import ISSUER

from moorage.app.export.current.files import MAX_CHARACTERS
from moorage.app.export.reasons import Reason
from moorage.keystone.service.config.conf import DEFAULT_METHODS

KOLLA = "kolla-ansible"
OSA = "openstack-ansible"
HELM = "openstack-helm"
STOCK = cloud(authMethods=list(DEFAULT_METHODS))
LDAP = [STOCK, *ldap()]
OIDC = [STOCK, *oidc()]
PASSWORD = "their-password"
SITE = f"<VirtualHost *:5000>\n  OIDCClientSecret {PASSWORD}\n</VirtualHost>\n"
DOMAIN = f"[ldap]\npassword = {PASSWORD}\nuser_filter = (ou=staff)\n"
KEYRING = f"[client.cinder]\n\tkey = {ceph_key(b'o')}\n"
PROVIDERS = {"keystone_identity_providers": [{"name": "own", "protocol": "openid"}]}
KOLLA_FEDERATED = cloud(authMethods=["password", "token", "openid", "application_credential"])


def storage_host(name, driver):
    backends = {"limit_container_types": "cinder_volume", name: {"volume_driver": driver}}
    return {"storage_hosts": {"one": {"container_vars": {"cinder_backends": backends}}}}


def helm_mount(pod, path):
    return {"pod": {"mounts": {pod: {pod: {"volumeMounts": [{"name": "own", "mountPath": path}]}}}}}


def control_plane(service, **template):
    return {"kind": "OpenStackControlPlane", "spec": {service: {"template": template}}}


def ceph_mount(**fields):
    extra = {"mounts": [{"name": "ceph", "mountPath": "/etc/ceph/"}], **fields}
    return {"kind": "OpenStackControlPlane", "spec": {"extraMounts": [{"extraVol": [extra]}]}}


def adopting(documents):
    documents[0]["spec"]["domain"]["mode"] = "Adopt"
    return [STOCK, *documents]


def own_oidc(more):
    return f"""\
OIDCProviderIssuer {ISSUER}
OIDCClaimPrefix OIDC-
OIDCClaimDelimiter ;
OIDCScope "openid email profile"
{more}"""


UUID = "11111111-1111-1111-1111-111111111111"
OTHER_USER = f"[own]\nvolume_driver = x.RBDDriver\nrbd_user = own\nrbd_secret_uuid = {UUID}"
CONFLICTS = {
    "OIDCSettingChanged": [("plain", OIDC, "site.conf", own_oidc(f"OIDCClientSecret {PASSWORD}"))],
    "LoginRestrictionDropped": [(HELM, OIDC, "own.yaml", {"conf": {"wsgi_keystone": own_oidc("Require claim a:b")}})],
    "RemoteIDNotPassed": [
        ("plain", adopting(saml()), "keystone.conf", "[federation]\nremote_id_attribute = MELLON_issuer\n"),
        (KOLLA, adopting(oidc()), "globals.yml", {"keystone_remote_id_attribute_oidc": "HTTP_OIDC_CLAIM_ISS"}),
        (HELM, adopting(oidc()), "values.yaml", {"conf": {"keystone": {"openid": {"remote_id_attribute": "ISS"}}}}),
    ],
    "OIDCReplaced": [
        ("plain", OIDC, "sites-enabled/keystone.conf", SITE),
        (KOLLA, [KOLLA_FEDERATED, *oidc()], "globals.d/sso.yml", PROVIDERS),
        (KOLLA, OIDC, "config/keystone/httpd-keystone.conf", SITE),
        (OSA, [cloud(), *oidc()], "user_variables.yml", {"keystone_sp": {"apache_mod": "mod_auth_openidc"}}),
        (HELM, OIDC, "values.yaml", {"conf": {"wsgi_keystone": SITE}}),
        ("rhoso", OIDC, "secrets.yaml", {"kind": "List", "items": [secret("own", **{"federation.conf": SITE})]}),
    ],
    "LoginPathReplaced": [
        ("plain", [STOCK, *saml()], "site.conf", "<Location /v3/x/identity_providers/corp/protocols/mapped/auth>"),
    ],
    "CallbackReplaced": [("plain", OIDC, "keystone.conf", "[federation]\nsso_callback_template = /own.html")],
    "AuthMethodsChanged": [
        ("plain", OIDC, "keystone.conf", "[auth]\nmethods = password,totp"),
        (KOLLA, [cloud(), *saml()], "globals.yml", PROVIDERS),
        (OSA, [cloud(), *oidc()], "user_variables.yml", {"keystone_sp": {"apache_mod": "shibboleth"}}),
        (HELM, OIDC, "values.yaml", {"conf": {"keystone": {"auth": {"methods": ["token", "password"]}}}}),
        ("rhoso", OIDC, "plane.yaml", control_plane("keystone", customServiceConfig="[auth]\nmethods = totp")),
    ],
    "DomainReplaced": [
        ("plain", LDAP, "domains/keystone.planetexpress.conf", DOMAIN),
        (KOLLA, LDAP, "config/keystone/domains/keystone.PlanetExpress.conf", "{% if x %}\n" + DOMAIN + "{% endif %}"),
        (OSA, LDAP, "user_secrets.yml", "keystone_ldap: {planetexpress: {password: !vault $ANSIBLE_VAULT}}"),
        (HELM, LDAP, "values.yaml", {"conf": {"ks_domains": {"planetexpress": {"ldap": {"password": PASSWORD}}}}}),
        ("rhoso", LDAP, "secret.yaml", secret("keystone-domains", **{"keystone.planetexpress.conf": DOMAIN})),
    ],
    "DomainsIgnored": [
        ("plain", LDAP, "keystone.conf", "[identity]\ndomain_configurations_from_database = True"),
        ("plain", LDAP, "keystone.conf", "[identity]\ndomain_config_dir = /srv/domains"),
        (HELM, [cloud(domainConfig="API"), *ldap()], "own.yaml", helm_mount("keystone_api", "/etc/keystone/domains")),
    ],
    "BackendReplaced": [
        ("plain", rbd(), "cinder.conf", "[Fast]\nvolume_driver = lvm"),
        ("plain", rbd(), "cinder.conf", "[DEFAULT]\nenabled_backends = own, fast"),
        (KOLLA, nfs("nfs-1"), "globals.yml", {"enable_cinder_backend_nfs": "yes"}),
        (OSA, nfs(), "openstack_user_config.yml", storage_host("filer", "lvm")),
        (HELM, nfs("rbd1"), "values.yaml", {"conf": {"backends": {"rbd1": {"rbd_pool": "own"}}}}),
        ("rhoso", nfs(), "plane.yaml", control_plane("cinder", cinderVolumes={"filer": {}})),
    ],
    "BackendNameShared": [("plain", rbd(), "cinder.conf", "[own]\nvolume_driver = lvm\nvolume_backend_name = fast")],
    "KeyringReplaced": [
        ("plain", rbd(), "ceph.client.cinder.keyring", KEYRING),
        (KOLLA, rbd(), "config/nova/ceph.client.cinder.keyring", KEYRING),
        (OSA, rbd(), "user_variables.yml", {"ceph_mons": ["192.0.2.9"]}),
        (HELM, rbd(), "values.yaml", {"conf": {"backends": {"rbd1": {"rbd_pool": "own"}}}}),
    ],
    "CephClusterDiffers": [(KOLLA, rbd(), "config/cinder/ceph.conf", "[global]\n\tmon host = 192.0.2.10:6789")],
    "DataPoolInherited": [
        (
            KOLLA,
            rbd(),
            f"config/{folder}/ceph.conf",
            f"[global]\nmon_host = 192.0.2.1\n[{section}]\n{option} = hdd-data",
        )
        for folder, section, option in (
            ("cinder", "client.cinder", "rbd default data pool"),
            ("cinder/cinder-volume", "client", "rbd_default_data_pool"),
        )
    ],
    "LibvirtSecretShared": [("plain", rbd(secretUUID=UUID), "cinder.conf", OTHER_USER)],
    "NovaKeyringMissing": [(KOLLA, rbd(user="fast"), "globals.yml", {"glance_backend_ceph": True})],
    "NFSInCluster": [
        ("plain", nfs(), "cinder.conf", "[DEFAULT]\ncluster = ha"),
        (KOLLA, nfs(), "globals.yml", "cinder_cluster_name: ''\ncinder_cluster_name: ha"),
        (OSA, nfs(), "conf.d/cinder.yml", storage_host("own", "cinder.volume.drivers.rbd.RBDDriver")),
        (HELM, nfs(), "values.yaml", {"conf": {"cinder": {"DEFAULT": {"cluster": "ha"}}}}),
    ],
    "MountPathInUse": [
        (HELM, rbd(user="fast"), "values.yaml", helm_mount("cinder_backup", "/etc/ceph")),
        ("rhoso", rbd(), "plane.yaml", ceph_mount(propagation=["CinderBackup"])),
    ],
    "SettingIncompatible": [
        (KOLLA, OIDC, "globals.yml", {"keystone_should_remove_identity_providers": True}),
        (KOLLA, OIDC, "globals.yml", {"openstack_release": 2025.1}),
        (KOLLA, OIDC, "globals.yml", {"openstack_release": "zed"}),
        (KOLLA, rbd(user="fast"), "globals.yml", {"openstack_release": "2024.1", "cinder_backend_ceph": True}),
        (OSA, [cloud(), *oidc()], "user_variables.yml", {"keystone_use_uwsgi": True}),
        ("rhoso", OIDC, "plane.yaml", control_plane("keystone", httpdCustomization={"customConfigSecret": "own"})),
    ],
}


DOMAIN_OPTIONS = {
    "UserIDsChanged": "user_id_attribute",
    "DomainAccessChanged": "user_tree_dn",
    "DomainReplaced": "password",
}


def test_every_reason_has_a_case():
    native = {"BackendRemoved", "MappingReplaced", "NotChecked", "SettingNotExported"}  # in test_native_providers.py
    assert CONFLICTS.keys() | DOMAIN_OPTIONS.keys() | native == set(Reason)


@pytest.mark.parametrize(("reason", "option"), DOMAIN_OPTIONS.items())
def test_accepting_a_new_password_accepts_no_dangerous_change(tmp_path, reason, option):
    name = "keystone.planetexpress.conf"
    [installed] = [data for path, data in export(tmp_path, LDAP, "plain").files.items() if path.endswith(name)]
    edited = re.sub(rf"(?m)^{option} = .*", f"{option} = other", installed.decode())

    result = export_into(tmp_path, LDAP, "plain", {name: edited}, "--accept=DomainReplaced")

    assert [conflict["reason"] for conflict in result.report["conflicts"]] == [reason]
    assert result.process.returncode == (0 if option == "password" else 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("reason", "case"),
    [pytest.param(reason, case, id=f"{reason}-{case[0]}") for reason, cases in CONFLICTS.items() for case in cases],
)
def test_conflict_stops_the_export(tmp_path, reason, case):
    layout, documents, name, content = case
    result = export_into(tmp_path, documents, layout, {name: content})

    assert result.process.returncode == 1, result.process.stderr
    conflicts = result.report["conflicts"]
    expected = DOMAIN_OPTIONS if reason == "DomainReplaced" else [reason]  # those cases lack most options
    assert sorted(conflict["reason"] for conflict in conflicts) == sorted(expected)
    assert all(conflict["source"].startswith(f"current/{name}") for conflict in conflicts)
    assert not result.out.exists()

    printed = result.process.stdout + result.process.stderr
    assert PASSWORD not in printed
    assert ceph_key(b"o") not in printed


@pytest.mark.parametrize(
    ("layout", "documents", "current"),
    [
        ("plain", [STOCK, *saml()], {"site.conf": SITE}),
        ("plain", OIDC, {"site.conf": SITE.replace("OIDC", "# OIDC"), "sites-available/old.conf": SITE}),
        ("plain", LDAP, {"keystone.own.conf": DOMAIN, "rabbitmq.conf": "not INI"}),
        (KOLLA, rbd(), {"globals.yml": {"cinder_cluster_name": "ha"}, "passwords.yml": "{never read"}),
        (HELM, rbd(), {"values.yaml": {"conf": {"backends": {"rbd1": None}}}}),
        ("rhoso", rbd(), {"plane.yaml": ceph_mount(propagation=["Glance"])}),
    ],
)
def test_unrelated_settings_are_no_conflict(tmp_path, layout, documents, current):
    assert export_into(tmp_path, documents, layout, current).files


@pytest.mark.parametrize("layout", LAYOUTS)
def test_adopted_provider_keeps_the_usual_remote_id_attribute(tmp_path, layout):
    conf = "[federation]\nremote_id_attribute = other\n[openid]\nremote_id_attribute = HTTP_OIDC_ISS\n"

    result = export_into(tmp_path, adopting(oidc()), layout, {"keystone.conf": conf})

    written = b"".join(result.files.values())
    in_secret = re.search(rb' apache\.conf: "(.*)"', written)
    directives = base64.b64decode(in_secret[1]) if in_secret else written
    assert len(re.findall(rb"SetEnv \W*HTTP_OIDC_ISS", directives)) == 2


def test_each_reason_is_accepted_separately(tmp_path):
    current = {"site.conf": SITE, "keystone.planetexpress.conf": DOMAIN}
    first = export_into(tmp_path, everything(), "plain", current, "--accept=OIDCReplaced", "-o", "text")
    assert first.process.returncode == 1
    assert "user_filter" in first.process.stderr
    assert not first.out.exists()

    options = [f"--accept={reason}" for reason in ("OIDCReplaced", *DOMAIN_OPTIONS)]
    accepted = export_into(tmp_path, everything(), "plain", current, *options)
    assert accepted.files
    assert len(accepted.report["conflicts"]) == len(options)


@pytest.mark.parametrize("layout", LAYOUTS)
def test_installed_export_is_no_conflict(tmp_path, layout):
    documents = [cloud(authMethods=METHODS), *ldap(), *oidc(), *nfs(), *rbd(user="fast")]
    result = export(tmp_path, documents, layout)
    current = {path.removeprefix("secrets/").replace("add-to-", ""): data for path, data in result.files.items()}
    if layout == HELM:
        current |= {f"{chart}-lists.yaml": {"pod": helm_mounts(result, chart)[1]} for chart in ("keystone", "cinder")}
    if layout == OSA:
        current["user_storage.yml"] = current["storage-hosts.yml"] + b"cinder_active_active_cluster: false"
        current["user_ceph.yml"] = current["first-ceph-variables.yml"]

    assert export_into(tmp_path, documents, layout, current).report["conflicts"] == []


def test_kolla_tree_replaces_no_file(tmp_path):
    own = {
        "config/keystone.conf": "[token]\nexpiration = 60\n",
        "config/keystone/httpd-keystone.conf": "<VirtualHost *:5000>\n</VirtualHost>\n",
        "config/cinder/cinder-volume.conf": "[own]\nvolume_driver = lvm\n",
        "config/cinder/ceph.conf": "[global]\nmon_host = [v2:192.0.2.1:3300/0,v1:192.0.2.1:6789/0]\n",
    }
    result = export_into(tmp_path, [*OIDC, *rbd()], KOLLA, {**own, "globals.yml": {"cinder_backend_ceph": True}})
    install_in_kolla(result, tmp_path / "current")

    assert {name: (tmp_path / "current" / name).read_text() for name in own} == own
    assert {"add-to-keystone.conf", "add-to-cinder-volume.conf"} <= result.files.keys()


def test_kolla_unset_lists_keep_their_defaults(tmp_path):
    result = export_into(tmp_path, [*OIDC, *rbd(), *nfs()], KOLLA, {"globals.yml": {"cinder_backend_ceph": True}})
    variables = result.yaml("add-to-globals.yml")
    assert [entry["name"] for entry in variables["cinder_ceph_backends"]] == ["{{ cinder_backend_ceph_name }}", "fast"]
    assert "default_extra_volumes" in variables["keystone_extra_volumes"]
    assert not variables.keys() & {"cinder_backends", "ceph_cluster", "cinder_backup_ceph_backend"}


def test_first_pool_keeps_an_lvm_host_out_of_a_cluster(tmp_path):
    current = {"openstack_user_config.yml": storage_host("own", "lvm"), "user_variables.yml": {"debug": False}}
    result = export_into(tmp_path, rbd(), OSA, current)
    assert result.yaml("add-to-storage-hosts.yml")["cinder_active_active_cluster"] is False
    assert "192.0.2.1" in result.yaml("add-to-user_variables.yml")["ceph_conf_file"]


def test_templates_are_reported_as_unchecked(tmp_path):
    current = {"globals.yml": {"keystone_identity_providers": "{{ own }}"}, "globals.d/a.yml": "$ANSIBLE_VAULT;1.1\n00"}
    notes = export_into(tmp_path, LDAP, KOLLA, current).process.stderr
    assert "current/globals.yml: keystone_identity_providers" in notes
    assert "current/globals.d/a.yml" in notes


def test_linked_folders_are_read_once(tmp_path):
    write(tmp_path, {"git/site.conf": SITE, "current/keystone-httpd/generated.conf": SITE})
    (tmp_path / "current/config").symlink_to(tmp_path / "git")
    (tmp_path / "git/loop").symlink_to(tmp_path / "git")
    conflicts = export_into(tmp_path, OIDC, KOLLA, {"globals.yml": ""}).report["conflicts"]
    assert [conflict["source"] for conflict in conflicts] == ["current/config/site.conf"]


@pytest.mark.parametrize(
    "current",
    [
        {"globals.d/part.yml": {"enable_cinder": True}},
        {"globals.yml": {"cinder_backend_ceph": "{{ own }}"}},
        {"globals.yml": {"enable_cinder": True}, "config/cinder/cinder-volume/ceph.client.cinder.keyring": KEYRING},
    ],
)
def test_kolla_partial_configuration_is_not_taken_for_no_ceph(tmp_path, current):
    assert "ceph_cluster" not in export_into(tmp_path, rbd(user="fast"), KOLLA, current).yaml("add-to-globals.yml")


def test_output_folder_is_not_current_configuration(tmp_path):
    write(tmp_path, {"keystone.conf": ""})
    export(tmp_path, LDAP)
    assert export(tmp_path, [STOCK, *ldap(password="new")], "plain", "--current", ".").files


ALIAS_BOMB = "a0: &a0 x\n" + "".join(f"a{i + 1}: &a{i + 1} [*a{i}, *a{i}]\n" for i in range(60))
BAD_FILES = {
    "syntax": (KOLLA, "globals.yml", f"a: [{PASSWORD}"),
    "list": (KOLLA, "globals.yml", [PASSWORD]),
    "field type": (KOLLA, "globals.yml", {"keystone_identity_providers": [PASSWORD]}),
    "oversized": (OSA, "user_variables.yml", "#" * (MAX_CHARACTERS + 1)),
    "nested": (HELM, "values.yaml", "[" * 100_000 + "]" * 100_000),
    "aliases": (HELM, "values.yaml", ALIAS_BOMB),
    "repeated text": (HELM, "values.yaml", f"a: &a {'x' * 100_000}\nb: [{'*a, ' * 1000}]"),
    "base64": ("rhoso", "secret.yaml", {"kind": "Secret", "data": {"keystone.conf": "é"}}),
    "binary": ("plain", "keystone.conf", b"\x80\x00"),
    "ini": ("plain", "cinder.conf", f"[DEFAULT]\n{PASSWORD}"),
    "other layout": ("plain", "globals.yml", yaml.safe_dump(PROVIDERS)),
}


@pytest.mark.parametrize("case", BAD_FILES)
def test_bad_file_is_named(tmp_path, case):
    layout, name, content = BAD_FILES[case]
    write(tmp_path, {name: content})
    result = export(tmp_path, nfs(), layout, "--current", name, "-o", "text")

    assert result.process.returncode == 2
    assert name in result.process.stderr
    assert PASSWORD not in result.process.stderr
    assert not result.out.exists()


@pytest.mark.parametrize("path", ["missing", "empty"])
def test_path_without_configuration_is_an_error(tmp_path, path):
    (tmp_path / "empty").mkdir()
    process = export(tmp_path, nfs(), KOLLA, "--current", path, "-o", "text").process
    assert process.returncode == 2
    assert path in process.stderr
