"""Ways to share Keystone reads between requests."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Hashable
from typing import Any
from weakref import WeakValueDictionary

from moorage.delegation.batching import Batcher


class SharedReads:
    """Let concurrent requests share a read, but only one that starts after each of them asked for it.

    Joining a read in flight could return a role that was removed before the request arrived.
    """

    def __init__(self) -> None:
        # A batcher stays alive for as long as its worker runs.
        self._batchers: WeakValueDictionary[Hashable, Batcher[None, Any]] = WeakValueDictionary()

    def read[T](self, key: Hashable, fetch: Callable[[], Awaitable[T]]) -> asyncio.Future[T]:
        batcher = self._batchers.get(key)
        if batcher is None:

            async def run(waiters: list[None]) -> list[T]:
                return [await fetch()] * len(waiters)

            batcher = self._batchers[key] = Batcher(run)
        return batcher.submit(None)


class Cached[T]:
    """A value that is read again once it is `max_age` seconds old."""

    def __init__(self, fetch: Callable[[], Awaitable[T]], max_age: float) -> None:
        self._fetch = fetch
        self._max_age = max_age
        self._reads = SharedReads()
        self._cached: tuple[float, T] | None = None

    async def get(self) -> T:
        if self._cached is not None and time.monotonic() < self._cached[0]:
            return self._cached[1]
        return await self.refresh()

    async def refresh(self) -> T:
        value = await self._reads.read(None, self._fetch)
        self._cached = (time.monotonic() + self._max_age, value)
        return value
