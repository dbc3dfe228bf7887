"""Start and stop the embedded, Kubernetes-compatible API server."""

import asyncio
import base64
import json
import os
from collections.abc import Mapping
from datetime import UTC, datetime
from pathlib import Path

import structlog

from moorage.apiserver.addresses import Addresses
from moorage.apiserver.admission import Webhooks
from moorage.apiserver.api import Api
from moorage.apiserver.app import App
from moorage.apiserver.audit import Audit
from moorage.apiserver.auth.authentication import Authenticator
from moorage.apiserver.auth.authorization import Access
from moorage.apiserver.auth.reviews import Reviews
from moorage.apiserver.auth.tokens import Tokens
from moorage.apiserver.controllers.aggregation import Aggregation
from moorage.apiserver.controllers.gc import Collector
from moorage.apiserver.controllers.namespaces import Namespaces
from moorage.apiserver.controllers.ttl import Expiry
from moorage.apiserver.crds import Definitions
from moorage.apiserver.handlers.nonresource import Pages
from moorage.apiserver.http import unknown_method
from moorage.apiserver.registry import Registry
from moorage.apiserver.storage.reserve import Reserve
from moorage.apiserver.storage.store import WriteRefused
from moorage.apiserver.storage.watch_cache import WatchCache
from moorage.apiserver.tls import Pki, ensure_pki, signing_key
from moorage.apiserver.webhook import Caller, Handler
from moorage.core.timestamps import utc_now
from moorage.http.server import Listener
from moorage.process.files import create_directory, write_atomic
from moorage.process.supervision import supervise

_MIN_REVISIONS = 10_000
_SWEEP = 5.0
_RENEWAL_INTERVAL = 60.0
_SIGNS_OF_USE = ("pki/sa.key", "node/pods", "store.reserve")
"""Paths in the data directory that are created only after the store has been initialized."""
_MIN_FREE_BYTES = 1024 * 1024
"""The disk counts as full below this many free bytes, because other programs start to fail."""
log = structlog.get_logger(__name__)


