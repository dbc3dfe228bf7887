"""A node's copy of the changes that the revocation list reports."""

import hashlib
import time

import pytest

from moorage.delegation.access_changes import ChangeLog, record_change
from moorage.delegation.config import MAX_CLOCK_SKEW, MAX_TOKEN_LIFETIME
from moorage.delegation.store.base import Transaction, delete_expired, iterate

LIFETIME = MAX_TOKEN_LIFETIME + MAX_CLOCK_SKEW


def digests(*subjects):
    return [hashlib.sha256(subject.encode()).hexdigest()[:16] for subject in subjects]


async def record(store, *subjects):
    for subject in subjects:
        transaction = Transaction()
        record_change(transaction, subject)
        assert await store.commit(transaction)


async def refreshed(log, after=0):
    await log.refresh(time.time() + after)
    return log


async def test_cursor_of_one_node_continues_on_another(store):
    await record(store, *"abc")
    cursor = (await refreshed(ChangeLog(store))).cursor
    await record(store, *"da")

    other = await refreshed(ChangeLog(store))

    assert (other.continues(cursor), other.digests_after(cursor)) == (True, digests(*"da"))
    assert other.digests_after(other.cursor) == []


@pytest.mark.parametrize("cursor", ["", "text", "999999.0000000000000000"])
async def test_unknown_cursor_gets_every_change(store, cursor):
    await record(store, *"ab")
    log = await refreshed(ChangeLog(store))

    assert (log.continues(cursor), log.digests_after(cursor)) == (False, digests(*"ab"))


async def test_refresh_reads_only_new_changes(store, monkeypatch):
    await record(store, *"ab")
    log = await refreshed(ChangeLog(store))
    scan, scanned = store.scan, []

    async def counting(*arguments, **options):
        entries = await scan(*arguments, **options)
        scanned.append(len(entries))
        return entries

    monkeypatch.setattr(store, "scan", counting)
    await refreshed(log)
    assert scanned == []

    await record(store, "c")
    await refreshed(log)
    assert (sum(scanned), log.digests_after("")) == (1, digests(*"abc"))


async def test_change_during_a_refresh_is_neither_lost_nor_repeated(store, monkeypatch):
    await record(store, "a")
    scan = store.scan

    async def racing(*arguments, **options):
        monkeypatch.setattr(store, "scan", scan)
        await record(store, "b")
        entries = await scan(*arguments, **options)
        await record(store, "c")
        return entries

    monkeypatch.setattr(store, "scan", racing)
    log = await refreshed(ChangeLog(store))
    cursor = log.cursor
    assert log.digests_after("") == digests("a")

    assert (await refreshed(log)).digests_after(cursor) == digests(*"bc")


async def test_restored_changes_reach_a_worker_that_has_a_cursor(store):
    await record(store, *"ab")
    log = await refreshed(ChangeLog(store))
    cursor = log.cursor

    stored = [entry async for entry in iterate(store, "access-change/")]
    for entry in sorted(stored, key=lambda entry: -entry.revision):
        assert await store.commit(Transaction(writes={entry.key: entry.value}))
    await record(store, "c")

    assert (await refreshed(log)).digests_after(cursor) == digests(*"bac")


async def test_change_is_dropped_once_no_token_can_match_it(store):
    await record(store, "a")
    log = await refreshed(ChangeLog(store), after=LIFETIME - 30)
    cursor = log.cursor
    assert log.digests_after("") == digests("a")

    await refreshed(log, after=LIFETIME)
    await delete_expired(store, time.time() + LIFETIME + 1)

    assert (log.digests_after(""), log.continues(cursor)) == ([], True)
    assert [entry async for entry in iterate(store, "access-change/")] == []
