"""Render deterministic SAML service provider metadata (SAML 2.0 Metadata, section 2.4)."""

import base64
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final
from xml.sax.saxutils import escape

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding

from moorage.keystone.backend_settings.federation.sidecar import mellon_path

_MD: Final = "urn:oasis:names:tc:SAML:2.0:metadata"
_DS: Final = "http://www.w3.org/2000/09/xmldsig#"
_PROTOCOL: Final = "urn:oasis:names:tc:SAML:2.0:protocol"
_BINDINGS: Final = "urn:oasis:names:tc:SAML:2.0:bindings"
_NAME_ID: Final = "urn:oasis:names:tc:SAML:1.1:nameid-format:unspecified"
"""Without a format, mellon requests transient IDs, which would create a new user at each login."""


@dataclass(frozen=True, slots=True)
class SpMetadata:
    entity_id: str
    document: bytes


def sp_metadata(base: str, provider: str, protocol: str, certificates: tuple[bytes, ...]) -> SpMetadata:
    """Build the descriptor. Raises ValueError for an invalid certificate.

    Args:
        base: the public URL without `/v3`.
        certificates: the active PEM certificate, then staged ones, which are published for signing only.
    """
    endpoints = base + mellon_path(provider, protocol)
    entity_id = f"{endpoints}/metadata"
    return SpMetadata(entity_id, "".join(f"{line}\n" for line in _lines(endpoints, entity_id, certificates)).encode())


def _lines(endpoints: str, entity_id: str, certificates: tuple[bytes, ...]) -> Iterator[str]:
    yield '<?xml version="1.0" encoding="UTF-8"?>'
    yield f'<md:EntityDescriptor xmlns:md="{_MD}" xmlns:ds="{_DS}" entityID="{_attribute(entity_id)}">'
    signing = 'AuthnRequestsSigned="false" WantAssertionsSigned="true"'
    yield f'  <md:SPSSODescriptor {signing} protocolSupportEnumeration="{_PROTOCOL}">'
    for certificate in certificates:
        yield _key("signing", certificate)
    yield _key("encryption", certificates[0])
    # Prefer POST. mellon cannot verify a logout response sent by Redirect and shows an error page.
    for binding in ("HTTP-POST", "HTTP-Redirect"):
        yield f'    <md:SingleLogoutService Binding="{_BINDINGS}:{binding}" Location="{_attribute(endpoints)}/logout"/>'
    yield f"    <md:NameIDFormat>{_NAME_ID}</md:NameIDFormat>"
    where = f'Binding="{_BINDINGS}:HTTP-POST" Location="{_attribute(endpoints)}/postResponse"'
    yield f'    <md:AssertionConsumerService index="0" isDefault="true" {where}/>'
    yield "  </md:SPSSODescriptor>"
    yield "</md:EntityDescriptor>"


def _key(use: str, certificate: bytes) -> str:
    der = x509.load_pem_x509_certificates(certificate)[0].public_bytes(Encoding.DER)
    content = f"<ds:X509Data><ds:X509Certificate>{base64.b64encode(der).decode()}</ds:X509Certificate></ds:X509Data>"
    return f'    <md:KeyDescriptor use="{use}"><ds:KeyInfo>{content}</ds:KeyInfo></md:KeyDescriptor>'


def _attribute(text: str) -> str:
    return escape(text, {'"': "&quot;"})
