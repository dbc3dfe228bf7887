"""The annotation with which a resource takes over the objects that a lost one has marked on another server."""

from collections.abc import Mapping
from typing import Final

RECLAIM: Final = "moorage.internal/reclaim-from"
"""Its value is the UID of the lost resource, or several with commas. `moorage restore` sets it too."""


def names_owner(annotations: Mapping[str, str], uid: str) -> bool:
    """Whether the annotation names `uid`. It names no later owner, so a copy of it takes nothing from that one.

    Dashes are ignored, because a created domain's ID is its backend's UID without them.
    """
    return uid.replace("-", "") in annotations.get(RECLAIM, "").replace("-", "").split(",")
