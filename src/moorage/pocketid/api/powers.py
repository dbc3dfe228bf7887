"""What a namespace that only uses an instance may not make of an API: its own, when others made it.

Enters: a snapshot. Leaves: why it may not, or nothing. Pure. It would delete permissions that others use, and their grants with them, open it to
clients with a metadata document, and delete it with the resource.
"""

from __future__ import annotations

from operator import attrgetter
from typing import Final

from moorage.pocketid import powers
from moorage.pocketid.powers import Birth, taken_over

from .seen import Seen

BIRTH: Final = Birth("API", "apiID", attrgetter("name"))


def overreach(seen: Seen) -> str:
    """Why the namespace of this API may not have it; "" when it may."""
    return taken_over(seen, BIRTH)


def is_made_here(seen: Seen) -> bool:
    """Whether what was found can only be ours, whatever the status remembers."""
    return powers.is_newborn(seen, BIRTH)
