"""Manifests for the Cinder benchmark, and a stand-in for the kubelet and the pods that it would run."""

import asyncio
import base64
import random
import struct
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from ipaddress import IPv4Address

from aiohttp import web

from bench.harness.servers import NAMESPACE
from moorage.app.wait.watch import objects
from moorage.cinder.types.service import KIND as CINDER
from moorage.cinder.types.service import PROFILE
from moorage.cinder.workload import names
from moorage.cinder.workload.pods import MONITOR_PORT
from moorage.core.meta import JsonObject, Key, key_of
from moorage.kube.client import Client
from moorage.kube.resources import DEPLOYMENTS, JOBS, PODS, SECRETS, SERVICES
from moorage.runtime.projection import rolled_out

CINDER_KEY = Key(NAMESPACE, "cinder")
OWN_WRITES = frozenset({"deployments/status", "jobs/status", "pods", "pods/status"})
"""The resources that the stand-in writes."""
_KEY = base64.b64encode(struct.pack("<HIIH", 1, 0, 0, 16) + bytes(16)).decode()


def service_network() -> str:
    """Choose a loopback network that other runs are unlikely to use."""
    return f"127.{random.randint(64, 95)}.{random.randint(0, 255)}.0/24"


def backend(number: int) -> JsonObject:
    rbd = {
        "pool": f"volumes-{number}",
        "user": "cinder",
        "monitors": ["mon-a.example.com"],
        "networks": ["10.244.0.0/16"],
        "keySecretRef": {"name": "ceph"},
    }
    nfs = {"server": "nfs.example.com", "path": f"/volumes/{number}"}
    storage = {"type": "RBD", "rbd": rbd} if number % 2 else {"type": "NFS", "nfs": nfs}
    return {
        "metadata": {"name": f"backend-{number}", "namespace": NAMESPACE},
        "spec": {"cinderRef": {"name": CINDER_KEY.name}, **storage},
    }


async def create_cinder(client: Client) -> None:
    secrets = {"account": {"username": "cinder", "password": "bench-password"}, "ceph": {"userKey": _KEY}}
    for name, data in secrets.items():
        await client.create(SECRETS, {"metadata": {"name": name, "namespace": NAMESPACE}, "stringData": data})
    account = {"secretRef": {"name": "account"}}
    spec = {
        "openStackRelease": "2026.2",
        "image": {"repository": "moorage/cinder", "tag": "29.0.0"},
        "database": {"host": "mariadb", "database": "cinder", **account},
        "messaging": {"hosts": ["rabbitmq"], **account},
        "keystoneEndpoint": "http://keystone:5000/v3",
        "serviceUser": account,
        "networkPolicy": {"ingress": [{"podSelector": {}}]},
        "volume": {"migrateTo": ["NFS", "RBD"]},
    }
    await client.create(CINDER.resource, {"metadata": {"name": CINDER_KEY.name, "namespace": NAMESPACE}, "spec": spec})


@asynccontextmanager
async def kubelet(client: Client) -> AsyncIterator[Counter[str]]:
    """Complete every Job and rollout at once. Yields the number of polls of each monitor."""
    pods = _Pods(client)
    await pods.runner.setup()
    try:
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(work) for work in (_complete_jobs(client), pods.roll_out())]
            yield pods.polls
            for task in tasks:
                task.cancel()
    finally:
        await pods.runner.cleanup()


async def _complete_jobs(client: Client) -> None:
    async for job, exists in objects(client, JOBS, NAMESPACE):
        if job is not None and exists and not (job.get("status") or {}).get("succeeded"):
            now = f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}"
            done = [{"type": name, "status": "True"} for name in ("SuccessCriteriaMet", "Complete")]
            status = {"succeeded": 1, "startTime": now, "completionTime": now, "conditions": done}
            await client.patch(JOBS, key_of(job), {"status": status}, subresource="status")


class _Pods:
    """One HTTP server that listens on the API's Service address and on a loopback address for each volume pod."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._first = IPv4Address(f"127.{random.randint(96, 127)}.{random.randint(0, 250)}.1")
        self._hosts: dict[str, str] = {}
        self.polls = Counter[str]()
        app = web.Application()
        app.router.add_get("/status", self._diagnosis)
        app.router.add_get(PROFILE.health_path, self._healthy)
        self.runner = web.AppRunner(app, access_log=None)

    async def roll_out(self) -> None:
        started: set[Key] = set()
        async for deployment, exists in objects(self._client, DEPLOYMENTS, NAMESPACE):
            if deployment is None or not exists or rolled_out(deployment):
                continue
            key = key_of(deployment)
            if key not in started:
                started.add(key)
                await self._start(deployment)
            counts = ("replicas", "updatedReplicas", "readyReplicas", "availableReplicas")
            status = dict.fromkeys(counts, deployment["spec"]["replicas"])
            status["observedGeneration"] = deployment["metadata"]["generation"]
            await self._client.patch(DEPLOYMENTS, key, {"status": status}, subresource="status")

    async def _start(self, deployment: JsonObject) -> None:
        key, template = key_of(deployment), deployment["spec"]["template"]
        if key == CINDER_KEY:
            service = await self._client.get(SERVICES, key)
            await web.TCPSite(self.runner, service["spec"]["clusterIP"], PROFILE.port).start()
        elif label := names.backend_label(deployment):
            address = str(self._first + len(self._hosts))
            self._hosts[address] = names.host(CINDER_KEY.name, label)
            await web.TCPSite(self.runner, address, MONITOR_PORT).start()
            metadata = {**template["metadata"], "name": key.name, "namespace": NAMESPACE}
            await self._client.create(PODS, {"metadata": metadata, "spec": template["spec"]})
            status = {"phase": "Running", "podIP": address, "podIPs": [{"ip": address}]}
            await self._client.patch(PODS, key, {"status": status}, subresource="status")

    async def _diagnosis(self, request: web.Request) -> web.Response:
        host = self._hosts[request.host.partition(":")[0]]
        self.polls[host] += 1
        figures = {"heartbeatAge": random.uniform(0, 10), "volumes": 3, "totalBytes": 2**40, "freeBytes": 2**39}
        response = web.json_response({"host": host, **figures})
        response.force_close()  # as the real monitor does
        return response

    async def _healthy(self, _request: web.Request) -> web.Response:
        return web.Response(text="OK")
