"""The Identity v3 routes that the stock `auth_token` middleware uses. `passthrough` serves all others."""

from contextlib import suppress
from typing import cast

import orjson
import structlog
from aiohttp import web

from moorage.core.meta import JsonObject
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, Unavailable, not_found
from moorage.delegation.grants.trusts import token_members
from moorage.delegation.identity.caller import FIRST_PARTY, Caller
from moorage.delegation.identity.keystone import TOKEN_SYNTAX
from moorage.delegation.tokens.claims import Claims
from moorage.delegation.tokens.signing import InvalidToken, IssuedToken, is_delegated_token
from moorage.delegation.tokens.validation import validate
from moorage.delegation.tokens.views import point_identity_at, v3_token_body

from . import trusts, workloads
from .passthrough import forward
from .requests import LISTENER, bearer_token, read_body, user
from .responses import json_response
from .self_reads import catalog

_log = structlog.get_logger(__name__)


async def list_versions(_ctx: Context, request: web.Request) -> web.Response:
    """Version discovery for keystoneauth."""
    return json_response({"versions": {"values": [_version(request)]}}, 300)


async def show_version(_ctx: Context, request: web.Request) -> web.Response:
    """Describe the v3 facade."""
    return json_response({"version": _version(request)})


async def validate_token(ctx: Context, request: web.Request) -> web.Response:
    """Validate `X-Subject-Token`. With `allow_expired`, a service may validate a recently expired delegated token."""
    subject = request.headers.get("X-Subject-Token", "")
    if not TOKEN_SYNTAX.fullmatch(subject):
        raise not_found("token")

    if not is_delegated_token(ctx, subject):
        return await _validate_at_keystone(ctx, request)

    caller = None if bearer_token(request) == subject else await user(ctx, request)
    window = await _expiry_window(ctx, request, caller)

    try:
        claims = await validate(ctx, subject, _receiving_service(request, caller), expiry_window=window)
    except InvalidToken as error:
        _log.info("validation_refused", reason=str(error))
        raise not_found("token") from None  # the middleware takes 401 to mean that its own token is invalid

    if caller:
        await ctx.policy.enforce("token:validate", caller, {"user_id": claims.sub})
    return json_response(await token_body(ctx, request, claims), headers={"X-Subject-Token": subject})


async def _validate_at_keystone(ctx: Context, request: web.Request) -> web.Response:
    response = await forward(ctx, request, "/auth/tokens")

    # Aodh creates its trusts at the identity endpoint of the user's catalog.
    if response.status == 200 and request.method == "GET" and trusts.trust_service(ctx, request):
        _point_identity_here(request, response)
    return response


def _receiving_service(request: web.Request, caller: Caller | None) -> list[str] | None:
    """Return the types that the token's audience must cover, or None if any audience will do."""
    # This holds for the token's holder too, because Ceph's object gateway validates a token with the token itself.
    if service_type := request.match_info.get("service_type"):
        return [service_type]

    # At plain /v3, a holder may look up any token: clients get their catalog this way.
    return [] if caller else None


async def _expiry_window(ctx: Context, request: web.Request, caller: Caller | None) -> int:
    """The seconds after its expiry for which a token still validates, if the request has `allow_expired`.

    The middleware asks for this only after it has validated a service token. Users cannot ask for it themselves.
    """
    if request.query.get("allow_expired", "").lower() not in ("1", "true") or caller is None:
        return 0
    is_service = caller.auth_type in FIRST_PARTY and await ctx.policy.allows("token:validate", caller, {})
    return ctx.config.delegation.allow_expired_window if is_service else 0


async def log_in(ctx: Context, request: web.Request) -> web.Response:
    """Log in at Keystone, as a workload, or with a grant named as a trust.

    The catalog names this facade for identity.
    """
    content = await read_body(request, "application/json")
    login = None
    with suppress(LookupError, TypeError, ValueError):  # Keystone reports a malformed body
        login = orjson.loads(content)
        if is_delegated_token(ctx, login["auth"]["identity"]["token"]["id"]):
            raise ApiError(401, "delegated_chain", "a delegated token cannot be rescoped")
    if workloads.is_workload_login(login, content):
        return await _created(ctx, request, await workloads.log_in(ctx, request, login))
    if (service := trusts.trust_service(ctx, request)) and (reference := trusts.scoped_grant(login)):
        return await _created(ctx, request, await trusts.redeem(ctx, request, service, reference))
    response = await forward(ctx, request, "/auth/tokens", content)
    if response.status == 201:
        _point_identity_here(request, response)  # the middleware validates tokens at its own catalog's endpoint
    return response


async def _created(ctx: Context, request: web.Request, token: IssuedToken) -> web.Response:
    return json_response(await token_body(ctx, request, token.claims), 201, {"X-Subject-Token": token.text})


async def token_body(ctx: Context, request: web.Request, claims: Claims) -> JsonObject:
    token = v3_token_body(claims)
    if "nocatalog" not in request.query:
        token["catalog"] = await catalog(ctx, claims)
    if service := trusts.trust_service(ctx, request):
        token |= token_members(claims, service)
        point_identity_at(_base_url(request), token.get("catalog", ()))
    return {"token": token}


def _point_identity_here(request: web.Request, response: web.Response) -> None:
    """Rewrite the catalog in a token that Keystone returned."""
    try:
        body = orjson.loads(cast(bytes, response.body))
        point_identity_at(_base_url(request), body["token"].get("catalog", ()))
    except AttributeError, LookupError, TypeError, ValueError:
        raise Unavailable("Keystone", f"{request.method} /auth/tokens returned no readable token") from None
    response.body = orjson.dumps(body)


def _base_url(request: web.Request) -> str:
    service_type = request.match_info.get("service_type")
    return f"{request.app[LISTENER].endpoint}{f'/services/{service_type}' if service_type else ''}/v3"


def _version(request: web.Request) -> JsonObject:
    return {"id": "v3.14", "status": "stable", "links": [{"rel": "self", "href": f"{_base_url(request)}/"}]}
