"""Log in to a demo's Keystone, and call OpenStack APIs as a user would."""

from dataclasses import dataclass, field, replace

import aiohttp

from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject

ADMIN_PASSWORD = "change-me-please"  # noqa: S105 - see example_files
ADMIN_PROJECT: JsonObject = {"project": {"name": "admin", "domain": {"id": "default"}}}


@dataclass(frozen=True, slots=True)
class Session:
    """The result of a login. `token` is empty if it was refused."""

    url: str
    token: str = field(repr=False)
    details: JsonObject

    def at(self, url: str) -> Session:
        """The same token, for another service."""
        return replace(self, url=url)

    async def call(self, method: str, path: str, body: JsonObject | None = None) -> JsonObject:
        async with aiohttp.request(method, self.url + path, json=body, headers={"X-Auth-Token": self.token}) as reply:
            if not reply.ok:
                raise RefusedError(f"{method} {reply.url} returned {reply.status}", await reply.text())
            return dict(await reply.json()) if await reply.read() else {}

    async def find(self, collection: str, query: str) -> str:
        """The ID of the first match."""
        return str((await self.call("GET", f"/{collection}?{query}"))[collection][0]["id"])

    async def create(self, kind: str, **fields: object) -> str:
        return str((await self.call("POST", f"/{kind}s", {kind: fields}))[kind]["id"])


async def log_in(url: str, user: str, password: str, domain: str, scope: JsonObject | None = None) -> Session:
    credentials = {"name": user, "domain": {"name": domain}, "password": password}
    auth = {"identity": {"methods": ["password"], "password": {"user": credentials}}}
    body = {"auth": auth | ({"scope": scope} if scope else {})}
    async with aiohttp.request("POST", f"{url}/auth/tokens", json=body) as reply:
        if reply.status not in (201, 401):
            raise RefusedError(f"the login of {user} returned {reply.status}", await reply.text())
        return Session(url, reply.headers.get("X-Subject-Token", ""), (await reply.json()).get("token", {}))


async def log_in_as_admin(url: str, scope: JsonObject = ADMIN_PROJECT) -> Session:
    return await log_in(url, "admin", ADMIN_PASSWORD, "Default", scope)
