"""The policy of all TLS clients, which is the same on every Python version.

The chain, the dates and the host name are verified. As for curl and kubectl, a trusted CA may be an intermediate one,
and may lack extensions such as key usage. Python's own defaults for both changed in 3.13.
"""

import ssl
from functools import cache
from pathlib import Path

from moorage.process.files import MEDIUM_FILE, check_size


def client_context(*, cafile: str | Path | None = None, cadata: str | None = None) -> ssl.SSLContext:
    """Build a client TLS context that trusts the given CAs, or else the system's."""
    if cafile:
        check_size(Path(cafile), MEDIUM_FILE)
    return apply_policy(ssl.create_default_context(cafile=cafile, cadata=cadata))


def load_client_certificate(
    context: ssl.SSLContext, certificate: str | Path, key: str | Path | None, password: bytes | None = None
) -> None:
    """Raise OSError if a file is unusable. Without a password, OpenSSL prompts for that of an encrypted key."""
    for file in (certificate, key or certificate):
        check_size(Path(file), MEDIUM_FILE)

    context.load_cert_chain(certificate, key, password)


@cache
def system_context() -> ssl.SSLContext:
    """A context that is shared, because the system's CAs are slow to load. Do not modify it."""
    return client_context()


def apply_policy(context: ssl.SSLContext) -> ssl.SSLContext:
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
