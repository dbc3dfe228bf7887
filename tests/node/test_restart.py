"""Pods across restarts and crashes of the node."""

import asyncio
import json
import os
import signal
import sys
from pathlib import Path
from typing import Any

import pytest
from tests.node.support import FOREVER, container_id, container_status, left_running
from tests.waiting import until

from moorage.core.exclusive_pods import add_exclusion
from moorage.core.meta import Key
from moorage.kube.errors import ConnectionFailed
from moorage.kube.resources import ENDPOINTS, PODS, SERVICES
from moorage.node.network.addresses import PODS as NETWORK
from moorage.node.network.addresses import claim
from moorage.node.node import Node
from moorage.node.pods import launch, worker
from moorage.node.pods.container import alive, is_supervised
from moorage.node.pods.shim import write_json
from moorage.runtime.failures.pod_failures import pod_failure

from .conftest import Machine, is_ready, phase, pod

_LAST_REQUEST = """
import signal, sys, urllib.request
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
print("started")
signal.sigwait([signal.SIGTERM])
print(urllib.request.urlopen(sys.argv[1]).status)
"""
_NODE = """
import asyncio, sys
from pathlib import Path
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.node.node import Node
async def main():
    data = Path(sys.argv[1])
    async with Client(load_kubeconfig(str(data / "kubeconfig"))) as client:
        await Node(client, data).run(asyncio.Event())
asyncio.run(main())
"""


async def other_node(machine: Machine) -> asyncio.subprocess.Process:
    """Replace the node with one in a subprocess, so that it can be killed."""
    await machine.stop()
    return await asyncio.create_subprocess_exec(
        sys.executable, "-c", _NODE, str(machine.data), stdout=asyncio.subprocess.DEVNULL
    )


async def test_killed_node_loses_no_pod_or_exit_code(machine: Machine) -> None:
    other = await other_node(machine)
    await machine.client.create(PODS, pod("stays", *FOREVER))
    await machine.client.create(
        PODS, pod("ends", "/bin/sh", "-c", "read x < /go; exit 7", restartPolicy="Never", **_fifo(machine.data.parent))
    )
    before = await machine.until(PODS, "stays", is_ready)
    await machine.until(PODS, "ends", is_ready)
    other.send_signal(signal.SIGKILL)
    await other.wait()
    with (machine.data.parent / "fifo").open("w") as fifo:
        fifo.write("go\n")
    await until(lambda: _exit_recorded(machine.data))
    await machine.start()
    found = await machine.until(PODS, "ends", phase("Failed"))
    assert found["status"]["containerStatuses"][0]["state"]["terminated"]["exitCode"] == 7
    after = await machine.client.get(PODS, Key("default", "stays"))
    assert container_id(after) == container_id(before)
    assert after["status"]["podIP"] == before["status"]["podIP"]
    await machine.client.delete(PODS, Key("default", "stays"))
    await machine.gone(PODS, "stays")


async def _exit_recorded(data: Path) -> bool:
    return any((data / "node" / "pods").glob("*/containers/main/0/exit.json"))


def _fifo(data: Path) -> dict[str, object]:
    os.mkfifo(data / "fifo")
    return {
        "volumes": [{"name": "go", "hostPath": {"path": str(data / "fifo")}}],
        "container": {"volumeMounts": [{"name": "go", "mountPath": "/go"}]},
    }


@pytest.mark.parametrize("restart", [False, True])
async def test_exclusive_pod_waits_for_its_terminating_predecessor(machine: Machine, restart: bool) -> None:
    old = pod("old", "/bin/sh", "-c", "trap '' TERM; echo busy; read x < /go", **_fifo(machine.data.parent))
    old["spec"]["terminationGracePeriodSeconds"] = 60
    new = pod("new", *FOREVER, nodeName=machine.options.name)
    old["metadata"]["labels"] = new["metadata"]["labels"] = {"host": "a"}
    add_exclusion(new["spec"], {"host": "a"})
    other = await other_node(machine) if restart else None
    await machine.client.create(PODS, old)
    await until(lambda: asyncio.to_thread(machine.log, "old"))
    if other:
        other.kill()
        await other.wait()

    await machine.client.delete(PODS, Key("default", "old"))
    await machine.client.create(PODS, new)
    if restart:
        await machine.start()
    waiting = await machine.until(PODS, "new", container_status)
    (machine.data.parent / "fifo").write_text("go\n")

    assert '"old"' in container_status(waiting)["state"]["waiting"]["message"]
    assert pod_failure(waiting, str) == ""
    await machine.until(PODS, "new", is_ready)


