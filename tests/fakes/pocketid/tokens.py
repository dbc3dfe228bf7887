"""The token endpoint and related OAuth endpoints.

A client authenticates with any of its active secrets, or with an assertion from an issuer that it trusts.
"""

from __future__ import annotations

import base64
import hashlib
import secrets
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import parse_qsl, unquote_plus

from .clock import SECOND
from .exchange import API_HEADERS, Call, Response
from .federated import JWT_BEARER, verify_assertion
from .jose import InvalidToken, claims_of, verify
from .model import Client, Grant, Group, User, digest, new_id
from .urls import BAD_PERCENT
from .versions import V3

IDENTITY_SCOPES = ("openid", "profile", "email", "groups", "offline_access")
REFRESH_LIFE = 43200 * 60


class OAuthError(Exception):
    """An OAuth error."""

    def __init__(self, status: int, error: str) -> None:
        self.status, self.error = status, error
        super().__init__(error)


@dataclass(frozen=True)
class Code:
    """The authorization behind a code or a refresh token."""

    client: str
    user: str
    redirect: str
    scopes: tuple[str, ...]
    end: int
    challenge: str = ""
    method: str = ""
    nonce: str = ""
    resource: str = ""
    amr: tuple[str, ...] = ("otp",)


@dataclass
class Issued:
    """Outstanding codes and tokens, by digest."""

    codes: dict[str, Code] = field(default_factory=dict)
    refresh: dict[str, Code] = field(default_factory=dict)
    used_assertions: set[tuple[str, str]] = field(default_factory=set)


def form_of(call: Call) -> dict[str, str]:
    return dict(parse_qsl(call.request.body.decode(errors="replace"), keep_blank_values=True))


def oauth_response(status: int, body: Mapping[str, Any]) -> Response:
    headers = {
        "Content-Type": "application/json; charset=utf-8",
        **API_HEADERS,
        "Cache-Control": "no-store",
        "Pragma": "no-cache",
    }
    return Response(status, dict(body), headers)


def refuse(problem: OAuthError) -> Response:
    return oauth_response(
        problem.status, {"error": problem.error, "error_description": problem.error.replace("_", " ")}
    )


async def token(call: Call) -> Response:
    try:
        form = form_of(call)
        grants = {"client_credentials": _client_credentials, "authorization_code": _code, "refresh_token": _refresh}
        grant = grants.get(form.get("grant_type", ""))
        if grant is None:
            raise OAuthError(400, "invalid_request")
        return oauth_response(200, grant(call, await authenticated(call, form), form))
    except OAuthError as problem:
        return refuse(problem)


# --- client authentication


async def authenticated(call: Call, form: Mapping[str, str]) -> Client:
    """The client; a public one by its name alone."""
    id, secret = _credentials(call, form)
    if form.get("client_assertion_type") == JWT_BEARER:
        return await _by_assertion(call, form)
    client = call.store.clients.get(id)
    if client is None or client.settings["disabled"]:
        raise OAuthError(401, "invalid_client")
    if client.public:
        return client
    active = (item for item in client.secrets if item.active(call.now))
    if not secret or digest(secret) not in {item.digest for item in active}:
        raise OAuthError(401, "invalid_client")
    return client


async def _by_assertion(call: Call, form: Mapping[str, str]) -> Client:
    text = form.get("client_assertion", "")
    try:
        named = claims_of(text)
    except InvalidToken:
        raise OAuthError(401, "invalid_client") from None
    client = call.store.clients.get(form.get("client_id") or str(named.get("sub", "")))
    if client is None or client.settings["disabled"] or not named.get("iss"):
        raise OAuthError(401, "invalid_client")
    if client.public:
        return client
    identity = next((item for item in client.settings["federatedIdentities"] if item["issuer"] == named["iss"]), None)
    if identity is None:
        raise OAuthError(400, "invalid_request")
    try:
        await verify_assertion(call.fake, client, identity, text)
    except InvalidToken:
        raise OAuthError(401, "invalid_client") from None
    return client


