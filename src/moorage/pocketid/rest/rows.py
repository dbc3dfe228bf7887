"""Collect a list's rows within a memory limit (ADR 0022).

The largest clients are truncated and later fetched individually, so one tenant cannot break the list for others.
"""

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Final

from .errors import ListTooLarge
from .json_size import decoded_size
from .models import Client

MAX_LIST_SIZE: Final = 64 << 20
"""Bytes kept per list, or about 20,000 clients or 40,000 users."""
MAX_READ_SIZE: Final = 4 * MAX_LIST_SIZE
"""Bytes read per list, including truncated data. This bounds the time spent."""
MAX_DISCARDED_SIZE: Final = 1 << 30
"""Bytes that are decoded and dropped at once, or about a million group memberships in the list of users."""
TRUNCATED_SIZE: Final = 1 << 10


@dataclass
class Rows[T]:
    """Rows read so far. `what` names the request in errors. Without `truncate`, all rows are kept whole."""

    what: str
    truncate: Callable[[T], T | None] | None = None
    measure: Callable[[T], int] = lambda _row: 0
    found: list[T] = field(default_factory=list)
    weight: int = 0
    read_bytes: int = 0
    discarded: int = 0

    def clear(self) -> None:
        self.found = []
        self.weight = self.read_bytes = self.discarded = 0

    def add(self, rows: Sequence[T], weight: int, page_weight: int = 0) -> None:
        """Add rows of `weight` bytes, which are kept from a page of `page_weight`, or raise `ListTooLarge`."""
        self.found += rows
        self.weight += weight
        self.read_bytes += weight
        self.discarded += max(0, page_weight - weight)

        if self.weight > MAX_LIST_SIZE and self.truncate is not None:
            self._truncate_largest(self.truncate)
        if self.weight > MAX_LIST_SIZE or self.read_bytes > MAX_READ_SIZE or self.discarded > MAX_DISCARDED_SIZE:
            raise ListTooLarge(
                self.what,
                f"the list would take more than {MAX_LIST_SIZE >> 20} MiB of memory; ask the server's administrator to"
                " remove or shrink the largest entries, or to narrow the LDAP search filters",
            )

    def _truncate_largest(self, truncate: Callable[[T], T | None]) -> None:
        """Truncate rows until the list uses half of its limit."""
        weights = [self.measure(row) for row in self.found]
        self.weight = sum(weights)
        for index in sorted(range(len(weights)), key=weights.__getitem__, reverse=True):
            if self.weight <= MAX_LIST_SIZE // 2 or weights[index] <= 2 * TRUNCATED_SIZE:
                return
            if (truncated := truncate(self.found[index])) is not None:
                self.found[index] = truncated
                self.weight -= weights[index] - TRUNCATED_SIZE


def truncate_client(client: Client) -> Client | None:
    return client.truncated() if client.whole else None


def client_size(client: Client) -> int:
    if client.whole:
        return decoded_size(json.dumps(client.raw, separators=(",", ":"), ensure_ascii=False).encode())
    return TRUNCATED_SIZE


def keep_truncated(before: Client, client: Client) -> Client:
    """Keep a truncated cache entry truncated when it is updated."""
    return client if before.whole else client.truncated()
