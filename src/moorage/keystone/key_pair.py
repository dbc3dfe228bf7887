"""Generate and validate the SAML service provider's key pair (ADR 0013)."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import lru_cache
from typing import Final

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
    load_pem_private_key,
)
from cryptography.x509.oid import NameOID

CERTIFICATE: Final = "tls.crt"
KEY: Final = "tls.key"
_BITS: Final = 2048
_BACKDATE: Final = timedelta(hours=1)
_VALIDITY: Final = timedelta(days=3652)


@dataclass(frozen=True, slots=True)
class Pair:
    """Certificate and private key, both PEM."""

    certificate: bytes
    key: bytes = field(repr=False)


def generate_pair(name: str, now: datetime) -> Pair:
    """Generate an RSA-2048 key and a self-signed certificate, valid from an hour ago for ten years."""
    key = rsa.generate_private_key(public_exponent=65537, key_size=_BITS)
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name[:64])])
    builder = (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(subject)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - _BACKDATE)
        .not_valid_after(now + _VALIDITY)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
    )
    certificate = builder.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM)
    return Pair(certificate, key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, NoEncryption()))


def read_pair(data: Mapping[str, bytes]) -> Pair | str:
    """Return the pair in a TLS Secret's data, or an error message.

    The key must be unencrypted RSA and match the first certificate of the chain.
    """
    for name in (CERTIFICATE, KEY):
        if not data.get(name):
            return f"{name} is missing or empty"
    return _pair(data[CERTIFICATE], data[KEY])


@lru_cache(maxsize=64)
def _pair(certificate: bytes, key: bytes) -> Pair | str:
    """Validate a certificate and its key, and return the pair or the reason why it is unusable.

    The result is cached, because validating an RSA key takes about 100 ms.
    """
    try:
        found = x509.load_pem_x509_certificates(certificate)[0]
    except ValueError:
        return f"{CERTIFICATE} is not a PEM certificate"
    try:
        private = load_pem_private_key(key, None)
    except ValueError, TypeError:
        return f"{KEY} is not an unencrypted PEM private key"
    if not isinstance(private, rsa.RSAPrivateKey):
        return f"{KEY} is not an RSA key"
    if _public(private.public_key()) != _public(found.public_key()):
        return f"{KEY} does not belong to {CERTIFICATE}"
    return Pair(certificate, key)


def _public(key: object) -> bytes:
    shown: bytes = key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)  # type: ignore[attr-defined]
    return shown


def not_after(certificate: bytes) -> datetime | None:
    """Return a PEM certificate's expiry, or None if it is unreadable."""
    try:
        return x509.load_pem_x509_certificates(certificate)[0].not_valid_after_utc
    except ValueError:
        return None
