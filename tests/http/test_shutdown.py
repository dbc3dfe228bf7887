"""A listener can be stopped at any moment without leaking sockets."""

import asyncio
import gc
import os
import socket
import ssl
from datetime import UTC, datetime

import pytest
import uvloop
from aiohttp import web
from tests.real.ports import free_address

from moorage.http.certificates import create_authority, issue
from moorage.http.client import Call, Calls
from moorage.http.server import Listener
from moorage.kube.tls import load_pair
from moorage.node.network.forward import Forwarder

pytestmark = pytest.mark.integration


def tls_contexts() -> tuple[ssl.SSLContext, ssl.SSLContext]:
    authority = create_authority("test", datetime.now(UTC))
    pair, context = (
        issue(authority, ["localhost", "127.0.0.1"], datetime.now(UTC)),
        ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER),
    )
    load_pair(context, pair.certificate, pair.key)
    return context, ssl.create_default_context(cadata=authority.certificate)


async def never(_: web.BaseRequest) -> web.Response:
    return await asyncio.Future()


async def test_cancellation_aborts_running_requests() -> None:
    """The admission server is stopped this way."""
    asked = asyncio.Event()

    async def slow(request: web.BaseRequest) -> web.Response:
        asked.set()
        return await never(request)

    async def serve() -> None:
        try:
            await asyncio.Future()
        finally:
            await listener.close(0)

    listener = Listener(slow)
    serving = asyncio.create_task(serve())
    reader, writer = await asyncio.open_connection("127.0.0.1", await listener.open("127.0.0.1", 0))
    writer.write(b"GET / HTTP/1.1\r\nHost: h\r\n\r\n")
    await asked.wait()
    serving.cancel()
    async with asyncio.timeout(30):
        assert await reader.read() == b""
    writer.close()


async def test_stop_aborts_unfinished_handshakes() -> None:
    """Otherwise the API server would respond later, from a closed store."""
    context, trusting = tls_contexts()
    listener = Listener(never, context)
    port = await listener.open("127.0.0.1", 0)
    reader, late = await asyncio.open_connection("127.0.0.1", port)
    _, behind = await asyncio.open_connection("127.0.0.1", port, ssl=trusting, server_hostname="localhost")
    behind.transport.abort()  # it was accepted, and so was the one before it
    await listener.close(0)
    async with asyncio.timeout(30):
        assert await reader.read() == b""
    late.transport.abort()


@pytest.mark.parametrize("turns", range(1, 7))
@pytest.mark.parametrize("forwards", [False, True])
async def test_stop_during_bind_leaves_no_socket(turns: int, forwards: bool) -> None:
    listener, forwarder, address = Listener(never), Forwarder(lambda _: ()), (free_address(18443), 18443)
    task = asyncio.create_task(forwarder.listen(*address) if forwards else listener.open(*address))
    for _ in range(turns):
        await asyncio.sleep(0)
    task.cancel()
    await asyncio.wait([task])
    await (forwarder.close() if forwards else listener.close(0))
    socket.create_server(address).close()


def open_sockets() -> set[str]:
    with os.scandir("/proc/self/fd") as entries:
        return {link for entry in entries if (link := os.path.realpath(entry.path)).count("socket:")}


async def ok(_: web.BaseRequest) -> web.Response:
    return web.Response(text="ok")


@pytest.mark.slow
@pytest.mark.parametrize("loop", [asyncio.SelectorEventLoop, uvloop.new_event_loop])
@pytest.mark.parametrize("scheme", ["http", "https"])
@pytest.mark.parametrize("server_first", [False, True])
def test_stopping_at_any_point_of_a_request_leaks_nothing(loop, scheme: str, server_first: bool) -> None:
    context, trusting = tls_contexts()

    async def stop_after(iterations: int) -> None:
        before = open_sockets()
        listener, calls = Listener(ok, context if scheme == "https" else None), Calls()
        server = calls.server(f"{scheme}://127.0.0.1:{await listener.open('127.0.0.1', 0)}", trusting)
        request = asyncio.create_task(server.send(Call("POST", "/", body=b"{}"), 30))
        for _ in range(iterations):
            await asyncio.sleep(0)
        if server_first:
            await listener.close(0)
        request.cancel()
        await asyncio.gather(request, return_exceptions=True)
        await calls.close()
        await listener.close(0)
        assert open_sockets() <= before, iterations
        assert len(asyncio.all_tasks()) == 1, iterations

    with asyncio.Runner(loop_factory=loop) as runner:
        for iterations in range(30):
            runner.run(stop_after(iterations))
    gc.collect()


async def test_stop_does_not_wait_for_a_silent_tls_client() -> None:
    context, trusting = tls_contexts()
    listener = Listener(ok, context)
    with trusting.wrap_socket(socket.socket(), server_hostname="localhost") as client:
        before = open_sockets()
        await asyncio.to_thread(client.connect, ("127.0.0.1", await listener.open("127.0.0.1", 0)))
        client.sendall(b"GET / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
        await asyncio.to_thread(client.recv)
        await listener.close(300)
        assert open_sockets() <= before