def _credentials(call: Call, form: Mapping[str, str]) -> tuple[str, str]:
    scheme, _, text = call.request.headers.get("authorization", "").partition(" ")
    if scheme.lower() != "basic":
        return form.get("client_id", ""), form.get("client_secret", "")
    try:
        name, _, secret = base64.b64decode(text).decode().partition(":")
    except ValueError:
        raise OAuthError(400, "invalid_request") from None
    if BAD_PERCENT.search(name + secret):
        raise OAuthError(400, "invalid_request")
    return unquote_plus(name), unquote_plus(secret)


# --- issuing tokens


def _client_credentials(call: Call, client: Client, form: Mapping[str, str]) -> dict[str, Any]:
    if client.public or client.type == "cimd":
        raise OAuthError(400, "invalid_grant")
    requested = [scope for scope in form.get("scope", "").split() if scope not in IDENTITY_SCOPES]
    audience, existing = client.id, set[str]()
    if form.get("resource"):
        audience, existing = _granted_permissions(call, client, form["resource"])
    if not set(requested) <= existing:
        raise OAuthError(400, "invalid_scope")
    scopes = requested or call.fake.serialize.shuffled(sorted(existing))
    return _machine_token(call, client, audience, scopes)


def _granted_permissions(call: Call, client: Client, resource: str) -> tuple[str, set[str]]:
    """Return the audience and the client's own permissions on it."""
    api = next((item for item in call.fake.apis.values() if item.resource == resource.rstrip("/")), None)
    if api is None:
        raise OAuthError(400, "invalid_target")
    grant = call.store.grants.get((api.id, client.id), Grant())
    if not grant.client:
        raise OAuthError(403, "access_denied")
    return api.resource, {item.key for item in api.permissions if item.id in grant.client_permissions}


def _machine_token(call: Call, client: Client, audience: str, scopes: list[str]) -> dict[str, Any]:
    claims = {"sub": f"client-{client.id}", "aud": [audience], "scope": " ".join(scopes), "scp": scopes}
    signed, life = _access(call, client, claims)
    return {"access_token": signed, "expires_in": life, "scope": " ".join(scopes), "token_type": "bearer"}


def _access(call: Call, client: Client, claims: dict[str, Any]) -> tuple[str, int]:
    life = client.settings["accessTokenDurationMinutes"] * 60
    now = call.now // SECOND
    return call.fake.key.jwt({"iss": call.fake.app_url, "iat": now, "exp": now + life, **claims}), life


def _code(call: Call, client: Client, form: Mapping[str, str]) -> dict[str, Any]:
    """A code works once, for its client, its redirect_uri and its verifier."""
    code = call.fake.issued.codes.get(digest(form.get("code", "")))
    if code is None or code.client != client.id or code.redirect != form.get("redirect_uri") or code.end <= call.now:
        raise OAuthError(400, "invalid_grant")
    if code.challenge and challenge_of(form.get("code_verifier", ""), code.method) != code.challenge:
        raise OAuthError(400, "invalid_grant")
    del call.fake.issued.codes[digest(form["code"])]
    return user_tokens(call, client, code)


def _refresh(call: Call, client: Client, form: Mapping[str, str]) -> dict[str, Any]:
    kept = call.fake.issued.refresh.pop(digest(form.get("refresh_token", "")), None)
    if kept is None or kept.client != client.id or kept.end <= call.now:
        raise OAuthError(400, "invalid_grant")
    return user_tokens(call, client, kept)


