"""Pods are isolated from the host and from each other. No test here writes to a kernel setting."""

import json
import os
import subprocess
from pathlib import Path

import pytest
from tests.node.support import FOREVER, KERNEL_ACCESS_SCRIPT, as_root, container_status

from moorage.core.meta import JsonObject
from moorage.kube.resources import PODS, PVCS, SECRETS
from moorage.node.pods import launch, stage
from moorage.node.pods.directories import chown_tree, create_below
from moorage.node.pods.source import Source
from moorage.node.pods.users import FIRST_OF_NAMESPACES, FIRST_OF_PODS, user_of

from .conftest import PYTHON, Machine, is_ready, phase, pod


def process_status(pid: int) -> dict[str, str]:
    """The fields of /proc/PID/status."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return {name: value.strip() for name, _, value in (line.partition(":") for line in lines)}


def container_pid(machine: Machine, found: JsonObject) -> int:
    """The host PID of the first process in the pod's container `main`."""
    folder = machine.data / "node" / "pods" / found["metadata"]["uid"] / "containers" / "main"
    (newest,) = sorted(folder.glob("[0-9]*"))[-1:]
    return int(json.loads((newest / "state.json").read_text())["pid"])


def as_user(user: int, *command: str) -> str:
    """Run a command as another user, assert that it fails, and return its stderr."""
    ran = subprocess.run(command, user=user, group=user, extra_groups=[], capture_output=True, text=True)
    assert ran.returncode != 0
    return ran.stderr


async def running(machine: Machine, name: str, **spec: object) -> tuple[JsonObject, dict[str, str]]:
    await machine.client.create(PODS, pod(name, *FOREVER, **spec))
    found = await machine.until(PODS, name, is_ready)
    return found, process_status(container_pid(machine, found))


@as_root
@pytest.mark.parametrize("context", [{}, {"runAsUser": 0}, {"runAsUser": 42424, "runAsGroup": 1}])
async def test_pod_is_never_root_on_the_host(machine: Machine, context: JsonObject) -> None:
    found, status = await running(machine, "who", securityContext=context)
    user = user_of(found, found["status"]["podIP"], machine.data)
    assert user is not None
    assert user >= FIRST_OF_PODS
    assert (status["Uid"], status["Gid"]) == ("\t".join([str(user)] * 4),) * 2
    assert (status["Groups"], status["NoNewPrivs"]) == ("", "1")
    assert {int(status[name], 16) for name in ("CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb")} == {0}


async def test_kernel_settings_are_read_only_and_sensitive_files_are_masked(machine: Machine) -> None:
    """A writable core_pattern would give root on the host. The script opens files but writes nothing."""
    await machine.client.create(PODS, pod("tries", PYTHON, "-c", KERNEL_ACCESS_SCRIPT, restartPolicy="Never"))
    await machine.until(PODS, "tries", phase("Succeeded"))
    output = json.loads(machine.log("tries")[0])
    assert set(output["written"].values()) <= {"EROFS", "EACCES", "EPERM", "ENOENT"}
    assert output["readonly"] == [True] * 4
    assert (output["read"], output["acpi"], output["stdout"]) == (0, [], "opened")
    assert os.geteuid() != 0 or output["processes"] == stage.PROCESSES


async def test_pod_cannot_create_a_user_namespace(machine: Machine) -> None:
    script = "import ctypes; print(ctypes.CDLL(None).unshare(0x10000000))"
    await machine.client.create(PODS, pod("deeper", PYTHON, "-c", script, restartPolicy="Never"))
    await machine.until(PODS, "deeper", phase("Succeeded"))
    assert machine.log("deeper") == ["-1"]


async def test_secret_volume_is_not_world_readable(machine: Machine) -> None:
    """Keystone warns if its key repository is."""
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s", "namespace": "default"}}
    await machine.client.create(SECRETS, {**secret, "stringData": {"k": "v"}})
    script = "import os; print(oct(os.stat('/s').st_mode & 0o7777), os.listdir('/s/..data'), open('/s/k').read(), os.access('/s', os.R_OK))"
    volumes = [{"name": "s", "secret": {"secretName": "s", "items": [{"key": "k", "path": "k"}]}}]
    desired = pod(
        "reads",
        PYTHON,
        "-c",
        script,
        restartPolicy="Never",
        volumes=volumes,
        securityContext={"runAsUser": 42424, "runAsGroup": 42424},
        container={"volumeMounts": [{"name": "s", "mountPath": "/s"}]},
    )
    await machine.client.create(PODS, desired)
    await machine.until(PODS, "reads", phase("Succeeded"))
    assert machine.log("reads") == ["0o750 ['k'] v True"]


