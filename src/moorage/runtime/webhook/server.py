"""The admission webhook server, which renews its certificate without a restart.

The certificate comes from files (cert-manager) or from a self-managed CA. Replicas share that CA through a Secret,
issue their own certificates from it, and publish it as the webhooks' caBundle. During a CA rotation, both CAs are
trusted. Conflicts between replicas are resolved by resourceVersion.
"""

import asyncio
import base64
import ssl
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Protocol

import structlog

from moorage.core.cluster_domain import service_host
from moorage.core.errors import InputError, MoorageError
from moorage.core.meta import JsonObject, Key, ResourceType, key_of
from moorage.core.secret import SecretText
from moorage.core.timestamps import utc_now
from moorage.http.certificates import Pair, create_authority, issue, needs_renewal, unexpired_bundle
from moorage.http.server import Handler
from moorage.kube.client import Client
from moorage.kube.errors import Conflict, NotFound
from moorage.kube.resources import MUTATING_WEBHOOKS, SECRETS, VALIDATING_WEBHOOKS
from moorage.kube.tls import load_pair
from moorage.runtime.install import CONFIGURATION
from moorage.runtime.serving import Listener

_log = structlog.get_logger("moorage.admission")


class CertificateSource(Protocol):
    async def refresh(self) -> Pair:
        """Return the certificate to serve, renewed if necessary."""
        ...


@dataclass(frozen=True, slots=True)
class Files:
    """`tls.crt` and `tls.key` in a directory, such as a mounted cert-manager Secret."""

    folder: Path

    async def refresh(self) -> Pair:
        """Read the files, or raise InputError. A partly written pair is detected later, when it is loaded."""
        try:
            certificate = (self.folder / "tls.crt").read_text()
            key = (self.folder / "tls.key").read_text()
        except (OSError, ValueError) as error:
            why = getattr(error, "strerror", "") or "it is not text"
            raise InputError(str(self.folder), f"the certificate cannot be read: {why}") from error
        return Pair(certificate, SecretText(key))


@dataclass(frozen=True, slots=True)
class WebhookLocation:
    """The names of the webhook's Service, CA Secret and webhook configurations."""

    namespace: str = "moorage-system"
    service: str = "moorage-webhook"
    secret: str = "moorage-webhook-ca"  # noqa: S105  a name
    extra_names: tuple[str, ...] = ()
    configuration: str = CONFIGURATION

    @property
    def names(self) -> tuple[str, ...]:
        """The DNS names that an API server may use to call the webhook."""
        short = f"{self.service}.{self.namespace}"
        return (f"{short}.svc", service_host(self.service, self.namespace), short, *self.extra_names)


_DEFAULT_LOCATION = WebhookLocation()


