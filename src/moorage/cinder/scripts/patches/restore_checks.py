"""Refuse a restore before its first write, unless it would leave a volume that a hypervisor can open.

A restore copies bytes, so it can change neither the encryption nor the format. Cinder compares only the type of an
encrypted volume, and only after it has overwritten the volume.
"""

from __future__ import annotations

import contextlib
import json
from importlib import import_module
from typing import Any, NamedTuple, Protocol

from .backup_refusals import Refusal, refuse_restore, withdraw_refusals
from .cinder_types import (
    Backup,
    BackupDriver,
    Volume,
)
from .size_guards import GIB, QCOW2_HEADER, QCOW2_MAGIC, is_rbd


class Target(Protocol):
    """A Ceph pool or an NFS export that has backups."""

    def volume_metadata(self, backup: Backup) -> str | None:
        """Return the JSON document in which the driver saved the volume's record."""

    def first_bytes(self, backup: Backup, count: int) -> bytes: ...


class Layout(NamedTuple):
    """How a volume or a backup stores its data. `type_id` is None for a backup that has lost its metadata."""

    gib: int
    type_id: str | None
    key_id: str | None
    is_qcow2: bool


def check_restore(target: Target, driver: BackupDriver, backup: Backup, volume_id: str, volume_file: Any) -> None:
    """Raise InvalidBackup if the backup does not fit the volume. The target must have the backup's data."""
    source = _layout_of_backup(target, backup)
    if refusal := refusal_of(source, _layout_of_volume(volume_id, volume_file)):
        evidence = f"backup {backup.id} is of volume type {source.type_id}" if source.type_id else ""
        refuse_restore(driver.context, volume_id, refusal, evidence)

    withdraw_refusals(volume_id)


def refusal_of(source: Layout, destination: Layout) -> Refusal | None:
    if not source.key_id:
        if destination.key_id:
            return Refusal.ADDS_ENCRYPTION
    elif source.type_id is None:
        # Without the metadata, the volume keeps its own key. Only a fixed key is the same for every volume.
        if source.key_id != destination.key_id:
            return Refusal.KEY_UNKNOWN
    elif source.type_id != destination.type_id:
        return Refusal.OTHER_TYPE

    if source.is_qcow2 != destination.is_qcow2:
        return Refusal.OTHER_FORMAT
    if source.is_qcow2 and source.gib != destination.gib:
        return Refusal.OTHER_SIZE
    return None


def _layout_of_backup(target: Target, backup: Backup) -> Layout:
    record = json.loads(target.volume_metadata(backup) or "{}").get("volume-base-metadata", {})
    key_id = backup.encryption_key_id or record.get("encryption_key_id")

    if key_id:
        is_qcow2 = target.first_bytes(backup, QCOW2_HEADER.size).startswith(QCOW2_MAGIC)
    else:
        was_file = bool(record.get("provider_location"))
        is_qcow2 = was_file and _was_plain_qcow2(target, backup)

    return Layout(backup.size, record.get("volume_type_id"), key_id, is_qcow2)


def _was_plain_qcow2(target: Target, backup: Backup) -> bool:
    """Tell a qcow2 file from a raw one to which a guest has written a qcow2 header.

    The backup does not record the format. If its volume is gone, the header must have exactly that volume's size.
    """
    with contextlib.suppress(import_module("cinder.exception").VolumeNotFound):
        if _volume(backup.volume_id).admin_metadata.get("format") == "raw":
            return False

    header = target.first_bytes(backup, QCOW2_HEADER.size)
    return QCOW2_HEADER.unpack(header) == (QCOW2_MAGIC, backup.size * GIB)


def _volume(volume_id: str) -> Volume:
    context = import_module("cinder.context").get_admin_context()
    volume: Volume = import_module("cinder.objects").Volume.get_by_id(context, volume_id)
    return volume


def _layout_of_volume(volume_id: str, volume_file: Any) -> Layout:
    volume = _volume(volume_id)
    return Layout(volume.size, volume.volume_type_id, volume.encryption_key_id, _is_qcow2(volume, volume_file))


def _is_qcow2(volume: Volume, volume_file: Any) -> bool:
    """Whether the volume's backend stores it as qcow2, whatever an earlier restore has written to it."""
    if is_rbd(volume_file):
        return False
    if volume.encryption_key_id:
        return True
    if recorded := volume.admin_metadata.get("format"):
        return recorded == "qcow2"

    first_bytes: bytes = volume_file.read(len(QCOW2_MAGIC))
    volume_file.seek(0)
    return first_bytes == QCOW2_MAGIC
