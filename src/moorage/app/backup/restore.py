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
from moorage.app.machine.data_lock import LOCK, lock_data
from moorage.core.errors import InputError
from moorage.files import sync_directory, sync_filesystem

_IGNORED = {LOCK, "lost+found"}


def restore_backup(source: Path, data: Path) -> None:
    """Verify the whole archive, then extract it. The files belong to the caller until the node mounts them."""
    if not source.is_file():
        raise InputError(str(source), "is not a file", "Name an archive that `moorage backup` wrote")
    _require_empty(data)
    with source.open("rb") as file:
        archive.read(file, str(source))
        with lock_data(data):
            _require_empty(data)
            with tempfile.TemporaryDirectory(prefix=".restore-", dir=data) as staging:
                _extract(file, str(source), Path(staging))
                sync_filesystem(data)
                # The store moves last: `moorage up` refuses a used directory without one.
                for path in sorted(Path(staging).iterdir(), key=lambda item: item.name == archive.STORE):
                    path.rename(data / path.name)
            sync_directory(data)


def _require_empty(data: Path) -> None:
    if data.exists() and (not data.is_dir() or set(os.listdir(data)) - _IGNORED):
        raise InputError(str(data), "is not an empty directory", "Move it aside, or name another one with --data")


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
