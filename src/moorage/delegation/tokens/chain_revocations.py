"""Store users' revocations of on-behalf-of chains. The chains themselves are never stored.

revoked-chain/{user id}/root/{audit id}      the chains that started from this token, or from one rescoped from it
revoked-chain/{user id}/client/{client id}   this client's chains from tokens issued up to the stored time

Each key names the user, so that nobody can end the chains of another by naming their audit ID.
"""

from __future__ import annotations

from urllib.parse import quote

from moorage.delegation.models import Record
from moorage.delegation.store.base import Store, Transaction

from .claims import ExchangeContext


class ChainRevocation(Record):
    """Exactly one of `root_jti` and `client_id` is set."""

    user_id: str
    root_jti: str | None
    client_id: str | None
    issued_before: int
    keep_until: int
    """When no token that it covers can start or continue a chain any more."""


async def save(store: Store, transaction: Transaction, revocation: ChainRevocation) -> None:
    """Add a revocation to a transaction, unless a later one already covers it."""
    kind, name = ("root", revocation.root_jti) if revocation.root_jti else ("client", revocation.client_id or "")
    key = _key(revocation.user_id, kind, name)
    [entry] = await store.get(key)
    transaction.expect(key, entry)
    if entry is None or int(entry.value) < revocation.issued_before:
        transaction.put(key, b"%d" % revocation.issued_before, keep_until=revocation.keep_until)


async def is_revoked(store: Store, user_id: str, root: ExchangeContext) -> bool:
    by_client, *by_root = await store.get(
        _key(user_id, "client", root.actor_client_id),
        *(_key(user_id, "root", audit_id) for audit_id in filter(None, (root.root_jti, root.root_chain_id))),
    )
    return any(by_root) or (by_client is not None and root.auth_time <= int(by_client.value))


def _key(user_id: str, kind: str, name: str) -> str:
    return f"revoked-chain/{quote(user_id, safe='')}/{kind}/{quote(name, safe='')}"
