"""apply, delete and logs against a served API without controllers."""

import asyncio
import base64
import json

import pytest
import yaml
from tests.cli.conftest import EXAMPLE
from tests.cli.harness import condition

from moorage.core.meta import Key
from moorage.core.reconcile_request import acknowledgement
from moorage.keystone import SYSTEM
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.openstack.database.connection import volume_claim

pytestmark = pytest.mark.slow

BACKENDS = SYSTEM.kinds[1].resource


class ExampleNamespace:
    """The LDAP example in a namespace of its own."""

    def __init__(self, moorage, server, namespace):
        self.moorage, self.server, self.namespace = moorage, server, namespace
        text = "---\n".join(file.read_text() for file in sorted(EXAMPLE.glob("*.yaml")))
        self.documents = [*yaml.safe_load_all(text.replace(": openstack\n", f": {namespace}\n"))]
        self.backend = self.documents[-1]
        self.key = Key(namespace, "planetexpress")

    def run(self, *words):
        return self.moorage(*words, "--kubeconfig", self.server.kubeconfig, given=yaml.safe_dump_all(self.documents))

    def call(self, work, manager="test"):
        async def session():
            async with Client(load_kubeconfig(self.server.kubeconfig), field_manager=manager) as client:
                return await work(client)

        return asyncio.run(session())

    def exists(self):
        listing = self.call(lambda client: client.list(resources.NAMESPACES))
        return self.namespace in [item["metadata"]["name"] for item in listing.items]


@pytest.fixture
def example(moorage, served, request):
    example = ExampleNamespace(moorage, served, request.node.name.replace("_", "-")[:60].strip("-"))
    for kind in SYSTEM.kinds:
        example.call(lambda client, kind=kind: client.apply(resources.CRDS, kind.crd()))
    return example


def outcomes(done):
    assert done.returncode == 0, done.stderr
    return dict(line.split(" ", 1) for line in done.stdout.splitlines())


def test_apply_reports_each_outcome_and_creates_the_namespace_first(example):
    example.documents.reverse()
    assert set(outcomes(example.run("apply", "-", "--dry-run")).values()) == {"created (dry run)"}
    assert not example.exists()
    assert set(outcomes(example.run("apply", "-f", "-")).values()) == {"created"}
    assert set(outcomes(example.run("apply", "-f", "-")).values()) == {"unchanged"}
    del example.backend["spec"]["domain"]["description"]
    assert outcomes(example.run("apply", "-f", "-"))["keystoneidentitybackend/planetexpress"] == "configured"


def test_an_invalid_document_stops_all_writes(example):
    example.backend["spec"]["ldap"]["url"] = "http://127.0.0.1"
    example.documents[1]["stringData"]["password"] = 8675309
    done = example.run("apply", "-f", "-")
    assert (done.returncode, done.stdout) == (1, "")
    assert "spec.ldap.url" in done.stderr
    assert "8675309" not in done.stderr
    assert not example.exists()


def test_a_missing_or_contradicting_namespace_is_refused(example):
    assert example.run("apply", "-f", "-", "-n", "other").returncode == 2
    del example.documents[0]
    done = example.run("apply", "-f", "-")
    assert done.returncode == 1
    assert f"namespace {example.namespace} does not exist" in done.stderr


def test_apply_removes_a_field_that_client_side_kubectl_set(example):
    example.call(lambda client: client.create(resources.NAMESPACES, example.documents[0]))
    annotations = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps(example.backend)}
    created = example.backend | {"metadata": example.backend["metadata"] | {"annotations": annotations}}
    example.call(lambda client: client.create(BACKENDS, created), "kubectl-client-side-apply")
    del example.backend["spec"]["domain"]["description"]
    assert outcomes(example.run("apply", "-", "--dry-run"))["keystoneidentitybackend/planetexpress"].startswith("conf")
    assert outcomes(example.run("apply", "-"))["keystoneidentitybackend/planetexpress"] == "configured"
    assert "description" not in example.call(lambda client: client.get(BACKENDS, example.key))["spec"]["domain"]


