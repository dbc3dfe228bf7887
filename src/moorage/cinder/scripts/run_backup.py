"""Run cinder-backup so that a restore keeps the size of a volume's file.

Cinder opens the volume with mode "wb", which is harmless on a block device but empties a file on NFS. It then skips
zeros, and whatever lies beyond the backup. The volume would end after its last byte of data, shorter than its size.
"""

from __future__ import annotations

import sys
from importlib import import_module
from typing import IO, Any


def open_without_truncating(path: str, mode: str = "r") -> IO[Any]:
    return open(path, "r+b" if mode == "wb" else mode)


if __name__ == "__main__":
    backup = import_module("cinder.cmd.backup")  # first, because it prepares the threading library
    # The manager reads options and object types while it is imported.
    backup.objects.register_all()
    backup.CONF(sys.argv[1:], project="cinder")
    vars(import_module("cinder.backup.manager"))["open"] = open_without_truncating
    sys.argv[0] = "cinder-backup"  # the name in its log
    sys.exit(backup.main())
