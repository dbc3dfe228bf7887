"""Keep the trust domain's bundle current, from a file, a bundle endpoint or the Workload API."""

import asyncio
import base64
import math
import ssl
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import aiohttp
import structlog
from aiohttp.connector import Connection
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from joserfc.errors import JoseError
from joserfc.jwk import ECKey, RSAKey
from pydantic import BaseModel, ValidationError

from moorage.core.errors import ExternalError, InputError, MoorageError
from moorage.delegation.config import SpiffeOptions
from moorage.delegation.errors import Unavailable, describe
from moorage.http.tls import client_context
from moorage.process.supervision import spawn

from .ids import SpiffeId, matches, parse_id, parse_pattern

MAX_BUNDLE_BYTES: Final = 1 << 20
FETCH_TIMEOUT: Final = 5
POLL_INTERVAL: Final = 2
DEFAULT_REFRESH_HINT: Final = 300
RETRY_INTERVAL: Final = 10
FORCED_REFRESH_INTERVAL: Final = 10

JwtKey = ECKey | RSAKey
_log = structlog.get_logger(__name__)


@dataclass(frozen=True)
class Bundle:
    roots: frozenset[bytes] = frozenset()
    """X.509 authorities in DER."""
    jwt_keys: Mapping[str, JwtKey] = field(default_factory=dict)
    sequence: int | None = None
    refresh_hint: int | None = None
    own_svid: bytes = field(default=b"", repr=False)
    """This process's certificate chain and private key in PEM. Only the Workload API supplies them."""

    def load_roots(self, context: ssl.SSLContext) -> None:
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # an authority need not be self-signed
        if self.roots:
            context.load_verify_locations(cadata=b"".join(self.roots))


class _Document(BaseModel):
    keys: list[dict[str, Any]] | None
    spiffe_sequence: int | None = None
    spiffe_refresh_hint: int | None = None


def parse_bundle(content: bytes) -> Bundle:
    """Parse the SPIFFE bundle format, or raise ValueError. Keys for unknown uses are skipped."""
    try:
        document = _Document.model_validate_json(content)
    except ValidationError as error:
        raise ValueError(f"not a SPIFFE bundle ({describe(error)})") from None
    roots: set[bytes] = set()
    jwt_keys: dict[str, JwtKey] = {}
    for index, key in enumerate(document.keys or ()):
        try:
            if key.get("use") == "x509-svid":
                roots.add(x509.load_der_x509_certificate(base64.b64decode(key["x5c"][0])).public_bytes(Encoding.DER))
            elif key.get("use") == "jwt-svid" and key["kty"] in ("EC", "RSA"):
                jwk = key | {"use": "sig"}  # joserfc knows only the uses of RFC 7517
                jwt_keys[key["kid"]] = ECKey.import_key(jwk) if key["kty"] == "EC" else RSAKey.import_key(jwk)
        except JoseError, LookupError, TypeError, ValueError, x509.InvalidVersion:
            raise ValueError(f"keys[{index}] is not a valid {key['use']} authority") from None
    return Bundle(frozenset(roots), jwt_keys, document.spiffe_sequence, document.spiffe_refresh_hint)


def svid_id(leaf: x509.Certificate) -> SpiffeId:
    """Return the ID of an X.509-SVID, or raise ValueError. The caller verifies the chain and the dates."""
    try:
        names = leaf.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        usage = leaf.extensions.get_extension_for_class(x509.KeyUsage).value
    except x509.ExtensionNotFound, x509.DuplicateExtension, x509.UnsupportedGeneralNameType:
        raise ValueError("an SVID must have a URI SAN and a key usage") from None
    is_ca = any(isinstance(item.value, x509.BasicConstraints) and item.value.ca for item in leaf.extensions)
    if is_ca or usage.key_cert_sign or usage.crl_sign or not usage.digital_signature:
        raise ValueError("an SVID must have the digitalSignature usage and must not be a CA")
    uris = names.get_values_for_type(x509.UniformResourceIdentifier)
    if len(uris) != 1:
        raise ValueError("an SVID must have exactly one URI SAN")
    return parse_id(uris[0])


