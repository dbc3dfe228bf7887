"""Make every copy of a volume complete, or refuse it before anything is deleted.

Cinder copies and resizes by the GiB in its database. An image is larger than that if it has an encryption header, is a
full qcow2 file, or was extended after the backup of a restored database. The guards measure the image instead.

A `handle` is the result of connecting a volume: a path, an open file, or an RBD image that behaves like one.
"""

from __future__ import annotations

import logging
import math
import os
import struct
from contextvars import ContextVar
from importlib import import_module
from typing import IO, Any, NoReturn

from .cinder_types import (
    Backup,
    CephBackupDriver,
    NfsBackupDriver,
    NfsVolumeDriver,
    Volume,
)
from .patching import Function, release

MIB = 2**20
GIB = 2**30
MAX_HEADER = 16 * MIB
"""The header of LUKS2. That of LUKS1 has at most 2 MiB."""
QCOW2_MAGIC = b"QFI\xfb"
QCOW2_HEADER = struct.Struct(">4s20xQ")
"""The magic number and the virtual size."""
LOG = logging.getLogger("cinder.moorage")
_moves_raw_file = ContextVar("moves_raw_file", default=False)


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
    """Grow an RBD image to `size` bytes if it is smaller.

    A file grows when it is written to, but an RBD image does not.
    """
    if is_rbd(handle) and size_of(handle) < size:
        handle.rbd_image.resize(size)


def grow_only(image: Any, size: int) -> None:
    stored = image.size()
    if size >= stored:
        image.volume.resize(size)
        return

    message = "Not shrinking image %s from %d to %d bytes. Extend the volume to the size of its image."
    LOG.warning(message, image.get_name(), stored, size)


def refuse_outdated_size(volume_id: str, record: Backup | Volume, stored_bytes: int) -> None:
    """Refuse to copy a volume that is larger on its storage than its record says.

    The copy would get the same wrong record. The NFS driver refuses such a volume by itself.
    """
    header = MAX_HEADER if record.encryption_key_id else 0
    needed_gib = math.ceil((stored_bytes - header) / GIB)

    if needed_gib > record.size:
        refuse(
            f"volume {volume_id} has {stored_bytes} bytes on its storage but {record.size} GiB in the database;"
            f" extend it to {needed_gib} GiB first"
        )


def move_unless_outdated(move: Function, manager: Any, ctxt: Any, volume: Volume, *args: Any, **kwargs: Any) -> Any:
    """Move a volume, unless its RBD image is larger than its record says.

    The check also covers an attached volume, which Nova copies. During the move, `move_whole` can see whether the
    source is a raw file.
    """
    rbd = import_module("cinder.volume.drivers.rbd")
    if isinstance(manager.driver, rbd.RBDDriver):
        with rbd.RBDVolumeProxy(manager.driver, volume.name, read_only=True) as image:
            refuse_outdated_size(volume.id, volume, image.size())

    # A guest can write a qcow2 header to its raw volume. An encrypted file is qcow2 whatever its record says.
    recorded_format = manager.db.volume_admin_metadata_get(ctxt.elevated(), volume.id).get("format")
    token = _moves_raw_file.set(recorded_format == "raw" and not volume.encryption_key_id)
    try:
        return move(manager, ctxt, volume, *args, **kwargs)
    finally:
        _moves_raw_file.reset(token)


def move_whole(copy: Function, src: Any, dest: Any, size_in_m: int, *args: Any, **kwargs: Any) -> None:
    source_is_qcow2 = is_qcow2(src) and not _moves_raw_file.get()

    # The destination is new, so it shows the format in which its backend will serve the copy.
    if source_is_qcow2 != is_qcow2(dest):
        refuse(
            "only one of the two backends stores this volume as qcow2, and a move does not convert it;"
            " move it to a backend of the same type, or copy its data inside a server"
        )

    size = size_of(src)
    ensure_room(dest, size)
    copy(src, dest, max(size_in_m, math.ceil(size / MIB)), *args, **kwargs)


