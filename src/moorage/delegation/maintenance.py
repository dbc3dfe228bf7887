"""Periodic housekeeping. Each step is transactional, so every node runs it and no leader is needed."""

import asyncio
from typing import Final

import structlog

from .api.application import report_failure
from .audit.nodes import register_node
from .audit.retention import apply_retention
from .audit.retention_period import record_written_period, retention_days
from .clock import ClockWatch
from .context import Context
from .ec2.credentials import purge_orphans
from .errors import Unavailable
from .grants.lifecycle import disable_client_grants, disable_expired, purge_disabled
from .grants.sweep import sweep_grants, sweep_paused_grants
from .models import utcnow
from .store.base import delete_expired
from .tokens.rotation import rotate_old_keys

_INTERVAL: Final = 45
"""Shorter than the lifetime of the cached role inference rules, so that redemptions do not have to read them."""
_log = structlog.get_logger(__name__)


async def maintain(ctx: Context, *, trust_clock: bool = True) -> None:
    """Run every step once. A failed step does not stop the others."""
    steps = [_check_clock, _follow_master_key, _refresh_implied_roles, register_node, _finish_client_deletions]
    # What the following steps expire does not come back when the clock is corrected.
    if trust_clock and ctx.keystone.clock.is_confirmed():
        steps += [
            _delete_expired_keys,
            disable_expired,
            sweep_paused_grants,
            sweep_grants,
            purge_disabled,
            rotate_old_keys,
            _apply_audit_retention,
        ]

    for step in (*steps, purge_orphans, _check_readiness):
        try:
            await step(ctx)
        except Exception as error:  # noqa: BLE001  it is retried in the next round
            ctx.writability.note(error)
            report_failure(error, step.__name__.lstrip("_"))


async def maintain_periodically(ctx: Context) -> None:
    clock = ClockWatch()
    while True:
        await asyncio.sleep(_INTERVAL)
        await maintain(ctx, trust_clock=clock.is_trusted())


async def _check_readiness(ctx: Context) -> None:
    """Keep counting a failure, so that its alert fires even if nothing requests tokens or /readyz."""
    await ctx.rollback.check()
    await ctx.writability.check()
    if ctx.bundles:
        ctx.bundles.check()


async def _check_clock(ctx: Context) -> None:
    await ctx.keystone.recheck_clock()
    if not ctx.keystone.clock.is_confirmed():
        _log.warning("keystone_clocks_differ", detail="nothing expires until they agree")


async def _follow_master_key(ctx: Context) -> None:
    await ctx.master_key.follow(ctx.store)


async def _refresh_implied_roles(ctx: Context) -> None:
    await ctx.keystone.implied_roles.refresh()


async def _delete_expired_keys(ctx: Context) -> None:
    await delete_expired(ctx.store, ctx.keystone.clock.earliest())  # a slower node may still need them


async def _finish_client_deletions(ctx: Context) -> None:
    for client_id in await ctx.grants.pending_client_cleanups():
        await disable_client_grants(ctx, client_id)


async def _apply_audit_retention(ctx: Context) -> None:
    options = ctx.config.delegation
    await asyncio.to_thread(record_written_period, options)

    if days := retention_days(options):
        try:
            await asyncio.to_thread(apply_retention, options.audit_directory, days, utcnow())
        except OSError as error:
            raise Unavailable("the audit log", f"retention failed: {error}") from None
