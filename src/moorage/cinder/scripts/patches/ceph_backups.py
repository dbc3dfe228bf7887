"""Keep the backups on a Ceph target apart from each other.

A backup has its data in one of three places:

- In the RBD snapshot `backup.ID.snap.TIME` of the image that its record names. A full backup of a Ceph volume and its
  incremental backups use the same image.
- In the image `volume-VOLUME.backup.ID`, if the volume is a file.
- In the image `volume-VOLUME.backup.base`, if an unpatched Cinder backed up a snapshot. Cinder also falls back to this
  *shared image* whenever it misses another one, both to restore and to delete.
"""

from __future__ import annotations

import contextlib
import json
import logging
import time
from collections.abc import Iterator
from importlib import import_module
from typing import Any

from .backup_refusals import Refusal, refuse, refuse_restore
from .cinder_types import (
    Backup,
    CephBackupDriver,
)
from .deletion_guards import can_open, finish_removal
from .patching import Function, nonblocking
from .restore_checks import check_restore

DRIVER_MODULE = "cinder.backup.drivers.ceph"
FINISHED = ("available", "restoring")
DAY = 86400
LOG = logging.getLogger("cinder.moorage")


def own_image(backup: Backup) -> str:
    return f"volume-{backup.volume_id}.backup.{backup.id}"


def shared_image(backup: Backup) -> str:
    return f"volume-{backup.volume_id}.backup.base"


def recorded_image(backup: Backup) -> str:
    """Return the name of the image in the backup's record, or "" if there is none.

    Cinder records the image once a backup of a Ceph volume has succeeded.
    """
    return json.loads(backup.service_metadata)["base"] if backup.service_metadata else ""


def metadata_object(backup: Backup) -> str:
    """The RADOS object that has the volume's record. It is no part of any image, so `rbd` does not copy it."""
    return f"backup.{backup.id}.meta"


def was_sent_to_shared_image(backup: Backup) -> bool:
    return bool(backup.snapshot_id) and not backup.service_metadata


def _backups_of_same_volume(backup: Backup, read_deleted: str = "no") -> list[Backup]:
    context = import_module("cinder.context").get_admin_context(read_deleted)
    return list(import_module("cinder.objects").BackupList.get_all(context, {"volume_id": backup.volume_id}))


