"""Store clients and find them by SVID.

client/{id}             the record; kept after deletion so that audit events can be resolved
client-svid/{pattern}   the last enabled client with this pattern; a hint that is checked against the record
client-registry         written by every change, which serializes the uniqueness checks
"""

from functools import lru_cache
from typing import Final

import orjson
import structlog

from moorage.delegation.access_changes import record_change
from moorage.delegation.migrations import read_client
from moorage.delegation.spiffe.ids import SpiffeId
from moorage.delegation.store.base import Store, Transaction, iterate

from .models import Client

_REGISTRY: Final = "client-registry"
_log = structlog.get_logger(__name__)


@lru_cache(maxsize=1024)
def _parse(value: bytes) -> Client:
    return read_client(orjson.loads(value))


class ClientRepository:
    def __init__(self, store: Store) -> None:
        self._store = store

    async def get(self, client_id: str) -> Client | None:
        (entry,) = await self._store.get(f"client/{client_id}")
        return _parse(entry.value) if entry else None

    async def find_by_svid(self, spiffe_id: SpiffeId) -> Client | None:
        """Return the one enabled client that an SVID identifies."""
        patterns = (str(spiffe_id), str(spiffe_id.wildcard))
        hints = await self._store.get(*(f"client-svid/{pattern}" for pattern in patterns))
        candidates = [await self.get(id) for id in {hint.value.decode() for hint in hints if hint}]
        found = [
            client for client in candidates if client and client.enabled and set(patterns) & set(client.spiffe_ids)
        ]
        if len(found) > 1:
            _log.error("svid_matches_several_clients", spiffe_id=patterns[0])
        return found[0] if len(found) == 1 else None

    async def all(self) -> list[Client]:
        clients = [_parse(entry.value) async for entry in iterate(self._store, "client/")]
        return [client for client in clients if client.deleted_at is None]

    async def all_for_update(self, transaction: Transaction) -> list[Client]:
        """Like `all`, and fail the transaction if any client changes before it commits."""
        (entry,) = await self._store.get(_REGISTRY)
        transaction.expect(_REGISTRY, entry)
        return await self.all()

    def fence(self, transaction: Transaction) -> None:
        """Make every earlier change fail if it has not reached the store yet, as after a 503."""
        transaction.put(_REGISTRY)

    def save(self, transaction: Transaction, client: Client) -> None:
        """Store a client that may already hold tokens."""
        self.add(transaction, client)
        record_change(transaction, f"client/{client.client_id}")

    def add(self, transaction: Transaction, client: Client) -> None:
        self.fence(transaction)
        transaction.put(f"client/{client.client_id}", client.to_bytes())
        for pattern in client.spiffe_ids if client.enabled else ():
            transaction.put(f"client-svid/{pattern}", client.client_id.encode())
