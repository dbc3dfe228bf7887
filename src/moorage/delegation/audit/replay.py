"""Re-apply audited revocations and client changes to a restored store. An uncertain outcome never grants access."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import partial
from operator import itemgetter
from typing import Final

from moorage.core.meta import JsonObject
from moorage.delegation.clients.models import Client
from moorage.delegation.clients.repository import ClientRepository
from moorage.delegation.ec2.credentials import Credential, storage_key
from moorage.delegation.grants.repository import GrantRepository
from moorage.delegation.models import utcnow
from moorage.delegation.store.base import Store, Transaction, transact
from moorage.delegation.tokens import chain_revocations
from moorage.delegation.tokens.chain_revocations import ChainRevocation

from .reader import details

OVERLAP: Final = timedelta(minutes=15)
"""Events this much older than the backup count too, to cover clock differences and changes in progress."""


@dataclass(slots=True)
class ClientChange:
    old: Client | None
    new: Client
    outcome: str


@dataclass(slots=True)
class History:
    """The audited changes that a backup may lack."""

    reaches_backup: bool = False
    """Whether the log starts before the backup."""
    last_event: datetime | None = None
    deleted_grants: set[str] = field(default_factory=set)
    disabled_grants: dict[str, str] = field(default_factory=dict)
    deleted_credentials: set[str] = field(default_factory=set)
    revoked_chains: set[ChainRevocation] = field(default_factory=set)
    revoked_jtis: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    """By domain ID."""
    clients: dict[str, list[ClientChange]] = field(default_factory=dict)


@dataclass(slots=True)
class Replayed:
    counts: Counter[str] = field(default_factory=Counter)
    uncertain_clients: list[Client] = field(default_factory=list)
    """Disabled because the log does not show their last state."""
    losses: list[str] = field(default_factory=list)
    """Missing parts of the log, which the operator accepted."""
    last_event: datetime | None = None


def read_history(events: Iterable[JsonObject], backup_time: datetime) -> History:
    """Collect the relevant events. A revocation counts as soon as it is pending."""
    history = History()
    client_events = []
    for event in events:
        name, target, time = event["name"], event["target"]["id"], datetime.fromisoformat(event["eventTime"])
        history.reaches_backup |= time <= backup_time
        history.last_event = max(time, history.last_event or time)
        if time < backup_time - OVERLAP:
            continue
        if name.startswith("oauth2_client.") and "new" in details(event):
            client_events.append(event)
        elif event["outcome"] == "failure":
            continue
        elif name == "service_grant.revoke":
            history.deleted_grants.add(target)
        elif name == "service_grant.disable":
            history.disabled_grants.setdefault(target, details(event)["disabled_reason"])
        elif name == "on_behalf_of.revoke":
            history.revoked_chains.add(ChainRevocation(**details(event)["revocation"]))
        elif name == "ec2_credential.delete":
            history.deleted_credentials.add(target)
        elif name == "signing_key.confirm_emergency":
            history.revoked_jtis[target].update(details(event)["revoked_jtis"])
    # Files that were joined into one are not read in time order.
    history.clients = _client_changes(sorted(client_events, key=itemgetter("eventTime")))
    return history


def _client_changes(events: Iterable[JsonObject]) -> dict[str, list[ClientChange]]:
    changes = defaultdict(list)
    pending: dict[tuple[str, str, str], ClientChange] = {}
    for event in events:
        target = event["target"]["id"]
        request = (event["observer"]["id"], event["correlation_id"], target)
        if earlier := pending.pop(request, None):
            # A second pending event of one request means that its first attempt lost a conflict.
            earlier.outcome = "failure" if event["outcome"] == "pending" else event["outcome"]
        if event["outcome"] == "pending":
            old, new = details(event)["old"], details(event)["new"]
            pending[request] = ClientChange(old and Client(**old), Client(**new), "pending")
            changes[target].append(pending[request])
    return changes


def last_state(stored: Client | None, changes: Sequence[ClientChange]) -> tuple[Client | None, bool]:
    """Return a client's last known state, and whether an unbroken chain of changes from the backup confirms it."""
    changes = [change for change in changes if change.outcome != "failure"]
    if not changes or (stored and stored.deleted_at):
        return stored, True
    if deleted := next((change.new for change in changes if change.new.deleted_at), None):
        return deleted, True
    unbroken = any(stored in (change.old, change.new) for change in changes)
    possible = [changes[0].old]
    for change in changes:
        unbroken &= change.old in possible
        possible = [change.new] if change.outcome == "success" else [change.old, change.new]
    return possible[0] or stored, unbroken and len(possible) == 1


async def replay(store: Store, history: History) -> Replayed:
    result = Replayed(last_event=history.last_event)
    grants, clients = GrantRepository(store), ClientRepository(store)

    async def revoke_grant(grant_id: str, transaction: Transaction) -> None:
        old = await grants.get(grant_id, transaction)
        if old and grant_id in history.deleted_grants:
            await grants.replace(transaction, old, None)
            result.counts["grants deleted"] += 1
        elif old and old.enabled:
            reason = history.disabled_grants[grant_id]
            update = {"enabled": False, "disabled_reason": reason, "disabled_at": utcnow(), "version": old.version + 1}
            await grants.replace(transaction, old, old.model_copy(update=update))
            result.counts["grants disabled"] += 1

    async def delete_credential(access: str, transaction: Transaction) -> None:
        [entry] = await store.get(storage_key(access))
        if entry is None:
            return
        transaction.delete(entry.key)
        [index] = await store.get(f"ec2-grant/{Credential.model_validate_json(entry.value).service_grant_id}")
        if index:
            transaction.put(index.key, b" ".join(key for key in index.value.split() if key != access.encode()))
        result.counts["EC2 credentials deleted"] += 1

    async def update_client(client_id: str, transaction: Transaction) -> None:
        stored = await clients.get(client_id)
        client, certain = last_state(stored, history.clients[client_id])
        if client and not certain:
            client = client.model_copy(update={"enabled": False})
            result.uncertain_clients.append(client)
        if client and client != stored:
            clients.save(transaction, client)
            if client.deleted_at:
                grants.schedule_client_cleanup(transaction, client_id)
            result.counts["clients changed"] += 1

    for grant_id in history.deleted_grants | history.disabled_grants.keys():
        await transact(store, partial(revoke_grant, grant_id))
    for access in history.deleted_credentials:
        await transact(store, partial(delete_credential, access))
    for revocation in history.revoked_chains:  # the user's token may still be valid, and could start the chain again
        await transact(store, partial(chain_revocations.save, store, revocation=revocation))
    for client_id in history.clients:
        await transact(store, partial(update_client, client_id))
    return result
