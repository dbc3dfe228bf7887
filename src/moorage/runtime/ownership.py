"""Refuse to take over objects that belong to someone else."""

from __future__ import annotations

from moorage.core.errors import TransportError
from moorage.core.meta import JsonObject, Key, Ref, ResourceType, controller_of, key_of


class ForeignObject(TransportError):
    """An object with the desired name exists but is not ours."""

    code = "foreign_object"

    def __init__(self, rt: ResourceType, key: Key, owner: Ref | None) -> None:
        whose = f"{owner.kind} {owner.key.name}" if owner else "an unknown owner"
        super().__init__(f"{rt.kind} {key}", f"it exists and is controlled by {whose}", "Delete or rename it")
        self.resource = rt
        self.key = key
        self.owner = owner


def refuse_foreign(rt: ResourceType, live: JsonObject, desired: JsonObject) -> None:
    """Raise ForeignObject if `desired` has a controller and `live` has another one or none."""
    ours = controller_of(desired)
    if ours is None:
        return
    theirs = controller_of(live)
    if theirs is None or theirs.uid != ours.uid:
        raise ForeignObject(rt, key_of(live), theirs)
