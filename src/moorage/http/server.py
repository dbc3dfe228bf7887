"""A listening socket: connections to an application, and an end that lets running requests finish.

Enters: what its connections share, and a TLS context or none. Leaves: a port, and connections (connection.py) that are looked after.
"""

from __future__ import annotations

import asyncio
import socket
import ssl
from collections.abc import Callable
from typing import Any

from moorage.serving.connection import Connection, Shared

_BACKLOG = 1024
_CHECK_EVERY = 5.0


async def create_server(protocol: Callable[[], asyncio.Protocol], **how: Any) -> asyncio.Server:
    """As the loop's, which forgets a socket that listens already when it is cancelled in its last turn."""
    server: asyncio.Server = await asyncio.get_running_loop().create_server(protocol, start_serving=False, **how)
    try:
        await server.start_serving()
    except BaseException:
        server.close()
        raise
    return server


class Listener:
    """A listening socket and its connections."""

    def __init__(self, shared: Shared, context: ssl.SSLContext | None = None) -> None:
        self._shared, self._context = shared, context
        self._server: asyncio.Server | None = None
        self._timer: asyncio.TimerHandle | None = None

    async def open(self, host: str, port: int) -> int:
        """Listen on an address; the port that was got."""
        return self._began(
            await create_server(self._connection, host=host, port=port, ssl=self._context, backlog=_BACKLOG)
        )

    async def listen(self, bound: socket.socket) -> int:
        """Listen on a socket that has its address; its port."""
        return self._began(await create_server(self._connection, sock=bound, ssl=self._context, backlog=_BACKLOG))

    def _connection(self) -> Connection:
        return Connection(self._shared)

    def _began(self, server: asyncio.Server) -> int:
        self._server, self._shared.closed = server, False
        self._timer = asyncio.get_running_loop().call_later(_CHECK_EVERY, self._check)
        found: int = server.sockets[0].getsockname()[1]
        return found

    def _check(self) -> None:
        loop = asyncio.get_running_loop()
        for connection in list(self._shared.connections):
            connection.check(loop.time())
        self._timer = loop.call_later(_CHECK_EVERY, self._check)

    async def close(self, grace: float) -> None:
        """Stop listening, let running requests end for `grace` seconds, then cut."""
        self._shared.closed = True
        if self._server is not None:
            self._server.close()
        if self._timer is not None:
            self._timer.cancel()
        for connection in list(self._shared.connections):
            connection.finish()
        tasks = self._shared.tasks
        if tasks:  # not asyncio.timeout: in a task that is being cancelled, that of Python 3.11.2 raises CancelledError
            await asyncio.wait(list(tasks), timeout=grace)
        for task in list(tasks):
            task.cancel()
        for connection in list(self._shared.connections):
            connection.transport.abort()
        self._server = None
