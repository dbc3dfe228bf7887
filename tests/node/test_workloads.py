"""Deployments, Jobs, CronJobs and Services on a real node."""

import asyncio
import random
import re
import socket

import pytest
from tests.node.support import has_condition, rolled_out
from tests.waiting import until

from moorage.core.meta import JsonObject, Key
from moorage.kube.resources import CRON_JOBS, DEPLOYMENTS, ENDPOINTS, JOBS, PDBS, PODS, REPLICA_SETS, SERVICES

from .conftest import PYTHON, Machine, is_ready, pod

SERVER = (
    "import http.server, os, select, signal, sys, threading\n"
    "class Hello(http.server.BaseHTTPRequestHandler):\n"
    "    protocol_version = 'HTTP/1.1'\n"
    "    def do_GET(self):\n"
    "        body = os.environ['VERSION'].encode()\n"
    "        self.send_response(200); self.send_header('Content-Length', str(len(body))); self.end_headers(); self.wfile.write(body)\n"
    "    def log_message(self, *_): pass\n"
    "server = http.server.ThreadingHTTPServer((os.environ['POD_IP'], 8080), Hello)\n"
    "signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())\n"
    "server.daemon_threads = False\n"  # serve every client that connected before SIGTERM
    "server.serve_forever(poll_interval=0.02)\n"
    "while select.select([server], [], [], 0)[0]: server.handle_request()\n"
    "server.server_close()\n"
)


def web(version: str, replicas: int = 2, **spec: object) -> JsonObject:
    """A Deployment that serves its version over HTTP."""
    env = [
        {"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}},
        {"name": "VERSION", "value": version},
    ]
    probe = {"httpGet": {"path": "/", "port": "http"}, "periodSeconds": 1}
    container = {"env": env, "ports": [{"name": "http", "containerPort": 8080}], "readinessProbe": probe}
    template = pod("web", PYTHON, "-c", SERVER, container=container)["spec"]
    del template["nodeName"]
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web", "namespace": "default"},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": {"app": "web"}},
            "template": {"metadata": {"labels": {"app": "web"}}, "spec": template},
            **spec,
        },
    }


def service(**spec: object) -> JsonObject:
    full = {"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": "http"}], **spec}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web", "namespace": "default"}, "spec": full}


