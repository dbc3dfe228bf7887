"""Record the changes that may narrow a token's access, so that the APIs' filters check such tokens again.

access-change/{digest}/{random}   one change. Its value is the time until which a token can match it
meta/last_access_change           written with every change, so that one read shows whether there is a new one

Anyone can read the digests. A grant's ID is random, so its digest means something only to those who know the grant.
A user's ID is no secret, so all ended operations share one digest.
"""

import hashlib
import secrets
import time
from bisect import bisect_right
from typing import Final, NamedTuple

from .config import MAX_CLOCK_SKEW, MAX_TOKEN_LIFETIME
from .store.base import Entry, Store, Transaction, iterate

OPERATIONS: Final = "operations"
_PREFIX: Final = "access-change/"
_LAST_CHANGE: Final = "meta/last_access_change"


def record_change(transaction: Transaction, subject: str) -> None:
    """Add a change of `grant/{id}`, `client/{id}` or OPERATIONS to a transaction. This never causes a conflict."""
    digest = hashlib.sha256(subject.encode()).hexdigest()[:16]
    keep_until = int(time.time()) + MAX_TOKEN_LIFETIME + MAX_CLOCK_SKEW

    transaction.put(f"{_PREFIX}{digest}/{secrets.token_hex(8)}", b"%d" % keep_until, keep_until=keep_until)
    transaction.put(_LAST_CHANGE)


class _Change(NamedTuple):
    revision: int
    cursor: str
    """Has the revision, because a restored store keeps the changes but can order them differently."""
    digest: str
    keep_until: int

    @classmethod
    def from_entry(cls, entry: Entry) -> _Change:
        digest, random = entry.key.removeprefix(_PREFIX).split("/")
        return cls(entry.revision, f"{entry.revision}.{random}", digest, int(entry.value))


class ChangeLog:
    """A node's copy of the stored changes, in the order of their commits. A cursor works on every node."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._changes: list[_Change] = []
        self._revisions: dict[str, int] = {}
        """The revision of each change, by its cursor."""
        self._revision = 0
        self._newest: Entry | None = None

    @property
    def cursor(self) -> str:
        return self._changes[-1].cursor if self._changes else ""

    def continues(self, cursor: str) -> bool:
        """Whether `digests_after` returns only changes that the cursor's holder has not received yet."""
        return cursor in self._revisions or not self._changes

    def digests_after(self, cursor: str) -> list[str]:
        """Return each digest after a cursor once. An empty or expired cursor, or one of another history, gets all."""
        start = bisect_right(self._changes, self._revisions.get(cursor, 0), key=lambda change: change.revision)
        return list(dict.fromkeys(change.digest for change in self._changes[start:]))

    async def refresh(self, now: float) -> None:
        """Read the new changes, and drop those that no token can match at `now`. Calls must not overlap."""
        last, *newest = await self._store.get(_LAST_CHANGE, *([self._newest.key] if self._newest else []))
        is_same_history = newest == [self._newest]
        known = self._revision if is_same_history else 0

        # A change that was committed after `last` waits for the next call, because paging may miss an earlier one.
        latest = last.revision if last else 0
        entries = []
        if latest > known:
            entries = [entry async for entry in iterate(self._store, _PREFIX, known) if entry.revision <= latest]

        if not is_same_history:
            self._changes, self._revisions, self._newest = [], {}, None
        self._append(sorted(entries, key=lambda entry: entry.revision))
        self._revision = latest
        self._drop_expired(now)

    def _append(self, entries: list[Entry]) -> None:
        for entry in entries:
            change = _Change.from_entry(entry)
            self._changes.append(change)
            self._revisions[change.cursor] = change.revision
            self._newest = entry

    def _drop_expired(self, now: float) -> None:
        current = (index for index, change in enumerate(self._changes) if change.keep_until > now)
        count = next(current, len(self._changes))

        for change in self._changes[:count]:
            del self._revisions[change.cursor]
        del self._changes[:count]