class Server:
    """One embedded API server.

    Args:
        data_dir: holds the store, certificates, audit log and pod logs.
        port: 0 takes a free one.
        history: seconds for which old revisions can be watched and listed; 10,000 revisions are always kept.
        in_process: AdmissionReview handlers by webhook path, for the service moorage-system/moorage-webhook.
        service_cidr: where ClusterIPs are taken from.
    """

    def __init__(
        self,
        data_dir: Path,
        *,
        host: str = "127.0.0.1",
        port: int = 0,
        history: float = 300.0,
        in_process: Mapping[str, Handler] | None = None,
        service_cidr: str = "127.112.0.0/16",
    ) -> None:
        self._dir = data_dir
        self._host = host
        self._port = port
        self._history = history
        self._in_process = dict(in_process or {})
        self._cidr = service_cidr
        self._tasks: list[asyncio.Task[None]] = []
        self._ready = "starting"
        self._names = (host, "127.0.0.1", "localhost", "kubernetes.default.svc", "kubernetes")
        self._kubeconfigs: dict[Path, Pki] = {}

    async def start(self) -> None:
        """Open the store and serve.

        Raises:
            StorageError: the data folder cannot be used.
        """
        _secure_directory(self._dir)
        self._reserve = Reserve(self._dir / "store.reserve")
        self.watch_cache = WatchCache(self._dir / "store.db")
        self.watch_cache.open(must_exist=any((self._dir / name).exists() for name in _SIGNS_OF_USE))
        try:
            self.pki = ensure_pki(self._dir / "pki", self._names, utc_now())
            self._tls = self.pki.server_context()
            self.app = self._assemble()
            self._listener = Listener(self.app, self._tls, unknown_method=unknown_method)
            self._port = await self._listener.open(self._host, self._port)
        except BaseException:
            self.watch_cache.close()
            raise
        await self._namespaces.bootstrap()
        await self._access.bootstrap(self.api)
        self._tasks = [
            supervise(self._definitions.run, "crds"),
            supervise(self._namespaces.run, "namespaces"),
            supervise(self._collector.run, "garbage-collector"),
            supervise(Expiry(self.api).run, "event-expiry"),
            supervise(Aggregation(self.api, self._access).run, "role-aggregation"),
            supervise(self._sweep, "compaction"),
            supervise(self._renew_forever, "certificate-renewal"),
        ]
        self._ready = ""

    def _assemble(self) -> App:
        """Construct the components without starting them."""
        registry = Registry()
        tokens = Tokens(signing_key(self._dir / "pki"), self.watch_cache, utc_now)
        self._access = Access(self.watch_cache)
        self.api = Api(
            self.watch_cache,
            registry,
            self._dir,
            tokens,
            Reviews(tokens, self._access),
            Webhooks(self.watch_cache, registry, Caller(self.watch_cache, self._in_process)),
            Addresses(self.watch_cache, self._cidr).allocate,
            self._access.check_escalation,
        )
        self._definitions = Definitions(self.api)
        self._namespaces = Namespaces(self.api, self.pki.authority.certificate)
        self._collector = Collector(self.api)
        self._definitions.load()
        self._collector.load()
        self._audit = Audit(self._dir / "audit.log")
        pages = Pages(self.watch_cache, registry, lambda: self._ready, self._disk_full)
        return App(self.api, Authenticator(tokens), self._access, pages, self._audit)

    async def stop(self) -> None:
        """End watches, finish requests, close the store."""
        self._ready = "stopping"
        for watcher in list(self.api.watchers):
            watcher.end()
        await self._listener.close(5.0)
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._tasks.clear()
        self.api.offload.close()
        await asyncio.to_thread(self.watch_cache.close)
        self._audit.close()

    @property
    def url(self) -> str:
        host = f"[{self._host}]" if ":" in self._host else self._host
        return f"https://{host}:{self._port}"

    def kubeconfig(self, path: Path) -> None:
        """Write the administrator's kubeconfig, readable by its owner only. It is rewritten after each renewal."""
        admin = self.pki.admin
        cluster = {"server": self.url, "certificate-authority-data": _base64(self.pki.authority.certificate)}
        user = {"client-certificate-data": _base64(admin.certificate), "client-key-data": _base64(admin.key.reveal())}
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "moorage", "cluster": cluster}],
            "users": [{"name": "moorage-admin", "user": user}],
            "contexts": [{"name": "moorage", "context": {"cluster": "moorage", "user": "moorage-admin"}}],
            "current-context": "moorage",
        }
        write_atomic(path, json.dumps(config, indent=1).encode())
        self._kubeconfigs[path] = self.pki

    async def _renew_forever(self) -> None:
        while True:
            await asyncio.sleep(_RENEWAL_INTERVAL)
            try:
                self._renew_certificates()
            except OSError as error:
                fix = "Free space or permit writing; renewal is retried every minute"
                log.warning("certificate_renewal_failed", why=str(error), fix=fix)

    def _renew_certificates(self) -> None:
        """Renew the certificates that are due, without interrupting open connections."""
        pki = ensure_pki(self.pki.folder, self._names, utc_now(), self.pki.authority)
        if pki != self.pki:
            pki.load_into(self._tls)
            self.pki = pki
            self._namespaces.publish_ca(pki.authority.certificate)
            log.info("certificates_renewed", folder=str(pki.folder))
        for path, written in self._kubeconfigs.items():
            if written != pki and path.exists():
                self.kubeconfig(path)

    async def _sweep(self) -> None:
        """Compact the log periodically."""
        while True:
            await asyncio.sleep(_SWEEP)
            try:
                await self.relieve()
                await self.compact()
            except (WriteRefused, OSError) as error:
                log.warning("compaction_failed", why=str(error))

    async def relieve(self) -> None:
        """On a full disk, release the reserve and all history so that deletes work. Otherwise restore the reserve.

        Raises WriteRefused if the disk is too full even for that.
        """
        if not self.watch_cache.store.full:
            self._reserve.keep()
            return
        self._reserve.give()
        await self.watch_cache.store.compact(self.watch_cache.revision)
        log.warning("disk_full", what="history was dropped to free space; watches will relist and deletes can proceed")

    def _disk_full(self) -> bool:
        """Return whether a write failed for lack of space, or free space is nearly exhausted."""
        found = os.statvfs(self._dir)
        return self.watch_cache.store.full or found.f_bavail * found.f_frsize < _MIN_FREE_BYTES

    async def compact(self) -> None:
        """Drop revisions older than `history`, keeping a minimum number."""
        old = await self.watch_cache.store.revision_at(datetime.now(UTC).timestamp() - self._history)
        target = min(old, self.watch_cache.revision - _MIN_REVISIONS)
        if target > self.watch_cache.store.compacted + _MIN_REVISIONS // 10:
            await self.watch_cache.store.compact(target)


def _base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def _secure_directory(folder: Path) -> None:
    """Create the data directory if needed, and restrict it and any existing store to their owner."""
    create_directory(folder, 0o700)
    folder.chmod(0o700)
    for path in folder.glob("store.db*"):
        path.chmod(0o600)
