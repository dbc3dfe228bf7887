"""Run the controllers on the real cloud until they have nothing left to do."""

from __future__ import annotations

import asyncio
from collections.abc import Collection
from dataclasses import replace
from datetime import UTC, datetime
from typing import cast

from moorage.app.plan.simulation import MAX_ROUNDS, PENDING_POLL, is_pending
from moorage.app.plan.store import Store
from moorage.core.addresses import Network
from moorage.core.errors import ExternalError
from moorage.core.meta import Key, key_of
from moorage.http.client import Calls
from moorage.http.sessions import Sessions
from moorage.keystone import backend, external
from moorage.keystone.backend.decide import AnyState
from moorage.keystone.backend.observe import observe
from moorage.runtime.context import ReconcileContext
from moorage.runtime.lockouts import Lockouts
from moorage.runtime.probes import Prober
from moorage.runtime.reconciler import Reconciler, RecordEvent

from .cloud import Cloud


async def converge(
    store: Store,
    keys: Collection[Key],
    cloud: Cloud,
    allowed: tuple[Network, ...],
    lockouts: Lockouts,
    record_event: RecordEvent,
) -> None:
    """Reconcile the ExternalKeystone, and the backends with these keys."""
    pending: set[Key] = set()

    async def observe_backend(ctx: ReconcileContext, key: Key) -> AnyState | None:
        state = await observe(ctx, key)
        if state and is_pending(state):
            pending.add(key)
        return state

    async with Sessions(allowed=allowed) as http:
        http.guarded = cast("Calls", cloud)
        now = datetime.now(UTC)  # a stopped clock repeats no probe, and so no failed bind
        ctx = ReconcileContext(store.client, store.cache, http, clock=lambda: now, probes=Prober(lockouts=lockouts))

        reconcile_keystone = Reconciler(external.CONTROLLER, ctx)
        reconcile_backend = Reconciler(replace(backend.CONTROLLER, observe=observe_backend), ctx, record_event)
        (keystone,) = map(key_of, store.cache.list(external.KIND.resource))
        await reconcile_keystone(keystone)

        rounds = 0
        while rounds < MAX_ROUNDS:
            before = (store.version, cloud.writes)
            pending.clear()
            for key in sorted(keys):
                await reconcile_backend(key)

            store.remove_finalized(backend.KIND.resource)
            await reconcile_keystone(keystone)

            if before != (store.version, cloud.writes):
                rounds += 1
            elif pending:  # probes and fetches have their own time limits
                await asyncio.sleep(PENDING_POLL)
            else:
                return

    raise ExternalError("apply", f"the controllers did not settle in {MAX_ROUNDS} rounds", "Report this as a bug")
