"""Repair a store without a restore: retire a lost node, and clear a wrong rollback mark."""

from collections.abc import AsyncIterator, Collection
from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import date
from enum import StrEnum
from typing import Final

from moorage.core.errors import InputError, RefusedError

from .audit.checkpoint import ChangeId, Checkpoint
from .audit.events import Event
from .audit.log import AuditLog
from .audit.node_identity import NodeIdentity
from .audit.nodes import NODES, PROCESSES, RegisteredNode, find_node, list_nodes
from .audit.reports import NodeReport, parse_reports
from .audit.rollback import ROLLED_BACK_KEY, RollbackGuard, latest_change_entries, reported_missing
from .config import Config
from .context import StoreOpener
from .master_key import MasterKey
from .store.base import Entry, Store, Transaction, closing_store, iterate, read_values
from .store.opening import location

_UNNAMED: Final = NodeIdentity("", "an unnamed node")
_BATCH_KEYS: Final = 100
"""etcd allows 128 operations per transaction."""


class NodeState(StrEnum):
    THIS_NODE = "this node"
    REGISTERED = "registered"
    REPLACED = "replaced"
    """This node has taken its place, with another audit log."""

    # The rest apply while the store is marked.
    NOTHING_MISSING = "nothing missing"
    CHANGES_MISSING = "changes missing"
    NO_REPORT = "no report"
    UNKNOWN = "unknown node"
    """It misses changes, but nothing shows that it has served this store."""


@dataclass(frozen=True, slots=True)
class NodeStatus:
    identity: NodeIdentity
    state: NodeState
    last_served: date | None = None


@dataclass(frozen=True, slots=True)
class StoreStatus:
    nodes: list[NodeStatus]
    mark: list[Entry]
    """The rollback mark and the nodes' reports. Empty if the store is not marked."""

    def nodes_in(self, *states: NodeState) -> list[NodeIdentity]:
        return [node.identity for node in self.nodes if node.state in states]


async def store_status(config: Config) -> StoreStatus:
    async with _open(config) as (store, _, _):
        return await _read_status(config, store)


async def retire_node(config: Config, name: str) -> NodeIdentity:
    """Delete a node's registration, so that restoring a later backup does not need its audit log."""
    directory = config.delegation.audit_directory
    async with _open(config) as (store, audit, guard):
        node = find_node(await _read_nodes(store), name, "NODE")
        if node.identity == await NodeIdentity.of_directory(directory):
            raise RefusedError("NODE", f"{node.identity} is this node", "Run the command on a node that remains")

        # Restoring an earlier backup must still notice that the node's changes are missing.
        await guard.learn_history()

        remaining = list(node.keys)
        details = {"node": node.identity._asdict(), "last_served": node.last_served.isoformat()}

        async def delete_batch(transaction: Transaction) -> Event:
            for key in remaining[-_BATCH_KEYS:]:
                transaction.delete(key)
            return Event("store.retire_node", None, location(config.storage), details)

        while remaining:
            await audit.transact(store, delete_batch)
            del remaining[-_BATCH_KEYS:]

    return node.identity


async def clear_mark(config: Config, ignored: Collection[str] = ()) -> bool:
    """Let the nodes serve a store that has lost nothing. Return False if it was not marked."""
    change = ChangeId.of_new_writer()
    where = location(config.storage)

    async with _open(config, guarded=False) as (store, audit, _):

        async def prepare(transaction: Transaction) -> Event | None:
            status = await _read_status(config, store)
            _refuse_real_rollback(status, where)
            if not status.mark:
                return None
            _require_confirmations(status, ignored)

            for entry in status.mark:
                transaction.expect(entry.key, entry)
                transaction.delete(entry.key)
            transaction.writes |= latest_change_entries(change)

            nodes = [node.identity._asdict() | {"state": node.state} for node in status.nodes]
            return Event("store.clear_mark", None, where, {"nodes": nodes}, change)

        return await audit.transact(store, prepare)


