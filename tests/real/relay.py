"""Give a loopback server another address, which a test can open, close and silence."""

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


def _hold_nothing(_connection, _data, _is_request):
    return False


class Relay:
    """Forwards TCP connections to the address `target` between `start` and `stop`.

    `new_filter` creates a function for each connection. That sees the data, and returns False to close the connection.

    `hold(connection, data, is_request)` is asked repeatedly. While it returns True, the data waits, as it would in TCP's
    buffers during a partition. Empty data stands for the end of the stream.
    """

    def __init__(self, target, host="127.0.0.1", port=None, new_filter=_allow_everything):
        self._new_filter = new_filter
        self.target = target
        self.host = host
        self.port = port or free_port(host)
        self.hold = _hold_nothing
        self._connections = set()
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

    def silence(self):
        """Hold all data, also of new connections."""
        self.hold = lambda *_: True

    def strand(self):
        """Keep the open connections silent and let new ones work, as after the failover of a firewall."""
        stranded = set(self._connections)
        self.hold = lambda connection, *_: connection in stranded

    def strand_idle(self):
        """Keep each open connection silent until its client sends something.

        A partition ends this way: a new request gets through at once, but the server's retransmissions have backed off.
        """
        idle = set(self._connections)

        def hold(connection, _data, is_request):
            if is_request:
                idle.discard(connection)
            return connection in idle

        self.hold = hold

    def heal(self):
        """Deliver the held data, and hold nothing more."""
        self.hold = _hold_nothing

    def _forward(self, client, _address, server):
        self._connections.add(client)
        try:
            with suppress(OSError), socket.create_connection(self.target) as upstream:
                self._exchange(client, upstream, server)
        finally:
            self._connections.discard(client)

    def _exchange(self, client, upstream, server):
        is_allowed = self._new_filter()
        peers = {client: upstream, upstream: client}
        for peer in peers:
            peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

        held = {}
        while self._server is server:
            sources = [peer for peer in peers if peer not in held]
            for source in select.select(sources, [], [], 0.02 if held else 0.1)[0]:
                held[source] = source.recv(65536)

            for source, data in list(held.items()):
                if self.hold(client, data, source is client):
                    continue
                if not data or not is_allowed(data):
                    return
                peers[source].sendall(held.pop(source))