def _read_file(path: Path) -> Bundle:
    with path.open("rb") as file:
        content = file.read(MAX_BUNDLE_BYTES + 1)
    if len(content) > MAX_BUNDLE_BYTES:
        raise ValueError(f"larger than {MAX_BUNDLE_BYTES} bytes")
    if b"-----BEGIN CERTIFICATE-----" not in content:
        return parse_bundle(content)
    return Bundle(frozenset(root.public_bytes(Encoding.DER) for root in x509.load_pem_x509_certificates(content)))


def _read_workload_api(address: str, trust_domain: str) -> Bundle:
    """Ask the agent once. Unlike a silent stream, a reply proves that the agent still works."""
    # gRPC is slow to import and large, and the other sources do not need it.
    from spiffe import TrustDomain, WorkloadApiClient
    from spiffe.errors import PySpiffeError

    try:
        domain = TrustDomain(trust_domain)
        with WorkloadApiClient(address, default_timeout=FETCH_TIMEOUT) as client:
            context = client.fetch_x509_context()
            jwt_bundle = client.fetch_jwt_bundles().get_bundle_for_trust_domain(domain)
    except PySpiffeError as error:
        raise ValueError(str(error)) from None
    x509_bundle = context.x509_bundle_set.get_bundle_for_trust_domain(domain)
    if x509_bundle is None:
        raise ValueError(f"the agent has no bundle for spiffe.trust_domain {trust_domain}")
    jwt_keys: dict[str, JwtKey] = {}
    for kid, key in jwt_bundle.jwt_authorities.items() if jwt_bundle else ():
        if isinstance(key, ec.EllipticCurvePublicKey):
            jwt_keys[kid] = ECKey.import_key(key)
        elif isinstance(key, rsa.RSAPublicKey):
            jwt_keys[kid] = RSAKey.import_key(key)
    svid = context.default_svid
    chain = b"".join(certificate.public_bytes(Encoding.PEM) for certificate in svid.cert_chain)
    return Bundle(
        frozenset(root.public_bytes(Encoding.DER) for root in x509_bundle.x509_authorities),
        jwt_keys,
        own_svid=chain + svid.private_key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()),
    )


class _Response(aiohttp.ClientResponse):
    """Keeps the server's certificate, because aiohttp releases the connection of a short response at once."""

    certificate = b""

    async def start(self, connection: Connection) -> aiohttp.ClientResponse:
        if connection.transport and (tls := connection.transport.get_extra_info("ssl_object")):
            self.certificate = tls.getpeercert(binary_form=True)
        return await super().start(connection)


async def _download(url: str, context: ssl.SSLContext, server: SpiffeId | None) -> Bundle:
    async with (
        aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(FETCH_TIMEOUT), response_class=_Response) as session,
        session.get(url, ssl=context, allow_redirects=False) as response,
    ):
        assert isinstance(response, _Response)
        if server and not matches(server, presented := svid_id(x509.load_der_x509_certificate(response.certificate))):
            raise ValueError(f"the server is {presented}, which is not spiffe.bundle_endpoint_spiffe_id")
        if response.status != 200:
            raise ValueError(f"HTTP status {response.status}")
        content = bytearray()
        async for chunk in response.content.iter_any():
            content += chunk
            if len(content) > MAX_BUNDLE_BYTES:
                raise ValueError(f"larger than {MAX_BUNDLE_BYTES} bytes")
    return parse_bundle(bytes(content))


