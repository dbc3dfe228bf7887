"""The end of a listener, whenever it comes."""

from __future__ import annotations

import asyncio
import socket
import ssl
from contextlib import suppress
from datetime import UTC, datetime

import pytest
from tests.real.ports import free_address

from moorage.http.certificates import issue, make_authority
from moorage.http.server import Listener
from moorage.kube.tls import load_pair
from moorage.node.network.forward import Forwarder
from moorage.serving.connection import Exchange, Response, Shared


async def never(_: Exchange) -> Response:
    return await asyncio.Future()


async def test_a_task_that_is_cancelled_cuts_late_requests_all_the_same() -> None:
    """So the admission server ends."""
    asked = asyncio.Event()

    async def slow(exchange: Exchange) -> Response:
        asked.set()
        return await never(exchange)

    async def serve() -> None:
        try:
            await asyncio.Future()
        finally:
            await listener.close(0)

    listener = Listener(Shared(slow))
    serving = asyncio.create_task(serve())
    reader, writer = await asyncio.open_connection("127.0.0.1", await listener.open("127.0.0.1", 0))
    writer.write(b"GET / HTTP/1.1\r\n\r\n")
    await asked.wait()
    serving.cancel()
    async with asyncio.timeout(30):
        assert await reader.read() == b""
    writer.close()


async def test_a_handshake_that_ends_after_the_stop_gets_no_connection() -> None:
    """The listener does not know of it before; the API server would answer it from a closed store."""
    authority = make_authority("test", datetime.now(UTC))
    pair, context = issue(authority, ["localhost"], datetime.now(UTC)), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    load_pair(context, pair.certificate, pair.key)
    trusting = ssl.create_default_context(cadata=authority.certificate)
    listener = Listener(Shared(never), context)
    port = await listener.open("127.0.0.1", 0)
    reader, late = await asyncio.open_connection("127.0.0.1", port)
    _, behind = await asyncio.open_connection("127.0.0.1", port, ssl=trusting, server_hostname="localhost")
    behind.transport.abort()  # it was accepted, and so was the one before it
    await listener.close(0)
    with suppress(ConnectionError):
        await late.start_tls(trusting, server_hostname="localhost")
        async with asyncio.timeout(30):
            assert await reader.read() == b""
    late.transport.abort()


@pytest.mark.parametrize("turns", range(1, 7))
@pytest.mark.parametrize("forwards", [False, True])
async def test_a_stop_as_listening_begins_leaves_no_socket(turns: int, forwards: bool) -> None:
    """In whichever turn of the loop it comes."""
    listener, forwarder, address = Listener(Shared(never)), Forwarder(lambda _: ()), (free_address(18443), 18443)
    task = asyncio.create_task(forwarder.listen(*address) if forwards else listener.open(*address))
    for _ in range(turns):
        await asyncio.sleep(0)
    task.cancel()
    await asyncio.wait([task])
    await (forwarder.close() if forwards else listener.close(0))
    socket.create_server(address).close()
