"""The store: group commit, ordering, disk errors, history and compaction."""

import asyncio
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.apiserver.conftest import limit_pages

from moorage.apiserver.errors import StatusError
from moorage.apiserver.storage import store
from moorage.apiserver.storage.watch_cache import Stale, WatchCache
from moorage.core.errors import StorageError


@pytest.fixture
async def watch_cache(tmp_path: Path) -> AsyncIterator[WatchCache]:
    watch_cache = WatchCache(tmp_path / "store.db")
    watch_cache.open()
    yield watch_cache
    watch_cache.close()


def thing(name: str, size: int = 0) -> dict[str, object]:
    return {"metadata": {"name": name}, "data": "x" * size}


async def test_concurrent_writes_share_commits(watch_cache: WatchCache) -> None:
    await asyncio.gather(*(watch_cache.write("things", f"n/{number}", thing(str(number)), 0) for number in range(200)))
    assert len(watch_cache.collections["things"].entries) == 200
    assert watch_cache.store.commits <= 20


async def staggered_writes(watch_cache: WatchCache, count: int) -> list[asyncio.Task[object]]:
    """Start one write per event loop iteration, like requests read from separate connections."""
    writers: list[asyncio.Task[object]] = []
    for number in range(count):
        writers.append(asyncio.ensure_future(watch_cache.write("things", f"n/{number}", thing(str(number)), 0)))
        await asyncio.sleep(0)
    return writers


@pytest.mark.slow
async def test_slow_sync_batches_staggered_writes(watch_cache: WatchCache) -> None:
    watch_cache.store._took.extend([1.0] * 16)
    watch_cache.store._quickest = 1.0
    await asyncio.gather(*await staggered_writes(watch_cache, 64))
    assert watch_cache.store.commits == 1


