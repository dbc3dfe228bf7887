"""Keep an instance and its API key until its dependents are deleted (ADR 0018).

Deleting a namespace removes everything at once. If the instance went first, clients with valid secrets would stay on
the server. Every wait is bounded.
"""

from collections.abc import Callable
from datetime import datetime
from typing import Final

from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject, is_terminating
from moorage.core.outcome import Done, Outcome, Waiting
from moorage.pocketid.lifecycle.state import BLOCKED
from moorage.pocketid.types.instance import FINALIZER, KEY_FINALIZER
from moorage.pocketid.types.references import LEAVE
from moorage.runtime.spec import Event, Finalized

from .state import InstanceState, Plan, SetKeyFinalizer

MAX_WAIT: Final = 600.0
"""Seconds to wait for terminating dependents."""
GRACE: Final = 30.0
"""Seconds for a bulk deletion to reach every kind; kubectl and the namespace controller delete one kind at a time."""
_POLL: Final = 5.0
_SHOWN: Final = 6
type Decision = Plan | Outcome | Finalized | None


def wait_for_dependents(state: InstanceState) -> Decision:
    if state.server_is_gone or state.instance.metadata.annotations.get(LEAVE) == "true":
        return None
    passed = _since(state.instance.metadata.deletion_timestamp, state.now)
    bound = state.bound
    if bound.deleting and passed < MAX_WAIT:
        message = (
            "waiting up to ten minutes for these to be deleted from the server:"
            f" {join_limited(bound.deleting, _SHOWN)}; set"
            f' annotation {LEAVE}: "true" to leave them there and stop waiting'
        )
        return Waiting(BLOCKED, message, after=_POLL)
    if bound.active and passed < GRACE:
        message = f"waiting 30 seconds in case these are also deleted: {join_limited(bound.active, _SHOWN)}"
        return Waiting(BLOCKED, message, after=GRACE - passed)
    return None


def release_key_secrets(state: InstanceState) -> Decision:
    """Release them before the instance, since nothing would remove their finalizer afterwards."""
    own = state.keys.own
    if own is not None and _has_finalizer(own) and not state.keys.shared:
        return SetKeyFinalizer(own, held=False)
    return release_unused_key_secrets(state)


def finalize(state: InstanceState) -> Decision:
    if FINALIZER not in state.instance.metadata.finalizers:
        return Done()
    left = (*state.bound.deleting, *state.bound.active)
    if not left:
        return Finalized()
    message = (
        f"the instance is deleted, so these can no longer be deleted from the server: {join_limited(left, _SHOWN)}"
    )
    return Finalized((Event("Warning", "ObjectsLeft", message),))


DELETION: Final[tuple[Callable[[InstanceState], Decision], ...]] = (wait_for_dependents, release_key_secrets, finalize)


def protect_key_secret(state: InstanceState) -> Decision:
    """Keep a finalizer on an external server's key Secret until `GRACE` seconds after its deletion."""
    own = state.keys.own
    if own is None or state.keys.refused:
        return None
    if not is_terminating(own):
        return None if _has_finalizer(own) else SetKeyFinalizer(own, held=True)
    over = _since(own["metadata"]["deletionTimestamp"], state.now) >= GRACE
    return SetKeyFinalizer(own, held=False) if over and _has_finalizer(own) else None


def release_unused_key_secrets(state: InstanceState) -> Decision:
    return SetKeyFinalizer(state.keys.unused[0], held=False) if state.keys.unused else None


def requeue_after(state: InstanceState) -> float:
    own = state.keys.own
    if own is None or not is_terminating(own):
        return state.resync
    left = GRACE - _since(own["metadata"]["deletionTimestamp"], state.now)
    return min(state.resync, left) if left > 0 else state.resync


def _has_finalizer(secret: JsonObject) -> bool:
    return KEY_FINALIZER in (secret["metadata"].get("finalizers") or ())


def _since(time: str | None, now: datetime) -> float:
    """Return seconds since an API server timestamp, clamped to zero because of clock skew."""
    return max(0.0, (now - datetime.fromisoformat(time)).total_seconds()) if time else 0.0
