"""What a namespace that only uses an instance may not make of a group: its own, when others made it.

Enters: a snapshot. Leaves: why it may not, or nothing. Pure. Empty or not: a client may be restricted to a group that nobody is in yet.
"""

from __future__ import annotations

from operator import attrgetter
from typing import Final

from moorage.pocketid.tenancy import authorization
from moorage.pocketid.tenancy.authorization import Birth, taken_over

from .state import GroupState

BIRTH: Final = Birth("group", "groupID", attrgetter("friendly_name"))


def overreach(state: GroupState) -> str:
    """Why the namespace of this group may not have it; "" when it may."""
    return taken_over(state, BIRTH)


def is_made_here(state: GroupState) -> bool:
    """Whether what was found can only be ours, whatever the status remembers."""
    return authorization.is_newborn(state, BIRTH)
