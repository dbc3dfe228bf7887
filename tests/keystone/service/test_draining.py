"""How uWSGI's preStop hook detects that the sidecar has finished."""

import socket
import subprocess
import sys
import time

import pytest
from tests.keystone.service.given import keystone

from moorage.keystone.service.manifests import draining

pytestmark = pytest.mark.integration

ENVIRONMENT = {"POD_IP": "127.0.0.1", "POD_DRAINED": "1"}
MAX_WAIT = 2
"""The hook's timeout in seconds."""


def hook_duration(port: int, bound: int) -> float:
    """Run the hook and return its duration in seconds."""
    argv = draining.uwsgi_hook(keystone().spec, port)
    began = time.monotonic()
    subprocess.run([sys.executable, *argv[1:-3], "0", str(bound), str(port)], env=ENVIRONMENT, check=True, timeout=60)
    return time.monotonic() - began


@pytest.mark.slow
def test_hook_waits_for_a_sidecar_with_a_full_backlog() -> None:
    """Such a sidecar accepts no connection, but still needs Keystone."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as busy:
        address = busy.getsockname()
        waiting = [socket.socket() for _ in range(3)]
        for one in waiting:
            one.setblocking(False)
            one.connect_ex(address)
        try:
            assert hook_duration(address[1], MAX_WAIT) >= MAX_WAIT
        finally:
            for one in waiting:
                one.close()


def test_hook_does_not_wait_for_a_sidecar_that_never_listened() -> None:
    with socket.create_server(("127.0.0.1", 0)) as gone:
        port = gone.getsockname()[1]
    hook_duration(port, 600)
