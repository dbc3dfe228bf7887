"""The contents of volumes, and how they are updated in running containers."""

import base64
import json
import os
from pathlib import Path

import pytest
from tests.node.support import FOREVER
from tests.waiting import until

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key
from moorage.kube.resources import CONFIG_MAPS, EVENTS, PODS, PVCS, SECRETS
from moorage.node.pods.environment import Missing, PodContext
from moorage.node.pods.payload import Content, payload
from moorage.node.pods.volumes import PodVolumes, claim_folder, write

from .conftest import PYTHON, Machine, is_ready, phase, pod

CONFIG: JsonObject = {
    "kind": "ConfigMap",
    "data": {"a": "A", "b": "B"},
    "binaryData": {"c": base64.b64encode(b"\xff").decode()},
}
SECRET: JsonObject = {"kind": "Secret", "data": {"key": base64.b64encode(b"s3cret").decode()}}
POD: JsonObject = {
    "metadata": {"name": "p", "namespace": "n", "uid": "u", "labels": {"b": "2", "a": 'q"1'}},
    "spec": {"containers": [{"name": "main", "resources": {"limits": {"cpu": "1500m", "memory": "64Mi"}}}]},
}


def facts(**objects: JsonObject) -> PodContext:
    return PodContext(POD, lambda kind, name: objects.get(name), "127.96.0.1")


def test_a_config_map_gives_a_file_for_each_key() -> None:
    found = payload({"name": "v", "configMap": {"name": "cm", "defaultMode": 0o400}}, facts(cm=CONFIG))
    assert found == {"a": Content(b"A", 0o400), "b": Content(b"B", 0o400), "c": Content(b"\xff", 0o400)}


def test_items_choose_keys_paths_and_modes() -> None:
    items = [{"key": "key", "path": "deep/er/k", "mode": 0o440}]
    found = payload({"name": "v", "secret": {"secretName": "s", "items": items}}, facts(s=SECRET))
    assert found == {"deep/er/k": Content(b"s3cret", 0o440)}


def test_missing_source_is_reported_unless_optional() -> None:
    with pytest.raises(Missing, match='secret "s" not found'):
        payload({"name": "v", "secret": {"secretName": "s"}}, facts())
    assert payload({"name": "v", "secret": {"secretName": "s", "optional": True}}, facts()) == {}
    with pytest.raises(Missing, match="nokey"):
        payload({"name": "v", "configMap": {"name": "cm", "items": [{"key": "nokey", "path": "x"}]}}, facts(cm=CONFIG))


def test_the_downward_api_and_projections_share_one_folder() -> None:
    limit = {"containerName": "main", "resource": "limits.memory", "divisor": "1Mi"}
    fields = [
        {"path": "labels", "fieldRef": {"fieldPath": "metadata.labels"}},
        {"path": "memory", "resourceFieldRef": limit},
    ]
    sources = [{"downwardAPI": {"items": fields}}, {"secret": {"name": "s"}}]
    found = payload({"name": "v", "projected": {"sources": sources, "defaultMode": 0o600}}, facts(s=SECRET))
    assert {name: item.data for name, item in found.items()} == {
        "labels": b'a="q\\"1"\nb="2"',
        "memory": b"64",
        "key": b"s3cret",
    }
    assert {item.mode for item in found.values()} == {0o600}


@pytest.mark.parametrize("path", ["/etc/x", "../x", "a/../../x", "..data/x"])
def test_an_item_cannot_leave_its_volume(path: str) -> None:
    with pytest.raises(InputError, match="must not leave"):
        payload({"name": "v", "configMap": {"name": "cm", "items": [{"key": "a", "path": path}]}}, facts(cm=CONFIG))


def _looping(folder: Path) -> Path:
    (folder / "loop").symlink_to(folder / "loop")
    return folder / "loop"


@pytest.mark.parametrize("kind", ["", "Directory", "DirectoryOrCreate", "FileOrCreate"])
def test_inaccessible_host_path_reports_the_os_error(tmp_path: Path, kind: str) -> None:
    pod_volumes = PodVolumes(tmp_path / "v", tmp_path / "claims")
    looping = {_looping(tmp_path): "too many levels of symbolic links|file exists"}
    for path, why in {**looping, Path("/" + "a" * 300): "name too long"}.items():
        with pytest.raises(InputError, match=f"volume 'h': hostPath {path}: .*({why})"):
            pod_volumes.prepare([{"name": "h", "hostPath": {"path": str(path), "type": kind}}], facts())


