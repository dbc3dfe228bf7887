"""The API server's private CA, its server and administrator certificates, and the ServiceAccount signing key.

Leaf certificates are reissued whenever they are due or damaged. A damaged CA or signing key is reported instead,
because replacing it would lock out every existing client.
"""

import ssl
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path

import structlog
from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import ec

from moorage.core.errors import StorageError
from moorage.core.secret import SecretText
from moorage.http import certificates
from moorage.http.certificates import Pair
from moorage.process.files import create_directory, write_atomic

_LEAF_LIFE = timedelta(days=365)
_DAMAGED = (FileNotFoundError, ValueError, TypeError, UnsupportedAlgorithm, x509.InvalidVersion)
_CA_REMEDY = (
    "Restore it from a backup, or delete ca.crt and ca.key to generate a new CA; "
    "stored objects are kept, but clients need the new kubeconfig"
)
_SIGNING_KEY_REMEDY = (
    "Restore it from a backup, or delete it to generate a new key, which revokes all ServiceAccount tokens"
)
log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class Pki:
    """The current certificates and the directory that stores them."""

    folder: Path
    authority: Pair
    server: Pair
    admin: Pair

    def server_context(self) -> ssl.SSLContext:
        """Build the server's context for TLS 1.2 and later.

        A client certificate is optional, and is verified against our CA.
        """
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        self.load_into(context)
        context.verify_mode = ssl.CERT_OPTIONAL
        context.set_alpn_protocols(["http/1.1"])
        context.num_tickets = 0  # a sixth of the handshake, and neither kubectl nor an operator comes back with one
        return context

    def load_into(self, context: ssl.SSLContext) -> None:
        """Use these certificates for the context's new connections."""
        context.load_cert_chain(self.folder / "server.crt", self.folder / "server.key")
        context.load_verify_locations(cadata=self.authority.certificate)


def ensure_pki(folder: Path, hosts: Sequence[str], now: datetime, authority: Pair | None = None) -> Pki:
    """Load the certificates, issuing those that are missing or due for renewal.

    Args:
        hosts: names and addresses of the server.
        authority: the CA of a running server; by default it is loaded from `folder`.

    Raises:
        StorageError: the stored CA is damaged.
    """
    create_directory(folder, 0o700)
    names = tuple(dict.fromkeys(hosts))
    authority = authority or _load_authority(folder, now)
    if _is_due(authority, now):
        authority = _save(folder, "ca", certificates.renew_authority(authority, now))
    server = _load_leaf(folder, "server", authority, names)
    if server is None or _is_due(server, now):
        server = _save(folder, "server", certificates.issue(authority, names, now, _LEAF_LIFE))
    admin = _load_leaf(folder, "admin", authority)
    if admin is None or _is_due(admin, now):
        subject = certificates.subject_of("moorage-admin", "system:masters")
        admin = _save(folder, "admin", certificates.issue_client(authority, subject, now, _LEAF_LIFE))
    return Pki(folder, authority, server, admin)


def signing_key(folder: Path) -> ec.EllipticCurvePrivateKey:
    """Load the key that signs ServiceAccount tokens, generating it on first use.

    Raises:
        StorageError: the stored key is damaged.
    """
    path = folder / "sa.key"
    if path.exists():
        return _load_key(path, _SIGNING_KEY_REMEDY)
    key = ec.generate_private_key(ec.SECP256R1())
    write_atomic(path, certificates.key_pem(key).reveal().encode())
    return key


def _is_due(pair: Pair, now: datetime) -> bool:
    # A certificate is not valid yet if the clock was set back after it was issued.
    return certificates.needs_renewal(pair, now) or now < pair.parsed.not_valid_before_utc


def _load_authority(folder: Path, now: datetime) -> Pair:
    # A key with no certificate at all is left by an interrupted first start, and nobody trusts it yet.
    in_use = (folder / "ca.key").exists() and (folder / "server.crt").exists()
    if in_use or (folder / "ca.crt").exists():
        return _load_pair(folder, "ca", _CA_REMEDY)
    return _save(folder, "ca", certificates.create_authority(f"moorage-ca-{int(now.timestamp())}", now))


def _load_leaf(folder: Path, name: str, authority: Pair, hosts: Sequence[str] = ()) -> Pair | None:
    """The stored pair, if it is intact, signed by `authority` and valid for all `hosts`."""
    if not (folder / f"{name}.crt").exists():
        return None
    try:
        pair = _load_pair(folder, name, "A new certificate is issued automatically")
        pair.parsed.verify_directly_issued_by(authority.parsed)
        if not hosts:
            return pair
        present = pair.parsed.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except StorageError as error:
        log.warning("certificate_damaged", why=str(error))
        return None
    except ValueError, InvalidSignature, x509.ExtensionNotFound:
        return None
    return pair if set(certificates.alternative_names(hosts)) <= set(present) else None


def _load_pair(folder: Path, name: str, remedy: str) -> Pair:
    path = folder / f"{name}.crt"
    key_path = folder / f"{name}.key"
    key = _load_key(key_path, remedy)
    try:
        pair = Pair(path.read_text(), certificates.key_pem(key))
        public_key = pair.parsed.public_key()
    except _DAMAGED as error:
        raise StorageError(str(path), "is missing or is not a PEM certificate", remedy) from error
    if public_key != key.public_key():
        raise StorageError(str(key_path), f"does not match {path.name}", remedy)
    return pair


def _load_key(path: Path, remedy: str) -> ec.EllipticCurvePrivateKey:
    try:
        return certificates.parse_key(SecretText(path.read_text()))
    except _DAMAGED:
        raise StorageError(str(path), "is missing or is not an unencrypted EC private key in PEM", remedy) from None


def _save(folder: Path, name: str, pair: Pair) -> Pair:
    write_atomic(folder / f"{name}.key", pair.key.reveal().encode())
    write_atomic(folder / f"{name}.crt", pair.certificate.encode(), 0o644)
    return pair
