"""Fetch provider metadata in the background and keep the last good document of each backend."""

import asyncio
import random
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final
from weakref import WeakKeyDictionary

import structlog

from moorage.core.backoff import Backoff
from moorage.core.meta import Key
from moorage.core.timestamps import format_timestamp
from moorage.http.sessions import Sessions
from moorage.http.ssrf import FetchFailed, UnusableRoots
from moorage.keystone.backend_settings.render_inputs import DOCUMENT_LIMIT, Document, Expired
from moorage.keystone.connection.fault import Fault
from moorage.keystone.connection.reference import EXTERNAL_KEYSTONES, KEYSTONES
from moorage.keystone.types.backend import KIND
from moorage.process.supervision import spawn
from moorage.runtime.context import ReconcileContext

TTL: Final = timedelta(hours=1)
"""Longest refresh interval. cacheDuration, or half the time until validUntil, may shorten it."""
MIN_TTL: Final = timedelta(minutes=1)
RETRY: Final = Backoff(base=15.0, cap=600.0)
HINT: Final = "; Moorage's log on standard error says why (a private address needs --allow-private-networks)"
"""Identical for every failure, so that it reveals nothing about the target address."""
_CONCURRENT: Final = 4
_log = structlog.get_logger("moorage.fetch")

Read = Callable[[bytes, datetime], Document | Fault]
"""Parses and validates a document at a given time."""


@dataclass(frozen=True, slots=True)
class Source:
    """Where and how to fetch a document.

    Args:
        subject: the issuer or entity. A cached document is never reused for another subject.
        is_same: whether two valid documents are equivalent.
        roots: PEM trust roots, or None for the system's.
        probe_at: the annotation value, which triggers a fetch when it changes.
        edited: the backend was last served from another source, whose document proves nothing about this one.
    """

    url: str
    subject: str
    read: Read = field(compare=False)
    is_same: Callable[[bytes, bytes], bool] = field(compare=False)
    roots: bytes | None = field(default=None, repr=False)
    probe_at: str = ""
    edited: bool = field(default=False, compare=False)


@dataclass
class _Entry:
    source: Source
    good: Document | None = None
    failure: Fault | None = None
    failures: int = 0
    fetched: bool = False
    due: datetime | None = None
    running: asyncio.Task[None] | None = None

    @property
    def is_idle(self) -> bool:
        return self.running is None or self.running.done()

    def result(self, now: datetime) -> Document | Fault:
        if self.good is None or (self.source.edited and not self.fetched):
            waits = Fault("MetadataUnavailable", f"{self.source.url} has not been fetched yet", pending=True)
            return self.failure or waits
        ends = self.good.expires
        if ends is not None and ends <= now:
            since = f"the metadata of {self.source.url} expired at {format_timestamp(ends)}"
            return Expired("MetadataRefused", f"{since} (validUntil), and no newer version could be fetched")
        if self.failure is None:
            return self.good
        return replace(self.good, stale=True, why=self.failure.message)


