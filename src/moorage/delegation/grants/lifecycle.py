"""Check grants against Keystone, and pause, disable or purge those that can no longer be used."""

import time
from collections.abc import AsyncIterable, Hashable
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import NamedTuple

import structlog

from moorage.delegation import metrics
from moorage.delegation.audit.events import Event
from moorage.delegation.context import Context
from moorage.delegation.errors import Unavailable
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.identity.models import Access, ImpliedRoles, Roles, UserOnProject
from moorage.delegation.models import utcnow
from moorage.delegation.roles import NO_CEILING, Ceiling
from moorage.delegation.store.base import Transaction, transact
from moorage.delegation.workloads.models import WorkloadGrantee
from moorage.delegation.workloads.rules import paused_reason, within_ceiling

from .federation import has_lapsed, read_federation
from .grace import judge
from .models import DisabledReason, Federation, Grant, Loss
from .repository import ALL_GRANTS, index
from .rules import LAPSED, ROLES_LOST, Refusal, check_record, evaluate, permanent, required_credential, suspended

_log = structlog.get_logger(__name__)


class _Reading(NamedTuple):
    result: Access | Refusal
    federation: Federation | None


async def granted_access(ctx: Context, grant: Grant, ceiling: Ceiling) -> Access | Refusal:
    """Return the grantor's live access, reduced to what the grant confers. Pause or disable the grant if it is lost."""
    await ctx.keystone.check_clock()
    if refusal := check_record(grant, time.time()):
        if refusal.disable_as and grant.enabled:
            await disable(ctx, grant, refusal.disable_as)
        return refusal

    reading = await _read_access(ctx, grant, ceiling, await ctx.keystone.implied_roles.get())
    return await _update_state(ctx, grant, ceiling, reading, sweeping=False)


async def _update_state(
    ctx: Context, grant: Grant, ceiling: Ceiling, reading: _Reading, *, sweeping: bool
) -> Access | Refusal:
    """Pause, resume or disable a grant according to what Keystone returned."""
    result, federation = reading
    grace_period = ctx.config.delegation.grace_period
    verdict = judge(grant, result, utcnow(), grace_period, sweeping=sweeping)
    if verdict.disable_as or (verdict.grace_end and verdict.loss != grant.loss):
        # Disabling cannot be undone, so one response from a lagging replica is not enough.
        result, federation = await _read_access(ctx, grant, ceiling, await ctx.keystone.implied_roles.refresh())
        verdict = judge(grant, result, utcnow(), grace_period, sweeping=sweeping)

    with suppress(Unavailable):  # the next check writes again
        await ctx.grants.record_federation(grant, federation)

    if verdict.disable_as:
        await disable(ctx, grant, verdict.disable_as)
    elif verdict.loss != grant.loss:
        await _record_loss(ctx, grant, verdict.loss)

    return replace(result, grace_end=verdict.grace_end) if isinstance(result, Refusal) else result


async def _record_loss(ctx: Context, grant: Grant, loss: Loss | None) -> None:
    """Keep the grant's version, so that its tokens work again when it resumes."""

    async def prepare(transaction: Transaction) -> bool:
        old = await ctx.grants.get(grant.id, transaction)
        if old is None or not old.enabled or old.loss != grant.loss:
            return False
        await ctx.grants.replace(transaction, old, old.model_copy(update={"loss": loss}))
        return True

    try:
        changed = await transact(ctx.store, prepare)
    except Unavailable as error:  # the live check has decided the request, and the next check writes again
        ctx.writability.note(error)
        _log.warning("grant_state_not_stored", grant_id=grant.id, detail=error.detail)
        return

    if changed and loss is None:
        _log.info("grant_resumed", grant_id=grant.id)
    elif changed and loss and (grant.loss is None or grant.loss.lapsed != loss.lapsed):
        _log.info("grant_paused", grant_id=grant.id, reason=loss.paused_reason)
        metrics.GRANTS_PAUSED.labels(loss.paused_reason).inc()


