"""Choose the next step for a client's secrets.

    free a slot -> generate or push -> discard a collision -> store -> retire

A secret is retired only after its replacement is stored. After a crash between any two steps, the next reconcile finds
the stored value on the server and retires the rest.
"""

from datetime import datetime

from moorage.core.secret import SecretText

from .retirement import retirement_plan, retirements
from .rotation_schedule import ZERO, Rotate
from .secrets import (
    GENERATE_ATTEMPTS,
    Blocked,
    Delete,
    Discard,
    Generate,
    Push,
    Retired,
    Store,
    Trigger,
    cap_plan,
    collision_plan,
    could_hold,
    oldest_first,
    present,
)
from .state import Mode, Secrets

Step = Generate | Push | Discard | Delete | Store | Blocked


type Decision = Step | None


def step(secrets: Secrets) -> Decision:
    """Return the first step that is needed. A new secret is stored, and old ones retired, before another is created."""
    match secrets.mode:
        case Mode.MANAGED:
            return (
                discard_collision(secrets)
                or store_new_value(secrets)
                or retire_superseded(secrets)
                or generate_secret(secrets)
            )
        case Mode.INITIAL_ONLY:
            return (
                discard_collision(secrets)
                or store_new_value(secrets)
                or generate_secret(secrets)
                or retire_if_initial(secrets)
                or finish_earlier_overlaps(secrets)
            )
        case Mode.DECLARED:
            return (
                push_declared_value(secrets)
                or store_declared_value(secrets)
                or retire_if_declared(secrets)
                or retire_duplicates(secrets)
                or finish_earlier_overlaps(secrets)
            )
        case Mode.OFF:
            return finish_earlier_overlaps(secrets)
        case Mode.NONE:
            return None


def trigger(secrets: Secrets) -> Trigger | None:
    """Return the first reason to generate a secret now."""
    if secrets.mode is Mode.INITIAL_ONLY:
        needs_first = secrets.initial_secret_pending or secrets.overwritten_by_move
        return Trigger.INITIAL if needs_first and not secrets.stored else None
    if secrets.mode is not Mode.MANAGED:
        return None
    if not secrets.stored:
        return Trigger.INITIAL
    if secrets.regeneration_requested:
        return Trigger.MANUAL
    if isinstance(secrets.rotation, Rotate):
        return Trigger.SCHEDULED
    return Trigger.DRIFT if secrets.stored_value_edited or not _is_on_server(secrets, secrets.stored) else None


def _is_on_server(secrets: Secrets, value: SecretText) -> bool:
    if secrets.verified_id:
        return secrets.current is not None
    return present(value, secrets.server_secrets, secrets.server_now)


def generate_secret(secrets: Secrets) -> Decision:
    if secrets.new_secret is not None or (reason := trigger(secrets)) is None:
        return None
    if secrets.collisions >= GENERATE_ATTEMPTS:
        return Blocked(
            "Pocket-ID generated three secrets in a row with the same prefix as an existing one; retrying later"
        )
    return _free_slot(secrets) or Generate(reason)


def _free_slot(secrets: Secrets) -> Decision:
    if secrets.mode is not Mode.DECLARED or (declared := secrets.declared) is None:
        return cap_plan(secrets.server_secrets, secrets.stored, secrets.server_now)

    is_in_recorded_secret = secrets.is_repeated_push and secrets.stored == declared
    stored = None if is_in_recorded_secret else secrets.stored
    return cap_plan(
        secrets.server_secrets, stored, secrets.server_now, declared=declared, in_use_id=secrets.recorded_id
    )


def discard_collision(secrets: Secrets) -> Decision:
    """Discard a new secret whose prefix is not unique, unless it is already stored."""
    created = secrets.new_secret
    if created is None or created.value == secrets.stored:
        return None
    return collision_plan(created, secrets.server_secrets, secrets.server_now)


def store_new_value(secrets: Secrets) -> Decision:
    created = secrets.new_secret
    return Store(created.value, created.trigger) if created and created.value != secrets.stored else None


def retire_superseded(secrets: Secrets) -> Decision:
    if (current := secrets.current) is None:
        return None
    return retirement_plan(current, secrets.server_secrets, secrets.overlap, secrets.server_now)


def push_declared_value(secrets: Secrets) -> Decision:
    """Push the declared value on a new revision, or if no secret is known to hold it.

    Older copies then count as replaced.
    """
    if secrets.declared is None:
        return None
    if (created := secrets.new_secret) is not None:
        if created.value == secrets.declared:
            return None
        return Blocked("Pocket-ID stored a different value than clientSecretRef declares")
    if secrets.current is not None and not secrets.declared_revision_changed:
        return None
    return _free_slot(secrets) or Push(secrets.declared)


def store_declared_value(secrets: Secrets) -> Decision:
    desired = secrets.declared
    if secrets.stores_value and desired is not None and desired != secrets.stored:
        return Store(desired, Trigger.DECLARED)
    return None


def retire_duplicates(secrets: Secrets) -> Decision:
    """Delete copies of a repeated push. Keep the first while an older secret's overlap depends on its date."""
    first = secrets.first_pushed
    created = secrets.new_secret
    if first is None or created is None:
        return None
    dates_overlap = any(row.created_at < first.created_at for row in secrets.server_secrets)
    copies = {secrets.recorded_id, first.id} - {first.id if dates_overlap else "", created.id}
    ids = tuple(row.id for row in oldest_first(secrets.server_secrets) if row.id in copies)
    return Delete(ids, Retired.SUPERSEDED) if ids else None


def retire_if_initial(secrets: Secrets) -> Decision:
    """Retire superseded secrets only while the client's initial secret is pending.

    Secrets are managed externally in this mode, except on a new client before the first one is stored.
    """
    return retire_superseded(secrets) if secrets.initial_secret_pending else None


def retire_if_declared(secrets: Secrets) -> Decision:
    """Retire superseded secrets if the declared value is usable. An unusable declared value replaces nothing."""
    return retire_superseded(secrets) if secrets.declared is not None else None


def finish_earlier_overlaps(secrets: Secrets) -> Decision:
    """Retire secrets older than the operator's last one, even if the mode has changed.

    Newer secrets belong to others, and any that could be the stored value are kept.
    """
    last = secrets.active_secret(secrets.recorded_id)
    stored = None if secrets.verified_id else secrets.stored
    now = secrets.server_now
    if last is None:
        return None
    before = [
        row
        for row in secrets.server_secrets
        if row.created_at < last.created_at and not (stored and could_hold(stored, row, now))
    ]
    return retirement_plan(last, [*before, last], secrets.overlap, now)


def next_retirement(secrets: Secrets) -> datetime | None:
    """Return when the next overlap expires, by the server's clock."""
    if secrets.current is None or secrets.overlap <= ZERO:
        return None
    times = retirements(secrets.current, secrets.server_secrets, secrets.overlap).values()
    return min((time for time in times if time > secrets.server_now), default=None)
