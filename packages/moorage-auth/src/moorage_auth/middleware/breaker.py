"""A circuit breaker, which keeps the API's workers from waiting for a delegation service that hangs.

A waiting worker also delays the users of Keystone's tokens. So once a request has stalled, only a background thread
waits for the service, and the workers fail at once.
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

Send = Callable[[], tuple[int, Json]]

STALL_SECONDS = 0.9
"""A failure this slow is a stall: any timeout, but also a late 503 from a proxy or a late "no route to host"."""
RETRY_DELAY = 0.1
MAX_RETRIES = 5
MAX_PROBES = 16
_WHOLE_SERVICE = "whole service"


class CircuitBreaker:
    def __init__(self, retries: int = 0) -> None:
        self._retries = min(retries, MAX_RETRIES)
        self._was_reachable = True
        self._stalled: set[Hashable] = set()
        self._lock = threading.Lock()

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
                    self._open(_WHOLE_SERVICE, ping)
                    self._open(key, send)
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
        if _WHOLE_SERVICE in self._stalled or key in self._stalled or len(self._stalled) >= MAX_PROBES:
            raise Unavailable("The delegation service is not responding; retrying in the background")

    def _open(self, key: Hashable, send: Send) -> None:
        with self._lock:
            if key not in self._stalled and len(self._stalled) < MAX_PROBES:
                threading.Thread(target=self._probe, args=(key, send), name="delegation-probe", daemon=True).start()
                self._stalled.add(key)

    def _probe(self, key: Hashable, send: Send) -> None:
        try:
            while _stalls(send):
                sleep(RETRY_DELAY)
        finally:
            with self._lock:
                self._stalled.discard(key)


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
        key = (path, *options.get("headers", {}).values())
        send = partial(super().request, method, path, **options)
        ping = partial(super().request, "GET", "/healthz")
        return self.breaker.call(key, send, ping)
