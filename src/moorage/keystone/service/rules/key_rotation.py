"""Rules that create and rotate the Fernet and credential key repositories (ADR 0010).

A Fernet key can be dropped once its tokens have expired. Credential keys protect database rows, so a Job must
re-encrypt all credentials with the primary key before each rotation.

Each kubelet refreshes a mounted Secret in its own time, so a rotation and its Job wait until the previous change has
reached every pod. Pods are then at most one rotation apart, and each has the primary key of any other.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from moorage.core import cron
from moorage.core.holds import unless_forced
from moorage.core.meta import JsonObject, annotations_of
from moorage.core.outcome import Stalled, Waiting
from moorage.core.timestamps import format_timestamp
from moorage.keystone.service.keys.repository import (
    ROTATED_AT,
    Commit,
    due,
    keys_of,
    next_rotation,
    primary,
    problem,
    propagated_at,
    rotated_at,
    safe_interval,
    staged_step,
    tokens_expired_at,
    version_of,
    written_at,
)
from moorage.keystone.service.manifests.children import credential_migrate
from moorage.keystone.service.plan import CommitKeys, GenerateKeys, Plan, StageKeys, Step, Warn
from moorage.keystone.service.state import KeystoneState
from moorage.keystone.types.service import KeyRepository, KeystoneSpec
from moorage.openstack.kinds import DEPLOYMENT, JOB, SECRET
from moorage.openstack.workloads.jobs import JobReasons, input_hash, job_state
from moorage.runtime.children import Remove
from moorage.runtime.pipeline import Satisfied

from .lost_keys import lost_credential_keys


@dataclass(frozen=True, slots=True)
class _Repository:
    key_type: str
    step: Step
    secret: str
    settings: KeyRepository
    live: JsonObject | None
    staging: JsonObject | None
    propagated_at: datetime
    postponed_until: datetime


_STEPS: Final[dict[str, Step]] = {"Fernet": "FernetKeys", "Credential": "CredentialKeys"}


def _repository(state: KeystoneState, key_type: str) -> _Repository:
    secret = f"{state.name}-{key_type.lower()}-keys"
    spec = state.keystone.spec
    live = state.child(SECRET, secret)
    return _Repository(
        key_type=key_type,
        step=_STEPS[key_type],
        secret=secret,
        settings=spec.fernet if key_type == "Fernet" else spec.credential_keys,
        live=live,
        staging=state.child(SECRET, f"{secret}-rotation"),
        propagated_at=propagated_at(live, state.child(DEPLOYMENT, state.name)) if live else state.now,
        postponed_until=_postponed_until(live, spec) if live and key_type == "Fernet" else cron.EPOCH,
    )


def _postponed_until(live: JsonObject, spec: KeystoneSpec) -> datetime:
    """Keep a scheduled rotation from logging users out soon after a manual or a late one.

    A requested rotation is not postponed, because it may replace leaked keys. Nor is a schedule that is itself too
    frequent, which admission has warned about.
    """
    if spec.fernet.suspend or rotated_at(live) < written_at(live):
        return cron.EPOCH
    scheduled = next_rotation(spec.fernet.rotation_schedule, rotated_at(live))
    if next_rotation(spec.fernet.rotation_schedule, scheduled) - scheduled < safe_interval(spec):
        return cron.EPOCH
    return tokens_expired_at(live, spec)


def fernet_keys(seen: KeystoneState) -> Satisfied | Plan | Stalled:
    """Create or rotate the token keys."""
    found = _repository(seen, "Fernet")
    if result := _usable(seen, found):
        return result
    assert found.live is not None
    if result := _staged(seen, found):
        return result
    if _due(seen, found):
        return Plan(found.step, (StageKeys(found.secret, found.settings.max_active_keys, found.live),))
    return _satisfied(found)


def credential_keys(seen: KeystoneState) -> Satisfied | Plan | Stalled:
    """Create the credential keys. `credential_rotation` runs later, once the database is available."""
    if held := unless_forced(lost_credential_keys(seen), seen.keystone.metadata.annotations):
        return Stalled(held.cause, held.message)

    found = _repository(seen, "Credential")
    return _usable(seen, found) or _satisfied(found)


def credential_rotation(seen: KeystoneState) -> Satisfied | Plan | Stalled | Waiting:
    """Re-encrypt stored credentials with the primary key, then rotate."""
    found = _repository(seen, "Credential")
    assert found.live is not None
    if plan := _staged(seen, found):
        return plan
    if not _due(seen, found):
        return _without_job(seen, found) or _satisfied(found)
    job = credential_migrate(seen.keystone, seen.desired.mounts.config, version_of(found.live))
    result = seen.job_step(found.step, job, JobReasons("MigratingCredentials", "CredentialMigrationFailed", 30))
    if isinstance(result, Waiting) and result.reason == "MigratingCredentials":
        return Satisfied(
            f"{found.key_type}KeysAvailable", "stored credentials are being re-encrypted before the rotation"
        )
    return result or Plan(found.step, (StageKeys(found.secret, found.settings.max_active_keys, found.live),))


def _due(state: KeystoneState, found: _Repository) -> bool:
    assert found.live is not None
    scheduled = due(found.live, found.settings.rotation_schedule, found.settings.suspend, state.now)
    return scheduled and state.now >= max(found.propagated_at, found.postponed_until)


def _next_rotation(found: _Repository) -> datetime:
    assert found.live is not None
    scheduled = next_rotation(found.settings.rotation_schedule, rotated_at(found.live))
    return max(scheduled, found.propagated_at, found.postponed_until)


def _without_job(state: KeystoneState, found: _Repository) -> Plan | None:
    """Remove the previous rotation's Job, so that it cannot be mistaken for the next one."""
    assert found.live is not None
    live = state.child(JOB, f"{state.name}-credential-migrate")
    if live is None or not state.owns(live) or job_state(live) == "ending":
        return None
    desired = credential_migrate(state.keystone, state.desired.mounts.config, version_of(found.live))
    return None if input_hash(live) == input_hash(desired) else Plan(found.step, (Remove(JOB, live),))


