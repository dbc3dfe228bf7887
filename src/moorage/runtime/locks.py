"""Serialize concurrent reconciles that make decisions about a shared resource.

The locks are in memory, because only the leader reconciles. Read any durable state again after acquiring one.
"""

import asyncio
from collections.abc import Hashable
from dataclasses import dataclass, field
from weakref import WeakValueDictionary


@dataclass(frozen=True, slots=True)
class KeyedLocks:
    """The locks of one reconcile. They are released after its last plan at the latest."""

    _locks: WeakValueDictionary[Hashable, asyncio.Lock] = field(default_factory=WeakValueDictionary)
    _held: list[asyncio.Lock] = field(default_factory=list)

    def fork(self) -> KeyedLocks:
        """Return a holder for another reconcile that shares the same locks."""
        return KeyedLocks(self._locks)

    async def acquire(self, shared: Hashable) -> None:
        """Acquire a lock in FIFO order, unless this reconcile already holds it."""
        lock = self._locks.setdefault(shared, asyncio.Lock())
        if lock not in self._held:
            await lock.acquire()
            self._held.append(lock)

    def release_all(self) -> None:
        while self._held:
            self._held.pop().release()
