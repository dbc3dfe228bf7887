"""What is done next about a client's secrets, read from top to bottom.

Enters: a snapshot of the secrets. Leaves: the next plan, or None when nothing is left. Pure. The caller performs a plan, puts the answer into
the snapshot (`minted`, `without`, `written`) and asks again, so that one pass is

    make room -> mint or push -> discard a collision -> store -> retire

and a crash between any two is healed by the next pass: the stored value is found again among what the server holds, and what was made
beside it is retired. Nothing is deleted before its replacement stands in the credentials Secret.
Source: seed 004, Client Secret to Client Secret Overlap; spec/pocketid.md 1.6.1, 3.11.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Final, TypeAlias

from moorage.core.secret import SecretText
from moorage.core.timestamps import format_timestamp
from moorage.pocketid.types.client_status import SecretStatus
from moorage.runtime.rules import first_result

from .rotation import ZERO, Rotate
from .secrets import (
    MINT_ATTEMPTS,
    Delete,
    Discard,
    Impossible,
    Mint,
    Push,
    Retired,
    Store,
    Trigger,
    alive,
    cap_plan,
    could_hold,
    mint_plan,
    oldest_first,
    present,
    retirement_plan,
    retirements,
)
from .state import Mode, Secrets

Step: TypeAlias = Mint | Push | Discard | Delete | Store | Impossible


Decision: TypeAlias = Step | None
Rule: TypeAlias = Callable[[Secrets], Decision]


def step(secrets: Secrets) -> Decision:
    """The next plan; None when nothing is left to do."""
    return first_result(RULES[secrets.mode], secrets)


# --- rules


def discard_collision(secrets: Secrets) -> Decision:
    """Never two secrets that cannot be told apart; once stored, it is the others that give way."""
    created = secrets.fresh
    if created is None or created.value == secrets.stored:
        return None
    return mint_plan(created, secrets.held, secrets.server_now)


def store_new_value(secrets: Secrets) -> Decision:
    """Before anything is retired."""
    created = secrets.fresh
    return Store(created.value, created.trigger) if created and created.value != secrets.stored else None


def generate_secret(secrets: Secrets) -> Decision:
    """When there is a reason, and nothing was made in this pass."""
    if secrets.fresh is not None or (reason := trigger(secrets)) is None:
        return None
    if secrets.discarded >= MINT_ATTEMPTS:
        return Impossible(
            "Pocket-ID generated three secrets in a row with the same prefix as an existing one; retrying later"
        )
    return _free_slot(secrets) or Mint(reason)


def push_declared_value(secrets: Secrets) -> Decision:
    """On a new revision, and when no secret of the server is known to hold it; what the server says it stored must be what was sent.

    A value that is pushed once more may stand in two secrets then: the new one is known to work, so all others end as if they had been replaced.
    """
    if secrets.declared is None:
        return None
    if (created := secrets.fresh) is not None:
        return (
            None
            if created.value == secrets.declared
            else Impossible("Pocket-ID stored a different value than clientSecretRef declares")
        )
    if secrets.current is not None and not secrets.changed:
        return None
    return _free_slot(secrets) or Push(secrets.declared)


def store_declared_value(secrets: Secrets) -> Decision:
    """Unless the Secret is switched off or is not to hold it."""
    desired = secrets.declared
    return (
        Store(desired, Trigger.DECLARED)
        if secrets.stores and desired is not None and desired != secrets.stored
        else None
    )


def retire_superseded(secrets: Secrets) -> Decision:
    """Only beside a current one that is known, and only when the Secret holds it."""
    if (current := secrets.current) is None:
        return None
    return retirement_plan(current, secrets.held, secrets.overlap, secrets.server_now)


def retire_duplicates(secrets: Secrets) -> Decision:
    """A value that was pushed again replaced nothing. Its first secret stays while there is an older one, whose overlap began with it."""
    begin, created = secrets.beginning, secrets.fresh
    if begin is None or created is None:
        return None
    marks = any(row.created_at < begin.created_at for row in secrets.held)
    same = {secrets.marked, begin.id} - {begin.id if marks else "", created.id}
    ids = tuple(row.id for row in oldest_first(secrets.held) if row.id in same)
    return Delete(ids, Retired.SUPERSEDED) if ids else None


def retire_if_initial(secrets: Secrets) -> Decision:
    """A secret that is not stored is managed elsewhere; until the first one is stored, all are ours."""
    return retire_superseded(secrets) if secrets.pending else None


def retire_if_declared(secrets: Secrets) -> Decision:
    """A declared value that cannot be used takes the place of none."""
    return retire_superseded(secrets) if secrets.declared is not None else None


def finish_earlier_overlaps(secrets: Secrets) -> Decision:
    """An overlap that began ends, whoever manages the secret by now: what is older than the one that we made or pushed last.

    What is younger is of others, and what could be the stored value stays.
    """
    last, stored, now = secrets.living(secrets.marked), None if secrets.known else secrets.stored, secrets.server_now
    if last is None:
        return None
    before = [
        row
        for row in secrets.held
        if row.created_at < last.created_at and not (stored and could_hold(stored, row, now))
    ]
    return retirement_plan(last, [*before, last], secrets.overlap, now)


RULES: Final[Mapping[Mode, tuple[Rule, ...]]] = {
    Mode.OWN: (
        discard_collision,
        store_new_value,
        retire_superseded,
        generate_secret,
    ),
    Mode.KEPT: (
        discard_collision,
        store_new_value,
        generate_secret,
        retire_if_initial,
        finish_earlier_overlaps,
    ),
    Mode.DECLARED: (
        push_declared_value,
        store_declared_value,
        retire_if_declared,
        retire_duplicates,
        finish_earlier_overlaps,
    ),
    Mode.OFF: (finish_earlier_overlaps,),
    Mode.NONE: (),
}


# --- reasons to make one, the first that holds


def trigger(secrets: Secrets) -> Trigger | None:
    """Why a secret is made now. Scheduled ones alone pass gates."""
    return next((reason for reason, holds in TRIGGERS[secrets.mode] if holds(secrets)), None)


def _nothing_stored(secrets: Secrets) -> bool:
    return not secrets.stored


def _created_by_us(secrets: Secrets) -> bool:
    return (secrets.pending or secrets.overwritten) and not secrets.stored


def _requested(secrets: Secrets) -> bool:
    return secrets.asked


def _rotation_due(secrets: Secrets) -> bool:
    return isinstance(secrets.rotation, Rotate)


def _lost(secrets: Secrets) -> bool:
    stored = secrets.stored
    return stored is not None and (secrets.altered or not _exists(secrets, stored))


def _exists(secrets: Secrets, value: SecretText) -> bool:
    """Whether the server has it: the secret that it is known to be, else any that it could be."""
    return secrets.current is not None if secrets.known else present(value, secrets.held, secrets.server_now)


TRIGGERS: Final[Mapping[Mode, tuple[tuple[Trigger, Callable[[Secrets], bool]], ...]]] = {
    Mode.OWN: (
        (Trigger.INITIAL, _nothing_stored),
        (Trigger.MANUAL, _requested),
        (Trigger.SCHEDULED, _rotation_due),
        (Trigger.DRIFT, _lost),
    ),
    Mode.KEPT: ((Trigger.INITIAL, _created_by_us),),
    Mode.DECLARED: (),
    Mode.OFF: (),
    Mode.NONE: (),
}


# --- what people see


def ignored_request(mode: Mode) -> str | None:
    """Why a request to regenerate is taken away without effect; None when it has one."""
    return mode.value or None


def summary(secrets: Secrets) -> tuple[SecretStatus, ...]:
    """`status.secrets`: the secrets on the server, oldest first, without a character of them."""
    current = secrets.current
    times = retirements(current, secrets.held, secrets.overlap) if current is not None else {}
    return tuple(
        SecretStatus(
            created=format_timestamp(item.created_at),
            retires=format_timestamp(times[item.id]) if item.id in times else None,
            active=alive(item, secrets.server_now),
            current=current is not None and item.id == current.id,
        )
        for item in oldest_first(secrets.held)
    )


def next_retirement(secrets: Secrets) -> datetime | None:
    """When the next secret is retired whose overlap has not passed yet, by the server's clock; None when none waits for that."""
    if secrets.current is None or secrets.overlap <= ZERO:
        return None
    times = retirements(secrets.current, secrets.held, secrets.overlap).values()
    return min((time for time in times if time > secrets.server_now), default=None)


def _free_slot(secrets: Secrets) -> Decision:
    if secrets.mode is not Mode.DECLARED or (declared := secrets.declared) is None:
        return cap_plan(secrets.held, secrets.stored, secrets.server_now)
    stored = None if secrets.again and secrets.stored == declared else secrets.stored  # the marked one holds it
    return cap_plan(secrets.held, stored, secrets.server_now, declared=declared, known=secrets.marked)
