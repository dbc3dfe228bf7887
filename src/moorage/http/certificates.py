"""Generate the CA, server and client certificates for Moorage's own servers."""

import ipaddress
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID, ObjectIdentifier

from moorage.core.secret import SecretText

AUTHORITY_LIFE = timedelta(days=3650)
LEAF_LIFE = timedelta(days=90)
_BACKDATED = timedelta(minutes=5)


@dataclass(frozen=True, slots=True)
class Pair:
    certificate: str
    key: SecretText

    @property
    def parsed(self) -> x509.Certificate:
        return x509.load_pem_x509_certificate(self.certificate.encode())


def create_authority(name: str, now: datetime, life: timedelta = AUTHORITY_LIFE) -> Pair:
    """Generate a self-signed CA."""
    return _self_signed(subject_of(name), ec.generate_private_key(ec.SECP256R1()), now, life)


def renew_authority(authority: Pair, now: datetime) -> Pair:
    """Extend a CA. Its key and subject are kept, so the old and new certificates verify the same leaves."""
    return _self_signed(authority.parsed.subject, parse_key(authority.key), now, AUTHORITY_LIFE)


def parse_key(pem: SecretText) -> ec.EllipticCurvePrivateKey:
    """Parse an unencrypted private key; raise ValueError unless it is an elliptic curve key."""
    key = serialization.load_pem_private_key(pem.reveal().encode(), None)
    if not isinstance(key, ec.EllipticCurvePrivateKey):
        raise ValueError("the key is not an elliptic curve key")
    return key


def _self_signed(subject: x509.Name, key: ec.EllipticCurvePrivateKey, now: datetime, life: timedelta) -> Pair:
    builder = (
        _builder(subject, subject, key.public_key(), now, life)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(_key_usage(signs=True), critical=True)
    )
    return Pair(_pem(builder.sign(key, hashes.SHA256())), key_pem(key))


def issue(authority: Pair, names: Sequence[str], now: datetime, life: timedelta = LEAF_LIFE) -> Pair:
    """Issue a server certificate for DNS names and IP addresses. It never outlives its CA."""
    return _issue(authority, subject_of(names[0][:64]), names, now, life)


def issue_client(authority: Pair, subject: x509.Name, now: datetime, life: timedelta = LEAF_LIFE) -> Pair:
    """Issue a client certificate. It never outlives its CA."""
    return _issue(authority, subject, (), now, life)


def _issue(authority: Pair, subject: x509.Name, names: Sequence[str], now: datetime, life: timedelta) -> Pair:
    issuer = authority.parsed
    signer = parse_key(authority.key)
    life = min(life, issuer.not_valid_after_utc - now)
    key = ec.generate_private_key(ec.SECP256R1())
    purpose: ObjectIdentifier = ExtendedKeyUsageOID.SERVER_AUTH if names else ExtendedKeyUsageOID.CLIENT_AUTH
    builder = (
        _builder(subject, issuer.subject, key.public_key(), now, life)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(_key_usage(signs=False), critical=True)
        .add_extension(x509.ExtendedKeyUsage([purpose]), critical=False)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()), critical=False)
    )
    if names:
        builder = builder.add_extension(alternative_names(names), critical=False)
    return Pair(_pem(builder.sign(signer, hashes.SHA256())), key_pem(key))


def needs_renewal(pair: Pair, now: datetime) -> bool:
    """Return whether two thirds of the certificate's lifetime have passed."""
    certificate = pair.parsed
    life = certificate.not_valid_after_utc - certificate.not_valid_before_utc
    return now >= certificate.not_valid_before_utc + life * 2 / 3


def unexpired_bundle(bundle: str, now: datetime) -> str:
    """Return the unexpired certificates of a PEM bundle, or an empty string if it cannot be parsed."""
    try:
        found = x509.load_pem_x509_certificates(bundle.encode())
    except ValueError:
        return ""
    return "".join(_pem(item) for item in found if item.not_valid_after_utc > now)


def subject_of(name: str, organization: str = "") -> x509.Name:
    """Build a subject. Kubernetes reads the common name as the user and the organization as the group."""
    group = [x509.NameAttribute(NameOID.ORGANIZATION_NAME, organization)] if organization else []
    return x509.Name([*group, x509.NameAttribute(NameOID.COMMON_NAME, name)])


def alternative_names(names: Sequence[str]) -> x509.SubjectAlternativeName:
    return x509.SubjectAlternativeName([general_name(name) for name in names])


def general_name(name: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(name))
    except ValueError:
        return x509.DNSName(name)


def _builder(
    subject: x509.Name, issuer: x509.Name, key: ec.EllipticCurvePublicKey, now: datetime, life: timedelta
) -> x509.CertificateBuilder:
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - _BACKDATED)
        .not_valid_after(now + life)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
    )


def _key_usage(*, signs: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=True,
        key_cert_sign=signs,
        crl_sign=signs,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )


def _pem(certificate: x509.Certificate) -> str:
    return certificate.public_bytes(serialization.Encoding.PEM).decode()


def key_pem(key: ec.EllipticCurvePrivateKey) -> SecretText:
    """Encode a private key as unencrypted PKCS #8 PEM."""
    text = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    return SecretText(text.decode())
