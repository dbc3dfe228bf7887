"""The commands on Cinder resources. No controller runs: the tests write the statuses."""

import asyncio
import base64
import json
import tarfile

import pytest
import yaml
from tests.cli.harness import acknowledging, condition
from tests.keystone.folders import CASES, plain

from moorage.app.connection.cluster import kind_named
from moorage.cinder import SYSTEM
from moorage.cinder.workload.names import BACKEND_LABEL
from moorage.core.meta import key_of
from moorage.core.redaction import redacted
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig

KEY = "AQDHlkVoYx3QKRAAk9m6j4QzG8w2yK0hfr9c6g=="
KEY_256 = "AgCJZYhqAAAAACAAzN3oJQqLEc18jp4Hl3dbK8N0X2Uzx3PPdMXNmIU6voA="
EXAMPLES = CASES / "cinder-backend" / "with-status.yaml"
NFS, RBD = yaml.safe_load_all(EXAMPLES.read_text())
CINDER = plain(CASES / "cinder-service" / "admission" / "00-minimal" / "given.yaml")["object"]
CINDER["spec"]["volume"] = {"migrateTo": ["RBD"]}
READY = condition("Ready", "True", "AllReady")
FIGURES = {"heartbeatAgeSeconds": 0, "volumes": 3, "totalGiB": 100, "freeGiB": 80}
BACKENDS = {
    "healthy": ([condition("ServiceUp", "True", "ServiceUp"), READY], FIGURES),
    "down": ([condition("ServiceUp", "False", "CephPoolNotFound", "pool volumes does not exist"), READY], {}),
    "waiting": (
        [
            condition("ServiceUp", "False", "NotProjected", "the backend has no volume service"),
            condition("CredentialsReady", "False", "WaitingForCredentials", "the key is missing"),
            condition("Ready", "False", "NotAllReady"),
        ],
        {},
    ),
}


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def secret(**content):
    metadata = {"name": "ceph-client-cinder", "namespace": "openstack"}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, **content}


async def declare(client):
    cinders, backends, _ = (kind.resource for kind in SYSTEM.kinds)
    for kind in SYSTEM.kinds:
        await client.apply(resources.CRDS, kind.crd())
    await client.create(resources.NAMESPACES, {"metadata": {"name": "openstack"}})
    cinder = await client.create(cinders, CINDER)
    for name, (conditions, figures) in BACKENDS.items():
        made = await client.create(backends, RBD | {"metadata": {"name": name, "namespace": "openstack"}})
        service = {"backend": name, "host": f"cinder@{name}", "phase": "Projected", "ready": bool(figures), **figures}
        status = {"observedGeneration": 1, "conditions": conditions, "volumeService": service}
        await client.patch(backends, key_of(made), {"status": status}, subresource="status")
    await client.create(backends, NFS | {"spec": NFS["spec"] | {"cinderRef": {"name": "another"}}})
    owner = {"apiVersion": cinders.api_version, "kind": "Cinder", "name": "cinder", "uid": cinder["metadata"]["uid"]}
    for name in ("healthy", "detached"):
        metadata = {"name": f"of-{name}", "namespace": "openstack", "ownerReferences": [owner]}
        metadata["labels"] = {BACKEND_LABEL: name}
        await client.create(resources.SECRETS, {"metadata": metadata, "stringData": {"keyring": KEY}})
    pod = {
        "initContainers": [{"name": "monitor", "image": "cinder", "restartPolicy": "Always"}],
        "containers": [{"name": "volume", "image": "cinder", "args": [f"cannot parse {KEY}"]}],
    }
    await client.create(resources.PODS, {"metadata": {"name": "volume", "namespace": "openstack"}, "spec": pod})


@pytest.fixture(scope="module")
def where(served):
    async def work():
        async with Client(load_kubeconfig(served.kubeconfig)) as client:
            await declare(client)

    asyncio.run(work())
    return "-n", "openstack", "--kubeconfig", served.kubeconfig


def test_lint_accepts_manifests_with_a_status(moorage):
    done = moorage("lint", EXAMPLES, "--strict")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.case("B47")
@pytest.mark.parametrize(
    ("content", "words"),
    [
        ({"stringData": {"userKey": f"{KEY}\n"}}, None),
        ({"data": {"userKey": encoded(KEY_256)}}, None),
        ({"stringData": {"userKey": encoded(KEY)}}, "encoded twice"),
        ({"stringData": {"userKey": f"[client.cinder]\n\tkey = {KEY}\n"}}, "keyring"),
        ({"data": {"userKey": KEY}}, "not a cephx key"),
        ({"stringData": {"userKey": ""}, "data": {"userKey": encoded(KEY)}}, "empty"),
        ({"stringData": {"key": KEY}}, "has no userKey"),
    ],
)
def test_lint_describes_an_unusable_key_without_printing_it(moorage, content, words):
    cinder = CINDER | {"spec": CINDER["spec"] | {"backup": {"enabled": True, "ceph": RBD["spec"]["rbd"]}}}
    done = moorage("lint", "-", "-o", "json", given=yaml.safe_dump_all([secret(**content), cinder, RBD, NFS]))
    findings = json.loads(done.stdout)["findings"]
    expected = [(2, "spec.backup.ceph.keySecretRef"), (3, "spec.rbd.keySecretRef")] if words else []
    assert [(item["document"], item["path"]) for item in findings] == expected
    assert all(words in item["message"] for item in findings)
    assert done.returncode == 0
    assert KEY[:12] not in done.stdout + done.stderr
    assert encoded(KEY)[:12] not in done.stdout + done.stderr


