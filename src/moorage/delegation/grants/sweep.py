"""Disable the grants of deleted users and projects, which no redemption may ever check again.

meta/grant_sweep          the last grant checked and when the next batch is due, shared by all nodes
user-missing/{user id}    since when a directory user has been missing
"""

from __future__ import annotations

import re
import time
from typing import Final
from urllib.parse import quote

from moorage.delegation.context import Context
from moorage.delegation.identity.models import UserOnProject
from moorage.delegation.store.base import Transaction, transact

from .lifecycle import granted_access
from .repository import ALL_GRANTS

BATCH_INTERVAL: Final = 40
"""Seconds. Just below the interval of maintenance, so that one node sweeps in every round and more nodes add no load."""
PASS_INTERVAL: Final = 3600
DIRECTORY_GRACE: Final = 86400
"""A misconfigured directory hides users, and a disabled grant cannot be enabled again."""
_CURSOR: Final = "meta/grant_sweep"
_LOCAL_USER_ID: Final = re.compile(r"[0-9a-f]{32}")


async def sweep_grants(ctx: Context) -> None:
    """Check the next batch. Those that an outage skips are checked in the next pass."""
    deleted: dict[UserOnProject, bool] = {}
    for grant in await ctx.grants.get_many(await _claim_batch(ctx)):
        if not grant.enabled:
            continue
        if grant.subject not in deleted:
            deleted[grant.subject] = await _is_deleted(ctx, grant.subject)
        if deleted[grant.subject]:
            await granted_access(ctx, grant, ceiling=())  # reads again, and disables it with the usual reason


async def _claim_batch(ctx: Context) -> list[str]:
    size = ctx.config.delegation.sweep_batch_size

    async def prepare(transaction: Transaction) -> list[str]:
        [entry] = await ctx.store.get(_CURSOR)
        due, _, after = entry.value.decode().partition(" ") if entry else ("0", "", "")
        if time.time() < int(due):
            return []
        ids = await ctx.grants.ids([ALL_GRANTS], after=after, limit=size, reverse=False)
        wait, last = (BATCH_INTERVAL, ids[-1]) if len(ids) == size else (PASS_INTERVAL, "")
        if ids or after:
            transaction.expect(_CURSOR, entry)
            transaction.put(_CURSOR, f"{int(time.time()) + wait} {last}".encode())
        return ids

    return await transact(ctx.store, prepare) if size else []


async def _is_deleted(ctx: Context, subject: UserOnProject) -> bool:
    access = await ctx.keystone.access(subject)
    if access.project is None or access.user_domain is None:
        return True
    if _LOCAL_USER_ID.fullmatch(subject.user_id):
        return access.user is None
    key, transaction, now = f"user-missing/{quote(subject.user_id, safe='')}", Transaction(), int(time.time())
    [missing] = await ctx.store.get(key)
    if access.user is None and missing:
        return now - int(missing.value) >= DIRECTORY_GRACE
    if access.user is None:
        transaction.put(key, b"%d" % now, keep_until=now + 90 * DIRECTORY_GRACE)
    elif missing:
        transaction.delete(key)
    if transaction.writes:
        await ctx.store.commit(transaction)
    return False
