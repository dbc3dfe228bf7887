"""The parts of Cinder's records and drivers that the patches use. Cinder is not installed where mypy checks them.

An attribute of the type `Any` is a module or an object of another library, such as Ceph's.
"""

from __future__ import annotations

from contextlib import AbstractContextManager
from datetime import datetime
from typing import IO, Any, Protocol


class Backup(Protocol):
    """A `cinder.objects.Backup`."""

    id: str
    volume_id: str
    snapshot_id: str | None
    parent_id: str | None
    parent: Backup
    """Only an incremental backup has one."""
    status: str
    size: int
    """In GiB."""
    display_name: str | None
    created_at: datetime
    encryption_key_id: str | None
    container: str
    """The Ceph pool, or the folder in the NFS export."""
    service: str | None
    """The name of the driver that wrote it."""
    service_metadata: str | None
    """The driver's note of where the data is. It is empty if nothing was written."""

    def update(self, values: dict[str, str]) -> None: ...
    def save(self) -> None: ...
    def refresh(self) -> None: ...
    def obj_clone(self) -> Backup: ...
    def as_read_deleted(self) -> AbstractContextManager[None]: ...


class Volume(Protocol):
    """A `cinder.objects.Volume`."""

    id: str
    name: str
    """The name of its image or file."""
    name_id: str
    """The ID in that name, which differs from `id` after a move."""
    size: int
    """In GiB."""
    status: str
    use_quota: bool
    """False for a temporary volume of a backup or a move."""
    volume_type_id: str
    encryption_key_id: str | None
    provider_location: str | None
    admin_metadata: dict[str, str]
    obj_context: Any

    def obj_clone(self) -> Volume: ...
    def obj_as_admin(self) -> AbstractContextManager[None]: ...


class Snapshot(Protocol):
    """A `cinder.objects.Snapshot`."""

    id: str
    volume: Volume


class CephDriver(Protocol):
    """Either driver for Ceph. Each has Ceph's two Python modules."""

    rados: Any
    rbd: Any


class CephVolumeDriver(CephDriver, Protocol):
    """A `cinder.volume.drivers.rbd.RBDDriver`."""

    configuration: Any

    def RBDProxy(self) -> Any: ...


class NfsVolumeDriver(Protocol):
    """A `cinder.volume.drivers.nfs.NfsDriver`."""

    _execute_as_root: bool
    _mounted_shares: list[str]

    def local_path(self, volume: Volume) -> str: ...
    def get_active_image_from_info(self, volume: Volume) -> str: ...
    def _local_volume_dir(self, volume: Volume) -> str: ...
    def _local_path_volume_info(self, volume: Volume) -> str: ...
    def _read_info_file(self, path: str) -> dict[str, str]: ...
    def _get_mount_point_for_share(self, share: str) -> str: ...
    def _set_rw_permissions(self, path: str) -> None: ...
    def _execute(self, *command: str, run_as_root: bool) -> object: ...


class BackupDriver(Protocol):
    """Either driver of a backup target. Each request has its own."""

    context: Any


class CephBackupDriver(BackupDriver, CephDriver, Protocol):
    """A `cinder.backup.drivers.ceph.CephBackupDriver`."""

    _ceph_backup_pool: str

    def get_backup_snaps(self, image: Any) -> list[dict[str, str]]: ...
    def _get_backup_snap_name(self, image: Any, name: str, backup_id: str) -> str | None: ...
    def _get_new_snap_name(self, backup_id: str) -> str: ...


class NfsBackupDriver(BackupDriver, Protocol):
    """A `cinder.backup.drivers.nfs.NFSBackupDriver`."""

    backup_path: str
    put_metadata: Any

    def get_container_entries(self, container: str, prefix: str) -> list[str]: ...
    def _read_metadata(self, backup: Backup) -> dict[str, Any]: ...
    def _get_object_reader(self, container: str, name: str) -> IO[bytes]: ...
    def _get_compressor(self, algorithm: str) -> Any: ...
    def _sha256_filename(self, backup: Backup) -> str: ...
