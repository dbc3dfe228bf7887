"""Rules that create and rotate the Fernet and credential key repositories (ADR 0010).

Fernet keys outlive their tokens, so they rotate freely. Credential keys protect database rows, so a Job must re-encrypt
all credentials with the primary key before each rotation.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from moorage.core.meta import JsonObject
from moorage.core.outcome import Stalled, Waiting
from moorage.core.timestamps import format_timestamp
from moorage.keystone.service.manifests import credential_migrate
from moorage.keystone.service.plan import CommitKeys, MakeKeys, Plan, Satisfied, StageKeys, Step, Tell
from moorage.keystone.service.state import KeystoneState
from moorage.keystone.types.service import KeyRepository
from moorage.openstack.jobs import JobReasons, input_hash, job_state
from moorage.openstack.kinds import DEPLOYMENT, JOB, SECRET
from moorage.runtime.children import Remove

from .repository import (
    ROTATED_AT,
    Commit,
    due,
    keys_of,
    next_rotation,
    primary,
    problem,
    rotated_at,
    staged_step,
    version_of,
)

__all__ = ["credential_keys", "credential_rotation", "fernet_keys", "rotations", "version_of"]


@dataclass(frozen=True, slots=True)
class _Repository:
    word: str
    step: Step
    secret: str
    settings: KeyRepository
    live: JsonObject | None
    staging: JsonObject | None


_WORDS: Final[dict[str, Step]] = {"Fernet": "FernetKeys", "Credential": "CredentialKeys"}


def _repository(seen: KeystoneState, word: str) -> _Repository:
    secret = f"{seen.name}-{word.lower()}-keys"
    spec = seen.keystone.spec
    return _Repository(
        word=word,
        step=_WORDS[word],
        secret=secret,
        settings=spec.fernet if word == "Fernet" else spec.credential_keys,
        live=seen.child(SECRET, secret),
        staging=seen.child(SECRET, f"{secret}-rotation"),
    )


def fernet_keys(seen: KeystoneState) -> Satisfied | Plan | Stalled:
    """Create or rotate the token keys."""
    found = _repository(seen, "Fernet")
    if answer := _usable(seen, found):
        return answer
    assert found.live is not None
    if answer := _staged(found):
        return answer
    if due(found.live, found.settings.rotation_schedule, found.settings.suspend, seen.now):
        return Plan(found.step, (StageKeys(found.secret, found.settings.max_active_keys, found.live),))
    return _met(found)


def credential_keys(seen: KeystoneState) -> Satisfied | Plan | Stalled:
    """Create the credential keys. `credential_rotation` runs later, once the database is available."""
    found = _repository(seen, "Credential")
    return _usable(seen, found) or _met(found)


def credential_rotation(seen: KeystoneState) -> Satisfied | Plan | Stalled | Waiting:
    """Re-encrypt stored credentials with the primary key, then rotate."""
    found = _repository(seen, "Credential")
    assert found.live is not None
    if plan := _staged(found):
        return plan
    if not due(found.live, found.settings.rotation_schedule, found.settings.suspend, seen.now):
        return _without_job(seen, found) or _met(found)
    job = credential_migrate(seen.keystone, seen.wanted.mounts.config, version_of(found.live))
    answer = seen.job_step(found.step, job, JobReasons("MigratingCredentials", "CredentialMigrationFailed", 30))
    if isinstance(answer, Waiting) and answer.reason == "MigratingCredentials":
        return Satisfied(f"{found.word}KeysAvailable", "stored credentials are encrypted anew before the rotation")
    return answer or Plan(found.step, (StageKeys(found.secret, found.settings.max_active_keys, found.live),))


def _without_job(seen: KeystoneState, found: _Repository) -> Plan | None:
    """Remove the previous rotation's Job, so that it cannot be mistaken for the next one."""
    assert found.live is not None
    live = seen.child(JOB, f"{seen.name}-credential-migrate")
    if live is None or not seen.owns(live) or job_state(live) == "ending":
        return None
    desired = credential_migrate(seen.keystone, seen.wanted.mounts.config, version_of(found.live))
    return None if input_hash(live) == input_hash(desired) else Plan(found.step, (Remove(JOB, live),))


def _usable(seen: KeystoneState, found: _Repository) -> Plan | Stalled | None:
    """Never replace an invalid repository: it may contain the only keys for the stored data."""
    if found.live is None:
        return Plan(found.step, (MakeKeys(found.secret), *_lost(seen, found)))
    if why := problem(keys_of(found.live)):
        text = f'Secret "{found.secret}": {why}. Restore it from a backup; to start anew, delete it'
        return Stalled(f"{found.word}KeysInvalid", text)
    for secret in (found.live, found.staging):
        if secret is not None and _foreign(seen, secret):
            return Stalled(
                f"{found.word}KeysInvalid", f'Secret "{secret["metadata"]["name"]}" belongs to another object'
            )
    return None


def _lost(seen: KeystoneState, found: _Repository) -> tuple[Tell, ...]:
    """Warn about lost keys. An existing Deployment proves that there were keys before."""
    if seen.child(DEPLOYMENT, seen.name) is None:
        return ()
    harm = "tokens of before are refused" if found.word == "Fernet" else "stored credentials cannot be read"
    text = f'Secret "{found.secret}" was gone, so new keys were made: {harm} until it is restored from a backup'
    return (Tell(f"{found.word}KeysLost", text),)


def _foreign(seen: KeystoneState, secret: JsonObject) -> bool:
    """Whether another object controls the Secret. User-supplied keys have no controller and are accepted."""
    owners = secret["metadata"].get("ownerReferences") or ()
    return any(owner.get("controller") for owner in owners) and not seen.owns(secret)


def _staged(found: _Repository) -> Plan | None:
    if found.live is None or found.staging is None:
        return None
    step = staged_step(found.live, found.staging, found.settings.max_active_keys)
    if isinstance(step, Commit):
        return Plan(found.step, (CommitKeys(found.live, found.staging, step.keys),))
    return Plan(found.step, (Remove(SECRET, found.staging),))


def _met(found: _Repository) -> Satisfied:
    assert found.live is not None
    rotated = ROTATED_AT in (found.live["metadata"].get("annotations") or {})
    keys = keys_of(found.live)
    text = f"{len(keys)} keys, primary {primary(keys)}; "
    if found.settings.suspend:
        text += "rotation is suspended"
    else:
        at = next_rotation(found.settings.rotation_schedule, rotated_at(found.live))
        text += f"next rotation {format_timestamp(at)}"
    return Satisfied(f"{found.word}Keys{'Rotated' if rotated else 'Available'}", text)


def rotations(seen: KeystoneState) -> Iterator[datetime | None]:
    """Yield each repository's next rotation time, or None if it is missing or suspended."""
    for word in _WORDS:
        found = _repository(seen, word)
        if found.live is None or found.settings.suspend:
            yield None
        else:
            yield next_rotation(found.settings.rotation_schedule, rotated_at(found.live))
