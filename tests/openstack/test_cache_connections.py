"""The cache backend's real sockets, when a server goes silent. tests/e2e/cache_partitions drops real packets."""

import socket
import socketserver
import threading
from contextlib import ExitStack, suppress

import pytest
from tests.real.relay import Relay

from moorage.openstack.scripts import replicated_cache
from moorage.openstack.scripts.replicated_cache import ReplicatedBackend, ServerLost

pytestmark = pytest.mark.integration


class ConfirmsDeletions(socketserver.StreamRequestHandler):
    def handle(self):
        with suppress(ConnectionError):
            for line in self.rfile:
                self.server.commands.append(line.strip())
                self.wfile.write(b"DELETED\r\n")


@pytest.fixture
def stack(monkeypatch):
    monkeypatch.setattr(replicated_cache, "_failed_at", {})
    with ExitStack() as stack:
        yield stack


def cache_at(port, timeout, stack):
    cache = ReplicatedBackend({"url": [f"127.0.0.1:{port}"], "socket_timeout": timeout})
    stack.callback(cache.client.close)
    return cache


def test_connection_that_timed_out_is_reset(stack):
    """After an orderly close, the kernel would keep retransmitting the write."""
    silent = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
    cache = cache_at(silent.getsockname()[1], 0.05, stack)

    with pytest.raises(ServerLost):
        cache.delete("key")

    connection = stack.enter_context(silent.accept()[0])
    with connection.makefile("rb") as stream, pytest.raises(ConnectionResetError):
        stream.read()


@pytest.mark.slow
def test_write_on_a_stranded_connection_is_repeated_on_a_new_one(stack):
    server = stack.enter_context(socketserver.ThreadingTCPServer(("127.0.0.1", 0), ConfirmsDeletions))
    server.commands = []
    threading.Thread(target=server.serve_forever, args=(0.01,)).start()
    stack.callback(server.shutdown)

    relay = Relay(server.server_address).start()
    stack.callback(relay.stop)
    cache = cache_at(relay.port, 1, stack)
    cache.delete("before")

    relay.strand()
    cache.delete("after")

    assert server.commands == [b"delete before", b"delete after"]