@dataclass
class SelfManagedCA:
    """A CA that the operator manages in a Secret."""

    client: Client
    place: WebhookLocation = _DEFAULT_LOCATION
    now: Callable[[], datetime] = utc_now
    _issued: Pair | None = field(default=None, init=False)
    _issuer: str = field(default="", init=False)

    async def refresh(self) -> Pair:
        """Renew certificates that are due. The caBundle is updated before a new certificate is served."""
        authority, bundle = await self._authority()
        await self._inject(bundle)
        if self._issued and self._issuer == authority.certificate and not needs_renewal(self._issued, self.now()):
            return self._issued
        self._issued, self._issuer = issue(authority, self.place.names, self.now()), authority.certificate
        return self._issued

    async def _authority(self) -> tuple[Pair, str]:
        """Return the CA and the trust bundle, creating or renewing the CA if necessary."""
        for _ in range(5):
            stored = await self._stored()
            pair = _pair_in(stored)
            if stored is not None and pair is not None and not needs_renewal(pair, self.now()):
                return pair, _bundle_in(stored, pair, self.now())
            try:
                await self._renew(stored, pair)
            except Conflict:
                _log.info("another replica renewed the webhook authority")
        raise MoorageError(
            f"Secret {self.place.namespace}/{self.place.secret}", "repeated updates failed with conflicts"
        )

    async def _stored(self) -> JsonObject | None:
        try:
            return await self.client.get(SECRETS, Key(self.place.namespace, self.place.secret))
        except NotFound:
            return None

    async def _renew(self, stored: JsonObject | None, before: Pair | None) -> None:
        fresh = create_authority("moorage-webhook", self.now())
        old = "" if stored is None or before is None else _bundle_in(stored, before, self.now())
        data = {"tls.crt": fresh.certificate, "tls.key": fresh.key.reveal(), "ca.crt": fresh.certificate + old}
        encoded = {name: base64.b64encode(text.encode()).decode() for name, text in data.items()}
        if stored is None:
            meta = {"name": self.place.secret, "namespace": self.place.namespace}
            await self.client.create(SECRETS, {"metadata": meta, "type": "kubernetes.io/tls", "data": encoded})
        else:
            await self.client.replace(SECRETS, {**stored, "data": encoded})
        _log.info("created a webhook CA", secret_name=self.place.secret)

    async def _inject(self, bundle: str) -> None:
        encoded = base64.b64encode(bundle.encode()).decode()
        for rt in (MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS):
            with suppress(NotFound):  # webhooks may be registered later, or never
                await self._inject_into(rt, await self.client.get(rt, Key("", self.place.configuration)), encoded)

    async def _inject_into(self, rt: ResourceType, configuration: JsonObject, encoded: str) -> None:
        for _ in range(5):
            if not self._changes(configuration, encoded):
                return
            try:
                await self.client.replace(rt, configuration)
            except Conflict:
                configuration = await self.client.get(rt, key_of(configuration))
            except NotFound:
                return
            else:
                return
        raise MoorageError(f"{rt.kind} {configuration['metadata']['name']}", "repeated updates failed with conflicts")

    def _changes(self, configuration: JsonObject, encoded: str) -> bool:
        """Set the caBundle of this operator's webhooks, and return whether anything changed."""
        changed = False
        for webhook in configuration.get("webhooks") or ():
            called = webhook["clientConfig"]
            if self._is_ours(called) and called.get("caBundle") != encoded:
                called["caBundle"] = encoded
                changed = True
        return changed

    def _is_ours(self, called: JsonObject) -> bool:
        """Match by Service, or by URL if the operator runs outside the cluster."""
        service = called.get("service") or {}
        if service:
            return (service.get("namespace"), service.get("name")) == (self.place.namespace, self.place.service)
        return any(f"//{name}:" in called.get("url", "") for name in self.place.extra_names)


def _pair_in(stored: JsonObject | None) -> Pair | None:
    try:
        pair = Pair(_text(stored or {}, "tls.crt"), SecretText(_text(stored or {}, "tls.key")))
        return pair if pair.parsed and pair.key else None
    except ValueError:
        return None


def _bundle_in(stored: JsonObject, pair: Pair, now: datetime) -> str:
    return unexpired_bundle(_text(stored, "ca.crt"), now) or pair.certificate


def _text(stored: JsonObject, name: str) -> str:
    return base64.b64decode((stored.get("data") or {}).get(name, "")).decode()


class AdmissionServer:
    """Serves webhooks over TLS and refreshes the certificate every `period` seconds."""

    def __init__(self, app: Handler, bind: str, source: CertificateSource, *, period: float = 10.0) -> None:
        self._source = source
        self._period = period
        self._served: Pair | None = None
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.minimum_version = ssl.TLSVersion.TLSv1_2
        self._context.set_alpn_protocols(["http/1.1"])
        self.listener = Listener(app, bind, tls=self._context)
        self.serving = False

    async def run(self) -> None:
        while not await self.renew():  # noqa: ASYNC110  certificate sources can only be polled
            await asyncio.sleep(self._period)
        await self.listener.start()
        self.serving = True
        try:
            while True:
                await asyncio.sleep(self._period)
                await self.renew()
        finally:
            self.serving = False
            await self.listener.stop()

    async def renew(self) -> bool:
        """Load the current certificate for new connections. Return False if none is available.

        The pair is first loaded into a scratch context, so a mismatched key cannot break the live one.
        """
        try:
            pair = await self._source.refresh()
            if pair != self._served:
                load_pair(ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), pair.certificate, pair.key)
                load_pair(self._context, pair.certificate, pair.key)
                _log.info("serving a new certificate", until=str(pair.parsed.not_valid_after_utc))
                self._served = pair
        except (MoorageError, OSError, ValueError) as error:  # ssl.SSLError is an OSError
            _log.warning("no new certificate", error=str(error))
            return False
        return True
