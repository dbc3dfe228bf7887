"""Stop serving from a store that has lost a change which this node has committed or seen.

A node does not repair the store, because its own log lacks the revocations of the other nodes. A restore reads them
all.

meta/last_change   the ID of the latest change. A store that has this change also has every earlier one
meta/rolled_back   the IDs of changes that a node found missing. This mark stops the other nodes too
"""

import asyncio
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

import structlog

from moorage.core.errors import RefusedError
from moorage.delegation.batching import Batcher
from moorage.delegation.errors import StoreRolledBack, Unavailable
from moorage.delegation.store.base import Entry, Store, Transaction, read_values
from moorage.delegation.store.opening import FORMAT_KEY, RESTORING

from .checkpoint import BASELINE, ChangeId, Checkpoint
from .node_identity import NodeIdentity
from .reports import REPORTS, NodeReport, parse_reports
from .store_identity import store_ids, upgraded_store_id

ROLLED_BACK_KEY: Final = "meta/rolled_back"
LAST_CHANGE_KEY: Final = "meta/last_change"
_POLL_SECONDS: Final = 1
_log = structlog.get_logger(__name__)


class RollbackGuard:
    def __init__(self, store: Store, directory: Path) -> None:
        self._store = store
        self._directory = directory
        self._saved = Checkpoint.load(directory)
        self.checkpoint = self._saved.model_copy(deep=True)
        self.detected = False
        """Whether the last check found a rollback."""
        self._required = set(self.checkpoint.last_changes())
        """Changes that imply all others in the checkpoint. After a check, this is only the latest one."""
        self._idle_writers: list[ChangeId] = []
        self._serving = False
        self._identity: NodeIdentity | None = None
        self._saves = Batcher(self._save)

    async def get(self, key: str) -> Entry | None:
        """Read a key, or raise StoreRolledBack. This takes one request, unless the store has a new change."""
        entry, last = await self._store.get(key, LAST_CHANGE_KEY)
        self._store.check_intact()
        if last is None or self._required != {ChangeId.parse(last.value.decode())}:
            await self.check()
        return entry

    async def check(self) -> ChangeId | None:
        """Return the store's latest change.

        Raise StoreRolledBack if it lacks one that this or another node knows of.
        """
        required = list(self._required)
        keys = [change.key for change in required]
        last, reported, *entries = await self._store.get(LAST_CHANGE_KEY, ROLLED_BACK_KEY, *keys)
        self._store.check_intact()
        stored = Checkpoint.from_entries((entry.key, entry.value) for entry in entries if entry)
        missing = stored.lacks(required)

        if missing or reported:
            raise await self._handle_rollback(sorted(missing), reported)

        self.detected = False
        if last is None:
            return None

        latest = ChangeId.parse(last.value.decode())
        self._required.difference_update(required)
        self._require(latest)
        return latest

    async def learn_history(self) -> None:
        """Remember the store's IDs and every writer's last change, so that they outlive the node that wrote them."""
        await self.check()
        stored = await Checkpoint.of_store(self._store)
        for change in self.checkpoint.lacks(stored.last_changes()):
            self._require(change)
        await self.check()

        if not store_ids(stored):
            await self._write_state(upgraded_store_id(), Transaction())
        await self.save()

    def next_change(self) -> ChangeId:
        """Reserve an ID. Its writer is used again only after `release`, because a failed commit may still arrive."""
        return self._idle_writers.pop() if self._idle_writers else ChangeId.of_new_writer()

    async def stamp(self, transaction: Transaction, change: ChangeId) -> None:
        """Add a change's ID to its transaction, which then fails if the store loses the writer's previous change."""
        transaction.expect(change.key, await self.get(change.key))
        transaction.expect(ROLLED_BACK_KEY, None)
        transaction.writes |= latest_change_entries(change)

    def release(self, change: ChangeId, *, committed: bool) -> None:
        """Finish a change that was committed, or whose ID was never written anywhere."""
        if committed:
            self._require(change)
        self._idle_writers.append(ChangeId(change.writer, change.number + 1) if committed else change)

    async def save(self) -> None:
        """Return once the checkpoint is on disk, or raise Unavailable."""
        if self.checkpoint != self._saved:
            await self._saves.submit(None)

    async def poll(self) -> None:
        """Check the store as a serving node, and remember the other nodes' changes across a restart."""
        self._serving = True
        with suppress(Unavailable):  # requests and /readyz report it
            if await self.check() is None:
                await self._write_state(BASELINE, Transaction({LAST_CHANGE_KEY: 0}))
        with suppress(Unavailable):
            await self.save()

    async def watch(self) -> None:
        """Poll the store for a rollback until cancelled.

        An idle node may be the only one that knows of a lost change.
        """
        while True:
            await asyncio.sleep(_POLL_SECONDS)
            await self.poll()

    async def close(self) -> None:
        if self._serving:
            with suppress(Unavailable):
                await self.save()

    def _require(self, change: ChangeId) -> None:
        self._required.add(change)
        self.checkpoint.add(change)

    async def _write_state(self, change: ChangeId, transaction: Transaction) -> None:
        await self.stamp(transaction, change)
        if await self._store.commit(transaction):
            self._require(change)
        await self.check()

    async def _handle_rollback(self, missing: list[ChangeId], mark: Entry | None) -> StoreRolledBack:
        is_new = not self.detected
        self.detected = True

        reports = []
        with suppress(Unavailable):  # the next check tries again
            if self._serving:  # a command that was given the wrong directory must not stop the service
                await self._report(missing, mark)
            reports = parse_reports(await read_values(self._store, REPORTS))

        error = StoreRolledBack([str(report.node) for report in reports if report.missing])
        if self._serving and is_new:
            _log.error("store_rolled_back", detail=error.detail)
        return error

    async def _report(self, missing: list[ChangeId], mark: Entry | None) -> None:
        """Mark the store unless another node has, and keep this node's report current."""
        [format_entry] = await self._store.get(FORMAT_KEY)
        if format_entry is None or format_entry.value == RESTORING:
            return  # an empty store must stay empty for a restore

        transaction = Transaction({FORMAT_KEY: format_entry.revision})
        transaction.expect(ROLLED_BACK_KEY, mark)
        if mark is None:
            transaction.put(ROLLED_BACK_KEY, " ".join(map(str, missing)).encode())
            transaction.delete(LAST_CHANGE_KEY)  # so that `get` on the other nodes makes a full check

        with suppress(Unavailable):  # a failing disk must not hold the mark back
            await self._add_report(transaction, missing)
        if transaction.writes:
            await self._store.commit(transaction)

    async def _add_report(self, transaction: Transaction, missing: list[ChangeId]) -> None:
        self._identity = self._identity or await NodeIdentity.of_directory(self._directory)
        [entry] = await self._store.get(REPORTS + self._identity.name)
        if entry and set(NodeReport.model_validate_json(entry.value).missing).issuperset(missing):
            return

        shares_history = self.checkpoint.shares_history(await Checkpoint.of_store(self._store))
        report = NodeReport(node=self._identity, missing=missing, shares_history=shares_history)
        transaction.expect(report.key, entry)
        transaction.put(report.key, report.to_bytes())

    async def _save(self, waiters: list[None]) -> list[None]:
        snapshot = self.checkpoint.model_copy(deep=True)
        try:
            await asyncio.to_thread(snapshot.save, self._directory)
        except (OSError, RefusedError) as error:
            raise Unavailable("the audit log", str(error)) from None
        self._saved = snapshot
        return waiters


def latest_change_entries(change: ChangeId) -> dict[str, bytes | None]:
    """The writes that record a change as the store's latest."""
    return {change.key: b"%d" % change.number, LAST_CHANGE_KEY: str(change).encode()}


def reported_missing(entries: Iterable[tuple[str, bytes]]) -> list[ChangeId]:
    """The changes that a node has found missing from the store with these entries."""
    return [ChangeId.parse(text) for key, value in entries if key == ROLLED_BACK_KEY for text in value.decode().split()]
