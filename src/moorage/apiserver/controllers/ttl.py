"""Delete Events an hour after their last write."""

import asyncio

import structlog

from moorage.apiserver.api import Api
from moorage.apiserver.errors import StatusError
from moorage.apiserver.storage.watch_cache import Stale

_EVENT_SECONDS = 3600.0
_EVERY = 60.0
log = structlog.get_logger(__name__)


class Expiry:
    def __init__(self, api: Api) -> None:
        self._api = api

    async def run(self) -> None:
        while True:
            await asyncio.sleep(_EVERY)
            try:
                await self.sweep()
            except StatusError as error:
                log.warning("events_not_expired", why=error.message)

    async def sweep(self) -> int:
        """Delete expired Events, and return their number."""
        limit = self._api.clock().timestamp() - _EVENT_SECONDS
        served = self._api.registry.builtin("events")
        taken = 0
        for key in await self._api.watch_cache.store.older("events", limit):
            entry = await self._api.watch_cache.settled("events", key)
            if entry is None:
                continue
            try:
                await self._api.commit(served, key, entry.parse(), entry.rev, delete=True)
                taken += 1
            except Stale:
                continue
        return taken
