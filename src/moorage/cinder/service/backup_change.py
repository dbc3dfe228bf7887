"""Keep the backup service on its running storage settings until the new ones have passed their test."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import PurePosixPath
from typing import Final

from moorage.cinder import ceph
from moorage.cinder.types.backend import Nfs
from moorage.cinder.types.ceph import CephPool
from moorage.cinder.workload.storage_check import Access
from moorage.core.meta import JsonObject, text_at
from moorage.render.ini import read_ini

from .backup import CEPH_PREFIX, CONFIG_FILE, TARGET_ANNOTATION
from .backup_target import BackupTarget

_STORAGE_OPTIONS: Final[tuple[str, ...]] = (
    "backup_ceph_conf", "backup_ceph_user", "backup_ceph_pool", "backup_share", "backup_mount_options",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class RunningTarget:
    """The declared target, with the storage settings and the keyring that the backup Deployment has."""

    target: BackupTarget
    keyring: str | None = field(default=None, repr=False)


def access_to(storage: CephPool | Nfs, secret: str) -> Access:
    if isinstance(storage, Nfs):
        return Access(storage, secret)

    keyring = ceph.keyring_name(storage.cluster_name, storage.user)
    return Access(storage, secret, CEPH_PREFIX + ceph.config_name(storage), CEPH_PREFIX + keyring)


def running_target(
    declared: BackupTarget, deployment: JsonObject, mounted: Mapping[str, bytes]
) -> RunningTarget | None:
    """Read the storage settings from the `mounted` files, or return None if they belong to another target.

    Holding back a replacement would send backups to the storage of a target that was removed.
    """
    text = {name: data.decode(errors="replace") for name, data in mounted.items()}
    config = read_ini(text.get(CONFIG_FILE, "")).get("DEFAULT", {})
    if config.get("backup_driver") != declared.options["backup_driver"]:
        return None

    options = {name: config.get(name, "") for name in _STORAGE_OPTIONS if name in declared.options}
    is_same_target = text_at(deployment, "metadata", "annotations", TARGET_ANNOTATION) == declared.name
    is_same_pool = declared.pool is not None and options["backup_ceph_pool"] == declared.pool.pool
    if not is_same_target and not is_same_pool:
        return None

    target = replace(declared, options={**declared.options, **options})
    if isinstance(declared.storage, Nfs):
        export = declared.storage.mounted_as(options["backup_share"], options["backup_mount_options"])
        return RunningTarget(replace(target, storage=export))

    identity = {
        "cluster_name": PurePosixPath(options["backup_ceph_conf"]).stem,
        "user": options["backup_ceph_user"],
        "pool": options["backup_ceph_pool"],
    }
    pool = declared.storage.model_copy(update=identity)
    files = access_to(pool, "")
    monitors = ceph.monitors_in(text.get(files.config, ""))
    if not monitors or files.keyring not in text:
        return None

    return RunningTarget(replace(target, storage=pool.model_copy(update={"monitors": monitors})), text[files.keyring])
