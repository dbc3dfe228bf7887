"""Stand-ins for Nova, Glance and Barbican, which validate tokens with the real Keystone."""

import asyncio
import contextlib
import hashlib
import uuid
from dataclasses import dataclass, field

import aiohttp
from aiohttp import web
from aiohttp.test_utils import TestServer

SERVICE_OR_ADMIN = {"service", "admin"}
"""Nova's default policy for os_compute_api:os-server-external-events:create, from 2025.2 on."""
IMAGE_DATA = b"an image" * 2**17
IMAGE = {
    "id": str(uuid.uuid4()),
    "name": "image",
    "status": "active",
    "visibility": "public",
    "disk_format": "raw",
    "container_format": "bare",
    "size": len(IMAGE_DATA),
    "checksum": hashlib.md5(IMAGE_DATA).hexdigest(),
    "min_disk": 0,
    "min_ram": 0,
}
IMAGE_PATH = f"/glance/v2/images/{IMAGE['id']}"


@dataclass
class StandIns:
    """`requests` has the user, the path, the status and the body of each authenticated request."""

    keystone: str
    token: str
    url: str = ""
    requests: list = field(default_factory=list)
    download_started: asyncio.Event = field(default_factory=asyncio.Event)
    download_allowed: asyncio.Event = field(default_factory=asyncio.Event)

    def to(self, path):
        return [(user, status, body) for user, called, status, body in self.requests if called.startswith(path)]

    async def handle(self, request):
        if request.path.rstrip("/") == "/barbican":
            link = {"rel": "self", "href": f"{self.url}/barbican/v1/"}
            version = {"id": "v1", "status": "CURRENT", "min_version": "1.0", "max_version": "1.1", "links": [link]}
            return web.json_response({"versions": [version]}, status=300)
        headers = {"X-Auth-Token": self.token, "X-Subject-Token": request.headers.get("X-Auth-Token", "")}
        async with aiohttp.request("GET", f"{self.keystone}/auth/tokens", headers=headers) as response:
            if response.status != 200:
                return web.json_response({}, status=401)
            token = (await response.json())["token"]
        if request.path == f"{IMAGE_PATH}/file":
            self.download_started.set()
            await self.download_allowed.wait()
            return web.Response(body=IMAGE_DATA)
        body = await request.json() if request.can_read_body else None
        status, result = self._respond(request.path, {role["name"] for role in token["roles"]}, body)
        self.requests.append((token["user"]["name"], request.path, status, body))
        return web.json_response(result, status=status)

    def _respond(self, path, roles, body):
        if path == "/nova/v2.1/os-server-external-events":
            if not roles & SERVICE_OR_ADMIN:
                return 403, {"forbidden": {"code": 403, "message": "Policy does not allow this"}}
            return 200, {"events": [{**event, "code": 200, "status": "completed"} for event in body["events"]]}
        if path.startswith("/barbican/v1/orders"):
            order = {"order_ref": f"{self.url}/barbican/v1/orders/{uuid.uuid4()}"}
            secret = {"secret_ref": f"{self.url}/barbican/v1/secrets/{uuid.uuid4()}"}
            return (202, order) if body else (200, {**order, **secret, "type": "key", "status": "ACTIVE", "meta": {}})
        if path == "/glance/v2/schemas/image":
            return 200, {"name": "image", "properties": {name: {} for name in IMAGE}}
        if path == "/glance/versions":
            return 200, {"versions": [{"id": "v2.16", "status": "CURRENT"}]}
        return (200, IMAGE) if path == IMAGE_PATH else (404, {})


@contextlib.asynccontextmanager
async def stand_ins(keystone, token):
    services, app = StandIns(keystone, token), web.Application()
    app.router.add_route("*", "/{path:.*}", services.handle)
    async with TestServer(app) as server:
        services.url = f"http://127.0.0.1:{server.port}"
        yield services
