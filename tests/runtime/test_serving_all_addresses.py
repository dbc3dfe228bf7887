"""The bind address `*`, which the chart uses."""

import asyncio
import socket

from aiohttp import web
from tests.real.ports import free_port

from moorage.runtime.serving import Listener


def loopbacks():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return ["127.0.0.1"]
    return ["127.0.0.1", "::1"]


async def test_a_star_listens_on_every_address_family():
    async def respond(_):
        return web.Response()

    listener = Listener(respond, f"*:{free_port()}")
    await listener.start()
    try:
        for host in loopbacks():
            reader, writer = await asyncio.open_connection(host, listener.port)
            writer.write(b"GET / HTTP/1.0\r\n\r\n")
            assert b" 200 " in await reader.read()
            writer.close()
    finally:
        await listener.stop()
