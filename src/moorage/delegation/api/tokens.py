"""The OAuth2 token and introspection endpoints."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

import structlog
from aiohttp import web

from moorage.delegation.audit.events import Event
from moorage.delegation.clients.authentication import (
    AuthenticatedClient,
    authenticate_assertion,
    authenticate_svid,
    check_grant_type,
)
from moorage.delegation.clients.models import SERVICE_GRANT, TOKEN_EXCHANGE
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, Unavailable, invalid_client, invalid_request
from moorage.delegation.identity.caller import Caller
from moorage.delegation.ratelimit import Limit
from moorage.delegation.tokens import operations
from moorage.delegation.tokens.exchange import exchange
from moorage.delegation.tokens.redemption import redeem_as_service, redeem_as_user
from moorage.delegation.tokens.request import (
    ACCESS_TOKEN,
    ExchangeRequest,
    Form,
    RedemptionRequest,
    parse_token_request,
)
from moorage.delegation.tokens.signing import InvalidToken, IssuedToken
from moorage.delegation.tokens.validation import validate
from moorage.delegation.tokens.views import introspection_body

from .requests import anonymous_limits, bearer_token, peer_svid, read_form, read_json, user
from .responses import json_response

_REFUSALS_OF_OWN_GRANT = ("grant_disabled", "invalid_scope", "invalid_target")
_log = structlog.get_logger(__name__)


async def issue_token(ctx: Context, request: web.Request) -> web.Response:
    """Redeem a grant, or exchange a user's token on their behalf."""
    form = await read_form(request)
    parsed = parse_token_request(form)
    domain_id = request.match_info["domain_id"]
    if "DPoP" in request.headers:
        raise invalid_request("DPoP: not supported; only bearer tokens are issued")
    service = await _authenticate_client(ctx, request, form)
    if service is None:
        return _token_response(await _redeem_as_user(ctx, request, parsed))
    token = await issue_to_service(ctx, service, domain_id, parsed)
    if limits := anonymous_limits(request):
        limits.credit(request.protocol)
    return _token_response(token)


async def issue_to_service(
    ctx: Context, service: AuthenticatedClient, domain_id: str, parsed: RedemptionRequest | ExchangeRequest
) -> IssuedToken:
    """Issue a token within the client's rate limit, and audit a refusal."""
    limit = service.client.policy.token_rate_limit
    ctx.limiter.charge(("client", service.client.client_id), Limit(limit.burst, limit.per_minute))
    async with _audit_refusal(ctx, service.caller, parsed):
        if isinstance(parsed, RedemptionRequest):
            check_grant_type(service.client, SERVICE_GRANT)
            return await redeem_as_service(ctx, service, domain_id, parsed)
        check_grant_type(service.client, TOKEN_EXCHANGE)
        return await exchange(ctx, service, domain_id, parsed)


async def introspect(ctx: Context, request: web.Request) -> web.Response:
    """Check a token of any domain against live state (RFC 7662). The path names the calling client's domain."""
    form = await read_form(request)
    token = form.required("token")
    service = await _authenticate_client(ctx, request, form)
    if service is None:
        raise invalid_client()
    try:
        return json_response(introspection_body(await validate(ctx, token, service.client.service_types)))
    except InvalidToken as error:
        _log.info("introspection_inactive", client_id=service.client.client_id, reason=str(error))
        return json_response({"active": False})


async def revoke_operations(ctx: Context, request: web.Request) -> web.Response:
    """End a user's on-behalf-of chains: those from one token, or all with one service.

    It succeeds if there are none.
    """
    body = await read_json(request, operations.OperationRevocationBody)
    await operations.revoke_operations(ctx, await user(ctx, request), body.operation_revocation)
    return web.Response(status=204)


async def _authenticate_client(ctx: Context, request: web.Request, form: Form) -> AuthenticatedClient | None:
    """Return None if the request has no SVID."""
    await ctx.keystone.check_clock()
    spiffe_id = peer_svid(request)
    assertion = form.client_assertion()
    claimed_id = form.optional("client_id")
    other = "Authorization" in request.headers or "X-Auth-Token" in request.headers or form.optional("client_secret")
    if sum(map(bool, (spiffe_id, assertion, other))) > 1:
        raise invalid_request("use only one of a client certificate, client_assertion and an authorization header")
    domain_id = request.match_info["domain_id"]
    if spiffe_id:
        return await authenticate_svid(ctx, spiffe_id, "tls_client_auth", domain_id, claimed_id)
    return await authenticate_assertion(ctx, assertion, domain_id, claimed_id) if assertion else None


async def _redeem_as_user(
    ctx: Context, request: web.Request, parsed: RedemptionRequest | ExchangeRequest
) -> IssuedToken:
    if not (ctx.config.delegation.human_grantees and bearer_token(request) and isinstance(parsed, RedemptionRequest)):
        raise invalid_client("present an X.509-SVID at the internal endpoint, or a JWT-SVID in client_assertion")
    try:
        caller = await user(ctx, request)
    except ApiError as error:
        raise (invalid_client() if error.status == 401 else error) from None
    ctx.limiter.charge(("user", caller.user_id), ctx.default_limit)
    async with _audit_refusal(ctx, caller, parsed):
        return await redeem_as_user(ctx, caller, request.match_info["domain_id"], parsed)


@asynccontextmanager
async def _audit_refusal(
    ctx: Context, caller: Caller, parsed: RedemptionRequest | ExchangeRequest
) -> AsyncIterator[None]:
    try:
        yield
    except ApiError as error:
        grant_id = parsed.grant_id if isinstance(parsed, RedemptionRequest) else None
        actor = {name: getattr(caller, name) or None for name in ("client_id", "spiffe_id", "user_id")}
        name = "service_grant.redeem" if grant_id else "on_behalf_of.exchange"
        details = {"grant_id": grant_id, "actor": actor, "message": str(error)}
        with suppress(Unavailable):
            # These codes mean that the grant is the caller's own, so the extra read reveals nothing by its timing.
            if grant_id and error.code in _REFUSALS_OF_OWN_GRANT and (grant := await ctx.grants.get(grant_id)):
                details = grant.audit_details() | details
        ctx.audit.enqueue(Event(name, caller, grant_id or "unknown", details), "failure", error.code)
        raise


def _token_response(token: IssuedToken) -> web.Response:
    body = {
        "access_token": token.text,
        "token_type": "Bearer",
        "issued_token_type": ACCESS_TOKEN,
        "expires_in": token.claims.exp - token.claims.iat,
        "scope": token.claims.scope,
    }
    return json_response(body, headers={"Pragma": "no-cache"})
