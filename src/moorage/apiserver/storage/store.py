"""The SQLite store: an append-only log of revisions, and a table of the current ones. Values are opaque bytes.

One writer thread uses group commit with WAL and synchronous=FULL, so acknowledged records survive a power failure.
"""

import asyncio
import fcntl
import os
import queue
import sqlite3
import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any

from moorage.core.errors import StorageError
from moorage.process.supervision import log_failure

FORMAT = 1
"""The store format, kept in SQLite's `user_version`. A store without one is format 1."""
_HEADER_SIZE = 100
_RESTORE = "Restore the data directory from a backup, or move the whole directory aside to start with no objects"
_BATCH = 1024
_SLOW = 0.003
"""The commit time in seconds above which it pays to wait for a larger batch."""
_MAX_WAIT = 8
"""The longest wait for a batch to fill, in commit times."""
_GAP = 1.0
"""The idle time, in commit times, after which a batch is flushed. A record that misses it waits one commit anyway."""
_ROWS = (64, 16, 4, 1)
"""Rows per INSERT. Few distinct sizes keep SQLite's statement cache effective."""
_SCHEMA = """
CREATE TABLE IF NOT EXISTS log (
  rev INTEGER PRIMARY KEY, storage TEXT NOT NULL, key TEXT NOT NULL, prev INTEGER NOT NULL,
  deleted INTEGER NOT NULL, at INTEGER NOT NULL, value BLOB NOT NULL);
CREATE INDEX IF NOT EXISTS log_storage ON log (storage, rev);
CREATE TABLE IF NOT EXISTS current (storage TEXT NOT NULL, key TEXT NOT NULL, rev INTEGER NOT NULL,
  PRIMARY KEY (storage, key)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS meta (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
"""
_FULL = {sqlite3.SQLITE_FULL}
_DAMAGED = {sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_ERROR}
_PAGES = ("page_count", "freelist_count", "page_size")
_WORTH_SHRINKING = 64 * 1024 * 1024


@dataclass(frozen=True, slots=True)
class Record:
    """One revision of one object; `prev` is the revision that it replaces, 0 for none."""

    rev: int
    storage: str
    key: str
    prev: int
    deleted: bool
    value: bytes


@dataclass(frozen=True, slots=True)
class Past:
    """A record of the log with the value that it replaced (None when it created the object)."""

    record: Record
    before: bytes | None


class WriteRefused(StorageError):
    """The disk refused a commit; nothing of the batch was stored."""

    def __init__(self, error: Exception) -> None:
        self.full = getattr(error, "sqlite_errorcode", 0) & 0xFF in _FULL
        super().__init__(str(error))


Committed = Callable[[list[Record], WriteRefused | None], None]


