"""`moorage backup`, `restore` and `resume --restored` on a cluster. tests/guarantees/restores covers every kind."""

import gzip
import io
import json
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
import yaml
from tests.cli.conftest import EXAMPLE
from tests.cli.harness import BACKEND, BACKENDS, call, condition, declare
from tests.crashpoints import Fence, Killed
from tests.guarantees.restores.losses import lose_cluster, objects_of
from tests.real.embedded import embedded
from tests.real.prepared_apiserver import api_server

from moorage.app.backup import archive, resuming
from moorage.app.backup.cluster_backup import read_cluster
from moorage.app.backup.cluster_objects import CHILDREN, RESOURCES, read_objects, write_objects
from moorage.app.backup.cluster_restore import restore_cluster
from moorage.app.backup.restored_copy import restored_resources
from moorage.core.errors import InputError, RefusedError
from moorage.core.meta import Key, annotations_of, is_terminating, key_of, owner_reference, ref_of
from moorage.core.pause import RESTORED
from moorage.keystone import SYSTEM
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import CRDS, DEPLOYMENTS, PVCS, SECRETS

KEYSTONE_KEY = Key("openstack", "keystone")
KEYS = Key("openstack", "keystone-credential-keys")
LABELS = {"app.kubernetes.io/managed-by": "keystone-operator"}
RECORDED = Path(__file__).parents[1] / "compatibility"


def secret(name, owner=None, **metadata):
    owners = {"ownerReferences": [owner]} if owner else {}
    return {"metadata": {"name": name, "namespace": "openstack", **owners, **metadata}, "stringData": {"0": "old"}}


async def add_children(client):
    owner = owner_reference(ref_of(await client.get(KEYSTONE.resource, KEYSTONE_KEY)))
    await client.create(SECRETS, secret(KEYS.name, labels=LABELS))
    await client.create(SECRETS, secret("keystone-db-connection", owner))
    await client.create(SECRETS, secret("another-application"))

    pods = {"app": "keystone"}
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "keystone-data"}}]
    pod = {"metadata": {"labels": pods}, "spec": {"containers": [{"name": "api", "image": "x"}], "volumes": volumes}}
    spec = {"replicas": 3, "selector": {"matchLabels": pods}, "template": pod}
    await client.apply(DEPLOYMENTS, {"metadata": {**KEYSTONE_KEY._asdict(), "ownerReferences": [owner]}, "spec": spec})


async def add_claim(client):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    await client.create(PVCS, {"metadata": {"name": "keystone-data", "namespace": "openstack"}, "spec": spec})


@pytest.fixture
def server(tmp_path):
    with embedded(tmp_path / "server") as found:
        declare(found, [condition("DomainReady", "True", "DomainProvisioned"), condition("Ready", "True", "AllReady")])
        call(found, add_children)
        yield found


@pytest.fixture
def saved(server):
    return call(server, lambda client: read_cluster(client, "")).objects


@asynccontextmanager
async def empty_cluster(folder):
    async with api_server(folder) as client:
        for kind in SYSTEM.kinds:
            await client.apply(CRDS, kind.crd())
        yield client


@pytest.mark.slow
def test_round_trip(moorage, server, tmp_path):
    cluster = ("--kubeconfig", server.kubeconfig)
    manifests = [obj for path in sorted(EXAMPLE.glob("*.yaml")) for obj in yaml.safe_load_all(path.read_text())]
    manifests[-1]["spec"]["ldap"]["users"].pop("mailAttribute")

    def run(*words):
        return moorage(*words, *cluster, given=yaml.safe_dump_all(manifests))

    backup = run("backup", "all.tar.gz")
    assert "openstack/keystone-data" in backup.stderr
    assert (tmp_path / "all.tar.gz").stat().st_mode & 0o777 == 0o600
    assert run("backup", "all.tar.gz").returncode == 2

    assert "already has" in run("restore", "all.tar.gz").stderr
    call(server, lose_cluster)
    assert run("restore", "all.tar.gz").returncode == 0

    refused = run("resume", "--restored", "-f", "-")
    assert (refused.returncode, refused.stdout) == (1, "")
    assert "keystone-data" in refused.stderr
    assert "differs" in refused.stderr

    call(server, add_claim)
    call(server, lambda client: client.apply(BACKENDS, manifests[-1]))  # under the manager of the first apply
    assert run("resume", "--restored", "-f", "-").stdout.count("resumed") == 2
    assert not call(server, restored_resources)


@pytest.mark.parametrize(
    "words",
    [
        ("backup", "a.tar.gz", "--context", "production", "--data", "data"),
        ("backup", "a.tar.gz", "-n", "openstack"),
        ("backup", "a.tar.gz", "--context", ""),
        ("restore", "a.tar.gz", "--kubeconfig", "kubeconfig", "--data", "data"),
    ],
)
def test_a_command_means_a_machine_or_a_cluster(moorage, words):
    done = moorage(*words)

    assert done.returncode == 2
    assert "--context" in done.stderr


def test_only_what_the_resources_need_is_saved(saved):
    secrets = {key_of(obj).name for obj in saved if obj["kind"] == "Secret"}

    assert secrets == {"keystone-admin", "planetexpress-bind", KEYS.name}


def test_a_namespace_without_resources_is_refused(server):
    with pytest.raises(RefusedError):
        call(server, lambda client: read_cluster(client, "default"))


