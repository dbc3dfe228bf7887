"""Reproduce and undo each failure in docs/reference/failed-logins.md, returning what the user sees."""

import contextlib
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass
from typing import Any

from tests.e2e.federation.admin import FEDERATION
from tests.e2e.federation.browser import Page
from tests.e2e.federation.federated_keystone import ACME, BETA, CORP, REDIRECT, USERS
from tests.e2e.federation.raw_http import exchange
from tests.e2e.federation.standalone import StandaloneKeystone
from tests.fakes.idp import SamlFault, User

from moorage.core.meta import JsonObject


@dataclass(frozen=True)
class UserResponse:
    """The response that the user sees."""

    status: int
    text: str

    @classmethod
    def of(cls, page: Page) -> UserResponse:
        return cls(page.status, page.body)


Scenario = Callable[[StandaloneKeystone], Awaitable[UserResponse]]


async def _browser(env: StandaloneKeystone, name: str = ACME, user: str = "", origin: str = "") -> UserResponse:
    """Log in with a new browser."""
    return UserResponse.of(await env.sign_in(env.new_browser(), name, user, origin))


# --- Keystone


@contextlib.asynccontextmanager
async def _object(env: StandaloneKeystone, path: str, kind: str, change: JsonObject) -> AsyncIterator[None]:
    """Patch a Keystone object for the duration of the block."""
    async with env.administrator() as admin:
        before = (await admin.call("GET", path))[kind]
        await admin.call("PATCH", path, {kind: change})
        try:
            yield
        finally:
            await admin.call("PATCH", path, {kind: {name: before[name] for name in change}})


async def _with_rules(env: StandaloneKeystone, local: Any, remote: Any = None) -> UserResponse:
    """Log in while acme's mapping has only this rule. By default, {0} is the user name and {1} the groups."""
    requested = remote or [{"type": "HTTP_OIDC_PREFERRED_USERNAME"}, {"type": "HTTP_OIDC_GROUPS"}]
    rules = {"rules": [{"local": local, "remote": requested}]}
    async with _object(env, f"/OS-FEDERATION/mappings/{ACME}", "mapping", rules):
        return await _browser(env)


async def disabled(env: StandaloneKeystone) -> UserResponse:
    """The identity provider is disabled."""
    async with _object(env, f"{FEDERATION}/{ACME}", "identity_provider", {"enabled": False}):
        return await _browser(env)


async def other_issuer(env: StandaloneKeystone) -> UserResponse:
    """Keystone's remote ID has an extra slash."""
    ids = [f"{env.idp.issuer(ACME)}/"]
    async with _object(env, f"{FEDERATION}/{ACME}", "identity_provider", {"remote_ids": ids}):
        return await _browser(env)


async def unknown_path(env: StandaloneKeystone) -> UserResponse:
    """The dashboard's URL swaps the provider and the protocol."""
    path = f"/v3/auth/OS-FEDERATION/identity_providers/openid/protocols/{ACME}/websso?origin={env.origin}"
    return UserResponse.of(await env.new_browser().open(f"{env.base}{path}"))


async def shared_protocol(env: StandaloneKeystone) -> UserResponse:
    """The short URL of a protocol that two backends share."""
    return UserResponse.of(
        await env.new_browser().open(f"{env.base}/v3/auth/OS-FEDERATION/websso/openid?origin={env.origin}")
    )


async def no_protocol(env: StandaloneKeystone) -> UserResponse:
    """The protocol was deleted in Keystone."""
    path = f"{FEDERATION}/{BETA}/protocols/openid"
    async with env.administrator() as admin:
        await admin.call("DELETE", path)
        try:
            return await _browser(env, BETA)
        finally:
            kept = {"mapping_id": BETA, "remote_id_attribute": "HTTP_OIDC_ISS"}
            await admin.call("PUT", path, {"protocol": kept})


async def foreign_dashboard(env: StandaloneKeystone) -> UserResponse:
    """The dashboard's address without its last slash."""
    return await _browser(env, origin=env.origin.rstrip("/"))


