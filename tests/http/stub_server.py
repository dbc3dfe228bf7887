"""A loopback HTTP server that sends scripted responses."""

import asyncio
import contextlib
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass, field

from moorage.core.addresses import parse_networks

LOOPBACK = parse_networks("127.0.0.0/8,::1/128")
Responder = Callable[[asyncio.StreamWriter], Awaitable[None]]


def head(status: str = "200 OK", *lines: str) -> bytes:
    return "\r\n".join((f"HTTP/1.1 {status}", *lines, "", "")).encode()


def complete(body: bytes = b"{}", *lines: str, status: str = "200 OK") -> Responder:

    async def respond(writer: asyncio.StreamWriter) -> None:
        writer.write(head(status, f"Content-Length: {len(body)}", *lines) + body)

    return respond


@dataclass
class Web:
    """A server that sends the same response to every request, and records the requests."""

    respond: Responder = field(default_factory=complete)
    requests: list[str] = field(default_factory=list)
    connections: int = 0
    port: int = 0

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connections += 1
        with contextlib.suppress(ConnectionError, asyncio.IncompleteReadError):
            self.requests.append((await reader.readuntil(b"\r\n\r\n")).decode())
            await self.respond(writer)
            await writer.drain()
        writer.close()


@contextlib.asynccontextmanager
async def web(
    respond: Responder | None = None, *, host: str = "127.0.0.1", tls: ssl.SSLContext | None = None
) -> AsyncIterator[Web]:
    running = Web(respond or complete())
    server = await asyncio.start_server(running.serve, host, 0, ssl=tls)
    running.port = server.sockets[0].getsockname()[1]
    try:
        yield running
    finally:
        server.close()
        await server.wait_closed()
