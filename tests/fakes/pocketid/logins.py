"""The authorization endpoint and the interactions through which a browser or a test gets a code."""

from __future__ import annotations

import secrets
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode

from .clients import apply_document, parse_write
from .clock import SECOND
from .exchange import Call, Response, json_response, redirect_to
from .model import Client, User, digest, new_id
from .parsing import ApiError, FieldErrors, JsonFields, get_or_404, refused
from .tokens import IDENTITY_SCOPES, Code, OAuthError, authenticated, form_of, oauth_response, refuse, user_claims
from .urls import accepts, is_loopback

CODE_LIFE, PAR_LIFE = 60, 90
REQUEST_URI = "urn:ietf:params:oauth:request_uri:"
STEPS = ("authenticate", "select_account", "consent", "reauthenticate")
DEFAULT_SCOPE = "openid"


@dataclass
class Interaction:
    """An authorization under way. `done` are the steps that the user has taken."""

    id: str
    params: Mapping[str, str]
    client: str
    done: set[str]


def authorize(call: Call) -> Response:
    pending = call.fake.interactions.get(call.query.get("interaction", ""))
    params = pending.params if pending else _request_params(call)
    client = _client(call, params.get("client_id", ""))
    redirect = params.get("redirect_uri", "")
    if client is None or not any(accepts(pattern, redirect) for pattern in client.settings["callbackURLs"]):
        return redirect_to("/interaction/error?" + urlencode({"error": "The client or its callback URL is not known"}))
    if problem := _problem(call, client, params):
        fields = {"error": problem, "error_description": problem.replace("_", " "), "state": params.get("state", "")}
        return redirect_to(_with(redirect, fields), 303)
    return _decided(call, client, params, pending)


def _request_params(call: Call) -> Mapping[str, str]:
    """Return the request's parameters, or the pushed ones, which can be used once."""
    pushed = call.fake.pushed.pop(call.query.get("request_uri", ""), None)
    return call.query if pushed is None else {**pushed, "pushed": "yes"}


def _client(call: Call, id: str) -> Client | None:
    """Look up an enabled client. A metadata document's client is created on first authorization, if its URL is allowed."""
    client = call.store.clients.get(id)
    document = call.fake.documents.get(id)
    if client is None and document is not None and call.fake.config["cimdUrlAllowlist"] != "[]":
        settings = parse_write(call, JsonFields([("name", id[:50])]), FieldErrors())
        client = call.store.clients[id] = Client(id, settings, type="cimd", created=call.now)
        apply_document(client, document)
    return None if client is not None and client.settings["disabled"] else client


def _problem(call: Call, client: Client, params: Mapping[str, str]) -> str:
    """Validate a request whose redirect_uri has been accepted."""
    redirect, settings = params.get("redirect_uri", ""), client.settings
    if len(params.get("state", "")) < 8:
        return "invalid_state"
    if redirect.startswith("http:") and not call.fake.insecure_callbacks and not is_loopback(redirect):
        return "invalid_request"
    if settings["requiresPushedAuthorizationRequests"] and "pushed" not in params:
        return "error"
    if settings["pkceEnabled"] and not params.get("code_challenge"):
        return "invalid_request"
    return "" if params.get("response_type", "code") == "code" else "unsupported_response_type"


def _decided(call: Call, client: Client, params: Mapping[str, str], pending: Interaction | None) -> Response:
    if params.get("code_challenge") and not client.settings["pkceEnabled"]:
        client.pkce_supported = True
    user, done = call.user, pending.done if pending else set[str]()
    if user is not None and not call.store.allowed(client, user.id):
        return redirect_to("/interaction/error?" + urlencode({"error": "You are not allowed to access this service"}))
    if user is None or _steps(client, user, scopes_of(params), done):
        found = pending or Interaction(new_id(), params, client.id, done)
        call.fake.interactions[found.id] = found
        return redirect_to(f"/interaction?interaction={found.id}")
    if pending:
        del call.fake.interactions[pending.id]
    scopes = scopes_of(params)
    client.consents.setdefault(user.id, set()).update(scopes)
    text = secrets.token_urlsafe(24)
    call.fake.issued.codes[digest(text)] = Code(
        client.id,
        user.id,
        params["redirect_uri"],
        scopes,
        call.now + CODE_LIFE * SECOND,
        params.get("code_challenge", ""),
        params.get("code_challenge_method", "plain"),
        params.get("nonce", ""),
    )
    return redirect_to(
        _with(params["redirect_uri"], {"code": text, "scope": " ".join(scopes), "state": params["state"]}), 303
    )


