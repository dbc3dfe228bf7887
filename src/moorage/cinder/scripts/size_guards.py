"""Keep Cinder's Ceph drivers from cutting a volume to the size in the database, which is too small after a restore.

NFS needs no guard: qemu-img refuses to shrink a file, and the driver refuses to connect a file that is too large.
"""

from __future__ import annotations

import logging
import os
from importlib import import_module
from typing import Any

GIB = 2**30
LOG = logging.getLogger("cinder.moorage")


def grow_only(image: Any, size: int) -> None:
    stored = image.size()
    if size >= stored:
        image.volume.resize(size)
        return

    message = "Not shrinking image %s from %d to %d bytes. Extend the volume to the size of its image."
    LOG.warning(message, image.get_name(), stored, size)


def refuse_partial_copy(volume_id: str, recorded_gib: int, stored_bytes: int) -> None:
    stored_gib = stored_bytes // GIB  # rounded down, because an encrypted volume also has a header
    if stored_gib <= recorded_gib:
        return

    raise import_module("cinder.exception").InvalidVolume(
        reason=f"volume {volume_id} has {stored_gib} GiB on its storage but {recorded_gib} GiB in the database,"
        f" so a copy would lose data; extend it to {stored_gib} GiB first"
    )


def guard_volume_driver() -> None:
    """Guard every resize, and the move that copies the recorded size and then deletes its source."""
    rbd = import_module("cinder.volume.drivers.rbd")
    before_copy = rbd.RBDDriver.before_volume_copy

    def before_whole_copy(driver: Any, context: Any, source: Any, *args: Any, **kwargs: Any) -> Any:
        with rbd.RBDVolumeProxy(driver, source.name, read_only=True) as image:
            refuse_partial_copy(source.id, source.size, image.size())

        return before_copy(driver, context, source, *args, **kwargs)

    rbd.RBDVolumeProxy.resize = grow_only
    rbd.RBDDriver.before_volume_copy = before_whole_copy


def guard_backup_driver() -> None:
    """Refuse a backup that would succeed, but restore only the recorded size."""
    ceph = import_module("cinder.backup.drivers.ceph")
    back_up = ceph.CephBackupDriver.backup

    def back_up_whole(driver: Any, backup: Any, source: Any, *args: Any, **kwargs: Any) -> Any:
        source.seek(0, os.SEEK_END)
        refuse_partial_copy(backup.volume_id, backup.size, source.tell())

        source.seek(0)
        return back_up(driver, backup, source, *args, **kwargs)

    ceph.CephBackupDriver.backup = back_up_whole
