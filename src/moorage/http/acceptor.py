"""Accept TCP and TLS connections, and stop without leaking any.

`asyncio.Server` loses track of connections that it accepted just before closing, and of unfinished TLS handshakes.
"""

import asyncio
import socket
import ssl
from collections.abc import Callable
from contextlib import suppress
from typing import Final, NamedTuple

import structlog

from moorage.process.supervision import spawn

_BACKLOG: Final = 1024
_RETRY_DELAY: Final = 1.0
_FULL_DELAY: Final = 0.002
_log = structlog.get_logger(__name__)


class SocketLimit(NamedTuple):
    """How many more connections may be open, and a way to close an idle one, which says whether there was one."""

    available: Callable[[], int]
    close_one: Callable[[], bool]


class Acceptor:
    """Takes ownership of a bound socket and starts accepting at once."""

    def __init__(
        self,
        bound: socket.socket,
        protocol: Callable[[], asyncio.Protocol],
        tls: ssl.SSLContext | None,
        limit: SocketLimit | None = None,
    ) -> None:
        self._socket = bound
        self._protocol = protocol
        self._tls = tls
        self._limit = limit
        self._loop = asyncio.get_running_loop()
        self._handshakes: set[asyncio.Task[None]] = set()
        self._retry: asyncio.TimerHandle | None = None
        bound.setblocking(False)
        bound.listen(_BACKLOG)
        self._resume()

    def _resume(self) -> None:
        self._loop.add_reader(self._socket.fileno(), self._accept)

    def _accept(self) -> None:
        free = _BACKLOG if self._limit is None else self._limit.available() - len(self._handshakes)
        if self._limit is not None and free <= 0:
            self._free_a_socket(self._limit)
        for _ in range(min(free, _BACKLOG)):
            try:
                accepted = self._socket.accept()[0]
            except BlockingIOError, ConnectionAbortedError:
                return
            except OSError as error:  # typically out of file descriptors, so retrying at once would spin
                _log.warning("accept_failed", error=str(error))
                self._pause(_RETRY_DELAY)
                return
            task = spawn(self._handshake(accepted), "handshake")
            self._handshakes.add(task)
            task.add_done_callback(self._handshakes.discard)

    def _free_a_socket(self, limit: SocketLimit) -> None:
        """Close an idle connection or else cancel the oldest TLS handshake, and pause accepting.

        Meanwhile, new connections wait in the kernel's queue, where they need no file descriptor.
        """
        if not limit.close_one() and self._tls is not None and self._handshakes:
            next(iter(self._handshakes)).cancel()
        self._pause(_FULL_DELAY)

    def _pause(self, seconds: float) -> None:
        self._loop.remove_reader(self._socket.fileno())
        self._retry = self._loop.call_later(seconds, self._resume)

    async def _handshake(self, accepted: socket.socket) -> None:
        with suppress(OSError):  # the client disconnected or failed the handshake
            await self._loop.connect_accepted_socket(self._protocol, accepted, ssl=self._tls)

    async def close(self) -> None:
        """Stop accepting and abort unfinished handshakes. Established connections stay open."""
        if self._retry is not None:
            self._retry.cancel()
        self._loop.remove_reader(self._socket.fileno())
        self._socket.close()
        await asyncio.sleep(0)  # a task that is cancelled before it starts would never close its socket
        for task in self._handshakes:
            task.cancel()
        await asyncio.gather(*self._handshakes, return_exceptions=True)
