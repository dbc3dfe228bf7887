"""An in-memory stub of Keystone's Identity API v3 that records its requests.

It serves password logins, domains and the routes of `federation.py`, and reproduces only documented behaviour.
tests/real runs the real Keystone.
"""

from __future__ import annotations

import json
import re
import uuid
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from types import TracebackType
from typing import Any, Self

from aiohttp import web
from aiohttp.abc import AbstractResolver, ResolveResult
from tests.fakes.keystone.federation import Federated, error

from moorage.keystone.types.service import PROFILE

ADMIN_PROJECT = "b8fbe4a71562406ab597d00d3dab5d97"
Handler = Callable[[web.Request], Awaitable[web.StreamResponse]]


@dataclass
class Failure:
    """An injected response for the next `times` requests whose `METHOD /path` matches.

    `$TOKEN` in the body is replaced by the request's token.
    """

    pattern: str
    status: int
    body: str
    times: int


@dataclass
class StubKeystone:
    """async with StubKeystone() as keystone: keystone.url"""

    password: str = "admin-password"
    refused_logins: int = field(default=0, init=False)
    page: int = 0
    case_blind: bool = True
    lifetime: timedelta = timedelta(hours=1)
    domains: dict[str, dict[str, Any]] = field(default_factory=dict)
    requests: list[tuple[str, str, Any]] = field(default_factory=list)
    accepted: list[tuple[str, str, Any]] = field(default_factory=list)
    failures: list[Failure] = field(default_factory=list)
    tokens: set[str] = field(default_factory=set)
    after: Callable[[str], None] = lambda _request: None
    host: str = "127.0.0.1"
    roles: tuple[str, ...] = ("admin",)
    port: int = 0
    user_id: str = "administrator"
    services: dict[str, dict[str, Any]] = field(default_factory=dict)
    """The records of state files and of withdrawn roles."""

    def __post_init__(self) -> None:
        self.federated = Federated(self.domains)

    async def __aenter__(self) -> Self:
        self.add("Default", id="default")
        app = web.Application(middlewares=[self._recorded])
        app.router.add_get("/v3", _version)
        app.router.add_post("/v3/auth/tokens", self._login)
        app.router.add_get("/v3/auth/tokens", self._validate)
        app.router.add_delete("/v3/auth/tokens", self._revoke)
        app.router.add_get("/v3/domains", self._list)
        app.router.add_post("/v3/domains", self._create)
        app.router.add_get("/v3/domains/{id}", self._get)
        app.router.add_patch("/v3/domains/{id}", self._update)
        app.router.add_delete("/v3/domains/{id}", self._delete)
        app.router.add_get("/v3/services", self._list_services)
        app.router.add_get("/v3/services/{id}", self._get_service)
        app.router.add_post("/v3/services", self._store_service)
        app.router.add_patch("/v3/services/{id}", self._store_service)
        app.router.add_delete("/v3/services/{id}", self._delete_service)
        app.router.add_routes(self.routes())
        self._runner = web.AppRunner(app, shutdown_timeout=1)
        await self._runner.setup()
        site = web.TCPSite(self._runner, self.host, self.port)
        await site.start()
        self.port = int(self._runner.addresses[0][1])
        return self

    async def __aexit__(self, *_: type[BaseException] | BaseException | TracebackType | None) -> None:
        await self._runner.cleanup()

    def __getstate__(self) -> dict[str, Any]:
        """A copy has the same data, and can be started again."""
        return {name: value for name, value in vars(self).items() if name != "_runner"}

    def routes(self) -> Iterable[web.RouteDef]:
        """Further routes, which a subclass may extend."""
        return self.federated.routes()

    @property
    def url(self) -> str:
        return f"http://{self.host}:{self.port}/v3"

    # --- for tests

    def add(
        self, name: str, *, id: str = "", enabled: bool = True, description: str = "", **more: Any
    ) -> dict[str, Any]:
        """Create a domain that the operator does not own."""
        id = id or uuid.uuid4().hex
        self.domains[id] = {"id": id, "name": name, "enabled": enabled, "description": description, **more}
        return self.domains[id]

    def fail(self, pattern: str, status: int, message: str = "no", *, times: int = 1, body: str = "") -> None:
        """Respond to the next matching requests with an error."""
        text = body or json.dumps({"error": {"code": status, "message": message, "title": "x"}})
        self.failures.append(Failure(pattern, status, text, times))

    def count(self) -> Counter[str]:
        """Requests by method, excluding logins."""
        return Counter("login" if path.endswith("/auth/tokens") else method for method, path, _ in self.requests)

    def writes(self) -> list[tuple[str, str, Any]]:
        """Requests that change something, in order."""
        return [
            (method, path, body)
            for method, path, body in self.requests
            if method != "GET" and not path.endswith("/auth/tokens") and not path.startswith(PROFILE.write_check_path)
        ]

    # --- the API

    @web.middleware
    async def _recorded(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        body = await request.json() if request.can_read_body else None
        self.requests.append((request.method, request.path_qs, body))
        for failure in self.failures:
            if failure.times and re.search(failure.pattern, f"{request.method} {request.path}"):
                failure.times -= 1
                echo = failure.body.replace("$TOKEN", request.headers.get("X-Auth-Token", ""))
                return web.Response(status=failure.status, text=echo, content_type="application/json")
        public = request.path in ("/v3", "/redirect_uri") or request.path.startswith("/v3/auth/")
        if not public and request.headers.get("X-Auth-Token") not in self.tokens:
            return error(401, "The request you have made requires authentication.")
        response = await handler(request)
        if response.status != 409:
            self.accepted.append((request.method, request.path_qs, body))
        self.after(f"{request.method} {request.path}")
        return response

    async def _validate(self, request: web.Request) -> web.Response:
        if request.headers.get("X-Auth-Token") not in self.tokens:
            return error(401, "The request you have made requires authentication.")
        if request.headers.get("X-Subject-Token") not in self.tokens:
            return error(404, "Could not recognize Fernet token")
        return web.json_response({"token": {}})

    async def _login(self, request: web.Request) -> web.Response:
        user = (await request.json())["auth"]["identity"]["password"]["user"]
        if user["password"] != self.password:
            self.refused_logins += 1
            return error(401, "The request you have made requires authentication.")
        token = uuid.uuid4().hex
        self.tokens.add(token)
        end = (datetime.now(UTC) + self.lifetime).strftime("%Y-%m-%dT%H:%M:%S.000000Z")
        body = {"token": {"expires_at": end, "methods": ["password"], "project": {"id": ADMIN_PROJECT}}}
        body["token"]["user"] = {"id": self.user_id}
        body["token"]["roles"] = [{"id": name, "name": name} for name in self.roles]
        return web.json_response(body, status=201, headers={"X-Subject-Token": token})

    async def _revoke(self, request: web.Request) -> web.Response:
        self.tokens.discard(request.headers["X-Subject-Token"])
        return web.Response(status=204)

    def catalog(self) -> Iterable[dict[str, Any]]:
        """The services besides the records."""
        return ()

    async def _list_services(self, request: web.Request) -> web.Response:
        listed = [*self.services.values(), *self.catalog()]
        for name in ("type", "name"):
            listed = [item for item in listed if request.query.get(name) in (None, item.get(name))]
        return web.json_response({"services": listed})

    async def _get_service(self, request: web.Request) -> web.Response:
        found = self.services.get(request.match_info["id"])
        return web.json_response({"service": found}) if found else error(404, "Could not find service.")

    async def _store_service(self, request: web.Request) -> web.Response:
        id = request.match_info.get("id") or uuid.uuid4().hex
        self.services[id] = self.services.get(id, {"id": id}) | (await request.json())["service"]
        return web.json_response({"service": self.services[id]})

    async def _delete_service(self, request: web.Request) -> web.Response:
        del self.services[request.match_info["id"]]
        return web.Response(status=204)

    async def _list(self, request: web.Request) -> web.Response:
        desired = request.query.get("name")
        found = [item for item in self.domains.values() if desired is None or self._matches(item["name"], desired)]
        start = int(request.query.get("marker", 0))
        size = self.page or len(found) or 1
        more = start + size < len(found)
        query = f"name={desired}&" if desired else ""
        following = f"https://public.example.org/v3/domains?{query}marker={start + size}" if more else None
        return web.json_response({"domains": found[start : start + size], "links": {"next": following}})

    def _matches(self, name: str, desired: str) -> bool:
        """MySQL's collation compares without regard to case, SQLite's and PostgreSQL's with it."""
        return name.lower() == desired.lower() if self.case_blind else name == desired

    async def _create(self, request: web.Request) -> web.Response:
        desired = (await request.json())["domain"]
        id = desired.pop("explicit_domain_id", "") or uuid.uuid4().hex
        if not re.fullmatch(r"[0-9a-f]{32}", id):
            return error(400, f"Invalid domain id {id}")
        if id in self.domains or self._named(desired["name"]):
            return error(409, f"Conflict occurred attempting to store domain - Duplicate entry: {desired['name']}.")
        return web.json_response({"domain": self.add(id=id, **desired)}, status=201)

    def _named(self, name: str) -> bool:
        return any(self._matches(item["name"], name) for item in self.domains.values())

    async def _get(self, request: web.Request) -> web.Response:
        found = self.domains.get(request.match_info["id"])
        return web.json_response({"domain": found}) if found else _missing(request)

    async def _update(self, request: web.Request) -> web.Response:
        found = self.domains.get(request.match_info["id"])
        if found is None:
            return _missing(request)
        changes = (await request.json())["domain"]
        if not self._matches(changes.get("name", found["name"]), found["name"]) and self._named(changes["name"]):
            return error(409, "Conflict occurred attempting to store domain - Duplicate entry.")
        found.update(changes)
        return web.json_response({"domain": found})

    async def _delete(self, request: web.Request) -> web.Response:
        found = self.domains.get(request.match_info["id"])
        if found is None:
            return _missing(request)
        if found["enabled"]:
            return error(403, "Cannot delete a domain that is enabled, please disable it first.")
        del self.domains[found["id"]]
        self.federated.forget_domain(found["id"])
        return web.Response(status=204)


async def _version(_request: web.Request) -> web.Response:
    return web.json_response({"version": {"id": "v3.14"}})


def _missing(request: web.Request) -> web.Response:
    return error(404, f"Could not find domain: {request.match_info['id']}.")


@dataclass
class StubResolver(AbstractResolver):
    """Resolves every name and port to the stub, and records them in `names`."""

    stub: StubKeystone
    names: list[str] = field(default_factory=list)

    async def resolve(self, host: str, port: int = 0, family: Any = 2) -> list[ResolveResult]:
        self.names.append(f"{host}:{port}")
        return [ResolveResult(hostname=host, host="127.0.0.1", port=self.stub.port, family=2, proto=0, flags=0)]

    async def close(self) -> None:
        """There is nothing to close."""