async def no_rule(env: StandaloneKeystone) -> UserResponse:
    """The rule requires a group that the user is not in."""
    requested = [{"type": "HTTP_OIDC_PREFERRED_USERNAME"}, {"type": "HTTP_OIDC_GROUPS", "any_one_of": ["nobody"]}]
    return await _with_rules(env, [{"user": {"name": "{0}"}}], requested)


async def out_of_range(env: StandaloneKeystone) -> UserResponse:
    """An out-of-range placeholder."""
    requested = [
        {"type": "HTTP_OIDC_ISS", "any_one_of": [env.idp.issuer(ACME)]},
        {"type": "HTTP_OIDC_PREFERRED_USERNAME"},
    ]
    return await _with_rules(env, [{"user": {"name": "{1}"}}], requested)


async def unknown_group(env: StandaloneKeystone) -> UserResponse:
    """The rule names a group that does not exist, so the login works but gives no role."""
    group = {"group": {"name": "nobody", "domain": {"name": ACME}}}
    requested = [{"type": "HTTP_OIDC_PREFERRED_USERNAME"}, {"type": "HTTP_OIDC_GROUPS"}]
    rules = {"rules": [{"local": [{"user": {"name": "{0}"}}, group], "remote": requested}]}
    async with _object(env, f"/OS-FEDERATION/mappings/{ACME}", "mapping", rules):
        found = await env.bearer(env.idp.token(ACME, USERS[ACME], "cli"))
        assert await env.scoped(found.token, ACME) == []
        return UserResponse(found.status, found.text)


async def no_role(env: StandaloneKeystone) -> UserResponse:
    """A user in no group requests a scoped token."""
    found = await env.bearer(env.idp.token(ACME, "dave", "cli"))
    requested = await env.authenticated(
        {"methods": ["token"], "token": {"id": found.token}}, {"domain": {"name": ACME}}
    )
    return UserResponse(requested.status, requested.text)


async def no_local_user(env: StandaloneKeystone) -> UserResponse:
    """The rule maps to a local user that does not exist."""
    return await _with_rules(env, [{"user": {"name": "{0}", "type": "local", "domain": {"name": ACME}}}])


async def local_user_without_domain(env: StandaloneKeystone) -> UserResponse:
    """The rule maps to a local user but has no domain."""
    return await _with_rules(env, [{"user": {"name": "{0}", "type": "local"}}])


async def groups_without_domain(env: StandaloneKeystone) -> UserResponse:
    """The rule has group names but no domain to look them up in."""
    return await _with_rules(env, [{"user": {"name": "{0}"}}, {"groups": "{1}"}])


async def group_by_id(env: StandaloneKeystone) -> UserResponse:
    """The rule has a group ID that does not exist."""
    return await _with_rules(env, [{"user": {"name": "{0}"}}, {"group": {"id": "0" * 32}}])


# --- the sidecar


async def token_of_another_client(env: StandaloneKeystone) -> UserResponse:
    """The token was issued for another audience."""
    headers = {"Authorization": f"Bearer {env.idp.token(ACME, USERS[ACME], 'other')}", "Accept": "application/json"}
    found = await exchange(env.trust, "GET", f"{env.base}{env.protected(ACME)}", headers)
    return UserResponse(found.status, f"{found.header('WWW-Authenticate')} {found.text}")


async def no_introspection(env: StandaloneKeystone) -> UserResponse:
    """The backend beta does not accept bearer tokens."""
    found = await env.bearer(env.idp.token(BETA, USERS[BETA], "cli"), BETA)
    return UserResponse(found.status, found.text)


async def second_provider(env: StandaloneKeystone) -> UserResponse:
    """A session of acme at beta's path for tokens."""
    browser = env.new_browser()
    assert (await env.sign_in(browser, ACME)).token
    return UserResponse.of(await browser.once(f"{env.base}{env.protected(BETA)}"))


async def script(env: StandaloneKeystone) -> UserResponse:
    """A script requests a path that needs a browser."""
    found = await env.raw("GET", env.protected(BETA), {"Accept": "*/*"})
    return UserResponse(found.status, found.text)