async def _read_access(ctx: Context, grant: Grant, ceiling: Ceiling, implied: ImpliedRoles) -> _Reading:
    access = await ctx.keystone.access(grant.subject)
    federation = await read_federation(ctx.keystone, grant, access)

    result = await _reduce_access(ctx, grant, access, ceiling, implied)
    if result == ROLES_LOST and await has_lapsed(ctx.keystone, grant, federation, implied):
        result = LAPSED
    return _Reading(result, federation)


async def _reduce_access(
    ctx: Context, grant: Grant, access: Access, ceiling: Ceiling, implied: ImpliedRoles
) -> Access | Refusal:
    roles = evaluate(grant, access, implied, ceiling, ctx.config.delegation)
    if isinstance(roles, Refusal):
        return roles
    credential_id = required_credential(grant, ctx.config.delegation)
    if credential_id and not await ctx.keystone.application_credential(grant.grantor_user_id, credential_id):
        return permanent("revoked")

    if isinstance(grant.grantee, WorkloadGrantee):
        if reason := paused_reason(grant.grantee, ctx.config):
            return Refusal(reason)
        # Otherwise a grantor who is demoted to reader would keep the workload from its next grant.
        if not await may_grant_to_workloads(ctx, grant.subject, access.roles):
            return suspended("role_lost")
        roles = within_ceiling(roles, ctx.config.workloads)

    return replace(access, roles=roles) if roles else Refusal("role_above_ceiling")


async def preview_access(ctx: Context, grant: Grant, ceiling: Ceiling = NO_CEILING) -> Access | Refusal:
    """Like `granted_access`, but start no grace period and disable nothing."""
    if refusal := check_record(grant, time.time()):
        return refusal

    reading = await _read_access(ctx, grant, ceiling, await ctx.keystone.implied_roles.get())
    return reading.result


async def is_orphaned(ctx: Context, grant: Grant) -> bool:
    """Whether a workload's grant can never work again, or its grantor has left the project."""
    await ctx.keystone.check_clock()
    if check_record(grant, time.time()):
        return True

    # The stored state is not enough, because no login checks a standby grant.
    try:
        access = await ctx.keystone.access(grant.subject)
    except Unavailable:
        if grant.loss:
            return True
        raise

    return not (access.enabled and await may_grant_to_workloads(ctx, grant.subject, access.roles))


async def may_grant_to_workloads(ctx: Context, user: UserOnProject, stored_roles: Roles) -> bool:
    """Ask the policy about the user's stored roles, not about those of a token."""
    grantor = Caller(
        AuthType.PLAIN,
        user_id=user.user_id,
        user_domain_id=user.user_domain_id,
        project_id=user.project_id,
        project_domain_id=user.project_domain_id,
        roles=stored_roles,
    )
    target = {"project_id": user.project_id, "project_domain_id": user.project_domain_id}
    return await ctx.policy.allows("workload_grant:create", grantor, target)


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
    await check_grants(ctx, ctx.grants.each(prefix), sweeping=False)


async def check_grants(ctx: Context, grants: AsyncIterable[Grant], *, sweeping: bool) -> None:
    """Update the grants' state and names.

    If Keystone cannot read a user, check the others before raising Unavailable.
    """
    await ctx.keystone.check_clock()
    results: dict[object, _Reading] = {}
    failures: dict[str, Unavailable] = {}
    async for grant in grants:
        if check_record(grant, time.time()) or grant.grantor_user_id in failures:
            continue

        implied = await ctx.keystone.implied_roles.get()  # ends the loop if all of Keystone is down
        authority = authority_of(ctx, grant)
        try:
            if authority not in results:
                results[authority] = await _read_access(ctx, grant, NO_CEILING, implied)
            result = await _update_state(ctx, grant, NO_CEILING, results[authority], sweeping=sweeping)
            if isinstance(result, Access) and result.user and result.project:
                await ctx.grants.record_names(grant, result.user.name, result.project.name)
        except Unavailable as error:
            failures[grant.grantor_user_id] = error

    if failures:
        raise next(iter(failures.values()))


def authority_of(ctx: Context, grant: Grant) -> Hashable:
    """Identify everything on which the check of an enabled grant depends, apart from its client."""
    credential_id = required_credential(grant, ctx.config.delegation)
    return grant.subject, *grant.role_ids, credential_id, grant.workload and grant.id, grant.federation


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
