"""Recompute aggregated ClusterRoles whenever a ClusterRole changes."""

import asyncio

import structlog

from moorage.apiserver.api import Api
from moorage.apiserver.auth.authorization import Access
from moorage.apiserver.errors import StatusError
from moorage.apiserver.storage.watch_cache import Change, Stale

_STORAGE = "clusterroles.rbac.authorization.k8s.io"
_RETRY = 1.0
log = structlog.get_logger(__name__)


class Aggregation:
    def __init__(self, api: Api, access: Access) -> None:
        self._api = api
        self._access = access
        self._changed = asyncio.Event()
        api.watch_cache.listeners.append(self._on_change)

    def _on_change(self, change: Change) -> None:
        if change.storage == _STORAGE:
            self._changed.set()

    async def run(self) -> None:
        while True:
            await self._changed.wait()
            self._changed.clear()
            try:
                await self._access.gather(self._api)
            except Stale:
                self._changed.set()
            except StatusError as error:
                log.warning("roles_not_gathered", why=error.message)
                asyncio.get_running_loop().call_later(_RETRY, self._changed.set)
            except Exception:
                self._changed.set()  # still due when the task is restarted
                raise
