"""The API client's requests, retries, limits and leadership fence."""

import asyncio
import contextlib
import gzip
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Any

import pytest
from aiohttp.abc import AbstractResolver, ResolveResult

from moorage.http import client as calls
from moorage.http.client import Call, Calls, Server
from moorage.http.errors import ConnectError, ReadError, ResponseTooLarge, StaleConnection
from moorage.http.resolver import ServiceResolver

OK = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"


class CountingResolver(AbstractResolver):
    """Returns fixed addresses, and counts lookups."""

    def __init__(self, *addresses: str) -> None:
        self.addresses, self.asked = addresses, 0

    async def resolve(self, host: str, port: int = 0, family: Any = socket.AF_INET) -> list[ResolveResult]:
        self.asked += 1
        if not self.addresses:
            raise OSError(None, f"nobody knows {host}")
        fields = {"hostname": host, "port": port, "family": socket.AF_INET, "proto": 0, "flags": 0}
        return [ResolveResult(host=address, **fields) for address in self.addresses]  # type: ignore[typeddict-item]

    async def close(self) -> None:
        return


@dataclass
class ScriptedServer:
    """Records requests and sends `responses` in order, repeating the last. None closes the connection instead."""

    responses: list[bytes | None]
    port: int = 0
    connections: int = 0
    requests: list[bytes] = field(default_factory=list)

    async def connected(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connections += 1
        try:
            while True:
                head = await reader.readuntil(b"\r\n\r\n")
                length = next(
                    (int(line[16:]) for line in head.split(b"\r\n") if line.startswith(b"Content-Length: ")), 0
                )
                self.requests.append(head + await reader.readexactly(length))
                response = self.responses.pop(0) if len(self.responses) > 1 else self.responses[0]
                if response is None:
                    return
                writer.write(response)
        except asyncio.IncompleteReadError, OSError:
            pass
        finally:
            writer.close()


@asynccontextmanager
async def scripted_server(*responses: bytes | None) -> AsyncIterator[ScriptedServer]:
    remote = ScriptedServer(list(responses))
    server = await asyncio.start_server(remote.connected, "127.0.0.1", 0)
    remote.port = server.sockets[0].getsockname()[1]
    try:
        yield remote
    finally:
        server.close()


@pytest.fixture
async def connect() -> AsyncIterator[Callable[..., Server]]:
    """Return a function that creates a client for a port. All clients are closed afterwards."""
    every: list[Calls] = []

    def create(port: int, host: str = "127.0.0.1", **more: Any) -> Server:
        every.append(Calls(**more))
        return every[-1].server(f"http://{host}:{port}/v3/")

    yield create
    for item in every:
        await item.close()


async def test_request_has_path_headers_and_length(connect: Callable[..., Server]) -> None:
    async with scripted_server(OK) as remote:
        server = connect(remote.port)
        assert (await server.send(Call("GET", "/domains?name=a%20b", (("X-Auth-Token", "t"),)), 10)).body == b"ok"
        await server.send(Call("POST", "/x", body=b'{"a":1}'), 10)
        await server.send(Call("PUT", "/y"), 10)
    first, second, third = remote.requests
    assert first.startswith(
        b"GET /v3/domains?name=a%20b HTTP/1.1\r\nHost: 127.0.0.1:" + str(remote.port).encode() + b"\r\n"
    )
    assert b"\r\nX-Auth-Token: t\r\n" in first
    assert b"Content-Length" not in first
    assert second.endswith(b'Content-Type: application/json\r\nContent-Length: 7\r\n\r\n{"a":1}')
    assert third.endswith(b"Content-Length: 0\r\n\r\n")
    assert remote.connections == 1


async def test_service_name_resolves_and_writes_are_fenced(connect: Callable[..., Server]) -> None:
    """Reads and logins are exempt from the fence."""
    asked: list[int] = []

    def lookup(namespace: str, service: str) -> str | None:
        return "127.0.0.1" if (namespace, service) == ("default", "keystone") else None

    async with scripted_server(OK) as remote:
        resolver = ServiceResolver(lookup, CountingResolver())
        server = connect(remote.port, "keystone.default.svc", resolver=resolver, fence=lambda: asked.append(1))
        for call in (Call("GET", "/"), Call("POST", "/", read_only=True), Call("POST", "/"), Call("DELETE", "/")):
            assert (await server.send(call, 10)).status == 200
    assert asked == [1, 1]
    elsewhere = connect(remote.port, "other.default.svc", resolver=resolver)
    with pytest.raises(ConnectError) as raised:
        await elsewhere.send(Call("GET", "/"), 10)
    assert raised.value.reason == "Service other does not exist in namespace default"


async def test_at_most_eight_requests_run_at_once(connect: Callable[..., Server]) -> None:
    """Waiting for a slot does not count towards the timeout."""
    active, peak, count, eight = 0, 0, 40, asyncio.Barrier(8)

    async def connected(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal active, peak
        with contextlib.suppress(asyncio.IncompleteReadError):
            while True:
                await reader.readuntil(b"\r\n\r\n")
                active += 1
                peak = max(peak, active)
                await eight.wait()  # nobody is answered before eight are here
                active -= 1
                writer.write(OK)
        writer.close()

    listener = await asyncio.start_server(connected, "127.0.0.1", 0)
    server = connect(listener.sockets[0].getsockname()[1])
    responses = await asyncio.gather(*(server.send(Call("GET", f"/{n}"), 10) for n in range(count)))
    listener.close()
    assert [response.status for response in responses] == [200] * count
    assert peak == 8


@pytest.mark.parametrize("method", ["GET", "PUT", "DELETE"])
async def test_idempotent_request_is_retried_on_a_stale_connection(connect: Callable[..., Server], method: str) -> None:
    async with scripted_server(OK, None, OK) as remote:
        server = connect(remote.port)
        await server.send(Call("GET", "/"), 10)
        assert (await server.send(Call(method, "/"), 10)).body == b"ok"
    assert (remote.connections, len(remote.requests)) == (2, 3)


async def test_post_and_fresh_connection_failures_are_not_retried(connect: Callable[..., Server]) -> None:
    async with scripted_server(OK, None) as remote:
        server = connect(remote.port)
        await server.send(Call("GET", "/"), 10)
        with pytest.raises(StaleConnection):
            await server.send(Call("POST", "/"), 10)
        with pytest.raises(ReadError) as fresh:
            await server.send(Call("GET", "/"), 10)
    assert not isinstance(fresh.value, StaleConnection)
    assert len(remote.requests) == 3


@pytest.mark.parametrize(
    "response",
    [
        b"HTTP/1.1 201 Created\r\nContent-Length: 300\r\n\r\n" + b"x" * 200,
        b"HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\nc8\r\n" + b"x" * 200 + b"\r\n",
        b"HTTP/1.1 201 Created\r\nContent-Encoding: gzip\r\nContent-Length: %d\r\n\r\n%b"
        % (len(gzip.compress(b"x" * 9999)) + 1, gzip.compress(b"x" * 9999)),
    ],
    ids=["with a length", "in chunks", "unpacked"],
)
async def test_oversized_response_discards_the_connection(
    connect: Callable[..., Server], monkeypatch: pytest.MonkeyPatch, response: bytes
) -> None:
    monkeypatch.setattr(calls, "RESPONSE_LIMIT", 100)
    async with scripted_server(response, OK) as remote:
        server = connect(remote.port)
        with pytest.raises(ResponseTooLarge, match="larger than 100 bytes") as raised:
            await server.send(Call("GET", "/"), 10)
        assert raised.value.status == 201
        assert (await server.send(Call("GET", "/"), 10)).body == b"ok"
    assert remote.connections == 2


async def test_addresses_are_tried_in_order_and_cached(connect: Callable[..., Server]) -> None:
    async with scripted_server(OK.replace(b"OK\r\n", b"OK\r\nConnection: close\r\n")) as remote:
        resolver = CountingResolver("127.0.0.2", "127.0.0.1")
        server = connect(remote.port, "keystone.example", resolver=resolver)
        for _ in range(3):
            assert (await server.send(Call("GET", "/"), 10)).status == 200
    assert (remote.connections, resolver.asked) == (3, 1)


@pytest.mark.parametrize(
    "call",
    [Call("GET", "/a b"), Call("GET", "/\r\nX: y"), Call("GET", "/ä"), Call("GET", "/", (("X-A", "b\r\nX-C: d"),))],
)
async def test_invalid_path_or_header_is_refused_before_sending(connect: Callable[..., Server], call: Call) -> None:
    async with scripted_server(OK) as remote:
        with pytest.raises(ValueError, match=r"header|percent"):
            await connect(remote.port).send(call, 10)
    assert remote.connections == 0


async def test_the_fence_stops_a_retry(connect) -> None:
    def fence() -> None:
        if len(remote.requests) > 1:
            raise RuntimeError("not the leader")

    async with scripted_server(OK, None, OK) as remote:
        server = connect(remote.port, fence=fence)
        await server.send(Call("GET", "/"), 10)
        with pytest.raises(RuntimeError, match="not the leader"):
            await server.send(Call("PUT", "/"), 10)
        await server.send(Call("GET", "/"), 10)
    assert [request.split()[0] for request in remote.requests] == [b"GET", b"PUT", b"GET"]


async def test_the_fence_stops_a_write_if_leadership_is_lost_while_connecting(connect) -> None:
    resolver = CountingResolver("127.0.0.1")

    def fence() -> None:
        if resolver.asked:
            raise RuntimeError("not the leader")

    async with scripted_server(OK) as remote:
        server = connect(remote.port, "keystone.example", resolver=resolver, fence=fence)
        with pytest.raises(RuntimeError, match="not the leader"):
            await server.send(Call("POST", "/", body=b"{}"), 10)
        await server.send(Call("GET", "/"), 10)
    assert len(remote.requests) == 1


async def test_redirects_cookies_and_proxies_are_ignored(connect, monkeypatch) -> None:
    redirect = b"HTTP/1.1 307 X\r\nLocation: /b\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\nContent-Length: 0\r\n\r\n"
    async with scripted_server(redirect) as remote, scripted_server(OK) as proxy:
        monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{proxy.port}")
        server = connect(remote.port, "keystone.example", resolver=CountingResolver("127.0.0.1"))
        for _ in range(2):
            response = await server.send(Call("GET", "/%2E%2E/a%2Fb"), 10)
            assert (response.status, response.headers["set-cookie"]) == (307, "a=1\nb=2")
    first, second = remote.requests
    assert first == second
    assert first.startswith(b"GET /v3/%2E%2E/a%2Fb ")
    assert proxy.connections == 0


async def test_errors_quote_neither_the_url_nor_the_response(connect) -> None:
    async with scripted_server(b"hunter2\r\n\r\n") as remote:
        with pytest.raises(ReadError) as raised:
            await connect(remote.port).send(Call("GET", "/hunter2"), 10)
    assert "hunter2" not in str(raised.value)


async def test_a_large_body_is_sent_whole(connect) -> None:
    body = b"x" * 2**21
    async with scripted_server(OK) as remote:
        await connect(remote.port).send(Call("POST", "/", body=body), 30)
    assert remote.requests[0].endswith(body)
