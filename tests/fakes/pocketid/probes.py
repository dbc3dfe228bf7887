"""Use a client as an application would: request a token with its secret, or send a user through the browser flow.

Tests use this to check that a stored secret works and a retired one does not. It works over plain HTTP against any
Pocket-ID. Logging a user in requires an API key.
"""

from __future__ import annotations

import base64
import hashlib
import json
import secrets
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import parse_qs, quote_plus, urlencode, urlsplit

import aiohttp

from .versions import V3, Level, admin_path

SCOPES = "openid profile email groups"


@dataclass(frozen=True)
class TokenResponse:
    """A response from the token endpoint."""

    status: int
    body: Mapping[str, Any]

    @property
    def granted(self) -> bool:
        return self.status == 200 and bool(self.body.get("access_token"))


@dataclass(frozen=True)
class Browser:
    """A logged-in user whose session is sent with every request."""

    http: aiohttp.ClientSession
    url: str
    session: str
    cookie: str

    @property
    def headers(self) -> dict[str, str]:
        return {"Cookie": f"{self.cookie}={self.session}"}

    async def get(self, path: str) -> str:
        """Return the redirect target, or "" if there is no redirect."""
        async with self.http.get(self.url + path, headers=self.headers, allow_redirects=False) as response:
            return response.headers.get("Location", "")

    async def agree(self, interaction: str) -> str:
        """Give consent and return the next path."""
        path = f"{self.url}/api/oidc/interactions/{interaction}/complete"
        async with self.http.post(path, headers=self.headers, json={"step": "consent"}) as response:
            return str((await response.json())["redirectUrl"])


async def request_token(
    http: aiohttp.ClientSession,
    url: str,
    form: Mapping[str, str],
    basic: tuple[str, str] | None = None,
    path: str = "/api/oidc/token",
) -> TokenResponse:
    """Call the token endpoint or a related one. `basic` is the client ID and secret, form-encoded per RFC 6749."""
    headers = {"Content-Type": "application/x-www-form-urlencoded"}
    if basic:
        text = ":".join(map(quote_plus, basic))
        headers["Authorization"] = "Basic " + base64.b64encode(text.encode()).decode()
    async with http.post(url + path, data=urlencode(form).encode(), headers=headers) as response:
        return TokenResponse(response.status, json.loads(await response.read()))


async def machine_token(http: aiohttp.ClientSession, url: str, client: str, secret: str, **form: str) -> TokenResponse:
    """A client_credentials token; `resource` and `scope` where given."""
    return await request_token(http, url, {"grant_type": "client_credentials", **form}, (client, secret))


async def level_at(http: aiohttp.ClientSession, url: str) -> Level:
    """Return the first level of the server's major version, which a build that is no release does not report."""
    async with http.get(f"{url}/livez") as response:
        return V3 if response.status == 204 else (2, 0)


async def log_in(http: aiohttp.ClientSession, url: str, api_key: str, user: str) -> Browser:
    """Log a user (by id) in with a login code. A refusal raises KeyError."""
    level = await level_at(http, url)
    path = admin_path(level, f"users/{user}/one-time-access-token")
    async with http.post(url + path, headers={"X-API-Key": api_key}, json={"ttl": "60m"}) as response:
        code = (await response.json())["token"]

    exchange = f"{url}/api/one-time-access-token"
    async with (
        http.post(exchange, json={"token": code}) if level >= V3 else http.post(f"{exchange}/{code}") as response
    ):
        name = "session_token" if level >= V3 else "access_token"
        cookie = response.cookies.get(name) or response.cookies[f"__Host-{name}"]
        return Browser(http, url, cookie.value, cookie.key)


async def authorize(browser: Browser, client: str, redirect: str, secret: str = "", **params: str) -> Mapping[str, str]:
    """Run the authorization flow and return the callback's parameters, or {"refused": final location}.

    Args:
        secret: push the request first (RFC 9126), authenticating the client with this secret.
    """
    requested = {
        "client_id": client,
        "redirect_uri": redirect,
        "response_type": "code",
        "scope": SCOPES,
        "state": secrets.token_hex(8),
        **params,
    }
    if secret:
        requested = {"client_id": client, "request_uri": await _push(browser, client, secret, requested)}
    location = await browser.get(f"/authorize?{urlencode(requested)}")
    interaction = parse_qs(urlsplit(location).query).get("interaction")
    if location.startswith("/interaction?") and interaction:
        location = await browser.get(await browser.agree(interaction[0]))
    if not location.startswith(redirect):
        return {"refused": location}
    return {name: values[0] for name, values in parse_qs(urlsplit(location).query).items()}


async def _push(browser: Browser, client: str, secret: str, requested: Mapping[str, str]) -> str:
    """Push an authorization request, and return its request_uri or "" if it is rejected."""
    assertion_xml = await request_token(browser.http, browser.url, requested, (client, secret), path="/api/oidc/par")
    return str(assertion_xml.body.get("request_uri", ""))


async def code_form(
    browser: Browser, client: str, redirect: str, pkce: bool = True, pushed_with: str = ""
) -> Mapping[str, str]:
    """Run the user's part of the flow. Return the code exchange form, the callback's error or {"refused": ...}."""
    verifier = secrets.token_urlsafe(40)
    hashed = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).decode().rstrip("=")
    proof = {"code_challenge": hashed, "code_challenge_method": "S256"} if pkce else {}
    callback = await authorize(browser, client, redirect, pushed_with, **proof)
    if "code" not in callback:
        return callback
    form = {"grant_type": "authorization_code", "code": callback["code"], "redirect_uri": redirect}
    return form | ({"code_verifier": verifier} if pkce else {})


async def code_flow(browser: Browser, client: str, secret: str, redirect: str, pkce: bool = True) -> TokenResponse:
    """The whole flow; `secret` "" for a public client."""
    form = await code_form(browser, client, redirect, pkce)
    if "code" not in form:
        return TokenResponse(0, form)
    return await request_token(
        browser.http,
        browser.url,
        form if secret else {**form, "client_id": client},
        (client, secret) if secret else None,
    )
