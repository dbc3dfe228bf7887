"""The listener and the API server's HTTP adapter, tested with raw bytes."""

import asyncio
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import suppress

import pytest
from aiohttp import web
from tests.apiserver.conftest import CONFIG_MAPS, Client
from tests.waiting import until

from moorage.apiserver.errors import StatusError
from moorage.apiserver.http import parse_request, receive_body, send_response
from moorage.apiserver.request import Response
from moorage.http.server import Listener


class Peer:
    """A raw HTTP connection that reads one response at a time."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader, self.writer = reader, writer

    def send(self, *pieces: bytes) -> None:
        self.writer.writelines(pieces)

    async def head(self) -> tuple[int, dict[str, str]]:
        async with asyncio.timeout(30):
            lines = (await self.reader.readuntil(b"\r\n\r\n")).decode().split("\r\n")
        pairs = [line.split(": ", 1) for line in lines[1:] if line]
        return int(lines[0].split()[1]), {name.lower(): value for name, value in pairs}

    async def response(self) -> tuple[int, dict[str, str], bytes]:
        status, headers = await self.head()
        return status, headers, await self.reader.readexactly(int(headers["content-length"]))

    async def chunk(self) -> bytes:
        async with asyncio.timeout(30):
            size = int(await self.reader.readline(), 16)
            piece = await self.reader.readexactly(size)
            await self.reader.readexactly(2)
            return piece

    async def read_to_end(self) -> bytes:
        """Read until the server closes the connection."""
        async with asyncio.timeout(30):
            return await self.reader.read()


class EchoServer:
    """A listener whose application tests can replace."""

    def __init__(self) -> None:
        self.requests: list[web.BaseRequest] = []
        self.app: Callable[[web.BaseRequest], Awaitable[Response]] = self.echo
        self.listener = Listener(self.serve, max_connections=3)
        self.peers: list[Peer] = []

    async def serve(self, request: web.BaseRequest) -> web.StreamResponse:
        self.requests.append(request)
        return await send_response(request, await self.app(request))

    async def echo(self, request: web.BaseRequest) -> Response:
        try:
            status, fault, body = 200, "", await receive_body(request)
        except StatusError as error:
            status, fault, body = error.code, {413: "large", 408: "late"}[error.code], b""
        url = request.rel_url
        return Response(status, f"{url.raw_path}|{url.raw_query_string}|{fault}|".encode() + body, "text/plain")

    async def open(self) -> None:
        self.port = await self.listener.open("127.0.0.1", 0)

    async def peer(self) -> Peer:
        self.peers.append(Peer(*await asyncio.open_connection("127.0.0.1", self.port, limit=2**22)))
        return self.peers[-1]


@pytest.fixture
async def server() -> AsyncIterator[EchoServer]:
    result = EchoServer()
    await result.open()
    yield result
    await result.listener.close(0)
    for peer in result.peers:
        peer.writer.close()


async def test_keep_alive_serves_several_requests(server: EchoServer) -> None:
    peer = await server.peer()
    for number in range(3):
        peer.send(b"GET /a%%20b?x=%d&y HTTP/1.1\r\nHost: h\r\n\r\n" % number)
        status, headers, body = await peer.response()
        assert (status, body) == (200, b"/a%%20b|x=%d&y||" % number)
        assert headers["content-type"] == "text/plain"
        assert "connection" not in headers


async def test_pipelined_requests_are_answered_in_order(server: EchoServer) -> None:
    first = asyncio.Event()

    async def slow(request: web.BaseRequest) -> Response:
        if request.path == "/1":
            await first.wait()
        return await server.echo(request)

    server.app = slow
    peer = await server.peer()
    peer.send(
        *(b"POST /%d HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\n%d" % (number, number) for number in (1, 2, 3))
    )
    await until(lambda: bool(server.requests))
    assert [request.path for request in server.requests] == ["/1"]
    first.set()
    assert [(await peer.response())[2] for _ in range(3)] == [b"/1|||1", b"/2|||2", b"/3|||3"]


async def test_chunked_and_fragmented_bodies_are_joined(server: EchoServer) -> None:
    peer = await server.peer()
    peer.send(b"POST /c HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n")
    assert (await peer.response())[2] == b"/c|||abcde"
    for byte in b"PUT /d HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\nxyz":
        peer.send(bytes([byte]))
        await asyncio.sleep(0)
    assert (await peer.response())[2] == b"/d|||xyz"


async def test_expect_continue_gets_100_unless_the_body_is_too_large(server: EchoServer) -> None:
    peer = await server.peer()
    peer.send(b"POST /e HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n")
    assert (await peer.head())[0] == 100
    peer.send(b"ok")
    assert (await peer.response())[2] == b"/e|||ok"
    peer.send(b"POST /e HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nContent-Length: 999999999\r\n\r\n")
    assert (await peer.response())[2] == b"/e||large|"


@pytest.mark.parametrize("declared", [True, False], ids=["content-length", "chunked"])
async def test_oversized_body_is_rejected_and_the_connection_stays_usable(
    server: EchoServer, declared: bool, monkeypatch
) -> None:
    monkeypatch.setattr("moorage.apiserver.http.BODY_LIMIT", 1000)
    peer = await server.peer()
    body = b"x" * 3000
    if declared:
        peer.send(b"POST /f HTTP/1.1\r\nHost: h\r\nContent-Length: 3000\r\n\r\n")
    else:
        peer.send(
            b"POST /f HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n", *[b"3e8\r\n%b\r\n" % body[:1000]] * 2
        )
    assert (await peer.response())[2] == b"/f||large|"
    peer.send(body if declared else b"3e8\r\n%b\r\n0\r\n\r\n" % body[:1000])
    peer.send(b"GET /g HTTP/1.1\r\nHost: h\r\n\r\n")
    assert (await peer.response())[2] == b"/g|||"


async def test_head_has_the_length_and_no_body(server: EchoServer) -> None:
    peer = await server.peer()
    peer.send(b"HEAD /h HTTP/1.1\r\nHost: h\r\n\r\n", b"GET /i HTTP/1.1\r\nHost: h\r\n\r\n")
    assert (await peer.head())[1]["content-length"] == str(len("/h|||"))
    assert (await peer.response())[2] == b"/i|||"


@pytest.mark.parametrize(
    "text", [b"GET /j HTTP/1.0\r\n\r\n", b"GET /j HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"]
)
async def test_http_1_0_and_connection_close_end_the_connection(server: EchoServer, text: bytes) -> None:
    peer = await server.peer()
    peer.send(text)
    _, headers, body = await peer.response()
    assert headers.get("connection") == ("close" if b"1.1" in text else None)
    assert body == b"/j|||"
    assert await peer.read_to_end() == b""


async def test_headers_are_read_as_kubernetes_reads_them(server: EchoServer) -> None:
    """Accept and Impersonate-Group accumulate. For other headers the last value wins."""

    async def app(request: web.BaseRequest) -> Response:
        return Response(200, b"", headers=[("Warning", "a\r\nx: y")])

    server.app = app
    peer = await server.peer()
    peer.send(
        b"GET / HTTP/1.1\r\nHost: h\r\nACCEPT: a\r\naccept: b\r\nX-One: 1\r\nx-one: 2\r\n",
        b"Impersonate-Group: g\r\nimpersonate-group: h\r\n\r\n",
    )
    _, headers, _ = await peer.response()
    (received,) = server.requests
    assert parse_request(received).headers == {"host": "h", "accept": "a,b", "x-one": "2", "impersonate-group": "g\nh"}
    assert headers["warning"] == "a  x: y"
    assert "x" not in headers


async def test_absolute_request_target_is_accepted(server: EchoServer) -> None:
    peer = await server.peer()
    peer.send(b"GET http://host/k?l=1 HTTP/1.1\r\nHost: host\r\n\r\n")
    assert (await peer.response())[2] == b"/k|l=1||"


@pytest.mark.parametrize(
    ("sent", "status"),
    [
        (b"nonsense\r\n\r\n", 400),
        (b"BREW / HTTP/1.1\r\nHost: h\r\n\r\n", 405),
        (b"GET / HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 400),
        (b"GET / HTTP/1.1\r\nHost: h\r\nContent-Length: x\r\n\r\n", 400),
        (b"GET / HTTP/1.1\r\nHost: h\r\nX: " + b"y" * 70_000, 400),
    ],
    ids=["no HTTP", "no such method", "two lengths", "no length", "endless header"],
)
async def test_malformed_request_closes_the_connection(server: EchoServer, sent: bytes, status: int) -> None:
    peer = await server.peer()
    peer.send(sent)
    assert (await peer.response())[0] == status
    assert await peer.read_to_end() == b""
    assert server.requests == []


async def test_unsupported_upgrade_is_served_and_then_closed(server: EchoServer) -> None:
    """The bytes that follow could belong to another protocol."""
    peer = await server.peer()
    peer.send(b"GET /m HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\nnoise")
    assert (await peer.response())[2] == b"/m|||"
    assert await peer.read_to_end() == b""


async def test_streams_are_chunked_except_for_http_1_0(server: EchoServer) -> None:
    async def pieces() -> AsyncIterator[bytes]:
        yield b"one"
        yield b""
        yield b"two"

    async def app(request: web.BaseRequest) -> Response:
        return Response(200, stream=pieces()) if request.path == "/s" else await server.echo(request)

    server.app = app
    peer = await server.peer()
    peer.send(b"GET /s HTTP/1.1\r\nHost: h\r\n\r\nGET /n HTTP/1.1\r\nHost: h\r\n\r\n")
    assert (await peer.head())[1]["transfer-encoding"] == "chunked"
    assert [await peer.chunk() for _ in range(3)] == [b"one", b"two", b""]
    assert (await peer.response())[2] == b"/n|||"
    peer.send(b"GET /s HTTP/1.0\r\n\r\n")
    assert "transfer-encoding" not in (await peer.head())[1]
    assert await peer.read_to_end() == b"onetwo"


async def test_stream_applies_backpressure_and_closes_on_disconnect(server: EchoServer) -> None:
    result, closed = 0, asyncio.Event()

    async def endless() -> AsyncIterator[bytes]:
        nonlocal result
        try:
            while True:
                result += 1
                yield b"x" * 100_000
                await asyncio.sleep(0)
        finally:
            closed.set()

    async def app(_: web.BaseRequest) -> Response:
        return Response(200, stream=endless())

    server.app = app
    peer = await server.peer()
    peer.send(b"GET / HTTP/1.1\r\nHost: h\r\n\r\n")
    await peer.head()
    before = -1
    while before != result:
        before = result
        for _ in range(100):
            await asyncio.sleep(0)
    peer.writer.transport.abort()
    async with asyncio.timeout(30):
        await closed.wait()


async def test_request_finishes_after_the_client_disconnects(server: EchoServer) -> None:
    go, done = asyncio.Event(), asyncio.Event()

    async def app(request: web.BaseRequest) -> Response:
        await go.wait()
        done.set()
        return Response(200)

    server.app = app
    peer = await server.peer()
    peer.send(b"POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n")
    await until(lambda: bool(server.requests))
    peer.writer.transport.abort()
    await until(lambda: not server.listener.connections)
    go.set()
    async with asyncio.timeout(30):
        await done.wait()


async def test_idle_and_slow_clients_time_out(server: EchoServer, monkeypatch) -> None:
    monkeypatch.setattr("moorage.http.server.BODY_TIMEOUT", 0.05)
    three = await server.peer()
    three.send(b"POST /o HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\nx")
    await until(lambda: bool(server.requests))
    server.listener.idle_timeout = 0.05
    peers = [three, await server.peer(), await server.peer()]
    peers[-1].send(b"GET / HT")
    assert (await three.response())[2] == b"/o||late|"
    assert [await peer.read_to_end() for peer in peers] == [b"", b"", b""]


async def test_connections_over_the_limit_get_503(server: EchoServer) -> None:
    peers = [await server.peer() for _ in range(4)]
    for peer in peers:
        peer.send(b"GET /p HTTP/1.1\r\nHost: h\r\n\r\n")
        await asyncio.sleep(0)
    found = sorted([(await peer.response())[0] for peer in peers])
    assert found == [200, 200, 200, 503]


async def test_handler_exception_returns_500_and_closes(server: EchoServer) -> None:
    async def app(_: web.BaseRequest) -> Response:
        raise RuntimeError("a bug")

    server.app = app
    peer = await server.peer()
    peer.send(b"GET / HTTP/1.1\r\nHost: h\r\n\r\n")
    assert (await peer.response())[::2] == (500, b"Internal Server Error")
    assert await peer.read_to_end() == b""


async def test_closing_lets_running_requests_finish(server: EchoServer) -> None:
    go = asyncio.Event()

    async def app(request: web.BaseRequest) -> Response:
        await go.wait()
        return await server.echo(request)

    server.app = app
    idle, busy = await server.peer(), await server.peer()
    busy.send(b"GET /q HTTP/1.1\r\nHost: h\r\n\r\n")
    await until(lambda: bool(server.requests))
    closing = asyncio.create_task(server.listener.close(30))
    assert await idle.read_to_end() == b""
    go.set()
    _, headers, body = await busy.response()
    assert headers["connection"] == "close"
    assert body == b"/q|||"
    assert await busy.read_to_end() == b""
    await closing


async def test_request_without_a_client_certificate_gets_401(client: Client) -> None:
    bare = ssl.create_default_context(cadata=client.authority)
    port = int(client.server.url.rpartition(":")[2])
    peer = Peer(*await asyncio.open_connection("127.0.0.1", port, ssl=bare))
    for _ in range(2):
        peer.send(b"GET %b HTTP/1.1\r\nHost: h\r\n\r\n" % CONFIG_MAPS.encode())
        assert (await peer.response())[0] == 401
    peer.writer.close()
    assert (await client.request("GET", CONFIG_MAPS)).status == 200


async def test_headers_are_limited_in_total(server: EchoServer) -> None:
    peer = await server.peer()
    peer.send(b"GET / HTTP/1.1\r\nHost: h\r\n", *[b"X: " + b"y" * 8000 + b"\r\n"] * 60)
    with suppress(ConnectionError):
        assert await peer.read_to_end() == b""
    assert server.requests == []


async def test_a_malformed_header_is_neither_logged_nor_echoed(server: EchoServer, caplog, capfd) -> None:
    caplog.set_level("DEBUG")
    peer = await server.peer()
    peer.send(b"GET / HTTP/1.1\r\nHost: h\r\nAuthorization: Bearer hunter2\x00\r\n\r\n")
    assert (await peer.response())[::2] == (400, b"Bad Request")
    assert "hunter2" not in caplog.text + "".join(capfd.readouterr())
