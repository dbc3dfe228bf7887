"""Fetch SVIDs from the SPIFFE Workload API. Needs the `spiffe` extra."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cryptography.hazmat.primitives.serialization import Encoding
from spiffe import WorkloadApiClient
from spiffe.errors import PySpiffeError

from moorage_auth.exceptions import Unavailable


@contextmanager
def _client(socket: str, timeout: float) -> Iterator[WorkloadApiClient]:
    try:
        with WorkloadApiClient(socket, default_timeout=timeout) as client:
            yield client
    except PySpiffeError as error:
        raise Unavailable(f"Cannot get an SVID from {socket}; check the agent and its entries: {error}") from None


def jwt_svid(socket: str, audience: str, timeout: float) -> str:
    with _client(socket, timeout) as client:
        return client.fetch_jwt_svid({audience}).token


@contextmanager
def x509_files(socket: str, timeout: float) -> Iterator[tuple[str, str, str]]:
    """Yield the paths of certificate, key and bundle in a private directory, since `ssl` loads keys only from files."""
    with _client(socket, timeout) as client:
        context = client.fetch_x509_context()
    svid = context.default_svid
    bundle = context.x509_bundle_set.get_bundle_for_trust_domain(svid.spiffe_id.trust_domain)
    if bundle is None:
        raise Unavailable(f"{socket} returned no trust bundle for {svid.spiffe_id.trust_domain}")
    with tempfile.TemporaryDirectory(prefix="svid-") as folder:
        cert, key, authorities = (Path(folder, name) for name in ("svid.pem", "svid.key", "bundle.pem"))
        svid.save(cert, key, Encoding.PEM)
        bundle.save(authorities, Encoding.PEM)
        yield str(cert), str(key), str(authorities)
