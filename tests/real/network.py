"""A network namespace for programs whose defaults name other hosts."""

import json
import os
import subprocess
from contextlib import contextmanager

from tests.real.ports import free_port


def has_only_loopback():
    """Some kernels add tunnel devices to every namespace, but leave them down."""
    links = json.loads(subprocess.check_output(["ip", "-json", "link"]))
    return [link["ifname"] for link in links if "UP" in link["flags"]] == ["lo"]


@contextmanager
def loopback_only():
    """Move this thread, and the threads and processes that it starts, to a new namespace. Needs root."""
    free_port()  # the first call reserves a block of ports, which other test processes must see

    with open("/proc/thread-self/ns/net") as original:
        os.unshare(os.CLONE_NEWNET)
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield
        finally:
            os.setns(original, os.CLONE_NEWNET)
