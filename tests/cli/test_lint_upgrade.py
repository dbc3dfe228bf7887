"""`lint --upgrade` lists the lines to write for defaults that have changed. tests/e2e/access runs the upgrade."""

import pytest
import yaml
from tests.examples import EXAMPLES

from moorage.app.offline.lint import lint_files

CA = {"caBundleSecretRef": {"name": "ca"}}
SERVER = {"embedded": None, "host": "db.test", "database": "keystone", "secretRef": {"name": "db"}}
PROJECTS = {"projects": [{"name": "lab", "roles": [{"name": "member"}]}]}
RULE = {"remote": [{"type": "HTTP_OIDC_SUB"}], "local": [{"user": {"id": "{0}", "name": "{0}"}}, PROJECTS]}
LDAP, OIDC, SAML = (f"keystone-{name}/30-backend.yaml" for name in ("ldap", "oidc", "saml"))
ENABLED_FLAG = "spec.extraOptions[user_enabled_invert]"
KEYSTONE = "keystone-ldap/20-keystone.yaml"


def merged(obj, patch):
    changed = {
        name: merged(obj.get(name, {}), part) if isinstance(part, dict) else part for name, part in patch.items()
    }
    return {name: value for name, value in (obj | changed).items() if value is not None}


def linted(tmp_path, file, spec, **options):
    manifest = yaml.safe_load((EXAMPLES / file).read_text())
    (tmp_path / "given.yaml").write_text(yaml.safe_dump(merged(manifest, {"spec": spec})))
    return lint_files([str(tmp_path)], (), **options).findings


def listed(findings):
    return {finding.path: finding.message for finding in findings if finding.rule == "Upgrade"}


@pytest.mark.parametrize(
    ("file", "spec", "path", "line", "written"),
    [
        (
            "cinder/40-cinder.yaml",
            {"openStackRelease": "2026.1", "image": {"tag": "28.0.0"}},
            "spec.extraConfig[oslo_policy][enforce_new_defaults]",
            'enforce_new_defaults: "false"',
            {"extraConfig": {"oslo_policy": {"enforce_new_defaults": "false"}}},
        ),
        (
            KEYSTONE,
            {"database": SERVER | {"tls": CA}},
            "spec.database.tls.mode",
            "mode: require",
            {"database": {"tls": {"mode": "require"}}},
        ),
        (
            LDAP,
            {"ldap": {"tls": CA}},
            "spec.extraOptions[use_tls]",
            'use_tls: "false"',
            {"extraOptions": {"use_tls": "false"}},
        ),
        (
            OIDC,
            {"mappings": [RULE]},
            "spec.mappingSchemaVersion",
            'mappingSchemaVersion: "1.0"',
            {"mappingSchemaVersion": "1.0"},
        ),
        (
            OIDC,
            {},
            "spec.oidc.oauth2Introspection.maxTokenAgeSeconds",
            "maxTokenAgeSeconds: 0",
            {"oidc": {"oauth2Introspection": {"maxTokenAgeSeconds": 0}}},
        ),
        (
            LDAP,
            {},
            ENABLED_FLAG,
            'user_enabled_invert: "true", user_enabled_default: "false"',
            {"extraOptions": {"user_enabled_invert": "true", "user_enabled_default": "false"}},
        ),
    ],
)
def test_line_is_listed_until_it_is_written(tmp_path, file, spec, path, line, written):
    assert f"`{line}`" in listed(linted(tmp_path, file, spec, upgrade=True))[path]
    assert listed(linted(tmp_path, file, spec)) == {}

    stated = {
        name: merged(spec.get(name, {}), part) if isinstance(part, dict) else part for name, part in written.items()
    }
    assert path not in listed(linted(tmp_path, file, spec | stated, upgrade=True))


def test_refused_value_hides_no_other_line(tmp_path):
    findings = linted(tmp_path, LDAP, {"ldap": {"tls": CA, "users": {"idAttribute": None}}}, upgrade=True)

    assert [finding.path for finding in findings] == [
        "spec.ldap.users.idAttribute",
        ENABLED_FLAG,
        "spec.extraOptions[use_tls]",
    ]


def test_public_password_is_listed_without_its_value():
    findings = lint_files([str(EXAMPLES / "keystone-ldap/10-secrets.yaml")], (), upgrade=True).findings

    assert [(finding.name, finding.path) for finding in findings] == [("keystone-admin", "stringData[password]")]
    assert "change-me" not in findings[0].message


@pytest.mark.parametrize(("keys", "paths"), [({}, ["stringData[namespaces]"]), ({"namespaces": "openstack"}, [])])
def test_target_cluster_without_namespaces_is_listed(tmp_path, keys, paths):
    metadata = {"name": "edge", "labels": {"sigs.k8s.io/multicluster-runtime-kubeconfig": "true"}}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"kubeconfig": "", **keys}}
    (tmp_path / "edge.yaml").write_text(yaml.safe_dump(secret))

    assert list(listed(lint_files([str(tmp_path)], (), upgrade=True).findings)) == paths
