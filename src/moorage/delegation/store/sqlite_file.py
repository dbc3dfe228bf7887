"""Notice that a database file was replaced by an older copy while it was open, or beside its newer -wal file.

SQLite does not notice, and mixes the pages of both. Deleted entries then return while the latest changes seem to be
there. The revision in the file itself only ever grows, so `user_version` records the one on which the -wal file builds.
"""

import os
import sqlite3
import threading
from contextlib import closing, suppress
from pathlib import Path
from typing import Final

_REPLACED: Final = 2**31 - 1
"""The highest `user_version`. No file reaches it, so a mixed database is still refused once its -wal file is merged."""


class DatabaseFile:
    def __init__(self, path: Path, writer: sqlite3.Connection) -> None:
        self._path = path
        self._writer = writer
        self._lock = threading.Lock()
        self._last_stat = (0, 0)
        self._revision = self._read_record()
        self._replaced = False

    def was_replaced(self) -> bool:
        """Whether the database file was replaced with one that has an older revision.

        This reads the file only if it has changed. It may be unreadable during a checkpoint, which proves nothing.
        """
        with self._lock, suppress(OSError, sqlite3.Error):
            stat = os.stat(self._path)
            if (stat.st_ino, stat.st_ctime_ns) != self._last_stat:
                revision = self._read_revision()
                self._replaced |= revision < self._revision
                self._revision = revision
                self._last_stat = (stat.st_ino, stat.st_ctime_ns)
        return self._replaced

    def record(self) -> None:
        """Call this in every write transaction."""
        if self.was_replaced():
            raise sqlite3.DatabaseError("the file was replaced by an older copy")
        if self._revision > self._read_record():
            self._writer.execute(f"PRAGMA user_version = {self._revision}")

    def close(self) -> None:
        if self.was_replaced():
            with suppress(sqlite3.Error):
                self._writer.execute(f"PRAGMA user_version = {_REPLACED}")

    def _read_record(self) -> int:
        [(revision,)] = self._writer.execute("PRAGMA user_version")
        return int(revision)

    def _read_revision(self) -> int:
        """Read the revision from the main database file alone. An immutable connection ignores the -wal file."""
        with closing(sqlite3.connect(f"{self._path.absolute().as_uri()}?mode=ro&immutable=1", uri=True)) as connection:
            if not connection.execute("SELECT 1 FROM sqlite_master").fetchall():
                return 0
            [(revision,)] = connection.execute("SELECT max(revision) FROM counter")
        return min(int(revision or 0), _REPLACED - 1)
