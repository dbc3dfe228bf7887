"""Live checks of an on-behalf-of chain, shared by exchange and validation."""

import time
from collections.abc import Sequence
from dataclasses import dataclass, replace

from moorage.delegation.config import MAX_TOKEN_LIFETIME
from moorage.delegation.context import Context
from moorage.delegation.identity.models import Access, RevocationEvent, Roles, UserOnProject
from moorage.delegation.roles import effective_roles
from moorage.delegation.store.base import Transaction

from . import chain_revocations
from .audience import parse_audience
from .claims import Claims, ExchangeContext
from .signing import InvalidToken


@dataclass(frozen=True, slots=True)
class Chain:
    """The authority in a user's Keystone token, or in the latest token exchanged from it."""

    root: ExchangeContext
    subject: UserOnProject
    roles: Roles
    methods: Sequence[str]
    audience: Sequence[str] = ()
    checked_at: int | None = None
    """When the root was last known not to be revoked. None if Keystone has just validated it."""


def chain_from_claims(claims: Claims, root: ExchangeContext) -> Chain:
    audience = parse_audience(claims.aud, claims.subject.user_domain_id)
    return Chain(root, claims.subject, claims.roles, claims.amr, audience, claims.iat)


def revokes(event: RevocationEvent, chain: Chain) -> bool:
    """Like Keystone, match if the root is old enough and every attribute that the event has agrees."""
    if event.trust_id or event.consumer_id or event.access_token_id or event.domain_scope_id:
        return False  # tokens of these kinds cannot start a chain
    root = chain.root
    subject = chain.subject
    return (
        root.auth_time <= event.issued_before.timestamp()
        and event.audit_id in (None, root.root_jti)
        and event.audit_chain_id in (None, root.root_jti, root.root_chain_id)
        and event.user_id in (None, subject.user_id)
        and event.project_id in (None, subject.project_id)
        and event.domain_id in (None, subject.user_domain_id, subject.project_domain_id)
        and event.role_id in (None, *chain.roles)
    )


async def chain_access(ctx: Context, chain: Chain) -> tuple[Access, list[float]]:
    """Return what remains of the chain's authority, and the expiry of its application credential, if any.

    Keystone records no revocation event for a removed role, a disabled project or a deleted application credential.
    """
    subject = chain.subject
    if not ctx.config.delegation.allow_foreign_domain_target and subject.project_domain_id != subject.user_domain_id:
        raise InvalidToken("this cloud allows delegation only within the user's own domain")
    if await chain_revocations.is_revoked(ctx.store, subject.user_id, chain.root):
        raise InvalidToken("the user has ended this operation; a new token from the user is needed")
    if await _is_revoked(ctx, chain):
        raise InvalidToken("the user's original token was revoked")

    access = await ctx.keystone.access(subject)
    if not access.enabled:
        raise InvalidToken("the user, the project or one of their domains is disabled")
    owners = [item.domain_id for item in (access.user, access.project) if item]
    if owners != [subject.user_domain_id, subject.project_domain_id]:  # confines a stolen key to its domain's users
        raise InvalidToken("the user or the project belongs to another domain")

    roles = effective_roles(chain.roles, access.roles)
    if not roles:
        raise InvalidToken("the user has no stored assignment of the token's roles")
    return replace(access, roles=roles), await _credential_deadlines(ctx, chain)


async def _credential_deadlines(ctx: Context, chain: Chain) -> list[float]:
    if chain.root.app_cred_id is None:
        return []
    credential = await ctx.keystone.application_credential(chain.subject.user_id, chain.root.app_cred_id)
    if credential is None or credential.project_id != chain.subject.project_id:
        raise InvalidToken("the application credential was deleted")
    return [credential.expires_at.timestamp()] if credential.expires_at else []


async def _is_revoked(ctx: Context, chain: Chain) -> bool:
    """Ask Keystone for the events since the previous check. Without a poller, there is no gap to miss one in."""
    if chain.checked_at is None:
        return False
    key = f"revoked-root/{chain.root.root_jti}"
    if any(await ctx.store.get(key)):
        return True
    if not any(revokes(event, chain) for event in await ctx.keystone.revocations(chain.checked_at)):
        return False
    transaction = Transaction()  # remember it, because Keystone purges its events
    transaction.put(key, keep_until=time.time() + 2 * MAX_TOKEN_LIFETIME)
    await ctx.store.commit(transaction)
    return True
