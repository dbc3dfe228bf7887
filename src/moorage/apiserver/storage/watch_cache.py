"""The in-memory cache in front of the store, with optimistic writes and watch fan-out.

Watchers and listeners see changes in revision order, and only after they are durable.
"""

import asyncio
import json
from bisect import bisect_left, insort
from collections import defaultdict
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Literal

from pydantic_core import PydanticSerializationError, to_json

from moorage.apiserver.errors import StatusError, storage_refused, too_large
from moorage.apiserver.storage.store import Past, Record, Store, WriteRefused
from moorage.core.meta import JsonObject
from moorage.process.supervision import log_failure

LARGEST = 1536 * 1024
"""The maximum size of a stored object in bytes."""
EventType = Literal["ADDED", "MODIFIED", "DELETED"]
_encoder = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), check_circular=False)


def encode(value: object) -> bytes:
    """JSON as it is stored and sent."""
    try:
        return to_json(value)
    except PydanticSerializationError:  # lone surrogates become U+FFFD, as Go decodes them
        text = _encoder.encode(value)
        return text.encode("utf-16", "surrogatepass").decode("utf-16", "replace").encode()


class Entry:
    """One revision of an object, as serialized JSON."""

    __slots__ = ("_labels", "key", "raw", "read", "rev")

    def __init__(self, key: str, rev: int, raw: bytes) -> None:
        self.key = key
        self.rev = rev
        self.raw = raw
        self.read: tuple[object, bytes] | None = None  # cached conversion: (served type, bytes)
        self._labels: dict[str, str] | None = None

    def parse(self) -> JsonObject:
        """A fresh copy of the object."""
        found: JsonObject = json.loads(self.raw)
        return found

    @property
    def labels(self) -> dict[str, str]:
        if self._labels is None:
            self._labels = (
                self.parse()["metadata"].get("labels") or _NO_LABELS if b'"labels":' in self.raw else _NO_LABELS
            )
        return self._labels


_NO_LABELS: dict[str, str] = {}


class Change:
    """One durable change: `entry` is the object after it (its last state, with the new revision, for DELETED)."""

    __slots__ = ("before", "entry", "storage", "type")

    def __init__(self, type_: EventType, storage: str, entry: Entry, before: Entry | None) -> None:
        self.type = type_
        self.storage = storage
        self.entry = entry
        self.before = before

    @property
    def rev(self) -> int:
        return self.entry.rev


class Stale(Exception):
    """The object is not at the revision that the writer saw."""


class Collection:
    """The current objects of one storage name, in key order."""

    def __init__(self) -> None:
        self.entries: dict[str, Entry] = {}
        self.order: list[str] = []
        self.last = 0
        self.watchers: list[Callable[[Change], None]] = []

    def put(self, entry: Entry) -> Entry | None:
        before = self.entries.get(entry.key)
        if before is None:
            insort(self.order, entry.key)
        self.entries[entry.key] = entry
        self.last = entry.rev
        return before

    def drop(self, key: str, rev: int) -> Entry | None:
        self.last = rev
        before = self.entries.pop(key, None)
        if before is not None:
            del self.order[bisect_left(self.order, key)]
        return before

    def select(self, namespace: str) -> Iterable[Entry]:
        """Entries of one namespace, or all for the empty one."""
        if not namespace:
            return [self.entries[key] for key in self.order]
        start = bisect_left(self.order, f"{namespace}/")
        end = bisect_left(self.order, f"{namespace}0")  # "0" follows "/" in ASCII
        return [self.entries[key] for key in self.order[start:end]]


