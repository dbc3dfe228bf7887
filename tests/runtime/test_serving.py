"""The end of a listener, whenever it comes."""

from __future__ import annotations

import asyncio

from moorage.serving.connection import Exchange, Response, Shared
from moorage.serving.listener import Listener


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
