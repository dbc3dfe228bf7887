"""The memory budget of cached lists: a namespace with many or large servers evicts only its own lists."""

import asyncio
import contextlib
from typing import Any

import pytest

from moorage.pocketid.rest.errors import InvalidResponse
from moorage.pocketid.rest.listings import Listing
from moorage.pocketid.rest.memory_budget import MemoryBudget, ServerUsage
from moorage.pocketid.rest.models import GroupName
from moorage.pocketid.rest.pagination import Paged, list_all
from moorage.pocketid.rest.parsing import group_of
from moorage.pocketid.rest.requests import RestResponse

MIB = 1 << 20


def new_budget(limit: int) -> MemoryBudget:
    """Build a budget of `limit` MiB. `scale` registers its servers."""
    users: dict[str, set[str]] = {}
    return MemoryBudget(limit * MIB, lambda: users)


def scale(budget: MemoryBudget, url: str, *spaces: str) -> ServerUsage:
    """Register a server with Ready instances in these namespaces, and return its usage."""
    users = budget.users()
    assert isinstance(users, dict)
    users[url] = set(spaces)
    return budget.of(url)


def cache_list(scale: ServerUsage, mib: int, path: str = "/clients") -> None:
    """Read and cache a list of this size."""
    with contextlib.suppress(InvalidResponse):
        scale.measure(path, mib * MIB)
    scale.finish(path, kept=True)


def usage_mib(budget: MemoryBudget) -> dict[str, int]:
    """Return the MiB used by each server."""
    return {url: item.weight // MIB for url, item in budget.servers.items()}


def test_servers_of_one_namespace_are_counted_together() -> None:
    budget = new_budget(100)
    cache_list(scale(budget, "main", "identity"), 40)
    for number in range(4):
        cache_list(scale(budget, f"own{number}", "team"), 19)
    assert usage_mib(budget) == {"main": 40, "own0": 0, "own1": 19, "own2": 19, "own3": 19}


def test_list_over_the_budget_is_rejected_while_reading() -> None:
    budget = new_budget(100)
    cache_list(scale(budget, "main", "identity"), 40)
    evil = scale(budget, "evil", "team")
    for step in range(1, 7):
        evil.measure("/clients", 10 * step * MIB)
    with pytest.raises(
        InvalidResponse, match="the cached lists of all instances would take more than 100 MiB of memory"
    ):
        evil.measure("/clients", 70 * MIB)
    evil.finish("/clients", kept=False)
    assert usage_mib(budget) == {"main": 40, "evil": 0}
    cache_list(evil, 10)
    assert usage_mib(budget) == {"main": 40, "evil": 10}


def test_refreshed_list_counts_once() -> None:
    budget = new_budget(100)
    main = scale(budget, "main", "identity")
    for _ in range(3):
        cache_list(main, 60)
    assert usage_mib(budget) == {"main": 60}


def test_namespace_sharing_a_server_evicts_its_own_list_first() -> None:
    budget = new_budget(100)
    cache_list(scale(budget, "main", "identity", "team"), 60)
    cache_list(scale(budget, "own", "team"), 45)
    assert usage_mib(budget) == {"main": 60, "own": 0}


def test_two_namespaces_sharing_servers_cannot_evict_the_main_one() -> None:
    budget = new_budget(192)
    cache_list(scale(budget, "main", "identity", "t1"), 22)
    for number in range(12):
        cache_list(scale(budget, f"own{number}", "t1", "t2"), 20)
    assert usage_mib(budget)["main"] == 22
    cache_list(budget.of("main"), 22)
    assert usage_mib(budget)["main"] == 22


def test_unused_server_is_evicted_first() -> None:
    budget = new_budget(192)
    for url in ("old", "gone1", "gone2"):
        cache_list(scale(budget, url), 60)
    new = scale(budget, "new", "identity")
    for _ in range(3):
        cache_list(new, 49)
    assert usage_mib(budget) == {"old": 0, "gone1": 60, "gone2": 60, "new": 49}


def test_forgotten_server_uses_nothing_and_stops_reading() -> None:
    budget = new_budget(100)
    old = scale(budget, "old", "identity")
    old.measure("/clients", 30 * MIB)
    budget.forget("old")
    assert usage_mib(budget) == {}
    for path in ("/clients", "/groups"):
        with pytest.raises(InvalidResponse, match="no PocketIDInstance names this address any more"):
            old.measure(path, 40 * MIB)
        old.finish(path, kept=False)
    assert usage_mib(budget) == {}


class SlowServer:
    """A server that returns one page each time `turn` is released."""

    def __init__(self, scale: ServerUsage, mib: int, pages: int) -> None:
        self.scale, self.mib, self.pages = scale, mib, pages
        self.turn, self.request_count = asyncio.Semaphore(0), 0

    async def request(self, call: Any) -> RestResponse:
        self.request_count += 1
        await self.turn.acquire()
        number = int(dict(call.params)["pagination[page]"])
        pagination = {"totalPages": self.pages, "totalItems": self.pages, "currentPage": number}
        return RestResponse(
            200, {}, {"data": [{"id": f"r{number}", "name": "r"}], "pagination": pagination}, self.mib * MIB
        )

    async def list(self) -> tuple[GroupName, ...]:
        return await list_all(self, Paged("list", "/rows", ("name",)), group_of)  # type: ignore[arg-type]


async def test_concurrent_reads_share_the_budget() -> None:
    """The read of the namespace that uses the most fails at its next page."""
    budget = new_budget(90)
    main, evil = SlowServer(scale(budget, "main", "identity"), 20, 2), SlowServer(scale(budget, "evil", "team"), 18, 4)
    kept: Listing[GroupName] = Listing()
    main.scale.evict = kept.evict
    reads = {server: asyncio.ensure_future(server.list()) for server in (main, evil)}
    for server in (main, evil, evil, main, evil):
        before = server.request_count
        server.turn.release()
        while server.request_count == before and not reads[server].done():  # noqa: ASYNC110
            await asyncio.sleep(0)
    assert len(await reads[main]) == 2
    with pytest.raises(InvalidResponse, match="this namespace uses the most"):
        await reads[evil]
    assert usage_mib(budget) == {"main": 40, "evil": 0}