def test_apply_removes_a_key_from_a_secret(example):
    outcomes(example.run("apply", "-"))
    example.documents[1]["stringData"] = {"other": "value"}
    outcomes(example.run("apply", "-"))
    stored = example.call(lambda client: client.get(resources.SECRETS, Key(example.namespace, "keystone-admin")))
    assert stored["data"] == {"other": base64.b64encode(b"value").decode()}


def test_delete_keeps_what_a_finalizer_needs(example):
    outcomes(example.run("apply", "-"))
    example.call(lambda client: client.patch(BACKENDS, example.key, {"metadata": {"finalizers": ["example.com/hold"]}}))
    done = example.run("delete", "-f", "-", "--no-wait", "--timeout", "1s")
    assert (done.returncode, done.stdout) == (1, "")
    assert "waiting for example.com/hold" in done.stderr
    example.call(lambda client: client.patch(BACKENDS, example.key, {"metadata": {"finalizers": None}}))
    assert [*outcomes(example.run("delete", "-f", "-", "--no-wait")).items()] == [
        ("keystoneidentitybackend/planetexpress", "not found"),
        ("keystone/keystone", "deleted"),
        ("secret/keystone-admin", "deletion requested"),
        ("secret/planetexpress-bind", "deletion requested"),
        (f"namespace/{example.namespace}", "deletion requested"),
    ]


def test_delete_keeps_a_namespace_with_other_resources(example):
    outcomes(example.run("apply", "-"))
    example.documents[1:] = []
    done = example.run("delete", "-f", "-")
    assert done.returncode == 1
    assert "keystone/keystone" in done.stderr
    assert example.exists()


def test_delete_by_name(example):
    outcomes(example.run("apply", "-"))
    for name in ("", "..", "keystone/status"):
        assert example.run("delete", "keystone", name, "-n", example.namespace).returncode == 2
    assert outcomes(example.run("delete", "keystone", "keystone", "-n", example.namespace)) == {
        "keystone/keystone": "deleted"
    }
    assert example.run("delete", "keystone", "keystone", "-n", example.namespace).returncode == 1
    assert example.run("delete", "keystone").returncode == 2


def test_an_object_that_only_the_server_refuses_stops_all_writes(example):
    outcomes(example.run("apply", "-"))
    example.backend["spec"]["domain"]["description"] = "changed"
    service = {"metadata": {"name": "bad", "namespace": example.namespace}, "spec": {"ports": [{"port": 70000}]}}
    example.documents.append({"apiVersion": "v1", "kind": "Service", **service})
    done = example.run("apply", "-")
    assert (done.returncode, done.stdout) == (1, "")
    assert "spec.ports[0].port" in done.stderr
    assert example.call(lambda client: client.get(BACKENDS, example.key))["spec"]["domain"]["description"] != "changed"


def add_volume(example, *, owned):
    """Create the volume of the example's Keystone, as the operator would."""

    async def create(client):
        keystone = await client.get(SYSTEM.kinds[0].resource, Key(example.namespace, "keystone"))
        claim = volume_claim(SYSTEM.kinds[0].parse(keystone).instance)
        if not owned:
            del claim["metadata"]["ownerReferences"]
        await client.create(resources.PVCS, claim)

    example.call(create)


def volume(example):
    return example.call(lambda client: client.get(resources.PVCS, Key(example.namespace, "keystone-data")))


def test_delete_dry_run_lists_effects_and_changes_nothing(example):
    outcomes(example.run("apply", "-"))
    add_volume(example, owned=False)
    done = example.run("delete", "-f", "-", "--dry-run")
    assert done.returncode == 0, done.stderr
    lines = done.stdout.splitlines()
    assert "keeps persistentvolumeclaim/keystone-data" in lines[lines.index("keystone/keystone would be deleted") + 1]
    assert f"namespace/{example.namespace} would be kept" in lines
    assert "keystone-data" in example.run("delete", "namespace", example.namespace, "--dry-run").stdout
    assert set(outcomes(example.run("apply", "-")).values()) == {"unchanged"}


def test_delete_keeps_data_that_the_operator_has_not_released(example):
    outcomes(example.run("apply", "-"))
    add_volume(example, owned=True)
    assert outcomes(example.run("delete", "-f", "-"))[f"namespace/{example.namespace}"] == "kept"
    assert "ownerReferences" not in volume(example)["metadata"]