@pytest.mark.slow
async def test_an_interrupted_restore_continues(saved, tmp_path):
    [backend] = [obj for obj in saved if obj["kind"] == BACKENDS.kind]
    backend["metadata"] |= {"deletionTimestamp": "2026-01-01T00:00:00Z", "finalizers": ["example.org/waits"]}

    async def state(client):
        objects = await objects_of(client, (*RESOURCES, *CHILDREN))
        managers = [[entry["manager"] for entry in obj["metadata"]["managedFields"]] for _, obj in objects]
        return managers, [(annotations_of(obj), obj.get("status"), is_terminating(obj)) for _, obj in objects]

    async with empty_cluster(tmp_path / "cluster") as client:
        await restore_cluster(client, saved)
        await lose_cluster(client)

        fence = Fence()
        await restore_cluster(client.fenced(fence), saved)
        expected = await state(client)
        assert is_terminating(await client.get(BACKENDS, BACKEND))

        for allowed in range(fence.writes):
            await lose_cluster(client)
            with pytest.raises(Killed):
                await restore_cluster(client.fenced(Fence(allowed)), saved)

            restored = await restored_resources(client)
            assert not restored or await resuming.obstacles(client, restored, (), (), {})

            await restore_cluster(client, saved)
            assert await state(client) == expected, allowed


async def test_other_keys_are_never_mixed_with_a_backup(saved, tmp_path):
    async with empty_cluster(tmp_path / "cluster") as client:
        await restore_cluster(client, [obj for obj in saved if obj["kind"] in ("Namespace", "Secret")])
        await client.patch(SECRETS, KEYS, {"stringData": {"0": "new"}})

        with pytest.raises(RefusedError, match=KEYS.name):
            await restore_cluster(client, saved)
        assert not await restored_resources(client)


async def test_a_newer_secret_of_the_user_stays(saved, tmp_path):
    bind = Key("openstack", "planetexpress-bind")
    async with empty_cluster(tmp_path / "cluster") as client:
        await restore_cluster(client, [obj for obj in saved if obj["kind"] in ("Namespace", "Secret")])
        newer = await client.patch(SECRETS, bind, {"stringData": {"password": "new"}})

        assert [named.key for named in (await restore_cluster(client, saved)).kept] == [bind]
        assert (await client.get(SECRETS, bind))["data"] == newer["data"]


async def test_a_field_that_the_cluster_would_drop_stops_the_restore(saved, tmp_path):
    next(obj for obj in saved if obj["kind"] == BACKENDS.kind)["spec"]["ofALaterRelease"] = True

    async with empty_cluster(tmp_path / "cluster") as client:
        with pytest.raises(RefusedError, match="ofALaterRelease"):
            await restore_cluster(client, saved)
        assert not await restored_resources(client)


async def test_a_keystone_waits_for_a_backend_that_left_the_manifests(saved, tmp_path):
    async with empty_cluster(tmp_path / "cluster") as client:
        await restore_cluster(client, saved)
        restored = await restored_resources(client)
        undeclared = [named for named in restored if named.resource == BACKENDS]

        assert [named.key for named in await resuming.obstacles(client, restored, undeclared, (), {})] == [KEYSTONE_KEY]


@pytest.mark.parametrize("name", ["cluster-0.9.0.json", "cluster-0.10.0.tar.gz"])
async def test_a_recorded_backup_restores(name, tmp_path):
    async with empty_cluster(tmp_path / "cluster") as client:
        await restore_cluster(client, read_objects(RECORDED / name))
        backend = await client.get(BACKENDS, BACKEND)

        assert backend["status"]["accepted"]["settings"]["ldap"]["users"]["filter"] == "(!(uid=leela))"
        assert RESTORED in annotations_of(backend)
        assert (await client.get(SECRETS, KEYS))["data"]


def written(layout, name, content):
    out = io.BytesIO()
    with archive.writing(out, layout) as writer:
        writer.add_bytes(name, content)
    return out.getvalue()


NEWER = archive.CLUSTER._replace(formats={"format": 1, "clusterFormat": 2})
UNREADABLE = {
    "a machine's": (written(archive.MACHINE, archive.STORE, b""), "--data"),
    "newer": (written(NEWER, archive.OBJECTS, b"[]"), "clusterFormat 2"),
    "truncated": (written(archive.CLUSTER, archive.OBJECTS, b"[]")[:-9], "damaged"),
    "another file": (gzip.compress(b"text"), "damaged"),
    "truncated JSON": (b'{"kind": "Secret", "metadata": {"name": "a"}}\n{"kind"', "damaged"),
    "another kind": (json.dumps({"kind": "Pod", "metadata": {"name": "a"}}).encode(), "object 1"),
}


@pytest.mark.parametrize(("content", "text"), UNREADABLE.values(), ids=UNREADABLE)
def test_unreadable_file(content, text, tmp_path):
    (tmp_path / "backup").write_bytes(content)

    with pytest.raises(InputError, match=text):
        read_objects(tmp_path / "backup")


def test_a_machine_refuses_the_backup_of_a_cluster(moorage, tmp_path):
    write_objects(tmp_path / "all.tar.gz", [])

    assert "--context" in moorage("restore", "all.tar.gz", "--data", tmp_path / "data").stderr
    assert not (tmp_path / "data").exists()