def _usable(state: KeystoneState, found: _Repository) -> Plan | Stalled | None:
    """Generate a missing key repository, or stall if it is invalid or belongs to another object.

    An invalid repository is never replaced, because it may contain the only keys for the stored data.
    """
    if found.live is None:
        return Plan(found.step, (GenerateKeys(found.secret), *_lost(state, found)))
    if why := problem(keys_of(found.live)):
        text = (
            f'Secret "{found.secret}": {why}. Restore it from a backup.'
            f" To generate new keys instead, save a copy and delete it; {_harm_of_new_keys(found)}"
        )
        return Stalled(f"{found.key_type}KeysInvalid", text)
    for secret in (found.live, found.staging):
        if secret is not None and state.has_other_controller(secret):
            return Stalled(
                f"{found.key_type}KeysInvalid", f'Secret "{secret["metadata"]["name"]}" belongs to another object'
            )
    return None


def _lost(state: KeystoneState, found: _Repository) -> tuple[Warn, ...]:
    """Warn if the new keys replace lost ones."""
    if not state.was_deployed:
        return ()

    text = f'Secret "{found.secret}" was missing, so new keys were generated: {_harm_of_new_keys(found)}'
    return (Warn(f"{found.key_type}KeysLost", text),)


def _harm_of_new_keys(found: _Repository) -> str:
    return "existing tokens are rejected" if found.key_type == "Fernet" else "stored credentials cannot be read"


def _staged(state: KeystoneState, found: _Repository) -> Plan | None:
    if found.live is None or found.staging is None:
        return None
    step = staged_step(found.live, found.staging, found.settings.max_active_keys)
    if isinstance(step, Commit):
        commit = CommitKeys(found.live, found.staging, step.keys)
        return Plan(found.step, (commit,)) if state.now >= found.propagated_at else None
    return Plan(found.step, (Remove(SECRET, found.staging),))


def _satisfied(found: _Repository) -> Satisfied:
    assert found.live is not None
    rotated = ROTATED_AT in annotations_of(found.live)
    keys = keys_of(found.live)
    text = f"{len(keys)} keys, primary {primary(keys)}; "
    if found.settings.suspend:
        text += "rotation is suspended"
    else:
        at = _next_rotation(found)
        text += f"next rotation {format_timestamp(at)}"
        if at == found.propagated_at:
            text += ", when the current keys have reached every pod"
        elif at == found.postponed_until:
            text += ", when the tokens of the oldest key have expired"
    return Satisfied(f"{found.key_type}Keys{'Rotated' if rotated else 'Available'}", text)


def rotations(seen: KeystoneState) -> Iterator[datetime | None]:
    """Yield each repository's next rotation time, or None if it is missing or suspended."""
    for key_type in _STEPS:
        found = _repository(seen, key_type)
        if found.live is None or found.settings.suspend:
            yield None
        else:
            yield _next_rotation(found)
