"""Keystone's OS-TRUST API on top of grants, for the services in `os_trust.services`.

The handlers only translate: the functions behind `/v4` decide. Keystone's own trusts are passed on to Keystone.
"""

from contextlib import suppress

from aiohttp import web

from moorage.delegation.clients.authentication import authenticate_svid, caller_from_svid
from moorage.delegation.config import TrustService
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, forbidden, invalid_client, invalid_request, not_found
from moorage.delegation.grants import creation, operations
from moorage.delegation.grants.trusts import (
    GrantReference,
    TrustCreateBody,
    grant_request,
    parse_reference,
    token_reference,
    trust_view,
)
from moorage.delegation.identity.caller import Caller
from moorage.delegation.tokens.claims import Claims
from moorage.delegation.tokens.request import RedemptionRequest
from moorage.delegation.tokens.signing import InvalidToken, IssuedToken, is_delegated_token
from moorage.delegation.tokens.validation import caller_from_claims, unauthorized, validate

from .passthrough import pass_through
from .requests import bearer_token, identified, peer_svid, read_json, user
from .responses import json_response
from .tokens import issue_to_service


def trust_service(ctx: Context, request: web.Request) -> TrustService | None:
    """Return the service that the URL stands for, if it has opted in."""
    service_type = request.match_info.get("service_type")
    return next((item for item in ctx.config.os_trust.services if item.service_type == service_type), None)


async def create_trust(ctx: Context, request: web.Request) -> web.Response:
    """Create a grant for a service in `os_trust.services`. For other services, Keystone creates a trust."""
    if (service := trust_service(ctx, request)) is None:
        return await pass_through(ctx, request)
    body = await read_json(request, TrustCreateBody)
    caller = await user(ctx, request)
    try:
        # These services ask for all of the user's roles, so refusing those above the ceiling would lock users out.
        grant = await creation.create_grant(ctx, caller, grant_request(body.trust, caller, service), cap_roles=True)
    except ApiError as error:
        if error.status != 404:
            raise
        raise forbidden(
            f"trustee_user_id: the client of the {service.service_type} service does not accept your grants; "
            "ask an administrator to check the client and os_trust.services"
        ) from None
    return json_response({"trust": trust_view(grant, service)}, 201)


async def delete_trust(ctx: Context, request: web.Request) -> web.Response:
    """Delete the grant that a trust ID refers to, also with the grant's own token. Keystone deletes other trusts."""
    service = trust_service(ctx, request)
    if service is None or (reference := parse_reference(request.match_info["trust_id"])) is None:
        return await pass_through(ctx, request)
    caller, claims = await _deleting_caller(ctx, request, service)
    grant = await operations.show_grant(ctx, caller, reference.grant_id)
    if (grant.grantee_client_id, grant.domain_id) != (service.client_id, reference.domain_id):
        raise not_found("service grant")
    if claims and token_reference(claims, service) == reference:
        await operations.delete_own_grant(ctx, claims)
    else:
        await operations.delete_grant(ctx, caller, grant.id)
    return web.Response(status=204)


async def _deleting_caller(ctx: Context, request: web.Request, service: TrustService) -> tuple[Caller, Claims | None]:
    """Authenticate the caller who deletes a trust, and return the claims of their delegated token, if one was used.

    The service's SVID is preferred to a token, because Aodh sends the token of whoever deletes the alarm, who may not
    own it.
    """
    if (spiffe_id := peer_svid(request)) and (
        peer := await caller_from_svid(ctx, spiffe_id)
    ).client_id == service.client_id:
        return identified(peer), None
    if not is_delegated_token(ctx, token := bearer_token(request)):
        return await user(ctx, request), None
    with suppress(InvalidToken):
        claims = await validate(ctx, token, ("delegation", "identity"))
        return identified(caller_from_claims(claims)), claims
    raise unauthorized()


def scoped_grant(login: object) -> GrantReference | None:
    """Return the grant that a login is scoped to. Keystone judges all other logins, including malformed ones."""
    match login:
        case {"auth": {"scope": {"OS-TRUST:trust": {"id": str(trust_id)}, **others}}}:
            reference = parse_reference(trust_id)
            if reference and others:
                raise invalid_request("auth.scope: a grant fixes the project; send only OS-TRUST:trust")
            return reference
    return None


async def redeem(ctx: Context, request: web.Request, service: TrustService, reference: GrantReference) -> IssuedToken:
    """Redeem a grant for a login. Only the SVID authenticates it, so the trustee's password is worth nothing here."""
    if (spiffe_id := peer_svid(request)) is None:
        raise invalid_client(
            "auth.scope: this trust is a grant; present the service's X.509-SVID at the internal endpoint"
        )
    client = await authenticate_svid(ctx, spiffe_id, "tls_client_auth", reference.domain_id, service.client_id)
    try:
        return await issue_to_service(ctx, client, reference.domain_id, RedemptionRequest(reference.grant_id))
    except ApiError as error:
        if error.status in (400, 403):
            raise ApiError(401, error.code, str(error)) from None  # clients expect this of a refused login
        raise
