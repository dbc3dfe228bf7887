"""Re-apply audited revocations and client changes to a restored store. An uncertain outcome never grants access."""

from collections import Counter
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import partial
from typing import Final

from moorage.delegation.clients.models import Client
from moorage.delegation.clients.repository import ClientRepository
from moorage.delegation.clients.rules import check_conflicts
from moorage.delegation.ec2.credentials import Credential, storage_key
from moorage.delegation.errors import ApiError
from moorage.delegation.grants.repository import GrantRepository, record_key
from moorage.delegation.models import utcnow
from moorage.delegation.store.base import Store, Transaction, transact
from moorage.delegation.tokens import chain_revocations

from .client_history import last_state
from .history import Creation, History

OVERLAP: Final = timedelta(minutes=15)
"""A margin for the checks that compare times. They cover changes without an ID, and only make a restore stricter."""


@dataclass(slots=True)
class Replayed:
    counts: Counter[str] = field(default_factory=Counter)
    uncertain_clients: list[Client] = field(default_factory=list)
    """Disabled because the log does not show their last state."""
    losses: list[str] = field(default_factory=list)
    """Missing parts of the log, which the operator accepted."""
    last_event: datetime | None = None
    lost_grants: list[Creation] = field(default_factory=list)
    """Created after the backup or lost in an earlier restore, and not revoked since."""
    lost_credentials: list[Creation] = field(default_factory=list)
    lost_clients: list[Client] = field(default_factory=list)
    """Not created again, because another client has the same name or SPIFFE ID."""


async def replay(store: Store, history: History, backup_time: datetime | None = None) -> Replayed:
    result = Replayed(last_event=history.last_event)
    grants = GrantRepository(store)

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

    for grant in await grants.get_many(list(history.deleted_grants | history.disabled_grants.keys())):
        await transact(store, partial(revoke_grant, grant.id))
    for access in history.deleted_credentials:
        await transact(store, partial(delete_credential, access))
    for revocation in history.revoked_chains:  # the user's token may still be valid, and could start the chain again
        await transact(store, partial(chain_revocations.save, store, revocation=revocation))
    await _replay_clients(store, history, backup_time, result)
    await _list_lost(store, history, result)
    return result


async def _replay_clients(store: Store, history: History, backup_time: datetime | None, result: Replayed) -> None:
    clients = ClientRepository(store)
    stored = {client_id: await clients.get(client_id) for client_id in history.clients}
    states = {client_id: last_state(stored[client_id], changes) for client_id, changes in history.clients.items()}
    registered = [client for client in await clients.all() if client.client_id not in states]
    registered += [client for client, _ in states.values() if client and not client.deleted_at]

    async def save(client: Client, transaction: Transaction) -> None:
        clients.save(transaction, client)
        if client.deleted_at:
            GrantRepository(store).schedule_client_cleanup(transaction, client.client_id)

    def may_be_of_another_store(client: Client) -> bool:
        """Whether the logged client may have been registered in an earlier store.

        The directory may have been kept when its store was replaced with an empty one.
        """
        has_no_id = all(change.in_backup is None for change in history.clients[client.client_id])
        return has_no_id and backup_time is not None and client.created_at < backup_time - OVERLAP

    for client_id, (last, certain) in states.items():
        if last is None:
            continue
        is_new = stored[client_id] is None and not last.deleted_at
        if is_new and _conflicts(last, registered):
            result.lost_clients.append(last)
            continue

        client = last
        if not certain or (is_new and may_be_of_another_store(last)):
            client = last.model_copy(update={"enabled": False})
            result.uncertain_clients.append(client)
        if client != stored[client_id]:
            await transact(store, partial(save, client))
            result.counts["clients changed"] += 1


def _conflicts(client: Client, registered: list[Client]) -> bool:
    try:
        check_conflicts(client, registered)
    except ApiError:
        return True
    return False


async def _list_lost(store: Store, history: History, result: Replayed) -> None:
    names = {client.client_id: client.provider_id for client in await ClientRepository(store).all()}
    revoked = history.deleted_grants | history.disabled_grants.keys()

    async def absent(created: dict[str, Creation]) -> list[Creation]:
        keys = [key for key, creation in created.items() if creation.grant_id not in revoked]
        lost = [created[key] for key, entry in zip(keys, await store.get(*keys), strict=True) if entry is None]
        return [creation._replace(grantee=names.get(creation.grantee, creation.grantee)) for creation in lost]

    access_keys = sorted(history.created_credentials.keys() - history.deleted_credentials)
    result.lost_grants = await absent({record_key(id): creation for id, creation in history.created_grants.items()})
    result.lost_credentials = await absent({storage_key(key): history.created_credentials[key] for key in access_keys})
