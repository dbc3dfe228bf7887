"""The single-node store. Writes are group-committed in a thread; reads are quick enough for the event loop."""

import asyncio
import os
import sqlite3
from collections.abc import AsyncGenerator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Final, Self

from moorage.core.errors import InputError, StorageError
from moorage.delegation.batching import Batcher
from moorage.delegation.errors import Unavailable
from moorage.process.files import create_directory, sync_directory

from .base import Entry, Transaction, decode_key, encode_key, key_range
from .sqlite_file import DatabaseFile

_SCHEMA: Final = """
BEGIN IMMEDIATE;
CREATE TABLE IF NOT EXISTS entries (key BLOB PRIMARY KEY, value BLOB NOT NULL, revision INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS counter (id INTEGER PRIMARY KEY, revision INTEGER NOT NULL);
INSERT OR IGNORE INTO counter VALUES (1, 0);
COMMIT;
"""
_SELECT: Final = "SELECT key, value, revision FROM entries"
_PAGE: Final = 500
_WRITE_LOCK_TIMEOUT: Final = 5.0
_READ_LOCK_TIMEOUT: Final = 0.25
"""Short because it blocks the event loop. In WAL mode readers wait only for crash recovery."""
_INITIALIZE: Final = "Check storage.path, or run `moorage delegation init` or `moorage delegation restore`"
_REPLACED: Final = "is damaged: it was replaced by an older copy while in use, or beside its newer -wal file"
_RESTORE: Final = "Move it and its -wal and -shm files away, then run `moorage delegation restore`"


class SqliteStore:
    """A `Store` in one file, which other processes on the same machine may use at the same time."""

    def __init__(self, path: Path, *, create: bool) -> None:
        self._path = path
        with ExitStack() as stack:
            self._writer = stack.enter_context(closing(_connect(path, _WRITE_LOCK_TIMEOUT)))
            _prepare(self._writer, path, create=create)
            self._file = stack.enter_context(closing(DatabaseFile(path, self._writer)))
            if self._file.was_replaced():
                raise StorageError(str(path), _REPLACED, _RESTORE)
            self._reader = stack.enter_context(closing(_connect(path, _READ_LOCK_TIMEOUT)))
            self._thread = stack.enter_context(ThreadPoolExecutor(1, "sqlite"))
            self._resources = stack.pop_all()
        self._commits: Batcher[Transaction, bool] = Batcher(self._write_in_thread)
        self._closed = False

    @classmethod
    async def open(cls, path: Path, *, create: bool = False) -> Self:
        """Open and check a database. With `create`, a missing or empty one gets the schema."""
        try:
            _require_file(path, create=create)
            return await asyncio.to_thread(cls, path, create=create)
        except (OSError, sqlite3.OperationalError) as error:
            raise StorageError(
                str(path), f"cannot be opened ({error})", "Check storage.path, its permissions and the free space"
            ) from None
        except sqlite3.DatabaseError, UnicodeDecodeError:
            raise StorageError(str(path), "is damaged", _RESTORE) from None

    async def get(self, *keys: str) -> list[Entry | None]:
        if len(keys) == 1:  # the common case, several times per token
            return [*self._read("WHERE key = ?", (encode_key(keys[0]),))] or [None]
        found: dict[str, Entry] = {}
        for start in range(0, len(keys), _PAGE):
            page = [encode_key(key) for key in keys[start : start + _PAGE]]
            for entry in self._read(f"WHERE key IN ({','.join('?' * len(page))})", page):
                found[entry.key] = entry
        return [found.get(key) for key in keys]

    async def scan(
        self, prefix: str, *, limit: int, after: str = "", reverse: bool = False, newer_than: int = 0
    ) -> list[Entry]:
        return self._read(
            f"WHERE key >= ? AND key < ? AND revision > ? ORDER BY key {'DESC' if reverse else 'ASC'} LIMIT ?",
            (*key_range(prefix, after, reverse=reverse), newer_than, max(limit, 0)),
        )

    async def commit(self, transaction: Transaction) -> bool:
        if self._closed:
            raise _unavailable("the database is closed")
        return await self._commits.submit(transaction)

    async def snapshot(self) -> AsyncGenerator[Entry]:
        try:
            # An open cursor pins its connection to one snapshot, so it cannot share the reader's.
            with closing(_connect(self._path, _READ_LOCK_TIMEOUT)) as connection:
                cursor = connection.execute(f"{_SELECT} ORDER BY key")
                while rows := cursor.fetchmany(_PAGE):
                    for key, value, revision in rows:
                        yield Entry(decode_key(key), value, revision)
                    await asyncio.sleep(0)
        except sqlite3.Error as error:
            raise _unavailable(error) from None

    def check_intact(self) -> None:
        if self._file.was_replaced():
            raise _unavailable(f"{self._path} {_REPLACED}. Stop the service. {_RESTORE}")

    async def close(self) -> None:
        self._closed = True
        await self._commits.drain()
        self._resources.close()

    def _read(self, clause: str, parameters: Sequence[bytes | int]) -> list[Entry]:
        try:
            rows = self._reader.execute(f"{_SELECT} {clause}", parameters).fetchall()
        except sqlite3.Error as error:
            raise _unavailable(error) from None
        return [Entry(decode_key(key), value, revision) for key, value, revision in rows]

    async def _write_in_thread(self, batch: list[Transaction]) -> list[bool]:
        try:
            return await asyncio.get_running_loop().run_in_executor(self._thread, self._write, batch)
        except sqlite3.Error as error:
            raise _unavailable(error) from None

    def _write(self, batch: list[Transaction]) -> list[bool]:
        with self._writer:
            self._writer.execute("BEGIN IMMEDIATE")
            self._file.record()
            [(last,)] = self._writer.execute("SELECT revision FROM counter")
            results = [self._apply(transaction, revision) for revision, transaction in enumerate(batch, last + 1)]
            if any(results):
                self._writer.execute("UPDATE counter SET revision = ?", (last + len(batch),))
        self.check_intact()  # also notes the revision of a checkpoint that this commit has caused
        return results

    def _apply(self, transaction: Transaction, revision: int) -> bool:
        execute = self._writer.execute
        for key, expected in transaction.expected.items():
            row = execute("SELECT revision FROM entries WHERE key = ?", (encode_key(key),)).fetchone()
            if (row[0] if row else 0) != expected:
                return False
        for key, value in transaction.writes.items():
            if value is None:
                execute("DELETE FROM entries WHERE key = ?", (encode_key(key),))
            else:
                execute("REPLACE INTO entries VALUES (?, ?, ?)", (encode_key(key), value, revision))
        return True


