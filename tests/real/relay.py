"""Give a loopback server another address, which a test can open and close."""

import select
import socket
import socketserver
import threading
from contextlib import suppress

from tests.real.ports import free_port


class _Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True


def _allow_everything():
    return lambda _data: True


class Relay:
    """Forwards TCP connections to the address `target` between `start` and `stop`.

    `new_filter` creates a function for each connection. That sees the data, and returns False to close the connection.
    """

    def __init__(self, target, host="127.0.0.1", port=None, new_filter=_allow_everything):
        self._new_filter = new_filter
        self.target = target
        self.host = host
        self.port = port or free_port(host)
        self._server = None

    @property
    def address(self):
        return f"{self.host}:{self.port}"

    def start(self):
        self._server = _Server((self.host, self.port), self._forward)
        threading.Thread(target=self._server.serve_forever, args=(0.1,), daemon=True).start()
        return self

    def stop(self):
        """Also close the open connections."""
        server, self._server = self._server, None
        if server is not None:
            server.shutdown()
            server.server_close()

    def _forward(self, client, _address, server):
        is_allowed = self._new_filter()

        with suppress(OSError), socket.create_connection(self.target) as upstream:
            peers = {client: upstream, upstream: client}
            for peer in peers:
                peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

            while self._server is server:
                for source in select.select(list(peers), [], [], 0.1)[0]:
                    data = source.recv(65536)
                    if not data or not is_allowed(data):
                        return
                    peers[source].sendall(data)
