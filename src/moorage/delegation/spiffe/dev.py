"""A local SPIFFE authority for trials and tests. It attests nothing and keeps its keys unencrypted on disk."""

import base64
import json
import secrets
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final, Self

from cryptography import x509
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID
from joserfc import jws
from joserfc.errors import JoseError
from joserfc.jwk import ECKey

from moorage.core.errors import InputError
from moorage.http.certificates import general_name
from moorage.process.files import create_directory, write_atomic

_CA_LIFETIME: Final = timedelta(days=3650)
_BACKDATE: Final = timedelta(minutes=5)
_JWT_LIFETIME: Final = 300


@dataclass(frozen=True)
class DevAuthority:
    directory: Path
    certificate: x509.Certificate
    ca_key: ECKey = field(repr=False)
    jwt_key: ECKey = field(repr=False)

    @classmethod
    def create(cls, directory: Path, trust_domain: str) -> Self:
        """Generate an authority, and write bundle.json, ca.pem, ca.key and jwt.key."""
        ca_key = ECKey.generate_key()
        jwt_key = ECKey.generate_key()
        assert ca_key.private_key
        name = _name(f"Moorage development CA {secrets.token_hex(4)}")
        certificate = (
            _template(ca_key, f"spiffe://{trust_domain}", (), _CA_LIFETIME, ca=True)
            .subject_name(name)
            .issuer_name(name)
            .sign(ca_key.private_key, SHA256())
        )
        encoded = base64.b64encode(certificate.public_bytes(Encoding.DER)).decode()
        keys = [
            {**ca_key.as_dict(private=False), "use": "x509-svid", "x5c": [encoded]},
            {**jwt_key.as_dict(private=False), "use": "jwt-svid", "kid": jwt_key.thumbprint()},
        ]
        create_directory(directory, 0o700)
        write_atomic(directory / "ca.key", ca_key.as_pem(private=True))
        write_atomic(directory / "jwt.key", jwt_key.as_pem(private=True))
        write_atomic(directory / "ca.pem", certificate.public_bytes(Encoding.PEM), 0o644)
        write_atomic(directory / "bundle.json", json.dumps({"keys": keys}, indent=2).encode(), 0o644)
        return cls(directory, certificate, ca_key, jwt_key)

    @classmethod
    def load(cls, directory: Path) -> Self:
        try:
            certificate = x509.load_pem_x509_certificate((directory / "ca.pem").read_bytes())
            ca_key, jwt_key = (ECKey.import_key((directory / name).read_bytes()) for name in ("ca.key", "jwt.key"))
        except OSError, ValueError, TypeError, JoseError:
            fix = "Create them with `moorage delegation init --dev`"
            raise InputError(str(directory), "cannot load ca.pem, ca.key and jwt.key", fix) from None
        return cls(directory, certificate, ca_key, jwt_key)

    def x509_svid(
        self, spiffe_id: str, stem: Path, *, hosts: Iterable[str] = (), lifetime: timedelta = timedelta(days=30)
    ) -> tuple[Path, Path]:
        """Write STEM.pem and STEM.key, and return their paths. The ID is not validated."""
        assert self.ca_key.private_key
        key = ECKey.generate_key()
        purposes = [ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH]
        certificate = (
            _template(key, spiffe_id, hosts, lifetime, ca=False)
            .subject_name(_name("Moorage development SVID"))
            .issuer_name(self.certificate.subject)
            .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(self.ca_key.public_key), critical=False)
            .add_extension(x509.ExtendedKeyUsage(purposes), critical=False)
            .sign(self.ca_key.private_key, SHA256())
        )
        cert_file = Path(f"{stem}.pem")
        key_file = Path(f"{stem}.key")
        create_directory(stem.parent)
        write_atomic(key_file, key.as_pem(private=True))
        write_atomic(cert_file, certificate.public_bytes(Encoding.PEM), 0o644)
        return cert_file, key_file

    def jwt_svid(self, spiffe_id: str, audience: str | Sequence[str] | None, **claims: object) -> str:
        """Sign a JWT-SVID. `claims` override the defaults, and a claim set to None is left out."""
        now = int(time.time())
        defaults = {"sub": spiffe_id, "aud": audience, "iat": now, "exp": now + _JWT_LIFETIME}
        merged = {**defaults, "jti": secrets.token_hex(16), **claims}
        payload = json.dumps({name: value for name, value in merged.items() if value is not None})
        header = {"alg": "ES256", "kid": self.jwt_key.thumbprint(), "typ": "JWT"}
        return jws.serialize_compact(header, payload, self.jwt_key)


def _name(organization: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.ORGANIZATION_NAME, organization)])


def _template(key: ECKey, uri: str, hosts: Iterable[str], lifetime: timedelta, *, ca: bool) -> x509.CertificateBuilder:
    now = datetime.now(UTC)
    names = [x509.UniformResourceIdentifier(uri), *map(general_name, hosts)]
    usage = x509.KeyUsage(
        digital_signature=not ca,
        key_cert_sign=ca,
        crl_sign=ca,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )
    return (
        x509.CertificateBuilder()
        .public_key(key.public_key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(min(now, now + lifetime) - _BACKDATE)
        .not_valid_after(now + lifetime)
        .add_extension(x509.BasicConstraints(ca=ca, path_length=None), critical=True)
        .add_extension(usage, critical=True)
        .add_extension(x509.SubjectAlternativeName(names), critical=False)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key), critical=False)
    )
