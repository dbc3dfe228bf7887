"""Append signed audit events to disk, one JSON object per line, with one fsync per batch.

Each process writes its own files. It starts a new one every UTC day, after any write error, with a new key, and when
its file was renamed, truncated or deleted. A partly written line can therefore only be the last of its file, and files
can be rotated while the service runs.
"""

import asyncio
import hmac
import os
import socket
import tempfile
import uuid
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import BinaryIO, Final

import orjson
import structlog

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.delegation import disk, metrics
from moorage.delegation.batching import Batcher
from moorage.delegation.errors import ApiError, Unavailable
from moorage.delegation.models import utcnow
from moorage.delegation.store.base import Store, Transaction, transact
from moorage.process.files import create_directory, sync_directory

from . import index
from .events import Event, Outcome, to_cadf
from .retention_period import note_new_directory
from .rollback import RollbackGuard
from .stdout import StdoutCopy

FORMAT: Final = 1
_MAX_QUEUED: Final = 10_000
_PROBE_BYTES: Final = 8192
_log = structlog.get_logger(__name__)


def signature(record: JsonObject, key: bytes) -> str:
    """HMAC-SHA256 of a record without its `signature`, as compact JSON with sorted keys."""
    return hmac.digest(key, orjson.dumps(record, option=orjson.OPT_SORT_KEYS), "sha256").hex()


