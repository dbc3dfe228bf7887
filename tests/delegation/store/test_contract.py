"""Behavior that both backends share."""

import asyncio

import pytest

from moorage.core.errors import InputError, StorageError
from moorage.delegation.errors import Unavailable
from moorage.delegation.store.base import Transaction, closing_store, delete_expired, iterate, transact
from moorage.delegation.store.opening import FORMAT_KEY, RESTORING, open_store


async def write(store, writes):
    items = list(writes.items())
    for start in range(0, len(items), 100):
        assert await store.commit(Transaction(writes=dict(items[start : start + 100])))


async def values(store, *keys):
    return [entry and entry.value for entry in await store.get(*keys)]


async def test_any_key_and_value_round_trips(store):
    data = {"empty": b"", "nul\0": bytes(range(256)), "é\U0010ffff": b"1", "\ud800": b"2"}
    await write(store, data)
    assert await values(store, *data, "nul", "empty") == [*data.values(), None, b""]
    assert await store.get() == []


async def test_scan_pages_in_both_directions_within_the_prefix(store):
    await write(store, dict.fromkeys(["a", "a/1", "a/10", "a/2", "a/\U0010ffff", "a0"], b""))

    async def scan(**arguments):
        return [entry.key[2:] for entry in await store.scan("a/", **arguments)]

    assert await scan(limit=9) == ["1", "10", "2", "\U0010ffff"]
    assert await scan(limit=2, after="1") == ["10", "2"]
    assert await scan(limit=2, reverse=True) == ["\U0010ffff", "2"]
    assert await scan(limit=9, after="2", reverse=True) == ["10", "1"]
    assert await scan(limit=0) == []


async def test_scan_can_skip_entries_up_to_a_revision(store):
    for key in ("a/3", "a/1", "a/2", "a/3", "b"):
        await write(store, {key: b""})
    [first] = await store.get("a/1")

    assert [entry.key for entry in await store.scan("a/", limit=2, newer_than=first.revision)] == ["a/2", "a/3"]


async def test_a_stale_revision_applies_nothing_even_after_recreation(store):
    await write(store, {"k": b"v"})
    [old] = await store.get("k")
    for value in (None, b"v"):
        await write(store, {"k": value})
        assert not await store.commit(Transaction({"k": old.revision}, {"k": None, "other": b""}))
        assert not await store.commit(Transaction({"k": old.revision}))
    assert await values(store, "k", "other") == [b"v", None]


@pytest.mark.case("T43")
async def test_one_of_many_concurrent_creators_wins(store, options):
    async with closing_store(await open_store(options)) as second:
        attempts = (each.commit(Transaction({"k": 0}, {"k": b"%d" % n})) for n, each in enumerate([store, second] * 20))
        results = await asyncio.gather(*attempts)
    assert results.count(True) == 1
    assert await values(store, "k") == [b"%d" % results.index(True)]


async def test_transact_loses_no_update(store):
    async def increment(transaction):
        [entry] = await store.get("n")
        transaction.expect("n", entry)
        transaction.put("n", (entry.value if entry else b"") + b"x")

    await asyncio.gather(*(transact(store, increment) for _ in range(10)))
    assert await values(store, "n") == [b"x" * 10]


async def test_transact_gives_up_on_a_permanent_conflict(store):
    async def conflict(transaction):
        transaction.expect(FORMAT_KEY, None)
        transaction.put("k")

    with pytest.raises(Unavailable):
        await transact(store, conflict)


async def test_large_reads_are_complete_and_a_snapshot_ignores_later_writes(store):
    data = {f"x/{n:04}": b"%d" % n for n in range(2500)}
    await write(store, data)
    assert await values(store, *data) == list(data.values())
    assert [entry.key async for entry in iterate(store, "x/")] == list(data)
    snapshot = store.snapshot()
    assert (await anext(snapshot)).key == FORMAT_KEY
    await write(store, {"x/2499": None, "x/2498": b"new", "y": b""})
    assert await values(store, "x/2498") == [b"new"]
    assert {entry.key: entry.value async for entry in snapshot} == data


async def test_delete_expired_spares_rewritten_and_unexpired_keys(store):
    for key, until in [*((f"t/{n}", 100) for n in range(120)), ("t/later", 200.5)]:
        transaction = Transaction()
        transaction.put(key, keep_until=until)
        await store.commit(transaction)
    await write(store, {"t/7": b"rewritten", "t/8": None})
    await delete_expired(store, 200.5)
    assert [entry.key async for entry in iterate(store, "t/")] == ["t/7", "t/later"]
    await delete_expired(store, 201)
    assert [entry.key async for entry in store.snapshot()] == [FORMAT_KEY, "t/7"]


async def test_a_closed_store_is_unavailable(store):
    await store.close()
    for operation in (store.get("k"), store.scan("", limit=1), store.commit(Transaction())):
        with pytest.raises(Unavailable):
            await operation


async def test_only_create_initializes_and_it_never_overwrites(options):
    with pytest.raises(InputError, match="delegation init"):
        await open_store(options)
    assert not options.path.exists()
    async with closing_store(await open_store(options, create=True)) as store:
        await write(store, {"k": b"v"})
        before = await store.scan("", limit=9)
    async with closing_store(await open_store(options, create=True)) as store:
        assert await store.scan("", limit=9) == before


@pytest.mark.parametrize(
    ("marker", "error"), [(b"2", InputError), (b"\xff", StorageError), (None, StorageError), (RESTORING, StorageError)]
)
async def test_an_unknown_format_is_refused(store, options, marker, error):
    await write(store, {FORMAT_KEY: marker, "k": b""})
    for create in (False, True):
        with pytest.raises(error):
            await open_store(options, create=create)
    assert await values(store, FORMAT_KEY) == [marker]
