"""A work queue with the guarantees of client-go's, and two priorities. `backlog` decides the order.

A key is queued at most once and processed by one worker at a time. A key that is added while it is being processed is
queued again afterwards.
"""

import asyncio
import random
import time
from collections import deque
from collections.abc import Callable
from typing import NamedTuple, Protocol

from moorage.core.backoff import Backoff
from moorage.core.meta import Key

from .backlog import Backlog, Item, Limits, Priority


class Timer(Protocol):
    """The handle that `call_later` returns."""

    def cancel(self) -> None: ...


class QueueWatcher(Protocol):
    """Receives queue activity for metrics. Durations are in seconds."""

    def added(self, depth: int) -> None: ...

    def retried(self) -> None: ...

    def taken(self, depth: int, waited: float) -> None: ...

    def finished(self, worked: float) -> None: ...


class _Delayed(NamedTuple):
    seconds: float
    due: float
    priority: Priority
    timer: Timer


class _Working(NamedTuple):
    item: Item
    began: float


class Queue:
    """`server_of` names the remote server that a key's reconcile calls, to which `limits` apply.

    `clock`, `later` and `chance` replace monotonic time, `call_later` and random jitter in tests.
    """

    def __init__(
        self,
        *,
        backoff: Backoff | None = None,
        clock: Callable[[], float] = time.monotonic,
        later: Callable[[float, Callable[[], None]], Timer] | None = None,
        chance: Callable[[], float] = random.random,
        watcher: QueueWatcher | None = None,
        limits: Limits | None = None,
        server_of: Callable[[Key], str] = lambda _key: "",
    ) -> None:
        self._backoff = backoff or Backoff()
        self._clock = clock
        self._later = later or _call_later
        self._chance = chance
        self._watcher = watcher
        self._server_of = server_of

        self._waiting = Backlog(limits or Limits())
        self._working: dict[Key, _Working] = {}
        self._again: dict[Key, Priority] = {}
        self._timers: dict[Key, _Delayed] = {}
        self._failures: dict[Key, int] = {}
        self._getters: deque[asyncio.Future[None]] = deque()
        self._closed = False

    def __len__(self) -> int:
        return len(self._waiting)

    def __contains__(self, key: Key) -> bool:
        """Whether a key waits for a worker or is being processed. A delayed key does not count yet."""
        return key in self._working or self._waiting.get(key) is not None

    def working(self) -> dict[Key, float]:
        """The keys being processed, with their monotonic start times."""
        return {key: working.began for key, working in self._working.items()}

    def priority(self, key: Key) -> Priority:
        """The priority with which a key is being processed."""
        return self._working[key].item.priority

    def repeats_within(self, key: Key, seconds: float) -> bool:
        """Whether a key is waiting out a delay of at most `seconds` in all."""
        delayed = self._timers.get(key)
        return delayed is not None and delayed.seconds <= seconds

    def delays_a_change(self, key: Key) -> bool:
        """Whether a key is being processed in the background, while another is being processed for a change."""
        is_background = self.priority(key) is Priority.BACKGROUND
        return is_background and any(item.priority is Priority.CHANGE for item, _ in self._working.values())

    def add(self, key: Key, priority: Priority = Priority.CHANGE) -> None:
        """Add a key, or raise the priority with which it waits."""
        if self._closed:
            return
        if key in self._working:
            self._again[key] = max(priority, self._again.get(key, priority))
            return

        known = self._waiting.get(key)
        if known is not None and known.priority >= priority:
            return

        self._waiting.put(Item(key, priority, self._server_of(key), known.since if known else self._clock()))
        if self._watcher and known is None:
            self._watcher.added(len(self._waiting))
        self._wake_one()

    def add_after(self, key: Key, seconds: float, priority: Priority = Priority.CHANGE) -> None:
        """Add a key after a delay. The earliest time and the highest priority win."""
        if seconds <= 0:
            self.add(key, priority)
            return
        if self._closed:
            return

        due = self._clock() + seconds
        if known := self._timers.get(key):
            priority = max(priority, known.priority)
            if known.due <= due:
                self._timers[key] = known._replace(priority=priority)
                return
            known.timer.cancel()

        self._timers[key] = _Delayed(seconds, due, priority, self._later(seconds, lambda: self._on_timer(key)))

    def retry(self, key: Key, priority: Priority = Priority.CHANGE) -> float:
        """Add a key after its growing backoff, and return the delay."""
        failures = self._failures.get(key, 0)
        self._failures[key] = failures + 1
        delay = self._backoff.delay(failures, self._chance())
        if self._watcher:
            self._watcher.retried()
        self.add_after(key, delay, priority)
        return delay

    def forget(self, key: Key) -> None:
        """Reset a key's backoff."""
        self._failures.pop(key, None)

    def failures(self, key: Key) -> int:
        return self._failures.get(key, 0)

    async def get(self) -> Key | None:
        """Wait for a key, or return None once the queue is closed. Call `done` afterwards."""
        while (item := self._waiting.peek()) is None:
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
        return self._take(item)

    def done(self, key: Key) -> None:
        item, began = self._working.pop(key)
        self._waiting.finish(item)
        if self._watcher:
            self._watcher.finished(self._clock() - began)

        if key in self._again:
            self.add(key, self._again.pop(key))
        self._wake_if_ready()

    def close(self) -> None:
        """Drop all queued keys and accept no more."""
        self._closed = True
        for delayed in self._timers.values():
            delayed.timer.cancel()
        self._timers.clear()
        self._waiting.clear()
        self._again.clear()
        while self._getters:
            self._wake_one()

    def _take(self, item: Item) -> Key:
        now = self._clock()
        self._waiting.start(item)
        self._working[item.key] = _Working(item, now)
        if self._watcher:
            self._watcher.taken(len(self._waiting), now - item.since)

        self._wake_if_ready()
        return item.key

    def _on_timer(self, key: Key) -> None:
        self.add(key, self._timers.pop(key).priority)

    def _wake_if_ready(self) -> None:
        """Wake one idle worker if a key is ready.

        Workers may be idle because of a limit. Each one that resumes wakes the next.
        """
        if self._getters and self._waiting.peek() is not None:
            self._wake_one()

    def _wake_one(self) -> None:
        while self._getters:
            getter = self._getters.popleft()
            if not getter.done():
                getter.set_result(None)
                return


def _call_later(seconds: float, call: Callable[[], None]) -> Timer:
    return asyncio.get_running_loop().call_later(seconds, call)
