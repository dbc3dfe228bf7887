"""TLS for a listener, with certificates and roots that rotate, and client authentication by X.509-SVID."""

import os
import ssl
from typing import NamedTuple
from weakref import WeakKeyDictionary

import structlog
from cryptography import x509

from moorage.core.errors import InputError
from moorage.delegation.config import CertificateOptions
from moorage.delegation.errors import invalid_client
from moorage.process.files import MEDIUM_FILE, read_limited
from moorage.process.linux import memfd_create

from .bundles import Bundle, TrustBundles, svid_id
from .ids import SpiffeId

_log = structlog.get_logger(__name__)


class _Peer(NamedTuple):
    spiffe_id: SpiffeId
    root: bytes
    not_before: float
    not_after: float


class ServerTls:
    """Without `bundles`, clients are not asked for a certificate. With them, refresh them first."""

    def __init__(self, certificate: CertificateOptions, bundles: TrustBundles | None) -> None:
        self._certificate = certificate
        self._bundles = bundles
        self._option = "interface_internal.cert_file" if bundles else "interface_public.cert_file"
        self._peers: WeakKeyDictionary[ssl.SSLObject, _Peer] = WeakKeyDictionary()
        self._failure = ""
        try:
            self._load(self._read_identity())
        except OSError as error:
            fix = "Supply a PEM certificate chain, and its unencrypted key in key_file"
            raise InputError(self._option, f"cannot load the certificate and key ({error})", fix) from None
        # Roots cannot be removed from a context, so each handshake switches to the latest one.
        # OpenSSL runs this callback even if the client sends no server name.
        self.context = self._new_context()
        self.context.sni_callback = self._select_context

    def peer_id(self, ssl_object: ssl.SSLObject | None, now: float) -> SpiffeId | None:
        """Identify the client, or return None if it sent no certificate. Call this for every request.

        Raises `invalid_client` for an SVID that is not valid now, and Unavailable if the bundle is stale.
        """
        if ssl_object is None or self._bundles is None:
            return None
        peer = self._peers.get(ssl_object)
        if peer is None:
            if ssl_object.getpeercert(binary_form=True) is None:
                return None
            peer = self._peers[ssl_object] = _parse_peer(ssl_object.get_verified_chain())
        self._bundles.check()
        if peer.spiffe_id.trust_domain != self._bundles.options.trust_domain:
            raise invalid_client("client certificate: the SVID belongs to another trust domain")
        if peer.root not in self._bundles.current.roots:
            raise invalid_client("client certificate: its CA is no longer trusted; reconnect with a current SVID")
        if not peer.not_before <= now <= peer.not_after:
            raise invalid_client("client certificate: expired or not yet valid; reconnect with a current SVID")
        return peer.spiffe_id

    @property
    def _bundle(self) -> Bundle:
        return self._bundles.current if self._bundles else Bundle()

    def _read_identity(self) -> bytes:
        if self._certificate.cert_file and self._certificate.key_file:
            return (
                read_limited(self._certificate.cert_file, MEDIUM_FILE)
                + b"\n"
                + read_limited(self._certificate.key_file, MEDIUM_FILE)
            )
        return self._bundle.own_svid

    def _new_context(self) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        if self._bundles:
            context.verify_mode = ssl.CERT_OPTIONAL
            context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
            # A resumed session skips chain verification, and Python can turn resumption off only in TLS 1.3.
            context.minimum_version = ssl.TLSVersion.TLSv1_3
            context.num_tickets = 0
        return context

    def _load(self, identity: bytes) -> None:
        context = self._new_context()
        # The ssl module loads keys only by path. A memory file keeps a Workload API key off the disk.
        with os.fdopen(memfd_create("svid"), "wb") as file:
            file.write(identity)
            file.flush()
            context.load_cert_chain(f"/proc/self/fd/{file.fileno()}", password="")  # never prompt
        self._bundle.load_roots(context)
        self._latest, self._identity, self._roots = context, identity, self._bundle.roots

    def _select_context(self, connection: ssl.SSLObject | ssl.SSLSocket, _name: str | None, _context: object) -> None:
        if self._roots != self._bundle.roots:
            self._load(self._identity)
        try:
            if (identity := self._read_identity()) != self._identity:
                self._load(identity)
            self._failure = ""
        except OSError as error:
            # The two files do not match while they are replaced one after the other.
            if str(error) != self._failure:
                _log.warning("keeping the previous certificate", option=self._option, error=str(error))
            self._failure = str(error)
        connection.context = self._latest


def _parse_peer(chain: list[bytes]) -> _Peer:
    if not chain:
        raise invalid_client()
    try:
        certificates = [x509.load_der_x509_certificate(der) for der in chain]
        spiffe_id = svid_id(certificates[0])
    except (ValueError, x509.InvalidVersion) as error:
        raise invalid_client(f"client certificate: not an X.509-SVID: {error}") from None
    return _Peer(
        spiffe_id,
        root=chain[-1],
        not_before=max(certificate.not_valid_before_utc for certificate in certificates).timestamp(),
        not_after=min(certificate.not_valid_after_utc for certificate in certificates).timestamp(),
    )
