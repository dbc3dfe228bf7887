"""The rules of deletion that groups, APIs and users have in common.

Enters: a snapshot of a terminating resource. Leaves: what it waits for, Released, or None for "go on". Pure. Source: spec/pocketid.md 3.13; ADR 0019.
"""

from __future__ import annotations

from typing import Any

from moorage.core.outcome import Waiting
from moorage.runtime.spec import Event, Finalized

from .rules import Answer, Rule, instance_is_ready, look_worked, marked, server_can_be_asked
from .state import BLOCKED, BLOCKED_POLL, Delete, ExternalResourceState


def no_client_refers(state: ExternalResourceState[Any, Any]) -> Answer:
    """The object stays whole until the last client lets go."""
    if not state.referring:
        return None
    message = f"deletion waits until these PocketIDOIDCClients name it no more: {', '.join(state.referring)}"
    return Waiting(BLOCKED, message, after=BLOCKED_POLL, keep=True)


def may_be_unfinished(state: ExternalResourceState[Any, Any]) -> bool:
    """Whether a counterpart may be there although the status has no id: the instance is written down before anything is made."""
    bound = state.resource.status.instance is not None and state.bond.instance is not None
    return bound and state.known is None and not (state.bond.leaves or state.gone or state.retains)


def what_was_begun_is_known(state: ExternalResourceState[Any, Any]) -> Answer:
    """Before a deletion lets go the server is asked once."""
    if not may_be_unfinished(state):
        return None
    return instance_is_ready(state) or server_can_be_asked(state) or look_worked(state)


def nothing_is_left_there(state: ExternalResourceState[Any, Any]) -> Answer:
    """No counterpart was made, or its instance is gone, or it is gone itself, or left to an heir."""
    return Finalized(state.happened) if state.known is None or state.bond.instance is None or state.gone else None


def no_heir_waits(state: ExternalResourceState[Any, Any]) -> Answer:
    """Until the heir has taken the counterpart, or does not want it any more: then it is still ours to delete."""
    if not state.rival:
        return None
    return Waiting(BLOCKED, f"deletion waits until {state.rival} has taken over", after=BLOCKED_POLL, keep=True)


def retained(state: ExternalResourceState[Any, Any]) -> Answer:
    return _retain(state, by_policy=state.retains)


def instance_leaves_it(state: ExternalResourceState[Any, Any]) -> Answer:
    return _retain(state, by_policy=False)


def _retain(state: ExternalResourceState[Any, Any], *, by_policy: bool) -> Answer:
    message = state.bond.retention_message(str(state.known), by_policy=by_policy)
    return Finalized((Event("Normal", "Retained", message),)) if message else None


def delete_external(state: ExternalResourceState[Any, Any]) -> Answer:
    return instance_is_ready(state) or server_can_be_asked(state) or (Delete(state.known) if state.known else None)


def before_deletion(client_finalizer: str) -> tuple[Rule, ...]:
    """Return the deletion checks for groups and APIs, which clients can reference."""
    return (
        no_client_refers,
        marked(client_finalizer),
        what_was_begun_is_known,
        nothing_is_left_there,
        instance_leaves_it,
        no_heir_waits,
        retained,
    )