def _require_file(path: Path, *, create: bool) -> None:
    if create:
        create_directory(path.parent, 0o700)
        # Never open an existing database here: closing any descriptor drops this process's SQLite locks.
        with suppress(FileExistsError):
            os.close(os.open(path, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o600))
            sync_directory(path.parent)
    elif not path.exists():
        raise InputError(str(path), "does not exist", _INITIALIZE)
    elif path.stat().st_size == 0:
        raise InputError(str(path), "is empty", _INITIALIZE)


def _connect(path: Path, timeout: float) -> sqlite3.Connection:
    uri = f"{path.absolute().as_uri()}?mode=rw"
    return sqlite3.connect(uri, uri=True, timeout=timeout, isolation_level=None, check_same_thread=False)


def _prepare(connection: sqlite3.Connection, path: Path, *, create: bool) -> None:
    if connection.execute("PRAGMA quick_check(1)").fetchall() != [("ok",)]:
        raise StorageError(str(path), "is damaged", _RESTORE)
    tables = {name for (name,) in connection.execute("SELECT name FROM sqlite_master WHERE type = 'table'")}
    if not tables:
        if not create:
            raise InputError(str(path), "is not initialized", _INITIALIZE)
        path.chmod(0o600)  # the -wal and -shm files inherit this mode
    elif not {"entries", "counter"} <= tables:
        raise InputError(str(path), "is not a delegation database", "Set storage.path to another file")
    connection.executescript("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL")
    if not tables:
        connection.executescript(_SCHEMA)


def _unavailable(cause: object) -> Unavailable:
    return Unavailable("the store", f"SQLite: {cause}")
