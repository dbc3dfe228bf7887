"""A private single-member etcd.

It is built by tools/testbeds/conformance.py because Debian's 3.4 lacks progress requests, which watch bookmarks need.
"""

import os
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.real.http_probe import probe
from tests.real.ports import free_port
from tests.real.process import Command, Process, running

CACHE = Path(os.environ.get("MOORAGE_CACHE", Path.home() / ".cache" / "moorage"))
BINARY = CACHE / "etcd-3.5.21" / "bin" / "etcd"


class NotBuilt(Exception):
    """A program of tools/testbeds/conformance.py is missing."""


def built(binary: Path) -> Path:
    """Return the path, or raise NotBuilt if the program is missing."""
    if not binary.exists():
        raise NotBuilt(f"{binary} is missing. Run the tests through make, which installs it")
    return binary


@dataclass(frozen=True)
class Tls:
    """Files for mutual TLS. The certificate must be valid for both servers and clients."""

    ca_file: Path
    cert_file: Path
    key_file: Path


@dataclass(frozen=True)
class Etcd:
    """A running etcd: its client URL and its process."""

    url: str
    process: Process


def healthy(url: str, context: ssl.SSLContext | None = None) -> bool:
    _, body = probe(f"{url}/health", timeout=2, context=context)
    return '"true"' in body


@contextmanager
def etcd(folder: Path, *, fsync: bool = False, tls: Tls | None = None, host: str = "127.0.0.1") -> Iterator[Etcd]:
    """Serve an empty etcd from `folder`; `fsync` makes its writes durable, as in production."""
    client, peer = free_port(host), free_port()
    url, peer_url = f"{'https' if tls else 'http'}://{host}:{client}", f"http://127.0.0.1:{peer}"
    argv = [
        str(built(BINARY)),
        *("--data-dir", str(folder / "etcd")),
        *("--listen-client-urls", url, "--advertise-client-urls", url),
        *("--listen-peer-urls", peer_url, "--initial-advertise-peer-urls", peer_url),
        *("--initial-cluster", f"default={peer_url}"),
        *(() if fsync else ("--unsafe-no-fsync",)),
    ]
    context = None
    if tls:
        argv += [f"--trusted-ca-file={tls.ca_file}", f"--cert-file={tls.cert_file}", f"--key-file={tls.key_file}"]
        argv.append("--client-cert-auth")
        context = ssl.create_default_context(cafile=tls.ca_file)
        context.load_cert_chain(tls.cert_file, tls.key_file)
    with running(Command("etcd", argv, folder), port=client, ready=lambda: healthy(url, context)) as process:
        yield Etcd(url, process)