class Pool:
    def __init__(self, driver: CephBackupDriver, ioctx: Any) -> None:
        self._driver = driver
        self.ioctx = ioctx

    def names(self) -> list[str]:
        return list(nonblocking(self._driver.rbd.RBD()).list(self.ioctx))

    @contextlib.contextmanager
    def open(self, name: str, *, read_only: bool = False) -> Iterator[Any]:
        image = nonblocking(nonblocking(self._driver.rbd.Image)(self.ioctx, name, read_only=read_only))
        with contextlib.closing(image):
            yield image

    def has_snapshot_of(self, backup: Backup, name: str) -> bool:
        with contextlib.suppress(self._driver.rbd.ImageNotFound), self.open(name, read_only=True) as image:
            return backup.id in _backup_ids(self._driver, image)
        return False

    def missing_data(self, backup: Backup) -> str:
        """Describe what a finished backup lacks, or return "" if its data is there."""
        if recorded := recorded_image(backup):
            return "" if self.has_snapshot_of(backup, recorded) else f"image {recorded} or its snapshot is gone"

        shared = shared_image(backup)
        if can_open(self.ioctx, own_image(backup)):
            return ""
        if not backup.snapshot_id:  # early releases kept every chain in the shared image
            return "" if self.has_snapshot_of(backup, shared) else f"image {own_image(backup)} is gone"
        if not can_open(self.ioctx, shared):
            return f"image {shared} is gone"
        return f"image {shared} now has the data of a later backup" if self._was_replaced(backup) else ""

    def has_metadata(self, backup: Backup) -> bool:
        return self._finished_at(backup) is not None

    def volume_metadata(self, backup: Backup) -> str | None:
        stored: str | None = import_module(DRIVER_MODULE).VolumeMetadataBackup(self, backup.id).get()
        return stored

    def first_bytes(self, backup: Backup, count: int) -> bytes:
        name = recorded_image(backup) or own_image(backup)
        if not can_open(self.ioctx, name):
            name = shared_image(backup)

        with self.open(name, read_only=True) as image:
            image.set_snap(self._driver._get_backup_snap_name(image, name, backup.id))
            return bytes(image.read(0, count))

    def images_to_delete_from(self, backup: Backup) -> list[str]:
        if recorded := recorded_image(backup):
            return [recorded]

        # A failed incremental backup can have a snapshot in its parent's image.
        of_volume = [name for name in self.names() if name.startswith(f"volume-{backup.volume_id}.backup.")]
        names = [own_image(backup), *(name for name in of_volume if self.has_snapshot_of(backup, name))]

        if was_sent_to_shared_image(backup):
            others = [other for other in _backups_of_same_volume(backup) if other.id != backup.id]
            if not any(map(self._needs_shared_image, others)):
                names.append(shared_image(backup))
        return names

    def _needs_shared_image(self, backup: Backup) -> bool:
        has_finished = backup.status in FINISHED or self._finished_at(backup) is not None
        return was_sent_to_shared_image(backup) and has_finished and not self._was_replaced(backup)

    def _was_replaced(self, backup: Backup) -> bool:
        """Whether this backup's shared image was deleted, and a later backup has created it again."""
        finished = self._finished_at(backup)
        created = self._written_at(f"rbd_id.{shared_image(backup)}")
        if finished is None or created is None or created <= finished:
            return False

        # Copying a pool also creates the image again, so a later backup must have started at about that time.
        later = [other for other in _backups_of_same_volume(backup, "yes") if other.created_at > backup.created_at]
        starts = [other.created_at.timestamp() for other in later if was_sent_to_shared_image(other)]
        return any(abs(created - start) < DAY for start in starts)

    def _finished_at(self, backup: Backup) -> float | None:
        """Return when the backup finished writing, or None if its metadata object is missing.

        The driver writes the volume's metadata after its data.
        """
        return self._written_at(metadata_object(backup))

    def _written_at(self, rados_object: str) -> float | None:
        try:
            _size, modified = nonblocking(self.ioctx).stat(rados_object)
        except self._driver.rados.ObjectNotFound:
            return None
        return time.mktime(modified)


@contextlib.contextmanager
def connected(driver: CephBackupDriver, pool: str | None) -> Iterator[Pool]:
    with import_module("cinder.volume.drivers.rbd").RADOSClient(driver, pool) as client:
        yield Pool(driver, client.ioctx)


def missing_in_own_pool(driver: CephBackupDriver, backup: Backup) -> str:
    """Describe what the pool in a backup's record lacks, and say so if the target's pool has the data instead."""
    try:
        with connected(driver, backup.container) as pool:
            missing = pool.missing_data(backup)
    except driver.rados.ObjectNotFound:
        missing = f"its pool {backup.container} does not exist"

    target = import_module("oslo_config.cfg").CONF.backup_ceph_pool
    if missing and backup.container != target:
        with connected(driver, target) as pool:
            if not pool.missing_data(backup):
                return f"its record names pool {backup.container}, and its data is in pool {target}"
    return missing


def _backup_ids(driver: CephBackupDriver, image: Any) -> set[str]:
    return {snapshot["backup_id"] for snapshot in driver.get_backup_snaps(image)}


def back_up_to_own_image(copy: Function, driver: CephBackupDriver, backup: Backup, *args: Any, **kwargs: Any) -> None:
    """Store a snapshot's backup like a full one of a volume. An unpatched Cinder can restore and delete that too."""
    if not backup.snapshot_id:
        copy(driver, backup, *args, **kwargs)
        return

    backup.service_metadata = json.dumps({"base": own_image(backup)})
    backup.save()

    as_of_volume = backup.obj_clone()
    as_of_volume.snapshot_id = None
    copy(driver, as_of_volume, *args, **kwargs)

    with connected(driver, backup.container) as pool, pool.open(own_image(backup)) as image:
        image.create_snap(driver._get_new_snap_name(backup.id))


