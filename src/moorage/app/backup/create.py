"""Write a consistent backup of a data directory.

A stopped machine is locked and its files are copied. On a running one, only SQLite databases can be copied
consistently, so a volume with other files is refused. The store is copied first: after a restore, the controllers can
repeat work that a volume already shows, but would not redo work that only the store records.
"""

import os
import sqlite3
import stat
import tarfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from moorage.app.backup import archive
from moorage.app.backup.archive import SERVICE_BLOCK, STORE, VOLUME_DEPTH, Writer
from moorage.app.machine.data_lock import DataInUse, data_flag, lock_data
from moorage.app.machine.remembered_options import RECORD, record_for_backup
from moorage.core.errors import InputError, RefusedError, StorageError
from moorage.node.pods.orphans import live_runs
from moorage.node.pods.users import USER_SEED, user_seed

_SQLITE = b"SQLite format 3\0"
_JOURNALS = ("-journal", "-wal", "-shm")
_CACHE = ".cache"
"""A service's volume is also its home directory, where Python libraries keep disposable caches."""
_BUSY_SECONDS = 30.0


def create_backup(data: Path, target: Path) -> None:
    """Write the archive `target` with mode 0600. It appears only once it is complete and verified."""
    _check(data, target)
    down = f"`moorage down {data_flag(data)}`"

    with ExitStack() as stack:
        try:
            stack.enter_context(lock_data(data))
        except DataInUse:
            stop = f"Stop `moorage up` with {down}, then run the backup again"
        else:
            orphans = any(live_runs(pod) for pod in data.glob("node/pods/*"))
            stop = f"Pods outlived `moorage up`. Run {down}, and try again" if orphans else ""

        with archive.creating(target, archive.MACHINE) as (writer, scratch):
            _Copy(data, writer, scratch, stop).run()


def _check(data: Path, target: Path) -> None:
    if not (data / STORE).is_file() or not (data / STORE).stat().st_size:
        raise InputError(str(data), f"has no {STORE}", "Name the data directory of `moorage up` with --data")
    archive.check_target(target)
    if target.parent.resolve().is_relative_to(data):
        raise InputError(str(target), "is inside the data directory", "Write the backup somewhere else")


def _raise(error: OSError) -> None:
    raise error


@dataclass(frozen=True, slots=True)
class _Copy:
    """One backup. `stop` tells the user how to stop the machine, and is empty if it is stopped."""

    data: Path
    writer: Writer
    scratch: Path
    stop: str

    def run(self) -> None:
        with self._snapshot(self.data / STORE, check=True) as copy:
            self._add_file(STORE, (self.data / STORE).stat(), copy)
        self.writer.add_directory("pki")
        for path in sorted(self.data.glob("pki/[!.]*")):  # these are replaced atomically
            self.writer.add_bytes(f"pki/{path.name}", path.read_bytes())
        self.writer.add_directory("node")
        if (self.data / SERVICE_BLOCK).exists():
            self.writer.add_bytes(SERVICE_BLOCK, (self.data / SERVICE_BLOCK).read_bytes())
        self.writer.add_bytes(USER_SEED, user_seed(self.data))
        if options := record_for_backup(self.data):
            self.writer.add_bytes(RECORD, options)
        if (self.data / "volumes").is_dir():
            self._add_volumes()

    def _add_volumes(self) -> None:
        """Add the volumes' directories, files and links to the archive.

        The walk uses descriptors and never follows links, because pods control these directories.
        """
        root = (self.data / "volumes").resolve()
        for folder, folders, files, directory_fd in os.fwalk(root, onerror=_raise):
            place = Path("volumes") / Path(folder).relative_to(root)
            self.writer.add(_entry(str(place), os.fstat(directory_fd), tarfile.DIRTYPE))
            if self.stop and len(place.parts) == VOLUME_DEPTH and _CACHE in folders:
                folders.remove(_CACHE)

            for name in sorted([*folders, *files]):
                if self.stop and name.endswith(_JOURNALS) and name.rpartition("-")[0] in files:
                    continue  # its content is in the database's snapshot

                found = os.stat(name, dir_fd=directory_fd, follow_symlinks=False)
                if stat.S_ISLNK(found.st_mode):
                    link = _entry(str(place / name), found, tarfile.SYMTYPE)
                    link.linkname = os.readlink(name, dir_fd=directory_fd)
                    self.writer.add(link)
                    if name in folders:
                        folders.remove(name)
                elif stat.S_ISREG(found.st_mode):  # sockets and pipes hold no data
                    self._add_volume_file(place / name, Path(folder) / name, directory_fd, found)

    def _add_volume_file(self, name: Path, path: Path, parent: int, found: os.stat_result) -> None:
        with open(os.open(path.name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=parent), "rb") as file:
            if not self.stop:
                self._add_file(str(name), found, file)
                return
            is_database = file.read(len(_SQLITE)) == _SQLITE
        if not is_database:
            why = f"{name.name!r} is not a SQLite database, so it cannot be copied consistently while pods run"
            raise RefusedError(f"volume {'/'.join(name.parts[1:3])}", why, f"No backup was written. {self.stop}")
        with self._snapshot(path) as copy:
            self._add_file(str(name), found, copy)

    def _add_file(self, name: str, found: os.stat_result, content: IO[bytes]) -> None:
        entry = _entry(name, found, tarfile.REGTYPE)
        entry.size = os.fstat(content.fileno()).st_size
        self.writer.add(entry, content)

    @contextmanager
    def _snapshot(self, path: Path, *, check: bool = False) -> Iterator[IO[bytes]]:
        """Copy a database in one transaction with SQLite's backup API. `check` also checks the copy's structure."""
        copy = self.scratch / "snapshot"
        deadline = time.monotonic() + _BUSY_SECONDS

        def progress(status: int, _remaining: int, _total: int) -> None:
            if status != sqlite3.SQLITE_DONE and time.monotonic() > deadline:
                raise sqlite3.OperationalError("it stays locked")

        try:
            with (
                closing(sqlite3.connect(f"{path.as_uri()}?mode=ro", uri=True)) as source,
                closing(sqlite3.connect(copy)) as target,
            ):
                # SQLite reports the path with links resolved, which reveals one that a pod swapped in meanwhile.
                if not check and source.execute("PRAGMA database_list").fetchone()[2] != str(path):
                    raise sqlite3.OperationalError("it was replaced by a link")
                source.backup(target, progress=progress)
                if check and (verdict := target.execute("PRAGMA quick_check").fetchone()[0]) != "ok":
                    raise sqlite3.DatabaseError(verdict)
        except sqlite3.Error as error:
            raise StorageError(str(path), f"cannot be copied: {error}", "No backup was written") from error
        with copy.open("rb") as file:
            copy.unlink()
            yield file


def _entry(name: str, found: os.stat_result, kind: bytes) -> tarfile.TarInfo:
    """Describe a file without its owner: the node gives each volume to its pods' user when it mounts it."""
    entry = tarfile.TarInfo(name)
    entry.type, entry.mode, entry.mtime = kind, stat.S_IMODE(found.st_mode), int(found.st_mtime)
    return entry
