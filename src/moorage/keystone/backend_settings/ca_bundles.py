"""Validate and normalize user-supplied CA bundles.

All OIDC providers share one CA file, and so do all directories. TLS libraries reject a whole file if one certificate is
unreadable, so each certificate is parsed and re-encoded before it is added. cryptography's PEM loader cannot find the
blocks: it skips a last block that was cut short, and refuses a whole bundle for one bad certificate or blank line.
"""

import base64
import binascii
import re
from functools import lru_cache
from typing import Final

_BLOCK: Final = re.compile(rb"-----BEGIN CERTIFICATE-----(.*?)-----END CERTIFICATE-----", re.DOTALL)
_MARK: Final = b"-----BEGIN "
_TRUSTED_FOR_SERVERS: Final = bytes.fromhex("300c300a06082b06010505070301")
"""What `openssl x509 -addtrust serverAuth` appends to a certificate."""


class UnusableBundle(ValueError):
    """An unreadable CA bundle. The message never includes its content."""


@lru_cache(maxsize=64)
def certificates(bundle: bytes) -> tuple[bytes, ...]:
    """Return the distinct PEM certificates in order, without surrounding text.

    Raises:
        UnusableBundle: the bundle is empty, or has a block that is not a readable certificate.
    """
    found = _BLOCK.findall(bundle)
    if not found:
        raise UnusableBundle("contains no certificate: add the CA certificates in PEM format")
    if bundle.count(_MARK) != len(found):
        raise UnusableBundle("contains a PEM block that is not a complete certificate: keep only certificates")
    return tuple(dict.fromkeys(_certificate(block, number) for number, block in enumerate(found, start=1)))


def blocks(bundle: bytes) -> bytes:
    """Extract the PEM certificate blocks without parsing them."""
    return b"\n".join(found[0] for found in _BLOCK.finditer(bundle))


@lru_cache(maxsize=256)
def readable(bundle: bytes) -> tuple[bytes, ...]:
    """Return the certificates that every TLS library accepts. Debian 12's libldap uses the stricter GnuTLS."""
    return tuple(found for block in _BLOCK.findall(bundle) for found in _readable(block))


@lru_cache(maxsize=256)
def trusted_intermediates(bundle: bytes) -> tuple[bytes, ...]:
    """Return the certificates whose issuer the bundle lacks, marked as trusted in OpenSSL's own format.

    libldap trusts such a CA as it is with GnuTLS, but only in this format with OpenSSL. GnuTLS skips the format.
    """
    import ssl
    import warnings

    from cryptography import x509
    from cryptography.hazmat.primitives.serialization import Encoding

    with warnings.catch_warnings(action="ignore"):  # some public CAs have the serial number zero
        parsed = [x509.load_pem_x509_certificate(item) for item in readable(bundle)]

    subjects = {item.subject for item in parsed}
    rootless = [item.public_bytes(Encoding.DER) for item in parsed if item.issuer not in subjects]
    marked = [ssl.DER_cert_to_PEM_cert(content + _TRUSTED_FOR_SERVERS) for content in rootless]
    return tuple(text.replace(" CERTIFICATE-", " TRUSTED CERTIFICATE-").encode() for text in marked)


def _readable(block: bytes) -> tuple[bytes, ...]:
    try:
        found = _certificate(block, 0)
    except UnusableBundle:
        return ()
    return (found,) if _is_well_formed(base64.b64decode(b"".join(block.split()))) else ()


def _is_well_formed(content: bytes) -> bool:
    """Whether this is exactly one certificate, with every part readable."""
    import warnings

    from cryptography import x509
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.serialization import Encoding

    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # some public CAs have the serial number zero
            found = x509.load_der_x509_certificate(content)
            parts = found.public_key(), found.extensions, found.subject, found.issuer, found.signature_hash_algorithm
            signed = found.tbs_certificate_bytes
            lasts = found.not_valid_before_utc < found.not_valid_after_utc
            extended = found.version is x509.Version.v3 or not len(found.extensions)
            numbered = found.serial_number >= 0
    except ValueError, UnsupportedAlgorithm, x509.InvalidVersion, x509.DuplicateExtension:
        return False
    rest = content[content.index(signed) + len(signed) :]
    agrees = rest[: 2 + rest[1]] in signed  # the outer and inner signature algorithms match
    whole = found.public_bytes(Encoding.DER) == content
    return bool(parts) and lasts and extended and numbered and agrees and whole


def _certificate(block: bytes, number: int) -> bytes:
    import ssl

    try:
        content = base64.b64decode(b"".join(block.split()), validate=True)
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=content)
    except binascii.Error, ssl.SSLError, ValueError:
        raise UnusableBundle(
            f"certificate {number} of the bundle cannot be read: replace it with a complete PEM certificate"
        ) from None
    return ssl.DER_cert_to_PEM_cert(content).encode()
