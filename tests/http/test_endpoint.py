"""Connections to one server: kept, counted, dropped, and never mixed up."""

from __future__ import annotations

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

Talk = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


@dataclass
class Stand:
    """A pool in front of a server that says what the test says."""

    endpoint: Endpoint
    connections: int = 0
    asked: list[bytes] = field(default_factory=list)

    async def get(self, seconds: float = 30):
        async with self.endpoint.request("GET", "/", timeout=exact_timeout(seconds, seconds)) as response:
            return await read_response(response)

    def connected(self) -> bool:
        return any(protocol.is_connected() for protocol in self.endpoint._connector._protocols)


@asynccontextmanager
async def standing(talk: Talk) -> AsyncIterator[Stand]:
    """`talk` is called for each request with its connection."""

    async def connected(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        stand.connections += 1
        try:
            while True:
                stand.asked.append(await reader.readuntil(b"\r\n\r\n"))
                await talk(reader, writer)
        except (asyncio.IncompleteReadError, OSError):
            pass
        finally:
            writer.close()

    server = await asyncio.start_server(connected, "127.0.0.1", 0)
    stand = Stand(Endpoint(f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}", keepalive=60))
    try:
        yield stand
    finally:
        await stand.endpoint.aclose()
        server.close()


def saying(*pieces: bytes, end: bool = False) -> Talk:
    """Writes these pieces, a turn of the loop apart; `end` closes the connection then."""

    async def talk(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        for piece in pieces:
            writer.write(piece)
            await writer.drain()
            await asyncio.sleep(0)
        if end:
            writer.close()
            raise ConnectionResetError

    return talk


OK = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"


async def test_requests_one_after_the_other_share_a_connection() -> None:
    """The pool opens one connection for twenty requests, and one for each of those that run at once."""
    async with standing(saying(OK)) as stand:
        for _ in range(20):
            assert (await stand.get()).body == b"ok"
        assert stand.connections == 1
        await asyncio.gather(*(stand.get() for _ in range(5)))
        assert stand.connections == 5


@pytest.mark.parametrize(
    "pieces",
    [
        (b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nab", b"c\r\n1\r\nd\r\n0\r\n\r\n"),
        (b"HTTP/1.1 100 Continue\r\n\r\n", b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n", b"ab", b"cd"),
        (b"HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 24\r\n\r\n" + gzip.compress(b"abcd", mtime=0),),
    ],
    ids=["chunked", "after a 100", "gzip"],
)
async def test_bodies_are_whole_however_they_come(pieces: tuple[bytes, ...]) -> None:
    """Chunks, interim answers and gzip are read, and the connection is good for another request."""
    async with standing(saying(*pieces)) as stand:
        for _ in range(2):
            assert (await stand.get()).body == b"abcd"
        assert stand.connections == 1


async def test_a_body_without_a_length_ends_with_its_connection() -> None:
    """As servers of HTTP/1.0 answer."""
    async with standing(saying(b"HTTP/1.0 200 OK\r\n\r\nab", b"cd", end=True)) as stand:
        assert (await stand.get()).body == b"abcd"


@pytest.mark.parametrize(
    "said",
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
async def test_half_an_answer_is_none(said: bytes) -> None:
    """What is not whole, or is nonsense, is an error that says so; its connection is not used again."""
    async with standing(saying(said, end=True)) as stand:
        with pytest.raises(ReadError):
            await stand.get()
        with pytest.raises(ReadError):
            await stand.get()
        assert stand.connections == 2


async def test_a_connection_that_the_server_ended_is_not_used_again() -> None:
    """`Connection: close`, and one that was closed while nobody used it."""
    closing = b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok"
    async with standing(saying(closing, end=True)) as stand:
        for _ in range(3):
            assert (await stand.get()).body == b"ok"
    async with standing(saying(OK, end=True)) as stand:
        for _ in range(3):
            assert (await stand.get()).body == b"ok"
            async with asyncio.timeout(10):
                while stand.connected():  # noqa: ASYNC110  its connection_lost is what is waited for
                    await asyncio.sleep(0)
        assert stand.connections == 3


async def test_a_cancelled_request_takes_its_connection_along() -> None:
    """Its late answer reaches nobody; the next request has a connection of its own."""
    asked, release = asyncio.Event(), asyncio.Event()

    async def late(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if not asked.is_set():
            asked.set()
            await release.wait()
            writer.write(OK.replace(b"ok", b"!!"))
        else:
            writer.write(OK)

    async with standing(late) as stand:
        first = asyncio.create_task(stand.get())
        await asked.wait()
        first.cancel()
        with pytest.raises(asyncio.CancelledError):
            await first
        release.set()
        assert (await stand.get()).body == b"ok"
        assert stand.connections == 2


async def test_a_request_that_times_out_discards_its_connection() -> None:
    async with standing(saying()) as stand:
        with pytest.raises(TimeoutError):
            await stand.get(0.05)
        assert not stand.connected()


async def test_a_stream_ends_times_out_or_breaks() -> None:
    head = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"

    async def read(talk: Talk, idle: float) -> bytes:
        timeout = aiohttp.ClientTimeout(sock_read=idle)
        async with standing(talk) as stand, stand.endpoint.request("GET", "/", timeout=timeout) as response:
            return await response.content.read()

    assert len(await read(saying(head, b"100000\r\n" + b"x" * 0x100000 + b"\r\n", b"0\r\n\r\n"), 30)) == 0x100000
    with pytest.raises(TimeoutError):
        await read(saying(head, b"1\r\nx\r\n"), 0.05)
    with pytest.raises(ReadError):
        await read(saying(head, b"1\r\nx\r\n", end=True), 30)


async def test_a_refused_connection_is_distinguished_from_a_broken_one() -> None:
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        async with aclosing(Endpoint(f"http://127.0.0.1:{bound.getsockname()[1]}", keepalive=60)) as endpoint:
            with pytest.raises(ConnectError, match="cannot connect"):
                await Stand(endpoint).get()


async def test_a_header_never_begins_another_line() -> None:
    """A user name of a kubeconfig with a line end in it is refused before anything is sent."""
    with pytest.raises(InputError, match="Impersonate-User"):
        Transport(Connection("http://x", headers=(("Impersonate-User", "a\r\nAuthorization: b"),)))
