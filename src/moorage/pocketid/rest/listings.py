"""Cache a server's lists, so that all reconciles share one fetch per resync.

Controllers refetch an object before writing it, so a stale list costs an extra read but never causes a wrong write.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Final, Protocol

from .errors import ListTooLarge, PocketIDError, RateLimited

FAILURE_TTL: Final = timedelta(seconds=2)
"""Failures are cached so that a struggling server is not queried once per resource."""
OVERSIZE_FAILURE_TTL: Final = timedelta(seconds=30)
"""Longer, because detecting an oversized list is expensive."""
MAX_CLOCK_LEAD: Final = timedelta(seconds=30)
"""A later reconcile may have fetched the list. A larger lead means that the clock was set back."""
READER_TTL: Final = timedelta(days=1)


class Identified(Protocol):
    @property
    def id(self) -> str: ...


@dataclass
class Listing[T: Identified]:
    """One cached list. `name_of` adds an index by name, and `merge` combines a cached item with its update."""

    name_of: Callable[[T], str] | None = None
    merge: Callable[[T, T], T] | None = None
    _items: dict[str, T] = field(default_factory=dict)
    _named: dict[str, dict[str, T]] = field(default_factory=dict)
    _fetched: dict[str, datetime] = field(default_factory=dict)
    _failures: dict[str, tuple[PocketIDError, datetime]] = field(default_factory=dict)
    _noted: dict[str, T | None] | None = None
    _expiries: int = 0
    _lock: asyncio.Lock = field(default_factory=asyncio.Lock)

    async def get(
        self, reader: str, fetch: Callable[[], Awaitable[Iterable[T]]], now: datetime, max_age: float
    ) -> Mapping[str, T]:
        """Return items by ID, refetching after `max_age` seconds. The mapping is live: do not iterate across an await.

        `reader` identifies the API key. Freshness and failures are tracked per reader, so that no key benefits from
        another's access or suffers from its errors.
        """
        async with self._lock:
            fetched = self._fetched.get(reader)
            failure = self._failures.get(reader)
            if fetched is not None and -MAX_CLOCK_LEAD <= now - fetched < timedelta(seconds=max_age):
                return self._items
            if failure is not None and now < failure[1]:
                raise failure[0]
            await self._fetch(reader, fetch, now)
            return self._items

    def age(self, reader: str, now: datetime) -> float:
        return max(0.0, (now - self._fetched.get(reader, now)).total_seconds())

    def named(self, name: str) -> tuple[T, ...]:
        return tuple(self._named.get(name, {}).values())

    def matching(self, expected: Callable[[T], bool]) -> tuple[T, ...]:
        return tuple(item for item in self._items.values() if expected(item))

    async def _fetch(self, reader: str, fetch: Callable[[], Awaitable[Iterable[T]]], now: datetime) -> None:
        self._noted, expiries = {}, self._expiries
        self._failures = {who: failure for who, failure in self._failures.items() if now < failure[1]}

        try:
            found = {item.id: item for item in await fetch()}
        except PocketIDError as error:
            wait = OVERSIZE_FAILURE_TTL if isinstance(error, ListTooLarge) else FAILURE_TTL
            wait = timedelta(seconds=error.retry_after) if isinstance(error, RateLimited) else wait
            self._failures[reader] = (error, now + max(wait, FAILURE_TTL))
            raise
        finally:
            noted = self._noted or {}
            self._noted = None

        self._items = {}
        self._named = {}
        self._fetched = {who: then for who, then in self._fetched.items() if now - then < READER_TTL}
        if expiries == self._expiries:  # otherwise the response may predate a write with an unknown result
            self._fetched[reader] = now

        for id, item in {**found, **noted}.items():
            self._put(id, item)

    def note(self, item: T) -> None:
        """Cache one item. It overrides the result of a fetch in progress."""
        self._put(item.id, item)
        if self._noted is not None:
            self._noted[item.id] = item

    def forget(self, id: str) -> None:
        self._put(id, None)
        if self._noted is not None:
            self._noted[id] = None

    def expire(self) -> None:
        """Force a refetch, as needed after a write with an unknown result."""
        self._fetched.clear()
        self._expiries += 1

    def evict(self) -> None:
        self._items = {}
        self._named = {}
        self._fetched = {}

    def _put(self, id: str, item: T | None) -> None:
        before = self._items.get(id)
        if item is not None and before is not None and self.merge is not None:
            item = self.merge(before, item)
        if item is None:
            self._items.pop(id, None)
        else:
            self._items[id] = item
        if self.name_of is None:
            return
        if before is not None:
            name = self.name_of(before)
            del self._named[name][id]
            if not self._named[name]:
                del self._named[name]
        if item is not None:
            self._named.setdefault(self.name_of(item), {})[id] = item
