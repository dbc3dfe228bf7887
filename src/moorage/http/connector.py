"""An aiohttp connector that releases its sockets immediately, and limits how late their data can arrive.

aiohttp closes a discarded TLS connection gracefully and then forgets it. If the peer hangs, the socket outlives the
session by 30 seconds. There is no public option for this, so this module uses two protected attributes.
"""

import asyncio
import socket
from contextlib import suppress
from functools import partial
from typing import Any, Final, cast
from weakref import WeakSet

import aiohttp
from aiohttp.client_proto import ResponseHandler
from aiohttp.connector import Connection

DELIVERY_TIMEOUT: Final = 30.0
"""Seconds after which Linux stops resending a request. Its default is 15 minutes, even if the process is frozen."""


class _Protocol(ResponseHandler):
    def __init__(self, registry: WeakSet[ResponseHandler]) -> None:
        super().__init__(asyncio.get_running_loop())
        self.used = False
        registry.add(self)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)

        connected = transport.get_extra_info("socket")
        if connected is not None and hasattr(socket, "TCP_USER_TIMEOUT"):
            with suppress(OSError):  # the peer may have closed the connection already
                connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, int(DELIVERY_TIMEOUT * 1000))

    def close(self) -> None:
        self.abort()


class Connector(aiohttp.TCPConnector):
    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self._protocols: WeakSet[ResponseHandler] = WeakSet()
        self._factory = cast("partial[ResponseHandler]", partial(_Protocol, self._protocols))

    def close_idle(self) -> None:
        for idle in self._conns.values():
            for protocol, _ in idle:
                protocol.abort()

    async def close(self, *, abort_ssl: bool = True) -> None:
        for protocol in self._protocols:  # includes those whose request was cancelled as the handshake completed
            protocol.abort()
        await super().close(abort_ssl=abort_ssl)
        await asyncio.sleep(0)  # an aborted transport closes its socket in the next loop iteration


def mark_used(connection: Connection) -> bool:
    """Record that a connection carries a request, and return whether it carried one before."""
    protocol = cast(_Protocol, connection.protocol)
    before = protocol.used
    protocol.used = True
    return before
