"""Store API key tokens in Secrets. The server returns a token only once, so stored tokens are carried over."""

import base64
import json
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

from moorage.core.meta import JsonObject, annotations_of, controlled_by, owner_reference, ref_of
from moorage.pocketid.types.references import GROUP, MANAGED_BY, OPERATOR
from moorage.pocketid.types.user import ApiKey, PocketIDUser, token_location

RECORD: Final = f"{GROUP}/api-keys"
"""Annotation with the user ID and each `StoredKey` as JSON. It contains no tokens."""
DEFAULT_LIFETIME: Final = timedelta(days=365)
RENEW_BEFORE: Final = timedelta(days=30)
_ACCOUNT_SCOPES: Final = frozenset({
    "account:read", "account:write", "account:passkeys", "account:api-keys", "account:apps", "account:audit-logs",
})  # fmt: skip
_ADMIN_SCOPES: Final = frozenset({
    "users:read", "users:write", "users:login-codes", "users:invite", "groups:read", "groups:write", "clients:read",
    "clients:write", "claim-mapping-policies:read", "claim-mapping-policies:write", "apis:read", "apis:write",
    "config:read", "config:write", "audit-logs:read",
})  # fmt: skip


@dataclass(frozen=True, slots=True)
class StoredKey:
    """An API key in a Secret. The field names are persisted in the `RECORD` annotation.

    Args:
        entry: the data key of the token.
        ends, made: RFC 3339 expiry and creation times; may be empty for an inherited key.
        declared_end: the spec's `expiresAt` at creation, if any.
        former: IDs of replaced keys that are still on the server.
        scopes: those that the spec last declared, if any.
    """

    name: str
    id: str
    entry: str
    ends: str
    made: str
    declared_end: str = ""
    former: tuple[str, ...] = ()
    scopes: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class KeySecret:
    """A Secret with API keys. `data` is base64, and `foreign` means that this resource does not own it.

    `inherited` means that pocket-id-operator wrote it and its keys are not in the annotation yet.
    """

    secret: str
    user: str = ""
    held: tuple[StoredKey, ...] = ()
    data: Mapping[str, str] = field(default_factory=dict, repr=False)
    exists: bool = False
    foreign: bool = False
    inherited: bool = False

    def get(self, name: str) -> StoredKey | None:
        found = next((item for item in self.held if item.name == name), None)
        return found if found is not None and self.data.get(found.entry) else None


def parse_key_secret(secret: JsonObject, *, foreign: bool) -> KeySecret:
    """Parse a Secret that holds a user's API keys. A malformed annotation counts as empty."""
    name = secret["metadata"]["name"]
    data = secret.get("data") or {}
    if foreign:
        return KeySecret(name, exists=True, foreign=True)
    user, held = _read(annotations_of(secret).get(RECORD, ""))
    return KeySecret(name, user, held, data, exists=True)


def with_inherited_keys(user: PocketIDUser, key_secret: KeySecret) -> KeySecret:
    """Recognize the keys that pocket-id-operator created, which only the status records."""
    if key_secret.held or not user.status.user_id:
        return key_secret
    managed = user.status.managed_api_key_ids or ()
    recorded = {item.name: item for item in user.status.api_keys or () if item.id not in managed}
    held = []
    for key in user.spec.api_keys or ():
        (name, entry), known = token_location(user, key), recorded.get(key.name)
        if name == key_secret.secret and key_secret.data.get(entry) and known is not None and known.id:
            ends = _timestamp(known.expires_at)
            created_at = _timestamp(known.created_at)
            held.append(StoredKey(key.name, known.id, entry, ends, created_at, key.expires_at or ""))
    return replace(key_secret, user=user.status.user_id, held=tuple(held), inherited=True) if held else key_secret


def _timestamp(text: str | None) -> str:
    try:
        parsed = datetime.fromisoformat(text or "")
    except ValueError:
        return ""
    return parsed.isoformat() if parsed.tzinfo else ""


