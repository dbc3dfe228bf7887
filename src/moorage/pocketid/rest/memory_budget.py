"""Bound the memory of all cached lists in the process (ADR 0022).

Any tenant can add servers or point to another's. A server is therefore ranked by the namespace with the lowest usage
among its users, so that a heavy tenant evicts only its own lists.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Final

from .errors import InvalidResponse

LIMIT: Final = 192 << 20
"""Bytes. About a third of the chart's pod limit, which leaves room for a second copy during a refetch."""
PAGE_SIZES: Final = (100, 25, 5, 1)
"""The server's maximum is 100. Smaller pages are used when a response is too large."""
GROW_PAGE_BELOW: Final = 8 << 20
"""Decoded bytes. The estimate is at least the raw length, so such a page fits the response limit."""
FORGOTTEN: Final = "no PocketIDInstance names this address any more"


@dataclass
class ServerUsage:
    """Memory used by one server's lists.

    Args:
        sizes: page size by path.
        kept, read_bytes: bytes cached and bytes being read, by path.
        refused: why reads in progress must stop, after an eviction.
        evict: drops the cached lists.
    """

    url: str
    budget: MemoryBudget = field(repr=False)
    sizes: dict[str, int] = field(default_factory=dict)
    kept: dict[str, int] = field(default_factory=dict)
    read_bytes: dict[str, int] = field(default_factory=dict)
    refused: str = ""
    evict: Callable[[], None] = lambda: None

    @property
    def weight(self) -> int:
        """Total bytes. A list being refetched counts once."""
        paths = {*self.kept, *self.read_bytes}
        return sum(max(self.kept.get(path, 0), self.read_bytes.get(path, 0)) for path in paths)

    def size(self, path: str) -> int:
        return self.sizes.get(path, PAGE_SIZES[0])

    def shrink(self, path: str) -> bool:
        """Reduce the page size. Return False if it is already 1."""
        smaller = [size for size in PAGE_SIZES if size < self.size(path)]
        self.sizes |= {path: smaller[0]} if smaller else {}
        return bool(smaller)

    def grow(self, path: str, rows: int, largest: int) -> None:
        """Increase the page size if the `largest` page of `rows` items shows that more would fit."""
        larger = [size for size in PAGE_SIZES if size > rows]
        if larger and largest * (larger[-1] // rows) <= GROW_PAGE_BELOW:
            self.sizes[path] = larger[-1]

    def measure(self, path: str, weight: int) -> None:
        """Record the size of a list being read. Raise `InvalidResponse` if this server was evicted."""
        self.read_bytes[path] = weight
        if not self.refused:
            self.budget.enforce()
        reason = self.refused or ("" if self.budget.servers.get(self.url) is self else FORGOTTEN)
        if reason:
            raise InvalidResponse(f"GET {path}", reason)

    def finish(self, path: str, *, kept: bool) -> None:
        weight = self.read_bytes.pop(path, 0)
        if kept and not self.refused:
            self.kept[path] = weight
        if not self.read_bytes:
            self.refused = ""

    def evict_because(self, reason: str) -> None:
        """Drop the cached lists, and stop reads in progress at their next page."""
        self.refused = reason if self.read_bytes else ""
        self.kept.clear()
        self.read_bytes = dict.fromkeys(self.read_bytes, 0)
        self.evict()


@dataclass
class MemoryBudget:
    """The process-wide budget. `users` maps each URL to the namespaces with a Ready instance for it."""

    limit: int = LIMIT
    users: Callable[[], Mapping[str, set[str]]] = dict
    servers: dict[str, ServerUsage] = field(default_factory=dict)

    def of(self, url: str) -> ServerUsage:
        if url not in self.servers:
            self.servers[url] = ServerUsage(url, self)
        return self.servers[url]

    def forget(self, url: str) -> None:
        if url in self.servers:
            self.servers.pop(url).evict_because(FORGOTTEN)

    def enforce(self) -> None:
        reason = (
            f"the cached lists of all instances would take more than {self.limit >> 20} MiB of memory, and this"
            " namespace uses the most"
        )
        while sum(usage.weight for usage in self.servers.values()) > self.limit:
            self._eviction_candidate().evict_because(reason)

    def _eviction_candidate(self) -> ServerUsage:
        """Choose the server whose cached data is evicted next.

        Unused servers come first, then those used only by heavy namespaces, then the largest.
        """
        users, taken = self.users(), dict[str, int]()
        for usage in self.servers.values():
            for namespace in users.get(usage.url, ()):
                taken[namespace] = taken.get(namespace, 0) + usage.weight

        def worth(usage: ServerUsage) -> tuple[bool, int, int]:
            shares = [taken[namespace] for namespace in users.get(usage.url, ())]
            return not shares, min(shares, default=0), usage.weight

        return max((usage for usage in self.servers.values() if usage.weight), key=worth)
