"""Pods in sandboxes: their environment, startup, restarts and shutdown."""

import json
import os
import uuid
from contextlib import suppress
from pathlib import Path

import pytest
from tests.node.support import FOREVER, container_status
from tests.waiting import until

from moorage.core.meta import JsonObject, Key
from moorage.kube.resources import CONFIG_MAPS, EVENTS, PODS, SECRETS
from moorage.node.cgroups import Cgroups

from .conftest import PYTHON, Machine, is_ready, phase, pod


def sleep_of_this_test(seconds: int) -> tuple[str, str]:
    """A sleep command with a unique duration, to tell its process from those of parallel tests."""
    return ("/usr/bin/sleep", f"{seconds}.{uuid.uuid4().int % 10**15:015d}")


async def test_successful_pod_keeps_its_log(machine: Machine) -> None:
    await machine.client.create(PODS, pod("once", "/bin/sh", "-c", "echo out; echo err >&2", restartPolicy="Never"))
    found = await machine.until(PODS, "once", phase("Succeeded"))
    assert container_status(found)["state"]["terminated"]["exitCode"] == 0
    assert container_status(found)["state"]["terminated"]["reason"] == "Completed"
    assert sorted(machine.log("once")) == ["err", "out"]


async def test_a_pod_sees_its_own_processes_a_read_only_root_and_its_user(machine: Machine) -> None:
    script = (
        "import os, json\n"
        "def tries(path):\n"
        "    try: open(path, 'w').close(); return True\n"
        "    except OSError: return False\n"
        "print(json.dumps({'pids': sum(name.isdigit() for name in os.listdir('/proc')), 'uid': os.getuid(), 'gid': os.getgid(),"
        " 'root': tries('/usr/x'), 'slash': tries('/x'), 'tmp': tries('/tmp/x'), 'host': os.path.exists('/root/.bashrc'),"
        " 'new': 'NoNewPrivs:\\t1' in open('/proc/self/status').read(), 'name': os.uname().nodename}))"
    )
    context = {"runAsUser": 42424, "runAsGroup": 42425}
    await machine.client.create(
        PODS, pod("inside", PYTHON, "-c", script, restartPolicy="Never", securityContext=context)
    )
    await machine.until(PODS, "inside", phase("Succeeded"))
    assert json.loads(machine.log("inside")[0]) == {
        "pids": 1, "uid": 42424, "gid": 42425, "root": False, "slash": False, "tmp": True, "host": False, "new": True,
        "name": "inside",
    }  # fmt: skip