def supplies_tokens(user: PocketIDUser, secret: JsonObject) -> bool:
    """Whether a Secret that the operator did not write already holds every token that `secretRef` expects in it."""
    meta = secret["metadata"]
    data = secret.get("data") or {}
    if controlled_by(secret, user.metadata.uid) or RECORD in (meta.get("annotations") or {}):
        return False
    keys = (key for key in user.spec.api_keys or () if token_location(user, key)[0] == meta["name"])
    return all(key.secret_ref is not None and data.get(key.secret_ref.key) for key in keys)


def _read(text: str) -> tuple[str, tuple[StoredKey, ...]]:
    try:
        record = json.loads(text)
        held = [
            StoredKey(**{**item, "former": tuple(item.get("former") or ()), "scopes": tuple(item.get("scopes") or ())})
            for item in record["keys"]
        ]
        return str(record["user"]), tuple(held)
    except ValueError, TypeError, KeyError, AttributeError:
        return "", ()


def is_due(key: ApiKey, held: StoredKey | None, now: datetime) -> bool:
    """Whether the key is missing, has a changed `expiresAt`, or needs automatic renewal."""
    if held is None or held.declared_end != (key.expires_at or ""):
        return True
    return key.expires_at is None and bool(held.ends) and datetime.fromisoformat(held.ends) - RENEW_BEFORE <= now


def expiry_of(key: ApiKey, now: datetime) -> datetime:
    return datetime.fromisoformat(key.expires_at) if key.expires_at else (now + DEFAULT_LIFETIME).replace(microsecond=0)


def declared_scopes(key: ApiKey) -> tuple[str, ...]:
    return tuple(sorted(key.scopes or ()))


def default_scopes(*, is_admin: bool) -> frozenset[str]:
    """All scopes that a login code can give to a key. Before version 3, every key had all of its user's rights."""
    return _ACCOUNT_SCOPES | _ADMIN_SCOPES if is_admin else _ACCOUNT_SCOPES


def described(key: ApiKey, mark: str) -> str:
    """Append the marker to the description, staying within the length limit."""
    return f"{(key.description or '')[:200]} {mark}".lstrip()


def ids_of(user: PocketIDUser, key_secrets: Iterable[KeySecret]) -> frozenset[str]:
    """Collect managed key IDs from both the status and the Secrets, since either may be lost."""
    stored_ids = (
        id
        for key_secret in key_secrets
        if not key_secret.inherited
        for held in key_secret.held
        for id in (held.id, *held.former)
    )
    # A declared key that appears only in status.apiKeys came from another operator and may be in use.
    declared = {key.name for key in user.spec.api_keys or ()}
    shown = (key.id for key in user.status.api_keys or () if key.id and key.name not in declared)
    return frozenset((*stored_ids, *shown, *(user.status.managed_api_key_ids or ())))


def manifest(user: PocketIDUser, key_secret: KeySecret) -> JsonObject:
    kept = {item.entry: key_secret.data[item.entry] for item in key_secret.held if item.entry in key_secret.data}
    record = {"user": key_secret.user, "keys": [asdict(item) for item in key_secret.held]}
    annotations = {RECORD: json.dumps(record, sort_keys=True, separators=(",", ":"))}
    return secret(user, key_secret.secret, kept, annotations)


def secret(user: PocketIDUser, name: str, data: Mapping[str, str], annotations: Mapping[str, str]) -> JsonObject:
    owner = owner_reference(
        ref_of({"apiVersion": user.api_version, "kind": user.kind, "metadata": user.metadata.to_wire()})
    )
    meta = {
        "name": name,
        "namespace": user.metadata.namespace,
        "labels": {MANAGED_BY: OPERATOR},
        "annotations": dict(annotations),
        "ownerReferences": [owner],
    }
    return {"apiVersion": "v1", "kind": "Secret", "type": "Opaque", "metadata": meta, "data": dict(data)}


def encoded(values: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Encode values as Secret data, omitting empty ones."""
    return {name: base64.b64encode(text.encode()).decode() for name, text in values if text}
