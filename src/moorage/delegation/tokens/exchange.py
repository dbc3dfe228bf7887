"""On-behalf-of exchange (RFC 8693): continue a user's operation past the expiry of their token."""

import time
from contextlib import suppress
from dataclasses import replace

from moorage.delegation.clients.authentication import AuthenticatedClient, reload_client
from moorage.delegation.clients.models import TOKEN_EXCHANGE
from moorage.delegation.context import Context
from moorage.delegation.errors import Unavailable, forbidden, invalid_grant
from moorage.delegation.identity.caller import FIRST_PARTY, caller_from_keystone
from moorage.delegation.identity.models import KeystoneToken
from moorage.delegation.roles import effective_roles, narrow_roles

from . import chain_revocations
from .chains import Chain, chain_access, chain_from_claims
from .claims import Actor, Claims, ExchangeContext
from .redemption import resolve_audience
from .request import ExchangeRequest
from .signing import Authorization, InvalidToken, IssuedToken, is_delegated_token, issue, verify


async def exchange(ctx: Context, service: AuthenticatedClient, domain_id: str, request: ExchangeRequest) -> IssuedToken:
    try:
        chain = await _read_subject(ctx, request, service.client.client_id)
        if chain.subject.user_domain_id != domain_id:
            raise InvalidToken("use the token endpoint of the user's domain")
        access, deadlines = await chain_access(ctx, chain)
    except InvalidToken as error:
        raise invalid_grant(f"subject_token: {error}") from None

    audience = await resolve_audience(ctx, request.audience, chain.audience)
    client = await reload_client(ctx, service, domain_id, TOKEN_EXCHANGE)
    lifetime = min(client.policy.max_operation_lifetime or 0, ctx.config.delegation.max_operation_lifetime_limit)
    operation_end = chain.root.auth_time + lifetime
    if time.time() >= operation_end:
        raise invalid_grant("operation lifetime exhausted; a new token from the user is needed")

    roles = effective_roles(chain.roles, access.roles, client.ceiling)
    if not roles:
        raise forbidden("this client may hold none of the user's roles", "access_denied")

    authorization = Authorization(
        access=replace(access, roles=narrow_roles(roles, request.scope, request.role_ids)),
        actor=Actor(client_id=client.client_id, sub_type="spiffe", sub=str(service.spiffe_id)),
        delegation=chain.root,
        methods=chain.methods,
        audience=audience,
        deadlines=[operation_end, *deadlines],
    )
    return await issue(ctx, authorization, "on_behalf_of.exchange", service.caller, chain.subject.user_id)


async def _read_subject(ctx: Context, request: ExchangeRequest, client_id: str) -> Chain:
    text = request.subject_token
    if request.is_renewal:
        return continue_chain(await verify(ctx, text), client_id)
    token = None if is_delegated_token(ctx, text) else await ctx.keystone.validate(text)
    if token is None:
        raise InvalidToken("not a valid Keystone token")

    chain = start_chain(token, client_id)
    if chain.root.root_chain_id:
        await _trace_login(ctx, token, chain.root)
    return chain


async def _trace_login(ctx: Context, token: KeystoneToken, root: ExchangeContext) -> None:
    """Refuse a token whose login the user has revoked for this client, and otherwise record the login.

    Rescoping gives a token a new audit ID and issue time, which must not let it escape a revocation.
    """
    revoked_until = await chain_revocations.revoked_until(ctx.store, token.user.id, root.actor_client_id)
    if revoked_until is not None and await ctx.keystone.login_time(token) <= revoked_until:
        raise InvalidToken("the user has ended this operation; a new login is needed")

    keep_until = token.expires_at.timestamp() + ctx.config.delegation.max_operation_lifetime_limit
    with suppress(Unavailable):  # exchanges go on while the store is full
        await chain_revocations.record_login(ctx.store, token.user.id, root, keep_until)


def start_chain(token: KeystoneToken, client_id: str) -> Chain:
    user = caller_from_keystone(token)
    if user.auth_type not in FIRST_PARTY:
        raise InvalidToken(f"a token of type {user.auth_type} cannot be exchanged")
    if not user.project_id:
        raise InvalidToken("must be scoped to a project")
    root = ExchangeContext(
        actor_client_id=client_id,
        auth_time=int(token.issued_at.timestamp()),
        root_jti=token.audit_ids[0],
        root_chain_id=token.audit_ids[1] if len(token.audit_ids) > 1 else None,
        delegated_project_id=user.project_id if user.app_cred_id else None,
        origin="app_cred" if user.app_cred_id else None,
        app_cred_id=user.app_cred_id or None,
    )
    return Chain(root, user.subject, user.roles, token.methods)


def continue_chain(claims: Claims, client_id: str) -> Chain:
    root = claims.delegation_context
    if not isinstance(root, ExchangeContext) or root.actor_client_id != client_id:
        raise InvalidToken("only this client's own on-behalf-of tokens can be renewed")
    return chain_from_claims(claims, root)