async def test_slow_sync_waits_for_the_previous_batch_size(
    watch_cache: WatchCache, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A writer that is slightly late shares the commit. A lone writer waits for others only once."""
    quick = store._store

    def slow(*batch: Any) -> None:
        quick(*batch)
        time.sleep(0.2)

    async def write(name: str, turns: int = 0) -> None:
        for _ in range(turns):
            await asyncio.sleep(0)
        await watch_cache.write("things", f"n/{name}", thing(name), 0)

    monkeypatch.setattr(store, "_store", slow)
    await asyncio.gather(*(write(f"a{number}") for number in range(8)))
    await asyncio.gather(*(write(f"b{number}", 50 if number == 7 else 0) for number in range(8)))
    assert watch_cache.store.commits == 2
    await write("c")
    lone = asyncio.ensure_future(write("d"))
    await asyncio.sleep(0)
    assert watch_cache.store._timer is None
    await lone
    assert watch_cache.store.commits == 4


async def test_slow_sync_timer_is_rearmed_if_it_fires_late(watch_cache: WatchCache) -> None:
    """A process that was paused has not yet read the requests that arrived meanwhile."""
    kept = watch_cache.store
    kept._took.extend([1.0] * 16)
    kept._quickest, kept._expected = 1.0, 2
    [first] = await staggered_writes(watch_cache, 1)
    assert kept._timer is not None
    kept._timer.cancel()
    kept._due -= 9.0
    kept._on_timer()
    assert kept._timer is not None
    second = asyncio.ensure_future(watch_cache.write("things", "second", thing("s"), 0))
    await asyncio.gather(first, second)
    assert kept.commits == 1


async def test_slow_sync_batching_has_a_maximum_wait(watch_cache: WatchCache, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("moorage.apiserver.storage.store._MAX_WAIT", 0)
    watch_cache.store._took.extend([1.0] * 16)
    watch_cache.store._quickest = 1.0
    first, *others = await staggered_writes(watch_cache, 2)
    while not first.done():
        others += [asyncio.ensure_future(watch_cache.write("things", f"m/{len(others)}", thing("m"), 0))]
        await asyncio.sleep(0)
    await asyncio.gather(first, *others)
    assert watch_cache.store.commits > 1


async def test_watchers_get_changes_in_revision_order(watch_cache: WatchCache) -> None:
    revisions: list[int] = []
    watch_cache.collections["things"].watchers.append(lambda change: revisions.append(change.rev))
    await asyncio.gather(*(watch_cache.write("things", f"n/{number}", thing(str(number)), 0) for number in range(100)))
    assert len(revisions) == 100
    assert revisions == sorted(set(revisions))


async def test_second_write_at_the_same_revision_is_stale(watch_cache: WatchCache) -> None:
    first = await watch_cache.write("things", "n/a", thing("a"), 0)
    results = await asyncio.gather(
        *(watch_cache.write("things", "n/a", thing("a"), first.rev) for _ in range(2)), return_exceptions=True
    )
    assert sorted(type(result).__name__ for result in results) == ["Entry", "Stale"]


async def test_creating_twice_is_stale(watch_cache: WatchCache) -> None:
    await watch_cache.write("things", "n/a", thing("a"), 0)
    with pytest.raises(Stale):
        await watch_cache.write("things", "n/a", thing("a"), 0)


async def test_acknowledged_writes_survive_a_restart(tmp_path: Path) -> None:
    watch_cache = WatchCache(tmp_path / "store.db")
    watch_cache.open()
    kept = await watch_cache.write("things", "n/kept", thing("kept"), 0)
    gone = await watch_cache.write("things", "n/gone", thing("gone"), 0)
    await watch_cache.write("things", "n/gone", thing("gone"), gone.rev, delete=True)
    newest = watch_cache.revision
    watch_cache.close()
    again = WatchCache(tmp_path / "store.db")
    again.open()
    try:
        assert list(again.collections["things"].entries) == ["n/kept"]
        assert again.get("things", "n/kept").raw == kept.raw  # type: ignore[union-attr]
        assert again.revision == newest
        assert (await again.write("things", "n/new", thing("new"), 0)).rev > newest
    finally:
        again.close()


async def test_full_disk_rejects_writes_and_serves_reads(watch_cache: WatchCache) -> None:
    entry = await watch_cache.write("things", "n/a", thing("a"), 0)
    await limit_pages(watch_cache.store, 1)
    with pytest.raises(StatusError) as refused:
        await watch_cache.write("things", "n/b", thing("b", 900_000), 0)
    assert refused.value.code == 507
    assert "the disk that holds the store is full" in refused.value.message
    assert watch_cache.get("things", "n/a") is entry
    await limit_pages(watch_cache.store, 0)
    assert (await watch_cache.write("things", "n/b", thing("b", 900_000), 0)).rev > entry.rev


async def test_a_refused_batch_leaves_nothing_behind(watch_cache: WatchCache) -> None:
    await limit_pages(watch_cache.store, 1)
    with pytest.raises(StatusError):
        await watch_cache.write("things", "n/b", thing("b", 900_000), 0)
    assert watch_cache.get("things", "n/b") is None
    assert await watch_cache.changes("things", 0, 10**9) == []


async def test_store_is_locked_against_a_second_server(watch_cache: WatchCache, tmp_path: Path) -> None:
    other = WatchCache(tmp_path / "store.db")
    with pytest.raises(StorageError, match="another process holds this store"):
        other.open()


async def test_history_includes_the_previous_version(watch_cache: WatchCache) -> None:
    first = await watch_cache.write("things", "n/a", thing("a"), 0)
    second = await watch_cache.write("things", "n/a", thing("a", 1), first.rev)
    await watch_cache.write("things", "n/a", thing("a", 1), second.rev, delete=True)
    changes = await watch_cache.changes("things", 0, watch_cache.revision)
    assert [change.type for change in changes] == ["ADDED", "MODIFIED", "DELETED"]
    assert [change.before and change.before.rev for change in changes] == [None, first.rev, second.rev]


async def test_compaction_expires_only_older_revisions(watch_cache: WatchCache) -> None:
    first = await watch_cache.write("things", "n/a", thing("a"), 0)
    second = await watch_cache.write("things", "n/a", thing("a", 1), first.rev)
    await watch_cache.store.compact(second.rev)
    third = await watch_cache.write("things", "n/a", thing("a", 2), second.rev)
    with pytest.raises(StatusError) as gone:
        await watch_cache.changes("things", first.rev, watch_cache.revision)
    assert gone.value.code == 410
    (change,) = await watch_cache.changes("things", second.rev, watch_cache.revision)
    assert (change.rev, change.before and change.before.raw) == (third.rev, second.raw)


async def test_revisions_are_not_reused_after_full_compaction(tmp_path: Path) -> None:
    watch_cache = WatchCache(tmp_path / "store.db")
    watch_cache.open()
    entry = await watch_cache.write("things", "n/a", thing("a"), 0)
    gone = await watch_cache.write("things", "n/a", thing("a"), entry.rev, delete=True)
    await watch_cache.store.compact(gone.rev)
    watch_cache.close()
    again = WatchCache(tmp_path / "store.db")
    again.open()
    try:
        assert (await again.write("things", "n/b", thing("b"), 0)).rev > gone.rev
    finally:
        again.close()


async def test_list_at_a_past_revision_returns_the_old_state(watch_cache: WatchCache) -> None:
    first = await watch_cache.write("things", "n/a", thing("a"), 0)
    gone = await watch_cache.write("things", "n/b", thing("b"), 0)
    then = watch_cache.revision
    await watch_cache.write("things", "n/a", thing("a", 5), first.rev)
    await watch_cache.write("things", "n/b", thing("b"), gone.rev, delete=True)
    await watch_cache.write("things", "n/c", thing("c"), 0)
    entries = await watch_cache.at("things", "n", then)
    assert [(entry.key, entry.raw) for entry in entries] == [("n/a", first.raw), ("n/b", gone.raw)]


async def test_cancelled_write_completes_and_releases_waiters(watch_cache: WatchCache) -> None:
    first = asyncio.ensure_future(watch_cache.write("things", "a", thing("a"), 0))
    await asyncio.sleep(0)
    second = asyncio.ensure_future(watch_cache.settled("things", "a"))
    third = asyncio.ensure_future(watch_cache.settled("things", "a"))
    await asyncio.sleep(0)
    first.cancel()
    third.cancel()
    async with asyncio.timeout(30):
        entry = await second
    assert entry is not None
    assert watch_cache.get("things", "a") is entry
    await watch_cache.write("things", "a", thing("a"), entry.rev)


async def test_large_batch_with_deletions_is_stored_completely(tmp_path: Path) -> None:
    watch_cache = WatchCache(tmp_path / "store.db")
    watch_cache.open()
    result = await asyncio.gather(*(watch_cache.write("things", f"{at:03}", thing(f"{at:03}"), 0) for at in range(150)))
    again = [
        watch_cache.write("things", f"{at:03}", thing("x"), result[at].rev, delete=at % 2 == 0) for at in range(150)
    ]
    await asyncio.gather(*again)
    watch_cache.close()
    watch_cache = WatchCache(tmp_path / "store.db")
    watch_cache.open()
    found = list(watch_cache.collections["things"].select(""))
    assert [entry.key for entry in found] == [f"{at:03}" for at in range(1, 150, 2)]
    assert {entry.parse()["metadata"]["name"] for entry in found} == {"x"}
    watch_cache.close()