def user_tokens(call: Call, client: Client, code: Code) -> dict[str, Any]:
    """The server checks the user's access again whenever it issues tokens."""
    user = call.store.users.get(code.user)
    if user is None or user.settings["disabled"] or not call.store.allowed(client, user.id):
        raise OAuthError(400, "invalid_grant")

    scope, now = " ".join(code.scopes), call.now // SECOND
    claims = {"sub": user.id, "aud": [client.id, call.fake.app_url], "scope": scope, "scp": list(code.scopes)}
    access, life = _access(call, client, claims)
    refresh = secrets.token_urlsafe(32)
    end = call.now + client.settings["refreshTokenDurationMinutes"] * 60 * SECOND
    call.fake.issued.refresh[digest(refresh)] = Code(client.id, user.id, code.redirect, code.scopes, end)
    whole = {
        "access_token": access,
        "expires_in": life,
        "refresh_token": refresh,
        "scope": scope,
        "token_type": "bearer",
    }
    if "openid" in code.scopes:
        fields = user_claims(call, user, code.scopes) | {
            "iss": call.fake.app_url,
            "aud": [client.id],
            "iat": now,
            "exp": now + life,
            "auth_time": now,
            "rat": now,
            "jti": new_id(),
            "amr": list(code.amr),
            "type": "id-token",
            "at_hash": _half(access),
        }
        whole["id_token"] = call.fake.key.jwt(fields | ({"nonce": code.nonce} if code.nonce else {}))
    return whole


def _half(access: str) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(access.encode()).digest()[:16]).decode().rstrip("=")


def challenge_of(verifier: str, method: str) -> str:
    """The PKCE challenge for a verifier."""
    hashed = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).decode().rstrip("=")
    return hashed if method == "S256" else verifier


def user_claims(call: Call, user: User, scopes: tuple[str, ...]) -> dict[str, Any]:
    """The user's claims for these scopes. User claims override group claims."""
    settings, groups = user.settings, call.store.groups_of(user.id)
    fields: dict[str, Any] = {"sub": user.id}
    if "profile" in scopes:
        fields |= _group_claims(call, groups)
        fields |= dict(user.claims) | {
            "given_name": settings["firstName"], "family_name": settings["lastName"],
            "name": f"{settings['firstName']} {settings['lastName']}".strip(), "display_name": settings["displayName"],
            "preferred_username": settings["username"],
            "picture": f"{call.fake.app_url}/api/users/{user.id}/profile-picture.png",
        }  # fmt: skip
    if "email" in scopes:
        fields |= {"email": settings["email"], "email_verified": settings["emailVerified"]}
    if "groups" in scopes or "profile" in scopes:
        fields["groups"] = call.fake.serialize.shuffled(sorted(group.name for group in groups))
    return fields


def _group_claims(call: Call, groups: list[Group]) -> dict[str, Any]:
    """Where groups set one key differently, 2.x takes one value and 3.x lists them all."""
    values: dict[str, list[str]] = {}
    for key, value in dict.fromkeys(pair for group in groups for pair in group.claims):
        values.setdefault(key, []).append(value)
    return {key: found if call.fake.level >= V3 and len(found) > 1 else found[-1] for key, found in values.items()}


# --- user info and introspection


def _checked(call: Call, text: str) -> dict[str, Any] | None:
    try:
        claims = verify(text, [call.fake.key.jwk])
    except InvalidToken:
        return None
    return claims if claims.get("exp", 0) * SECOND > call.now else None


def userinfo(call: Call) -> Response:
    claims = _checked(call, call.request.bearer)
    if claims is None:
        return refuse(OAuthError(401, "request_unauthorized"))
    user = call.store.users.get(claims["sub"])
    if user is None or "openid" not in claims.get("scp", ()):
        return refuse(OAuthError(403, "access_denied"))
    return oauth_response(200, user_claims(call, user, tuple(claims["scp"])))


async def introspect(call: Call) -> Response:
    form = form_of(call)
    try:
        if not call.request.headers.get("authorization"):
            raise OAuthError(401, "request_unauthorized")
        asking = await authenticated(call, form)
    except OAuthError as problem:
        return refuse(problem)
    claims = _checked(call, form.get("token", ""))
    if claims is None:
        return oauth_response(200, {"active": False})
    fields = {name: claims[name] for name in ("aud", "exp", "iat", "sub")}
    return oauth_response(200, {"active": True, "client_id": asking.id, "username": claims["sub"], **fields})
