"""The interface that both storage backends implement, and operations built on it."""

import asyncio
import hashlib
import random
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Final, NamedTuple, Protocol

from moorage.delegation.errors import Unavailable

_ATTEMPTS: Final = 12
_PAGE: Final = 500
_EXPIRY_INDEX: Final = "expiry/"
_SWEEP_BATCH: Final = 50
"""etcd allows 128 operations per transaction."""


class Entry(NamedTuple):
    """A stored value. Its revision is positive, and higher than that of every earlier commit."""

    key: str
    value: bytes
    revision: int


@dataclass(slots=True)
class Transaction:
    """Writes that are applied together, and only if every expected revision still matches."""

    expected: dict[str, int] = field(default_factory=dict)
    """Revision 0 means that the key must not exist."""
    writes: dict[str, bytes | None] = field(default_factory=dict)
    """None deletes the key."""

    def expect(self, key: str, entry: Entry | None) -> None:
        self.expected[key] = entry.revision if entry else 0

    def put(self, key: str, value: bytes = b"", *, keep_until: float | None = None) -> None:
        """Write a key. With `keep_until`, `delete_expired` removes it after that time; until then it is readable."""
        self.writes[key] = value
        if keep_until is not None:
            self.writes[f"{_EXPIRY_INDEX}{int(keep_until) + 1:012}/{key}"] = _fingerprint(value)

    def delete(self, key: str) -> None:
        self.writes[key] = None


class Store(Protocol):
    """An ordered, linearizable key-value store. Every method raises `Unavailable` if the backend fails."""

    async def get(self, *keys: str) -> list[Entry | None]:
        """Read any number of keys. Up to 100 keys come from one snapshot."""

    async def scan(
        self, prefix: str, *, limit: int, after: str = "", reverse: bool = False, newer_than: int = 0
    ) -> list[Entry]:
        """List keys under a prefix in order, starting past `prefix + after` if `after` is given.

        Entries whose revision is not above `newer_than` are left out.
        """

    async def commit(self, transaction: Transaction) -> bool:
        """Apply a transaction durably, or return False if an expected revision does not match."""

    def snapshot(self) -> AsyncGenerator[Entry]:
        """Yield every entry in order, as of one instant, without blocking writers."""

    def check_intact(self) -> None:
        """Raise if earlier reads may have mixed data of different times. This makes no request."""

    async def close(self) -> None: ...


@asynccontextmanager
async def closing_store(store: Store) -> AsyncIterator[Store]:
    try:
        yield store
    finally:
        await store.close()


def encode_key(key: str) -> bytes:
    """Encode a key as UTF-8, allowing lone surrogates.

    Keys may come from URLs or JSON, which can both carry lone surrogates.
    """
    return key.encode(errors="surrogatepass")


def decode_key(key: bytes) -> str:
    return key.decode(errors="surrogatepass")


def key_range(prefix: str, after: str = "", *, reverse: bool = False) -> tuple[bytes, bytes]:
    """The half-open range that `Store.scan` reads."""
    start = encode_key(prefix)
    end = start + b"\xff"  # never occurs in UTF-8
    if not after:
        return start, end
    marker = start + encode_key(after)
    return (start, marker) if reverse else (marker + b"\0", end)


async def transact[T](store: Store, prepare: Callable[[Transaction], Awaitable[T]]) -> T:
    """Let `prepare` read and fill in a transaction, then commit it. Start again after a conflict."""
    for attempt in range(_ATTEMPTS):
        transaction = Transaction()
        result = await prepare(transaction)
        if not transaction.writes or await store.commit(transaction):
            return result
        await asyncio.sleep(random.uniform(0, min(0.005 * 2**attempt, 0.25)))  # noqa: S311  retry jitter
    raise Unavailable("the store", "too many conflicting writes")


async def iterate(store: Store, prefix: str, newer_than: int = 0) -> AsyncIterator[Entry]:
    """Yield every entry under a prefix whose revision is above `newer_than`, reading one page at a time."""
    after = ""
    while True:
        page = await store.scan(prefix, after=after, limit=_PAGE, newer_than=newer_than)
        for entry in page:
            yield entry
        if len(page) < _PAGE:
            return
        after = page[-1].key.removeprefix(prefix)
        await asyncio.sleep(0)  # SQLite reads do not yield to the event loop


async def read_values(store: Store, *prefixes: str) -> list[tuple[str, bytes]]:
    """Return the key and value of every entry under the prefixes."""
    return [(entry.key, entry.value) for prefix in prefixes async for entry in iterate(store, prefix)]


async def delete_expired(store: Store, now: float) -> None:
    """Delete the keys whose `keep_until` has passed, unless their value has changed since."""

    async def prepare(transaction: Transaction) -> int:
        index = await store.scan(_EXPIRY_INDEX, limit=_SWEEP_BATCH)
        due = [item for item in index if int(item.key.split("/")[1]) <= now]
        targets = await store.get(*(item.key.split("/", 2)[2] for item in due))
        for item, target in zip(due, targets, strict=True):
            transaction.delete(item.key)
            if target is not None and _fingerprint(target.value) == item.value:
                transaction.expect(target.key, target)
                transaction.delete(target.key)
        return len(due)

    while await transact(store, prepare):
        pass


def _fingerprint(value: bytes) -> bytes:
    return hashlib.sha256(value).digest()[:8]
