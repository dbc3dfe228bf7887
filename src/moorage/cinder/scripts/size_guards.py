"""Make every copy of a volume complete, or refuse it before anything is deleted.

Cinder copies and resizes by the GiB in its database. An image is larger than that if it has an encryption header, is a
full qcow2 file, or was extended after the backup of a restored database. The guards measure the image instead.

A `handle` is the result of connecting a volume: a path, an open file, or an RBD image that behaves like one.
"""

from __future__ import annotations

import logging
import math
import os
from importlib import import_module
from importlib.metadata import version
from typing import Any, NoReturn

MIB = 2**20
GIB = 2**30
MAX_HEADER = 16 * MIB
"""The header of LUKS2. That of LUKS1 has at most 2 MiB."""
QCOW2_MAGIC = b"QFI\xfb"
LOG = logging.getLogger("cinder.moorage")


def refuse(reason: str) -> NoReturn:
    raise import_module("cinder.exception").InvalidVolume(reason=reason)


def is_rbd(handle: Any) -> bool:
    return hasattr(handle, "rbd_image")


def is_qcow2(handle: Any) -> bool:
    if not isinstance(handle, str):
        return False

    with open(handle, "rb") as file:
        return file.read(len(QCOW2_MAGIC)) == QCOW2_MAGIC


def size_of(handle: Any) -> int:
    if isinstance(handle, str):
        return os.path.getsize(handle)

    position = handle.tell()
    handle.seek(0, os.SEEK_END)
    size: int = handle.tell()
    handle.seek(position)
    return size


def ensure_room(handle: Any, size: int) -> None:
    """A file grows when it is written to, but an RBD image does not."""
    if is_rbd(handle) and size_of(handle) < size:
        handle.rbd_image.resize(size)


def grow_only(image: Any, size: int) -> None:
    stored = image.size()
    if size >= stored:
        image.volume.resize(size)
        return

    message = "Not shrinking image %s from %d to %d bytes. Extend the volume to the size of its image."
    LOG.warning(message, image.get_name(), stored, size)


def refuse_outdated_size(volume_id: str, record: Any, stored_bytes: int) -> None:
    """The copy would get the same wrong record. The NFS driver refuses such a volume by itself."""
    header = MAX_HEADER if record.encryption_key_id else 0
    needed_gib = math.ceil((stored_bytes - header) / GIB)

    if needed_gib > record.size:
        refuse(
            f"volume {volume_id} has {stored_bytes} bytes on its storage but {record.size} GiB in the database;"
            f" extend it to {needed_gib} GiB first"
        )


def guard_volume_driver() -> None:
    import_module("cinder.volume.drivers.rbd").RBDVolumeProxy.resize = grow_only
    _guard_start_of_move()
    _guard_copy_of_move()
    _guard_end_of_move()


def guard_backup_driver() -> None:
    _guard_ceph_backups()
    _guard_ceph_restores()
    _guard_nfs_restores()

    if int(version("cinder").partition(".")[0]) < 29:
        _restore_zeros_too()


def _guard_start_of_move() -> None:
    """This also covers an attached volume, which Nova copies."""
    rbd = import_module("cinder.volume.drivers.rbd")
    manager_class = import_module("cinder.volume.manager").VolumeManager
    move = manager_class._migrate_volume_generic

    def move_unless_outdated(manager: Any, context: Any, volume: Any, *args: Any, **kwargs: Any) -> Any:
        if isinstance(manager.driver, rbd.RBDDriver):
            with rbd.RBDVolumeProxy(manager.driver, volume.name, read_only=True) as image:
                refuse_outdated_size(volume.id, volume, image.size())

        return move(manager, context, volume, *args, **kwargs)

    manager_class._migrate_volume_generic = move_unless_outdated


