"""A test client for an API server and its Keystone, acting as an administrator or a directory user.

Waits are driven by watches, not timers.
"""

import asyncio
import base64
import contextlib
import json
from collections.abc import AsyncIterator, Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp
from tests.e2e.example import ADMIN_PASSWORD
from tests.real.login import login_body
from tests.real.process import TICK

from moorage.app.wait.watch import until
from moorage.core.meta import JsonObject, Key, ResourceType, controller_of, is_terminating
from moorage.keystone import SYSTEM
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.errors import NotFound

OURS = {kind.kind: kind.resource for kind in SYSTEM.kinds}
KEYSTONE, BACKEND = OURS["Keystone"], OURS["KeystoneIdentityBackend"]
TYPES = {"Namespace": resources.NAMESPACES, "Secret": resources.SECRETS, **OURS}
PROBE_AT = "moorage.internal/probe-at"


@dataclass(frozen=True)
class Login:
    """The response to a password login."""

    status: int
    body: JsonObject
    token: str

    @property
    def roles(self) -> list[str]:
        return sorted(role["name"] for role in self.body.get("roles", ()))


def condition(obj: JsonObject, type_: str) -> tuple[str, str, str]:
    """A condition's status, reason and message, or empty strings if it is absent."""
    for item in (obj.get("status") or {}).get("conditions") or ():
        if item["type"] == type_:
            return item["status"], item.get("reason", ""), item.get("message", "")
    return "", "", ""


def holds(type_: str, status: str = "True", reason: str = "") -> Callable[[JsonObject], bool]:
    """A check that a condition has this status, and reason if given, at the current generation."""

    def check(obj: JsonObject) -> bool:
        current = (obj.get("status") or {}).get("observedGeneration", 0) >= obj["metadata"].get("generation", 1)
        found = condition(obj, type_)
        return current and found[0] == status and (not reason or found[1] == reason)

    return check


