"""TLS for ldap3, whose own checks of the chain and the host name depend on the Python version."""

import ssl
from functools import lru_cache
from ipaddress import ip_address
from typing import Any

from aiohttp.helpers import is_ip_address
from ldap3 import Connection, Tls
from ldap3.core.exceptions import LDAPCertificateError

from moorage.http.tls import client_context


class DirectoryTls(Tls):  # type: ignore[misc]
    """`host` is the name or address in the directory's URL. Without `authorities`, the system's CAs are trusted."""

    def __init__(self, host: str, authorities: str | None, *, verify: bool) -> None:
        super().__init__()
        self._host = host
        self._authorities = authorities
        self._verify = verify

    def wrap_socket(self, connection: Connection, do_handshake: bool = True) -> None:  # noqa: ARG002  it is never False
        is_address = is_ip_address(self._host)

        context = _context(self._authorities, verify=self._verify, is_address=is_address)
        secured = context.wrap_socket(connection.socket, server_hostname=self._host)
        if self._verify and is_address and not _names_address(secured.getpeercert(), self._host):
            secured.close()
            raise LDAPCertificateError("IP address mismatch")
        connection.socket = secured


@lru_cache(maxsize=64)
def _context(authorities: str | None, *, verify: bool, is_address: bool) -> ssl.SSLContext:
    """Build the TLS context for a probe. It is cached, because loading the CAs can cost more than the probe itself."""
    context = client_context(cadata=authorities)
    # Where Keystone's LDAP library is built with OpenSSL, it needs the root CA. A laxer probe could lock users out.
    context.verify_flags &= ~ssl.VERIFY_X509_PARTIAL_CHAIN
    context.check_hostname = verify and not is_address
    context.verify_mode = ssl.CERT_REQUIRED if verify else ssl.CERT_NONE
    return context


def _names_address(certificate: Any, address: str) -> bool:
    """Whether the certificate is issued for this IP address.

    Unlike OpenSSL's check, Keystone's LDAP library also accepts an address as the common name.
    """
    names = [(kind, name) for kind, name in certificate.get("subjectAltName", ()) if kind in ("DNS", "IP Address")]
    if not names:
        return any(("commonName", address) in attributes for attributes in certificate["subject"])

    return ip_address(address) in {ip_address(name) for kind, name in names if kind == "IP Address"}
