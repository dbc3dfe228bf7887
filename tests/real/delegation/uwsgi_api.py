"""A minimal API behind Moorage's filter, under Debian's uWSGI.

As by default, uWSGI loads the application once and then forks its workers. Each worker has a port of its own, so that
a test can choose which one serves a request.
"""

import json
import os
import signal
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import requests
from tests.real import glance
from tests.real.environments import ROOT, UV, run
from tests.real.ports import free_port
from tests.real.process import Command, poll, running
from tests.real.unprivileged import program

UWSGI = Path("/usr/bin/uwsgi_python3")
EVENTLET = Path(__file__).with_name("eventlet.txt")
"""The release that OpenStack 2025.2 pins."""
APPLICATION = """\
import json, os, pathlib

settings = json.loads(pathlib.Path("settings.json").read_text())
if settings["eventlet"]:
    import eventlet
    eventlet.monkey_patch()

import requests, webob, webob.dec
from moorage_auth import middleware

assert middleware.__file__.startswith(settings["source"]), middleware.__file__

@webob.dec.wsgify
def echo(request):
    if settings["eventlet"]:  # like Nova's call to Neutron
        requests.get(settings["options"]["delegation_public_endpoint"] + "/healthz")
    return webob.Response(json=dict(request.headers))

protected = middleware.filter_factory({}, **settings["options"])(echo)

for token in settings["before_fork"]:
    response = webob.Request.blank("/", headers={"X-Auth-Token": token}).get_response(protected)
    assert response.status_code == 200, response.status

@webob.dec.wsgify
def application(request):
    return webob.Response(json=os.getpid()) if request.path == "/pid" else protected
"""


@dataclass(frozen=True)
class Worker:
    """`url` returns the headers that the application saw."""

    url: str

    def pid(self) -> int:
        """Ask the worker for its process ID. This request bypasses the filter."""
        return int(requests.get(f"{self.url}/pid", timeout=120).json())

    def replace(self) -> None:
        """Kill the worker, and wait until the master has forked another from the state that it had at start-up."""
        old = self.pid()
        os.kill(old, signal.SIGKILL)
        poll(lambda: not Path(f"/proc/{old}").exists(), what="the worker has exited")
        assert self.pid() != old


@contextmanager
def uwsgi_api(
    folder: Path,
    options: Mapping[str, object],
    *,
    workers: int = 1,
    flags: Sequence[str] = (),
    before_fork: Sequence[str] = (),
    checkout: Path = ROOT,
    eventlet: bool = False,
) -> Iterator[list[Worker]]:
    """Serve the filter of `checkout` with these paste options, and yield the workers.

    The master sends the tokens in `before_fork` through the filter while it loads the application. With `eventlet`,
    the application patches the standard library, as Nova's API does up to 2025.2.
    """
    source = str(checkout / "packages/moorage-auth/src")
    folder.mkdir(parents=True)
    (folder / "api.py").write_text(APPLICATION)
    (folder / "settings.json").write_text(
        json.dumps({"options": options, "before_fork": before_fork, "source": source, "eventlet": eventlet})
    )

    addresses = [f"127.0.0.1:{free_port()}" for _ in range(workers)]
    # Debian's uWSGI embeds Debian's Python, and Glance's environment has keystonemiddleware for that version.
    venv = str(glance.environment())
    argv = [str(program(UWSGI, "uwsgi-plugin-python3")), "--virtualenv", venv, "--module", "api", "--need-app"]
    argv += ["--master", "--processes", str(workers), "--add-header", "Connection: close", *flags]
    for index, address in enumerate(addresses):
        argv += ["--http-socket", address, "--map-socket", f"{index}:{index + 1}"]

    if eventlet:
        run(UV, "pip", "install", "--python", venv, "--target", folder, "--no-deps", "--require-hashes", "-r", EVENTLET)

    variables = {"PATH": os.defpath, "HOME": str(folder), "PYTHONPATH": source}
    with running(Command("uwsgi", argv, folder, variables, signal.SIGINT)) as server:
        server.wait_until(lambda: f"spawned uWSGI worker {workers} " in server.log.read_text(), limit=120)
        started = [Worker(f"http://{address}") for address in addresses]
        assert len({worker.pid() for worker in started}) == workers
        yield started
