"""Fail a request on either kind of backup target, with a reason that Cinder logs or shows."""

from __future__ import annotations

from importlib import import_module
from typing import NoReturn


def refuse(reason: str) -> NoReturn:
    raise import_module("cinder.exception").InvalidBackup(reason=reason)


def refuse_restore(missing: str, volume_id: str) -> NoReturn:
    """Cinder sets the volume to `error_restoring` anyway, so the audit's advice sends the user to this message."""
    refuse(f"{missing}, so nothing was written to volume {volume_id}; reset its state, and restore another backup")
