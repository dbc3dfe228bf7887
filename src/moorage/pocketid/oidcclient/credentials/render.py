"""Render the credentials Secret, and read the stored value and its history.

Data and annotations are replaced entirely, while labels set by others are kept. A Secret that the client does not own
is never read, written or deleted.
"""

import base64
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from moorage.core import json as wire
from moorage.core.cron import EPOCH, moment
from moorage.core.meta import JsonObject, Key, Ref, annotations_of, controlled_by, owner_reference, owners_of
from moorage.core.secret import SecretText
from moorage.core.secret_data import decode_value
from moorage.core.timestamps import format_timestamp
from moorage.pocketid.types.client_access import ApiAccess
from moorage.pocketid.types.client_status import Credentials
from moorage.pocketid.types.oidcclient import KIND, PocketIDOIDCClient
from moorage.pocketid.types.references import GROUP, MANAGED_BY, OPERATOR

from .fingerprint import SecretFingerprint
from .secrets import Trigger

ROTATED_AT: Final = f"{GROUP}/last-rotated-at"
SCHEDULED_AT: Final = f"{GROUP}/last-scheduled-rotation-at"
VALUE_KEY: Final = f"{GROUP}/client-secret-key"
"""Names the data key with the client secret, so that the value survives a key rename."""
LABELS: Final = f"{GROUP}/additional-labels"
"""Lists the declared labels, so that they can be removed later."""
MARK: Final = f"{GROUP}/client-secret-mark"
"""Holds the `SecretFingerprint` of the stored value."""
ROTATED_FOR: Final = "moorage.internal/rotated-for"
"""The last fulfilled value of the client's `ROTATE` annotation."""
_RESERVED_ANNOTATIONS: Final = frozenset({ROTATED_AT, SCHEDULED_AT, VALUE_KEY, LABELS, MARK, ROTATED_FOR})
_LONGEST_KEY: Final = 253
_ENDPOINTS: Final = {
    "issuer_url": "",
    "discovery_url": "/.well-known/openid-configuration",
    "authorization_url": "/authorize",
    "token_url": "/api/oidc/token",
    "userinfo_url": "/api/oidc/userinfo",
    "jwks_url": "/.well-known/jwks.json",
    "end_session_url": "/api/oidc/end-session",
}


@dataclass(frozen=True, slots=True)
class History:
    """The raw rotation annotations, which may be malformed."""

    rotated_at: str | None = None
    scheduled_at: str | None = None
    fingerprint: SecretFingerprint = field(default_factory=SecretFingerprint)
    rotated_for: str | None = None

    def after(self, trigger: Trigger, now: datetime, request: str | None = None) -> History:
        """Record a rotation, which fulfils `request` whatever its trigger. Pushing a declared value is not one."""
        if trigger is Trigger.DECLARED:
            return self

        scheduled_at = format_timestamp(now) if trigger is Trigger.SCHEDULED else self.scheduled_at
        return History(format_timestamp(now), scheduled_at, rotated_for=request or self.rotated_for)


@dataclass(frozen=True, slots=True)
class Stored:
    value: SecretText | None = None
    history: History = History()


@dataclass(frozen=True, slots=True)
class RenderInputs:
    client_id: str
    issuer: str
    value: SecretText | None
    history: History = History()
    audiences: Mapping[Key, str] = field(default_factory=dict)
    fingerprint: SecretFingerprint = field(default_factory=SecretFingerprint)
    can_revoke: bool = False


@dataclass(frozen=True, slots=True)
class Refused:
    reason: str
    message: str


def stored(client: PocketIDOIDCClient, live: JsonObject | None, former: JsonObject | None = None) -> Stored:
    """Read the stored value, preferring the newer one if a rename left two Secrets."""
    ours = [item for item in (live, former) if item is not None and owned(item, client)]
    holding = [(item, value) for item in ours if (value := _value(item, client))]
    if holding:
        newest, value = max(holding, key=lambda pair: moment(_history(pair[0]).rotated_at) or EPOCH)
        return Stored(value, _history(newest))
    return Stored(None, next((found for item in ours if (found := _history(item)) != History()), History()))


def owned(secret: JsonObject, client: PocketIDOIDCClient) -> bool:
    """Whether the client owns the Secret. The label alone is no proof."""
    return controlled_by(secret, client.metadata.uid) or _has_lost_owner(secret, client)


