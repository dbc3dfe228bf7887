"""A second embedded API server as a target cluster, which the operator reaches with the Role from the guide.

The embedded server has no `proxy` subresources, so its listener here forwards them as kube-apiserver does.
"""

import asyncio
import base64
import contextlib
import json
import re
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path

import aiohttp
import pytest
import yaml
from aiohttp import web
from tests.keystone.backend.harness import conditions
from tests.keystone.service.harness import finished_job_status, rolled_out_status
from tests.real.prepared_apiserver import plain_http_connection
from tests.runtime.conftest import find
from tests.waiting import until

from moorage.apiserver.auth.authentication import AUTHENTICATED, User
from moorage.apiserver.server import Server
from moorage.core.meta import ResourceType, key_of
from moorage.http.server import Listener
from moorage.kube.client import Client
from moorage.kube.errors import AlreadyExists, ApiError
from moorage.kube.resources import NAMESPACES, SECRETS
from moorage.openstack.kinds import DEPLOYMENT, JOB, OWNED
from moorage.runtime.clusters import owners
from moorage.runtime.clusters.placement import CLUSTERS_NAMESPACE
from moorage.runtime.clusters.registration import LABEL
from moorage.runtime.operator import Operator, Options
from moorage.runtime.projection import rolled_out

NAMESPACE = "openstack"
GUIDE = Path(__file__).parents[2] / "docs/guides/target-clusters.md"
ROLES = ResourceType("rbac.authorization.k8s.io", "v1", "Role", "roles")
_ACCOUNT = User(f"system:serviceaccount:{NAMESPACE}:moorage", (AUTHENTICATED,))
_PROXY = re.compile(r"/api/v1/namespaces/([^/]+)/(services|pods)/([^/]+)/proxy(/.*)")


def kubeconfig(server, **user):
    return json.dumps({
        "current-context": "edge",
        "contexts": [{"name": "edge", "context": {"cluster": "edge", "user": "moorage"}}],
        "clusters": [{"name": "edge", "cluster": {"server": server}}],
        "users": [{"name": "moorage", "user": user}],
    })  # fmt: skip


async def ensure_namespace(client, name):
    with contextlib.suppress(AlreadyExists):
        await client.create(NAMESPACES, {"metadata": {"name": name}})


def secret(name, namespace=NAMESPACE, **data):
    encoded = {key: base64.b64encode(value.encode()).decode() for key, value in data.items()}
    return {"metadata": {"name": name, "namespace": namespace}, "data": encoded}


async def register(client, name="edge", namespaces=NAMESPACE, **data):
    await ensure_namespace(client, CLUSTERS_NAMESPACE)
    data |= {"namespaces": namespaces} if namespaces else {}
    registration = secret(name, CLUSTERS_NAMESPACE, **data)
    registration["metadata"]["labels"] = {LABEL: "true"}
    await client.apply(SECRETS, registration)


async def grant_access(client):
    """Apply the guide's manifests."""
    await ensure_namespace(client, NAMESPACE)
    for obj in yaml.safe_load_all(GUIDE.read_text().split("```yaml")[1].split("```")[0]):
        group, _, version = obj["apiVersion"].rpartition("/")
        await client.create(ResourceType(group, version, obj["kind"], f"{obj['kind'].lower()}s"), obj)


