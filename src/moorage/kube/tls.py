"""TLS settings for an API server.

Python loads private keys only from files, so a key is written to a temporary file (mode 0600) while it is loaded.
"""

import os
import ssl
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from moorage.core.errors import InputError
from moorage.core.secret import SecretText
from moorage.http.tls import client_context

NO_SECRET = SecretText("")


@dataclass(frozen=True, slots=True)
class Tls:
    """TLS settings as PEM text. The defaults trust the system's CAs and present no client certificate."""

    authorities: str = ""
    insecure: bool = False
    server_name: str = ""
    certificate: str = ""
    key: SecretText = NO_SECRET

    def context(self, certificate: str = "", key: SecretText | None = None) -> ssl.SSLContext:
        """Build a context, or raise InputError. A certificate from an exec plugin overrides the configured one."""
        try:
            context = client_context(cadata=self.authorities or None)
            if certificate or self.certificate:
                load_pair(context, certificate or self.certificate, (key or self.key) if certificate else self.key)
        except (ssl.SSLError, ValueError) as error:
            raise InputError("TLS", f"a certificate or key cannot be used: {error}") from error
        if self.insecure:
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
        return context


SYSTEM_TLS = Tls()


def load_pair(context: ssl.SSLContext, certificate: str, key: SecretText) -> None:
    """Load a PEM chain and key into a context, which may be in use. Never prompts for a passphrase."""
    with _file(certificate) as chain, _file(key.reveal()) as private:
        context.load_cert_chain(chain, private, password="")


@contextmanager
def _file(text: str) -> Iterator[Path]:
    handle, name = tempfile.mkstemp(prefix="moorage-", suffix=".pem")
    try:
        with os.fdopen(handle, "w") as file:
            file.write(text)
        yield Path(name)
    finally:
        Path(name).unlink()
