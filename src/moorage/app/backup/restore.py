"""Restore a backup into an empty data directory. After a crash at any point, the restore can be repeated."""

import os
import stat
import tarfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import IO

from moorage.app.backup import archive
from moorage.app.backup.restored_copy import MARKER
from moorage.app.backup.unfinished import PREFIX, unfinished_attempts
from moorage.app.machine.data_lock import LOCK, data_flag, lock_data
from moorage.app.machine.remembered_options import RECORD
from moorage.app.machine.state import running_machines
from moorage.core.errors import InputError
from moorage.process.files import create_directory, sync_directory, sync_filesystem

_IGNORED = {LOCK, "lost+found"}
_RECREATED = {"logs", "node", "volumes"}
"""The folders that a running machine creates again after its directory was deleted."""
REMAINS = "before-restore"
_EXTRACTING = f"{PREFIX}extracting"
_MOVING = f"{PREFIX}moving"
"""The same folder, once its entries start to move. From then on, those in the data directory came from the backup."""
_RESTORED = {MARKER, RECORD, "node", "pki", "volumes"}
"""The entries that move before the store."""


def restore_backup(source: Path, data: Path) -> None:
    """Verify the whole archive, then extract it. The files belong to the caller until the node mounts them."""
    if not source.is_file():
        raise InputError(str(source), "is not a file", "Name an archive that `moorage backup` wrote")
    if running_machines(data):
        raise InputError(str(data), "is in use by a running machine", f"Run `moorage down {data_flag(data)}` first")

    _require_empty(data)
    had_directory = data.exists()
    had_lock = (data / LOCK).exists()

    with source.open("rb") as file, lock_data(data):
        _require_empty(data)
        is_repeated = bool(unfinished_attempts(data))
        staging = _begin(data)

        try:
            archive.read(file, str(source))
        except InputError:
            if not is_repeated:  # leave the directory as it was
                staging.rmdir()
                if not had_lock:
                    (data / LOCK).unlink()
                if not had_directory:
                    data.rmdir()
            raise

        try:
            _extract(file, str(source), staging)
        except BaseException:
            with suppress(OSError):  # frees a full disk. The empty folder still keeps `moorage up` from starting
                _clear(staging)
            raise

        (staging / MARKER).touch()
        sync_filesystem(data)
        _set_remains_aside(data)
        _move_into_place(staging, data)


def _require_empty(data: Path) -> None:
    if data.exists() and (not data.is_dir() or set(os.listdir(data)) - _IGNORED - _remains(data) - _own(data)):
        raise InputError(str(data), "is not an empty directory", "Move it aside, or name another one with --data")


def _own(data: Path) -> set[str]:
    """The entries that an interrupted restore may have left."""
    attempts = {path.name for path in unfinished_attempts(data)}
    if not attempts:
        return set()
    return attempts | {REMAINS} | (_RESTORED if _MOVING in attempts else set())


def _begin(data: Path) -> Path:
    """Mark the restore as unfinished, delete any earlier attempt, and return an empty folder to extract into."""
    staging = data / _EXTRACTING
    create_directory(staging, 0o700)
    sync_directory(data)

    if (data / _MOVING).exists():
        for name in _RESTORED.intersection(os.listdir(data)):
            _delete(data / name)
        sync_directory(data)

    for attempt in set(unfinished_attempts(data)) - {staging}:
        _delete(attempt)
    _clear(staging)
    return staging


def _remains(data: Path) -> set[str]:
    return _RECREATED.intersection(os.listdir(data)) if (data / "node").is_dir() else set()


def _set_remains_aside(data: Path) -> None:
    """Keep them, because a volume may have survived the loss, with data that is newer than the backup."""
    for name in sorted(_remains(data), key=lambda name: name == "node"):  # the others are recognized by it
        create_directory(data / REMAINS, 0o700)
        (data / name).rename(data / REMAINS / name)
        sync_directory(data)


def _move_into_place(staging: Path, data: Path) -> None:
    """Move the store last, because it is the sign that the restore has finished."""
    moving = staging.rename(data / _MOVING)
    sync_directory(data)

    for name in set(os.listdir(moving)) - {archive.STORE}:
        (moving / name).rename(data / name)
    sync_directory(data)

    (moving / archive.STORE).rename(data / archive.STORE)
    moving.rmdir()
    sync_directory(data)


def _clear(folder: Path) -> None:
    for path in list(folder.iterdir()):
        _delete(path)


def _delete(path: Path) -> None:
    """Delete a file, a link or a tree, which may have read-only directories."""
    if path.is_symlink() or not path.is_dir():
        path.unlink()
        return

    path.chmod(0o700)
    _clear(path)
    path.rmdir()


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
