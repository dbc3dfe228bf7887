"""The final check of every scenario: stored credentials work for machine and browser logins, and retired ones fail.

First, faults are cleared and a newly started operator converges every client. One more reconcile must then write
nothing to Kubernetes or Pocket-ID. Finally, secrets are tried at the token endpoint over HTTP. The stored one must
authenticate. For a Ready client no other may, unless it is within a rotation overlap or managed externally.
"""

import base64
import contextlib
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

import aiohttp
from tests.crashpoints import reconcile_until_stable
from tests.fakes.pocketid import probes
from tests.fakes.pocketid.model import Client, User

from moorage.core.meta import JsonObject, Key, key_of
from moorage.kube.errors import NotFound
from moorage.kube.resources import SECRETS
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.oidcclient import KIND

if TYPE_CHECKING:
    from .harness import Harness

VISITOR = "00000000-0000-4000-8000-0000000000aa"


async def check_logins(env: Harness) -> None:
    """Run the checks for every client of the harness."""
    env.fake.faults.clear()
    await converge_all(env)
    async with _logged_in_browser(env) as browser:
        for obj in (await env.client.list(KIND.resource)).items:
            if not obj["metadata"].get("deletionTimestamp"):
                await _check_client(env, browser, obj)
        for gone in env.fake.issued_secrets.keys() - env.fake.store.clients.keys():
            for value in env.fake.issued_secrets[gone]:
                assert (await probes.machine_token(browser.http, env.url, gone, value)).status == 401


async def converge_all(env: Harness) -> None:
    """Reconcile every client until it is stable, and assert that one more reconcile writes nothing."""
    keys = [key_of(obj) for obj in (await env.client.list(KIND.resource)).items]
    async with env.context() as ctx:
        for key in keys:
            await reconcile_until_stable(CONTROLLER, ctx, key)
        env.fake.journal.clear()
        before = ctx.client.writes
        for key in keys:
            await reconcile_until_stable(CONTROLLER, ctx, key, most=1)
        written = env.server_writes(), ctx.client.writes - before
        assert written == ([], 0), f"a second reconcile writes: {written}"


@dataclass(frozen=True)
class Case:
    """A client, the secret that must work, and the others that may work too (None allows any)."""

    row: Client
    value: str
    tolerated: frozenset[str] | None


async def _check_client(env: Harness, browser: probes.Browser, obj: JsonObject) -> None:
    case = await _case(env, obj)
    if case is None:
        return
    id = case.row.id
    works = {value for value in env.fake.issued_secrets.get(id, ()) if env.fake.authenticates(id, value)} | {case.value}
    if case.tolerated is not None:
        assert len(works - {case.value} - case.tolerated) == 0, "a secret that should be retired still works"
    retired = set(env.fake.issued_secrets.get(id, ())) - works
    for value in works:
        assert (await probes.machine_token(browser.http, env.url, id, value)).granted, "a secret does not log in"
    for value in retired:
        assert (await probes.machine_token(browser.http, env.url, id, value)).status == 401
    await _check_code_flow(env, browser, case, retired)


async def _check_code_flow(env: Harness, browser: probes.Browser, case: Case, retired: set[str]) -> None:
    """Exchange an authorization code: retired secrets must fail, and the current one must work."""
    row = case.row
    redirect = next((url for url in row.settings["callbackURLs"] if "*" not in url), None)
    if redirect is None or row.settings["requiresReauthentication"]:
        return  # there is no usable redirect URI, or a passkey is required
    for id in row.groups:
        env.fake.store.groups[id].users.add(VISITOR)
    pushed = case.value if row.settings["requiresPushedAuthorizationRequests"] else ""
    form = await probes.code_form(browser, row.id, redirect, pushed_with=pushed)
    if row.settings["isGroupRestricted"] and not row.groups:
        assert "refused" in form, "a client restricted to no group allowed a login"
        return
    for value in retired:
        assert (await probes.request_token(browser.http, env.url, form, (row.id, value))).status == 401
    assert (await probes.request_token(browser.http, env.url, form, (row.id, case.value))).granted, (
        "the authorization code flow fails"
    )


async def _case(env: Harness, obj: JsonObject) -> Case | None:
    """Return what to check for a client, or None if it has no known secret or is on another server."""
    spec, status = obj["spec"], obj.get("status") or {}
    row = env.fake.store.clients.get(status.get("clientID") or "")
    if row is None or row.public or (status.get("instance") or {}).get("url") != env.url:
        return None
    secret_spec = spec.get("secret") or {}
    stores = secret_spec.get("storeClientSecret") is not False and secret_spec.get("enabled") is not False
    ready = any(item["status"] == "True" for item in status.get("conditions") or ())
    declared = await _declared(env, spec) if ready else None
    stored = await _stored(env, obj)
    if not stores and declared is None:
        return None
    if declared is not None and stores:
        assert stored == declared, "the Secret does not hold what is declared"
    value = declared or stored
    if value is None:
        assert not ready, "Ready, and no secret is stored"
        return None
    strict = ready and not spec.get("clientSecretOverlap")
    return Case(row, value, env.tolerated_secrets if strict else None)


async def _declared(env: Harness, spec: JsonObject) -> str | None:
    ref = spec.get("clientSecretRef")
    return None if ref is None else (await env.credentials(ref["name"])).get(ref["key"])


async def _stored(env: Harness, obj: JsonObject) -> str | None:
    """Return the stored client secret, if this client owns the Secret."""
    secret_spec, meta = obj["spec"].get("secret") or {}, obj["metadata"]
    name = secret_spec.get("name") or f"{meta['name']}-oidc-credentials"
    try:
        found = await env.client.get(SECRETS, Key(meta["namespace"], name))
    except NotFound:
        return None
    if meta["uid"] not in [owner["uid"] for owner in found["metadata"].get("ownerReferences") or ()]:
        return None
    text = (found.get("data") or {}).get((secret_spec.get("keys") or {}).get("clientSecret") or "client_secret")
    return None if text is None else base64.b64decode(text).decode(errors="replace")


@contextlib.asynccontextmanager
async def _logged_in_browser(env: Harness) -> AsyncIterator[probes.Browser]:
    """Yield a browser that is logged in to Pocket-ID."""
    settings = {
        "username": "visitor",
        "email": "visitor@example.org",
        "emailVerified": True,
        "firstName": "Vi",
        "lastName": "Sitor",
        "displayName": "Vi Sitor",
        "isAdmin": False,
        "locale": None,
        "disabled": False,
    }
    env.fake.store.users.setdefault(VISITOR, User(VISITOR, settings))
    async with aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http:
        yield await probes.log_in(http, env.url, env.fake.api_key, VISITOR)