def test_delete_policy_is_applied_without_the_operator(example):
    next(item for item in example.documents if item["kind"] == "Keystone")["spec"]["deletionPolicy"] = "Delete"
    outcomes(example.run("apply", "-"))
    add_volume(example, owned=False)
    done = example.run("delete", "-f", "-")
    assert outcomes(done)[f"namespace/{example.namespace}"] == "deleted"
    assert "deletes persistentvolumeclaim/keystone-data" in done.stderr


def test_delete_keeps_shared_namespace(example):
    """OpenStack-Helm and RHOSO use the namespace that the starters declare."""
    next(item for item in example.documents if item["kind"] == "Keystone")["spec"]["deletionPolicy"] = "Delete"
    outcomes(example.run("apply", "-"))
    add_volume(example, owned=True)
    namespace = f"namespace/{example.namespace}"
    assert f"{namespace} would be deleted" in example.run("delete", "-f", "-", "--dry-run").stdout

    foreign = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "nova", "namespace": example.namespace}}
    example.call(lambda client: client.create(resources.SECRETS, foreign))
    done = example.run("delete", "-f", "-")

    assert outcomes(done)[namespace] == "kept"
    assert "/nova" in done.stderr
    assert example.exists()


def test_only_the_operator_warns_of_private_networks(example):
    spec = example.backend["spec"]
    oidc = {"issuer": "https://127.0.0.1:1", "clientID": "keystone", "clientSecretRef": {"name": "client"}}
    example.backend["spec"] = {
        "keystoneRef": spec["keystoneRef"],
        "domain": spec["domain"],
        "type": "OIDC",
        "oidc": oidc,
    }

    linted = example.moorage("lint", "-", "-o", "json", given=yaml.safe_dump_all(example.documents))
    applied = example.run("apply", "-", "--dry-run")

    assert "--allow-private-networks" in linted.stdout
    assert (applied.returncode, "--allow-private-networks" in applied.stderr) == (0, False)


READY = {"conditions": [condition("Ready", "True", "AllReady")]}
REJECTED = {
    "conditions": [condition("Ready", "False", "ChangeHeldBack")],
    "heldChange": {"cause": "DirectoryRejects", "revision": "1-a", "message": "invalid credentials"},
    "directoryRejection": {"revision": "1-a", "reason": "BindFailed", "message": "refused", "impact": 3},
}


def report_status(example, status):
    """Do what a reconcile of the backend does."""
    backend = example.call(lambda client: client.get(BACKENDS, example.key))
    body = {"status": {"observedGeneration": 1} | status | acknowledgement(backend)}
    example.call(lambda client: client.patch(BACKENDS, example.key, body, subresource="status"))


def test_wait_ignores_the_status_from_before_a_secret_changed(example, monkeypatch):
    monkeypatch.setattr("moorage.app.wait.obstacles.HOLD_SECONDS", 0)
    outcomes(example.run("apply", "-"))
    name = example.backend["spec"]["ldap"]["bindCredentialsSecretRef"]["name"]
    [secret] = [item for item in example.documents if (item["kind"], item["metadata"]["name"]) == ("Secret", name)]

    for password, stale, documents in (("typo", READY, [secret]), ("repaired", REJECTED, [secret, example.backend])):
        report_status(example, stale)
        secret["stringData"]["password"] = password
        example.documents = documents

        done = example.run("apply", "-", "--wait", "--timeout=1s")
        assert done.returncode == 1
        assert "gave up after 1s" in done.stderr

    report_status(example, REJECTED)
    assert "held back" in example.run("apply", "-", "--wait", "--timeout=30s").stderr

    report_status(example, READY)
    done = example.run("apply", "-", "--wait", "--timeout=30s")
    assert (done.returncode, done.stdout.count("planetexpress: Ready")) == (0, 1)


def test_wait_returns_if_nothing_can_become_ready(example):
    assert set(outcomes(example.run("apply", "--dry-run=server", "--wait", "-")).values()) == {"created (dry run)"}

    example.documents = [item for item in example.documents if item["kind"] in ("Namespace", "Secret")]
    assert "nothing to wait for" in example.run("apply", "--wait", "-").stderr