async def test_backing_server_stops_after_its_clients(machine: Machine) -> None:
    spec = {"selector": {"app": "broker"}, "ports": [{"port": 8080}]}
    metadata = {"name": "broker", "namespace": "default"}
    address = (await machine.client.create(SERVICES, {"metadata": metadata, "spec": spec}))["spec"]["clusterIP"]

    container = {
        "env": [{"name": "IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}}],
        "readinessProbe": {"tcpSocket": {"port": 8080}, "periodSeconds": 1},
    }
    server = pod("broker", "python3", "-m", "http.server", "--bind", "$(IP)", "8080", container=container)
    server["metadata"]["labels"] = spec["selector"]
    server["spec"]["terminationGracePeriodSeconds"] = 0
    await machine.client.create(PODS, server)
    await machine.until(PODS, "broker", is_ready)

    await machine.client.create(PODS, pod("client", "python3", "-uc", _LAST_REQUEST, f"http://{address}:8080"))
    await until(lambda: asyncio.to_thread(machine.log, "client"))
    await machine.stop()

    assert machine.log("client") == ["started", "200"]


async def test_container_killed_by_a_stop_is_no_failure(machine: Machine) -> None:
    unready = {"readinessProbe": {"exec": {"command": ["/bin/false"]}}}
    await machine.client.create(PODS, pod("slow", *FOREVER, container=unready, terminationGracePeriodSeconds=0))
    await machine.until(PODS, "slow", phase("Running"))

    await machine.stop()
    await machine.start()
    restarted = await machine.until(PODS, "slow", lambda found: container_status(found)["restartCount"])

    assert container_status(restarted)["lastState"]["terminated"]["exitCode"] == 137
    assert pod_failure(restarted, str) == ""


async def test_adopted_pod_stays_ready(machine: Machine) -> None:
    other = await other_node(machine)
    probe = {"exec": {"command": ["/bin/true"]}, "periodSeconds": 1}
    slow = {"startupProbe": {**probe, "initialDelaySeconds": 1}, "readinessProbe": {**probe, "initialDelaySeconds": 1}}
    await machine.client.create(PODS, pod("warm", *FOREVER, container=slow))
    await machine.until(PODS, "warm", is_ready)
    since = (await machine.client.list(PODS, "default")).resource_version
    other.send_signal(signal.SIGKILL)
    await other.wait()
    await machine.start()
    await machine.client.create(PODS, pod("mark", *FOREVER))
    async for event in machine.client.watch(PODS, "default", since=since):
        name = event.object["metadata"]["name"]
        assert name != "warm" or is_ready(event.object)
        if name == "mark" and is_ready(event.object):
            break


async def test_pod_deleted_while_the_node_was_down_is_cleaned_up(machine: Machine) -> None:
    other = await other_node(machine)
    await machine.client.create(PODS, pod("orphan", *FOREVER))
    found = await machine.until(PODS, "orphan", is_ready)
    other.send_signal(signal.SIGKILL)
    await other.wait()
    body = {"apiVersion": "v1", "kind": "DeleteOptions", "gracePeriodSeconds": 0}
    await machine.client.raw("DELETE", PODS.path("default", "orphan"), body=body)
    folder = machine.data / "node" / "pods" / found["metadata"]["uid"]
    assert is_supervised(folder / "containers" / "main" / "0")
    await machine.start()
    await until(lambda: not folder.exists())


async def test_clean_stop_ends_pods_and_the_next_start_restarts_them(machine: Machine) -> None:
    await machine.client.create(PODS, pod("again", *FOREVER))
    found = await machine.until(PODS, "again", is_ready)
    await machine.stop()
    folder = machine.data / "node" / "pods" / found["metadata"]["uid"]
    assert not is_supervised(folder / "containers" / "main" / "0")
    await machine.start()
    found = await machine.until(
        PODS, "again", lambda item: is_ready(item) and container_id(item) != container_id(found)
    )
    assert found["status"]["containerStatuses"][0]["restartCount"] == 1


async def test_killed_supervisor_restarts_its_container(machine: Machine) -> None:
    await machine.client.create(PODS, pod("lost", *FOREVER))
    found = await machine.until(PODS, "lost", is_ready)
    folder = machine.data / "node" / "pods" / found["metadata"]["uid"] / "containers" / "main" / "0"
    state = json.loads((folder / "state.json").read_text())
    os.kill(state["shim"], signal.SIGKILL)
    found = await machine.until(
        PODS, "lost", lambda item: is_ready(item) and item["status"]["containerStatuses"][0]["restartCount"] == 1
    )
    assert found["status"]["containerStatuses"][0]["lastState"]["terminated"]["exitCode"] == 137
    await until(lambda: _dead(state))


async def test_pods_use_the_nodes_own_copy_of_the_supervisor(machine: Machine) -> None:
    """Otherwise upgrading Moorage in place could stop a running node from starting pods."""
    await machine.client.create(PODS, pod("any", *FOREVER))
    found = await machine.until(PODS, "any", is_ready)
    folder = machine.data / "node" / "pods" / found["metadata"]["uid"] / "containers" / "main" / "0"
    state = json.loads((folder / "state.json").read_text())
    assert _argv(state["shim"])[3] == str(machine.data / "node" / "supervisor" / "shim.py")


def _argv(pid: int) -> list[str]:
    return Path(f"/proc/{pid}/cmdline").read_text().split("\0")


async def test_supervisor_startup_error_is_in_the_termination_message(machine: Machine) -> None:
    (machine.data / "node" / "supervisor" / "shim.py").write_text("raise SystemExit('an odd supervisor')")
    await machine.client.create(PODS, pod("odd", *FOREVER, restartPolicy="Never"))
    found = await machine.until(PODS, "odd", phase("Failed"))
    ended = found["status"]["containerStatuses"][0]["state"]["terminated"]
    assert ended["message"] == "the supervisor ended: an odd supervisor"


async def _dead(state: dict[str, int]) -> bool:
    return not alive(state["pid"], state["ticks"])


async def test_two_nodes_use_different_address_blocks(machine: Machine, tmp_path: Path) -> None:
    await machine.client.create(PODS, pod("mine", *FOREVER))
    found = await machine.until(PODS, "mine", is_ready)
    other = claim(NETWORK, tmp_path / "other")
    try:
        assert found["status"]["podIP"] not in {str(address) for address in other.block}
    finally:
        other.close()


async def test_a_stop_before_the_first_list_ends_the_pods_of_an_earlier_node(machine: Machine) -> None:
    run = await left_running(machine)
    stop = asyncio.Event()
    stop.set()
    await Node(machine.client, machine.data).run(stop)
    assert not is_supervised(run)


@pytest.mark.parametrize("error", [OSError("the disk is full"), launch.StartError("bwrap", "is not installed")])
async def test_cancellation_is_not_masked_by_a_start_error(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, error: Exception
) -> None:
    """Otherwise the worker would retry, and the node would never stop."""
    asked, stopped = asyncio.Event(), asyncio.Event()

    async def start(*_: object) -> None:
        asked.set()
        await stopped.wait()
        raise error

    monkeypatch.setattr(launch, "start", start)
    await machine.client.create(PODS, pod("fails", *FOREVER))
    await asked.wait()
    assert machine.node is not None
    [(_, working)] = machine.node._workers.values()
    working.cancel()
    stopped.set()
    await asyncio.wait([working], timeout=30)
    assert working.cancelled()


async def test_endpoints_cleanup_is_retried_after_a_timeout(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> None:
    delete = machine.client.delete

    async def once(*_: Any, **__: Any) -> None:
        monkeypatch.setattr(machine.client, "delete", delete)
        raise ConnectionFailed("the server", "no answer in time")

    spec = {"selector": {"app": "web"}, "ports": [{"port": 8080}]}
    await machine.client.create(SERVICES, {"metadata": {"name": "web", "namespace": "default"}, "spec": spec})
    await machine.until(ENDPOINTS, "web", bool)
    monkeypatch.setattr(machine.client, "delete", once)
    await delete(SERVICES, Key("default", "web"))
    async with asyncio.timeout(30):
        await machine.gone(ENDPOINTS, "web")


async def test_pod_start_is_retried_after_a_write_error(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> None:
    def once(*_: object) -> None:
        monkeypatch.setattr(worker, "write_json", write_json)
        raise OSError("the disk is full")

    monkeypatch.setattr(worker, "_RETRY_DELAY", 0.0)
    monkeypatch.setattr(worker, "write_json", once)
    await machine.client.create(PODS, pod("late", "/bin/true", restartPolicy="Never"))
    async with asyncio.timeout(30):
        await machine.until(PODS, "late", phase("Succeeded"))


async def test_a_stop_ends_a_pod_that_could_not_be_adopted(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> None:
    tried = asyncio.Event()

    def refused(*_: object) -> None:
        tried.set()
        raise OSError("the disk is full")

    run = await left_running(machine)
    monkeypatch.setattr(worker, "write_json", refused)
    await machine.start()
    await tried.wait()
    await machine.stop()
    assert not is_supervised(run)
