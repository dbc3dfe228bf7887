"""Collect what a pod needs to reach the volumes of all backends, for backups and migration.

The files come from the Secrets that the volume services mount, so a key or an edit that is held back reaches no pod.
"""

import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Final

from moorage.cinder import ceph
from moorage.cinder.types.backend import DEFAULT_MOUNT_OPTIONS
from moorage.cinder.types.service import Cinder
from moorage.cinder.workload.exports import LIST_KEY
from moorage.cinder.workload.names import MIGRATION
from moorage.core.meta import JsonObject
from moorage.render.ini import read_ini

from .attached import AttachedBackend

MountedFiles = Mapping[str, Mapping[str, bytes]]
"""The data of each backend's projection Secret, by backend name."""
_KEYRING: Final = re.compile(rf"^keyring = {ceph.CONFIG_DIR}/(.+)$", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class StorageAccess:
    """The keys and exports of a Cinder's backends.

    Args:
        keyrings: by the file name under which os-brick looks for them.
        configs: each RBD backend's ceph.conf with its key, by file name.
        exports: mount options by share.
        conflicts: the keyring's file name, by each backend whose key had to be left out because the name is taken.
    """

    keyrings: dict[str, str] = field(default_factory=dict, repr=False)
    configs: dict[str, str] = field(default_factory=dict, repr=False)
    exports: dict[str, str] = field(default_factory=dict)
    conflicts: dict[str, str] = field(default_factory=dict)

    @property
    def export_list(self) -> str:
        """The list that the mount sidecar follows."""
        return json.dumps(self.exports, sort_keys=True)

    def conflict_messages(self, effect: str) -> tuple[str, ...]:
        return tuple(
            f"the volumes of backend {backend} {effect}, because {ceph.CONFIG_DIR}/{file} already holds another key;"
            " give the backend its own spec.rbd.user or spec.rbd.clusterName"
            for backend, file in self.conflicts.items()
        )


def storage_access(
    backends: Iterable[AttachedBackend], mounted: MountedFiles, keyrings: Mapping[str, str] | None = None
) -> StorageAccess:
    """Add the backends' keys to `keyrings`. Of two keys for one file, the first is used."""
    access = StorageAccess(keyrings=dict(keyrings or {}))
    for backend in backends:
        files = {name: data.decode(errors="replace") for name, data in mounted.get(backend.name, {}).items()}
        if "shares" in files:
            options = read_ini(files.get("backend.conf", "")).get(backend.name, {})
            access.exports.setdefault(files["shares"].strip(), options.get("nfs_mount_options", DEFAULT_MOUNT_OPTIONS))
        elif "keyring" in files and (named := _KEYRING.search(files.get("ceph.conf", ""))):
            access.configs[ceph.backend_config_name(backend.name)] = files["ceph.conf"] + files["keyring"]
            if access.keyrings.setdefault(named[1], files["keyring"]) != files["keyring"]:
                access.conflicts[backend.name] = named[1]
    return access


def migration_secret(cinder: Cinder, access: StorageAccess) -> JsonObject | None:
    """Build the Secret through which the volume services reach each other's storage, unless migration is off.

    All volume pods mount it, and the kubelet updates it in place. An edit of one backend so restarts no other.
    """
    destinations = cinder.spec.volume.migrate_to or ()
    data = {**access.keyrings, **access.configs} if "RBD" in destinations else {}
    if "NFS" in destinations:
        data[LIST_KEY] = access.export_list
    return cinder.instance.secret(MIGRATION, data) if destinations else None