def _has_lost_owner(secret: JsonObject, client: PocketIDOIDCClient) -> bool:
    """Recognize the last written Secret after a restore or edit removed its owner reference."""
    recorded = client.status.credentials
    id = client.status.client_id
    if owners_of(secret) or not _is_labelled(secret) or id is None:
        return False

    name = recorded.secret_name if recorded else client.secret_name  # a restore may have lost the status too
    return name == secret["metadata"]["name"] and stored_client_id(client, secret) == id


def stored_client_id(client: PocketIDOIDCClient, secret: JsonObject | None) -> str:
    data = (secret or {}).get("data") or {}
    id = _decoded(data.get(client.spec.credentials.key_names.client_id))
    return id.reveal() if id else ""


def _is_labelled(secret: JsonObject) -> bool:
    return bool((secret["metadata"].get("labels") or {}).get(MANAGED_BY) == OPERATOR)


def removable(secret: JsonObject, client: PocketIDOIDCClient) -> bool:
    return _is_labelled(secret) and owned(secret, client)


def _value(secret: JsonObject, client: PocketIDOIDCClient) -> SecretText | None:
    data = secret.get("data") or {}
    return _decoded(data.get(_value_key(secret, client)))


def _value_key(secret: JsonObject, client: PocketIDOIDCClient) -> str:
    """The key under which the Secret holds the client secret.

    The recorded name is preferred, because the spec may have reassigned it.
    """
    if name := annotations_of(secret).get(VALUE_KEY):
        return name
    recorded = client.status.credentials
    if recorded and recorded.client_secret_key and recorded.secret_name == secret["metadata"]["name"]:
        return recorded.client_secret_key
    return client.spec.credentials.key_names.client_secret


def _history(secret: JsonObject) -> History:
    found = annotations_of(secret)
    fingerprint = SecretFingerprint.parse(found.get(MARK, ""))
    return History(found.get(ROTATED_AT), found.get(SCHEDULED_AT), fingerprint, found.get(ROTATED_FOR))


def _decoded(text: str | None) -> SecretText | None:
    """Decode a value. Invalid bytes become replacement characters, which match no client secret."""
    if not text:
        return None
    raw = decode_value(text)
    return SecretText("\ufffd" if raw is None else raw.decode(errors="replace"))


def render(client: PocketIDOIDCClient, inputs: RenderInputs, live: JsonObject | None) -> JsonObject | Refused:
    if live is not None and not owned(live, client):
        return Refused("ForeignSecret", foreign(client))
    data = _contents(client, inputs, live)
    if isinstance(data, Refused):
        return data
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": _metadata(client, inputs, live),
        "type": "Opaque",
        "data": {key: base64.b64encode(data[key].encode()).decode() for key in sorted(data)},
    }


def differs(live: JsonObject | None, desired: JsonObject) -> bool:
    if live is None:
        return True
    mine = desired["metadata"]
    theirs = live["metadata"]
    parts = ("labels", "annotations", "ownerReferences")
    return (live.get("data") or {}) != desired["data"] or any(
        (theirs.get(part) or {}) != (mine[part] or {}) for part in parts
    )


def recorded(client: PocketIDOIDCClient, inputs: RenderInputs) -> Credentials:
    desired = client.spec.credentials
    return Credentials(
        secret_name=client.secret_name,
        client_secret_key=desired.key_names.client_secret if inputs.value else None,
        labels=tuple(sorted(desired.additional_labels or {})),
    )


def foreign(client: PocketIDOIDCClient) -> str:
    return (
        f"Secret {client.secret_name} exists and does not belong to this client; it is left alone."
        " Set spec.secret.name to another name; if nobody needs that Secret, save a copy and delete it"
    )


def _metadata(client: PocketIDOIDCClient, inputs: RenderInputs, live: JsonObject | None) -> JsonObject:
    meta = client.metadata
    before = live["metadata"] if live else {}
    owner = owner_reference(Ref(KIND.resource.api_version, KIND.kind, Key(meta.namespace, meta.name), meta.uid))
    others = [item for item in before.get("ownerReferences") or () if item.get("uid") != meta.uid]
    kept = {name: before[name] for name in ("uid", "resourceVersion", "finalizers") if before.get(name)}
    return {
        "name": client.secret_name,
        "namespace": meta.namespace,
        **kept,
        "labels": _labels(client, before),
        "annotations": _desired_annotations(client, inputs),
        "ownerReferences": [*others, owner],
    }


