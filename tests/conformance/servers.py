"""Context managers that start the real or the embedded API server together with a webhook server."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.conformance.hooks import HookServer
from tests.conformance.play import Target
from tests.conformance.raw_client import Access
from tests.real.embedded import embedded
from tests.real.kubernetes import REFERENCE, kubernetes


@contextmanager
def real(folder: Path) -> Iterator[Target]:
    """The kube-apiserver that the embedded server follows. Raises NotBuilt unless `make record` has built it."""
    with kubernetes(folder, programs=REFERENCE) as server, HookServer(folder) as hooks:
        yield Target("real", Access(server.url, server.trust, server.token), server.kubeconfig, hooks, cached=True)


@contextmanager
def ours(folder: Path) -> Iterator[Target]:
    """The embedded server."""
    folder.mkdir(parents=True, exist_ok=True)
    with embedded(folder) as server, HookServer(folder) as hooks:
        client = None if server.token else server.client
        yield Target("ours", Access(server.url, server.trust, server.token, client), server.kubeconfig, hooks)
