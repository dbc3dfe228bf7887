"""Per-domain signing keys, encrypted at rest.

A domain publishes its next key a whole rotation period before using it, so a planned rotation never presents validators
with a key that they have not cached. The keyring is read from the store for every token, so all nodes switch together.
"""

import hashlib
import time
from functools import lru_cache
from typing import Final

from joserfc.jwk import ECKey

from moorage.core.meta import JsonObject
from moorage.delegation.audit.rollback import RollbackGuard
from moorage.delegation.config import MAX_CLOCK_SKEW, MAX_TOKEN_LIFETIME
from moorage.delegation.master_key import MasterKey
from moorage.delegation.models import Record
from moorage.delegation.store.base import Store, Transaction, iterate, transact

ALGORITHM: Final = "ES256"
JWKS_MAX_AGE: Final = 300
RETIREMENT_DELAY: Final = MAX_TOKEN_LIFETIME + JWKS_MAX_AGE + MAX_CLOCK_SKEW
_PREFIX: Final = "keyring/"


class PublicKey(Record):
    kid: str
    x: str
    y: str

    def jwk(self) -> JsonObject:
        return {"kty": "EC", "crv": "P-256", "use": "sig", "alg": ALGORITHM, "kid": self.kid, "x": self.x, "y": self.y}


class SigningKey(PublicKey):
    encrypted_private_key: str


class RetiringKey(PublicKey):
    published_until: int


class EmergencyRotation(Record):
    """A rotation that waits for a second administrator."""

    rotation_id: str
    staged_by: str
    expires_at: int
    revoke_jtis: tuple[str, ...]
    withdraw_previous: bool


class Keyring(Record):
    domain_id: str
    primary: SigningKey
    next: SigningKey
    rotated_at: int
    previous: tuple[RetiringKey, ...] = ()
    revoked_jtis: dict[str, int] = {}  # noqa: RUF012  pydantic copies defaults
    """Revoked token IDs, each with the time until which it must be listed."""
    emergency: EmergencyRotation | None = None

    def published(self, now: float) -> list[PublicKey]:
        return [self.primary, self.next, *(key for key in self.previous if key.published_until > now)]

    def revoked(self, now: float) -> list[str]:
        return [jti for jti, until in self.revoked_jtis.items() if until > now]

    def rotated(self, primary: SigningKey, next_key: SigningKey, now: int, *, withdraw: bool = False) -> Keyring:
        """Switch keys. Unless they are withdrawn, old keys stay published until their tokens have expired."""
        old = self.primary
        retiring = RetiringKey(kid=old.kid, x=old.x, y=old.y, published_until=now + RETIREMENT_DELAY)
        previous = () if withdraw else tuple(key for key in (retiring, *self.previous) if key.published_until > now)
        revoked = {jti: until for jti, until in self.revoked_jtis.items() if until > now}
        return self.model_copy(
            update={
                "primary": primary,
                "next": next_key,
                "rotated_at": now,
                "previous": previous,
                "revoked_jtis": revoked,
            }
        )


def private_key_owner(domain_id: str, kid: str) -> str:
    return f"{_PREFIX}{domain_id}/{kid}"


@lru_cache(maxsize=1024)
def _parse(value: bytes) -> Keyring:
    return Keyring.model_validate_json(value)


@lru_cache(maxsize=1024)
def verification_key(key: PublicKey) -> ECKey:
    return ECKey.import_key(key.jwk())


class KeyRepository:
    def __init__(self, store: Store, master_key: MasterKey, guard: RollbackGuard | None = None) -> None:
        self._store = store
        self._master_key = master_key
        self._guard = guard
        self._decrypted: dict[str, tuple[str, ECKey]] = {}

    async def get(self, domain_id: str, transaction: Transaction | None = None) -> Keyring | None:
        """Read a domain's keyring, or return None if it has none.

        No token is signed or accepted without this read, so it also checks that the store was not rolled back.
        """
        if self._guard:
            entry = await self._guard.get(_PREFIX + domain_id)
        else:
            (entry,) = await self._store.get(_PREFIX + domain_id)
        if transaction is not None:
            transaction.expect(_PREFIX + domain_id, entry)
            await self._master_key.follow(self._store, transaction)  # the caller may generate a key
        return _parse(entry.value) if entry else None

    async def all(self) -> list[Keyring]:
        return [_parse(entry.value) async for entry in iterate(self._store, _PREFIX)]

    async def ensure(self, domain_id: str) -> Keyring:
        """Return a domain's keyring, creating it on first use."""

        async def prepare(transaction: Transaction) -> Keyring:
            keyring = await self.get(domain_id, transaction)
            if keyring is None:
                primary = self.generate(domain_id)
                next_key = self.generate(domain_id)
                keyring = Keyring(domain_id=domain_id, primary=primary, next=next_key, rotated_at=int(time.time()))
                self.save(transaction, keyring)
            return keyring

        if existing := await self.get(domain_id):
            return existing
        return await transact(self._store, prepare)

    def save(self, transaction: Transaction, keyring: Keyring) -> None:
        transaction.put(_PREFIX + keyring.domain_id, keyring.to_bytes())

    def generate(self, domain_id: str) -> SigningKey:
        key = ECKey.generate_key("P-256")
        kid = hashlib.sha256(key.as_der(private=False)).hexdigest()[:32]
        encrypted = self._master_key.encrypt(key.as_pem(private=True), private_key_owner(domain_id, kid))
        return SigningKey.model_validate(key.as_dict(private=False) | {"kid": kid, "encrypted_private_key": encrypted})

    def signing_key(self, keyring: Keyring) -> ECKey:
        domain_id = keyring.domain_id
        primary = keyring.primary
        cached = self._decrypted.get(domain_id)
        if cached is None or cached[0] != primary.kid:
            pem = self._master_key.decrypt(primary.encrypted_private_key, private_key_owner(domain_id, primary.kid))
            cached = self._decrypted[domain_id] = (primary.kid, ECKey.import_key(pem))
        return cached[1]
