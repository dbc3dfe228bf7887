"""What the lists of all servers take in memory, and how they are asked for: bounds that hold for the process, not for one server.

Enters: the weight of each page, in bytes as `weight_of` reckons it, and which namespaces use a server now. Leaves: an error for the list that is too much.
Anybody may declare servers of his own, and name those of others: a list is worth as much as the lightest namespace that uses it takes, and the
heaviest is let go first, so that whoever declares many servers shuts out nobody but himself.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Final

from .errors import InvalidResponse

LIMIT: Final = 192 << 20
"""Bytes for the lists of all servers: a third of what the chart gives a pod, with what a second copy takes while a list is read anew."""
PAGE_SIZES: Final = (100, 25, 5, 1)
"""Rows a page; 100 is the most that the server gives. Fewer where a page of more is too large to be read."""
GROW_PAGE_BELOW: Final = 8 << 20
"""Bytes of weight of as many pages as make a larger one, at most: that one is surely small enough, since text weighs at least its length."""
FORGOTTEN: Final = "no PocketIDInstance names this address any more"


def _nothing() -> None:
    """Nothing is kept."""


def _nobody() -> Mapping[str, set[str]]:
    """Nobody uses a server."""
    return {}


@dataclass
class ServerUsage:
    """The lists of one server.

    Args:
        url: of the server.
        whole: those of all servers.
        sizes: by path, rows a page, where 100 were too large.
        kept: by path, bytes of the list that is kept; `walked`: of that which is being read.
        refused: why what is being read ends: it was let go meanwhile; "" while it was not.
        let_go: forgets what is kept.
    """

    url: str
    budget: MemoryBudget = field(repr=False)
    sizes: dict[str, int] = field(default_factory=dict)
    kept: dict[str, int] = field(default_factory=dict)
    read_bytes: dict[str, int] = field(default_factory=dict)
    refused: str = ""
    evict: Callable[[], None] = _nothing

    @property
    def weight(self) -> int:
        """Bytes. What is being read takes the place of what is kept."""
        paths = {*self.kept, *self.read_bytes}
        return sum(max(self.kept.get(path, 0), self.read_bytes.get(path, 0)) for path in paths)

    def size(self, path: str) -> int:
        """Rows a page."""
        return self.sizes.get(path, PAGE_SIZES[0])

    def shrink(self, path: str) -> bool:
        """Fewer rows a page from now on; False when it is one already."""
        smaller = [size for size in PAGE_SIZES if size < self.size(path)]
        self.sizes |= {path: smaller[0]} if smaller else {}
        return bool(smaller)

    def grow(self, path: str, rows: int, largest: int) -> None:
        """More rows a page from now on, where the heaviest of those pages shows that they fit.

        Args:
            rows: a page had.
            heaviest: what the heaviest page weighed, in bytes.
        """
        larger = [size for size in PAGE_SIZES if size > rows]
        if larger and largest * (larger[-1] // rows) <= GROW_PAGE_BELOW:
            self.sizes[path] = larger[-1]

    def measure(self, path: str, weight: int) -> None:
        """A list that is being read weighs so much by now.

        Raises:
            Nonsense: that is too much beside all others.
        """
        self.read_bytes[path] = weight
        if not self.refused:
            self.budget.enforce()
        reason = self.refused or ("" if self.budget.servers.get(self.url) is self else FORGOTTEN)
        if reason:
            raise InvalidResponse(f"GET {path}", reason)

    def finish(self, path: str, *, kept: bool) -> None:
        """The list was read to its end, or not."""
        weight = self.read_bytes.pop(path, 0)
        if kept and not self.refused:
            self.kept[path] = weight
        if not self.read_bytes:
            self.refused = ""

    def evict_because(self, reason: str) -> None:
        """Nothing of it is kept, and what is being read ends with the next page."""
        self.refused = reason if self.read_bytes else ""
        self.kept.clear()
        self.read_bytes = dict.fromkeys(self.read_bytes, 0)
        self.evict()


@dataclass
class MemoryBudget:
    """The lists of all servers of a process.

    Args:
        users: by address, the namespaces that use a server now: each has an instance that is Ready there, so its key was accepted.
    """

    limit: int = LIMIT
    users: Callable[[], Mapping[str, set[str]]] = _nobody
    servers: dict[str, ServerUsage] = field(default_factory=dict)

    def of(self, url: str) -> ServerUsage:
        """Those of one server."""
        if url not in self.servers:
            self.servers[url] = ServerUsage(url, self)
        return self.servers[url]

    def forget(self, url: str) -> None:
        """Nobody names the server any more; what is still being read of it ends."""
        if url in self.servers:
            self.servers.pop(url).evict_because(FORGOTTEN)

    def enforce(self) -> None:
        """Let go of what is worth least until the rest is not too much."""
        reason = (
            f"the cached lists of all instances would take more than {self.limit >> 20} MiB of memory, and this"
            " namespace uses the most"
        )
        while sum(usage.weight for usage in self.servers.values()) > self.limit:
            self._eviction_candidate().evict_because(reason)

    def _eviction_candidate(self) -> ServerUsage:
        """What nobody uses; else what only namespaces use that take much. Of equals the largest."""
        users, taken = self.users(), dict[str, int]()
        for usage in self.servers.values():
            for namespace in users.get(usage.url, ()):
                taken[namespace] = taken.get(namespace, 0) + usage.weight

        def worth(usage: ServerUsage) -> tuple[bool, int, int]:
            shares = [taken[namespace] for namespace in users.get(usage.url, ())]
            return not shares, min(shares, default=0), usage.weight

        return max((usage for usage in self.servers.values() if usage.weight), key=worth)
