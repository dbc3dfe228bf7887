"""Validate and rotate key repositories, as `keystone-manage fernet_rotate` does (ADR 0010).

Key 0 is staged, so every node has it one rotation before it is used. The highest key is the primary, which encrypts;
the others only decrypt. A rotation promotes the staged key, adds a new one and drops the oldest. The previous primary
is always kept.
"""

import base64
import binascii
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Final

from moorage.core import cron
from moorage.core.meta import JsonObject, annotations_of
from moorage.core.secret_data import secret_bytes
from moorage.keystone.types.service import KeystoneSpec

ROTATED_AT: Final = "moorage.internal/rotated-at"
WRITTEN_AT: Final = "moorage.internal/keys-written-at"
"""When the keys last changed. Unlike ROTATED_AT, users do not backdate it to trigger a rotation."""
PROPAGATION: Final = timedelta(minutes=5)
"""How long pods may take to see a changed Secret: twice a kubelet's default sync period (with jitter) and cache TTL."""
_DEFAULT_TOKEN_LIFETIME: Final = 3600
ROTATES: Final = "moorage.internal/rotates"
_LATEST: Final = datetime.max.replace(tzinfo=UTC) - PROPAGATION
_FORM: Final = re.compile(r"[A-Za-z0-9_-]{43}=")
MIN_KEYS: Final = 2
"""A repository needs a staged key and a primary."""

Keys = Mapping[str, str]
"""Keys by decimal index. Each is 32 bytes in URL-safe base64."""


def initial(staged: str, primary: str) -> dict[str, str]:
    return {"0": staged, "1": primary}


def rotate(keys: Keys, fresh: str, max_keys: int) -> dict[str, str]:
    """Rotate once, keeping at most `max_keys` keys. A limit below 3 counts as 3."""
    indexes = sorted(int(index) for index in keys)
    rotated = {index: keys[str(index)] for index in indexes if index}
    rotated[indexes[-1] + 1] = keys["0"]
    while len(rotated) + 1 > max(max_keys, 3):
        del rotated[min(rotated)]
    rotated[0] = fresh
    return {str(index): rotated[index] for index in sorted(rotated)}


def problem(keys: Keys, max_keys: int | None = None) -> str:
    """Explain why the keys are invalid without revealing them, or return ""."""
    if max_keys is not None and not MIN_KEYS + 1 <= len(keys) <= max(max_keys, 3) + 1:
        return f"{len(keys)} keys, expected 3 to {max(max_keys, 3) + 1}"
    if len(keys) < MIN_KEYS:
        return f"{len(keys)} keys, expected at least {MIN_KEYS}"
    if any(not (index.isascii() and index.isdecimal() and str(int(index)) == index) for index in keys):
        return "a key index is not a plain number"
    if "0" not in keys:
        return 'the staged key "0" is missing'
    for index in sorted(keys, key=int):
        if not _is_key(keys[index]):
            return f'key "{index}" is not URL-safe base64 of 32 bytes'
    return "" if len(set(keys.values())) == len(keys) else "two keys are equal"


def _is_key(text: str) -> bool:
    if not _FORM.fullmatch(text):
        return False
    try:
        return len(base64.b64decode(text, altchars=b"-_", validate=True)) == 32
    except binascii.Error, ValueError:
        return False


def keys_of(secret: JsonObject) -> dict[str, str]:
    """Decode a Secret's keys. Invalid UTF-8 becomes replacement characters, which fail validation."""
    return {index: secret_bytes(secret, index).decode(errors="replace") for index in secret.get("data") or {}}


def primary(keys: Keys) -> int:
    return max(int(index) for index in keys)


def next_rotation(schedule: str, since: datetime) -> datetime:
    """Return the first scheduled time after `since`. Several missed times cause only one rotation."""
    return cron.read(schedule).next(since)


def rotated_at(secret: JsonObject) -> datetime:
    """Return the last rotation time, or the creation time if the annotation is missing or invalid."""
    meta = secret["metadata"]
    return (
        cron.moment((meta.get("annotations") or {}).get(ROTATED_AT))
        or cron.moment(meta.get("creationTimestamp"))
        or cron.EPOCH
    )


def written_at(secret: JsonObject) -> datetime:
    """Return when the operator last changed the keys, or the epoch if that is not recorded."""
    annotations = annotations_of(secret)
    return cron.moment(annotations.get(WRITTEN_AT)) or cron.moment(annotations.get(ROTATED_AT)) or cron.EPOCH


def token_lifetime(spec: KeystoneSpec) -> timedelta:
    seconds = (spec.extra_config or {}).get("token", {}).get("expiration", "")
    return timedelta(seconds=int(seconds) if re.fullmatch(r"[0-9]{1,9}", seconds) else _DEFAULT_TOKEN_LIFETIME)


def safe_interval(spec: KeystoneSpec) -> timedelta:
    """Return the shortest time between Fernet rotations at which no key is dropped before its tokens expire."""
    return token_lifetime(spec) / (max(spec.fernet.max_active_keys, 3) - MIN_KEYS)


def tokens_expired_at(secret: JsonObject, spec: KeystoneSpec) -> datetime:
    """Return the time from which a Fernet rotation drops no key that a valid token needs."""
    if len(keys_of(secret)) < max(spec.fernet.max_active_keys, 3):
        return cron.EPOCH
    interval = safe_interval(spec)
    return min(written_at(secret), _LATEST - interval) + interval


def propagated_at(secret: JsonObject, deployment: JsonObject | None) -> datetime:
    """Return the time from which every pod has the current keys."""
    written = written_at(secret)
    if deployment is not None and created_at(secret) > created_at(deployment):  # replaced under running pods
        written = max(written, created_at(secret))
    return min(written, _LATEST) + PROPAGATION


def created_at(obj: JsonObject) -> datetime:
    return cron.moment(obj["metadata"].get("creationTimestamp")) or cron.EPOCH


def version_of(secret: JsonObject) -> str:
    """Identify a Secret's version without revealing anything about its content."""
    return f"{secret['metadata'].get('uid', '')}.{secret['metadata'].get('resourceVersion', '')}"


@dataclass(frozen=True, slots=True)
class Commit:
    """Replace the repository with the staged keys, then remove the staging Secret."""

    keys: Keys = field(repr=False)


@dataclass(frozen=True, slots=True)
class Discard:
    """Remove an outdated or invalid staging Secret."""

    why: str


def staged_step(repository: JsonObject, staging: JsonObject, max_keys: int) -> Commit | Discard:
    """Commit the staged keys only if they keep the current primary and promote the current key 0."""
    origin = annotations_of(staging).get(ROTATES)
    if origin != version_of(repository):
        return Discard("it belongs to another version of the repository")
    staged = keys_of(staging)
    present = keys_of(repository)
    if why := problem(staged, max_keys):
        return Discard(why)
    if present[str(primary(present))] not in staged.values():
        return Discard("it drops the primary key")
    if staged[str(primary(staged))] != present["0"]:
        return Discard("its primary is not the previously staged key")
    return Commit(staged)


def due(repository: JsonObject, schedule: str, suspend: bool, now: datetime) -> bool:
    return not suspend and next_rotation(schedule, rotated_at(repository)) <= now
