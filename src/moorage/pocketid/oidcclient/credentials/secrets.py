"""Match values to the server's secrets, and make room for a new one.

The server reveals only a short prefix, or none for a secret migrated by an upgrade. Ambiguous secrets are left
alone unless the status records an ID.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Final

from moorage.core.secret import SecretText
from moorage.pocketid.rest.models import SECRET_CAP, ClientSecret, CreatedSecret

MIN_LENGTH: Final = 16
GENERATE_ATTEMPTS: Final = 3


class Trigger(StrEnum):
    """Why a secret is created. The value is a metric label; `declared` does not count as a rotation."""

    INITIAL = "initial"
    MANUAL = "manual"
    SCHEDULED = "scheduled"
    DRIFT = "drift"
    DECLARED = "declared"


class Retired(StrEnum):
    """Why a secret is deleted. The value is a metric label."""

    SUPERSEDED = "superseded"
    CAP = "cap"


@dataclass(frozen=True, slots=True)
class Generate:
    """Have the server generate a secret."""

    trigger: Trigger


@dataclass(frozen=True, slots=True)
class Push:
    value: SecretText


@dataclass(frozen=True, slots=True)
class Discard:
    """Delete a new secret whose value was never stored."""

    id: str


@dataclass(frozen=True, slots=True)
class Delete:
    """Delete secrets in order, stopping at the first failure."""

    ids: tuple[str, ...]
    reason: Retired


@dataclass(frozen=True, slots=True)
class Store:
    """Write the credentials Secret with this value."""

    value: SecretText
    trigger: Trigger


@dataclass(frozen=True, slots=True)
class Blocked:
    """No step is possible. The message explains why and contains no part of a secret."""

    message: str


@dataclass(frozen=True, slots=True)
class NewSecret:
    """A newly created secret whose value is still known."""

    response: CreatedSecret = field(repr=False)
    trigger: Trigger

    @property
    def id(self) -> str:
        return self.response.secret.id

    @property
    def value(self) -> SecretText:
        return self.response.value


ServerSecrets = Sequence[ClientSecret]


def has_prefix_of(value: SecretText, secret: ClientSecret) -> bool:
    """Whether the value begins with the secret's listed prefix, whose length depends on the value and the version."""
    text = value.reveal()
    return 0 < len(secret.prefix) < len(text) and text.startswith(secret.prefix)


def fits_prefix(value: SecretText, secret: ClientSecret) -> bool:
    """Whether the listed prefix allows the value. A secret without a prefix may have any."""
    return not secret.prefix or has_prefix_of(value, secret)


def is_active(secret: ClientSecret, now: datetime) -> bool:
    return secret.is_active and (secret.expires_at is None or secret.expires_at > now)


def could_hold(value: SecretText, secret: ClientSecret, now: datetime) -> bool:
    return is_active(secret, now) and _is_printable_ascii(value) and fits_prefix(value, secret)


def present(value: SecretText, server_secrets: ServerSecrets, now: datetime) -> bool:
    return any(could_hold(value, secret, now) for secret in server_secrets)


def resolve(value: SecretText, server_secrets: ServerSecrets, now: datetime) -> ClientSecret | None:
    """Return the only secret with the longest prefix that fits the value. None if ambiguous."""
    candidates = [secret for secret in server_secrets if could_hold(value, secret, now)]
    longest = max((len(secret.prefix) for secret in candidates), default=0)
    found = [secret for secret in candidates if len(secret.prefix) == longest]
    return found[0] if len(found) == 1 else None


def newest(server_secrets: ServerSecrets, id: str) -> ClientSecret | None:
    found = next((row for row in server_secrets if row.id == id), None)
    return found if found and all(row is found or row.created_at < found.created_at for row in server_secrets) else None


def _is_printable_ascii(value: SecretText) -> bool:
    text = value.reveal()
    return bool(text) and text.isascii() and text.isprintable()


def collides(created: ClientSecret, server_secrets: ServerSecrets, now: datetime) -> bool:
    """Whether another active secret has the same prefix."""
    others = (secret for secret in server_secrets if secret.id != created.id and is_active(secret, now))
    return bool(created.prefix) and any(secret.prefix == created.prefix for secret in others)


def collision_plan(created: NewSecret, server_secrets: ServerSecrets, now: datetime) -> Discard | None:
    return Discard(created.id) if collides(created.response.secret, server_secrets, now) else None


def cap_plan(
    server_secrets: ServerSecrets,
    stored: SecretText | None,
    now: datetime,
    *,
    declared: SecretText | None = None,
    in_use_id: str = "",
) -> Delete | Blocked | None:
    """Free one slot under the server's cap, oldest first. Expired secrets count toward the cap.

    Args:
        stored: a value that must stay valid.
        declared: a value about to be pushed. Its copies may then be deleted, and protected secrets as a last resort.
        in_use_id: the ID of a secret in use, which is protected like `stored`.
    """
    excess = len(server_secrets) - SECRET_CAP + 1
    if excess <= 0:
        return None
    rows = oldest_first(server_secrets)
    needed = [row.id for row in rows if row.id == in_use_id or (stored and could_hold(stored, row, now))]
    spare = [row.id for row in rows if row.id not in needed and declared and could_hold(declared, row, now)]
    free = [row.id for row in rows if row.id not in needed and row.id not in spare]
    if declared is not None:
        first = [id for id in _redundant(rows, in_use_id, now) if id not in needed]
        free = [*first, *(id for id in (*free, *spare, *needed) if id not in first)]
    if len(free) < excess:
        return Blocked(
            f"the client holds {len(server_secrets)} secrets, as many as Pocket-ID allows,"
            " and each could be the stored one; delete those that are not needed in Pocket-ID"
        )
    return Delete(tuple(free[:excess]), Retired.CAP)


def _redundant(rows: ServerSecrets, in_use_id: str, now: datetime) -> list[str]:
    """Return inactive secrets, then the middle copies of a repeatedly pushed value, newest first.

    The first copy dates its predecessor's overlap and the last is in use. Secrets after `in_use_id` are unrecorded and
    are not treated as copies. `rows` must be oldest first.
    """
    living = [row for row in rows if is_active(row, now)]
    last = next((index for index, row in enumerate(living) if row.id == in_use_id), 0)
    recorded = living[: last + 1]
    threes = zip(recorded, recorded[1:], recorded[2:], strict=False)
    alike = [row.id for before, row, after in threes if before.prefix == row.prefix == after.prefix != ""]
    return [*(row.id for row in rows if row not in living), *reversed(alike)]


def oldest_first(server_secrets: ServerSecrets) -> list[ClientSecret]:
    return sorted(server_secrets, key=lambda secret: secret.created_at)


def declared_secret_error(value: SecretText | None, source: str, secret_name: str, own_secret: str) -> str | None:
    """Explain why a declared value is unusable, without quoting it. A missing value is an error even if `optional`."""
    if secret_name == own_secret:
        return f"clientSecretRef names {source}, the credentials Secret of this client; refer to another Secret"
    if value is None:
        return f"clientSecretRef names {source}, which does not exist; create the Secret and the key"
    text = value.reveal()
    if len(text) < MIN_LENGTH:
        return f"the value of {source} has fewer than {MIN_LENGTH} characters; use a longer one"
    if not _is_printable_ascii(value):
        return f"the value of {source} contains characters other than printable ASCII, such as a newline; remove them"
    return None


def source_version(name: str, key: str, resource_version: str) -> str:
    return f"{name}/{key}@{resource_version}"
