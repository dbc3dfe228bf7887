"""Restore a backup into an empty data directory."""

from __future__ import annotations

import os
import stat
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import IO

from moorage.app.backup import archive
from moorage.app.backup.restored_copy import MARKER
from moorage.app.machine.data_lock import LOCK, data_flag, lock_data
from moorage.app.machine.state import running_machines
from moorage.core.errors import InputError
from moorage.files import create_directory, sync_directory, sync_filesystem

_IGNORED = {LOCK, "lost+found"}
_RECREATED = {"logs", "node", "volumes"}
"""The folders that a running machine creates again after its directory was deleted."""
REMAINS = "before-restore"


def restore_backup(source: Path, data: Path) -> None:
    """Verify the whole archive, then extract it. The files belong to the caller until the node mounts them."""
    if not source.is_file():
        raise InputError(str(source), "is not a file", "Name an archive that `moorage backup` wrote")
    if running_machines(data):
        raise InputError(str(data), "is in use by a running machine", f"Run `moorage down {data_flag(data)}` first")

    _require_empty(data)
    with source.open("rb") as file:
        archive.read(file, str(source))
        with lock_data(data):
            _require_empty(data)
            with tempfile.TemporaryDirectory(prefix=".restore-", dir=data) as staging:
                _extract(file, str(source), Path(staging))
                Path(staging, MARKER).touch()
                sync_filesystem(data)
                _set_remains_aside(data)
                # The store moves last: `moorage up` refuses a used directory without one.
                for path in sorted(Path(staging).iterdir(), key=lambda item: item.name == archive.STORE):
                    path.rename(data / path.name)
            sync_directory(data)


def _require_empty(data: Path) -> None:
    if data.exists() and (not data.is_dir() or set(os.listdir(data)) - _IGNORED - _remains(data)):
        raise InputError(str(data), "is not an empty directory", "Move it aside, or name another one with --data")


def _remains(data: Path) -> set[str]:
    return _RECREATED.intersection(os.listdir(data)) if (data / "node").is_dir() else set()


def _set_remains_aside(data: Path) -> None:
    """Keep them, because a volume may have survived the loss, with data that is newer than the backup."""
    for name in _remains(data):
        create_directory(data / REMAINS, 0o700)
        (data / name).rename(data / REMAINS / name)


def _extract(file: IO[bytes], name: str, root: Path) -> None:
    directories: list[tarfile.TarInfo] = []

    def write(entry: tarfile.TarInfo, content: Iterator[bytes]) -> None:
        path = root / entry.name
        if entry.isdir():
            path.mkdir(0o700)
            directories.append(entry)
        elif entry.issym():
            path.symlink_to(entry.linkname)
        else:
            with path.open("xb") as out:
                out.writelines(content)
            path.chmod(entry.mode & 0o777)
            os.utime(path, (entry.mtime, entry.mtime))

    archive.read(file, name, write)
    for entry in reversed(directories):  # last, because a directory may be read-only
        (root / entry.name).chmod(stat.S_IMODE(entry.mode))
