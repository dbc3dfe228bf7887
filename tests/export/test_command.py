"""What `moorage export` does in every layout."""

import base64
import json
import re
import stat

import pytest
import yaml
from tests.cli.runner import run_moorage
from tests.export import manifests
from tests.export.manifests import LAYOUTS, cloud, everything, export, ldap, nfs, oidc, rbd, saml, secret
from tests.keystone.external import federated

from moorage.app.export import run
from moorage.cli import export as command

PASSPHRASE_FILE = "secrets/oidc-crypto-passphrase"
APACHE_SECRETS = "secrets/etc/keystone/moorage-federation/apache.secret.conf"


def decoded(content):
    """The content, followed by whatever is base64 in it."""
    words = re.findall(rb"[A-Za-z0-9+/]{16,}={0,2}", content)
    return b"\n".join([content, *(base64.b64decode(word) for word in words if len(word) % 4 == 0)])


def test_help_lists_every_layout():
    assert tuple(run.LAYOUTS) == LAYOUTS
    assert (*LAYOUTS, run.IN_PLACE) == command.LAYOUTS


@pytest.mark.parametrize("domain_config", ["Files", "API"])
@pytest.mark.parametrize("layout", LAYOUTS)
def test_secrets_are_only_in_the_secrets_folder(tmp_path, layout, domain_config):
    result = export(tmp_path, everything(domainConfig=domain_config), layout)
    passphrase = result.files[PASSPHRASE_FILE].strip()
    private_key = (federated.PAIR / "tls.key").read_bytes().splitlines()[1]
    secrets = [b"bind-password", b"client-secret", manifests.ceph_key().encode(), passphrase, private_key]
    private, public = b"", (result.process.stdout + result.process.stderr).encode()
    for path in (path for path in result.out.rglob("*") if path.is_file()):
        if path.is_relative_to(result.out / "secrets"):
            assert stat.S_IMODE(path.stat().st_mode) == 0o600
            private += decoded(path.read_bytes())
        else:
            public += decoded(path.read_bytes())
    assert [value for value in secrets if value not in private or value in public] == []


@pytest.mark.parametrize("layout", LAYOUTS)
def test_second_export_is_identical(tmp_path, layout):
    first = export(tmp_path, everything(), layout).files
    assert export(tmp_path, everything()[::-1], layout).files == first


def test_text_output_explains_every_file(tmp_path):
    report = export(tmp_path, everything()).report
    text = export(tmp_path, everything(), "plain", "-o", "text").process.stdout
    assert all(f"out/{file['path']}\n  {file['instruction']}\n" in text for file in report["files"])
    assert all(step in text for step in report["steps"])


@pytest.mark.parametrize("layout", LAYOUTS)
def test_declared_volume_types_become_commands(tmp_path, layout):
    types = [{"name": "nvme", "private": True, "extraSpecs": {"multiattach": "<is> True"}}]
    steps = "\n".join(export(tmp_path, rbd(spec={"volumeTypes": types}), layout).report["steps"])

    assert "create --private --property volume_backend_name=fast --property 'multiattach=<is> True' nvme`" in steps
    assert "__DEFAULT__" in steps


@pytest.mark.parametrize(
    ("types", "public"),
    [
        ([], None),
        ([{"name": "nvme", "private": True}], False),
        ([{"name": "nvme", "private": True}, {"name": "all"}], None),
        ([{"name": "Fast", "private": True}, {"name": "all"}], False),
    ],
)
def test_ansible_role_creates_no_public_type_for_a_private_backend(tmp_path, types, public):
    result = export(tmp_path, rbd(spec={"volumeTypes": types}), "openstack-ansible")

    assert result.yaml("add-to-storage-hosts.yml")["cinder_backends"]["fast"].get("public") is public


def test_given_passphrase_is_used(tmp_path):
    given = secret("cloud-oidc-crypto-passphrase", passphrase="the-given-passphrase")
    files = export(tmp_path, [cloud(), *oidc(), given]).files
    assert b"the-given-passphrase" in files[APACHE_SECRETS]
    assert PASSPHRASE_FILE not in files


def test_generated_passphrases_differ(tmp_path):
    (tmp_path / "other").mkdir()
    first, second = (export(folder, [cloud(), *oidc()]).files for folder in (tmp_path, tmp_path / "other"))
    assert first[PASSPHRASE_FILE].strip() in first[APACHE_SECRETS]
    assert first[PASSPHRASE_FILE] != second[PASSPHRASE_FILE]


def test_damaged_passphrase_is_an_error(tmp_path):
    (export(tmp_path, [cloud(), *oidc()]).out / PASSPHRASE_FILE).write_text("")
    process = export(tmp_path, [cloud(), *oidc()]).process
    assert (process.returncode, PASSPHRASE_FILE in process.stdout + process.stderr) == (2, True)


@pytest.mark.parametrize(
    ("missing", "backend"),
    [
        ("planetexpress-bind", "planetexpress"),
        ("client", "acme"),
        ("pair", "corp"),
        ("metadata", "corp"),
        ("fast-key", "fast"),
    ],
)
def test_missing_secret_is_refused(tmp_path, missing, backend):
    result = export(tmp_path, [item for item in everything() if item["metadata"]["name"] != missing])
    assert result.refused.keys() == {backend}
    assert missing in result.refused[backend]
    assert not result.out.exists()


