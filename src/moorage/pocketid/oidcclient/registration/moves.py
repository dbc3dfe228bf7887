"""Move a client between instances. `status.moving` records every registration that may need cleaning up."""

from moorage.core.outcome import Waiting
from moorage.pocketid.oidcclient.plans import FindAtInstance, LeaveInstance
from moorage.pocketid.oidcclient.rule import Decision
from moorage.pocketid.oidcclient.state import Absent, Ambiguous, ClientState, Found
from moorage.pocketid.types.client_status import MoveRecord
from moorage.runtime.spec import Event

from .authorization import denial_reason
from .desired import own_id


def move_destination(state: ClientState) -> MoveRecord | None:
    """Return the `status.moving` entry for the selected instance.

    A declared ID is recorded only once the client is found there and owned, since it could be someone else's.
    """
    instance = state.binding.instance
    if not state.left_behind or instance is None or state.held_back or denial_reason(state):
        return state.move_record
    if isinstance(state.lookup, Found):
        id: str | None = state.lookup.client.id
    elif isinstance(state.lookup, Absent) and not (state.client.spec.is_document or state.groups.faults):
        id = own_id(state)
    else:
        return state.move_record
    return MoveRecord(instance=instance, client_id=id)


def move_is_recorded(state: ClientState) -> Decision:
    """Record the destination before creating a client there, so that an abandoned move can be cleaned up."""
    destination = move_destination(state)
    if destination is None or destination == state.move_record or state.created:
        return None
    where = f"{destination.instance.namespace}/{destination.instance.name}"
    return Waiting("Creating", f"the client is about to move to PocketIDInstance {where}", after=0.0)


def clean_up_other_instances(state: ClientState) -> Decision:
    """Delete old registrations last, so that a working client and secret always exist."""
    registration = next(iter(state.to_leave), None)
    if registration is None:
        return None
    if state.needs_lookup(registration):
        return FindAtInstance(registration.key)
    return LeaveInstance(registration.key, registration.id)


def orphaned(state: ClientState) -> list[Event]:
    """Report clients left by a move whose instance is gone or whose owner is uncertain."""
    found = []
    for registration in state.registrations:
        if isinstance(registration.lookup, Ambiguous):
            what = ", ".join(registration.lookup.ids)
            reason = "its owner is uncertain; delete it manually if it was created for this resource"
        elif registration.info is None and not registration.home:
            what = registration.id or state.client.spec.client_id or ""
            reason = "its PocketIDInstance is gone or now points to another server"
        else:
            continue
        found.append(
            Event("Warning", "ClientOrphaned", f"client {what} at {registration.instance.url} is orphaned: {reason}")
        )
    return found