def rename_unless_taken(
    rename: Function, driver: NfsVolumeDriver, ctxt: Any, volume: Volume, new_volume: Volume, *args: Any, **kwargs: Any
) -> Any:
    """Let the driver rename a moved volume's file, unless that name is taken. In that case, record the copy's name.

    If two backends reach one directory, the NFS driver renames the copy over its source, and then deletes that.
    """
    if os.path.exists(driver.local_path(new_volume).replace(new_volume.id, volume.id)):
        return {"_name_id": new_volume.name_id, "provider_location": new_volume.provider_location}

    return rename(driver, ctxt, volume, new_volume, *args, **kwargs)


def back_up_unless_outdated(
    back_up: Function, driver: CephBackupDriver, backup: Backup, volume_file: Any, *args: Any, **kwargs: Any
) -> Any:
    if is_rbd(volume_file):
        refuse_outdated_size(backup.volume_id, backup, size_of(volume_file))

    return back_up(driver, backup, volume_file, *args, **kwargs)


def back_up_whole(
    copy: Function, driver: CephBackupDriver, backup: Backup, src_volume: Any, src_name: str, length: int
) -> None:
    """Back up the source's real size instead of `length`.

    This is for a snapshot or a file, which the driver copies itself. Ceph copies any other volume, with its real size.
    """
    copy(driver, backup, src_volume, src_name, size_of(src_volume))


def transfer_whole(
    transfer: Function,
    driver: CephBackupDriver,
    src: Any,
    src_name: str,
    dest: Any,
    dest_name: str,
    length: int,
    *args: Any,
    **kwargs: Any,
) -> None:
    size = max(length, size_of(src))
    ensure_room(dest, size)
    transfer(driver, src, src_name, dest, dest_name, size, *args, **kwargs)


def grow_to_record(
    _resize: Function, driver: CephBackupDriver, backup: Backup, restore_vol: Any, restore_length: int, src_pool: str
) -> None:
    """Grow a restored volume to its recorded size, but never shrink it.

    This replaces the driver's own step, which would resize the volume to its record after Ceph has copied a backup.
    """
    ensure_room(restore_vol, restore_length)


def restore_whole(
    restore: Function,
    driver: NfsBackupDriver,
    backup: Backup,
    volume_id: str,
    metadata: Any,
    volume_file: Any,
    *args: Any,
    **kwargs: Any,
) -> None:
    """Grow an RBD image to the end of the backup's data if necessary, and then restore the backup.

    A backup on NFS is complete, but its restore would fail at the end of a smaller image, after overwriting it.
    """
    ends = [chunk["offset"] + chunk["length"] for item in metadata["objects"] for chunk in item.values()]
    ensure_room(volume_file, max(ends, default=0))
    restore(driver, backup, volume_id, metadata, volume_file, *args, **kwargs)


def open_without_truncating(path: str, mode: str = "r") -> IO[Any]:
    """Open a file, using mode "r+b" in place of "wb" so that it keeps its size.

    Cinder opens a volume with mode "wb", which is harmless on a block device but empties a file on NFS.
    It then skips zeros, and whatever lies beyond the backup. The volume would end after its last byte of data.
    """
    return open(path, "r+b" if mode == "wb" else mode)


def restore_zeros_too(
    restore: Function, manager: Any, context: Any, backup: Backup, volume: Volume, volume_is_new: bool
) -> None:
    """Restore a backup, and have it write zeros too unless this release skips them correctly.

    Cinder skips zeros when it restores into a new volume. In older releases, that corrupts the volume.
    The Ceph driver shifts the later data, and the NFS driver keeps data that an incremental backup has zeroed.
    """
    fixed_in = (28, 2) if manager.driver_name.endswith("CephBackupDriver") else (29,)
    restore(manager, context, backup, volume, volume_is_new and release() >= fixed_in)