def _guard_copy_of_move() -> None:
    utilities: Any = import_module("cinder.volume.volume_utils")
    copy = utilities.copy_volume

    def copy_whole(source: Any, destination: Any, recorded_mib: int, *args: Any, **kwargs: Any) -> None:
        # The destination is new, so it shows the format in which its backend will serve the copy.
        if is_qcow2(source) != is_qcow2(destination):
            refuse(
                "only one of the two backends stores this volume as qcow2, and a move does not convert it;"
                " move it to a backend of the same type, or copy its data inside a server"
            )

        size = size_of(source)
        ensure_room(destination, size)
        copy(source, destination, max(recorded_mib, math.ceil(size / MIB)), *args, **kwargs)

    utilities.copy_volume = copy_whole


def _guard_end_of_move() -> None:
    """If two backends reach one directory, the NFS driver renames the copy over its source, and then deletes that."""
    driver_class = import_module("cinder.volume.drivers.nfs").NfsDriver
    rename = driver_class.update_migrated_volume

    def rename_unless_taken(driver: Any, context: Any, volume: Any, copy: Any, *args: Any, **kwargs: Any) -> Any:
        if os.path.exists(driver.local_path(copy).replace(copy.id, volume.id)):
            return {"_name_id": copy.name_id, "provider_location": copy.provider_location}

        return rename(driver, context, volume, copy, *args, **kwargs)

    driver_class.update_migrated_volume = rename_unless_taken


def _guard_ceph_backups() -> None:
    driver_class = import_module("cinder.backup.drivers.ceph").CephBackupDriver
    back_up = driver_class.backup
    copy = driver_class._full_backup

    def back_up_unless_outdated(driver: Any, backup: Any, source: Any, *args: Any, **kwargs: Any) -> Any:
        if is_rbd(source):
            refuse_outdated_size(backup.volume_id, backup, size_of(source))

        return back_up(driver, backup, source, *args, **kwargs)

    def copy_whole(driver: Any, backup: Any, source: Any, name: str, _recorded: int) -> None:
        """The driver copies a snapshot or a file itself. Ceph copies any other volume, with its real size."""
        copy(driver, backup, source, name, size_of(source))

    driver_class.backup = back_up_unless_outdated
    driver_class._full_backup = copy_whole


def _guard_ceph_restores() -> None:
    driver_class = import_module("cinder.backup.drivers.ceph").CephBackupDriver
    transfer = driver_class._transfer_data

    def transfer_whole(
        driver: Any, source: Any, source_name: str, destination: Any, name: str, recorded: int, **options: Any
    ) -> None:
        size = max(recorded, size_of(source))
        ensure_room(destination, size)
        transfer(driver, source, source_name, destination, name, size, **options)

    def grow_to_record(_driver: Any, _backup: Any, destination: Any, recorded: int, _pool: str) -> None:
        """After Ceph has copied a backup, the driver would resize the volume to its record."""
        ensure_room(destination, recorded)

    driver_class._transfer_data = transfer_whole
    driver_class._check_restore_vol_size = grow_to_record


def _guard_nfs_restores() -> None:
    """Such a backup is complete, but its restore would fail at the end of a smaller image, after overwriting it."""
    driver_class = import_module("cinder.backup.chunkeddriver").ChunkedBackupDriver
    restore = driver_class._restore_v1

    def restore_whole(driver: Any, backup: Any, volume_id: str, index: Any, destination: Any, *args: Any) -> None:
        ends = [chunk["offset"] + chunk["length"] for item in index["objects"] for chunk in item.values()]
        ensure_room(destination, max(ends, default=0))
        restore(driver, backup, volume_id, index, destination, *args)

    driver_class._restore_v1 = restore_whole


def _restore_zeros_too() -> None:
    """Cinder skips zeros when it restores into a new volume. Before release 29, that corrupts the volume.

    The Ceph driver shifts the later data, and the NFS driver keeps data that an incremental backup has zeroed.
    """
    manager_class = import_module("cinder.backup.manager").BackupManager
    restore = manager_class._run_restore

    def restore_as_if_used(manager: Any, context: Any, backup: Any, volume: Any, _volume_is_new: bool) -> None:
        restore(manager, context, backup, volume, volume_is_new=False)

    manager_class._run_restore = restore_as_if_used