def scopes_of(params: Mapping[str, str]) -> tuple[str, ...]:
    """Scopes that the server knows; others are dropped."""
    return tuple(scope for scope in params.get("scope", DEFAULT_SCOPE).split() if scope in IDENTITY_SCOPES)


def _steps(client: Client, user: User, scopes: tuple[str, ...], done: set[str]) -> list[str]:
    """The user's remaining interaction steps."""
    needed = []
    if client.settings["requiresReauthentication"] and "reauthenticate" not in done:
        needed.append("reauthenticate")
    agreed = client.settings["skipConsent"] or set(scopes) <= client.consents.get(user.id, set())
    return needed + ([] if agreed or "consent" in done else ["consent"])


def _with(redirect: str, fields: Mapping[str, str]) -> str:
    return f"{redirect}{'&' if '?' in redirect else '?'}{urlencode(sorted(fields.items()))}"


def read_interaction(call: Call) -> Response:
    found = get_or_404(call.fake.interactions, call.params["iid"], "Interaction")
    client = call.store.clients[found.client]
    known = next(iter(client.consents), "")
    user = call.user or call.store.users.get(known) or User("", {})
    steps = _steps(client, user, scopes_of(found.params), found.done) or ["authenticate"]
    return json_response(
        {
            "id": found.id,
            "scopes": list(scopes_of(found.params)),
            "scopeInfo": [],
            "client": call.fake.serialize.meta(client),
            "currentStep": steps[0],
            "requiredSteps": steps,
        }
    )


def complete_interaction(call: Call) -> Response:
    body = call.json()
    step = body.text("step") if isinstance(body, JsonFields) else None
    found = get_or_404(call.fake.interactions, call.params["iid"], "Interaction")
    if step not in STEPS:
        raise refused()
    if step == "reauthenticate":
        raise refused(("reauthenticationToken", "required"))
    found.done.add(step)
    return json_response({"redirectUrl": f"/authorize?interaction={found.id}"})


async def push(call: Call) -> Response:
    """Pushed authorization requests."""
    form = form_of(call)
    try:
        client = await authenticated(call, form)
    except OAuthError as problem:
        return refuse(problem)
    uri = REQUEST_URI + secrets.token_urlsafe(16)
    call.fake.pushed[uri] = {**form, "client_id": client.id}
    return oauth_response(201, {"request_uri": uri, "expires_in": PAR_LIFE})


async def authorize_device(call: Call) -> Response:
    """Start a device flow, which nobody can complete."""
    try:
        client = await authenticated(call, form_of(call))
    except OAuthError as problem:
        return refuse(problem)
    if not client.settings["deviceCodeEnabled"]:
        return refuse(OAuthError(400, "invalid_grant"))

    codes = {"device_code": secrets.token_urlsafe(24), "user_code": secrets.token_hex(4).upper()}
    return oauth_response(200, codes | {"verification_uri": f"{call.fake.app_url}/device", "expires_in": 900})


def preview(call: Call) -> Response:
    """Preview what a client would issue for a user."""
    client: Client = get_or_404(call.store.clients, call.params["id"], call.fake.client_noun)
    user = call.store.users.get(call.params["u"])
    if user is None:
        raise ApiError(404, "user_not_found")
    if not call.store.allowed(client, user.id):
        raise ApiError(403, "oidc_access_denied")
    scopes = scopes_of({"scope": call.query.get("scopes", DEFAULT_SCOPE)})
    fields = user_claims(call, user, scopes)
    now = call.now // SECOND
    end = now + client.settings["accessTokenDurationMinutes"] * 60
    life: dict[str, Any] = {
        "iss": call.fake.app_url,
        "iat": now,
        "exp": end,
        "rat": now,
        "auth_time": now,
        "jti": new_id(),
    }
    return json_response({
        "idToken": fields | life | {"aud": [client.id], "type": "id-token"},
        "accessToken": life | {"sub": user.id, "aud": [client.id, call.fake.app_url], "scp": list(scopes)},
        "userInfo": fields | {"type": "id-token"},
    })  # fmt: skip


def end_session(call: Call) -> Response:
    return redirect_to(f"{call.fake.app_url}/logout")
