"""Let a node restart during an outage of its store, because Keystone's tokens and logins do not need the store.

Wrong settings look like an outage. So this applies only to settings that have worked on this node, as recorded by an
empty file in its audit directory. Otherwise a mistake could be rolled out to every node.
"""

import asyncio
import hashlib
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

import structlog

from moorage.core.errors import MoorageError, StorageError, TransportError
from moorage.delegation import disk
from moorage.delegation.config import Config
from moorage.delegation.errors import Unavailable
from moorage.process.supervision import spawn

from .base import Entry, Store, Transaction

_RETRY_SECONDS: Final = 1
_MARKER_PREFIX: Final = ".store-"
_log = structlog.get_logger(__name__)


def remember_settings(config: Config) -> None:
    marker = _marker(config)
    with suppress(OSError):  # /readyz reports an unusable audit directory
        marker.touch(0o600)
        for earlier in set(marker.parent.glob(f"{_MARKER_PREFIX}*")) - {marker}:
            earlier.unlink()


def is_outage(config: Config, error: MoorageError) -> bool:
    """Whether a store that this node has used is unreachable or full, rather than missing, damaged or misconfigured."""
    if not _marker(config).exists():
        return False
    if config.storage.backend == "etcd":
        return isinstance(error, TransportError | Unavailable)
    return isinstance(error, StorageError | Unavailable) and disk.space(config.storage.path.resolve().parent).is_low


def _marker(config: Config) -> Path:
    settings = config.storage.model_dump_json(exclude={"timeout"}, exclude_unset=True)
    return config.delegation.audit_directory / (_MARKER_PREFIX + hashlib.sha256(settings.encode()).hexdigest()[:16])


class DeferredStore:
    """A `Store` that is unavailable until `opener` succeeds in the background."""

    def __init__(self, opener: Callable[[], Awaitable[Store]], failure: MoorageError) -> None:
        self._store: Store | None = None
        self._failure = failure
        self._opening = spawn(self._open(opener), "open-store")

    async def get(self, *keys: str) -> list[Entry | None]:
        return await self._opened().get(*keys)

    async def scan(
        self, prefix: str, *, limit: int, after: str = "", reverse: bool = False, newer_than: int = 0
    ) -> list[Entry]:
        return await self._opened().scan(prefix, limit=limit, after=after, reverse=reverse, newer_than=newer_than)

    async def commit(self, transaction: Transaction) -> bool:
        return await self._opened().commit(transaction)

    def snapshot(self) -> AsyncGenerator[Entry]:
        return self._opened().snapshot()

    def check_intact(self) -> None:
        self._opened().check_intact()

    async def close(self) -> None:
        self._opening.cancel()
        await asyncio.gather(self._opening, return_exceptions=True)
        if self._store is not None:
            await self._store.close()

    def _opened(self) -> Store:
        if self._store is None:
            raise Unavailable("the store", str(self._failure))
        return self._store

    async def _open(self, opener: Callable[[], Awaitable[Store]]) -> None:
        _log.warning("starting_without_store", detail=str(self._failure))
        while self._store is None:
            await asyncio.sleep(_RETRY_SECONDS)
            try:
                self._store = await opener()
            except MoorageError as error:
                self._failure = error
        _log.info("store_opened")
