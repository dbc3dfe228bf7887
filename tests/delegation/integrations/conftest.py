"""Scripted peers, for forged tokens and failures that the real delegation service never produces."""

import json
import ssl
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace
from urllib.parse import parse_qs

import pytest
import time_machine
from keystonemiddleware import auth_token
from tests.delegation.integrations.forged import BASE, claims_of, roles
from tests.delegation.integrations.scripted_service import ScriptedService
from tests.delegation.integrations.wsgi import protect
from tests.real.certificates import Authority

from moorage_auth.middleware import filter as filter_module
from moorage_auth.middleware.claims import v3_token


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        form = parse_qs(self.rfile.read(int(self.headers.get("Content-Length", 0))).decode())
        path = self.path.partition("?after=")[0]
        self.server.requests.append((path, form))
        self.server.last_headers = self.headers
        route = self.server.routes.get(path, (404, {}))
        response = route() if callable(route) else route
        if response is None:
            return

        status, body, *headers = response
        payload = (body if isinstance(body, str) else json.dumps(body)).encode()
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
    monkeypatch.setattr("moorage_auth.middleware.freshness.monotonic", time.time)
    with time_machine.travel(int(time.time()), tick=False) as traveller:
        yield traveller


@pytest.fixture
def delegation():
    return ScriptedService()


@pytest.fixture
def api(delegation, monkeypatch):
    """Build a protected API. Keystone accepts only the token `fernet`, which has the service role."""

    def from_keystone(_filter, token, allow_expired):
        if token != "fernet":
            raise auth_token.InvalidToken
        body = v3_token(claims_of({"openstack_context.user_id": "nova", **roles("service")}))
        return {"token": {name: value for name, value in body.items() if name != "OS-DELEGATION"}}

    def build(**options):
        return protect(
            filter_module.filter_factory, www_authenticate_uri=BASE, delegation_public_endpoint=BASE, **options
        )

    account = SimpleNamespace(get_token=lambda _session: "own", invalidations=[])
    account.invalidate = lambda: account.invalidations.append(True)
    monkeypatch.setattr(filter_module, "GuardedTransport", lambda *args, **kwargs: delegation)
    monkeypatch.setattr(auth_token.AuthProtocol, "fetch_token", from_keystone)
    monkeypatch.setattr(auth_token.AuthProtocol, "_create_auth_plugin", lambda _filter: account)
    build.account = account
    return build
