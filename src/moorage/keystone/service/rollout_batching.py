"""Delay a rollout briefly, so that related backend changes restart the pods only once.

Backends that are applied together become ready within seconds of each other, so a new backend waits up to two seconds
for the rest. A single backend, or a change to a projected one, does not wait.

A deleted backend gets a few seconds to disable its provider. Otherwise, removing the last one would cause two rollouts:
first to a sidecar that denies everything, then to none.
"""

from __future__ import annotations

from datetime import datetime
from typing import Final

from moorage.openstack.kinds import DEPLOYMENT

from .backends import Attached
from .state import KeystoneState

YOUNG: Final = 10.0
"""A skipped backend younger than this is expected to become ready by itself."""
GATHER: Final = 2.0
"""How long a ready backend waits for others. Condition times are whole seconds, so it may be one second less."""
LOOK: Final = 1.0
CLOSING: Final = 10.0
"""How long a deleted backend gets to disable its identity provider."""


def pause(state: KeystoneState) -> float:
    """Return the seconds to wait before changing the pods, or 0 to proceed."""
    if closing(state):
        return LOOK
    if state.child(DEPLOYMENT, state.name) is None or not _expects_more(state):
        return 0.0
    attached = set(state.wanted.attached)
    since = [_ready_since(item) for item in state.inputs.backends if item.name in attached and not item.projected]
    waited = [(state.now - time).total_seconds() for time in since if time is not None]
    return LOOK if since and len(waited) == len(since) and max(waited) < GATHER else 0.0


def closing(state: KeystoneState) -> list[str]:
    """Return the deleted backends whose providers are about to be disabled."""
    return [item.name for item in state.inputs.backends if _closes(item, state.now)]


def _closes(item: Attached, now: datetime) -> bool:
    since = _time(item.backend.metadata.deletion_timestamp)
    opened = any(c.type == "FederationObjectsReady" and c.status == "True" for c in item.backend.status.conditions)
    return opened and since is not None and (now - since).total_seconds() < CLOSING


def _expects_more(state: KeystoneState) -> bool:
    left = {item.name for item in state.wanted.left}
    return any(item.name in left and _age(item, state.now) < YOUNG for item in state.inputs.backends)


def _age(item: Attached, now: datetime) -> float:
    born = _time(item.backend.metadata.creation_timestamp)
    return (now - born).total_seconds() if born else YOUNG


def _ready_since(item: Attached) -> datetime | None:
    return next(
        (_time(c.last_transition_time) for c in item.backend.status.conditions if c.type == "DomainReady"), None
    )


def _time(text: str | None) -> datetime | None:
    return datetime.fromisoformat(text) if text else None
