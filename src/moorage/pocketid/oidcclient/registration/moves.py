"""What the status is to say of a client that is on its way to another instance, so that whatever is made there is known and can be left again.

Enters: a snapshot. Leaves: an entry of `status.moving`, or nothing. Pure. It is written before anything is made. Source: spec/pocketid.md 3.3, 7.2.
"""

from __future__ import annotations

from moorage.core.outcome import Waiting
from moorage.pocketid.oidcclient.plans import LeaveInstance, LookThere
from moorage.pocketid.oidcclient.rule import Answer
from moorage.pocketid.oidcclient.state import Absent, Ambiguous, ClientState, Found
from moorage.pocketid.types.client_status import Elsewhere
from moorage.runtime.spec import Event

from .authorization import overreach
from .desired import own_id


def stop_of(state: ClientState) -> Elsewhere | None:
    """What the status is to say of the instance that the client is on its way to; None when it goes nowhere.

    An id that a person chose tells of a client only once it was seen there and is ours: before, it may be anybody's.
    """
    instance = state.bond.instance
    if not state.left_behind or instance is None or state.held_back or overreach(state):
        return state.way
    if isinstance(state.look, Found):
        id: str | None = state.look.client.id
    elif isinstance(state.look, Absent) and not (state.client.spec.is_document or state.groups.faults):
        id = own_id(state)
    else:
        return state.way
    return Elsewhere(instance=instance, client_id=id)


def the_way_is_written_down(state: ClientState) -> Answer:
    """What is made at another instance is known before it is made: whatever becomes of the move, it is left like any other."""
    stop = stop_of(state)
    if stop is None or stop == state.way or state.created:
        return None
    where = f"{stop.instance.namespace}/{stop.instance.name}"
    return Waiting("Creating", f"the client is about to move to PocketIDInstance {where}", after=0.0)


def other_instances_are_left(state: ClientState) -> Answer:
    """The selector moved: what we made elsewhere goes last, so that there is no moment without a client and a stored secret that works."""
    place = next(iter(state.to_leave), None)
    if place is None:
        return None
    return LookThere(place.key) if state.is_doubtful(place) else LeaveInstance(place.key, place.id)


def orphaned(state: ClientState) -> list[Event]:
    """What a move left behind and nobody can be asked to delete, or nobody can tell from the client of somebody else."""
    found = []
    for place in state.places:
        if isinstance(place.there, Ambiguous):
            what, why = (
                ", ".join(place.there.ids),
                "if it was made there for this resource, it stays; delete it by hand",
            )
        elif place.facts is None and not place.home:
            what = place.id or state.client.spec.client_id or ""
            why = "its PocketIDInstance is gone, or is another server by now"
        else:
            continue
        found.append(Event("Warning", "ClientOrphaned", f"client {what} at {place.where.url} is let go: {why}"))
    return found
