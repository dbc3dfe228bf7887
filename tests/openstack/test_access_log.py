"""The access log of a real uWSGI, started with the pods' command."""

import asyncio
import os
import re
from contextlib import closing

import pytest
from tests.waiting import until

from moorage.cinder.types.service import PROFILE as CINDER
from moorage.keystone.delivery.apache.proxy import HEALTH_CHECK_PATH
from moorage.keystone.types.service import PROFILE as KEYSTONE
from moorage.openstack.types import Deployment, Uwsgi
from moorage.openstack.workloads import uwsgi

WRITE_CHECK_PATH = f"{KEYSTONE.write_check_path}0a1b"
LONG_RECORD = 50_000
APPLICATION = f"""
import os
os.write(2, b"x" * {LONG_RECORD} + b" end of traceback\\n")

def application(environ, respond):
    respond(environ["HTTP_X_STATUS"] + " Status", [])
    return [b"body"]
"""


@pytest.mark.e2e
@pytest.mark.parametrize(
    ("profile", "checks"),
    [(KEYSTONE, [("GET", HEALTH_CHECK_PATH, 404), ("DELETE", WRITE_CHECK_PATH, 404)]), (CINDER, [])],
    ids=["keystone", "cinder"],
)
async def test_log_is_complete_except_for_successful_probes(profile, checks, tmp_path):
    (tmp_path / "stub.py").write_text(APPLICATION)
    socket, log, health = tmp_path / "s", tmp_path / "log", profile.health_path
    argv = uwsgi.command(profile, Uwsgi(processes=1, threads=1), Deployment(), socket=str(socket))
    argv[argv.index("--module") + 1] = "stub"
    logged = [
        ("GET", health, 404),
        ("GET", HEALTH_CHECK_PATH, 500),
        ("DELETE", WRITE_CHECK_PATH, 204),
        ("DELETE", "/v3/system/groups/staff/roles/0a1b", 404),
        ("POST", health, 200),
        ("GET", f"{health}?a", 200),
        ("GET", f"{health}/users", 200),
    ]
    with log.open("w") as output:
        env = os.environ | {"UWSGI_PLUGIN": "python3"}
        server = await asyncio.create_subprocess_exec(*argv, cwd=tmp_path, env=env, stdout=output, stderr=output)
    try:
        await until(lambda: "WSGI app 0" in log.read_text())
        for method, path, status in [("GET", health, 200), *checks, *logged]:
            reader, writer = await asyncio.open_unix_connection(socket)
            with closing(writer):
                headers = f"User-Agent: kube-probe/1.31\r\nX-Forwarded-For: 192.0.2.1\r\nX-Status: {status}"
                writer.write(f"{method} {path} HTTP/1.1\r\n{headers}\r\n\r\n".encode())
                await reader.read()
        await until(lambda: "/users" in log.read_text())
    finally:
        server.terminate()
        await server.wait()

    line = r'^192\.0\.2\.1 \[\d\d/\w{3}/\d{4}:[\d:]{8} [+-]\d{4}\] "(\w+) (\S+) HTTP/1.1" (\d+) '
    assert [(*found[:2], int(found[2])) for found in re.findall(line, log.read_text(), re.MULTILINE)] == logged
    assert "x end of traceback\n" in log.read_text()
