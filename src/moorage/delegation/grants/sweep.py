"""Check grants that no request may check: those of deleted users and projects, and those in their grace period.

meta/grant_sweep   the last grant checked and when the next batch is due, shared by all nodes
meta/grace_sweep   the same for the grants in their grace period
"""

import time
from collections.abc import AsyncIterator
from typing import Final

from moorage.delegation.context import Context
from moorage.delegation.store.base import Transaction, transact

from .lifecycle import check_grants
from .models import Grant
from .repository import ALL_GRANTS, IN_GRACE

BATCH_INTERVAL: Final = 40
"""Seconds. Just below the maintenance interval, so that one node sweeps in each round and more nodes add no load."""
PASS_INTERVAL: Final = 3600
_GRACE_BATCH_SIZE: Final = 100


async def sweep_grants(ctx: Context) -> None:
    """Check the next batch. Those that an outage skips are checked in the next pass."""
    ids = await _claim_batch(ctx, "meta/grant_sweep", ALL_GRANTS, ctx.config.delegation.sweep_batch_size, PASS_INTERVAL)
    await check_grants(ctx, _read_each(ctx, ids), sweeping=True)


async def sweep_paused_grants(ctx: Context) -> None:
    """Recheck a batch of the grants that are in their grace period.

    This notices the end of a loss even if the grant is not used. Otherwise a later loss would look like the same one.
    """
    ids = await _claim_batch(ctx, "meta/grace_sweep", IN_GRACE, _GRACE_BATCH_SIZE, BATCH_INTERVAL)
    for grant_id in ids:
        await ctx.grants.prune_grace_index(grant_id)

    await check_grants(ctx, _read_each(ctx, ids), sweeping=True)


async def _read_each(ctx: Context, ids: list[str]) -> AsyncIterator[Grant]:
    """Read each grant just before its check, because a request may resume it while the batch runs."""
    for grant_id in ids:
        if grant := await ctx.grants.get(grant_id):
            yield grant


async def _claim_batch(ctx: Context, cursor: str, prefix: str, size: int, pass_interval: int) -> list[str]:
    async def prepare(transaction: Transaction) -> list[str]:
        [entry] = await ctx.store.get(cursor)
        due, _, after = entry.value.decode().partition(" ") if entry else ("0", "", "")
        if time.time() < int(due):
            return []
        ids = await ctx.grants.ids([prefix], after=after, limit=size, reverse=False)
        wait, last = (BATCH_INTERVAL, ids[-1]) if len(ids) == size else (pass_interval, "")
        if ids or after:
            transaction.expect(cursor, entry)
            transaction.put(cursor, f"{int(time.time()) + wait} {last}".encode())
        return ids

    return await transact(ctx.store, prepare) if size else []
