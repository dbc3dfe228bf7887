"""A FIFO work queue with the guarantees of client-go's.

A key is queued at most once and processed by one worker at a time. A key that is added while it is being processed is
queued again afterwards.
"""

from __future__ import annotations

import asyncio
import random
import time
from collections import deque
from collections.abc import Callable
from typing import Protocol

from moorage.core.backoff import Backoff
from moorage.core.meta import Key


class Timer(Protocol):
    """The handle that `call_later` returns."""

    def cancel(self) -> None: ...


class QueueWatcher(Protocol):
    """Receives queue activity for metrics. Durations are in seconds."""

    def added(self, depth: int) -> None: ...

    def retried(self) -> None: ...

    def taken(self, depth: int, waited: float) -> None: ...

    def finished(self, worked: float) -> None: ...


class Queue:
    """`clock`, `later` and `chance` replace monotonic time, `call_later` and random jitter in tests."""

    def __init__(
        self,
        *,
        backoff: Backoff | None = None,
        clock: Callable[[], float] = time.monotonic,
        later: Callable[[float, Callable[[], None]], Timer] | None = None,
        chance: Callable[[], float] = random.random,
        watcher: QueueWatcher | None = None,
    ) -> None:
        self._backoff, self._clock, self._chance = backoff or Backoff(), clock, chance
        self._later, self._watcher = later or _call_later, watcher
        self._waiting: deque[Key] = deque()
        self._since: dict[Key, float] = {}
        self._working: dict[Key, float] = {}
        self._again: set[Key] = set()
        self._timers: dict[Key, tuple[float, Timer]] = {}
        self._failures: dict[Key, int] = {}
        self._getters: deque[asyncio.Future[None]] = deque()
        self._closed = False

    def __len__(self) -> int:
        return len(self._waiting)

    def working(self) -> dict[Key, float]:
        """The keys being processed, with their monotonic start times."""
        return dict(self._working)

    def add(self, key: Key) -> None:
        if self._closed or key in self._since or key in self._again:
            return
        if key in self._working:
            self._again.add(key)
            return
        self._push(key)

    def add_after(self, key: Key, seconds: float) -> None:
        """Add a key after a delay. The earliest request wins."""
        if seconds <= 0:
            self.add(key)
            return
        due = self._clock() + seconds
        known = self._timers.get(key)
        if self._closed or (known is not None and known[0] <= due):
            return
        if known is not None:
            known[1].cancel()
        self._timers[key] = (due, self._later(seconds, lambda: self._on_timer(key)))

    def retry(self, key: Key) -> float:
        """Add a key after its growing backoff, and return the delay."""
        failures = self._failures.get(key, 0)
        self._failures[key] = failures + 1
        delay = self._backoff.delay(failures, self._chance())
        if self._watcher:
            self._watcher.retried()
        self.add_after(key, delay)
        return delay

    def forget(self, key: Key) -> None:
        """Reset a key's backoff."""
        self._failures.pop(key, None)

    def failures(self, key: Key) -> int:
        return self._failures.get(key, 0)

    async def get(self) -> Key | None:
        """Wait for a key, or return None once the queue is closed. Call `done` afterwards."""
        while not self._waiting:
            if self._closed:
                return None
            getter = asyncio.get_running_loop().create_future()
            self._getters.append(getter)
            try:
                await getter
            except asyncio.CancelledError:
                if getter.done() and not getter.cancelled():
                    self._wake_one()
                raise
        return self._take()

    def done(self, key: Key) -> None:
        began = self._working.pop(key)
        if self._watcher:
            self._watcher.finished(self._clock() - began)
        if key in self._again:
            self._again.discard(key)
            self._push(key)

    def close(self) -> None:
        """Drop all queued keys and accept no more."""
        self._closed = True
        for _, timer in self._timers.values():
            timer.cancel()
        self._timers.clear()
        self._waiting.clear()
        self._since.clear()
        self._again.clear()
        while self._getters:
            self._wake_one()

    def _take(self) -> Key:
        key = self._waiting.popleft()
        now = self._clock()
        waited = now - self._since.pop(key)
        self._working[key] = now
        if self._watcher:
            self._watcher.taken(len(self._waiting), waited)
        return key

    def _push(self, key: Key) -> None:
        if self._closed:
            return
        self._waiting.append(key)
        self._since[key] = self._clock()
        if self._watcher:
            self._watcher.added(len(self._waiting))
        self._wake_one()

    def _on_timer(self, key: Key) -> None:
        self._timers.pop(key, None)
        self.add(key)

    def _wake_one(self) -> None:
        while self._getters:
            getter = self._getters.popleft()
            if not getter.done():
                getter.set_result(None)
                return


def _call_later(seconds: float, call: Callable[[], None]) -> Timer:
    return asyncio.get_running_loop().call_later(seconds, call)
