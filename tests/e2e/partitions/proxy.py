"""A reverse proxy in front of Keystone or Pocket-ID, through which one history's operators send all their requests.

It gives the history a port of its own to cut, and lets it observe the server after every write. Like HAProxy, it reads a
whole request before it connects, so a delayed request occupies none of the server's workers.
"""

import http.client
import socket
import subprocess
import threading
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.real.ports import free_port

_HOP_HEADERS = frozenset({"connection", "content-length", "transfer-encoding"})


class Proxy(ThreadingHTTPServer):
    """`around_write(description)` is a context manager, inside which a write is forwarded."""

    request_queue_size = 128

    def __init__(self, server_port, around_write):
        super().__init__(("127.0.0.1", free_port()), _Handler)
        self.upstream_port = server_port
        self.around_write = around_write
        self.login_redirect = ""
        """The provider's URL, to which Apache would redirect a federated login."""
        self.pending_writes = set()
        self.held_writes = 0
        self._is_holding = False
        self._released = threading.Event()

    @property
    def url(self):
        return f"http://127.0.0.1:{self.server_port}"

    def server_bind(self):
        """Bind without the base class's lookup of the host name."""
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)
        self.server_port = self.server_address[1]

    def has_pending_write(self):
        """Whether a write is being forwarded, or a client's kernel is still trying to deliver a request."""
        argv = ["ss", "--tcp", "--numeric", "--no-header", "dport", str(self.server_port)]
        unsent_bytes = [int(line.split()[2]) for line in subprocess.check_output(argv, text=True).splitlines()]
        return any(count > 1 for count in unsent_bytes) or bool(self.pending_writes)  # a FIN counts as one byte

    def hold_writes(self):
        self.held_writes = 0
        self._released.clear()
        self._is_holding = True

    def pass_new_writes(self):
        """The writes that are held already keep waiting."""
        self._is_holding = False

    def release_writes(self):
        self.pass_new_writes()
        self._released.set()

    def wait_if_holding(self):
        if self._is_holding:
            self.held_writes += 1
            self._released.wait()


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with suppress(ConnectionError):  # the operator gave up, or was killed
            super().handle()

    def log_message(self, *_):
        """The history records the requests that matter."""

    def _serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))

        if self.path.startswith("/v3/auth/OS-FEDERATION/"):
            self._respond(302, [("Location", self.server.login_redirect)], b"")
        elif self.command in ("GET", "HEAD") or self.path == "/v3/auth/tokens":
            self._respond(*self._forward(body))
        else:
            self._respond(*self._write(body))

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = _serve

    def _write(self, body):
        self.server.pending_writes.add(self)
        try:
            self.server.wait_if_holding()
            with self.server.around_write(f"{self.command} {self.path}"):
                return self._forward(body)
        finally:
            self.server.pending_writes.remove(self)

    def _forward(self, body):
        connection = http.client.HTTPConnection("127.0.0.1", self.server.upstream_port, timeout=120)
        try:
            connection.request(self.command, self.path, body, dict(self.headers))
            response = connection.getresponse()
            return response.status, response.getheaders(), response.read()
        finally:
            connection.close()

    def _respond(self, status, headers, body):
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() not in _HOP_HEADERS:
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@contextmanager
def proxy(server_port, around_write):
    with Proxy(server_port, around_write) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.release_writes()
            server.shutdown()
