"""Debian's Swift with one replica, whose proxy authorizes through keystonemiddleware."""

import getpass
import os
import shutil
import socket
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.real.environments import ROOT, run
from tests.real.ports import free_port, holds
from tests.real.process import Command, running

PACKAGES = "swift swift-proxy swift-account swift-container swift-object python3-keystonemiddleware"
RINGS = ("account", "container", "object")
COMMON = """\
[DEFAULT]
bind_ip = 127.0.0.1
bind_port = {port}
workers = 0
user = {user}
swift_dir = {folder}
devices = {folder}/devices
mount_check = false
disable_fallocate = true
log_name = swift-of-this-site
log_udp_host = 127.0.0.1
log_udp_port = {log_port}
"""
STORAGE = """\
[pipeline:main]
pipeline = {name}-server
[app:{name}-server]
use = egg:swift#{name}
"""
PROXY = """\
[pipeline:main]
pipeline = catch_errors gatekeeper listing_formats authtoken keystoneauth copy dlo proxy-server
[app:proxy-server]
use = egg:swift#proxy
account_autocreate = true
node_timeout = 60
[filter:catch_errors]
use = egg:swift#catch_errors
[filter:gatekeeper]
use = egg:swift#gatekeeper
[filter:listing_formats]
use = egg:swift#listing_formats
[filter:copy]
use = egg:swift#copy
[filter:dlo]
use = egg:swift#dlo
[filter:keystoneauth]
use = egg:swift#keystoneauth
operator_roles = member
[filter:authtoken]
delay_auth_decision = true
"""
STOCK_FILTER = {"paste.filter_factory": "keystonemiddleware.auth_token:filter_factory"}
ENVIRONMENT = {
    "PATH": os.defpath,
    "PYTHONPATH": str(ROOT / "packages/moorage-auth/src"),
    "PYTHONDONTWRITEBYTECODE": "1",
}


def _build_ring(builder: Path, port: int) -> None:
    for words in ("create 1 1 0", f"add r1z1-127.0.0.1:{port}/disk 1", "rebalance"):
        run("swift-ring-builder", builder, *words.split())


@contextmanager
def swift(folder: Path, authtoken: Mapping[str, object]) -> Iterator[str]:
    """Serve Swift with these `auth_token` options, and yield its URL. Members of a project own its account."""
    assert shutil.which("swift-proxy-server"), f"Swift is not installed; Debian packages {PACKAGES}"
    (folder / "devices/disk").mkdir(parents=True)
    ports = {name: free_port() for name in (*RINGS, "proxy")}
    options = "".join(f"{name} = {value}\n" for name, value in {**STOCK_FILTER, **authtoken}.items())
    with ExitStack() as stack:
        # Swift always logs to syslog as well as to the console.
        syslog = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        syslog.bind(("127.0.0.1", 0))
        started = []
        for name, port in ports.items():
            common = COMMON.format(port=port, user=getpass.getuser(), folder=folder, log_port=syslog.getsockname()[1])
            conf = folder / f"{name}.conf"
            conf.write_text(common + (STORAGE.format(name=name) if name in RINGS else PROXY + options))
            if name in RINGS:
                _build_ring(folder / f"{name}.builder", port)
            command = Command(name, [f"swift-{name}-server", str(conf), "--verbose"], folder, ENVIRONMENT)
            started.append((stack.enter_context(running(command)), port))
        for process, port in started:
            process.wait_until(lambda pid=process.pid, port=port: holds(pid, port), limit=120)
        yield f"http://127.0.0.1:{ports['proxy']}"
