"""Test one endpoint of a provider. No probe obtains a token, and no message quotes a response.

A client is tested by redeeming an invalid code. Some providers refuse the code before they look at the client, so
that refusal proves the secret only if a wrong secret is refused differently.
"""

import base64
from dataclasses import replace
from typing import Final
from urllib.parse import quote

import structlog

from moorage.core.health import Check, Result
from moorage.core.meta import text_at
from moorage.http.sessions import Sessions
from moorage.http.ssrf import FetchFailed, Reply, UnusableRoots
from moorage.keystone.backend_settings.render_inputs import DOCUMENT_LIMIT
from moorage.keystone.delivery.inputs.metadata_cache import HINT

from .endpoints import POST, Client, Endpoint, Role, json_object

CLIENT_REJECTED: Final = "ClientRejected"
CLIENT_NOT_TESTABLE: Final = "ClientNotTestable"
RESPONSE_UNCLEAR: Final = "ResponseUnclear"

type Controls = dict[tuple[str, str, str], bool]
"""Whether a wrong secret is rejected, by URL, client ID and the real secret's error. So it is sent only once."""

_INVALID: Final = "moorage-health-probe-with-a-deliberately-invalid-value"
"""The code, token and wrong secret. It is long enough for a PKCE verifier."""
_REJECTIONS: Final = ("invalid_client", "unauthorized_client", "invalid client secret")
"""The errors of RFC 6749, Keycloak and Pocket-ID."""
_ABSENT: Final = (404, 410, 502, 503, 504)
"""A page that is called without parameters may return any other error, even 500."""
_REFUSALS: Final = (400, 401, 403)
_FILTERED: Final = (*_REFUSALS, 429)
"""A firewall or a rate limit may treat the operator differently from users."""
_log = structlog.get_logger("moorage.fetch")


async def probe(http: Sessions, endpoint: Endpoint, controls: Controls) -> Check:
    try:
        if endpoint.client is None:
            return await _page(http, endpoint)
        if endpoint.role is Role.INTROSPECTION:
            return await _introspection(http, endpoint, endpoint.client)
        return await _token(http, endpoint, endpoint.client, controls)
    except UnusableRoots:
        return not_possible(endpoint, "its CA bundle cannot be read")
    except FetchFailed:
        return _unreachable(endpoint)


async def _page(http: Sessions, endpoint: Endpoint) -> Check:
    limit = DOCUMENT_LIMIT if endpoint.role in (Role.KEYS, Role.ISSUER) else 0
    verify = endpoint.role is not Role.SIGN_ON  # only browsers call it, and no field names their CAs
    reply = await http.send(endpoint.url, limit=limit, roots=endpoint.roots, verify=verify)
    body = json_object(reply.body)

    if endpoint.role is Role.KEYS and not isinstance(body.get("keys"), list):
        return _unexpected(endpoint, reply, "a key set")
    if endpoint.role is Role.ISSUER and body.get("issuer") != endpoint.issuer:
        return _unexpected(endpoint, reply, f"the issuer {endpoint.issuer}")
    if reply.status in (429, *_ABSENT):
        return _unexpected(endpoint, reply, "the provider's page")
    return _responds(endpoint)


async def _introspection(http: Sessions, endpoint: Endpoint, client: Client) -> Check:
    reply = await _post(http, endpoint, client, {"token": _INVALID})
    if _error(reply) in _REJECTIONS:
        return _rejected(endpoint, client)
    if "active" not in json_object(reply.body):
        return _unexpected(endpoint, reply, "a token's state")
    return _responds(endpoint)


async def _token(http: Sessions, endpoint: Endpoint, client: Client, controls: Controls) -> Check:
    form = {"grant_type": "authorization_code", "code": _INVALID, "redirect_uri": client.redirect_uri}
    if client.uses_pkce:
        form["code_verifier"] = _INVALID

    reply = await _post(http, endpoint, client, form)
    error = _error(reply)
    if not error:
        return _unexpected(endpoint, reply, "an OAuth response")
    if error in _REJECTIONS:
        return _rejected(endpoint, client)

    # Free text may differ in every response, and must not cause another attempt each time.
    key = (endpoint.url, client.id, error if error.isidentifier() else "")
    if key not in controls:
        control = await _post(http, endpoint, replace(client, secret=_INVALID), form)
        if control.status in (429, *_ABSENT):
            return _unclear(endpoint, control, "did not complete the test of the client")
        controls[key] = _error(control) in _REJECTIONS

    if not controls[key]:
        why = "does not clearly reject a wrong client secret, so only a login can test the client"
        return _check(endpoint, Result.UNTESTABLE, CLIENT_NOT_TESTABLE, why)
    return _check(endpoint, Result.PASSED, "ClientAccepted", f"accepts the secret of client {client.id}")


async def _post(http: Sessions, endpoint: Endpoint, client: Client, form: dict[str, str]) -> Reply:
    """POST a form to the endpoint with the client's credentials.

    Like mod_auth_openidc, this percent-encodes both parts of Basic credentials, which some providers never decode.
    """
    headers = {}
    if client.method == POST:
        form = form | {"client_id": client.id, "client_secret": client.secret}
    else:
        pair = f"{quote(client.id, safe='')}:{quote(client.secret, safe='')}"
        headers["Authorization"] = f"Basic {base64.b64encode(pair.encode()).decode()}"

    return await http.send(endpoint.url, limit=DOCUMENT_LIMIT, roots=endpoint.roots, form=form, headers=headers)


def _error(reply: Reply) -> str:
    """Return the OAuth error code, or "". Some providers send it with status 200."""
    return text_at(json_object(reply.body), "error").lower() if reply.status in (200, *_REFUSALS) else ""


def not_possible(endpoint: Endpoint, why: str) -> Check:
    return _check(endpoint, Result.UNTESTABLE, "ProbeNotPossible", f"is not tested: {why}")


def _unexpected(endpoint: Endpoint, reply: Reply, expected: str) -> Check:
    """Log an unexpected response, and classify it as unclear or unreachable.

    A redirect is unclear, because Apache follows it and the operator does not.
    """
    _log.warning("unexpected response", url=endpoint.url, status=reply.status, expected=expected)

    is_provoked = reply.status == 500 and endpoint.client is not None  # only the probe sends an invalid code or token
    if is_provoked or reply.status in _FILTERED or 300 <= reply.status < 400:
        return _unclear(endpoint, reply, "gives an unclear response; see Moorage's log on standard error")
    return replace(_unreachable(endpoint), retry_after=reply.retry_after)


def _unclear(endpoint: Endpoint, reply: Reply, what: str) -> Check:
    return replace(_check(endpoint, Result.UNTESTABLE, RESPONSE_UNCLEAR, what), retry_after=reply.retry_after)


def _responds(endpoint: Endpoint) -> Check:
    return Check(endpoint.role.value, Result.PASSED, "ProviderResponds", target=endpoint.url)


def _rejected(endpoint: Endpoint, client: Client) -> Check:
    rejection = _check(endpoint, Result.FAILED, CLIENT_REJECTED, f"rejects client {client.id} or its secret")
    return replace(rejection, may_lock=True)


def _unreachable(endpoint: Endpoint) -> Check:
    # Every cause has the same message, so that it reveals nothing about the address.
    return _check(endpoint, Result.UNREACHABLE, "ProviderUnreachable", f"gives no usable response{HINT}")


def _check(endpoint: Endpoint, result: Result, reason: str, what: str) -> Check:
    return Check(endpoint.role.value, result, reason, f"{endpoint.url} {what}", endpoint.url)
