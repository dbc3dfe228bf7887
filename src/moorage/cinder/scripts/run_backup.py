"""Run cinder-backup so that a restore keeps the size of a volume's file, and a stopped service counts as down."""

from __future__ import annotations

import sys
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from importlib import import_module
from typing import IO, Any


def open_without_truncating(path: str, mode: str = "r") -> IO[Any]:
    """Cinder opens a volume with mode "wb", which is harmless on a block device but empties a file on NFS.

    It then skips zeros, and whatever lies beyond the backup. The volume would end after its last byte of data.
    """
    return open(path, "r+b" if mode == "wb" else mode)


def mark_down(host: str) -> None:
    """Cinder would send backups to this service for another minute, and their volumes would wait for its return."""
    context = import_module("cinder.context").get_admin_context()
    service = import_module("cinder.objects").Service.get_by_args(context, host, "cinder-backup")
    service.updated_at = datetime.now(timezone.utc) - timedelta(days=1)  # noqa: UP017 - Python 3.10
    service.save()


if __name__ == "__main__":
    backup = import_module("cinder.cmd.backup")  # first, because it prepares the threading library
    # The manager reads options and object types while it is imported.
    backup.objects.register_all()
    backup.CONF(sys.argv[1:], project="cinder")
    vars(import_module("cinder.backup.manager"))["open"] = open_without_truncating
    sys.argv[0] = "cinder-backup"  # the name in its log
    try:
        backup.main()
    finally:
        with suppress(Exception):  # the service's own error says more, and its heartbeat expires anyway
            mark_down(backup.CONF.host)