def _labels(client: PocketIDOIDCClient, before: JsonObject) -> dict[str, str]:
    status = client.status.credentials
    declared = set(((before.get("annotations") or {}).get(LABELS) or "").split(","))
    declared |= set(status.labels if status and status.secret_name == client.secret_name else ())
    kept = {name: value for name, value in (before.get("labels") or {}).items() if name not in declared}
    return {**kept, **(client.spec.credentials.additional_labels or {}), MANAGED_BY: OPERATOR}


def _desired_annotations(client: PocketIDOIDCClient, inputs: RenderInputs) -> dict[str, str]:
    desired = client.spec.credentials
    own = {
        ROTATED_AT: inputs.history.rotated_at,
        SCHEDULED_AT: inputs.history.scheduled_at,
        ROTATED_FOR: inputs.history.rotated_for,
        VALUE_KEY: desired.key_names.client_secret if inputs.value else None,
        LABELS: ",".join(sorted(desired.additional_labels or {})),
        MARK: str(inputs.fingerprint),
    }
    declared = {
        name: text for name, text in (desired.additional_annotations or {}).items() if name not in _RESERVED_ANNOTATIONS
    }
    return {**declared, **{name: text for name, text in own.items() if text}}


def _contents(client: PocketIDOIDCClient, inputs: RenderInputs, live: JsonObject | None) -> dict[str, str] | Refused:
    """Build the data, refusing duplicate or overlong keys."""
    found: dict[str, str] = {}
    for key, value in (*_base_entries(client, inputs), *_apis(client, inputs, live)):
        if key in found or len(key) > _LONGEST_KEY:
            reason = "would hold two values" if key in found else f"has more than {_LONGEST_KEY} characters"
            text = (
                f"key {key} of the credentials Secret {reason}; change spec.secret.keys or the names in spec.apiAccess"
            )
            return Refused("SecretReconcileError", text)
        found[key] = value
    return found


def _base_entries(client: PocketIDOIDCClient, inputs: RenderInputs) -> Iterator[tuple[str, str]]:
    spec = client.spec
    keys = client.spec.credentials.key_names
    yield keys.client_id, inputs.client_id
    if inputs.value:
        yield keys.client_secret, inputs.value.reveal()
    if spec.callback_urls is not None:
        yield keys.callback_urls, wire.dumps(spec.callback_urls).decode()
    if spec.logout_callback_urls is not None:
        yield keys.logout_callback_urls, wire.dumps(spec.logout_callback_urls).decode()
    for name, path in _ENDPOINTS.items():
        yield getattr(keys, name), inputs.issuer.rstrip("/") + path
    if inputs.can_revoke:
        yield keys.revocation_url, f"{inputs.issuer.rstrip('/')}/api/oidc/revoke"


def _apis(client: PocketIDOIDCClient, inputs: RenderInputs, live: JsonObject | None) -> Iterator[tuple[str, str]]:
    """Yield audience and scopes for each API. Unsuffixed keys exist only if there is a single audience."""
    keys = client.spec.credentials.key_names
    granted = [entry for entry in client.spec.api_access or () if entry.delegates or entry.uses_client_credentials]
    scopes = _scopes(granted, client.metadata.namespace)
    audiences = {key: _audience(key, client, inputs, live) for key in scopes}
    for key, desired in scopes.items():
        yield from _pair(f"{keys.resource}_{key.name}", audiences[key], f"{keys.scopes}_{key.name}", desired)
    if len(set(audiences.values())) == 1:
        every = dict.fromkeys(scope for desired in scopes.values() for scope in desired)
        yield from _pair(keys.resource, next(iter(audiences.values())), keys.scopes, tuple(every))


def _pair(resource: str, audience: str | None, scopes: str, desired: tuple[str, ...]) -> Iterator[tuple[str, str]]:
    if audience is not None:
        yield resource, audience
        if desired:
            yield scopes, " ".join(desired)


def _scopes(granted: list[ApiAccess], namespace: str) -> dict[Key, tuple[str, ...]]:
    found: dict[Key, dict[str, None]] = {}
    for entry in granted:
        key = Key(entry.api_ref.namespace or namespace, entry.api_ref.name)
        found.setdefault(key, {}).update(dict.fromkeys(entry.client_permissions or ()))
    return {key: tuple(permissions) for key, permissions in found.items()}


def _audience(key: Key, client: PocketIDOIDCClient, inputs: RenderInputs, live: JsonObject | None) -> str | None:
    """Keep the stored audience while the API cannot be resolved."""
    if (known := inputs.audiences.get(key)) is not None:
        return known
    name = f"{client.spec.credentials.key_names.resource}_{key.name}"
    kept = _decoded(((live or {}).get("data") or {}).get(name))
    return kept.reveal() if kept else None
