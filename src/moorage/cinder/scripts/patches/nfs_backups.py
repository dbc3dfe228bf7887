"""Keep the backups on an NFS target restorable.

A backup is a set of files with one prefix, and an index that lists them. An incremental backup has only the blocks that
differ from its parent, so its restore needs every earlier backup of its chain.
"""

from __future__ import annotations

import contextlib
from importlib import import_module
from pathlib import PurePath
from typing import Any

from .backup_refusals import Refusal, refuse, refuse_restore
from .cinder_types import (
    Backup,
    NfsBackupDriver,
)
from .patching import Function, nonblocking
from .restore_checks import check_restore

DRIVER_MODULE = "cinder.backup.drivers.nfs"


def _backups(**filters: str | None) -> list[Backup]:
    context = import_module("cinder.context").get_admin_context()
    return list(import_module("cinder.objects").BackupList.get_all(context, filters))


class Export:
    def __init__(self, driver: NfsBackupDriver) -> None:
        self._driver = driver
        self._whole: set[str] = set()
        """The backups whose chains were found whole, so that an audit reads each chain once."""

    def missing_data(self, backup: Backup) -> str:
        """Describe what a finished backup lacks, or return "" if its data is there."""
        return self._missing_files(backup) or self.missing_parent(backup)

    def missing_parent(self, backup: Backup) -> str:
        chain = []
        id = backup.parent_id

        while id and id not in self._whole:
            parent = next(iter(_backups(id=id)), None)
            if parent is None or parent.status == "deleting":
                return f"the earlier backup {id} was deleted"
            if missing := self._missing_files(parent):
                return missing

            chain.append(id)
            id = parent.parent_id

        self._whole.update(chain)
        return ""

    def volume_metadata(self, backup: Backup) -> str | None:
        stored: str | None = self._driver._read_metadata(backup).get("volume_meta")
        return stored

    def first_bytes(self, backup: Backup, count: int) -> bytes:
        """Read the start of the volume from the latest backup of the chain that has it."""
        while not (first := self._first_chunk(backup)):
            [backup] = _backups(id=backup.parent_id)

        name, chunk = first
        with self._driver._get_object_reader(backup.container, name) as reader:
            data = reader.read()

        decompressor = self._driver._get_compressor(chunk["compression"])
        return bytes((decompressor.decompress(data) if decompressor else data)[:count])

    def _first_chunk(self, backup: Backup) -> tuple[str, dict[str, Any]] | None:
        """Return the name and the description of the file for offset 0. Every full backup has one."""
        chunks = (chunk for item in self._driver._read_metadata(backup)["objects"] for chunk in item.items())
        return next(((name, chunk) for name, chunk in chunks if chunk["offset"] == 0), None)

    def _missing_files(self, backup: Backup) -> str:
        if not backup.service_metadata:
            return f"backup {backup.id} was never written"

        try:
            index = self._driver._read_metadata(backup)
        except (FileNotFoundError, ValueError):
            return f"the index of backup {backup.id} is gone or damaged"

        needed = {name for item in index["objects"] for name in item}
        gone = needed - set(nonblocking(self._driver).get_container_entries(backup.container, backup.service_metadata))
        return f"file {min(gone)} is gone" if gone else ""


def back_up_on_whole_parent(
    back_up: Function, driver: NfsBackupDriver, backup: Backup, *args: Any, **kwargs: Any
) -> Any:
    if missing := Export(driver).missing_parent(backup):
        refuse(f"{missing}; create a full backup")

    return back_up(driver, backup, *args, **kwargs)


def restore_after_check(
    restore: Function,
    driver: NfsBackupDriver,
    backup: Backup,
    volume_id: str,
    volume_file: Any,
    *args: Any,
    **kwargs: Any,
) -> None:
    export = Export(driver)
    if missing := export.missing_data(backup):
        refuse_restore(driver.context, volume_id, Refusal.DATA_MISSING, missing)
    check_restore(export, driver, backup, volume_id, volume_file)

    # The driver applies the metadata of each backup of the chain. It would fail halfway if an earlier one was taken
    # from another encrypted type. Each request has its own driver.
    put_metadata = driver.put_metadata
    latest = export.volume_metadata(backup)
    driver.put_metadata = lambda id, metadata: put_metadata(id, metadata) if metadata == latest else None

    restore(driver, backup, volume_id, volume_file, *args, **kwargs)


def stay_in_export(choose_folder: Function, driver: NfsBackupDriver, backup: Backup, container: str | None) -> Any:
    """Let the driver choose the backup's folder, but refuse a container that is absolute or contains `..`.

    The user chooses the container, and the driver joins it to the export's path.
    """
    folder = PurePath(container or "")
    if folder.is_absolute() or ".." in folder.parts:
        refuse("container must be a folder inside the backup export; leave it out, or give a relative path without ..")

    return choose_folder(driver, backup, container)


def delete_unless_parent(delete: Function, api: Any, context: Any, backup: Backup, *args: Any, **kwargs: Any) -> None:
    """Delete a backup, unless it is on NFS and has an incremental backup in any project.

    Cinder looks for incremental backups only in the caller's project, which for an administrator is another one.
    """
    is_on_nfs = (backup.service or "").startswith(DRIVER_MODULE)
    if is_on_nfs and _backups(parent_id=backup.id):
        context.authorize("backup:delete", target_obj=backup)
        refuse("Incremental backups exist for this backup.")  # Cinder's own message

    delete(api, context, backup, *args, **kwargs)


def delete_fully(delete: Function, driver: NfsBackupDriver, backup: Backup) -> None:
    """Delete a backup, and fail if any of its files are left or they cannot be listed.

    The driver reports success if it cannot list the files, as during an outage of the server.
    """
    delete(driver, backup)

    if backup.service_metadata:
        with contextlib.suppress(FileNotFoundError, NotADirectoryError):
            if driver.get_container_entries(backup.container, backup.service_metadata):
                refuse("some of its files are left; repeat the deletion")
