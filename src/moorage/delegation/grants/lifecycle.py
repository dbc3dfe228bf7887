"""Check grants against Keystone, and disable or purge those that can no longer be used."""

from __future__ import annotations

import time
from collections.abc import Collection
from dataclasses import replace
from datetime import timedelta
from functools import partial

from moorage.delegation import metrics
from moorage.delegation.audit.events import Event
from moorage.delegation.context import Context
from moorage.delegation.identity.models import Access, ImpliedRoles
from moorage.delegation.models import utcnow
from moorage.delegation.store.base import Transaction, transact

from .models import DisabledReason, Grant
from .repository import ALL_GRANTS, index
from .rules import Refusal, check_record, evaluate, permanent


async def granted_access(ctx: Context, grant: Grant, ceiling: Collection[str]) -> Access | Refusal:
    """Return the grantor's live access, reduced to what the grant confers. Disable the grant if that is lost."""
    result: Access | Refusal | None = check_record(grant, time.time())
    if result is None:
        result = await _read_access(ctx, grant, ceiling, await ctx.keystone.implied_roles.get())
        if isinstance(result, Refusal) and result.disable_as:
            # Disabling cannot be undone, so one response from a lagging replica is not enough.
            result = await _read_access(ctx, grant, ceiling, await ctx.keystone.implied_roles.refresh())
    if isinstance(result, Refusal) and result.disable_as and grant.enabled:
        await disable(ctx, grant, result.disable_as)
    return result


async def _read_access(ctx: Context, grant: Grant, ceiling: Collection[str], implied: ImpliedRoles) -> Access | Refusal:
    access = await ctx.keystone.access(grant.subject)
    roles = evaluate(grant, access, implied, ceiling, ctx.config.delegation)
    if isinstance(roles, Refusal):
        return roles
    credential_id = grant.created_via.app_cred_id if ctx.config.delegation.cascade_app_cred else None
    if credential_id and not await ctx.keystone.application_credential(grant.grantor_user_id, credential_id):
        return permanent("revoked")
    return replace(access, roles=roles)


async def disable(ctx: Context, grant: Grant, reason: DisabledReason) -> None:
    """Disable a grant permanently. The first reason stays, and a concurrent deletion wins."""

    async def prepare(transaction: Transaction) -> Event | None:
        old = await ctx.grants.get(grant.id, transaction)
        if old is None or not old.enabled:
            return None
        changes = {"enabled": False, "disabled_reason": reason, "disabled_at": utcnow(), "version": old.version + 1}
        await ctx.grants.replace(transaction, old, old.model_copy(update=changes))
        return Event("service_grant.disable", None, old.id, old.audit_details() | {"disabled_reason": reason})

    async with ctx.grants.project_lock(grant):
        if await ctx.audit.transact(ctx.store, prepare):
            metrics.GRANTS_DISABLED.labels(reason).inc()


async def recheck(
    ctx: Context, *, user_id: str | None = None, project_id: str | None = None, domain_id: str | None = None
) -> None:
    """Check the grants that a change in Keystone may affect, so that users see their state before they are used."""
    hints = {"grantor_user_id": user_id, "project_id": project_id, "domain_id": domain_id}
    prefix = next((index(name, value) for name, value in hints.items() if value), ALL_GRANTS)
    unaffected: set[object] = set()
    async for grant in ctx.grants.each(prefix):
        authority = (grant.subject, *grant.role_ids, grant.created_via.app_cred_id)
        if grant.enabled and authority not in unaffected:
            result = await granted_access(ctx, grant, ceiling=())
            if isinstance(result, Access) or not result.disable_as:
                unaffected.add(authority)


async def disable_client_grants(ctx: Context, client_id: str, limit: int | None = None) -> None:
    """Mark the grants of a deleted client, stopping early after `limit` of them."""
    count = 0
    async for grant in ctx.grants.each(index("grantee_client_id", client_id)):
        if count == limit:
            return
        count += 1
        await disable(ctx, grant, "grantee_removed")
    await ctx.grants.finish_client_cleanup(client_id)


async def disable_expired(ctx: Context) -> None:
    async for grant in ctx.grants.due("expires", utcnow()):
        await disable(ctx, grant, "expired")


async def purge_disabled(ctx: Context) -> None:
    async def prepare(grant_id: str, transaction: Transaction) -> None:
        await ctx.grants.replace(transaction, await ctx.grants.get(grant_id, transaction), None)

    cutoff = utcnow() - timedelta(days=ctx.config.delegation.purge_disabled_after_days)
    async for grant in ctx.grants.due("disabled", cutoff):
        await transact(ctx.store, partial(prepare, grant.id))
