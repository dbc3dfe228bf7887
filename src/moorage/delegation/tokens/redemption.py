"""Redeem a grant for an access token."""

import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from moorage.delegation.clients.authentication import AuthenticatedClient, reload_client
from moorage.delegation.clients.models import SERVICE_GRANT
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, Unavailable, invalid_grant
from moorage.delegation.grants import rules
from moorage.delegation.grants.lifecycle import granted_access
from moorage.delegation.grants.limits import check_restore
from moorage.delegation.grants.models import Grant
from moorage.delegation.identity.caller import Caller
from moorage.delegation.models import utcnow
from moorage.delegation.roles import NO_CEILING, Ceiling, narrow_roles

from .audience import narrow_audience
from .claims import Actor, GrantContext
from .request import RedemptionRequest
from .signing import Authorization, IssuedToken, issue

_USAGE_PRECISION: Final = 300


async def redeem_as_service(
    ctx: Context, service: AuthenticatedClient, domain_id: str, request: RedemptionRequest
) -> IssuedToken:
    client = service.client
    grant = await ctx.grants.get(request.grant_id)
    if grant is None or grant.domain_id != domain_id or not rules.is_held_by(grant, client):
        raise _unknown_grant()
    actor = Actor(client_id=client.client_id, sub_type="spiffe", sub=str(service.spiffe_id))
    authorization = await authorize_grant(ctx, grant, actor, client.ceiling, request)
    current = await reload_client(ctx, service, domain_id, SERVICE_GRANT)
    if current.ceiling != client.ceiling:
        return await redeem_as_service(ctx, replace(service, client=current), domain_id, request)
    return await issue_for_grant(ctx, grant.id, authorization, service.caller)


async def redeem_as_user(ctx: Context, caller: Caller, domain_id: str, request: RedemptionRequest) -> IssuedToken:
    options = ctx.config.delegation
    rules.check_not_delegated(caller, options)
    grant = await ctx.grants.get(request.grant_id)
    may_reach_domain = caller.user_domain_id == domain_id or options.cross_domain_human_grantees
    if grant is None or (grant.domain_id, grant.grantee_user_id) != (domain_id, caller.user_id) or not may_reach_domain:
        raise _unknown_grant()
    actor = Actor(sub_type="user_id", sub=caller.user_id)
    authorization = await authorize_grant(ctx, grant, actor, NO_CEILING, request)
    authorization = replace(authorization, deadlines=[*authorization.deadlines, caller.expires_at])
    return await issue_for_grant(ctx, grant.id, authorization, caller)


async def authorize_grant(
    ctx: Context, grant: Grant, actor: Actor, ceiling: Ceiling, request: RedemptionRequest
) -> Authorization:
    """Check a grant against Keystone and apply the requested narrowing."""
    access = await granted_access(ctx, grant, ceiling)
    if isinstance(access, rules.Refusal):
        raise access.error()
    await check_restore(ctx, grant)

    return Authorization(
        access=replace(access, roles=narrow_roles(access.roles, request.scope, request.role_ids)),
        actor=actor,
        delegation=GrantContext(grant_id=grant.id, delegated_project_id=grant.target.project_id),
        methods=(),
        audience=await resolve_audience(ctx, request.audience, grant.services),
        deadlines=[grant.expires_at.timestamp()] if grant.expires_at else [],
        grant_version=grant.version,
    )


async def issue_for_grant(
    ctx: Context, grant_id: str, authorization: Authorization, caller: Caller, event_name: str = "service_grant.redeem"
) -> IssuedToken:
    # Read the grant again: it may have been deleted or disabled during the Keystone reads.
    grant = await ctx.grants.get(grant_id)
    now = time.time()
    if grant is None:
        raise _unknown_grant()
    if refusal := rules.check_record(grant, now):
        raise refusal.error()
    token = await issue(ctx, authorization, event_name, caller, grant_id)
    if grant.last_redeemed_at is None or now - grant.last_redeemed_at.timestamp() >= _USAGE_PRECISION:
        with suppress(Unavailable):
            await ctx.grants.record_redemption(grant_id, utcnow())
    return token


async def resolve_audience(ctx: Context, requested: Sequence[str], current: Sequence[str] = ()) -> Sequence[str]:
    if not requested:
        return current
    return narrow_audience(requested, await ctx.keystone.service_types(), current)


def _unknown_grant() -> ApiError:
    return invalid_grant("grant_id: the grant was deleted, is for another grantee, or is not in the domain of this URL")
