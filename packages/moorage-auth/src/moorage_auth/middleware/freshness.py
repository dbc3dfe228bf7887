"""Keep what the filter has read from the delegation service fresh, and decide how long it lasts in an outage."""

from __future__ import annotations

import logging
import threading
from collections import OrderedDict
from collections.abc import Callable, Hashable
from contextlib import suppress
from time import monotonic
from typing import Generic, NamedTuple, Protocol, TypeVar

from moorage_auth.exceptions import TokenRejected, Unavailable

from .background import threads_run_while_idle

LOG = logging.getLogger(__name__)
FAILURE_SECONDS = 2
MAX_BACKGROUND_READS = 16


class Reading(Protocol):
    @property
    def read_at(self) -> float:
        """The monotonic time at which its request started."""


T = TypeVar("T")
R = TypeVar("R", bound=Reading)


class Ages(NamedTuple):
    """The ages of a reading, in seconds, from which it is treated differently."""

    refresh: float
    """It is still used, while a background thread replaces it."""
    maximum: float
    """A request waits for a new one."""
    outage: float
    """It is not used any more, even if the delegation service cannot replace it."""


class _Failure(NamedTuple):
    kind: type[Exception]
    message: str
    failed_at: float


class LruTable(Generic[T]):
    """A thread-safe table that drops the least recently used entry when it is full."""

    def __init__(self, size: int) -> None:
        self._size = size
        self._entries: OrderedDict[Hashable, T] = OrderedDict()
        self._lock = threading.Lock()

    def get(self, key: Hashable) -> T | None:
        with self._lock:
            if key in self._entries:
                self._entries.move_to_end(key)
            return self._entries.get(key)

    def put(self, key: Hashable, value: T) -> None:
        with self._lock:
            self._entries[key] = value
            self._entries.move_to_end(key)
            if len(self._entries) > self._size:
                self._entries.popitem(last=False)


class Source(NamedTuple):
    """Identifies a read."""

    shared: Hashable
    """Concurrent requests with the same value wait for one read."""
    failing: Hashable
    """Requests with the same value share a failed read, so that they do not repeat it at once."""


class Refresher:
    """Reads again when a request finds that the last reading is too old.

    There is no timer, so an idle worker sends no requests, and it can never miss that its readings have aged.
    """

    def __init__(self, ages: Ages) -> None:
        self._ages = ages
        self._failures: LruTable[_Failure] = LruTable(1024)
        self._read_locks = [threading.Lock() for _ in range(64)]
        self._in_background: set[Hashable] = set()
        self._background_lock = threading.Lock()

    def get(self, source: Source, last: Callable[[], R | None], read: Callable[[float], R]) -> R:
        """Return a reading that is recent enough, or raise TokenRejected or Unavailable.

        Args:
            last: returns the latest usable reading, if there is one.
            read: asks the delegation service, and stores the result for `last`. Its argument is the current time.
        """
        now = monotonic()
        reading = last()

        if reading and now - reading.read_at < self._ages.maximum:
            if now - reading.read_at >= self._ages.refresh:
                self._start_background_read(source, read)
            return reading

        try:
            with self._read_lock(source):
                reading = last()
                if reading and now - reading.read_at < self._ages.maximum:
                    return reading
                return self._read(source, read)
        except Unavailable:
            reading = last()
            if reading and monotonic() - reading.read_at < self._ages.outage:
                return reading
            raise

    def _read(self, source: Source, read: Callable[[float], R]) -> R:
        if failure := self._recent_failure(source):
            raise failure.kind(failure.message)

        try:
            return read(monotonic())
        except (TokenRejected, Unavailable) as error:
            if isinstance(error, Unavailable):
                LOG.warning("Cannot learn of revocations: %s", error)
            self._failures.put(source.failing, _Failure(type(error), str(error), monotonic()))
            raise

    def _recent_failure(self, source: Source) -> _Failure | None:
        failure = self._failures.get(source.failing)
        return failure if failure and monotonic() - failure.failed_at < FAILURE_SECONDS else None

    def _read_lock(self, source: Source) -> threading.Lock:
        return self._read_locks[hash(source.shared) % len(self._read_locks)]

    def _start_background_read(self, source: Source, read: Callable[[float], R]) -> None:
        if not threads_run_while_idle() or self._recent_failure(source):
            return

        with self._background_lock:
            if source.shared in self._in_background or len(self._in_background) >= MAX_BACKGROUND_READS:
                return
            self._in_background.add(source.shared)

        threading.Thread(
            target=self._read_in_background, args=(source, read), name="delegation-refresh", daemon=True
        ).start()

    def _read_in_background(self, source: Source, read: Callable[[float], R]) -> None:
        try:
            with self._read_lock(source), suppress(TokenRejected, Unavailable):  # the next request reports it
                self._read(source, read)
        finally:
            with self._background_lock:
                self._in_background.discard(source.shared)
