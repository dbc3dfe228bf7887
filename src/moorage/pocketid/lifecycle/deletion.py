"""Deletion rules shared by users, groups and APIs (ADR 0019)."""

from typing import Any

from moorage.core.outcome import Waiting
from moorage.runtime.spec import Event, Finalized

from .rules import (
    Decision,
    Rule,
    SharedDecision,
    SharedRule,
    client_is_available,
    instance_is_ready,
    lookup_succeeded,
    sync_finalizer,
)
from .state import BLOCKED, BLOCKED_POLL, Delete, ExternalResourceState, ReleasableState


def wait_for_clients(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    if not state.referring:
        return None
    message = f"deletion waits until these PocketIDOIDCClients no longer reference it: {', '.join(state.referring)}"
    return Waiting(BLOCKED, message, after=BLOCKED_POLL, keep=True)


def may_be_unfinished(state: ExternalResourceState[Any, Any]) -> bool:
    """Whether an object may exist without an ID in the status. The binding is always recorded before a create."""
    bound = state.resource.status.instance is not None and state.binding.instance is not None
    return bound and state.known_id is None and not (state.binding.retains_objects or state.gone or state.abandons)


def check_unrecorded_create(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    """Require a successful lookup before finalizing after a possibly interrupted create."""
    if not may_be_unfinished(state):
        return None
    return instance_is_ready(state) or client_is_available(state) or lookup_succeeded(state)


def finalize_if_absent(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    return Finalized(state.events) if state.known_id is None or state.binding.instance is None or state.gone else None


def wait_for_successor(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    """Wait until the successor adopts the object. If it gives up, this resource must still delete it."""
    if not state.conflict:
        return None
    return Waiting(BLOCKED, f"deletion waits until {state.conflict} has taken over", after=BLOCKED_POLL, keep=True)


def retain_by_policy(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    return _retain(state, by_policy=state.retains)


def retain_by_instance(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    return _retain(state, by_policy=False)


def _retain(state: ExternalResourceState[Any, Any], *, by_policy: bool) -> SharedDecision:
    message = state.binding.retention_message(str(state.known_id), by_policy=by_policy)
    return Finalized((Event("Normal", "Retained", message),)) if message else None


def delete_external(state: ExternalResourceState[Any, Any]) -> SharedDecision:
    return (
        instance_is_ready(state) or client_is_available(state) or (Delete(state.known_id) if state.known_id else None)
    )


def release[StateT: ReleasableState[Any, Any], PlanT](
    *removals: Rule[StateT, PlanT],
) -> tuple[Rule[StateT, PlanT], ...]:
    """Return the rules that end the deletion of an adopted object. The `removals` take back what the resource added."""

    def object_was_read(state: StateT) -> Decision[Any]:
        if not state.releases:
            return None
        return instance_is_ready(state) or client_is_available(state) or lookup_succeeded(state)

    def if_released(removal: Rule[StateT, PlanT]) -> Rule[StateT, PlanT]:
        return lambda state: removal(state) if state.releases and state.owned is not None else None

    return (object_was_read, *map(if_released, removals), _finish_release)


def _finish_release(state: ReleasableState[Any, Any]) -> Finalized | None:
    if not state.releases:
        return None
    if state.owned is None:
        return Finalized(state.events)

    why = "it was adopted" if state.has_explicit_policy else "deletionPolicy Delete may be a stored default"
    message = f"{state.known_id} stays in Pocket-ID without what this resource added, because {why}"
    return Finalized((*state.events, Event("Normal", "Retained", message)))


def before_deletion(client_finalizer: str) -> tuple[SharedRule, ...]:
    """Return the deletion checks for groups and APIs, which clients can reference."""
    return (
        wait_for_clients,
        sync_finalizer(client_finalizer),
        check_unrecorded_create,
        finalize_if_absent,
        retain_by_instance,
        wait_for_successor,
        retain_by_policy,
    )
