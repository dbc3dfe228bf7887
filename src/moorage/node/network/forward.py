"""A TCP proxy that supports half-close. Backend changes affect only new connections."""

import asyncio
from collections.abc import Callable, Sequence
from typing import cast

from moorage.http.server import create_server
from moorage.process.supervision import spawn

Backend = tuple[str, int]
Choose = Callable[[str], Sequence[Backend]]
"""Returns the backends for a client address, in the order to try them."""

_CONNECT_TIMEOUT = 5.0


class Forwarder:
    def __init__(self, choose: Choose) -> None:
        self._choose = choose
        self._server: asyncio.Server | None = None
        self._links: set[_Client] = set()

    @property
    def listening(self) -> bool:
        return self._server is not None

    async def listen(self, host: str, port: int) -> None:
        """Start accepting connections. Raises OSError."""
        self._server = await create_server(
            lambda: _Client(self._choose, self._links), host=host, port=port, backlog=512
        )

    async def stop_listening(self) -> None:
        """Stop accepting connections, and leave established ones open."""
        if self._server is not None:
            server, self._server = self._server, None
            server.close()

    async def close(self) -> None:
        """Stop accepting connections, and abort established ones."""
        await self.stop_listening()
        for link in list(self._links):
            link.abort()


class _Side(asyncio.Protocol):
    def __init__(self) -> None:
        self.transport: asyncio.Transport | None = None
        self.other: _Side | None = None
        self.ended = False
        """Whether this side has sent EOF."""
        self._early: list[bytes] = []

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        """Buffer data that arrives before the sides are joined, such as a database server's greeting."""
        if self.other is not None and self.other.transport is not None:
            self.other.transport.write(data)
        elif self.transport is not None:
            self._early.append(data)
            self.transport.pause_reading()

    def join(self, other: _Side) -> None:
        """Connect two sides, and pass on the data and then the EOFs that arrived early."""
        self.other, other.other = other, self
        for side in (self, other):
            if side.transport is not None and not side.ended:
                side.transport.resume_reading()
            early, side._early = side._early, []
            for data in early:
                side.data_received(data)
        for side in (self, other):
            if side.transport is not None and side.ended and not side.eof_received():
                side.transport.close()

    def eof_received(self) -> bool:
        """Propagate the half-close, and close the transport once both sides have sent EOF."""
        self.ended = True
        other = self.other
        if other is not None and other.transport is not None and other.transport.can_write_eof():
            other.transport.write_eof()
        return other is None or not other.ended

    def connection_lost(self, exc: Exception | None) -> None:
        other, self.other = self.other, None
        if other is not None and other.transport is not None:
            other.transport.abort() if exc else other.transport.close()

    def abort(self) -> None:
        if self.transport is not None:
            self.transport.abort()

    def pause_writing(self) -> None:
        if self.other is not None and self.other.transport is not None:
            self.other.transport.pause_reading()

    def resume_writing(self) -> None:
        other = self.other
        if other is not None and other.transport is not None and not other.transport.is_closing():
            other.transport.resume_reading()


class _Client(_Side):
    """The accepted side, which connects to a backend."""

    def __init__(self, choose: Choose, links: set[_Client]) -> None:
        super().__init__()
        self._choose, self._links = choose, links
        self._task: asyncio.Task[None] | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        assert self.transport is not None
        self.transport.pause_reading()
        self._links.add(self)
        self._task = spawn(self._connect(self.transport), "service-connection")

    def connection_lost(self, exc: Exception | None) -> None:
        self._links.discard(self)
        if self._task is not None:
            self._task.cancel()
        super().connection_lost(exc)

    async def _connect(self, mine: asyncio.Transport) -> None:
        peer = mine.get_extra_info("peername") or ("",)
        try:
            backend = await self._first(self._choose(str(peer[0])))
        except Exception:
            mine.abort()
            raise
        if backend is None or mine.is_closing():
            mine.abort()
            if backend is not None:
                backend.abort()
            return
        self.join(backend)

    async def _first(self, backends: Sequence[Backend]) -> _Side | None:
        loop = asyncio.get_running_loop()
        for host, port in backends:
            side = _Side()
            try:
                async with asyncio.timeout(_CONNECT_TIMEOUT):
                    await loop.create_connection(lambda side=side: side, host, port)  # type: ignore[misc]
            except OSError, TimeoutError:
                continue
            if side.transport is not None and not side.transport.is_closing():
                return side
        return None
