"""Keep the backup service on its running storage settings until the new ones have passed their test.

A target that is removed or replaced is kept too, so everything about it can be read from the mounted files.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import PurePosixPath
from typing import Final

from moorage.cinder import ceph
from moorage.cinder.service.manifests.backup import CEPH_PREFIX, CONFIG_FILE, TARGET_ANNOTATION
from moorage.cinder.service.storage.backup_target import BLOCK, BackupTarget
from moorage.cinder.types.backend import Nfs
from moorage.cinder.types.ceph import CephPool
from moorage.cinder.workload.storage_check import Access
from moorage.core.meta import JsonObject, text_at
from moorage.openstack.types import NameRef
from moorage.render.ini import read_ini

_STORAGE_OPTIONS: Final[tuple[str, ...]] = (
    "backup_ceph_conf", "backup_ceph_user", "backup_ceph_pool", "backup_share", "backup_mount_options",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class TargetInEffect:
    """The target with the storage settings and the keyring that the backup Deployment has."""

    target: BackupTarget
    keyring: str | None = field(default=None, repr=False)


def access_to(storage: CephPool | Nfs, secret: str) -> Access:
    if isinstance(storage, Nfs):
        return Access(storage, secret)

    keyring = ceph.keyring_name(storage.cluster_name, storage.user)
    return Access(storage, secret, CEPH_PREFIX + ceph.config_name(storage), CEPH_PREFIX + keyring)


def target_in_effect(
    declared: BackupTarget | None, deployment: JsonObject, mounted: Mapping[str, bytes]
) -> TargetInEffect | None:
    """Read the target from the `mounted` files. An edited target keeps its declared options, except for the storage."""
    text = {name: data.decode(errors="replace") for name, data in mounted.items()}
    config = read_ini(text.get(CONFIG_FILE, "")).get("DEFAULT", {})
    storage = _storage_in(config, text)
    if storage is None:
        return None

    keyring = text.get(access_to(storage, "").keyring)
    if isinstance(storage, CephPool) and keyring is None:
        return None

    name = text_at(deployment, "metadata", "annotations", TARGET_ANNOTATION) or BLOCK
    if declared and declared.name == name and declared.options["backup_driver"] == config.get("backup_driver"):
        options = {option: config.get(option, "") for option in _STORAGE_OPTIONS if option in declared.options}
        return TargetInEffect(replace(declared, storage=storage, options=declared.options | options), keyring)

    path = BLOCK if name == BLOCK else "spec.nfs" if isinstance(storage, Nfs) else "spec.rbd"
    return TargetInEffect(BackupTarget(storage, path, name, config), keyring)


def _storage_in(config: Mapping[str, str], files: Mapping[str, str]) -> CephPool | Nfs | None:
    """Rebuild the storage's settings. The files name neither a pool's networks nor the Secret of its key."""
    if share := config.get("backup_share"):
        server, _, path = share.partition(":")
        return Nfs.model_construct(server=server, path=path, mount_options=config.get("backup_mount_options", ""))

    cluster = PurePosixPath(config.get("backup_ceph_conf", ""))
    monitors = ceph.monitors_in(files.get(CEPH_PREFIX + cluster.name, ""))
    if not monitors:
        return None

    return CephPool.model_construct(
        pool=config.get("backup_ceph_pool", ""),
        user=config.get("backup_ceph_user", ""),
        monitors=monitors,
        networks=(),
        cluster_name=cluster.stem,
        key_secret_ref=NameRef.model_construct(name=""),
    )
