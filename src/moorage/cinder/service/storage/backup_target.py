"""Choose where a Cinder stores its backups: its own `backup` block, or a CinderBackupBackend."""

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final

from pydantic import ValidationError

from moorage.cinder import ceph
from moorage.cinder.backup_backend.options import DENIED
from moorage.cinder.types.backend import Nfs
from moorage.cinder.types.backup_backend import KIND, CinderBackupBackend
from moorage.cinder.types.ceph import CephPool
from moorage.cinder.types.service import Cinder
from moorage.cinder.validation import OPTION_NAME
from moorage.cinder.workload.exports import MOUNT_BASE
from moorage.core.meta import JsonObject, is_terminating
from moorage.openstack.config.options import allowed

BLOCK: Final = "spec.backup.ceph"


@dataclass(frozen=True, slots=True)
class BackupTarget:
    """The storage of the backups.

    Args:
        path: the field that declares the storage, for messages.
        options: the driver's options.
        extra: the user's options.
        name: that of the resource or block that declares it, or declared it.
        backend: the resource that declares it now, if there is one.
    """

    storage: CephPool | Nfs
    path: str
    name: str
    options: dict[str, str]
    extra: dict[str, str] = field(default_factory=dict, repr=False)
    backend: CinderBackupBackend | None = None

    @property
    def all_options(self) -> dict[str, str]:
        return {**self.extra, **self.options}

    @property
    def pool(self) -> CephPool | None:
        return self.storage if isinstance(self.storage, CephPool) else None

    @property
    def nfs(self) -> Nfs | None:
        return self.storage if isinstance(self.storage, Nfs) else None


def backup_target(cinder: Cinder, stored: Iterable[JsonObject]) -> BackupTarget | None:
    """Choose the target of a Cinder's backups, or return None if it has none.

    The `backup` block comes first, then the oldest backup backend, so that a second target never displaces a working
    one.
    """
    if pool := cinder.spec.backup_target:
        return BackupTarget(pool, BLOCK, BLOCK, _ceph_options(pool))
    for obj in sorted(stored, key=lambda obj: (obj["metadata"].get("creationTimestamp", ""), obj["metadata"]["name"])):
        with suppress(ValidationError):  # its own controller reports that
            if not is_terminating(obj) and (target := _declared(KIND.parse({**obj, "status": None}))):
                return target
    return None


def _declared(backend: CinderBackupBackend) -> BackupTarget | None:
    spec = backend.spec
    name = f"{KIND.kind}/{backend.metadata.name}"
    extra = {
        key: value
        for key, value in allowed(spec.extra_options or {}).items()
        if OPTION_NAME.fullmatch(key) and key.lower() not in DENIED
    }
    if spec.rbd is not None:
        return BackupTarget(spec.rbd, "spec.rbd", name, _ceph_options(spec.rbd), extra, backend)
    if spec.nfs is None:
        return None
    options = {
        "backup_driver": "cinder.backup.drivers.nfs.NFSBackupDriver",
        "backup_share": spec.nfs.share,
        "backup_mount_options": spec.nfs.mount_options,
        "backup_mount_point_base": MOUNT_BASE,
        "backup_file_size": str(spec.file_size),
        "backup_compression_algorithm": spec.compression,
    }
    return BackupTarget(spec.nfs, "spec.nfs", name, options, extra, backend)


def _ceph_options(pool: CephPool) -> dict[str, str]:
    return {
        "backup_driver": "cinder.backup.drivers.ceph.CephBackupDriver",
        "backup_ceph_conf": f"{ceph.CONFIG_DIR}/{ceph.config_name(pool)}",
        "backup_ceph_pool": pool.pool,
        "backup_ceph_user": pool.user,
    }