def delete_own_data(delete: Function, driver: CephBackupDriver, backup: Backup, base_name: str | None = None) -> None:
    """Delete a backup's data from its own images only, and finish any interrupted removal of them.

    The driver is always given an image's name. It then removes the backup's snapshot, and then the image unless it has
    another snapshot.
    """
    with connected(driver, backup.container) as pool:
        for name in [base_name] if base_name else pool.images_to_delete_from(backup):
            try:
                delete(driver, backup, name)
            except driver.rbd.ImageNotFound:
                finish_removal(pool.ioctx, name)
                if can_open(pool.ioctx, name):  # Ceph also reports this error if it cannot use the pool's trash
                    refuse(f"Ceph did not remove image {name}; check that its pool has space, and repeat the deletion")


def back_up_in_turn(back_up: Function, driver: CephBackupDriver, backup: Backup, *args: Any, **kwargs: Any) -> Any:
    """Run the backup under a lock for its volume.

    The API accepts two simultaneous requests for one volume, which would then write to the same image.
    """
    with import_module("oslo_concurrency.lockutils").lock(f"moorage-backup-{backup.volume_id}", external=True):
        return back_up(driver, backup, *args, **kwargs)


def start_from_parent(
    prepare: Function,
    driver: CephBackupDriver,
    backup: Backup,
    base_name: str,
    length: int,
    source_rbd_image: Any,
    volume_id: str,
) -> Any:
    """Prepare an incremental backup so that it starts from exactly its parent's data, or refuse it.

    Ceph applies the volume's changes to the image as it is. If a deleted or interrupted backup has changed the image,
    this rolls it back to the parent's snapshot.
    """
    if backup.parent_id not in _backup_ids(driver, source_rbd_image):
        refuse(
            f"backup {backup.parent_id} cannot be continued, because it is of a snapshot or the volume has moved"
            " since; create a full backup"
        )

    if backup.parent.container != backup.container:
        refuse(f"backup {backup.parent_id} is in another pool, so it cannot be continued here; create a full backup")

    with connected(driver, backup.container) as pool:
        if not pool.has_snapshot_of(backup.parent, base_name):
            refuse(f"the data of backup {backup.parent_id} is gone; create a full backup")

    parent_snapshot, is_new_image = prepare(driver, backup, base_name, length, source_rbd_image, volume_id)

    with connected(driver, backup.container) as pool, pool.open(base_name) as image:
        changes = []
        image.diff_iterate(0, image.size(), parent_snapshot, lambda *extent: changes.append(extent), whole_object=True)
        if changes:
            image.rollback_to_snap(parent_snapshot)

    return parent_snapshot, is_new_image


def back_up_and_free(
    back_up: Function, driver: CephBackupDriver, backup: Backup, volume_file: Any, *args: Any, **kwargs: Any
) -> Any:
    """Back up a volume, and then remove the RBD snapshots that deleted backups have left on it.

    A deletion cannot remove them, because the service is connected to a volume only while it backs that up.
    """
    updates = back_up(driver, backup, volume_file, *args, **kwargs)

    existing = {other.id for other in _backups_of_same_volume(backup)}
    source = nonblocking(volume_file.rbd_image)
    try:
        for snapshot in driver.get_backup_snaps(source):
            if snapshot["backup_id"] not in existing:
                source.remove_snap(snapshot["name"])
    except driver.rbd.Error:
        LOG.exception("Volume %s keeps the snapshot of a deleted backup.", backup.volume_id)

    return updates


def restore_from_own_pool(
    restore: Function, driver: CephBackupDriver, backup: Backup, *args: Any, **kwargs: Any
) -> None:
    driver._ceph_backup_pool = backup.container or driver._ceph_backup_pool  # each request has its own driver
    restore(driver, backup, *args, **kwargs)


def restore_after_check(
    restore: Function,
    driver: CephBackupDriver,
    backup: Backup,
    volume_id: str,
    volume_file: Any,
    *args: Any,
    **kwargs: Any,
) -> None:
    if missing := missing_in_own_pool(driver, backup):
        refuse_restore(driver.context, volume_id, Refusal.DATA_MISSING, missing)

    with connected(driver, backup.container) as pool:
        check_restore(pool, driver, backup, volume_id, volume_file)

    restore(driver, backup, volume_id, volume_file, *args, **kwargs)