class Store:
    """The SQLite file of one server; opened by one process at a time.

    Args:
        path: the database file; its folder must exist.
        committed: called on the event loop with each batch, in revision order, once it is durable or refused.
    """

    def __init__(self, path: Path, committed: Committed) -> None:
        self._path = path
        self._committed = committed
        self._queue: queue.SimpleQueue[list[Record] | Callable[[sqlite3.Connection], None] | None] = queue.SimpleQueue()
        self._gathered: list[Record] = []
        self._seen = self._expected = self._in_flight = 0
        self._until = self._due = 0.0
        self._timer: asyncio.TimerHandle | None = None
        self._took: deque[float] = deque(maxlen=16)
        self._quickest = 0.0
        self._thread: threading.Thread | None = None
        self._reader: sqlite3.Connection | None = None
        self._reading = threading.Lock()
        self._lock = -1
        self.compacted = 0
        self.commits = 0
        self.full = False

    def open(self, *, must_exist: bool = False) -> tuple[int, list[tuple[str, str, int, bytes]]]:
        """Open the file and start the writer.

        Args:
            must_exist: the data directory has been used, so a missing or empty store means that data was lost.

        Returns:
            The newest revision and the current rows (storage, key, revision, value).

        Raises:
            StorageError: another process holds the store, or it is lost, damaged or of a newer format.
        """
        self._take_lock()
        with ExitStack() as on_failure:
            on_failure.callback(self.close)
            self._prepare_file(must_exist=must_exist)
            try:
                connection = self._connect()
                on_failure.callback(connection.close)
                self._prepare_schema(connection, must_exist=must_exist)
                self._reader = self._connect()
                rows = connection.execute(
                    "SELECT c.storage, c.key, c.rev, l.value FROM current c JOIN log l ON l.rev = c.rev"
                ).fetchall()
                newest = connection.execute("SELECT COALESCE(MAX(rev), 0) FROM log").fetchone()[0]
                found = connection.execute("SELECT value FROM meta WHERE name = 'compacted'").fetchone()
            except sqlite3.Error as error:
                damaged = getattr(error, "sqlite_errorcode", 0) & 0xFF in _DAMAGED
                fix = _RESTORE if damaged else "Check that the disk is writable and has free space"
                raise StorageError(str(self._path), f"the store cannot be opened: {error}", fix) from error
            on_failure.pop_all()
        self.compacted = found[0] if found else 0
        self._thread = threading.Thread(
            target=self._write_forever, args=(connection, asyncio.get_running_loop()), name="store-writer", daemon=True
        )
        self._thread.start()
        return max(newest, self.compacted), rows

    def _prepare_file(self, *, must_exist: bool) -> None:
        # This must precede connecting: SQLite takes an empty file for a new database and deletes its write-ahead log.
        if _size(self._path) < _HEADER_SIZE and (must_exist or _size(Path(f"{self._path}-wal"))):
            state = "empty or truncated" if self._path.exists() else "missing"
            raise StorageError(str(self._path), f"is {state}, but this data directory has been used", _RESTORE)
        if not self._path.exists():
            self._path.touch(mode=0o600)

    def _prepare_schema(self, connection: sqlite3.Connection, *, must_exist: bool) -> None:
        version = connection.execute("PRAGMA user_version").fetchone()[0]
        if version > FORMAT:
            raise StorageError(
                str(self._path),
                f"has format {version}, but this version of Moorage supports formats up to {FORMAT}",
                "Upgrade Moorage, or restore a backup taken with this version",
            )
        tables = {name for (name,) in connection.execute("SELECT name FROM sqlite_master")}
        if must_exist and not {"log", "current", "meta"} <= tables:
            raise StorageError(str(self._path), "lacks its tables, but this data directory has been used", _RESTORE)
        connection.execute("PRAGMA journal_mode=WAL")
        connection.executescript(_SCHEMA)
        if not version:
            with suppress(sqlite3.OperationalError):  # on a full disk it stays unversioned, which means the same
                connection.execute("PRAGMA user_version=1")

    def _take_lock(self) -> None:
        self._lock = os.open(self._path.with_suffix(".lock"), os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            self.close()
            raise StorageError(
                str(self._path), "another process holds this store", "Stop it, or choose another data folder"
            ) from error

    def _connect(self) -> sqlite3.Connection:
        connection = sqlite3.connect(self._path, isolation_level=None, check_same_thread=False, timeout=10)
        try:
            connection.execute("PRAGMA synchronous=FULL")
            connection.execute("PRAGMA cache_size=-4096")
        except sqlite3.Error:
            connection.close()
            raise
        return connection

    def append(self, record: Record) -> None:
        """Queue a record. Revisions must increase, and `committed` reports when the record is durable.

        Records from one event loop iteration share a commit. On slow disks, a batch also waits for the previous one's
        writers.
        """
        self._gathered.append(record)
        loop = asyncio.get_running_loop()
        if self._quickest >= _SLOW:
            if len(self._gathered) == 1:
                self._until = loop.time() + _MAX_WAIT * self._quickest
            self._schedule_flush(loop)
        elif len(self._gathered) == 1:
            loop.call_soon(self._flush)

    def _schedule_flush(self, loop: asyncio.AbstractEventLoop) -> None:
        """Flush once the batch is as large as the last one, or else set a timer. A running commit checks when it
        finishes.
        """
        if self._in_flight:
            return
        many = len(self._gathered)
        if 0 < self._expected <= many or many >= _BATCH or loop.time() >= self._until:
            loop.call_soon(self._flush_if_idle)
        elif self._timer is None:
            self._seen = many
            self._due = loop.time() + self._quickest * _GAP
            self._timer = loop.call_at(self._due, self._on_timer)

    def _on_timer(self) -> None:
        """Flush if no record has arrived since the timer was set. A late timer does not count, as requests may be
        unread.
        """
        self._timer = None
        loop = asyncio.get_running_loop()
        was_asleep = loop.time() - self._due > self._quickest / 2
        if len(self._gathered) == self._seen and not was_asleep:
            self._flush_if_idle()
        elif self._gathered:
            self._schedule_flush(loop)

    def _flush_if_idle(self) -> None:
        if not self._in_flight:
            self._flush()

    def _flush(self) -> None:
        batch = self._gathered
        self._gathered = []
        if batch:
            self._in_flight += len(batch)
            self._queue.put(batch)

    def _finished(self, batch: list[Record], refused: WriteRefused | None) -> None:
        """Report a finished commit. Its writers and those already waiting predict the size of the next batch."""
        loop = asyncio.get_running_loop()
        self._in_flight -= len(batch)
        self._expected = len(batch) + len(self._gathered)
        if self._gathered:
            self._until = loop.time() + _MAX_WAIT * self._quickest
            loop.call_soon(self._flush if self._quickest < _SLOW else partial(self._schedule_flush, loop))
        self._committed(batch, refused)

    async def compact(self, revision: int) -> None:
        """Drop history up to `revision`, but keep the predecessors of later records. Raises WriteRefused."""
        if revision > self.compacted:
            await self._run(lambda connection: _compact(connection, revision))
            self.compacted = max(self.compacted, revision)

    async def revision_at(self, at: float) -> int:
        """The newest revision that was written at or before `at` (seconds since the epoch); 0 for none."""
        [(revision,)] = await asyncio.to_thread(
            self._read, "SELECT COALESCE(MAX(rev), 0) FROM log WHERE at <= ?", int(at)
        )
        return int(revision)

    async def older(self, storage: str, at: float) -> list[str]:
        """Keys of `storage` whose current record was written before `at` (seconds since the epoch)."""
        query = "SELECT c.key FROM current c JOIN log l ON l.rev = c.rev WHERE c.storage = ? AND l.at < ?"
        return [key for (key,) in await asyncio.to_thread(self._read, query, storage, int(at))]

    async def history(self, storage: str, since: int, until: int) -> list[Past]:
        """All records of `storage` with since < revision <= until, oldest first."""
        return await asyncio.to_thread(self._history, storage, since, until)

    def _history(self, storage: str, since: int, until: int) -> list[Past]:
        query = (
            "SELECT l.rev, l.key, l.prev, l.deleted, l.value, p.value FROM log l LEFT JOIN log p ON p.rev = l.prev"
            " WHERE l.storage = ? AND l.rev > ? AND l.rev <= ? ORDER BY l.rev"
        )
        return [
            Past(Record(rev, storage, key, prev, bool(deleted), value), before)
            for rev, key, prev, deleted, value, before in self._read(query, storage, since, until)
        ]

    def _read(self, query: str, *values: int | str) -> list[Any]:
        with self._reading:
            assert self._reader is not None
            return self._reader.execute(query, values).fetchall()

    async def _run(self, work: Callable[[sqlite3.Connection], object]) -> None:
        loop = asyncio.get_running_loop()
        done: asyncio.Future[None] = loop.create_future()

        def job(connection: sqlite3.Connection) -> None:
            try:
                work(connection)
            except Exception as error:  # noqa: BLE001  the writer thread must survive
                loop.call_soon_threadsafe(_settle, done, _refuse(connection, error))
            else:
                loop.call_soon_threadsafe(_settle, done, None)

        self._flush()
        self._queue.put(job)
        await done

    def _write_forever(self, connection: sqlite3.Connection, loop: asyncio.AbstractEventLoop) -> None:
        while True:
            item = self._queue.get()
            batch: list[Record] = []
            while isinstance(item, list):
                batch += item
                if len(batch) >= _BATCH or self._queue.empty():
                    break
                item = self._queue.get()
            if batch:
                self._commit(connection, batch, loop)
            if item is None:
                connection.close()
                return
            if not isinstance(item, list):
                item(connection)

    def _commit(self, connection: sqlite3.Connection, batch: list[Record], loop: asyncio.AbstractEventLoop) -> None:
        refused: WriteRefused | None = None
        began = time.perf_counter()
        try:
            _store(connection, batch)
            self._took.append(time.perf_counter() - began)
            self._quickest = min(self._took)
            self.commits += 1
            self.full = False
        except Exception as error:  # noqa: BLE001  the writer thread must survive
            refused = _refuse(connection, error)
            self.full = refused.full
        loop.call_soon_threadsafe(self._finished, batch, refused)

    def close(self) -> None:
        """Flush queued records, stop the writer and close the file."""
        if self._thread is not None:
            self._flush()
            self._queue.put(None)
            self._thread.join()
            self._thread = None
        with self._reading:  # the thread of a cancelled read runs on, and SQLite crashes if it loses its connection
            if self._reader is not None:
                self._reader.close()
                self._reader = None
        if self._lock >= 0:
            os.close(self._lock)
            self._lock = -1


def _refuse(connection: sqlite3.Connection, error: Exception) -> WriteRefused:
    """Undo a failed write. If that fails too, the next write is refused and tries again."""
    if not isinstance(error, sqlite3.Error):
        log_failure("store-writer", error)
    try:
        if connection.in_transaction:
            connection.execute("ROLLBACK")
    except sqlite3.Error as failure:
        log_failure("store-writer", failure)
    return WriteRefused(error)


def _size(path: Path) -> int:
    return path.stat().st_size if path.exists() else 0


def _settle(done: asyncio.Future[None], error: WriteRefused | None) -> None:
    if done.done():
        return
    if error is None:
        done.set_result(None)
    else:
        done.set_exception(error)


def _store(connection: sqlite3.Connection, batch: list[Record]) -> None:
    at = int(time.time())
    connection.execute("BEGIN IMMEDIATE")
    log = [(item.rev, item.storage, item.key, item.prev, item.deleted, at, item.value) for item in batch]
    _insert(connection, "INSERT INTO log VALUES ", log)
    _insert(
        connection,
        "INSERT OR REPLACE INTO current VALUES ",
        [(item.storage, item.key, item.rev) for item in batch if not item.deleted],
    )
    dead = [(item.storage, item.key) for item in batch if item.deleted]
    if dead:
        connection.executemany("DELETE FROM current WHERE storage = ? AND key = ?", dead)
    connection.execute("COMMIT")


def _insert(connection: sqlite3.Connection, statement: str, rows: Sequence[tuple[object, ...]]) -> None:
    """Insert many rows per statement, because each statement releases and reacquires the GIL."""
    start = 0
    for size in _ROWS:
        while len(rows) - start >= size:
            chunk = rows[start : start + size]
            marks = f"({', '.join('?' * len(chunk[0]))})"
            connection.execute(statement + ", ".join([marks] * size), list(chain.from_iterable(chunk)))
            start += size


def _compact(connection: sqlite3.Connection, revision: int) -> None:
    connection.execute("BEGIN IMMEDIATE")
    try:
        connection.execute(
            "DELETE FROM log WHERE rev <= :rev AND rev NOT IN (SELECT rev FROM current)"
            " AND rev NOT IN (SELECT prev FROM log WHERE rev > :rev)",
            {"rev": revision},
        )
        connection.execute(
            "INSERT INTO meta VALUES ('compacted', :rev) ON CONFLICT (name) DO UPDATE SET value = MAX(value, :rev)",
            {"rev": revision},
        )
        connection.execute("COMMIT")
    except sqlite3.Error:
        connection.execute("ROLLBACK")
        raise
    _shrink(connection)


def _shrink(connection: sqlite3.Connection) -> None:
    """Vacuum a large file that is mostly free pages, if there is enough disk space."""
    pages, free, size = (connection.execute(f"PRAGMA {name}").fetchone()[0] for name in _PAGES)
    if free * 2 > pages and pages * size > _WORTH_SHRINKING:
        with suppress(sqlite3.Error):  # the file just keeps its size
            connection.execute("VACUUM")
            connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")