def test_host_path_under_a_file_or_of_the_wrong_type_is_missing(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    pod_volumes = PodVolumes(tmp_path / "v", tmp_path / "claims")
    for path, kind in ((tmp_path / "file" / "x", ""), (tmp_path / "file", "Directory"), (tmp_path / "none", "")):
        with pytest.raises(Missing, match="is not there"):
            pod_volumes.prepare([{"name": "h", "hostPath": {"path": str(path), "type": kind}}], facts())


def test_volume_write_error_is_reported(tmp_path: Path) -> None:
    (tmp_path / "v").write_text("in the way")
    pod_volumes, volumes = (
        PodVolumes(tmp_path / "v", tmp_path / "claims"),
        [{"name": "s", "secret": {"secretName": "s"}}],
    )
    with pytest.raises(InputError, match="volume 's': not a directory"):
        pod_volumes.prepare(volumes, facts(s=SECRET))
    with pytest.raises(InputError, match="volume 's': not a directory"):
        pod_volumes.refresh(volumes, facts(s=SECRET))


async def test_inaccessible_host_path_is_reported_in_the_status_and_an_event(machine: Machine) -> None:
    volumes = [{"name": "h", "hostPath": {"path": str(_looping(machine.data.parent))}}]
    container = {"volumeMounts": [{"name": "h", "mountPath": "/h"}]}
    await machine.client.create(PODS, pod("looks", "/bin/true", container=container, volumes=volumes))
    await machine.until(PODS, "looks", lambda item: "too many levels" in json.dumps(item.get("status")))

    async def has_event() -> bool:
        events = (await machine.client.list(EVENTS, "default")).items
        return any(item["reason"] == "FailedMount" and "too many levels" in json.dumps(item) for item in events)

    await until(has_event)


def test_update_is_atomic_and_skipped_if_unchanged(tmp_path: Path) -> None:
    assert write(tmp_path / "v", {"a": Content(b"1", 0o640), "d/b": Content(b"1", 0o600)})
    held = os.open(tmp_path / "v", os.O_RDONLY)
    first = os.readlink(tmp_path / "v" / "..data")
    assert not write(tmp_path / "v", {"a": Content(b"1", 0o640), "d/b": Content(b"1", 0o600)})
    assert write(tmp_path / "v", {"a": Content(b"2", 0o640), "c": Content(b"2", 0o600)})
    assert os.readlink(tmp_path / "v" / "..data") != first
    assert sorted(name for name in os.listdir(held) if not name.startswith("..")) == ["a", "c"]
    assert (tmp_path / "v" / "a").read_bytes() == b"2"
    assert (tmp_path / "v" / "a").stat().st_mode & 0o777 == 0o640
    os.close(held)


def test_unsupported_volume_type_is_reported(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="nfs"):
        PodVolumes(tmp_path, tmp_path).prepare([{"name": "v", "nfs": {"server": "x"}}], facts())


async def test_missing_mount_points_are_created(machine: Machine) -> None:
    await machine.client.create(CONFIG_MAPS, _object("ConfigMap", "cm", data={"keystone.conf": "[x]", "hosts": "h"}))
    mounts = [
        {"name": "cm", "mountPath": "/etc/keystone/keystone.conf.d", "readOnly": True},
        {"name": "scratch", "mountPath": "/etc/keystone/fernet-keys"},
        {"name": "cm", "mountPath": "/opt/one/file.conf", "subPath": "keystone.conf"},
        {"name": "scratch", "mountPath": "/usr/share/new/place"},
        {"name": "scratch", "mountPath": "/run/pod"},
        {"name": "scratch", "mountPath": "/var/outer"},
        {"name": "inner", "mountPath": "/var/outer/inner"},
    ]
    volumes = [
        {"name": "cm", "configMap": {"name": "cm"}},
        {"name": "scratch", "emptyDir": {}},
        {"name": "inner", "emptyDir": {}},
    ]
    script = (
        "import os, json\n"
        "open('/run/pod/x', 'w').write('1'); open('/var/outer/inner/y', 'w').write('2')\n"
        "print(json.dumps([sorted(os.listdir('/etc/keystone')), open('/etc/keystone/keystone.conf.d/keystone.conf').read(),"
        " open('/opt/one/file.conf').read(), os.listdir('/usr/share/new/place'), os.listdir('/var/outer/inner'),"
        " os.path.exists('/usr/share/zoneinfo'), os.access('/etc/keystone', os.W_OK)]))"
    )
    desired = pod(
        "mounts", PYTHON, "-c", script, restartPolicy="Never", volumes=volumes, container={"volumeMounts": mounts}
    )
    await machine.client.create(PODS, desired)
    await machine.until(PODS, "mounts", phase("Succeeded"))
    names, conf, single, place, inner, zones, writable = json.loads(machine.log("mounts")[0])
    assert names == ["fernet-keys", "keystone.conf.d"]
    assert (conf, single, inner) == ("[x]", "[x]", ["y"])
    assert sorted(place) == ["inner", "x"]
    assert zones
    assert not writable


async def test_secret_update_reaches_a_running_pod(machine: Machine) -> None:
    await machine.client.create(SECRETS, _object("Secret", "keys", stringData={"0": "old"}))
    script = "import os, time\nwhile open('/keys/0').read() == 'old' or not os.path.exists('/keys/1'): time.sleep(0.02)\nprint(open('/keys/0').read(), open('/keys/1').read())"
    mounts = {"volumeMounts": [{"name": "keys", "mountPath": "/keys"}]}
    volumes = [{"name": "keys", "secret": {"secretName": "keys", "defaultMode": 0o400}}]
    desired = pod(
        "reads",
        PYTHON,
        "-c",
        script,
        restartPolicy="Never",
        volumes=volumes,
        container=mounts,
        securityContext={"runAsUser": 42424},
    )
    await machine.client.create(PODS, desired)
    await machine.until(PODS, "reads", is_ready)
    await machine.client.patch(SECRETS, Key("default", "keys"), {"stringData": {"0": "new", "1": "more"}})
    await machine.until(PODS, "reads", phase("Succeeded"))
    assert machine.log("reads") == ["new more"]


async def test_deleted_claim_waits_for_its_pods_and_its_directory_is_removed(machine: Machine) -> None:
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    await machine.client.create(PVCS, _object("PersistentVolumeClaim", "d", spec=spec))
    claim = await machine.until(PVCS, "d", lambda item: item["metadata"].get("finalizers"))
    volumes = [{"name": "d", "persistentVolumeClaim": {"claimName": "d"}}]
    mounts = {"volumeMounts": [{"name": "d", "mountPath": "/d"}]}
    await machine.client.create(PODS, pod("user", *FOREVER, volumes=volumes, container=mounts))
    await machine.until(PODS, "user", is_ready)
    folder = claim_folder(machine.data / "volumes", claim)
    assert folder.is_dir()
    await machine.client.delete(PVCS, Key("default", "d"))
    held = await machine.client.get(PVCS, Key("default", "d"))
    assert held["metadata"]["deletionTimestamp"]
    await machine.client.delete(PODS, Key("default", "user"))
    await machine.gone(PVCS, "d")
    assert not (machine.data / "volumes" / "default").exists()
    assert not (machine.data / "logs" / "default").exists()


async def test_claim_deleted_while_the_node_was_down_is_cleaned_up(machine: Machine) -> None:
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    await machine.client.create(PVCS, _object("PersistentVolumeClaim", "d", spec=spec))
    claim = await machine.until(PVCS, "d", lambda item: item["metadata"].get("finalizers"))
    claim_folder(machine.data / "volumes", claim).mkdir(parents=True)
    await machine.stop()
    await machine.client.delete(PVCS, Key("default", "d"))
    await machine.start()
    await machine.gone(PVCS, "d")
    assert not (machine.data / "volumes" / "default").exists()


async def test_a_claim_outlives_its_pods(machine: Machine) -> None:
    claim = _object(
        "PersistentVolumeClaim",
        "data",
        spec={"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
    )
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    mounts = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    spec = {"restartPolicy": "Never", "volumes": volumes, "container": mounts}
    await machine.client.create(PODS, pod("writes", "/bin/sh", "-c", "echo kept > /data/f", **spec))
    await machine.until(PODS, "writes", lambda item: 'claim \\"data\\" not found' in json.dumps(item.get("status")))
    await machine.client.create(PVCS, claim)
    await machine.until(PODS, "writes", phase("Succeeded"))
    await machine.client.delete(PODS, Key("default", "writes"))
    await machine.client.create(PODS, pod("reads", "/bin/cat", "/data/f", **spec))
    await machine.until(PODS, "reads", phase("Succeeded"))
    assert machine.log("reads") == ["kept"]


def _object(kind: str, name: str, **parts: object) -> JsonObject:
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "namespace": "default"}, **parts}