@as_root
async def test_pods_have_different_users_and_cannot_read_each_other(machine: Machine) -> None:
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s", "namespace": "default"}}
    await machine.client.create(SECRETS, {**secret, "stringData": {"k": "v"}})
    volume = {"volumes": [{"name": "s", "secret": {"secretName": "s"}}]}
    mounts = {"volumeMounts": [{"name": "s", "mountPath": "/s"}]}
    first, status = await running(machine, "first", container=mounts, **volume)
    _, other = await running(machine, "second")
    assert status["Uid"] != other["Uid"]
    file = machine.data / "node" / "pods" / first["metadata"]["uid"] / "volumes" / "s" / "k"
    stranger = int(other["Uid"].split()[0])
    pid = container_pid(machine, first)
    for path in (file, Path(f"/proc/{pid}/environ"), Path(f"/proc/{pid}/root"), Path(f"/proc/{pid}/mem")):
        assert "ermission denied" in as_user(stranger, "/bin/cat", str(path))
    assert "not permitted" in as_user(stranger, "/bin/kill", "-s", "0", str(pid))
    assert file.stat().st_uid == int(status["Uid"].split()[0])


async def test_data_directory_mode_is_reset_to_0700(machine: Machine) -> None:
    await machine.stop()
    machine.data.chmod(0o755)
    await machine.start()
    await running(machine, "any")
    assert machine.data.stat().st_mode & 0o777 == 0o700


@as_root
async def test_pods_sharing_a_claim_share_a_user(machine: Machine) -> None:
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "d", "namespace": "default"}}
    await machine.client.create(PVCS, {**claim, "spec": spec})
    volumes = [{"name": "d", "persistentVolumeClaim": {"claimName": "d"}}]
    mounts = {"volumeMounts": [{"name": "d", "mountPath": "/d"}]}
    script = "umask 077; echo x >> /d/f; cat /d/f; echo $(stat -c %u:%a /d/f)"
    for name, inside in (("one", 42424), ("two", 33)):
        context = {"runAsUser": inside}
        await machine.client.create(
            PODS,
            pod(
                name,
                "/bin/sh",
                "-c",
                script,
                restartPolicy="Never",
                volumes=volumes,
                container=mounts,
                securityContext=context,
            ),
        )
        await machine.until(PODS, name, phase("Succeeded"))
    assert machine.log("two") == ["x", "x", "33:600"]
    (file,) = (machine.data / "volumes").glob("default/d/*/f")
    assert file.stat().st_uid >= FIRST_OF_NAMESPACES


async def test_exec_probe_runs_with_the_containers_privileges(machine: Machine) -> None:
    """Entering a user namespace grants all capabilities, so the probe must drop them."""
    probe_spec = {
        "exec": {"command": ["/bin/sh", "-c", "cat /proc/self/status > /out/status; id -u > /out/id"]},
        "periodSeconds": 1,
    }
    container = {"readinessProbe": probe_spec, "volumeMounts": [{"name": "out", "mountPath": "/out"}]}
    volumes = [{"name": "out", "emptyDir": {}}]
    found, main = await running(
        machine, "asked", container=container, volumes=volumes, securityContext={"runAsUser": 0}
    )
    out = machine.data / "node" / "pods" / found["metadata"]["uid"] / "volumes" / "out"
    lines = (out / "status").read_text().splitlines()
    inside = {name: value.strip() for name, _, value in (line.partition(":") for line in lines)}
    assert (out / "id").read_text() == "0\n"
    assert str((out / "status").stat().st_uid) == main["Uid"].split()[0]
    assert {int(inside[name], 16) for name in ("CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb")} == {0}
    assert (inside["NoNewPrivs"], inside["Uid"]) == ("1", "0\t0\t0\t0")


@pytest.mark.parametrize("path", ["/", "/proc", "/proc/sys", "/sys/fs", "/dev", "/dev/mem", "/m/../etc", "//proc/./1"])
async def test_mount_over_root_or_kernel_directories_is_refused(machine: Machine, path: str) -> None:
    container = {"volumeMounts": [{"name": "v", "mountPath": path}]}
    await machine.client.create(
        PODS, pod("over", "/bin/true", container=container, volumes=[{"name": "v", "emptyDir": {}}])
    )
    found = await machine.until(PODS, "over", lambda item: "mountPath" in json.dumps(item.get("status")))
    assert container_status(found)["state"]["waiting"]["reason"] == "CreateContainerError"
    assert "mountPath" in container_status(found)["state"]["waiting"]["message"]


async def test_volume_may_be_mounted_at_dev_shm(machine: Machine) -> None:
    container = {"volumeMounts": [{"name": "v", "mountPath": "/dev/shm"}]}
    desired = pod("shm", "/bin/sh", "-c", "echo x > /dev/shm/x", restartPolicy="Never", container=container)
    desired["spec"]["volumes"] = [{"name": "v", "emptyDir": {"medium": "Memory"}}]
    await machine.client.create(PODS, desired)
    await machine.until(PODS, "shm", phase("Succeeded"))


