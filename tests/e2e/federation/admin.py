"""Create the federation objects that a login needs, for tests without an operator."""

import contextlib
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Any

import aiohttp
from tests.real.login import login_body

from moorage.core.meta import JsonObject

FEDERATION = "/OS-FEDERATION/identity_providers"
HEADERS = {
    "Oidc-Iss": "",
    "Oidc-Sub": "mallory",
    "Oidc-Preferred-Username": "mallory",
    "Oidc-Groups": "eng;ops",
    "Mellon-Idp": "",
    "Mellon-Subject": "mallory",
    "Mellon-Username": "mallory",
    "Mellon-Groups": "eng;ops",
}
"""Claim headers as a sidecar would send them. The caller fills in the remote IDs."""


@dataclass
class Admin:
    """The administrator's session at `url` (which ends in /v3)."""

    url: str
    session: aiohttp.ClientSession

    async def request(self, method: str, path: str, body: JsonObject | None = None) -> tuple[int, Any]:
        """Return the status and the decoded body."""
        async with self.session.request(method, f"{self.url}{path}", json=body) as response:
            text = await response.text()
            return response.status, await response.json() if text else {}

    async def call(self, method: str, path: str, body: JsonObject | None = None) -> Any:
        """Assert that the request succeeds, and return its body."""
        status, found = await self.request(method, path, body)
        assert status < 300, (method, path, status, found)
        return found

    async def domain(self, name: str) -> str:
        return str((await self.call("POST", "/domains", {"domain": {"name": name}}))["domain"]["id"])

    async def group(self, name: str, domain: str, role: str) -> None:
        """A group with a role on its domain."""
        group = (await self.call("POST", "/groups", {"group": {"name": name, "domain_id": domain}}))["group"]["id"]
        found = (await self.call("GET", f"/roles?name={role}"))["roles"][0]["id"]
        await self.call("PUT", f"/domains/{domain}/groups/{group}/roles/{found}")

    async def provider(self, name: str, domain: str, remote: str, protocol: str, prefix: str) -> None:
        """An identity provider with a mapping of user name and groups; `prefix` is HTTP_OIDC or HTTP_MELLON."""
        user, groups = {"HTTP_OIDC": ("PREFERRED_USERNAME", "GROUPS"), "HTTP_MELLON": ("USERNAME", "GROUPS")}[prefix]
        attribute = {"HTTP_OIDC": "HTTP_OIDC_ISS", "HTTP_MELLON": "HTTP_MELLON_IDP"}[prefix]
        rule = {
            "local": [{"user": {"name": "{0}"}}, {"groups": "{1}", "domain": {"id": domain}}],
            "remote": [
                {"type": f"{prefix}_{user}"},
                {"type": f"{prefix}_{groups}"},
                {"type": attribute, "any_one_of": [remote]},
            ],
        }
        idp = {"domain_id": domain, "enabled": True, "remote_ids": [remote]}
        await self.call("PUT", f"{FEDERATION}/{name}", {"identity_provider": idp})
        await self.call("PUT", f"/OS-FEDERATION/mappings/{name}", {"mapping": {"rules": [rule]}})
        body = {"protocol": {"mapping_id": name, "remote_id_attribute": attribute}}
        await self.call("PUT", f"{FEDERATION}/{name}/protocols/{protocol}", body)

    async def token_details(self, token: str) -> JsonObject:
        """The token's body, or an empty dictionary if it is invalid."""
        async with self.session.get(f"{self.url}/auth/tokens", headers={"X-Subject-Token": token}) as response:
            return dict((await response.json())["token"]) if response.status == 200 else {}


async def password_login(
    session: aiohttp.ClientSession,
    url: str,
    user: str,
    password: str,
    scope: JsonObject | None = None,
    *,
    domain: str = "Default",
) -> tuple[int, str]:
    """Status and token of a password login."""
    async with session.post(f"{url}/auth/tokens", json=login_body(user, password, domain, scope)) as response:
        return response.status, response.headers.get("X-Subject-Token", "")


@contextlib.asynccontextmanager
async def administrator(url: str, password: str) -> AsyncIterator[Admin]:
    """A session of `admin` with system scope."""
    async with aiohttp.ClientSession() as session:
        status, token = await password_login(session, url, "admin", password, {"system": {"all": True}})
        assert status == 201, status
        session.headers["X-Auth-Token"] = token
        yield Admin(url, session)