def test_plan_names_the_commands_that_preview_a_backend(moorage):
    done = moorage("plan", "-", given=yaml.safe_dump(RBD))

    assert done.returncode == 2
    assert "not CinderBackend\nUse `moorage diff`" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize(("name", "count"), [("healthy", "has 3 volumes"), ("down", "may have volumes")])
def test_delete_counts_the_volumes_of_a_backend(moorage, where, name, count):
    done = moorage("delete", "CinderBackend", name, "--dry-run", *where)
    assert done.stderr.startswith(f"cinderbackend/{name}: {count}")
    assert "keeps its volumes" in done.stdout


def test_explain_shows_the_rules_of_a_field(moorage):
    assert "leave out the client. prefix" in moorage("explain", "CinderBackend.spec.rbd.user").stdout
    assert "must be 1" in moorage("explain", "Cinder.spec.volume.deployment.replicas").stdout


@pytest.mark.slow
def test_status_shows_the_cause_or_the_figures_of_each_backend(moorage, where):
    rows = {line.split()[2]: line.split(None, 7)[3:] for line in moorage("status", *where).stdout.splitlines()}
    shown = {name: (rows[name][0], *rows[name][3:]) for name in BACKENDS}
    assert shown == {
        "healthy": ("yes", "AllReady", "heartbeat within 30 s, 3 volumes, 80 of 100 GiB free"),
        "down": ("yes", "CephPoolNotFound", "the volume service is not up: pool volumes does not exist"),
        "waiting": ("no", "WaitingForCredentials", "the key is missing"),
    }
    found = {item["name"]: item for item in json.loads(moorage("status", "-o", "json", *where).stdout)}
    assert FIGURES.items() <= found["healthy"]["volumeService"].items()
    assert "volumeService" not in found["cinder"]


def test_tree_shows_backends_under_their_cinder_with_their_own_objects(moorage, where):
    def children(node):
        return {child["name"]: children(child) for child in node["children"]}

    def tree(*names):
        return children(json.loads(moorage("tree", *names, "-o", "json", *where).stdout))

    assert tree("Cinder", "cinder") == {"down": {}, "healthy": {"of-healthy": {}}, "waiting": {}, "of-detached": {}}
    assert tree("CinderBackend", "healthy") == {"of-healthy": {}}
    assert "CinderBackend down  CephPoolNotFound" in moorage("tree", "Cinder", "cinder", *where).stdout


@pytest.fixture
def operator(served, where):
    with acknowledging(served, kind_named("CinderBackend").resource):
        yield


@pytest.mark.slow
@pytest.mark.usefixtures("operator")
def test_wait_tells_ready_from_up(moorage, where):
    assert moorage("wait", "CinderBackend", "down", *where).returncode == 0
    assert moorage("wait", "CinderBackend", "healthy", "--for", "ServiceUp", *where).returncode == 0
    done = moorage("wait", "CinderBackend", "down", "--for", "ServiceUp", "--timeout", "2s", *where)
    assert done.returncode == 1
    assert "waiting for ServiceUp: CephPoolNotFound" in done.stderr


def test_a_support_bundle_has_backends_and_sidecars_but_no_key(moorage, where, tmp_path):
    assert moorage("support-bundle", "--out", "bundle.tar.gz", "--pod", "openstack/volume", *where).returncode == 0
    with tarfile.open(tmp_path / "bundle.tar.gz") as archive:
        files = {item.name.partition("/")[2]: archive.extractfile(item).read().decode() for item in archive}
    assert "ceph-client-cinder" in files["objects/cinderbackends.json"]
    assert "logs/openstack/volume/monitor.log" in files
    assert not [name for name, text in files.items() if KEY in text or encoded(KEY) in text]


@pytest.mark.parametrize("key", [KEY, KEY_256, encoded(KEY), encoded(f"{KEY_256}\n")])
@pytest.mark.parametrize("line", ["\tkey = {}", "auth: failed to decode key '{}'", '{{"keyring": "x\\tkey = {}"}}'])
def test_a_cephx_key_in_a_log_is_hidden(line, key):
    assert key[4:30] not in redacted(line.format(key))


def test_the_passwords_of_all_brokers_are_hidden():
    assert "hunter" not in redacted("connecting to rabbit://cinder:hunter2@a:5672,cinder:hunter3@b:5672/ failed")
