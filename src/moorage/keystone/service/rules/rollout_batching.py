"""Delay a rollout briefly, so that related backend changes restart the pods only once.

Backends that are applied together become ready within seconds of each other, so a new backend waits up to two seconds
for the rest. A single backend, or a change to a projected one, does not wait.

A deleted backend gets a few seconds to disable its provider. Otherwise, removing the last one would cause two rollouts:
first to a sidecar that denies everything, then to none.
"""

from datetime import datetime
from typing import Final

from moorage.keystone.delivery.assembly.attached import AttachedBackend
from moorage.keystone.service.state import KeystoneState
from moorage.openstack.kinds import DEPLOYMENT

NEW_BACKEND_SECONDS: Final = 10.0
"""A skipped backend younger than this is expected to become ready by itself."""
BATCH_SECONDS: Final = 2.0
"""How long a ready backend waits for others. Condition times are whole seconds, so it may be one second less."""
POLL_SECONDS: Final = 1.0
DISABLE_SECONDS: Final = 10.0
"""How long a deleted backend gets to disable its identity provider."""


def pause(state: KeystoneState) -> float:
    """Return the seconds to wait before changing the pods, or 0 to proceed."""
    if being_disabled(state):
        return POLL_SECONDS
    if state.child(DEPLOYMENT, state.name) is None or not _expects_more(state):
        return 0.0
    attached = set(state.desired.attached)
    since = [_ready_since(item) for item in state.inputs.backends if item.name in attached and not item.projected]
    waited = [(state.now - time).total_seconds() for time in since if time is not None]
    return POLL_SECONDS if since and len(waited) == len(since) and max(waited) < BATCH_SECONDS else 0.0


def being_disabled(state: KeystoneState) -> list[str]:
    """Return the deleted backends whose providers are about to be disabled."""
    return [item.name for item in state.inputs.backends if _is_being_disabled(item, state.now)]


def _is_being_disabled(item: AttachedBackend, now: datetime) -> bool:
    since = _time(item.backend.metadata.deletion_timestamp)
    opened = any(c.type == "FederationObjectsReady" and c.status == "True" for c in item.backend.status.conditions)
    return opened and since is not None and (now - since).total_seconds() < DISABLE_SECONDS


def _expects_more(state: KeystoneState) -> bool:
    excluded = {item.name for item in state.desired.excluded}
    return any(item.name in excluded and _age(item, state.now) < NEW_BACKEND_SECONDS for item in state.inputs.backends)


def _age(item: AttachedBackend, now: datetime) -> float:
    created = _time(item.backend.metadata.creation_timestamp)
    return (now - created).total_seconds() if created else NEW_BACKEND_SECONDS


def _ready_since(item: AttachedBackend) -> datetime | None:
    return next(
        (_time(c.last_transition_time) for c in item.backend.status.conditions if c.type == "DomainReady"), None
    )


def _time(text: str | None) -> datetime | None:
    return datetime.fromisoformat(text) if text else None
