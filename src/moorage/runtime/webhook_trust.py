"""Check that the API server trusts the webhooks' certificate, before the replica reports that it is ready."""

import base64
from contextlib import suppress
from dataclasses import dataclass, field

from cryptography import x509
from cryptography.exceptions import InvalidSignature

from moorage.core.errors import MoorageError
from moorage.core.meta import JsonObject, Key
from moorage.http.certificates import Pair
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden, NotFound
from moorage.kube.resources import MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS

from .install import CONFIGURATION
from .webhook.server import CertificateSource


@dataclass
class TrustCheck:
    """Wraps a certificate source whose caBundle is injected by someone else, such as cert-manager.

    `problem` stays empty once the certificate was trusted: a later mismatch affects every replica alike, so taking
    them all out of the Service would not help.
    """

    source: CertificateSource
    client: Client
    problem: str = field(default="no certificate yet", init=False)

    async def refresh(self) -> Pair:
        pair = await self.source.refresh()
        if self.problem:
            try:
                self.problem = await self._find_problem(pair)
            except MoorageError as error:
                self.problem = f"cannot read the webhook configurations: {error}"
        return pair

    async def _find_problem(self, pair: Pair) -> str:
        chain = x509.load_pem_x509_certificates(pair.certificate.encode())
        for rt in (MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS):
            try:
                configuration = await self.client.get(rt, Key("", CONFIGURATION))
            except NotFound, Forbidden:  # not registered, or managed without giving us access
                continue
            if not all(_trusts(webhook["clientConfig"], chain) for webhook in configuration.get("webhooks") or ()):
                return f"the caBundle of {rt.kind} {CONFIGURATION} does not include the certificate's issuer"
        return ""


def _trusts(client_config: JsonObject, chain: list[x509.Certificate]) -> bool:
    if not client_config.get("caBundle"):
        return "url" in client_config  # the API server's system roots may cover a URL, but never a Service name
    try:
        authorities = x509.load_pem_x509_certificates(base64.b64decode(client_config["caBundle"]))
    except ValueError:
        return False
    return any(item == authority or _is_issued_by(item, authority) for item in chain for authority in authorities)


def _is_issued_by(certificate: x509.Certificate, authority: x509.Certificate) -> bool:
    with suppress(ValueError, TypeError, InvalidSignature):
        certificate.verify_directly_issued_by(authority)
        return True
    return False
