"""Validate tokens against the store and Keystone, so that revocation takes effect immediately."""

import time
from collections.abc import Sequence
from dataclasses import replace

from moorage.delegation.clients.models import SERVICE_GRANT, TOKEN_EXCHANGE, Client
from moorage.delegation.config import MAX_TOKEN_LIFETIME
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, forbidden
from moorage.delegation.grants.lifecycle import granted_access
from moorage.delegation.grants.limits import check_restore
from moorage.delegation.grants.rules import Refusal
from moorage.delegation.identity.caller import AuthType, Caller, caller_from_keystone
from moorage.delegation.identity.models import Access
from moorage.delegation.roles import NO_CEILING, effective_roles, to_scope, without_imitations

from .audience import covers, parse_audience
from .chains import chain_access, chain_from_claims
from .claims import Claims, GrantContext, OpenStackContext
from .signing import InvalidToken, is_delegated_token, verify


async def validate(ctx: Context, token: str, service_types: Sequence[str] | None, *, expiry_window: int = 0) -> Claims:
    """Return a delegated token's claims, without the roles that were lost since it was issued.

    Args:
        service_types: the types of the service that received the token, or None to accept any audience.
        expiry_window: seconds for which an expired token is accepted. Its grant or chain must not have ended.
    """
    claims = await verify(ctx, token, expiry_window)
    audience = parse_audience(claims.aud, claims.subject.user_domain_id)
    if service_types is not None and not covers(audience, service_types):
        raise InvalidToken("meant for another service")

    client = await _check_actor(ctx, claims)
    delegation = claims.delegation_context
    if isinstance(delegation, GrantContext):
        access = await _grant_access(ctx, claims, delegation.grant_id)
    elif client is None or time.time() >= delegation.auth_time + (client.policy.max_operation_lifetime or 0):
        raise InvalidToken("operation lifetime exhausted")
    else:
        access, deadlines = await chain_access(ctx, chain_from_claims(claims, delegation))
        # Keystone purges its revocation events, so it can vouch for a chain only for so long after the last exchange.
        if time.time() >= max(claims.exp, min([claims.iat + MAX_TOKEN_LIFETIME, *deadlines])):
            raise InvalidToken("expired too long ago, or with its application credential")

    # Keep the signed names: a role that was renamed since must not gain meaning.
    roles = effective_roles(access.roles, claims.roles, client.ceiling if client else NO_CEILING)

    # While nodes differ in the setting, losing a label would let the actor past a policy's rule.
    is_labeled = ctx.config.delegation.actor_labels or claims.has_labels
    if is_labeled:
        roles = without_imitations(roles)
    if not roles:
        raise InvalidToken("the user no longer has the token's roles")

    scope = OpenStackContext.from_access(replace(access, roles=roles), claims.act.labels if is_labeled else ())
    return claims.model_copy(update={"openstack_context": scope, "scope": to_scope(sorted(roles.values()))})


async def _check_actor(ctx: Context, claims: Claims) -> Client | None:
    """Return the acting client, or None for a user who may still act, or for a workload, whose grant decides."""
    if claims.workload is not None:
        return None
    if claims.client_id is None:
        user = await ctx.keystone.user(claims.act.sub) if ctx.config.delegation.human_grantees else None
        domain = await ctx.keystone.domain(user.domain_id) if user and user.enabled else None
        if not (domain and domain.enabled):
            raise InvalidToken("the grantee is disabled")
        return None
    client = await ctx.clients.get(claims.client_id)
    grant_type = SERVICE_GRANT if isinstance(claims.delegation_context, GrantContext) else TOKEN_EXCHANGE
    if client is None or not (client.serves(claims.subject.user_domain_id) and client.may_use(grant_type)):
        raise InvalidToken("the client is disabled")
    return client


async def _grant_access(ctx: Context, claims: Claims, grant_id: str) -> Access:
    grant = await ctx.grants.get(grant_id)
    if grant is None or grant.subject != claims.subject or grant.grantee_client_id != claims.client_id:
        raise InvalidToken("the grant was deleted")
    if claims.workload != (grant.workload and str(grant.workload)):
        raise InvalidToken("the grant is for another grantee")
    access = await granted_access(ctx, grant, NO_CEILING)
    if isinstance(access, Refusal):
        raise InvalidToken(f"the grant is disabled ({access.cause})")

    await check_restore(ctx, grant)
    return access


async def authenticate_user(ctx: Context, token: str) -> Caller:
    """Identify an API caller by a Keystone token or one of our own."""
    if is_delegated_token(ctx, token):
        try:
            return caller_from_claims(await validate(ctx, token, ("delegation", "identity")))
        except InvalidToken:
            raise unauthorized() from None
    validated = await ctx.keystone.validate(token)
    if validated is None:
        raise unauthorized()
    caller = caller_from_keystone(validated)
    # This service can enforce neither access rules nor a token's binding to a certificate.
    if caller.auth_type is AuthType.ACCESS_RULES or validated.oauth2_credential is not None:
        raise forbidden(f"a token of type {caller.auth_type} is not accepted; log in as the user", "delegated_chain")
    return caller


def caller_from_claims(claims: Claims) -> Caller:
    subject = claims.subject
    return Caller(
        auth_type=AuthType(claims.delegation_context.auth_method),
        user_id=subject.user_id,
        user_domain_id=subject.user_domain_id,
        project_id=subject.project_id,
        project_domain_id=subject.project_domain_id,
        roles=claims.roles,
        expires_at=claims.exp,
        client_id=claims.client_id or "",
        spiffe_id=claims.act.sub if claims.client_id else "",
    )


def unauthorized() -> ApiError:
    return ApiError(401, "unauthorized", "X-Auth-Token: a valid token is required")
