"""Keep each cache entry on up to three memcached servers, and believe it only if a majority has the same version.

Keystone revokes a token or role by deleting or replacing cache entries. A server that misses such a write returns
with the old entry, which any client that merely skips lost servers would believe. Here, the servers of a write and
those of a read always overlap, so the old entry counts as a miss.

An entry may also have missed revocations while Keystone used another cache, or none. So a worker believes nothing while
the operator has paused the cache, and afterwards nothing that was written before the pause ended or its pod started.

Importing this file replaces the backend `dogpile.cache.pymemcache`, and keeps its options. An entry's first server is
the one that the stock backend uses, so both see each other's writes during a rollout.
"""

# mypy: disable-error-code="import-not-found,import-untyped,no-untyped-call"

from __future__ import annotations

import logging
import math
import os
import socket
import struct
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from functools import lru_cache
from typing import Any, NamedTuple
from weakref import WeakSet

from dogpile.cache import register_backend
from dogpile.cache.api import NO_VALUE
from dogpile.cache.backends.memcached import PyMemcacheBackend
from pymemcache.client.rendezvous import RendezvousHash
from pymemcache.exceptions import MemcacheServerError, MemcacheUnexpectedCloseError

COPIES = 3
RETRY_AFTER = 10.0
"""Seconds for which a worker avoids a server that has failed."""
SLOW = 0.1
"""Seconds from which a reply counts as slow."""
RETRY_SLOW_AFTER = 60.0
PAUSE_DIR = "/etc/keystone/cache-pause"

_log = logging.getLogger("moorage.cache")
_failed_at: dict[str, float] = {}
_slow: dict[str, SlowReply] = {}
"""The slowest recent reply, by its server. It has one entry at most, because a busy worker finds every server slow."""
_current_connections: defaultdict[str, WeakSet[Any]] = defaultdict(WeakSet)
"""The connections that were opened since their server last failed. Each region has its own in each thread."""


class SlowReply(NamedTuple):
    at: float
    seconds: float


class ServerLost(ConnectionError):
    pass


class ResettingSockets:
    """The module `socket`, except that closing a socket resets its connection.

    After an orderly close, the kernel keeps retransmitting a write that timed out, which could then undo a deletion.
    """

    def __getattr__(self, name: str) -> Any:
        return getattr(socket, name)

    def socket(self, *arguments: Any) -> Any:
        created = socket.socket(*arguments)
        created.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # on, for zero seconds
        return created


@lru_cache(maxsize=4096)
def servers_of(key: str, servers: tuple[str, ...]) -> tuple[str, ...]:
    remaining = RendezvousHash(list(servers))

    chosen = []
    for _ in servers[:COPIES]:
        chosen.append(remaining.get_node(key))
        remaining.remove_node(chosen[-1])
    return tuple(chosen)


def read_quorum(servers: tuple[str, ...]) -> int:
    return len(servers) // 2 + 1


def by_preference(servers: Iterable[str]) -> list[str]:
    """Put the healthy servers first, then a slow one, and those that have failed last."""
    return sorted(servers, key=lambda server: (has_failed(server), is_slow(server)))


def has_failed(server: str) -> bool:
    return time.monotonic() < _failed_at.get(server, -math.inf) + RETRY_AFTER


def is_slow(server: str) -> bool:
    reply = _slow.get(server)
    return reply is not None and time.monotonic() < reply.at + RETRY_SLOW_AFTER


def record_slow_reply(server: str, seconds: float) -> None:
    global _slow
    if not any(is_slow(other) and reply.seconds >= seconds for other, reply in _slow.items()):
        _log.info("cache server %s took %.2f seconds to reply", server, seconds)
        _slow = {server: SlowReply(time.monotonic(), seconds)}


def believed_since() -> float:
    """The volume changes when its pod starts, and when a pause begins or ends. Jobs do not have it."""
    try:
        is_paused = os.path.exists(f"{PAUSE_DIR}/paused")
        return math.inf if is_paused else os.path.getmtime(PAUSE_DIR)
    except FileNotFoundError:
        return math.inf


