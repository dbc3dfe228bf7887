"""Decide how long a grant stays paused after its grantor lost access, before it is disabled permanently."""

import re
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from moorage.delegation.identity.models import Access

from .models import DisabledReason, Grant, Loss
from .rules import LAPSED, Refusal

MISSING_GRACE: Final = 86400
"""Seconds. A misconfigured directory or an older Keystone database hides users and projects that still exist."""
_LOCAL_USER_ID: Final = re.compile(r"[0-9a-f]{32}")


class GrantVerdict(NamedTuple):
    """The state of a grant after a check. The default is a grant that is neither paused nor disabled."""

    loss: Loss | None = None
    grace_end: datetime | None = None
    disable_as: DisabledReason | None = None


def judge(grant: Grant, result: Access | Refusal, now: datetime, grace_period: int, *, sweeping: bool) -> GrantVerdict:
    """Decide from a check's result whether a grant is usable, is paused or must be disabled.

    `sweeping` marks a check that no request or notification caused. Such a check pauses a grant only if something is
    missing.
    """
    if isinstance(result, Access):
        return GrantVerdict()

    if sweeping and not _concerns_sweep(grant, result):
        return GrantVerdict()
    if result.pause_as is None:
        return GrantVerdict(disable_as=result.disable_as)  # this refusal has no grace period

    loss = Loss(
        reason=result.pause_as,
        missing=result.missing,
        disables=bool(result.disable_as),
        since=now,
        lapsed=result == LAPSED,
    )
    loss = _continued(grant.loss, loss)
    if not sweeping:
        loss = loss.model_copy(update={"confirmed_at": loss.confirmed_at or now})

    if not loss.disables:
        return GrantVerdict(loss)  # paused for as long as the loss lasts

    end = _grace_end(grant, loss, grace_period)
    if now < end:
        return GrantVerdict(loss, end)
    return GrantVerdict(disable_as=result.disable_as)


def _concerns_sweep(grant: Grant, refusal: Refusal) -> bool:
    if refusal.pause_as is None:
        return False  # a sweep never disables a grant without a grace period
    if grant.loss:
        return True  # a running grace period may have ended
    return bool(refusal.missing)


def _continued(stored: Loss | None, observed: Loss) -> Loss:
    if stored is None:
        return observed
    if stored.cause != observed.cause:
        return observed  # another cause starts a grace period of its own
    return stored.model_copy(update={"lapsed": observed.lapsed})


def _grace_end(grant: Grant, loss: Loss, grace_period: int) -> datetime:
    """The time from which a check that still finds the loss disables the grant."""
    latest = loss.since + timedelta(seconds=max(grace_period, MISSING_GRACE))
    missing_in_directory = loss.missing == "user" and not _LOCAL_USER_ID.fullmatch(grant.grantor_user_id)
    if loss.confirmed_at is None or missing_in_directory:
        return latest

    return min(latest, loss.confirmed_at + timedelta(seconds=grace_period))
