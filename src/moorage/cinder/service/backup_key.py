"""Keep the backup service on its running Ceph key until the new one has passed its test."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import PurePosixPath
from typing import Final

from moorage.cinder import ceph
from moorage.cinder.types.ceph import CephPool
from moorage.cinder.workload.key_check import KeyFiles
from moorage.render.ini import read_ini

from .backup import CEPH_PREFIX, CONFIG_FILE, BackupFiles
from .backup_target import BackupTarget

_ACCESS_OPTIONS: Final = ("backup_ceph_conf", "backup_ceph_user")


@dataclass(frozen=True, slots=True)
class RunningKey:
    """The key of the backup Deployment, while another one is declared.

    Args:
        target: the declared target, with the user and monitors that belong to this key.
    """

    target: BackupTarget
    keyring: str = field(repr=False)
    files: KeyFiles


def key_files(secret: str, pool: CephPool) -> KeyFiles:
    keyring = ceph.keyring_name(pool.cluster_name, pool.user)
    return KeyFiles(secret, CEPH_PREFIX + ceph.config_name(pool), CEPH_PREFIX + keyring)


def running_key(declared: BackupFiles, secret: str, mounted: Mapping[str, bytes]) -> RunningKey | None:
    """Read the key from the `mounted` data of `secret`, if it differs from the declared one.

    Another pool is another target. Holding that back would send backups to storage that is no longer declared.
    """
    text = {name: data.decode(errors="replace") for name, data in mounted.items()}
    pool = declared.target.pool
    options = read_ini(text.get(CONFIG_FILE, "")).get("DEFAULT", {})
    if pool is None or options.get("backup_ceph_pool") != pool.pool:
        return None
    access = {name: options.get(name, "") for name in _ACCESS_OPTIONS}
    identity = {"cluster_name": PurePosixPath(access["backup_ceph_conf"]).stem, "user": access["backup_ceph_user"]}
    files = key_files(secret, pool.model_copy(update=identity))
    keyring = text.get(files.keyring)
    monitors = read_ini(text.get(files.config, "")).get("global", {}).get("mon_host")
    if not keyring or not monitors or keyring.encode() == declared.bundle.data[key_files("", pool).keyring]:
        return None
    storage = pool.model_copy(update={**identity, "monitors": tuple(monitors.split(","))})
    target = replace(declared.target, storage=storage, options={**declared.target.options, **access})
    return RunningKey(target, keyring, files)
