"""Order the backends of a Keystone for resolving conflicts.

A backend that is served as declared ranks above one that was edited since, so an edit cannot displace another backend.
"""

from typing import Final

from moorage.keystone.types.backend import (
    CHANGE_HELD_BACK,
    CONFIG_PROJECTED,
    DOMAIN_READY,
    FEDERATION_OBJECTS_READY,
    KeystoneIdentityBackend,
)

SERVED: Final = 0
"""The pods run the declared configuration, or are rolling it out."""
EDITED: Final = 1
"""The pods run an earlier configuration, or logins are still enabled."""
NEW: Final = 2

type Precedence = tuple[int, bool, str, str]


def precedence(backend: KeystoneIdentityBackend) -> Precedence:
    """Return a sort key: served backends first, then those with a ready domain, then the oldest."""
    ready = any(item.type == DOMAIN_READY and item.status == "True" for item in backend.status.conditions)
    return serving_rank(backend), not ready, backend.metadata.creation_timestamp or "", backend.metadata.name


def serving_rank(backend: KeystoneIdentityBackend) -> int:
    """Return SERVED, EDITED or NEW. A terminating backend may have mounted files, whatever its status."""
    rank = EDITED if backend.metadata.deletion_timestamp else NEW
    generation = backend.metadata.generation
    for item in backend.status.conditions:
        if item.type == CONFIG_PROJECTED and (item.status == "True" or item.reason == "WaitingForRollout"):
            current = (item.observed_generation or 0) >= generation
            rank = min(rank, SERVED if current else EDITED)
        elif item.reason == CHANGE_HELD_BACK or (item.type == FEDERATION_OBJECTS_READY and item.status == "True"):
            rank = min(rank, EDITED)
    return rank