class WatchCache:
    """Holds the current objects, pending writes and watchers."""

    def __init__(self, path: Path) -> None:
        self.store = Store(path, self._committed)
        self.collections: defaultdict[str, Collection] = defaultdict(Collection)
        self.listeners: list[Callable[[Change], None]] = []
        self.revision = 0
        self._given = 0
        self._pending: dict[tuple[str, str], list[asyncio.Future[Entry | None]]] = {}

    def open(self, *, must_exist: bool = False) -> None:
        """Load the current objects. With `must_exist`, a missing or empty store is an error.

        Raises:
            StorageError: the store cannot be opened.
        """
        newest, rows = self.store.open(must_exist=must_exist)
        self.revision = self._given = max(newest, 1)
        for storage, key, rev, value in rows:
            self.collections[storage].entries[key] = Entry(key, rev, value)
        for collection in self.collections.values():
            collection.order = sorted(collection.entries)
            collection.last = self.revision
        self.collections.default_factory = self._forgotten

    def _forgotten(self) -> Collection:
        """Create an empty collection whose watches still read history, which may hold earlier deletions."""
        result = Collection()
        result.last = self.revision
        return result

    def close(self) -> None:
        """Finish queued writes and close the store."""
        self.store.close()

    def get(self, storage: str, key: str) -> Entry | None:
        """The current durable object."""
        return self.collections[storage].entries.get(key)

    async def settled(self, storage: str, key: str) -> Entry | None:
        """Wait for pending writes to an object, then return it. Writers must read through this."""
        while (waiting := self._pending.get((storage, key))) is not None:
            turn = asyncio.get_running_loop().create_future()
            waiting.append(turn)
            await turn
        return self.get(storage, key)

    async def write(
        self, storage: str, key: str, obj: JsonObject, expected_revision: int, *, delete: bool = False
    ) -> Entry:
        """Store `obj` and set its resourceVersion. `expected_revision` is the expected revision, or 0 to create.

        Raises Stale after a concurrent write, and StatusError (503, 507) on disk errors.
        """
        before = await self.settled(storage, key)
        if (before.rev if before else 0) != expected_revision:
            raise Stale
        revision = self._given + 1
        obj["metadata"]["resourceVersion"] = str(revision)
        value = encode(obj)
        if len(value) > LARGEST and not delete:
            raise too_large(f"the object has {len(value)} bytes as it would be stored; at most {LARGEST} are")
        self._given = revision
        record = Record(revision, storage, key, expected_revision, delete, value)
        done: asyncio.Future[Entry | None] = asyncio.get_running_loop().create_future()
        self._pending[storage, key] = [done]  # later waiters are appended
        self.store.append(record)
        entry = await done
        assert entry is not None
        return entry

    def _committed(self, batch: list[Record], refused: WriteRefused | None) -> None:
        for record in batch:
            entry = self._apply(record) if refused is None else None
            done, *waiting = self._pending.pop((record.storage, record.key))
            if refused is not None and not done.cancelled():
                done.set_exception(storage_refused(refused.full, str(refused)))
            for turn in (done, *waiting):
                if not turn.done():  # unless it failed or its client disconnected
                    turn.set_result(entry)

    def _apply(self, record: Record) -> Entry:
        collection = self.collections[record.storage]
        entry = Entry(record.key, record.rev, record.value)
        before = collection.drop(record.key, record.rev) if record.deleted else collection.put(entry)
        kind: EventType = "DELETED" if record.deleted else "MODIFIED" if before else "ADDED"
        self.revision = record.rev
        change = Change(kind, record.storage, entry, before)
        for listener in (*collection.watchers, *self.listeners):
            try:
                listener(change)
            except Exception as error:  # noqa: BLE001  the rest of the batch is on disk and must be applied
                log_failure("store-listener", error, kind=record.storage, key=record.key)
        return entry

    async def changes(self, storage: str, since: int, until: int) -> list[Change]:
        """Return the changes with since < revision <= until, oldest first. Raises 410 if they were compacted."""
        self.check_kept(since)
        if self.collections[storage].last <= since:
            return []
        found = [_change(past) for past in await self.store.history(storage, since, until)]
        self.check_kept(since)
        return found

    def check_kept(self, since: int) -> None:
        """Raise 410 if `since` was compacted."""
        if since < self.store.compacted:
            raise StatusError(410, "Expired", f"too old resource version: {since} ({self.store.compacted + 1})")

    async def at(self, storage: str, namespace: str, revision: int) -> list[Entry]:
        """Return a namespace's entries, or all, as of `revision`. Raises 410 if it was compacted."""
        until = self.revision
        now = {entry.key: entry for entry in self.collections[storage].select(namespace)}
        changed: set[str] = set()
        for change in await self.changes(storage, revision, until):
            key = change.entry.key
            if key in changed or (namespace and not key.startswith(f"{namespace}/")):
                continue
            changed.add(key)
            now.pop(key, None)
            if change.before is not None:
                now[key] = change.before
        return [now[key] for key in sorted(now)]


def _change(past: Past) -> Change:
    record = past.record
    kind: EventType = "DELETED" if record.deleted else "ADDED" if past.before is None else "MODIFIED"
    before = None if past.before is None else Entry(record.key, record.prev, past.before)
    return Change(kind, record.storage, Entry(record.key, record.rev, record.value), before)
