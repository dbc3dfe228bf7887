"""List the serving nodes in the store, so that a backup says whose audit directories its restore needs.

audit-node/{node id}         the day on which the node last served, and its host name and directory
audit-process/{process id}   the same for each process, because a cloned node has the ID of its original
"""

import hashlib
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import date
from typing import Final

from moorage.core.errors import InputError
from moorage.delegation.context import Context
from moorage.delegation.models import Record, utcnow
from moorage.delegation.store.base import Transaction, iterate

from .coverage import Coverage
from .node_identity import NodeIdentity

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
    node: str = ""
    """The node's ID, or empty if the stored record lacks it."""


@dataclass(slots=True)
class RegisteredNode:
    identity: NodeIdentity
    last_served: date
    keys: list[str] = field(default_factory=list)
    """Its entries in the store."""
    processes: dict[str, int] = field(default_factory=dict)
    """The number of each process's registration."""


async def register_node(ctx: Context) -> None:
    """Renew this node's entries once per day, and after another process starts. Those of a stopped node expire."""
    await ctx.rollback.learn_history()

    identity = await NodeIdentity.of_directory(ctx.config.delegation.audit_directory)
    node_key = NODES + identity.id
    process_id = ctx.audit.process_id
    processes = {entry.key: entry.value async for entry in iterate(ctx.store, PROCESSES)}
    stored = processes.pop(PROCESSES + process_id, None)
    registration = Registration(
        number=ctx.rollback.checkpoint.processes.get(process_id, 0),
        node=identity.id,
        place=identity.place,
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


def list_nodes(entries: Iterable[tuple[str, bytes]]) -> list[RegisteredNode]:
    nodes: dict[NodeIdentity, RegisteredNode] = {}
    registrations = {}
    for key, value in entries:
        if key.startswith(NODES):
            day, _, place = value.decode().partition(" ")
            identity = NodeIdentity(key.removeprefix(NODES), place)
            nodes[identity] = RegisteredNode(identity, date.fromisoformat(day), [key])
        elif key.startswith(PROCESSES):
            registrations[key] = Registration.model_validate_json(value)

    for key, registration in registrations.items():
        for identity in _possible_owners(registration, nodes):
            node = nodes.setdefault(identity, RegisteredNode(identity, registration.day))
            node.keys.append(key)
            node.processes[key.removeprefix(PROCESSES)] = registration.number
            if registration.node == identity.id:
                node.last_served = max(node.last_served, registration.day)

    return sorted(nodes.values(), key=lambda node: (node.identity.place, node.last_served))


def _possible_owners(registration: Registration, known: Iterable[NodeIdentity]) -> list[NodeIdentity]:
    named = NodeIdentity(registration.node, registration.place)
    if registration.node:
        return [named]
    return [identity for identity in known if identity.place == registration.place] or [named]


def find_node(nodes: Sequence[RegisteredNode], name: str, option: str) -> RegisteredNode:
    for node in nodes:
        if node.identity.name == name:
            return node

    listed = ", ".join(str(node.identity) for node in nodes) or "none"
    raise InputError(option, f"no node is named {name!r}", f"Name a registered node: {listed}")


def unread_nodes(
    nodes: Sequence[RegisteredNode], coverage: Coverage, retired: Sequence[RegisteredNode] = ()
) -> list[RegisteredNode]:
    """The nodes whose log was not read, except the retired ones."""
    absent = [node for node in nodes if node.identity.id and node.identity.id not in coverage.nodes]

    # A process without a node ID is listed under a lost node and its replacement, but counts only against the first.
    explained = {process for node in (*absent, *retired) for process in node.processes}

    def is_outdated(node: RegisteredNode) -> bool:
        expected = node.processes.keys() - explained
        return not all(coverage.has_process(process, node.processes[process]) for process in expected)

    return [node for node in nodes if node not in retired and (node in absent or is_outdated(node))]


def describe_unread(node: RegisteredNode, read: Iterable[RegisteredNode]) -> str:
    identity = node.identity
    history = f"node {identity.name} last served on {node.last_served}"
    if any(other.identity.place == identity.place for other in read):
        history += ", and was replaced by a node with an empty directory"
    return f"the audit log of {identity.place} is missing ({history})"
