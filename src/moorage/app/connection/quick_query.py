"""Query a server for something optional, such as completions, without ever blocking or failing."""

import json
import os
import signal
from collections.abc import Awaitable, Callable
from importlib import import_module
from typing import TYPE_CHECKING, cast

from moorage.app.connection.cluster import Target, with_client

if TYPE_CHECKING:
    from moorage.kube.client import Client


def quick_query[T](target: Target, work: Callable[[Client, str], Awaitable[T]], seconds: float) -> T | None:
    """Return the JSON-compatible result of `work`, or None if it fails or is late.

    It runs in a child process, because a DNS lookup or a blocked read of a kubeconfig cannot be cancelled.
    """
    import_module("moorage.kube.client")  # a slow import must not count against the server
    reader, writer = os.pipe()

    if (pid := os.fork()) == 0:
        try:
            _detach(seconds)
            with open(writer, "w") as pipe:
                json.dump(with_client(target, work), pipe)
        finally:
            os._exit(0)

    os.close(writer)
    try:
        with open(reader) as pipe:
            return cast(T, json.load(pipe))
    except ValueError:
        return None
    finally:
        os.waitpid(pid, 0)


def _detach(seconds: float) -> None:
    """Keep this process and its credential plugin off the terminal, and stop both after `seconds`."""
    os.setsid()
    os.dup2(os.open(os.devnull, os.O_WRONLY), 2)

    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.signal(signal.SIGALRM, lambda *_: os.killpg(os.getpid(), signal.SIGTERM))
    signal.setitimer(signal.ITIMER_REAL, seconds)