async def provider_down(env: StandaloneKeystone) -> UserResponse:
    """The provider goes down between the login form and the code exchange."""
    browser = env.new_browser()
    page = await browser.open(env.websso(ACME))
    form = page.form
    assert form is not None
    back = await browser.once(form.action, {**form.fields, "username": USERS[ACME], "password": f"{USERS[ACME]}-pw"})
    env.idp.realm(ACME).down = True
    try:
        return UserResponse.of(await browser.open(back.headers["Location"]))
    finally:
        env.idp.realm(ACME).down = False


async def foreign_logout(env: StandaloneKeystone) -> UserResponse:
    """The logout URL is not trusted."""
    return UserResponse.of(await env.new_browser().once(f"{env.base}{REDIRECT}?logout=https://evil.example/"))


async def missing_state(env: StandaloneKeystone) -> UserResponse:
    """The provider's response is replayed, or reaches a browser that started no login."""
    return UserResponse.of(await env.new_browser().once(f"{env.base}{REDIRECT}?code=x&state=y"))


async def lost_cookie(env: StandaloneKeystone) -> UserResponse:
    """The SAML response is posted by a browser without the module's cookie."""
    browser = env.new_browser()
    page = await browser.sign_in(await browser.open(env.websso(CORP)), USERS[CORP])
    return UserResponse.of(await env.new_browser().post_saml_response(page))


async def bad_signature(env: StandaloneKeystone) -> UserResponse:
    """The provider signs with a key that is not in its metadata."""
    env.idp.realm(CORP).fault = SamlFault.FOREIGN_KEY
    return await _browser(env, CORP)


async def replayed_response(env: StandaloneKeystone) -> UserResponse:
    """The user presses the back button."""
    browser = env.new_browser()
    page = await browser.sign_in(await browser.open(env.websso(CORP)), USERS[CORP])
    assert (await browser.post_saml_response(page)).token
    return UserResponse.of(await browser.post_saml_response(page))


async def expired_response(env: StandaloneKeystone) -> UserResponse:
    """Clocks that are an hour apart."""
    env.idp.realm(CORP).fault = SamlFault.EXPIRED
    return await _browser(env, CORP)


async def early_response(env: StandaloneKeystone) -> UserResponse:
    env.idp.realm(CORP).fault = SamlFault.EARLY
    return await _browser(env, CORP)


async def early_id_token(env: StandaloneKeystone) -> UserResponse:
    env.idp.realm(ACME).clock_skew = 3600
    return await _browser(env, ACME)


async def undeclared_client(env: StandaloneKeystone) -> UserResponse:
    return await _introspected(env, client_id="other")


async def token_without_claims(env: StandaloneKeystone) -> UserResponse:
    return await _introspected(env, client_id="keystone")


async def _introspected(env: StandaloneKeystone, **members: str) -> UserResponse:
    ann = {"active": True, "iat": int(time.time()), "sub": "1", "preferred_username": "ann"}
    env.idp.realm(ACME).introspected["opaque"] = ann | members
    found = await env.bearer("opaque")
    return UserResponse(found.status, found.text)


async def encrypted(env: StandaloneKeystone) -> UserResponse:
    """Keycloak's default key transport."""
    env.idp.realm(CORP).fault = SamlFault.ENCRYPTED_OAEP11
    return await _browser(env, CORP)


async def too_many_claims(env: StandaloneKeystone) -> UserResponse:
    """More cookies than the sidecar takes."""
    found = await env.raw("GET", env.protected(ACME), {"Cookie": f"a={'b' * 70_000}"})
    return UserResponse(found.status, found.text)


async def semicolon(env: StandaloneKeystone) -> UserResponse:
    """The provider has a group named `x;ops`, which Apache drops."""
    realm = env.idp.realm(ACME)
    before, realm.users = realm.users, (*realm.users, User("grace", ("x;ops", "guests")))
    try:
        found = await env.bearer(env.idp.token(ACME, "grace", "cli"))
        assert await env.scoped(found.token, ACME) == []
        return UserResponse(found.status, "")
    finally:
        realm.users = before
