"""Retire a client's old secrets once their overlap with the next one has passed."""

from datetime import datetime, timedelta
from itertools import pairwise
from typing import Final

from moorage.pocketid.rest.models import ClientSecret

from .secrets import Delete, Retired, ServerSecrets, oldest_first

_ZERO: Final = timedelta(0)


def retirement_plan(
    current: ClientSecret, server_secrets: ServerSecrets, overlap: timedelta, now: datetime
) -> Delete | None:
    """Delete superseded secrets whose overlap has passed by the server's clock.

    Without an overlap, and for secrets newer than the current one, the clock is ignored.
    """
    times = retirements(current, server_secrets, overlap)
    at_once = overlap <= _ZERO
    ids = tuple(
        secret.id
        for secret in oldest_first(server_secrets)
        if secret.id != current.id and (at_once or secret.created_at > current.created_at or now >= times[secret.id])
    )
    return Delete(ids, Retired.SUPERSEDED) if ids else None


def retirements(current: ClientSecret, server_secrets: ServerSecrets, overlap: timedelta) -> dict[str, datetime]:
    """Return the earliest deletion time of each secret except the current one.

    An overlap starts when the next secret was created. Counting from the current one would restart it at every rotation
    and accumulate secrets. Secrets newer than the current one were never stored and get no overlap.
    """
    rows = oldest_first(server_secrets)
    at = next((index for index, secret in enumerate(rows) if secret.id == current.id), len(rows))
    span = max(overlap, _ZERO)
    before = {secret.id: successor.created_at + span for secret, successor in pairwise(rows[: at + 1])}
    return before | {secret.id: secret.created_at for secret in rows[at + 1 :]}