def _refuse_real_rollback(status: StoreStatus, where: str) -> None:
    if witnesses := status.nodes_in(NodeState.CHANGES_MISSING):
        raise RefusedError(
            where,
            f"was rolled back: it lacks changes that are known to {', '.join(map(str, witnesses))}",
            "Run `moorage delegation backup`, then `moorage delegation restore` with the audit directory of every node",
        )


def _require_confirmations(status: StoreStatus, ignored: Collection[str]) -> None:
    for name in set(ignored) - {node.identity.name for node in status.nodes}:
        raise InputError("--ignore-node", f"no node is named {name!r}", "See `moorage delegation store status`")

    for node in status.nodes_in(NodeState.UNKNOWN):
        if node.name not in ignored:
            fix = f"If it has only served another store, stop it and pass --ignore-node {node.name}. Otherwise restore"
            raise RefusedError(str(node), "misses changes, but is not known to this store", fix)

    for node in status.nodes_in(NodeState.NO_REPORT):
        if node.name not in ignored:
            fix = f"Start it with this release. If it is lost, pass --ignore-node {node.name}"
            raise RefusedError(str(node), "has not confirmed that the store has all of its changes", fix)


async def _read_nodes(store: Store) -> list[RegisteredNode]:
    return list_nodes(await read_values(store, NODES, PROCESSES))


async def _read_status(config: Config, store: Store) -> StoreStatus:
    directory = config.delegation.audit_directory
    this_node = await NodeIdentity.of_directory(directory)
    known = Checkpoint.load(directory)  # before the store, which a running node changes first
    stored = await Checkpoint.of_store(store)
    missing = stored.lacks(known.last_changes())
    last_served = {node.identity: node.last_served for node in await _read_nodes(store)}
    mark = [entry async for entry in iterate(store, ROLLED_BACK_KEY)]

    if mark:
        states = dict.fromkeys(last_served, NodeState.NO_REPORT)
        states[this_node] = NodeState.NOTHING_MISSING
        for report in _reports(mark, stored):
            states[report.node] = _reported_state(report, is_registered=report.node in last_served)
    else:
        states = {node: _ordinary_state(node, this_node) for node in last_served}

    if missing:
        states[this_node] = NodeState.CHANGES_MISSING
    return StoreStatus([NodeStatus(node, state, last_served.get(node)) for node, state in states.items()], mark)


def _reports(mark: list[Entry], stored: Checkpoint) -> list[NodeReport]:
    """The nodes' reports, with one for the node that set the mark if it wrote none."""
    values = [(entry.key, entry.value) for entry in mark]
    reports = parse_reports(values)

    explained = {change for report in reports for change in report.missing}
    if missing := [change for change in reported_missing(values) if change not in explained]:
        shares_history = Checkpoint(writers=dict(missing)).shares_history(stored)
        reports.append(NodeReport(node=_UNNAMED, missing=missing, shares_history=shares_history))
    return reports


def _reported_state(report: NodeReport, *, is_registered: bool) -> NodeState:
    if not report.missing:
        return NodeState.NOTHING_MISSING
    if is_registered or report.shares_history:
        return NodeState.CHANGES_MISSING
    return NodeState.UNKNOWN


def _ordinary_state(node: NodeIdentity, this_node: NodeIdentity) -> NodeState:
    if node == this_node:
        return NodeState.THIS_NODE
    if node.place == this_node.place:
        return NodeState.REPLACED
    return NodeState.REGISTERED


@asynccontextmanager
async def _open(config: Config, *, guarded: bool = True) -> AsyncIterator[tuple[Store, AuditLog, RollbackGuard]]:
    master_key = MasterKey(config.storage.master_key_file)
    directory = config.delegation.audit_directory

    async with closing_store(await StoreOpener(config, master_key).open()) as store:
        guard = RollbackGuard(store, directory)
        audit = AuditLog(directory, lambda: master_key.audit_key, guard=guard if guarded else None)
        try:
            yield store, audit, guard
        finally:
            await audit.close()