@dataclass
class Target:
    """`client` is an administrator's. `upstreams` maps `services/NAME:PORT` or `pods/NAME:PORT` to a local port."""

    server: Server
    client: Client
    token: str = "first-token"
    upstreams: dict[str, int] = field(default_factory=dict)
    port: int = 0
    writes: int = 0
    _listener: Listener | None = None

    @property
    def kubeconfig(self):
        return kubeconfig(f"http://127.0.0.1:{self.port}", token=self.token)

    async def open(self):
        self._listener = Listener(self._handle)
        self.port = await self._listener.open("127.0.0.1", self.port)

    async def close(self):
        """Become unreachable for the operator."""
        listener, self._listener = self._listener, None
        self.end_watches()
        if listener is not None:
            await listener.close(0.1)

    def end_watches(self):
        for watcher in tuple(self.server.api.watchers):
            watcher.end()

    async def _handle(self, request):
        headers = request.headers.copy()
        if headers.pop("Authorization", "") != f"Bearer {self.token}":
            return _status(401, "Unauthorized")
        proxied = _PROXY.fullmatch(request.raw_path)
        if proxied is None:
            self.writes += request.method != "GET"
            return await self.server.app.handle(request.clone(headers=headers), _ACCOUNT)
        port = self.upstreams.get(f"{proxied[2]}/{proxied[3]}")
        if port is None or proxied[1] != NAMESPACE:
            return _status(404, f'{proxied[2]} "{proxied[3]}" not found')
        url = f"http://127.0.0.1:{port}{proxied[4]}"
        async with aiohttp.request(request.method, url, headers=headers, data=await request.read()) as response:
            return web.Response(status=response.status, headers=response.headers, body=await response.read())


def _status(code, message):
    body = {"kind": "Status", "apiVersion": "v1", "status": "Failure", "message": message, "code": code}
    return web.json_response(body, status=code)


@contextlib.asynccontextmanager
async def target_cluster(folder: Path) -> AsyncIterator[Target]:
    server = Server(folder / "target")
    await server.start()
    try:
        async with plain_http_connection(server) as connection, Client(connection) as client:
            await grant_access(client)
            target = Target(server, client)
            await target.open()
            try:
                yield target
            finally:
                await target.close()
    finally:
        await server.stop()


@contextlib.asynccontextmanager
async def operating(client, *specs, **options) -> AsyncIterator[Operator]:
    operator, stop = Operator(specs, client, Options(grace=1.0, **options)), asyncio.Event()
    task = asyncio.create_task(operator.run(stop))
    try:
        async with asyncio.timeout(30):
            await operator.working.wait()
        yield operator
    finally:
        stop.set()
        await task


@dataclass
class TwoClusters:
    """`home` is the management cluster. The operator's clock runs ahead by `later`."""

    home: Client
    target: Target
    operator: Operator
    later: timedelta = timedelta()

    def __post_init__(self):
        self.operator.ctx.clock = lambda: datetime.now(UTC) + self.later

    async def reaches(self, kind, key, type_, expected, text=""):
        """Wait for a condition, and return the object."""

        async def check():
            obj = await self.home.get(kind.resource, key)
            found = [item for item in obj.get("status", {}).get("conditions", ()) if item["type"] == type_]
            return conditions(obj).get(type_) == expected and text in found[0]["message"] and obj

        try:
            return await until(check)
        except TimeoutError:
            stored = (await self.home.get(kind.resource, key)).get("status")
            pytest.fail(f"{type_} never became {expected} {text}: {stored}")

    async def gone(self, kind, key):
        async def check():
            return await find(self.home, kind.resource, key.name, key.namespace) is None

        await until(check)


async def children(client):
    found = [obj for rt in OWNED for obj in (await client.list(rt, NAMESPACE, labels=owners.NAME)).items]
    return [obj for obj in found if not obj["metadata"].get("deletionTimestamp")]


async def node(client):
    """Complete Jobs and rollouts."""
    while True:
        with contextlib.suppress(ApiError):
            for job in (await client.list(JOB, NAMESPACE)).items:
                if not job.get("status", {}).get("conditions"):
                    await client.patch(
                        JOB, key_of(job), {"status": finished_job_status(failed=False)}, subresource="status"
                    )
            for item in (await client.list(DEPLOYMENT, NAMESPACE)).items:
                if not rolled_out(item):
                    await client.patch(
                        DEPLOYMENT, key_of(item), {"status": rolled_out_status(item)}, subresource="status"
                    )
        await asyncio.sleep(0.05)
