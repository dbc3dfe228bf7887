"""A scripted HTTPS peer, for forged tokens and failures that the real delegation service never produces."""

import json
import ssl
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs

import pytest
import time_machine
from tests.real.certificates import Authority


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        form = parse_qs(self.rfile.read(int(self.headers.get("Content-Length", 0))).decode())
        self.server.requests.append((self.path, form))
        self.server.last_headers = self.headers
        route = self.server.routes.get(self.path, (404, {}))
        response = route() if callable(route) else route
        if response is None:
            return

        status, body, *headers = response
        payload = json.dumps(body).encode()
        self.send_response(status)
        for header in [("Content-Type", "application/json"), ("Content-Length", len(payload)), *headers]:
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(payload)

    do_POST = do_DELETE = do_GET

    def log_message(self, *_):
        pass


class Peer(ThreadingHTTPServer):
    """`routes` maps a path to `(status, body, *headers)`, or to a function that returns that. None hangs up."""

    def __init__(self, folder):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"https://127.0.0.1:{self.server_port}"
        self.routes, self.requests = {}, []
        authority = Authority("peer")
        self.cert, self.key = map(str, authority.issue(folder, "peer"))
        (folder / "ca.pem").write_bytes(authority.pem)
        self.ca = str(folder / "ca.pem")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.cert, self.key)
        self.socket = context.wrap_socket(self.socket, server_side=True)

    def received(self, path):
        return [form for requested, form in self.requests if requested == path]


@pytest.fixture
def peer(tmp_path):
    with Peer(tmp_path) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.005,))
        thread.start()
        yield server
        server.shutdown()
        thread.join()


@pytest.fixture
def frozen(monkeypatch):
    """A stopped clock for the wall time and the filter's caches; advance it with `shift(seconds)`."""
    monkeypatch.setattr("moorage_auth.middleware.cache.monotonic", time.time)
    with time_machine.travel(int(time.time()), tick=False) as traveller:
        yield traveller
