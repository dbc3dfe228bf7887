"""Turns: of passes that run at once, one at a time decides about something that their objects share.

Enters: the name of what is shared. Leaves: a wait. A turn lasts until its pass hands it on, at the latest with its last plan. Turns live in
memory, since only the leader makes passes; what must outlast a death is read again once the turn has come.
"""

from __future__ import annotations

import asyncio
from collections.abc import Hashable
from dataclasses import dataclass, field
from weakref import WeakValueDictionary


@dataclass(frozen=True, slots=True)
class KeyedLocks:
    """The turns of one pass."""

    _locks: WeakValueDictionary[Hashable, asyncio.Lock] = field(default_factory=WeakValueDictionary)
    _held: list[asyncio.Lock] = field(default_factory=list)

    def beside(self) -> KeyedLocks:
        """Those of another pass of this process."""
        return KeyedLocks(self._locks)

    async def take(self, shared: Hashable) -> None:
        """Wait until no other pass has that turn; first come, first served."""
        lock = self._locks.setdefault(shared, asyncio.Lock())
        if lock not in self._held:
            await lock.acquire()
            self._held.append(lock)

    def end(self) -> None:
        """Hand all of them on."""
        while self._held:
            self._held.pop().release()
