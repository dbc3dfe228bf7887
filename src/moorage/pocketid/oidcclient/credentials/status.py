"""Build the status fields of a client's secrets. They reveal no part of any value (ADR 0020)."""

from typing import Final

from moorage.core.secret import SecretText
from moorage.core.timestamps import format_timestamp
from moorage.pocketid.oidcclient.state import ClientState
from moorage.pocketid.rest.models import ClientSecret
from moorage.pocketid.types.client_status import ClientSecretMark, SecretStatus

from .fingerprint import SecretFingerprint
from .retirement import retirements
from .secrets import NewSecret, is_active, oldest_first
from .state import Mode, Secrets

GENERATED_LENGTH: Final = 32


def status_mark(state: ClientState) -> ClientSecretMark | None:
    """Return the new `status.clientSecret`. A declared secret counts once pushed, a generated one once stored."""
    secrets = state.secrets
    before = state.client.status.client_secret
    if secrets is None:
        return before
    match secrets:
        case Secrets(mode=Mode.NONE):
            return None
        case Secrets(mode=Mode.DECLARED, new_secret=NewSecret() as created):
            first = secrets.first_pushed
            version = state.declared.version if state.declared else None
            return ClientSecretMark(id=created.id, source=version, first=first.id if first is not None else None)
        case Secrets(mode=Mode.MANAGED, stored=SecretText() as value, current=ClientSecret() as current) if (
            value == secrets.valid_value
        ):
            source = before.source if before is not None and before.id == current.id else None
            return ClientSecretMark(id=current.id, source=source, digest=_digest(current.id, value))
        case Secrets(mode=Mode.INITIAL_ONLY, overwritten_by_move=True, new_secret=NewSecret()):
            return None  # older secrets may be a user's and must not be retired
        case Secrets(mode=Mode.INITIAL_ONLY, stored=SecretText() as value, new_secret=NewSecret() as created) if (
            created.value == value
        ):
            return ClientSecretMark(id=created.id, digest=_digest(created.id, value))
    return before


def _digest(id: str, value: SecretText) -> str | None:
    """Digest only values as long as generated ones. Shorter ones could be guessed from the digest."""
    return SecretFingerprint.of(id, value).digest if len(value.reveal()) >= GENERATED_LENGTH else None


def summary(secrets: Secrets) -> tuple[SecretStatus, ...]:
    current = secrets.current
    times = retirements(current, secrets.server_secrets, secrets.overlap) if current is not None else {}
    return tuple(
        SecretStatus(
            created=format_timestamp(item.created_at),
            retires=format_timestamp(times[item.id]) if item.id in times else None,
            active=is_active(item, secrets.server_now),
            current=current is not None and item.id == current.id,
        )
        for item in oldest_first(secrets.server_secrets)
    )
