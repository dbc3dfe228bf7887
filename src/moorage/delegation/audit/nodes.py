"""List the serving nodes in the store, so that a backup says whose audit directories its restore needs.

audit-node/{node id}         the day on which the node last served, and its host name and directory
audit-process/{process id}   the same for each process, because a cloned node has the ID of its original
"""

from __future__ import annotations

import hashlib
import socket
import time
from collections.abc import Iterable
from datetime import date
from typing import Final

from moorage.delegation.context import Context
from moorage.delegation.models import Record, utcnow
from moorage.delegation.store.base import Transaction, iterate

from .coverage import Coverage

NODES: Final = "audit-node/"
PROCESSES: Final = "audit-process/"
_RETENTION: Final = 7 * 86400


class Registration(Record):
    number: int
    """Also in the checkpoint of the process's directory, but not in a copy that was taken earlier."""
    place: str
    day: date
    peers: str
    """A digest of the other processes' IDs. A new one may run on a copy, so this process registers again."""


async def register_node(ctx: Context) -> None:
    """Renew this node's entries once per day, and after another process starts. Those of a retired node expire."""
    node_key = NODES + await ctx.audit.node_id()
    process_id = ctx.audit.process_id
    processes = {entry.key: entry.value async for entry in iterate(ctx.store, PROCESSES)}
    stored = processes.pop(PROCESSES + process_id, None)
    registration = Registration(
        number=ctx.rollback.checkpoint.processes.get(process_id, 0),
        place=f"{socket.gethostname()}:{ctx.config.delegation.audit_directory}",
        day=utcnow().date(),
        peers=hashlib.sha256(" ".join(processes).encode()).hexdigest()[:16],
    )
    if await ctx.rollback.get(node_key) and stored == registration.to_bytes():
        return

    registration = registration.model_copy(update={"number": registration.number + 1})
    ctx.rollback.checkpoint.processes[process_id] = registration.number
    await ctx.rollback.save()

    transaction = Transaction()
    keep_until = time.time() + _RETENTION
    transaction.put(node_key, f"{registration.day} {registration.place}".encode(), keep_until=keep_until)
    transaction.put(PROCESSES + process_id, registration.to_bytes(), keep_until=keep_until)
    await ctx.store.commit(transaction)


def registered_nodes(entries: Iterable[tuple[str, bytes]]) -> dict[str, str]:
    """Return the `host:directory` of each node ID."""
    return {
        key.removeprefix(NODES): value.decode().partition(" ")[2] for key, value in entries if key.startswith(NODES)
    }


def missing_nodes(entries: Iterable[tuple[str, bytes]], coverage: Coverage) -> list[str]:
    """Return the `host:directory` of each registered node whose log was not read."""
    entries = [(key, value) for key, value in entries if key.startswith((NODES, PROCESSES))]
    places = {place for node, place in registered_nodes(entries).items() if node not in coverage.nodes}

    for key, value in entries:
        if key.startswith(PROCESSES):
            registration = Registration.model_validate_json(value)
            if not coverage.has_process(key.removeprefix(PROCESSES), registration.number):
                places.add(registration.place)
    return sorted(places)
