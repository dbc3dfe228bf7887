"""Enough of Identity API v3 for the stock `auth_token` middleware. Keystone's own tokens are passed on to Keystone."""

from __future__ import annotations

from contextlib import suppress
from typing import Final

import aiohttp
import orjson
import structlog
from aiohttp import web

from moorage.core.meta import JsonObject
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, Unavailable, invalid_request, not_found
from moorage.delegation.identity.keystone import TOKEN_SYNTAX
from moorage.delegation.tokens.claims import Claims
from moorage.delegation.tokens.signing import InvalidToken, is_delegated_token
from moorage.delegation.tokens.validation import validate
from moorage.delegation.tokens.views import v3_catalog, v3_token_body

from .requests import LISTENER, bearer_token, read_body, user
from .responses import json_response

# An allowlist, because Keystone trusts some other headers as federated identities.
_FORWARDED: Final = ("X-Auth-Token", "X-Subject-Token", "OpenStack-Identity-Access-Rules", "Openstack-Auth-Receipt")
_RETURNED: Final = ("Content-Type", "X-Subject-Token", "Openstack-Auth-Receipt", "WWW-Authenticate")
_log = structlog.get_logger(__name__)


async def list_versions(_ctx: Context, request: web.Request) -> web.Response:
    """Version discovery for keystoneauth."""
    return json_response({"versions": {"values": [_version(request)]}}, 300)


async def show_version(_ctx: Context, request: web.Request) -> web.Response:
    """Describe the v3 facade."""
    return json_response({"version": _version(request)})


async def validate_token(ctx: Context, request: web.Request) -> web.Response:
    """Validate `X-Subject-Token`. `allow_expired` never applies to a delegated token."""
    subject = request.headers.get("X-Subject-Token", "")
    if not TOKEN_SYNTAX.fullmatch(subject):
        raise not_found("token")
    if not is_delegated_token(ctx, subject):
        return await forward(ctx, request, "/auth/tokens")
    # A token's holder may always look it up, whatever its audience: clients get their catalog this way.
    caller = None if bearer_token(request) == subject else await user(ctx, request)
    service_types = [request.match_info["service_type"]] if "service_type" in request.match_info else []
    try:
        claims = await validate(ctx, subject, service_types if caller else None)
    except InvalidToken as error:
        _log.info("validation_refused", reason=str(error))
        raise not_found("token") from None  # the middleware takes 401 to mean that its own token is invalid
    if caller:
        await ctx.policy.enforce("token:validate", caller, {"user_id": claims.sub})
    return json_response(await token_body(ctx, request, claims), headers={"X-Subject-Token": subject})


async def log_in(ctx: Context, request: web.Request) -> web.Response:
    """Log in at Keystone. The catalog's identity endpoints are rewritten, because the middleware validates there."""
    content = await read_body(request, "application/json")
    with suppress(LookupError, TypeError, ValueError):  # Keystone reports a malformed body
        if is_delegated_token(ctx, orjson.loads(content)["auth"]["identity"]["token"]["id"]):
            raise ApiError(401, "delegated_chain", "a delegated token cannot be rescoped")
    response = await forward(ctx, request, "/auth/tokens", content)
    if response.status == 201 and isinstance(response.body, bytes):
        body, url = orjson.loads(response.body), _base_url(request)
        for service in body["token"].get("catalog", ()):
            if service["type"] == "identity":
                # Offer every interface: the middleware asks for `internal`, which not every cloud registers.
                regions = {endpoint.get("region_id"): endpoint for endpoint in service["endpoints"]}
                service["endpoints"] = [
                    endpoint | {"url": url, "interface": interface}
                    for endpoint in regions.values()
                    for interface in ("public", "internal", "admin")
                ]
        response.body = orjson.dumps(body)
    return response


async def token_body(ctx: Context, request: web.Request, claims: Claims) -> JsonObject:
    token = v3_token_body(claims)
    if "nocatalog" not in request.query:
        token["catalog"] = v3_catalog(claims, await ctx.keystone.services.get(), await ctx.keystone.endpoints.get())
    return {"token": token}


async def forward(ctx: Context, request: web.Request, path: str, body: bytes | None = None) -> web.Response:
    """Pass a request on to Keystone with the caller's own credentials."""
    headers = {name: request.headers[name] for name in _FORWARDED if request.headers.get(name)}
    for name, value in headers.items():
        if not TOKEN_SYNTAX.fullmatch(value):
            raise invalid_request(f"{name}: must be printable ASCII without spaces")
    try:
        async with ctx.http.request(
            request.method,
            ctx.config.keystone.auth_url + path,
            params={name: request.query[name] for name in ("nocatalog", "allow_expired") if name in request.query},
            headers=headers | {"Content-Type": "application/json"},
            data=body,
            allow_redirects=False,
            ssl=ctx.keystone_tls or True,
        ) as response:
            if response.status // 100 not in (2, 4):
                raise Unavailable("Keystone", f"{request.method} {path} returned {response.status}")
            returned = {name: response.headers[name] for name in _RETURNED if name in response.headers}
            return web.Response(status=response.status, body=await response.read(), headers=returned)
    except (aiohttp.ClientError, TimeoutError) as error:
        raise Unavailable("Keystone", f"{request.method} {path}: {type(error).__name__}") from None


def _base_url(request: web.Request) -> str:
    service_type = request.match_info.get("service_type")
    return f"{request.app[LISTENER].endpoint}{f'/services/{service_type}' if service_type else ''}/v3"


def _version(request: web.Request) -> JsonObject:
    return {"id": "v3.14", "status": "stable", "links": [{"rel": "self", "href": f"{_base_url(request)}/"}]}
