"""A bounded, thread-safe cache of remote documents that never serves a stale entry."""

from __future__ import annotations

import threading
from collections import OrderedDict
from collections.abc import Callable
from time import monotonic
from typing import Generic, TypeVar

from moorage_auth.exceptions import TokenRejected, Unavailable

T = TypeVar("T")
FAILURE_SECONDS = 2


class _LruTable(Generic[T]):
    def __init__(self, size: int) -> None:
        self._size = size
        self._entries: OrderedDict[str, tuple[float, T]] = OrderedDict()
        self._lock = threading.Lock()

    def get(self, key: str, max_age: float) -> T | None:
        with self._lock:
            entry = self._entries.get(key)
            if entry is None or monotonic() - entry[0] >= max_age:
                return None
            self._entries.move_to_end(key)
            return entry[1]

    def put(self, key: str, value: T, read_at: float) -> None:
        with self._lock:
            self._entries[key] = (read_at, value)
            self._entries.move_to_end(key)
            if len(self._entries) > self._size:
                self._entries.popitem(last=False)


class Cache(Generic[T]):
    """Concurrent misses share one load. Failures are kept apart, so that invented keys cannot evict real entries."""

    def __init__(self, load: Callable[..., T], size: int = 1024) -> None:
        self._load = load
        self._values: _LruTable[T] = _LruTable(size)
        self._failures: _LruTable[tuple[type[Exception], str]] = _LruTable(size)
        self._locks = [threading.Lock() for _ in range(64)]

    def get(self, key: str, max_age: float, *arguments: object) -> T:
        """Return the cached value if it is recent enough, or else call `load(key, *arguments)`."""
        if (value := self._values.get(key, max_age)) is not None:
            return value
        with self._locks[hash(key) % len(self._locks)]:
            if (value := self._values.get(key, max_age)) is not None:
                return value
            if failure := self._failures.get(key, min(max_age, FAILURE_SECONDS)):
                kind, message = failure
                raise kind(message)
            started = monotonic()
            try:
                value = self._load(key, *arguments)
            except (TokenRejected, Unavailable) as error:
                self._failures.put(key, (type(error), str(error)), monotonic())
                raise
            self._values.put(key, value, started)
            return value
