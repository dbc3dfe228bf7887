"""What the status is to say of a client that is on its way to another instance, so that whatever is made there is known and can be left again.

Enters: a snapshot. Leaves: an entry of `status.moving`, or nothing. Pure. It is written before anything is made. Source: spec/pocketid.md 3.3, 7.2.
"""

from __future__ import annotations

from moorage.core.outcome import Waiting
from moorage.pocketid.oidcclient.plans import FindAtInstance, LeaveInstance
from moorage.pocketid.oidcclient.rule import Decision
from moorage.pocketid.oidcclient.state import Absent, Ambiguous, ClientState, Found
from moorage.pocketid.types.client_status import MoveRecord
from moorage.runtime.spec import Event

from .authorization import denial_reason
from .desired import own_id


def move_destination(state: ClientState) -> MoveRecord | None:
    """What the status is to say of the instance that the client is on its way to; None when it goes nowhere.

    An id that a person chose tells of a client only once it was seen there and is ours: before, it may be anybody's.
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
    """What is made at another instance is known before it is made: whatever becomes of the move, it is left like any other."""
    destination = move_destination(state)
    if destination is None or destination == state.move_record or state.created:
        return None
    where = f"{destination.instance.namespace}/{destination.instance.name}"
    return Waiting("Creating", f"the client is about to move to PocketIDInstance {where}", after=0.0)


def clean_up_other_instances(state: ClientState) -> Decision:
    """The selector moved: what we made elsewhere goes last, so that there is no moment without a client and a stored secret that works."""
    registration = next(iter(state.to_leave), None)
    if registration is None:
        return None
    return (
        FindAtInstance(registration.key)
        if state.needs_lookup(registration)
        else LeaveInstance(registration.key, registration.id)
    )


def orphaned(state: ClientState) -> list[Event]:
    """What a move left behind and nobody can be asked to delete, or nobody can tell from the client of somebody else."""
    found = []
    for registration in state.registrations:
        if isinstance(registration.lookup, Ambiguous):
            what, reason = (
                ", ".join(registration.lookup.ids),
                "its owner is uncertain; delete it manually if it was created for this resource",
            )
        elif registration.info is None and not registration.home:
            what = registration.id or state.client.spec.client_id or ""
            reason = "its PocketIDInstance is gone or now points to another server"
        else:
            continue
        found.append(
            Event("Warning", "ClientOrphaned", f"client {what} at {registration.instance.url} is orphaned: {reason}")
        )
    return found