class TrustBundles:
    """The last good bundle. Nothing is trusted before the first `refresh`."""

    def __init__(self, options: SpiffeOptions) -> None:
        self.options = options
        self.current = Bundle()
        self._loaded_at: float | None = None
        self._forced_at = -math.inf
        self._forced: asyncio.Task[bool] | None = None
        self._sequence = 0
        self._failure = ""
        self._lock = asyncio.Lock()

    async def refresh(self) -> None:
        """Read the source. On failure, keep the previous bundle and raise a MoorageError that names the option."""
        async with self._lock:
            try:
                bundle = await self._fetch()
                # Later on, an empty bundle is how a trust domain revokes all of its keys.
                if self._loaded_at is None and not (bundle.roots or bundle.jwt_keys):
                    raise ValueError("the bundle has no x509-svid or jwt-svid authority")
            except (OSError, ValueError, aiohttp.ClientError, x509.InvalidVersion) as error:
                raise self._error(str(error).rstrip(".") or type(error).__name__) from None
            if (bundle.roots, bundle.jwt_keys.keys()) != (self.current.roots, self.current.jwt_keys.keys()):
                _log.info("trust bundle loaded", roots=len(bundle.roots), jwt_keys=len(bundle.jwt_keys))
            self.current, self._loaded_at, self._failure = bundle, time.time(), ""

    async def watch(self) -> None:
        """Refresh periodically until cancelled."""
        healthy = True
        while True:
            hint = max(self.current.refresh_hint or DEFAULT_REFRESH_HINT, 1)
            interval = min(hint if self.options.bundle_endpoint else POLL_INTERVAL, self.options.bundle_max_stale / 2)
            await asyncio.sleep(interval if healthy else min(interval, RETRY_INTERVAL))
            healthy = await self._try_refresh()

    def check(self) -> None:
        """Raise Unavailable if the bundle is too old to be trusted."""
        if self._loaded_at is None or time.time() - self._loaded_at > self.options.bundle_max_stale:
            raise Unavailable("trust bundle", self._failure or "not refreshed within spiffe.bundle_max_stale")

    async def jwt_key(self, kid: str) -> JwtKey | None:
        """Find a JWT authority. An unknown one may be new, so it triggers a shared, rate-limited refresh."""
        if kid not in self.current.jwt_keys:
            idle = self._forced is None or self._forced.done()
            if idle and abs(time.time() - self._forced_at) >= FORCED_REFRESH_INTERVAL:
                self._forced_at, self._forced = time.time(), spawn(self._try_refresh(), "trust bundle refresh")
            if self._forced:
                await asyncio.wait([self._forced])
        self.check()
        return self.current.jwt_keys.get(kid)

    async def close(self) -> None:
        if self._forced:
            self._forced.cancel()
            await asyncio.wait([self._forced])

    async def _try_refresh(self) -> bool:
        try:
            await self.refresh()
        except MoorageError as error:
            if str(error) != self._failure:
                _log.warning("trust bundle refresh failed", error=str(error))
            self._failure = str(error)
            return False
        return True

    async def _fetch(self) -> Bundle:
        options = self.options
        if options.bundle_file:
            return await asyncio.to_thread(_read_file, options.bundle_file)
        if options.workload_api_socket:
            return await asyncio.to_thread(_read_workload_api, options.workload_api_socket, options.trust_domain)
        assert options.bundle_endpoint
        bundle = await _download(options.bundle_endpoint, *await asyncio.to_thread(self._endpoint_trust))
        sequence = bundle.sequence or 0
        if sequence < self._sequence:
            raise ValueError(f"spiffe_sequence went back from {self._sequence} to {sequence}")
        self._sequence = sequence
        return bundle

    def _endpoint_trust(self) -> tuple[ssl.SSLContext, SpiffeId | None]:
        options = self.options
        try:
            if options.bundle_profile == "https_web":
                return client_context(cafile=options.bundle_endpoint_ca_file), None
            assert options.bundle_endpoint_spiffe_id
            assert options.bundle_endpoint_ca_file
            server = parse_pattern(options.bundle_endpoint_spiffe_id)
            # An endpoint in our own trust domain rotates with the bundle that it serves.
            self_serving = server.trust_domain == options.trust_domain and self.current.roots
            trusted = self.current if self_serving else _read_file(options.bundle_endpoint_ca_file)
        except (OSError, ValueError) as error:
            raise InputError("spiffe.bundle_endpoint_ca_file", str(error), "Supply CA certificates in PEM") from None
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False  # the SPIFFE ID is checked instead
        trusted.load_roots(context)
        return context, server

    def _error(self, reason: str) -> MoorageError:
        if self.options.bundle_file:
            return InputError("spiffe.bundle_file", reason, "Export it with `spire-server bundle show -format spiffe`")
        if self.options.bundle_endpoint:
            return ExternalError("spiffe.bundle_endpoint", reason, "Check the URL, bundle_profile and the CA file")
        fix = "Check that the agent is running and has a registration entry for this process"
        return ExternalError("spiffe.workload_api_socket", reason, fix)
