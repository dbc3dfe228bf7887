"""A request whose packets were dropped for the delivery timeout never arrives. This needs root and nftables."""

import asyncio
import os
import socket
import subprocess
from contextlib import suppress

import pytest
from tests.real.firewall import firewall
from tests.real.network import loopback_only
from tests.real.process import poll

from moorage.http import connector
from moorage.http.client import Call, Calls
from moorage.http.errors import HttpError

pytestmark = pytest.mark.acceptance


def senders(port):
    """The sockets that still try to deliver something to a port, also after their process closed them."""
    listed = subprocess.check_output(["ss", "--tcp", "--numeric", "--no-header", "dport", f":{port}"], text=True)
    return listed.splitlines()


async def send_during_a_cut(listener, network):
    """Connect, lose the packets of a write, and give up on it. Return the server's end of the connection."""
    loop = asyncio.get_running_loop()
    port = listener.getsockname()[1]

    async with Calls() as calls:
        server = calls.server(f"http://127.0.0.1:{port}")
        reading = asyncio.create_task(server.send(Call("GET", "/"), 30))
        accepted, _ = await loop.sock_accept(listener)
        await loop.sock_recv(accepted, 65536)
        await loop.sock_sendall(accepted, b"HTTP/1.1 204 No Content\r\n\r\n")
        await reading

        network.cut(os.getgid(), [port])
        with suppress(TimeoutError, HttpError):
            await server.send(Call("POST", "/grant"), 0.1)
    return accepted


def test_kernel_gives_up_on_an_abandoned_request(monkeypatch):
    monkeypatch.setattr(connector, "DELIVERY_TIMEOUT", 1.0)

    with loopback_only(), firewall([os.getgid()]) as network, socket.create_server(("127.0.0.1", 0)) as listener:
        listener.setblocking(False)
        port = listener.getsockname()[1]

        with asyncio.run(send_during_a_cut(listener, network)) as accepted:
            poll(lambda: not senders(port), limit=15, what="the end of the retransmissions")
            network.heal()

            with pytest.raises(BlockingIOError):
                accepted.recv(65536)
