"""A circuit breaker, which keeps the API's workers from waiting for a delegation service that hangs.

A waiting worker also delays the users of Keystone's tokens. So once a request has stalled, only a background thread
waits for the service, and the workers fail at once. Where threads stop between requests, an occasional request waits
instead.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Hashable
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field
from functools import cached_property, partial
from time import perf_counter, sleep
from typing import Any

import requests

from moorage_auth.exceptions import Unavailable
from moorage_auth.transport import Json, Transport, is_node_failure, open_session

from .background import threads_run_while_idle

Send = Callable[[], tuple[int, Json]]

STALL_SECONDS = 0.9
"""A failure this slow is a stall: any timeout, but also a late 503 from a proxy or a late "no route to host"."""
RETRY_DELAY = 0.1
MAX_RETRIES = 5
MAX_PROBES = 16
PING_TIMEOUT = 1
PAUSE_FACTOR = 4
"""After a probe has stalled a request, the next probe waits so many times as long, to keep the worker mostly free."""
_WHOLE_SERVICE = "whole service"


class CircuitBreaker:
    def __init__(self, retries: int = 0) -> None:
        self._retries = min(retries, MAX_RETRIES)
        self._was_reachable = True
        self._stalled: dict[Hashable, Send] = {}
        """The requests that have stalled, oldest first."""
        self._lock = threading.Lock()

        # A user's hung directory must not delay the ping, on which all other users wait.
        self._pings = _Pacer()
        self._repeats = _Pacer()

    def call(self, key: Hashable, send: Send, ping: Send) -> tuple[int, Json]:
        """Send the idempotent request that `key` identifies.

        A stall blocks all requests until `ping` gets a response, and this one until it gets its own. One user's hung
        directory therefore does not lock out the other delegated callers.
        """
        retries = self._retries if self._was_reachable else 0  # a stopped service must not cost each request a delay

        while True:
            self._require_closed(key)
            started = perf_counter()
            try:
                response = send()
            except Unavailable as error:
                if _has_stalled(started):
                    self._open(key, send)
                    self._open(_WHOLE_SERVICE, ping)
                    raise
                if retries <= 0 or not is_node_failure(error):
                    self._was_reachable = not is_node_failure(error)
                    raise
            else:
                self._was_reachable = True
                return response

            retries -= 1
            sleep(RETRY_DELAY)

    def _require_closed(self, key: Hashable) -> None:
        while (blocker := self._blocker(key)) is not None:
            if threads_run_while_idle() or not self._probe_in_request(blocker):
                raise Unavailable("The delegation service is not responding; the filter keeps probing it")

    def _blocker(self, key: Hashable) -> Hashable | None:
        """The stalled request that must get a response before this one is sent."""
        with self._lock:
            for candidate in (_WHOLE_SERVICE, key):
                if candidate in self._stalled:
                    return candidate
            return next(iter(self._stalled)) if len(self._stalled) >= MAX_PROBES else None

    def _open(self, key: Hashable, send: Send) -> None:
        with self._lock:
            if key in self._stalled or len(self._stalled) >= MAX_PROBES:
                return

            if threads_run_while_idle():
                threading.Thread(target=self._probe, args=(key, send), name="delegation-probe", daemon=True).start()
            self._stalled[key] = send

    def _close(self, key: Hashable) -> None:
        with self._lock:
            self._stalled.pop(key, None)

    def _probe(self, key: Hashable, send: Send) -> None:
        try:
            while _stalls(send):
                sleep(RETRY_DELAY)
        finally:
            self._close(key)

    def _probe_in_request(self, key: Hashable) -> bool:
        """Repeat a stalled request if that is due, and return whether it has a response now."""
        pacer = self._pings if key == _WHOLE_SERVICE else self._repeats
        send = self._stalled.get(key)
        if send and not pacer.responds(send):
            return False

        self._close(key)
        return True


class _Pacer:
    """Lets one probe run at a time, and pauses after each one that stalls."""

    def __init__(self) -> None:
        self._next_at = -float("inf")
        self._running = threading.Lock()

    def responds(self, send: Send) -> bool:
        started = perf_counter()
        if started < self._next_at or not self._running.acquire(blocking=False):
            return False

        try:
            if not _stalls(send):
                return True

            ended = perf_counter()
            self._next_at = ended + PAUSE_FACTOR * (ended - started)
            return False
        finally:
            self._running.release()


def _stalls(send: Send) -> bool:
    started = perf_counter()
    try:
        send()
    except Unavailable:
        return _has_stalled(started)
    return False


def _has_stalled(started: float) -> bool:
    return perf_counter() - started >= STALL_SECONDS


@dataclass(frozen=True)
class GuardedTransport(Transport):
    """Only for reads, because a request can be repeated. It keeps its connections open, because it polls."""

    breaker: CircuitBreaker = field(default_factory=CircuitBreaker)

    @cached_property
    def _kept_session(self) -> requests.Session:
        return open_session(self.extra_ca)

    def _session(self) -> AbstractContextManager[requests.Session]:
        return nullcontext(self._kept_session)

    def request(self, method: str, path: str, **options: Any) -> tuple[int, Json]:
        key = (path.partition("?")[0], *options.get("headers", {}).values())
        send = partial(super().request, method, path, **options)
        return self.breaker.call(key, send, self._ping)

    def _ping(self) -> tuple[int, Json]:
        timeout = self.timeout if threads_run_while_idle() else PING_TIMEOUT
        return Transport(self.endpoint, self.verify, self.cert, timeout, self.extra_ca).request("GET", "/healthz")
