"""What the status is to say of a client that is on its way to another instance, so that whatever is made there is known and can be left again.

Enters: a snapshot. Leaves: an entry of `status.moving`, or nothing. Pure. It is written before anything is made. Source: spec/pocketid.md 3.3, 7.2.
"""

from __future__ import annotations

from moorage.pocketid.oidcclient.lookups import Absent, Found
from moorage.pocketid.oidcclient.state import ClientState
from moorage.pocketid.types.client_status import Elsewhere
from moorage.pocketid.types.references import BoundInstance

from .authorization import overreach
from .desired import own_id


def stop_of(state: ClientState) -> Elsewhere | None:
    """What the status is to say of the instance that the client is on its way to; None when it goes nowhere.

    An id that a person chose tells of a client only once it was seen there and is ours: before, it may be anybody's.
    """
    instance = state.instance
    if not state.left_behind or instance is None or state.held_back or overreach(state):
        return state.way
    if isinstance(state.look, Found):
        id: str | None = state.look.client.id
    elif isinstance(state.look, Absent) and not (state.client.spec.is_document or state.groups.faults):
        id = own_id(state)
    else:
        return state.way
    where = BoundInstance(namespace=instance.key.namespace, name=instance.key.name, url=instance.url)
    return Elsewhere(instance=where, client_id=id)
