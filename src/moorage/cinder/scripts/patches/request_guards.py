"""End each interrupted or simultaneous backup and restore in a state that the volume's owner can act on.

Cinder's API checks a volume's status and then changes it in a second step, so it accepts simultaneous requests.
"""

from __future__ import annotations

import contextlib
from importlib import import_module
from typing import Any

from .cinder_types import (
    Backup,
)
from .patching import Function

RESTORING_HOST = "moorage_restoring_host"
"""In a volume's admin metadata. A backup's record names only the last of several volumes that it is restored to."""
_BACKING_UP = ("backing-up", "error_backing-up")


def _admin_context() -> Any:
    return import_module("cinder.context").get_admin_context()


def _update_if(volume_id: str, values: dict[str, str], **expected: Any) -> None:
    with contextlib.suppress(import_module("cinder.exception").VolumeNotFound):
        volume = import_module("cinder.objects").Volume.get_by_id(_admin_context(), volume_id)
        volume.conditional_update(values, expected)


def _release(volume_id: str) -> None:
    """Free a volume whose status a backup has taken from `previous_status`, after another backup replaced that."""
    for attach_status, status in (("attached", "in-use"), ("detached", "available")):
        _update_if(
            volume_id, {"status": status}, status=_BACKING_UP, previous_status=_BACKING_UP, attach_status=attach_status
        )


def back_up_and_release(step: Function, manager: Any, context: Any, backup: Backup, *args: Any, **kwargs: Any) -> None:
    try:
        step(manager, context, backup, *args, **kwargs)
    finally:
        _release(backup.volume_id)


def restore_in_turn(
    restore: Function, manager: Any, context: Any, backup: Backup, volume_id: str, *args: Any, **kwargs: Any
) -> None:
    """Restore one backup at a time into a volume, which would otherwise become `available` with a mix of two.

    The second request then finds an unexpected status, and fails without writing.
    """
    with import_module("oslo_concurrency.lockutils").lock(f"moorage-restore-{volume_id}", external=True):
        manager.db.volume_admin_metadata_update(_admin_context(), volume_id, {RESTORING_HOST: manager.host}, False)
        try:
            restore(manager, context, backup, volume_id, *args, **kwargs)
        finally:
            _forget_restore(manager, volume_id)


def _forget_restore(manager: Any, volume_id: str) -> None:
    with contextlib.suppress(import_module("cinder.exception").VolumeNotFound):
        manager.db.volume_admin_metadata_delete(_admin_context(), volume_id, RESTORING_HOST)


def clean_up_every_restore(clean_up: Function, manager: Any, ctxt: Any) -> None:
    """Run Cinder's cleanup at startup, and then fail the interrupted restores that no backup's record names."""
    clean_up(manager, ctxt)
    if manager._process_number != 1:  # Cinder leaves the cleanup to the first worker
        return

    volumes = import_module("cinder.objects").VolumeList
    for volume in volumes.get_all(ctxt, filters={"metadata": {RESTORING_HOST: manager.host}}):
        if volume.admin_metadata.get(RESTORING_HOST) == manager.host:  # the filter also matches a user's metadata
            manager._cleanup_one_volume(ctxt, volume.id)
            _forget_restore(manager, volume.id)


def clean_up_new_volume(clean_up: Function, manager: Any, ctxt: Any, volume_id: str) -> None:
    """Fail a volume that was being created from a backup. Cinder would leave it `creating`, which nobody can delete."""
    clean_up(manager, ctxt, volume_id)

    _update_if(volume_id, {"status": "error_restoring"}, status="creating")
    _release(volume_id)


def clean_up_deletion(clean_up: Function, manager: Any, ctxt: Any, backup: Backup) -> None:
    """Let the owner repeat the interrupted deletion of an encrypted backup, which the service cannot resume.

    Cinder would leave it `error_deleting`, in which only an administrator can delete it.
    """
    was_deleting = backup.status == "deleting"
    clean_up(manager, ctxt, backup)

    if was_deleting and backup.status == "error_deleting":
        backup.update({"status": "error", "fail_reason": "the backup service restarted; repeat the deletion"})
        backup.save()