async def get_body(address: str, port: int = 80) -> str:
    """GET on a new connection, and return the body."""
    reader, writer = await asyncio.open_connection(address, port)
    try:
        writer.write(b"GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
        response = await reader.read()
    finally:
        writer.close()
        await writer.wait_closed()
    return response.partition(b"\r\n\r\n")[2].decode()


async def test_a_deployment_rolls_to_a_new_version_without_a_failed_request(machine: Machine) -> None:
    await machine.client.create(DEPLOYMENTS, web("one"))
    address = (await machine.client.create(SERVICES, service()))["spec"]["clusterIP"]
    await machine.until(DEPLOYMENTS, "web", rolled_out)
    versions: list[str] = []
    stop = asyncio.Event()

    async def load() -> None:
        while not stop.is_set():
            versions.append(await get_body(address))

    async with asyncio.TaskGroup() as group:
        group.create_task(load())
        changed = web("two", strategy={"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}})
        await machine.client.apply(DEPLOYMENTS, changed)
        await machine.until(DEPLOYMENTS, "web", lambda item: item["metadata"]["generation"] > 1 and rolled_out(item))
        await until(lambda: versions[-1] == "two")
        stop.set()
    assert set(versions) == {"one", "two"}
    sets = await machine.client.list(REPLICA_SETS, "default")
    assert sorted(item["spec"]["replicas"] for item in sets.items) == [0, 2]
    found = await machine.client.get(DEPLOYMENTS, Key("default", "web"))
    assert found["metadata"]["annotations"]["deployment.kubernetes.io/revision"] == "2"


async def test_stuck_rollout_keeps_the_old_pods_and_exceeds_its_deadline(machine: Machine) -> None:
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    await machine.client.create(DEPLOYMENTS, web("one", strategy=strategy))
    await machine.until(DEPLOYMENTS, "web", rolled_out)
    broken = web("two", strategy=strategy, progressDeadlineSeconds=1)
    broken["spec"]["template"]["spec"]["containers"][0]["image"] = "example/unknown"
    await machine.client.apply(DEPLOYMENTS, broken)
    found = await machine.until(DEPLOYMENTS, "web", lambda item: "ProgressDeadlineExceeded" in str(item["status"]))
    assert found["status"]["availableReplicas"] == 2


async def test_recreate_never_runs_two_generations(machine: Machine) -> None:
    await machine.client.create(DEPLOYMENTS, web("one", strategy={"type": "Recreate"}))
    await machine.until(DEPLOYMENTS, "web", rolled_out)
    old = {item["metadata"]["uid"] for item in await machine.pods("web")}
    await machine.client.apply(DEPLOYMENTS, web("two", strategy={"type": "Recreate"}))
    both = False
    listing = await machine.client.list(PODS, "default")
    alive = {item["metadata"]["uid"] for item in listing.items}
    async for event in machine.client.watch(PODS, "default", since=listing.resource_version):
        uid = event.object["metadata"]["uid"]
        alive = alive - {uid} if event.type == "DELETED" else alive | {uid}
        both = both or bool(alive & old and alive - old)
        if not alive & old and len(alive) == 2 and event.type == "MODIFIED" and is_ready(event.object):
            break
    assert not both


@pytest.mark.timeout(150)  # half of the controller's resync period
async def test_recreate_continues_once_an_unready_old_pod_is_gone(machine: Machine) -> None:
    """That deletion does not change the ReplicaSet's status, so it must enqueue the Deployment itself."""
    strategy = {"type": "Recreate"}
    stubborn = web("one", 1, strategy=strategy)
    stubborn["spec"]["template"]["spec"] |= {"terminationGracePeriodSeconds": 2}
    (container,) = stubborn["spec"]["template"]["spec"]["containers"]
    container["command"] = [PYTHON, "-c", "import signal; signal.signal(15, signal.SIG_IGN); signal.pause()"]
    await machine.client.create(DEPLOYMENTS, stubborn)
    await until(lambda: _runs(machine))
    await machine.client.apply(DEPLOYMENTS, web("two", 1, strategy=strategy))
    await machine.until(DEPLOYMENTS, "web", lambda item: item["metadata"]["generation"] > 1 and rolled_out(item))


async def _runs(machine: Machine) -> bool:
    return any((item.get("status") or {}).get("phase") == "Running" for item in await machine.pods("web"))


async def test_deployment_scales_up_and_its_deletion_removes_the_pods(machine: Machine) -> None:
    await machine.client.create(DEPLOYMENTS, web("one", replicas=1))
    await machine.until(DEPLOYMENTS, "web", rolled_out)
    await machine.client.patch(DEPLOYMENTS, Key("default", "web"), {"spec": {"replicas": 3}})
    await machine.until(DEPLOYMENTS, "web", lambda item: item["spec"]["replicas"] == 3 and rolled_out(item))
    await machine.client.delete(DEPLOYMENTS, Key("default", "web"), propagation="Background")
    await until(lambda: _no_web_pods(machine))


async def _no_web_pods(machine: Machine) -> bool:
    return not await machine.pods("web")


async def test_a_deleted_pod_of_a_replica_set_is_replaced(machine: Machine) -> None:
    await machine.client.create(DEPLOYMENTS, web("one", replicas=1))
    await machine.until(DEPLOYMENTS, "web", rolled_out)
    first = (await machine.pods("web"))[0]
    await machine.client.delete(PODS, Key("default", first["metadata"]["name"]))
    await machine.gone(PODS, first["metadata"]["name"])
    await machine.until(DEPLOYMENTS, "web", rolled_out)
    assert [item["metadata"]["uid"] for item in await machine.pods("web")] != [first["metadata"]["uid"]]


async def test_service_refuses_connections_until_it_has_endpoints(machine: Machine) -> None:
    address = (await machine.client.create(SERVICES, service()))["spec"]["clusterIP"]
    await machine.until(ENDPOINTS, "web", lambda item: not item.get("subsets"))
    refused = False
    try:
        await get_body(address)
    except ConnectionRefusedError:
        refused = True
    assert refused
    await machine.client.create(DEPLOYMENTS, web("one", replicas=1))
    found = await machine.until(ENDPOINTS, "web", lambda item: (item.get("subsets") or [{}])[0].get("addresses"))
    assert found["subsets"][0]["ports"] == [{"port": 8080, "protocol": "TCP"}]
    await until(lambda: _responds_with(address, "one"))


async def test_node_port_listens_on_loopback_until_it_is_removed(machine: Machine) -> None:
    port = next(number for number in random.sample(range(30000, 32768), 50) if _is_free(number))
    ports = [{"port": 8080, "targetPort": "http", "nodePort": port}]
    await machine.client.create(DEPLOYMENTS, web("one", replicas=1))
    created = await machine.client.create(SERVICES, service(type="NodePort", ports=ports))
    await machine.until(ENDPOINTS, "web", lambda item: (item.get("subsets") or [{}])[0].get("addresses"))
    assert await get_body("127.0.0.1", port) == await get_body(created["spec"]["clusterIP"], 8080) == "one"
    assert _is_free(port, "127.0.0.2")

    async def closed() -> bool:
        return _is_free(port)

    plain = {"type": "ClusterIP", "externalTrafficPolicy": None, "ports": [{"port": 8080, "targetPort": "http"}]}
    await machine.client.patch(SERVICES, Key("default", "web"), {"spec": plain})
    await until(closed)
    assert await get_body(created["spec"]["clusterIP"], 8080) == "one"


def _is_free(port: int, address: str = "127.0.0.1") -> bool:
    try:
        socket.create_server((address, port)).close()
    except OSError:
        return False
    return True


async def _responds_with(address: str, desired: str) -> bool:
    try:
        return await get_body(address) == desired
    except OSError:
        return False


async def test_a_pod_reaches_a_service_by_each_of_its_names(machine: Machine) -> None:
    await machine.client.create(DEPLOYMENTS, web("one", replicas=1))
    address = (await machine.client.create(SERVICES, service()))["spec"]["clusterIP"]
    await until(lambda: _responds_with(address, "one"))
    script = (
        "import socket\n"
        "for name in ('web', 'web.default', 'web.default.svc', 'web.default.svc.cluster.local'):\n"
        "    print(socket.gethostbyname(name))\n"
    )
    await machine.client.create(PODS, pod("asks", PYTHON, "-c", script, restartPolicy="Never"))
    await machine.until(PODS, "asks", lambda item: item.get("status", {}).get("phase") == "Succeeded")
    assert machine.log("asks") == [address] * 4


async def test_running_pod_resolves_a_new_service(machine: Machine) -> None:
    script = "import socket, time\nwhile True:\n    try: print(socket.gethostbyname('web')); break\n    except OSError: time.sleep(0.02)"
    await machine.client.create(PODS, pod("waits", PYTHON, "-c", script, restartPolicy="Never"))
    await machine.until(PODS, "waits", is_ready)
    address = (await machine.client.create(SERVICES, service()))["spec"]["clusterIP"]
    await machine.until(PODS, "waits", lambda item: item["status"]["phase"] == "Succeeded")
    assert machine.log("waits") == [address]


async def test_scaling_a_stuck_rollout_is_proportional(
    machine: Machine,
) -> None:
    await machine.client.create(DEPLOYMENTS, web("1", 4))
    await machine.until(DEPLOYMENTS, "web", rolled_out)
    lost = {"spec": {"template": web("2")["spec"]["template"]}}
    lost["spec"]["template"]["spec"]["containers"][0]["image"] = "nowhere/none"
    await machine.client.patch(DEPLOYMENTS, Key("default", "web"), lost)
    await machine.until(DEPLOYMENTS, "web", lambda item: item["status"].get("updatedReplicas") == 2)
    await machine.client.patch(DEPLOYMENTS, Key("default", "web"), {"spec": {"replicas": 8}})
    await machine.until(DEPLOYMENTS, "web", lambda item: item["status"].get("availableReplicas") == 6)
    found = (await machine.client.list(REPLICA_SETS, "default")).items
    assert sorted(item["spec"]["replicas"] for item in found) == [4, 6]


async def test_pod_is_scheduled_unless_gated_or_for_another_scheduler(machine: Machine) -> None:
    desired = {name: pod(name, "/bin/true", restartPolicy="Never") for name in ("bare", "gated", "theirs")}
    for item in desired.values():
        del item["spec"]["nodeName"]
    desired["gated"]["spec"]["schedulingGates"] = [{"name": "example.com/wait"}]
    desired["theirs"]["spec"]["schedulerName"] = "another"
    for item in desired.values():
        await machine.client.create(PODS, item)
    found = await machine.until(PODS, "bare", lambda item: item["status"]["phase"] == "Succeeded")
    assert found["spec"]["nodeName"] == "local"
    for name in ("gated", "theirs"):
        left = await machine.client.get(PODS, Key("default", name))
        assert "nodeName" not in left["spec"]
        assert left["status"]["phase"] == "Pending"


def job(name: str, *command: str, **spec: object) -> JsonObject:
    template = pod(name, *command, restartPolicy="Never")["spec"]
    del template["nodeName"]
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": name, "namespace": "default"},
        "spec": {"template": {"spec": template}, **spec},
    }


async def test_a_job_runs_its_completions_in_parallel_and_completes(machine: Machine) -> None:
    await machine.client.create(JOBS, job("work", "/bin/true", completions=3, parallelism=2))
    found = await machine.until(JOBS, "work", has_condition("Complete"))  # type: ignore[arg-type]
    assert found["status"]["succeeded"] == 3


async def test_job_fails_at_its_backoff_limit(machine: Machine) -> None:
    await machine.client.create(JOBS, job("bad", "/bin/false", backoffLimit=1))
    found = await machine.until(JOBS, "bad", has_condition("Failed"))  # type: ignore[arg-type]
    assert found["status"]["failed"] == 2
    assert found["status"]["conditions"][-1]["reason"] == "BackoffLimitExceeded"


async def test_job_is_deleted_after_its_ttl(machine: Machine) -> None:
    await machine.client.create(JOBS, job("brief", "/bin/true", ttlSecondsAfterFinished=0))
    await machine.gone(JOBS, "brief")
    await until(lambda: _no_pods(machine))


async def _no_pods(machine: Machine) -> bool:
    return not await machine.pods()


async def test_cron_job_catches_up_on_a_missed_schedule(machine: Machine) -> None:
    cron = {
        "apiVersion": "batch/v1",
        "kind": "CronJob",
        "metadata": {"name": "tick", "namespace": "default"},
        "spec": {"schedule": "* * * * *", "jobTemplate": {"spec": job("x", "/bin/true")["spec"]}, "suspend": True},
    }
    await machine.client.create(CRON_JOBS, cron)
    past = {"status": {"lastScheduleTime": "2026-01-01T00:00:00Z"}}
    await machine.client.patch(CRON_JOBS, Key("default", "tick"), past, subresource="status")
    await machine.client.patch(CRON_JOBS, Key("default", "tick"), {"spec": {"suspend": False}})
    found = await machine.until(CRON_JOBS, "tick", lambda item: item["status"].get("lastSuccessfulTime"))
    listing = await machine.client.list(JOBS, "default")
    assert re.fullmatch(r"tick-\d+", listing.items[0]["metadata"]["name"])
    assert found["status"]["lastScheduleTime"] > "2026-01-01T00:00:00Z"


async def test_disruption_budget_counts_allowed_disruptions(machine: Machine) -> None:
    budget = {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": "web", "namespace": "default"},
        "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}},
    }
    await machine.client.create(PDBS, budget)
    await machine.client.create(DEPLOYMENTS, web("one"))
    found = await machine.until(PDBS, "web", lambda item: (item.get("status") or {}).get("currentHealthy") == 2)
    assert (found["status"]["disruptionsAllowed"], found["status"]["desiredHealthy"]) == (1, 1)
