"""Pass Identity requests on to Keystone with the caller's own credentials, never with the service account's."""

import re
from typing import Final
from urllib.parse import quote, unquote

import aiohttp
import orjson
from aiohttp import web
from yarl import URL

from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, Unavailable, forbidden, invalid_request
from moorage.delegation.identity.keystone import TOKEN_SYNTAX
from moorage.delegation.tokens.signing import is_delegated_token
from moorage.http.tls import system_context
from moorage.openstack.identity.judging import is_own_error

from .requests import anonymous_limits, bearer_token, read_body, user
from .self_reads import read_own

# An allowlist, because Keystone trusts some other headers as federated identities.
_FORWARDED: Final = (
    "X-Auth-Token", "X-Subject-Token", "X-Service-Token", "OpenStack-Identity-Access-Rules", "Openstack-Auth-Receipt",
)  # fmt: skip
_RETURNED: Final = ("Content-Type", "X-Subject-Token", "Openstack-Auth-Receipt", "WWW-Authenticate", "Allow")
_METHODS: Final = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE")
_UNSAFE_SEGMENT: Final = re.compile(r"^\.{0,2}(;|\Z)|[/\\\x00-\x1f\x7f]")
"""A segment that some web server would resolve, merge or split."""
_FEDERATED_LOGIN: Final = re.compile(
    r"/auth/OS-FEDERATION/(.*/)?websso(/.*)?|/OS-FEDERATION/identity_providers/[^/]+/protocols/[^/]+/auth(/.*)?",
    re.IGNORECASE,
)
"""At these paths, Keystone believes that its web server has authenticated the user."""
_TIMEOUT: Final = 120
"""Seconds for a request other than a login or a validation. Listing a directory's users can be slow."""


async def pass_through(ctx: Context, request: web.Request) -> web.Response:
    """Serve a request under `/v3` that has no route of its own."""
    path = _identity_path(request)
    if is_delegated_token(ctx, token := bearer_token(request)):
        return await read_own(ctx, request, path, token)
    if is_delegated_token(ctx, request.headers.get("X-Subject-Token", "")):
        raise forbidden("a delegated token cannot be revoked by itself; delete its grant", "delegated_chain")
    if request.method not in _METHODS:
        raise ApiError(405, "method_not_allowed", f"use one of {', '.join(_METHODS)}")
    if _FEDERATED_LOGIN.fullmatch(path):
        raise forbidden("federated logins are not passed on; use Keystone's own address")
    body = await read_body(request, "application/json")
    return await forward(ctx, request, path, body or None, timeout=_TIMEOUT if await _is_known(ctx, request) else None)


async def _is_known(ctx: Context, request: web.Request) -> bool:
    """Validate a new token first, so that a user's slow request does not hold one of the few anonymous slots."""
    limits = anonymous_limits(request)
    token = request.headers.get("X-Auth-Token", "")
    if limits is not None and not limits.knows(token):
        try:
            await user(ctx, request)
        except ApiError as error:
            if error.status == 429:
                raise
    return limits is None or limits.knows(token)


def _identity_path(request: web.Request) -> str:
    """Return the path below `/v3`, encoded again so that it cannot leave Keystone's base URL."""
    skipped = 4 if "service_type" in request.match_info else 2
    segments = [unquote(part) for part in request.rel_url.raw_path.removesuffix("/").split("/")[skipped:]]
    if any(_UNSAFE_SEGMENT.search(text) for segment in segments for text in (segment, unquote(segment))):
        raise invalid_request(
            "the path must not have empty or relative segments, encoded slashes or control characters"
        )
    return "".join(f"/{quote(segment, safe='')}" for segment in segments)


async def forward(
    ctx: Context, request: web.Request, path: str, body: bytes | None = None, *, timeout: float | None = None
) -> web.Response:
    """Send a request with its query to `path`, which is encoded and relative to Keystone's `/v3`."""
    limits = anonymous_limits(request)
    token = request.headers.get("X-Auth-Token", "")
    if limits is None:
        return await _send(ctx, request, path, body, timeout)
    async with limits.keystone_call(token) as attempt:
        response = await _send(ctx, request, path, body, timeout)
        attempt.refused = response.status >= 400
        # Other paths prove nothing, because Keystone serves a few without looking at the token.
        if path == "/auth/tokens" and response.status in (200, 201):
            for valid in (response.headers.get("X-Subject-Token"), token if request.method in ("GET", "HEAD") else ""):
                if valid:
                    limits.remember(valid)
        return response


async def _send(
    ctx: Context, request: web.Request, path: str, body: bytes | None, timeout: float | None
) -> web.Response:
    headers = {name: request.headers[name] for name in _FORWARDED if request.headers.get(name)}
    for name, value in headers.items():
        if not TOKEN_SYNTAX.fullmatch(value):
            raise invalid_request(f"{name}: must be printable ASCII without spaces")
    query = request.rel_url.raw_query_string
    # The path may hold names that callers chose, so it stays out of the log.
    subject = f"{request.method} {'/auth/tokens' if path == '/auth/tokens' else 'of a forwarded request'}"
    try:
        async with ctx.http.request(
            request.method,
            URL(f"{URL(ctx.config.keystone.auth_url)}{path}{query and '?'}{query}", encoded=True),
            headers=headers | {"Content-Type": "application/json"},
            data=body,
            allow_redirects=False,
            ssl=ctx.keystone_tls or system_context(),
            timeout=aiohttp.ClientTimeout(total=timeout or ctx.config.keystone.timeout),
        ) as response:
            content = await response.read()
    except (aiohttp.ClientError, TimeoutError) as error:
        raise Unavailable("Keystone", f"{subject}: {type(error).__name__}") from None
    if not _is_keystones_verdict(response, content):
        raise Unavailable("Keystone", f"{subject} returned {response.status} with {response.content_type}")
    returned = {name: response.headers[name] for name in _RETURNED if name in response.headers}
    return web.Response(status=response.status, body=content, headers=returned)


def _is_keystones_verdict(response: aiohttp.ClientResponse, content: bytes) -> bool:
    """Whether a response is a final verdict from Keystone itself.

    A proxy without a route also responds with 404 or 403, which callers would take as final.
    """
    if response.status // 100 not in (2, 4) and response.status != 501:
        return False
    if response.status == 204 or "X-OpenStack-Request-ID" in response.headers:
        return True
    if response.method == "HEAD":  # without a body, only Keystone's `Vary` tells its error from a gateway's
        is_keystones_error = "X-Auth-Token" in response.headers.get("Vary", "")
        return response.content_type == "application/json" and (response.ok or is_keystones_error)

    try:
        body = orjson.loads(content)
    except orjson.JSONDecodeError:
        return False

    if not isinstance(body, dict):
        return False
    return response.ok or "receipt" in body or is_own_error(response.status, body)
