"""Connection pooling and response parsing for one server."""

import asyncio
import gzip
import socket
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import aclosing, asynccontextmanager
from dataclasses import dataclass, field

import aiohttp
import pytest

from moorage.core.errors import InputError
from moorage.http.endpoint import Endpoint, exact_timeout, read_response
from moorage.http.errors import ConnectError, ReadError
from moorage.kube.config import Connection
from moorage.kube.transport import Transport

Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


@dataclass
class Pool:
    """A connection pool and the counters of its scripted server."""

    endpoint: Endpoint
    connections: int = 0
    asked: list[bytes] = field(default_factory=list)

    async def get(self, seconds: float = 30):
        async with self.endpoint.request("GET", "/", timeout=exact_timeout(seconds, seconds)) as response:
            return await read_response(response)

    def connected(self) -> bool:
        return any(protocol.is_connected() for protocol in self.endpoint._connector._protocols)


@asynccontextmanager
async def serving(handler: Handler) -> AsyncIterator[Pool]:
    """Call `handler` for each request."""

    async def connected(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        pool.connections += 1
        try:
            while True:
                pool.asked.append(await reader.readuntil(b"\r\n\r\n"))
                await handler(reader, writer)
        except asyncio.IncompleteReadError, OSError:
            pass
        finally:
            writer.close()

    server = await asyncio.start_server(connected, "127.0.0.1", 0)
    pool = Pool(Endpoint(f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}", keepalive=60))
    try:
        yield pool
    finally:
        await pool.endpoint.aclose()
        server.close()


def sending(*pieces: bytes, end: bool = False) -> Handler:
    """Write the pieces in separate loop iterations. With `end`, close the connection afterwards."""

    async def handler(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        for piece in pieces:
            writer.write(piece)
            await writer.drain()
            await asyncio.sleep(0)
        if end:
            writer.close()
            raise ConnectionResetError

    return handler


OK = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"


async def test_sequential_requests_share_a_connection() -> None:
    async with serving(sending(OK)) as pool:
        for _ in range(20):
            assert (await pool.get()).body == b"ok"
        assert pool.connections == 1
        await asyncio.gather(*(pool.get() for _ in range(5)))
        assert pool.connections == 5


@pytest.mark.parametrize(
    "pieces",
    [
        (b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nab", b"c\r\n1\r\nd\r\n0\r\n\r\n"),
        (b"HTTP/1.1 100 Continue\r\n\r\n", b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n", b"ab", b"cd"),
        (b"HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 24\r\n\r\n" + gzip.compress(b"abcd", mtime=0),),
    ],
    ids=["chunked", "after a 100", "gzip"],
)
async def test_chunked_interim_and_gzip_responses_are_read(pieces: tuple[bytes, ...]) -> None:
    async with serving(sending(*pieces)) as pool:
        for _ in range(2):
            assert (await pool.get()).body == b"abcd"
        assert pool.connections == 1


async def test_body_without_length_ends_with_the_connection() -> None:
    async with serving(sending(b"HTTP/1.0 200 OK\r\n\r\nab", b"cd", end=True)) as pool:
        assert (await pool.get()).body == b"abcd"


@pytest.mark.parametrize(
    "response",
    [
        b"",
        b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n9\r\nha",
        b"SSH-2.0\r\n",
        b"HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 4\r\n\r\nabcd",
        b"HTTP/1.1 200 OK\r\nX: " + b"x" * 300_000 + b"\r\n\r\n",
    ],
    ids=["nothing", "half", "half a chunk", "no HTTP", "no gzip", "an endless head"],
)
async def test_incomplete_response_discards_the_connection(response: bytes) -> None:
    async with serving(sending(response, end=True)) as pool:
        with pytest.raises(ReadError):
            await pool.get()
        with pytest.raises(ReadError):
            await pool.get()
        assert pool.connections == 2


async def test_closed_connection_is_not_reused() -> None:
    closing = b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok"
    async with serving(sending(closing, end=True)) as pool:
        for _ in range(3):
            assert (await pool.get()).body == b"ok"
    async with serving(sending(OK, end=True)) as pool:
        for _ in range(3):
            assert (await pool.get()).body == b"ok"
            async with asyncio.timeout(10):
                while pool.connected():  # noqa: ASYNC110  its connection_lost is what is waited for
                    await asyncio.sleep(0)
        assert pool.connections == 3


async def test_cancelled_request_discards_its_connection() -> None:
    """Otherwise the next request would read its late response."""
    asked, release = asyncio.Event(), asyncio.Event()

    async def late(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if not asked.is_set():
            asked.set()
            await release.wait()
            writer.write(OK.replace(b"ok", b"!!"))
        else:
            writer.write(OK)

    async with serving(late) as pool:
        first = asyncio.create_task(pool.get())
        await asked.wait()
        first.cancel()
        with pytest.raises(asyncio.CancelledError):
            await first
        release.set()
        assert (await pool.get()).body == b"ok"
        assert pool.connections == 2


async def test_timed_out_request_discards_its_connection() -> None:
    async with serving(sending()) as pool:
        with pytest.raises(TimeoutError):
            await pool.get(0.05)
        assert not pool.connected()


async def test_a_stream_ends_times_out_or_breaks() -> None:
    head = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"

    async def read(handler: Handler, idle: float) -> bytes:
        timeout = aiohttp.ClientTimeout(sock_read=idle)
        async with serving(handler) as pool, pool.endpoint.request("GET", "/", timeout=timeout) as response:
            return await response.content.read()

    assert len(await read(sending(head, b"100000\r\n" + b"x" * 0x100000 + b"\r\n", b"0\r\n\r\n"), 30)) == 0x100000
    with pytest.raises(TimeoutError):
        await read(sending(head, b"1\r\nx\r\n"), 0.05)
    with pytest.raises(ReadError):
        await read(sending(head, b"1\r\nx\r\n", end=True), 30)


async def test_a_refused_connection_is_distinguished_from_a_broken_one() -> None:
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        async with aclosing(Endpoint(f"http://127.0.0.1:{bound.getsockname()[1]}", keepalive=60)) as endpoint:
            with pytest.raises(ConnectError, match="cannot connect"):
                await Pool(endpoint).get()


async def test_header_with_a_line_break_is_refused() -> None:
    with pytest.raises(InputError, match="Impersonate-User"):
        Transport(Connection("http://x", headers=(("Impersonate-User", "a\r\nAuthorization: b"),)))