@pytest.mark.parametrize("place", ["", "node", "..", "/proc", "/sys/kernel", "/dev", "/"])
async def test_host_path_to_moorage_data_or_kernel_directories_is_refused(machine: Machine, place: str) -> None:
    volumes = [{"name": "v", "hostPath": {"path": str((machine.data / place).resolve())}}]
    container = {"volumeMounts": [{"name": "v", "mountPath": "/v"}]}
    await machine.client.create(PODS, pod("looks", "/bin/true", container=container, volumes=volumes))
    found = await machine.until(PODS, "looks", lambda item: "cannot be mounted" in json.dumps(item.get("status")))
    assert found["status"]["phase"] == "Pending"


async def test_sub_path_cannot_escape_through_a_symlink(machine: Machine) -> None:
    outside = machine.data.parent / "outside"
    outside.mkdir()
    volumes = [{"name": "v", "emptyDir": {}}]
    plant = {
        "name": "plant", "image": "moorage/host", "command": ["/bin/ln", "-s", str(outside), "/v/link"],
        "volumeMounts": [{"name": "v", "mountPath": "/v"}],
    }  # fmt: skip
    container = {"volumeMounts": [{"name": "v", "mountPath": "/x", "subPath": "link/made"}]}
    await machine.client.create(
        PODS, pod("sly", "/bin/true", container=container, volumes=volumes, initContainers=[plant])
    )
    await machine.until(PODS, "sly", lambda item: "leaves the volume" in json.dumps(item.get("status")))
    assert list(outside.iterdir()) == []


def test_create_below_never_follows_symlinks(tmp_path: Path) -> None:
    (tmp_path / "root").mkdir()
    (tmp_path / "away").mkdir()
    (tmp_path / "root" / "link").symlink_to(tmp_path / "away")
    create_below(tmp_path / "root", Path("a/b"), None, mode=0o777)
    create_below(tmp_path / "root", Path("a/c/file"), None, is_file=True)
    create_below(tmp_path / "root", Path("a/c/file"), None, is_file=True)
    assert (tmp_path / "root/a/b").stat().st_mode & 0o777 == 0o777
    assert (tmp_path / "root/a/c/file").is_file()
    with pytest.raises(OSError, match=r"link|directory"):
        create_below(tmp_path / "root", Path("link/x"), None)
    assert list((tmp_path / "away").iterdir()) == []


@as_root
@pytest.mark.e2e
def test_chown_tree_does_not_follow_symlinks(tmp_path: Path) -> None:
    (tmp_path / "root/deep").mkdir(parents=True)
    (tmp_path / "away").touch()
    (tmp_path / "root/deep/link").symlink_to(tmp_path / "away")
    chown_tree(tmp_path / "root", FIRST_OF_PODS)
    assert (tmp_path / "root/deep").stat().st_uid == FIRST_OF_PODS
    assert (tmp_path / "root/deep/link").lstat().st_uid == FIRST_OF_PODS
    assert (tmp_path / "away").stat().st_uid == 0


@as_root
@pytest.mark.e2e
async def test_source_replaced_by_a_symlink_is_not_mounted(tmp_path: Path) -> None:
    """A pod could swap a subPath between the node's check and the mount."""
    (tmp_path / "swapped").symlink_to("/root")
    bound = ["--unshare-user", "--ro-bind", Source("/usr"), "/usr", "--ro-bind", Source(tmp_path / "swapped"), "/x"]
    supervisor = launch.install(tmp_path / "supervisor")
    what = launch.LaunchSpec(
        bound, ["/usr/bin/true"], {}, (1, 1), tmp_path / "log", user=FIRST_OF_PODS, supervisor=supervisor
    )
    run = await launch.start(tmp_path / "run", what)
    await run.ended.wait()
    assert run.exit is not None
    assert run.exit.start_error == f"{tmp_path}/swapped: has become a link"


def test_pod_user_is_per_address_or_with_a_claim_per_namespace(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    plain = {"metadata": {"namespace": "a"}, "spec": {}}
    sharing = {"metadata": {"namespace": "a"}, "spec": {"volumes": [{"persistentVolumeClaim": {"claimName": "c"}}]}}
    elsewhere = {**sharing, "metadata": {"namespace": "b"}}
    data = Path("/data")
    assert user_of(plain, "127.96.0.1", data) == FIRST_OF_PODS + 1
    assert user_of(plain, "127.96.1.0", data) == FIRST_OF_PODS + 256
    assert user_of(sharing, "127.96.0.1", data) == user_of(sharing, "127.96.0.2", data)
    assert user_of(sharing, "127.96.0.1", data) != user_of(elsewhere, "127.96.0.1", data)
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    assert user_of(plain, "127.96.0.1", data) is None