class MetadataCache:
    """The documents of all backends. `jitter` returns a number from 0 to 1 that spreads out refreshes."""

    def __init__(self, jitter: Callable[[], float] = random.random) -> None:
        self._jitter = jitter
        self._entries: dict[Key, _Entry] = {}
        self._fetches: dict[tuple[str, bytes | None], asyncio.Task[bytes]] = {}
        self._semaphore = asyncio.Semaphore(_CONCURRENT)

    def forget(self, key: Key) -> None:
        found = self._entries.pop(key, None)
        if found is not None and found.running is not None:
            found.running.cancel()

    def lookup(
        self, ctx: ReconcileContext, keys: tuple[Key, Key], source: Source, last_good: bytes | None
    ) -> Document | Fault:
        """Return the cached result and start a fetch if one is due. `keys` name the backend and its Keystone."""
        now = ctx.now()
        entry = self._entry(keys[0], source, last_good, now)
        if entry.is_idle:
            if entry.due is None or entry.due <= now:
                entry.running = spawn(self._refresh(ctx, keys, entry), f"metadata-{keys[0]}")
            else:
                _enqueue(ctx, keys, _next(entry, now))
        return entry.result(now)

    def peek(self, key: Key, source: Source, last_good: bytes | None, now: datetime) -> Document | Fault:
        """Return the cached result for this source, or else `last_good`. Nothing is fetched or stored."""
        entry = self._entries.get(key)
        if entry is None or replace(entry.source, probe_at="") != source:
            found = source.read(last_good, now) if last_good is not None else None
            entry = _Entry(source, found if isinstance(found, Document) else None)
        return entry.result(now)

    def _entry(self, key: Key, source: Source, last_good: bytes | None, now: datetime) -> _Entry:
        known = self._entries.get(key)
        if known is not None and known.source == source:
            known.source = source
            return known
        self.forget(key)
        result = self._entries[key] = _Entry(source)
        if known is not None and known.source.subject == source.subject:
            result.good = known.good
        elif last_good is not None and isinstance(found := source.read(last_good, now), Document):
            result.good = found
        return result

    async def _refresh(self, ctx: ReconcileContext, keys: tuple[Key, Key], entry: _Entry) -> None:
        before = entry.result(ctx.now())
        found = await self._load(ctx, entry.source)
        now = ctx.now()
        if isinstance(found, Document):
            self._store(entry, replace(found, fetched=now), now)
        else:
            entry.failure = found
            entry.due = now + timedelta(seconds=RETRY.delay(entry.failures, self._jitter()))
            entry.failures += 1
        if _differs(before, entry.result(now)):
            _enqueue(ctx, keys, 0.0)
        else:
            _enqueue(ctx, keys, _next(entry, now))

    def _store(self, entry: _Entry, found: Document, now: datetime) -> None:
        if entry.good is not None and entry.source.is_same(entry.good.content, found.content):
            found = replace(found, content=entry.good.content)
        entry.good = found
        entry.failure = None
        entry.failures = 0
        entry.fetched = True
        spans = [
            TTL,
            *([found.max_age] if found.max_age else []),
            *([(found.expires - now) / 2] if found.expires else []),
        ]
        entry.due = now + max(MIN_TTL, min(spans)) * (1.0 - 0.1 * self._jitter())

    async def _load(self, ctx: ReconcileContext, source: Source) -> Document | Fault:
        try:
            content = await asyncio.shield(self._shared_fetch(ctx.http, source))
            found = source.read(content, ctx.now())
        except FetchFailed as error:
            return Fault("MetadataUnavailable", f"{error}{HINT}")
        except UnusableRoots as error:
            return Fault("CABundleUnavailable", f"the CA bundle for {source.url} cannot be used: {error}")
        except Exception:  # noqa: BLE001  log the bug and keep refreshing
            _log.exception("bug in a fetch", url=source.url)
            return Fault("MetadataUnavailable", f"{FetchFailed(source.url)}{HINT}")
        if isinstance(found, Fault):
            _log.warning("metadata refused", url=source.url, reason=found.reason, why=found.message)
        return found

    def _shared_fetch(self, http: Sessions, source: Source) -> asyncio.Task[bytes]:
        """Join the running fetch of this URL and trust roots, or start one."""
        key = (source.url, source.roots)
        found = self._fetches.get(key)
        if found is None:
            found = self._fetches[key] = asyncio.create_task(self._fetch(http, source), name="metadata-fetch")
            found.add_done_callback(lambda task: self._fetch_done(key, task))
        return found

    def _fetch_done(self, key: tuple[str, bytes | None], task: asyncio.Task[bytes]) -> None:
        self._fetches.pop(key, None)
        if not task.cancelled():
            task.exception()  # mark it as retrieved even if no caller is waiting

    async def _fetch(self, http: Sessions, source: Source) -> bytes:
        async with self._semaphore:
            return await http.fetch(source.url, limit=DOCUMENT_LIMIT, roots=source.roots)


def _differs(one: Document | Fault, other: Document | Fault) -> bool:
    """Whether the difference matters to a reconcile. The fetch time does not."""
    if isinstance(one, Document) and isinstance(other, Document):
        return replace(one, fetched=None, expires=None) != replace(other, fetched=None, expires=None)
    return one != other


def _next(entry: _Entry, now: datetime) -> float:
    """Return the seconds until the next fetch or the document's expiry, whichever is first."""
    moments = [entry.due or now]
    if entry.good is not None and entry.good.expires is not None and entry.good.expires > now:
        moments.append(entry.good.expires)
    return max(0.0, (min(moments) - now).total_seconds())


def _enqueue(ctx: ReconcileContext, keys: tuple[Key, Key], after: float) -> None:
    ctx.enqueue(KIND.resource, keys[0], after)
    for resource in (KEYSTONES, EXTERNAL_KEYSTONES):  # reconciling one that does not exist does nothing
        ctx.enqueue(resource, keys[1], after)


_CACHES: WeakKeyDictionary[Sessions, MetadataCache] = WeakKeyDictionary()


def cache_of(http: Sessions) -> MetadataCache:
    """Return the cache that all controllers using these sessions share."""
    found = _CACHES.get(http)
    if found is None:
        found = _CACHES[http] = MetadataCache()
    return found
