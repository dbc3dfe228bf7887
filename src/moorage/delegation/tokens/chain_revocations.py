"""Store users' revocations of on-behalf-of chains. The chains themselves are never stored.

revoked-chain/{user id}/root/{audit id}      the chains that started from this token, or from one rescoped from it
revoked-chain/{user id}/client/{client id}   this client's chains from tokens issued up to the stored time
revoked-chain/{user id}/login/{audit id}     not a revocation: the audit ID of the login behind this rescoped token

Each key names the user, so that nobody can end the chains of another by naming their audit ID.
"""

from urllib.parse import quote

from moorage.delegation.access_changes import OPERATIONS, record_change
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
        record_change(transaction, OPERATIONS)


async def is_revoked(store: Store, user_id: str, root: ExchangeContext) -> bool:
    by_client, *by_root = await store.get(
        _key(user_id, "client", root.actor_client_id),
        *(_key(user_id, "root", audit_id) for audit_id in filter(None, (root.root_jti, root.root_chain_id))),
    )
    return any(by_root) or (by_client is not None and root.auth_time <= int(by_client.value))


async def revoked_until(store: Store, user_id: str, client_id: str) -> int | None:
    """When the user last ended all chains with this client, if that still matters."""
    [entry] = await store.get(_key(user_id, "client", client_id))
    return None if entry is None else int(entry.value)


async def record_login(store: Store, user_id: str, root: ExchangeContext, keep_until: float) -> None:
    """Remember the login of a rescoped token. Tokens that are rescoped from it name only that login."""
    key = _key(user_id, "login", root.root_jti)
    if root.root_chain_id is None or any(await store.get(key)):
        return

    transaction = Transaction()
    transaction.put(key, root.root_chain_id.encode(), keep_until=keep_until)
    await store.commit(transaction)


async def login_of(store: Store, user_id: str, audit_id: str) -> str:
    """The audit ID that covers this token and all that were rescoped from it."""
    [entry] = await store.get(_key(user_id, "login", audit_id))
    return audit_id if entry is None else entry.value.decode()


def _key(user_id: str, kind: str, name: str) -> str:
    return f"revoked-chain/{quote(user_id, safe='')}/{kind}/{quote(name, safe='')}"