def test_saml_backend_gets_no_placeholder_key(tmp_path):
    documents = saml()
    del documents[0]["spec"]["saml"]["sp"]
    assert export(tmp_path, [cloud(), *documents]).refused.keys() == {"corp"}


def test_refusal_keeps_the_earlier_export(tmp_path):
    before = export(tmp_path, everything()).files
    result = export(tmp_path, [cloud(), *ldap(extraOptions={"page_size": "many"})])
    assert "spec.extraOptions[page_size]" in result.refused["planetexpress"]
    assert {path: (result.out / path).read_bytes() for path in before} == before


def test_header_claims_are_refused(tmp_path):
    refused = export(tmp_path, [cloud(), *oidc(claim="HTTP_OIDC_SUB")]).refused
    assert "spec.mappings[0].remote[0].type" in refused["acme"]


def test_removed_backend_loses_its_files(tmp_path):
    export(tmp_path, everything())
    result = export(tmp_path, nfs())
    assert {str(path.relative_to(result.out)) for path in result.out.rglob("[!.]*.*") if path.is_file()} == {
        *result.files
    }


def test_discovery_needs_a_document(tmp_path):
    documents = [cloud(), *oidc()]
    del documents[1]["spec"]["oidc"]["endpoints"]
    url = f"{federated.ISSUER}/.well-known/openid-configuration"
    assert f"--document {url}=FILE" in export(tmp_path, documents).refused["acme"]

    endpoints = {
        name: f"{federated.ISSUER}/{name}" for name in ("authorization_endpoint", "token_endpoint", "jwks_uri")
    }
    (tmp_path / "discovery.json").write_text(json.dumps({"issuer": federated.ISSUER, **endpoints}))
    files = export(tmp_path, documents, "plain", "--document", f"{url}=discovery.json").files
    assert [b"/token_endpoint" in content for path, content in files.items() if path.endswith(".provider")] == [True]


def test_backend_without_its_keystone_is_refused(tmp_path):
    assert export(tmp_path, ldap()).refused["planetexpress"].startswith("spec.keystoneRef:")


def test_backend_of_a_deployed_keystone_is_left_out(tmp_path):
    result = export(tmp_path, [*ldap(keystoneRef={"name": "keystone"}), *nfs()])
    assert not [path for path in result.files if "keystone" in path]
    assert "spec.keystoneRef.kind" in result.process.stderr


def test_nothing_to_export_is_an_error(tmp_path):
    assert export(tmp_path, [cloud()]).process.returncode == 2


def test_two_keystones_are_an_error(tmp_path):
    other = cloud(authURL="https://other.example.org")
    other["metadata"]["name"] = "other"
    backend = ldap(keystoneRef={"kind": "ExternalKeystone", "name": "other"})
    assert export(tmp_path, [cloud(), *oidc(), other, *backend]).process.returncode == 2


def test_two_cinders_are_refused(tmp_path):
    refused = export(tmp_path, [*nfs("a"), *nfs("b", {"cinderRef": {"name": "other"}})]).refused
    assert refused["b"].startswith("spec.cinderRef:")


def test_two_keys_for_one_keyring_are_refused(tmp_path):
    other = {"key": manifests.ceph_key(b"o"), "monitors": ["192.0.2.2"]}
    assert export(tmp_path, [*rbd("a"), *rbd("b", **other)]).refused["b"].startswith("spec.rbd.clusterName:")
    assert export(tmp_path, [*rbd("a"), *rbd("b", clusterName="other", **other)]).files


def test_tls_directory_names_the_ca_file(tmp_path):
    result = export(tmp_path, [cloud(ldapCAFile="/etc/ssl/ldap.pem"), *ldap("ldaps://ldap.example.org")])
    assert [step for step in result.report["steps"] if "/etc/ssl/ldap.pem" in step]


def test_undeclared_methods_become_a_step(tmp_path):
    result = export(tmp_path, [federated.cloud(), *oidc()])
    assert b"methods" not in result.files["etc/keystone/keystone.conf.d/moorage.conf"]
    assert [step for step in result.report["steps"] if "[auth] methods" in step and "openid" in step]


def test_backend_with_the_wrong_reference_is_named(tmp_path):
    process = export(tmp_path, [cloud(), *ldap(keystoneRef={"name": "keystone"})], "plain", "-o", "text").process
    assert process.returncode == 2
    assert "openstack/planetexpress" in process.stderr
    assert "{kind: ExternalKeystone, name: cloud}" in process.stderr


@pytest.mark.parametrize("documents", [[cloud(), *ldap()], rbd()], ids=["identity", "volumes"])
def test_export_without_a_comparison_is_refused(tmp_path, documents):
    (tmp_path / "cloud.yaml").write_text(yaml.safe_dump_all(documents))

    result = run_moorage(["export", "cloud.yaml", "--out", "out"], tmp_path)

    assert result.returncode == 2
    assert all(option in result.stderr for option in ("--current", "--new-cloud"))
    assert not (tmp_path / "out").exists()
