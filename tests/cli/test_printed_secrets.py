"""One table of secrets against every command that prints objects, files or logs."""

import json
import tarfile

import pytest
import yaml
from tests.cli.conftest import EXAMPLE
from tests.cli.harness import add_pod, call, declare
from tests.secret_table import CANARY, SECRETS

from moorage.app.systems import KINDS
from moorage.core.meta import Key
from moorage.kube import resources
from moorage.runtime.manifests import files as manifest_files

TYPES = {kind.kind: kind.resource for kind in KINDS} | {"ConfigMap": resources.CONFIG_MAPS, "Secret": resources.SECRETS}
INI = "".join(f"{name} = {value}\n" for name, value in SECRETS.items())


def example(options, namespace="openstack"):
    """The LDAP example, with the options in its Keystone, a ConfigMap and the annotations of a Secret."""
    objects = [item.object for item in manifest_files.read([str(EXAMPLE)]) if item.kind != "Namespace"]
    by_kind = {obj["kind"]: obj for obj in objects}
    by_kind["Keystone"]["spec"]["plugins"] = [{"name": "extra", "configSection": "extra", "config": options}]
    by_kind["Secret"]["metadata"]["annotations"] = {"copy": CANARY}

    data = {**options, "service.conf": INI, "service.json": json.dumps(options)}
    objects.append({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "options"}, "data": data})
    return [{**obj, "metadata": {**obj["metadata"], "namespace": namespace}} for obj in objects]


@pytest.fixture(scope="module")
def cluster(served):
    async def store(client):
        for kind in KINDS:
            await client.apply(resources.CRDS, kind.crd())
        for obj in example(SECRETS):
            await client.apply(TYPES[obj["kind"]], obj)

        keystone = await client.get(TYPES["Keystone"], Key("openstack", "keystone"))
        about = {"kind": "Keystone", **{name: keystone["metadata"][name] for name in ("name", "namespace", "uid")}}
        event = {"metadata": {"name": "quoting", "namespace": "openstack"}, "involvedObject": about, "message": INI}
        await client.create(resources.CORE_EVENTS, {**event, "type": "Warning", "reason": "Quoting"})
        return keystone

    declare(served, [])
    add_pod(served, call(served, store), "api", {"keystone": INI})
    return served


@pytest.fixture
def run(moorage, cluster, tmp_path):
    """Run a command, and return all its output. `--kubeconfig` gets its value."""
    invalid = example(SECRETS)
    backend = next(obj for obj in invalid if obj["kind"] == "KeystoneIdentityBackend")
    backend["spec"]["ldap"]["url"] = f"ldpa://reader:{CANARY}@127.0.0.1"
    [volumes] = (item.object for item in manifest_files.read([str(EXAMPLE.parent / "cinder-backends" / "nfs.yaml")]))
    volumes["spec"]["extraOptions"] = {"san_password": SECRETS["password"]}

    files = {
        "volumes": [volumes],
        "same": example(SECRETS),
        "new": example(SECRETS, "absent"),
        "rotated": example({name: value.replace(CANARY, f"{CANARY}2") for name, value in SECRETS.items()}),
        "invalid": invalid,
    }
    for name, objects in files.items():
        (tmp_path / f"{name}.yaml").write_text(yaml.safe_dump_all(objects))

    def output(words):
        done = moorage(*words.replace("--kubeconfig", f"--kubeconfig={cluster.kubeconfig}").split())
        return done.stdout + done.stderr

    return output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "shown"),
    [
        ("get -f same.yaml -o yaml --kubeconfig", "transport_url"),
        ("get all -A -o json --kubeconfig", "transport_url"),
        ("get events -A --kubeconfig", "transport_url"),
        ("tree Keystone keystone --kubeconfig", "transport_url"),
        ("logs Keystone keystone --kubeconfig", "transport_url"),
        ("diff new.yaml --kubeconfig", "+transport_url = <digest "),
        ("diff rotated.yaml -o json --kubeconfig", "-transport_url = <digest "),
        ("diff invalid.yaml --kubeconfig", "spec.ldap.url"),
        ("apply invalid.yaml --dry-run --kubeconfig", "spec.ldap.url"),
        ("lint invalid.yaml", "spec.ldap.url"),
        ("render same.yaml --out out -o json", "keystone.conf"),
        ("render invalid.yaml --out out", "spec.ldap.url"),
        ("export volumes.yaml --out out --layout plain --new-cloud", "Steps"),
        ("export invalid.yaml --out out --layout plain --new-cloud", "spec.ldap.url"),
    ],
)
def test_command_prints_no_secret(run, words, shown):
    output = run(words)

    assert CANARY not in output
    assert shown in output


def test_support_bundle_has_no_secret(run, tmp_path):
    run("support-bundle -A --out bundle.tar.gz --kubeconfig")

    with tarfile.open(tmp_path / "bundle.tar.gz") as archive:
        texts = [archive.extractfile(item).read().decode() for item in archive]
    assert CANARY not in "".join(texts)
    assert sum("transport_url" in text for text in texts) == 3  # the Keystone, its event and its log


def test_logs_show_secrets_on_request(run):
    assert run("logs Keystone keystone -n openstack --show-secrets --kubeconfig") == INI


@pytest.mark.slow
def test_diff_shows_that_each_secret_changed(run):
    added = [line[1:].split()[0] for line in run("diff rotated.yaml --kubeconfig").splitlines() if line[0] == "+"]

    for name in SECRETS:
        assert name in added, "in the file"
        assert added.count(f"{name}:") == 2, "in the Keystone and the ConfigMap"
    assert "no differences" in run("diff same.yaml --kubeconfig")


def test_lint_warns_about_each_secret_of_a_keystone(moorage):
    objects = example({**SECRETS, "send_service_user_token": "true", "password_hash_rounds": "12"})
    keystone = next(obj for obj in objects if obj["kind"] == "Keystone")
    keystone["spec"]["extraConfig"] = {
        "auth": {"password": "default"},
        "oslo_messaging_notifications": {"transport_url": SECRETS["transport_url"]},
    }

    findings = json.loads(moorage("lint", "-", "-o", "json", given=yaml.safe_dump(keystone)).stdout)["findings"]

    assert {item["path"] for item in findings} == {
        "spec.extraConfig[oslo_messaging_notifications][transport_url]",
        *(f"spec.plugins[0].config[{name}]" for name in SECRETS),
    }


@pytest.mark.slow
def test_error_does_not_quote_a_secret_that_ends_in_a_newline(moorage):
    objects = example({name: f"{value}\n" for name, value in SECRETS.items()})
    backend = next(obj for obj in objects if obj["kind"] == "KeystoneIdentityBackend")
    backend["spec"]["extraOptions"] = {"password": f"{CANARY}\n"}

    output = moorage("lint", "-", "-o", "json", given=yaml.safe_dump_all(objects)).stdout

    assert CANARY not in output
    assert "spec.plugins[0].config[client_secret]" in [item["path"] for item in json.loads(output)["findings"]]