def is_current(entry: Any) -> bool:
    """A region's ID is a part of every key and says nothing by itself. It stays, so that all workers use one key."""
    is_region_id = isinstance(entry.payload, bytes)
    return is_region_id or entry.metadata["ct"] > believed_since()


class ReplicatedBackend(PyMemcacheBackend):
    def __init__(self, arguments: dict[str, Any]) -> None:
        super().__init__(arguments)
        self.enable_retry_client = False
        self.default_noreply = False
        self._timeout = float(arguments.get("socket_timeout") or 1)

    def _create_client(self) -> Any:
        """The stock backend ignores oslo.cache's timeout, and waits forever for a frozen server."""
        client = super()._create_client()
        for connection in client.clients.values():
            connection.connect_timeout = connection.timeout = self._timeout
            connection.socket_module = ResettingSockets()
        return client

    def get(self, key: str) -> Any:
        servers = servers_of(key, tuple(self.client.clients))

        copies = []
        for server in by_preference(servers):
            if has_failed(server):
                continue
            try:
                copy = self._call(server, lambda connection: connection.get(key))
            except ServerLost:
                continue

            copies.append(copy)
            if copy is None or copy.metadata != copies[0].metadata:  # which includes the time of the write
                return NO_VALUE
            if len(copies) == read_quorum(servers):
                return copy if is_current(copy) else NO_VALUE
        return NO_VALUE

    def set(self, key: str, value: Any) -> None:
        def store(connection: Any) -> None:
            try:
                connection.set(key, value, **self.set_arguments)
            except MemcacheUnexpectedCloseError:  # a kind of MemcacheServerError, after which `_call` reconnects
                raise
            except MemcacheServerError:  # such as a value that is too large
                connection.delete(key)

        self._write(key, store)

    def delete(self, key: str) -> None:
        self._write(key, lambda connection: connection.delete(key))

    def get_multi(self, keys: Iterable[str]) -> list[Any]:
        return [self.get(key) for key in keys]

    def set_multi(self, mapping: Mapping[str, Any]) -> None:
        for key, value in mapping.items():
            self.set(key, value)

    def delete_multi(self, keys: Iterable[str]) -> None:
        for key in keys:
            self.delete(key)

    def _write(self, key: str, command: Callable[[Any], object]) -> None:
        """Raise ServerLost if the servers that missed the write are enough for a read.

        A server that the write needs gets a second attempt, because a new connection finds one that has moved.
        """
        servers = servers_of(key, tuple(self.client.clients))

        missed = list(servers)
        for server in by_preference(servers) * 2:
            is_needed = len(missed) >= read_quorum(servers)
            is_avoided = has_failed(server) or is_slow(server)
            if server not in missed or (is_avoided and not is_needed):
                continue
            try:
                self._call(server, command)
            except ServerLost:
                continue
            missed.remove(server)

        if len(missed) >= read_quorum(servers):
            raise ServerLost(f"too many cache servers are lost: {', '.join(missed)}")

    def _call(self, server: str, command: Callable[[Any], object]) -> Any:
        connection = self.client.clients[server]
        if connection not in _current_connections[server]:  # it may lead to the server's former address
            connection.close()
            _current_connections[server].add(connection)

        started = time.monotonic()
        try:
            try:
                result = command(connection)
            except (ConnectionError, MemcacheUnexpectedCloseError):  # the server may have restarted since the last call
                result = command(connection)
        except Exception as error:  # a full server replies with an error, and another program with anything
            _log.warning("cache server %s failed: %r", server, error)
            _failed_at[server] = time.monotonic()
            _current_connections[server].clear()
            raise ServerLost(server) from error

        _failed_at.pop(server, None)
        seconds = time.monotonic() - started
        if seconds >= SLOW and len(self.client.clients) >= COPIES:  # with fewer, every read needs each server
            record_slow_reply(server, seconds)
        return result


register_backend("dogpile.cache.pymemcache", __name__, "ReplicatedBackend")
