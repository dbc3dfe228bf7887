"""Check that this node can write a revocation. A node that cannot must not hand out more authority."""

import errno
from typing import Final

from . import disk, metrics
from .audit.log import AuditLog
from .batching import Batcher
from .config import Config
from .errors import Unavailable
from .store.base import Store, Transaction

_PROBE_KEY: Final = "meta/write_probe"
_STORE: Final = "the store"
_AUDIT_LOG: Final = "the audit log"


class Writability:
    """Free space is read on every check. Test writes are made only after a real one failed, until one succeeds."""

    def __init__(self, config: Config, store: Store, audit: AuditLog) -> None:
        self._store = store
        self._audit = audit
        self._directories = {_AUDIT_LOG: config.delegation.audit_directory}
        if config.storage.backend == "sqlite":
            self._directories[_STORE] = config.storage.path.resolve().parent
        self._store_failed = False
        # Concurrent checks share a test write, because anyone can request /readyz.
        self._store_probes = Batcher(self._probe_store)
        self._audit_probes = Batcher(self._probe_audit)

    def note(self, error: Exception) -> None:
        """Take note of an operation's failure. This reveals what free space does not, such as etcd's quota."""
        self._store_failed |= isinstance(error, Unavailable) and error.dependency == _STORE

    async def require_room(self) -> None:
        """Raise Unavailable if the audit log or the store is full, or the store refuses writes."""
        self._require_free_space()
        if self._audit.failure and self._audit.failure.errno in (errno.ENOSPC, errno.EDQUOT):
            await self._audit_probes.submit(None)
        if self._store_failed:
            await self._store_probes.submit(None)

    async def check(self, *, probe: bool = False) -> None:
        """Raise Unavailable if a write would fail for any reason. `probe` makes test writes even without a failure."""
        self._store_failed |= probe
        await self.require_room()
        if probe or self._audit.failure:
            await self._audit_probes.submit(None)

    async def check_disks(self) -> None:
        """The part of `check` that makes no request to the store."""
        self._require_free_space()
        if self._audit.failure:
            await self._audit_probes.submit(None)

    def update_metrics(self) -> None:
        for dependency, directory in self._directories.items():
            space = disk.space(directory)
            volume = dependency.removeprefix("the ")
            metrics.DISK_FREE.labels(volume).set(space.free)
            metrics.DISK_SIZE.labels(volume).set(space.size)

    def _require_free_space(self) -> None:
        for dependency, directory in self._directories.items():
            if (space := disk.space(directory)).is_low:
                detail = f"{directory} has {space.free} bytes free, and the last {space.reserve} are for revocations"
                raise Unavailable(dependency, detail)

    async def _probe_store(self, waiters: list[None]) -> list[None]:
        for value in (b"probe", None):
            await self._store.commit(Transaction({}, {_PROBE_KEY: value}))
        self._store_failed = False
        return waiters

    async def _probe_audit(self, waiters: list[None]) -> list[None]:
        await self._audit.probe()
        return waiters