class AuditLog:
    def __init__(
        self,
        directory: Path,
        key: bytes | Callable[[], bytes],
        *,
        stdout: bool = False,
        guard: RollbackGuard | None = None,
    ) -> None:
        with suppress(OSError):
            create_directory(directory, 0o700)
        if not (directory.is_dir() and os.access(directory, os.W_OK)):
            raise InputError("delegation.audit_directory", f"cannot write to {directory}", "Check its permissions")
        note_new_directory(directory)

        self._directory = directory
        self._key = key
        self._guard = guard
        self.process_id = str(uuid.uuid4())
        self._observer = {"typeURI": "service/security", "id": self.process_id, "name": socket.gethostname()}
        self._batcher = Batcher(self._flush)

        self._queued = 0
        self._file: BinaryIO | None = None
        self._file_key = b""
        self._segment = ""
        self._sequence = 0
        self._size = 0

        self._copy = StdoutCopy() if stdout else None
        self.failure: OSError | None = None
        """Why the last write failed, if it did."""

    async def probe(self) -> None:
        """Make a test write that leaves nothing behind, or raise Unavailable."""
        try:
            await asyncio.to_thread(self._write_scratch_file)
        except OSError as error:
            self.failure = error
            raise Unavailable("the audit log", f"cannot write to {self._directory}: {error.strerror}") from None
        self.failure = None

    async def record(self, event: Event, outcome: Outcome = "success") -> None:
        """Return once the event is on disk, or raise Unavailable."""
        written = self._submit(event, outcome)
        if written is None or not await written:
            raise Unavailable("the audit log", f"cannot write to {self._directory}")

    def enqueue(self, event: Event, outcome: Outcome = "success", reason: str = "") -> asyncio.Future[bool] | None:
        """Write an event in the background. A failure is counted, not raised."""
        if outcome == "failure" and disk.space(self._directory).is_low:
            metrics.AUDIT_EVENTS_LOST.inc()  # refusals must not use up the space that is kept for revocations
            return None
        return self._submit(event, outcome, reason)

    def _submit(self, event: Event, outcome: Outcome, reason: str = "") -> asyncio.Future[bool] | None:
        if self._queued >= _MAX_QUEUED:
            metrics.AUDIT_EVENTS_LOST.inc()
            return None
        self._queued += 1
        return self._batcher.submit(to_cadf(event, outcome, reason, self._observer))

    async def transact(self, store: Store, prepare: Callable[[Transaction], Awaitable[Event | None]]) -> bool:
        """Commit a change only after a `pending` event for it is on disk, then record its outcome.

        `prepare` returns None if there is nothing to change. The result says whether something changed.
        """
        guard = self._guard
        change = guard.next_change() if guard else None
        pending: Event | None = None
        is_announced = False

        async def announce(transaction: Transaction) -> Event | None:
            nonlocal pending, is_announced
            if guard:
                await guard.check()  # "not found" and "nothing to change" must not rest on an old store either
            event = await prepare(transaction)
            if event is None:
                return None

            if guard and change:
                await guard.stamp(transaction, change)
                event = replace(event, change=change)
            if event != pending:
                is_announced = True  # even a failed write may leave the event on disk
                await self.record(event, "pending")
                pending = event
            return event

        committed = None
        try:
            committed = await transact(store, announce)
        except ApiError as error:
            if pending is not None:
                self._submit(pending, "unknown" if isinstance(error, Unavailable) else "failure", error.code)
            raise
        finally:
            if guard and change and (committed or not is_announced):
                guard.release(change, committed=committed is not None)

        if pending is not None:
            with suppress(Unavailable):  # the change cannot be undone, and the pending event is its trace
                await self.record(pending, "success" if committed else "failure")
        if guard:
            with suppress(Unavailable):  # the guard keeps it in memory and tries again
                await guard.save()
        return committed is not None

    async def close(self) -> None:
        await self._batcher.drain()
        self._close_file()
        if self._copy:
            await asyncio.to_thread(self._copy.drain)

    async def _flush(self, records: list[JsonObject]) -> list[bool]:
        try:
            await asyncio.to_thread(self._append, records)
        except OSError as error:
            self.failure = error
            self._close_file()
            metrics.AUDIT_EVENTS_LOST.inc(len(records))
            _log.error("audit_write_failed", error=str(error), events=len(records))
            return [False] * len(records)
        finally:
            self._queued -= len(records)
        self.failure = None
        return [True] * len(records)

    def _append(self, records: list[JsonObject]) -> None:
        key = self._key() if callable(self._key) else self._key
        if key != self._file_key:  # so that a retired key is needed only for files from its own time
            self._close_file()
            self._file_key = key

        file = self._current_file()
        if self._sequence == 0:
            # Link the file to the one before, so that a copy of the log without its index still shows most losses.
            node, previous = index.append(self._directory)
            records[0].update(node=node, follows=str(previous or ""))

        positions = []
        for record in records:
            self._sequence += 1
            record.update(format=FORMAT, segment=self._segment, seq=self._sequence)
            record["signature"] = signature(record, key)
            if self._sequence == 1 or record["outcome"] == "pending":
                time = datetime.fromisoformat(record["eventTime"])
                positions.append(index.Position(self._segment, self._sequence, time))

        lines = [orjson.dumps(record, option=orjson.OPT_APPEND_NEWLINE) for record in records]
        self._size += file.write(b"".join(lines))
        file.flush()
        os.fdatasync(file.fileno())

        if positions:
            index.append(self._directory, positions)

        if self._copy:
            for line in lines:
                self._copy.write(line)

    def _write_scratch_file(self) -> None:
        with tempfile.TemporaryFile(dir=self._directory, prefix=".", suffix=".part") as file:
            file.write(bytes(_PROBE_BYTES))
            file.flush()
            os.fdatasync(file.fileno())

    def _current_file(self) -> BinaryIO:
        today = utcnow().date().isoformat()
        if self._file is None or not self._segment.startswith(today) or self._was_rotated(self._file):
            self._close_file()
            self._segment = f"{today}-{uuid.uuid4().hex[:12]}"
            self._sequence = 0
            self._size = 0
            flags = os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_EXCL
            self._file = os.fdopen(os.open(self._path, flags, 0o600), "wb")
            sync_directory(self._directory)
        return self._file

    def _was_rotated(self, file: BinaryIO) -> bool:
        try:
            named = self._path.stat()
        except FileNotFoundError:
            return True
        return named.st_size != self._size or not os.path.samestat(named, os.fstat(file.fileno()))

    @property
    def _path(self) -> Path:
        return self._directory / f"{self._segment}.jsonl"

    def _close_file(self) -> None:
        file = self._file
        self._file = None
        if file is None:
            return
        with suppress(OSError):
            file.close()
        with suppress(OSError):
            if self._path.stat().st_size == 0:  # a full disk would otherwise leave one empty file per request
                self._path.unlink()