@dataclass
class Cloud:
    """A client of one namespace and its Keystone."""

    client: Client
    namespace: str = "openstack"
    _url: str = ""

    def key(self, name: str) -> Key:
        return Key(self.namespace, name)

    async def apply(self, documents: Sequence[JsonObject]) -> None:
        """As `kubectl apply --server-side`."""
        for document in documents:
            await self.client.apply(TYPES[document["kind"]], document)

    async def until(
        self, rt: ResourceType, name: str, done: Callable[[JsonObject], object], limit: float = 400
    ) -> JsonObject:
        """Return the object once `done` is true for it. Raises TimeoutError with its last status."""
        last: JsonObject | None = None
        try:
            async with asyncio.timeout(limit):
                async for obj in until(self.client, rt, self.key(name)):
                    last = obj
                    if obj is not None and done(obj):
                        return obj
        except TimeoutError:
            raise TimeoutError(f"{rt.kind} {name}: {json.dumps((last or {}).get('status'), indent=1)}") from None
        raise AssertionError("a watch of one object does not end")

    async def ready(self, name: str) -> JsonObject:
        """Wait until a backend is Ready and its directory is reachable."""
        return await self.until(BACKEND, name, lambda o: holds("Ready")(o) and holds("DirectoryReachable")(o))

    async def gone(self, rt: ResourceType, name: str, limit: float = 400) -> None:
        """Wait until an object is deleted."""
        key = Key("" if not rt.namespaced else self.namespace, name)
        try:
            async with asyncio.timeout(limit):
                async for obj in until(self.client, rt, key):
                    if obj is None:
                        return
        except TimeoutError:
            left = await self.client.get(rt, key)
            raise TimeoutError(f"{rt.kind} {name} is not deleted: {json.dumps(left, indent=1)}") from None

    async def exists(self, rt: ResourceType, name: str) -> bool:
        try:
            await self.client.get(rt, self.key(name))
        except NotFound:
            return False
        return True

    async def set_secret(self, name: str, **values: str) -> None:
        """Change values of a Secret."""
        data = {key: base64.b64encode(value.encode()).decode() for key, value in values.items()}
        await self.client.patch(resources.SECRETS, self.key(name), {"data": data})

    async def request_probe(self, name: str, note: str) -> None:
        """Set the annotation that makes the controller probe a directory or fetch metadata again."""
        await self.client.patch(BACKEND, self.key(name), {"metadata": {"annotations": {PROBE_AT: note}}})

    async def revision(self) -> int:
        """The Keystone Deployment's revision, which each rollout increments."""
        live = await self.client.get(resources.DEPLOYMENTS, self.key("keystone"))
        return int(live["metadata"]["annotations"]["deployment.kubernetes.io/revision"])

    async def mounted(self) -> list[str]:
        """Names of the volumes of the Keystone Deployment."""
        live = await self.client.get(resources.DEPLOYMENTS, self.key("keystone"))
        return [volume["name"] for volume in live["spec"]["template"]["spec"]["volumes"]]

    async def projected(self) -> list[str]:
        """Names of the Secrets that hold domain files."""
        listing = await self.client.list(resources.SECRETS, self.namespace)
        return [name for item in listing.items if "-domains-" in (name := item["metadata"]["name"])]

    async def jobs(self) -> set[str]:
        """The UIDs of all Jobs except those of CronJobs, which depend on the time."""
        listing = await self.client.list(resources.JOBS, self.namespace)
        owners = {item["metadata"]["uid"]: controller_of(item) for item in listing.items}
        return {uid for uid, owner in owners.items() if owner is None or owner.kind != "CronJob"}

    # --- Keystone

    async def url(self) -> str:
        """The Keystone Service's URL, which is looked up once."""
        if not self._url:
            service = await self.client.get(resources.SERVICES, self.key("keystone"))
            self._url = f"http://{service['spec']['clusterIP']}:5000/v3"
        return self._url

    async def login(self, user: str, password: str, *, domain: str = "planetexpress", scope: Any = None) -> Login:
        """Log in with a password on a new connection. The status is 0 if the connection fails."""
        request = login_body(user, password, domain, scope)
        try:
            async with (
                aiohttp.ClientSession() as session,
                session.post(f"{await self.url()}/auth/tokens", json=request) as response,
            ):
                body = await response.json()
                return Login(response.status, body.get("token", {}), response.headers.get("X-Subject-Token", ""))
        except aiohttp.ClientError as error:
            return Login(0, {"error": repr(error)}, "")

    async def validates(self, token: str) -> bool:
        """Whether Keystone accepts a token."""
        headers = {"X-Auth-Token": token, "X-Subject-Token": token}
        async with (
            aiohttp.ClientSession(headers=headers) as session,
            session.get(f"{await self.url()}/auth/tokens") as response,
        ):
            return response.status == 200

    async def administrator(self) -> Login:
        """A system administrator's login."""
        return await self.login("admin", ADMIN_PASSWORD, domain="Default", scope={"system": {"all": True}})

    async def project_admin_login(self) -> Login:
        """A project-scoped administrator login. It takes 27 ms instead of 87, which suits repeated logins."""
        project = {"name": "admin", "domain": {"id": "default"}}
        return await self.login("admin", ADMIN_PASSWORD, domain="Default", scope={"project": project})

    @contextlib.asynccontextmanager
    async def identity(self) -> AsyncIterator[Callable[..., Any]]:
        """Yield `request(method, path)`, which calls Keystone as the administrator and returns the status and body."""
        token, base = (await self.administrator()).token, await self.url()
        assert token, "the administrator cannot log in"
        async with aiohttp.ClientSession(headers={"X-Auth-Token": token}) as session:

            async def request(method: str, path: str) -> tuple[int, Any]:
                async with session.request(method, f"{base}{path}") as response:
                    text = await response.text()
                    return response.status, json.loads(text) if text else {}

            yield request

    async def domain(self, name: str) -> JsonObject | None:
        """The Keystone domain with this name, if any."""
        async with self.identity() as request:
            found = (await request("GET", f"/domains?name={name}"))[1]["domains"]
        return found[0] if found else None

    async def grant(self, domain: str, group: str, role: str) -> None:
        """Give a group of the directory a role on its domain."""
        async with self.identity() as request:
            id = (await request("GET", f"/domains?name={domain}"))[1]["domains"][0]["id"]
            groups = (await request("GET", f"/groups?domain_id={id}"))[1]["groups"]
            chosen = next(item["id"] for item in groups if item["name"] == group)
            role_id = (await request("GET", f"/roles?name={role}"))[1]["roles"][0]["id"]
            status, _ = await request("PUT", f"/domains/{id}/groups/{chosen}/roles/{role_id}")
            assert status == 204

    async def _pods(self) -> Sequence[JsonObject]:
        return (await self.client.list(resources.PODS, self.namespace, labels="app.kubernetes.io/component=api")).items

    async def rolled(self) -> None:
        """Wait until every Keystone pod is running and none is terminating, so that their logs are stable."""
        async with asyncio.timeout(400):
            while not all(map(_stays, await self._pods())):  # noqa: ASYNC110  no condition reports terminating pods
                await asyncio.sleep(TICK)

    async def requests(self) -> list[str]:
        """The request lines in the logs of the current Keystone pods."""
        return [
            line
            for pod in await self._pods()
            async for line in self.client.logs(self.key(pod["metadata"]["name"]))
            if "HTTP/1" in line
        ]


def _stays(pod: JsonObject) -> bool:
    """Whether a pod runs and is not being deleted."""
    statuses = pod["status"].get("containerStatuses") or ()
    return not is_terminating(pod) and bool(statuses) and all("running" in item["state"] for item in statuses)


@contextlib.asynccontextmanager
async def cloud(kubeconfig: Path, namespace: str = "openstack") -> AsyncIterator[Cloud]:
    async with Client(load_kubeconfig(str(kubeconfig)), field_manager="test") as client:
        yield Cloud(client, namespace)
