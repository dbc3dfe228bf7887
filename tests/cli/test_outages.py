"""An unreachable or wrong server is reported in one plain line."""

import json
import os
import re
import socket
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from keystoneauth1 import exceptions
from tests.cli.runner import run_moorage

from moorage.openstack.clouds.cloud_errors import translate

pytestmark = pytest.mark.integration
RAW = re.compile(r"<html|[a-z]Error[(:]|Errno|Pool|\('|_[A-Z]+_|call failed|Disconnected")


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.server.status:
            self.send_response(self.server.status)
            self.end_headers()
            self.wfile.write(self.server.body)

    def do_POST(self):
        self.do_GET()

    def log_message(self, *_):
        pass


@contextmanager
def failing(outage):
    if outage == "closed":
        with socket.socket() as reserved:
            reserved.bind(("127.0.0.1", 0))
            yield f"http://127.0.0.1:{reserved.getsockname()[1]}"
        return

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.status = outage if isinstance(outage, int) else 0
        server.body = b"<html>\n<h1>Sorry</h1></html>"
        if isinstance(outage, bytes):
            server.status, server.body = 200, outage
        if outage == "no TLS":
            server.finish_request = lambda client, _: client.recv(4096) and client.sendall(b"HTTP/1.0 400 No\r\n\r\n")
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"{'https' if outage == 'no TLS' else 'http'}://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def error_line(tmp_path, command, outage, exit_codes=(1, 3)):
    with failing(outage) as url:
        kubeconfig = {
            "clusters": [{"name": "a", "cluster": {"server": url}}],
            "contexts": [{"name": "a", "context": {"cluster": "a"}}],
            "current-context": "a",
        }
        (tmp_path / "config").write_text(json.dumps(kubeconfig))
        login = {"OS_AUTH_URL": url, "OS_USERNAME": "alice", "OS_PASSWORD": "hunter2"}
        env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "KUBECONFIG": "config", **login}
        done = run_moorage(command.split(), tmp_path, env=env)

    lines = done.stderr.splitlines()
    line = ". ".join(lines)
    assert len(lines) in (1, 2)
    assert done.returncode in exit_codes
    assert not RAW.search(line.replace("OS_AUTH_URL", ""))
    return line.replace(url, "")


@pytest.mark.parametrize("command", ["status", "keystone audit", "delegation grant list"])
@pytest.mark.parametrize(
    ("outage", "cause"),
    [
        ("closed", "refused"),
        ("hang-up", "closed the connection"),
        ("no TLS", "not use TLS"),
        (502, "502"),
        (404, "404"),
    ],
)
def test_an_outage_is_one_plain_line(tmp_path, command, outage, cause):
    assert cause in error_line(tmp_path, command, outage)


@pytest.mark.parametrize(
    ("command", "cause"),
    [
        ("status", "Kubernetes"),
        ("status keystone main", "Kubernetes"),
        ("get keystone", "Kubernetes"),
        ("get widgets", "Kubernetes"),
        ("delete keystone main", "Kubernetes"),
        ("keystone audit", "Keystone"),
        ("delegation grant list", "Identity API"),
    ],
)
def test_another_service_at_the_address_is_an_error(tmp_path, command, cause):
    assert cause in error_line(tmp_path, command, b'{"status": "ok"}')


def test_a_proxys_404_does_not_exit_like_a_missing_resource(tmp_path):
    assert "404" in error_line(tmp_path, "get keystone main", 404, exit_codes=(3,))


def test_an_untrusted_certificate_names_the_address_without_its_secrets():
    error = exceptions.SSLError(
        "SSL exception connecting to https://alice:hunter2@127.0.0.1:5000/v3?a=hunter2: HTTPSConnectionPool(): "
        "SSLCertVerificationError(1, '[SSL: CERTIFICATE_VERIFY_FAILED] certificate verify failed')"
    )
    found = translate(error, "")
    assert (found.what, found.why) == ("https://127.0.0.1:5000/v3", "its certificate is not trusted")
    assert "OS_CACERT" in found.fix