async def test_environment_comes_from_values_fields_secrets_and_config_maps(machine: Machine) -> None:
    await machine.client.create(SECRETS, _object("Secret", "s", stringData={"password": "p$(X)"}))
    await machine.client.create(CONFIG_MAPS, _object("ConfigMap", "c", data={"A": "1", "B": "2"}))
    env = [
        {"name": "IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}},
        {"name": "NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
        {"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "s", "key": "password"}}},
        {"name": "BOTH", "value": "$(A)-$(NAME)-$$(NAME)-$(NOBODY)"},
    ]
    container = {"env": env, "envFrom": [{"configMapRef": {"name": "c"}}], "args": ["$(BOTH)", "$(PASSWORD)"]}
    script = "import os, sys, json; print(json.dumps([sys.argv[1:], os.environ['IP'], os.environ['B']]))"
    await machine.client.create(PODS, pod("env", PYTHON, "-c", script, restartPolicy="Never", container=container))
    found = await machine.until(PODS, "env", phase("Succeeded"))
    words = ["1-env-$(NAME)-$(NOBODY)", "p$(X)"]
    assert json.loads(machine.log("env")[0]) == [words, found["status"]["podIP"], "2"]


async def test_secret_variable_is_in_no_command_line(machine: Machine) -> None:
    await machine.client.create(SECRETS, _object("Secret", "s", stringData={"password": "hunter2-unseen"}))
    env = [{"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "s", "key": "password"}}}]
    await machine.client.create(PODS, pod("quiet", *FOREVER, container={"env": env}))
    await machine.until(PODS, "quiet", is_ready)
    assert b"hunter2-unseen" not in _all_command_lines()


async def test_secret_variable_or_argument_is_never_written_to_disk(machine: Machine) -> None:
    """A restarted node must still pass the variable to probes."""
    await machine.client.create(SECRETS, _object("Secret", "s", stringData={"password": "hunter2-unseen"}))
    env = [{"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "s", "key": "password"}}}]
    probe_spec = machine.data.parent / "asked"
    probe_spec.write_text("hunter2-unseen")
    probe = {"exec": {"command": ["/bin/sh", "-c", 'test "$PASSWORD" = "$(cat /asked)"']}, "failureThreshold": 1}
    mounts = {"volumeMounts": [{"name": "asked", "mountPath": "/asked"}]}
    container = {"env": env, "readinessProbe": {**probe, "periodSeconds": 1}, **mounts}
    volumes = {"volumes": [{"name": "asked", "hostPath": {"path": str(probe_spec)}}]}
    await machine.stop()
    await machine.start(leave_pods=True)
    await machine.client.create(PODS, pod("keeps", *FOREVER, "$(PASSWORD)", container=container, **volumes))
    await machine.client.create(PODS, pod("ends", "/bin/true", restartPolicy="Never", container={"env": env}))
    await machine.until(PODS, "keeps", is_ready)
    await machine.until(PODS, "ends", phase("Succeeded"))
    await machine.stop()
    await machine.start()
    probe_spec.write_text("another")
    await machine.until(PODS, "keeps", lambda found: not is_ready(found))
    probe_spec.write_text("hunter2-unseen")
    await machine.until(PODS, "keeps", is_ready)
    files = [path for path in (machine.data / "node").rglob("*") if path.is_file()]
    assert not [path for path in files if b"hunter2-unseen" in path.read_bytes()]


async def test_pod_waits_for_a_missing_secret(machine: Machine) -> None:
    env = [{"name": "P", "valueFrom": {"secretKeyRef": {"name": "late", "key": "p"}}}]
    await machine.client.create(PODS, pod("waits", *FOREVER, container={"env": env}))
    found = await machine.until(
        PODS, "waits", lambda item: (container_status(item).get("state") or {}).get("waiting", {}).get("message")
    )
    assert container_status(found)["state"]["waiting"] == {
        "reason": "CreateContainerConfigError",
        "message": 'secret "late" not found',
    }
    await machine.client.create(SECRETS, _object("Secret", "late", stringData={"p": "x"}))
    await machine.until(PODS, "waits", is_ready)


async def test_unknown_image_keeps_the_pod_pending_with_a_hint(machine: Machine) -> None:
    await machine.client.create(PODS, pod("nobody", "x", container={"image": "example/unknown:1"}))
    found = await machine.until(PODS, "nobody", lambda item: "ImageNotFound" in json.dumps(item.get("status")))
    assert found["status"]["phase"] == "Pending"
    assert "image.toml" in container_status(found)["state"]["waiting"]["message"]


async def test_a_failing_container_backs_off_and_keeps_its_previous_log(machine: Machine) -> None:
    await machine.client.create(PODS, pod("fails", "/bin/sh", "-c", "echo run; exit 3"))
    found = await machine.until(PODS, "fails", lambda item: container_status(item).get("restartCount", 0) >= 2)
    assert container_status(found)["lastState"]["terminated"]["exitCode"] == 3
    await machine.until(PODS, "fails", lambda item: "CrashLoopBackOff" in json.dumps(item["status"]))
    assert found["status"]["phase"] == "Running"


async def test_missing_command_is_a_start_error(machine: Machine) -> None:
    await machine.client.create(PODS, pod("typo", "/no/such/program", restartPolicy="Never"))
    found = await machine.until(PODS, "typo", phase("Failed"))
    ended = container_status(found)["state"]["terminated"]
    assert (ended["reason"], ended["exitCode"]) == ("StartError", 128)
    assert "/no/such/program" in ended["message"]


async def test_init_containers_run_in_order_first(machine: Machine) -> None:
    volume = {"volumes": [{"name": "work", "emptyDir": {}}]}
    mounts = {"volumeMounts": [{"name": "work", "mountPath": "/work/here"}]}
    first = {"name": "a", "image": "moorage/host", "command": ["/bin/sh", "-c", "echo a > /work/here/order"], **mounts}
    second = {
        "name": "b",
        "image": "moorage/host",
        "command": ["/bin/sh", "-c", "echo b >> /work/here/order"],
        **mounts,
    }
    desired = pod(
        "inits",
        "/bin/cat",
        "/work/here/order",
        restartPolicy="Never",
        container=mounts,
        initContainers=[first, second],
        **volume,
    )
    await machine.client.create(PODS, desired)
    await machine.until(PODS, "inits", phase("Succeeded"))
    assert machine.log("inits") == ["a", "b"]


async def test_a_failing_init_container_fails_a_pod_that_never_restarts(machine: Machine) -> None:
    init = {"name": "bad", "image": "moorage/host", "command": ["/bin/false"]}
    await machine.client.create(PODS, pod("badinit", "/bin/true", restartPolicy="Never", initContainers=[init]))
    found = await machine.until(PODS, "badinit", phase("Failed"))
    assert "PodInitializing" in json.dumps(container_status(found)["state"])


async def test_sidecar_stops_after_the_main_containers(machine: Machine) -> None:
    sidecar = {"name": "side", "image": "moorage/host", "command": [*FOREVER], "restartPolicy": "Always"}
    await machine.client.create(PODS, pod("helped", "/bin/true", restartPolicy="Never", initContainers=[sidecar]))
    found = await machine.until(PODS, "helped", phase("Succeeded"))
    assert found["status"]["initContainerStatuses"][0]["state"]["terminated"]["exitCode"] == 0


async def test_deleted_pod_is_stopped_and_its_files_are_removed(machine: Machine) -> None:
    await machine.client.create(PODS, pod("goes", *FOREVER))
    found = await machine.until(PODS, "goes", is_ready)
    await until(lambda: machine.log("goes") == ["up"])
    await machine.client.delete(PODS, Key("default", "goes"))
    await machine.gone(PODS, "goes")
    assert not (machine.data / "node" / "pods" / found["metadata"]["uid"]).exists()
    assert not (machine.data / "logs" / "default" / "goes").exists()


async def test_pod_ignoring_sigterm_is_killed_after_the_grace_period(machine: Machine) -> None:
    long = sleep_of_this_test(600)
    await machine.client.create(PODS, pod("stubborn", *long, terminationGracePeriodSeconds=1))
    await machine.until(PODS, "stubborn", is_ready)
    await machine.client.delete(PODS, Key("default", "stubborn"))
    await machine.gone(PODS, "stubborn")
    assert not _runs_somewhere(long)


async def test_shortened_grace_period_interrupts_a_hook(machine: Machine) -> None:
    long, hook = sleep_of_this_test(600), sleep_of_this_test(300)
    container = {"lifecycle": {"preStop": {"exec": {"command": [*hook]}}}}
    desired = pod("patient", *long, container=container, terminationGracePeriodSeconds=600)
    await machine.client.create(PODS, desired)
    await machine.until(PODS, "patient", is_ready)
    await machine.client.delete(PODS, Key("default", "patient"))
    await until(lambda: _runs_somewhere(hook))
    body = {"apiVersion": "v1", "kind": "DeleteOptions", "gracePeriodSeconds": 1}
    await machine.client.raw("DELETE", PODS.path("default", "patient"), body=body)
    await machine.gone(PODS, "patient")
    assert not _runs_somewhere(long)
    assert not _runs_somewhere(hook)


async def test_node_shutdown_skips_only_sleep_hooks(machine: Machine) -> None:
    place = machine.data.parent / "shared"
    place.mkdir()
    place.chmod(0o777)
    mounts = {"volumeMounts": [{"name": "shared", "mountPath": "/shared"}]}
    volumes = [{"name": "shared", "hostPath": {"path": str(place)}}]
    hooks: dict[str, JsonObject] = {
        "waits": {"sleep": {"seconds": 300}},
        "sleeps": {"exec": {"command": ["sleep", "300"]}},
        "works": {"exec": {"command": ["/bin/sh", "-c", "echo done $POD_DRAINED > /shared/hook"]}},
    }
    for name, hook in hooks.items():
        container = {"lifecycle": {"preStop": hook}, **mounts}
        desired = pod(name, *FOREVER, container=container, volumes=volumes, terminationGracePeriodSeconds=600)
        await machine.client.create(PODS, desired)
        await machine.until(PODS, name, is_ready)
        await until(lambda name=name: machine.log(name) == ["up"])  # type: ignore[misc]
    await machine.stop()
    assert (place / "hook").read_text() == "done 1\n", "POD_DRAINED tells the hook that no more requests will arrive"


async def test_missing_bubblewrap_is_reported_without_counting_restarts(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("shutil.which", lambda _name: None)
    await machine.client.create(PODS, pod("lacks", *FOREVER))
    found = await machine.until(PODS, "lacks", lambda item: "bwrap" in json.dumps(item.get("status")))
    assert container_status(found)["state"]["waiting"]["reason"] == "CreateContainerError"
    assert "apt-get install bubblewrap" in container_status(found)["state"]["waiting"]["message"]
    monkeypatch.undo()
    assert machine.node is not None
    machine.node.sync_all()
    found = await machine.until(PODS, "lacks", is_ready)
    assert container_status(found)["restartCount"] == 0


async def test_a_pre_stop_hook_runs_in_the_container_before_the_signal(machine: Machine) -> None:
    place = machine.data.parent / "shared"
    place.mkdir()
    place.chmod(0o777)  # a hostPath stays under the machine's own permissions
    hook = {"preStop": {"exec": {"command": ["/bin/sh", "-c", "echo stopped by $HOOK$POD_DRAINED > /shared/hook"]}}}
    container = {
        "lifecycle": hook,
        "env": [{"name": "HOOK", "value": "hand"}],
        "volumeMounts": [{"name": "shared", "mountPath": "/shared"}],
    }
    volumes = [{"name": "shared", "hostPath": {"path": str(place)}}]
    await machine.client.create(PODS, pod("hooked", *FOREVER, container=container, volumes=volumes))
    await machine.until(PODS, "hooked", is_ready)
    await machine.client.delete(PODS, Key("default", "hooked"))
    await machine.gone(PODS, "hooked")
    assert (place / "hook").read_text() == "stopped by hand\n"


async def test_hook_is_found_on_path_or_its_failure_emits_an_event(machine: Machine) -> None:
    place = machine.data.parent / "shared"
    place.mkdir()
    place.chmod(0o777)
    mounts = {"volumeMounts": [{"name": "shared", "mountPath": "/shared"}]}
    volumes = [{"name": "shared", "hostPath": {"path": str(place)}}]
    for name, command in (("plain", ["touch", "/shared/hook"]), ("strange", ["no-such-program"])):
        container = {"lifecycle": {"preStop": {"exec": {"command": command}}}, **mounts}
        await machine.client.create(PODS, pod(name, *FOREVER, container=container, volumes=volumes))
        await machine.until(PODS, name, is_ready)
        await machine.client.delete(PODS, Key("default", name))
        await machine.gone(PODS, name)
    await until(lambda: (place / "hook").exists())

    async def has_event() -> bool:
        events = (await machine.client.list(EVENTS, "default")).items
        return any(item["reason"] == "FailedPreStopHook" and "no-such-program" in json.dumps(item) for item in events)

    await until(has_event)


async def test_the_termination_message_is_shown(machine: Machine) -> None:
    await machine.client.create(
        PODS, pod("says", "/bin/sh", "-c", "echo why > /dev/termination-log; exit 4", restartPolicy="Never")
    )
    found = await machine.until(PODS, "says", phase("Failed"))
    assert container_status(found)["state"]["terminated"]["message"] == "why\n"


async def test_active_deadline_fails_the_pod(machine: Machine) -> None:
    await machine.client.create(PODS, pod("late", *FOREVER, activeDeadlineSeconds=1))
    found = await machine.until(PODS, "late", phase("Failed"))
    assert found["status"]["reason"] == "DeadlineExceeded"


async def test_run_as_non_root_refuses_an_image_that_runs_as_root(machine: Machine) -> None:
    await machine.client.create(PODS, pod("rooted", "/bin/true", securityContext={"runAsNonRoot": True}))
    found = await machine.until(PODS, "rooted", lambda item: "runAsNonRoot" in json.dumps(item.get("status")))
    assert container_status(found)["state"]["waiting"]["reason"] == "CreateContainerConfigError"


async def test_unenforceable_limits_are_reported_and_do_not_block(machine: Machine) -> None:
    assert machine.node is not None
    container = {"resources": {"limits": {"memory": "64Mi"}}}
    await machine.client.create(PODS, pod("limited", *FOREVER, container=container))
    found = await machine.until(PODS, "limited", is_ready)
    notes = [item for item in found["status"]["conditions"] if item["type"] == "moorage.internal/ResourceLimits"]
    assert len(notes) == (0 if Cgroups.detect().base is not None else 1)


@pytest.mark.parametrize(("probe", "reason"), [("livenessProbe", "liveness"), ("startupProbe", "startup")])
async def test_a_failing_probe_restarts_the_container(machine: Machine, probe: str, reason: str) -> None:
    probe_spec = {"exec": {"command": ["/bin/false"]}, "periodSeconds": 1, "failureThreshold": 1}
    await machine.client.create(PODS, pod(reason, *FOREVER, container={probe: probe_spec}))
    await machine.until(PODS, reason, lambda item: container_status(item).get("restartCount", 0) >= 1)


async def test_readiness_follows_the_probe_both_ways(machine: Machine) -> None:
    place = machine.data.parent / "shared"
    place.mkdir()
    probe_spec = {"exec": {"command": ["/usr/bin/test", "-e", "/shared/ok"]}, "periodSeconds": 1, "failureThreshold": 1}
    container = {"readinessProbe": probe_spec, "volumeMounts": [{"name": "shared", "mountPath": "/shared"}]}
    volumes = [{"name": "shared", "hostPath": {"path": str(place)}}]
    await machine.client.create(PODS, pod("turns", *FOREVER, container=container, volumes=volumes))
    await machine.until(
        PODS, "turns", lambda item: container_status(item).get("started") and not container_status(item)["ready"]
    )
    (place / "ok").touch()
    await machine.until(PODS, "turns", is_ready)
    (place / "ok").unlink()
    await machine.until(PODS, "turns", lambda item: not is_ready(item))


def _object(kind: str, name: str, **parts: object) -> JsonObject:
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "namespace": "default"}, **parts}


def _runs_somewhere(command: tuple[str, ...]) -> bool:
    return "\0".join(command).encode() in _all_command_lines()


def _all_command_lines() -> bytes:
    # A glob would raise for a process that exits meanwhile.
    found = b""
    for pid in filter(str.isdecimal, os.listdir("/proc")):
        with suppress(OSError):
            found += Path(f"/proc/{pid}/cmdline").read_bytes() + b"\n"
    return found
