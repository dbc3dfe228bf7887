"""The queue of changes for one watch request."""

import asyncio
from collections import deque
from contextlib import suppress

from moorage.apiserver.selection import Selection
from moorage.apiserver.storage.watch_cache import Change, Collection

_MOST_EVENTS = 10_000
_MOST_BYTES = 16 * 1024 * 1024


class Watcher:
    def __init__(self, collection: Collection, chosen: Selection, user: str = "") -> None:
        self._collection = collection
        self._chosen = chosen
        self.user = user
        self._queue: deque[Change] = deque()
        self._bytes = 0
        self._changed = asyncio.Event()
        self.overrun = False
        self.ended = False

    def __enter__(self) -> Watcher:
        self._collection.watchers.append(self._on_change)
        return self

    def __exit__(self, *_: object) -> None:
        if self._on_change in self._collection.watchers:
            self._collection.watchers.remove(self._on_change)

    def _on_change(self, change: Change) -> None:
        namespace = self._chosen.namespace
        if namespace and not change.entry.key.startswith(f"{namespace}/"):
            return
        self._bytes += len(change.entry.raw)
        if len(self._queue) >= _MOST_EVENTS or self._bytes > _MOST_BYTES:
            self.overrun = True
            self._queue.clear()
            self.__exit__()
        else:
            self._queue.append(change)
        self._changed.set()

    def watches(self, collection: Collection) -> bool:
        return collection is self._collection

    def end(self) -> None:
        """End the stream after the queued changes."""
        self.ended = True
        self._changed.set()

    @property
    def over(self) -> bool:
        """Whether nothing more is to be sent."""
        return self.ended and not self._queue

    async def take(self, timeout: float) -> list[Change]:
        """Return the queued changes, waiting up to `timeout` seconds for one."""
        if not self._queue and not self.overrun and not self.ended:
            # A change may arrive just as the timeout fires. It must be returned, or a bookmark would skip it.
            self._changed.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(max(0.0, timeout)):
                    await self._changed.wait()
        taken = list(self._queue)
        self._queue.clear()
        self._bytes = 0
        return taken
