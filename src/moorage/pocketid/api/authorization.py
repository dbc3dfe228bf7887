"""What a namespace that only uses an instance may not make of an API: its own, when others made it.

Enters: a snapshot. Leaves: why it may not, or nothing. Pure. It would delete permissions that others use, and their grants with them, open it to
clients with a metadata document, and delete it with the resource.
"""

from __future__ import annotations

from operator import attrgetter
from typing import Final

from moorage.pocketid.tenancy import authorization
from moorage.pocketid.tenancy.authorization import Birth, taken_over

from .state import ApiState

BIRTH: Final = Birth("API", "apiID", attrgetter("name"))


def overreach(state: ApiState) -> str:
    """Why the namespace of this API may not have it; "" when it may."""
    return taken_over(state, BIRTH)


def is_made_here(state: ApiState) -> bool:
    """Whether what was found can only be ours, whatever the status remembers."""
    return authorization.is_newborn(state, BIRTH)
