"""Refuse to take over objects that belong to someone else, and say how to free their names without losing data."""

from typing import Final

from moorage.core.errors import TransportError
from moorage.core.meta import JsonObject, Key, Ref, ResourceType, controller_of, key_of

_USE_HOST: Final = "Or use spec.database.host instead of clusterRef, which needs no such object"
_PRECAUTIONS: Final = {
    "Database": "set its spec.cleanupPolicy to Skip, or mariadb-operator drops the database with its data",
    "User": "set its spec.cleanupPolicy to Skip, or mariadb-operator drops the account",
    "Grant": "set its spec.cleanupPolicy to Skip, or mariadb-operator revokes the privileges",
    "PushSecret": "set its spec.deletionPolicy to None, or the copy in the secret store may be erased",
    "Certificate": "save a copy of its Secret, which is no longer renewed and may be deleted with it",
    "PersistentVolumeClaim": "back up its data, because the volume may be erased",
    "Secret": "save a copy, because it may hold the only copy of a key or password",
    "Deployment": "back up any data that its pods keep outside a persistent volume",
    "StatefulSet": "back up the data of its pods, because their volumes may be deleted with it",
}
"""What to do before deleting an object of a kind, and why."""


class ForeignObject(TransportError):
    """An object with the desired name exists but is not ours."""

    def __init__(self, rt: ResourceType, key: Key, owner: Ref | None, *, of_predecessor: bool = False) -> None:
        if owner is not None and of_predecessor:
            why = f"it belongs to an earlier {owner.kind} of the same name"
            fix = f"Wait until Kubernetes has removed it. If it stays, {_precaution(rt.kind)}. Then delete it"
        else:
            why = f"it exists and is controlled by {f'{owner.kind} {owner.key.name}' if owner else 'an unknown owner'}"
            fix = name_conflict_advice(rt.kind, owner)

        super().__init__(f"{rt.kind} {key}", why, fix)
        self.key = key


def name_conflict_advice(kind: str, owner: Ref | None) -> str:
    """Say what to do about another's object that has the name of a child. Its `owner` would only create it again."""
    if owner is not None:
        advice = f"Leave it to {owner.kind} {owner.key.name}, and choose another name for this resource if it is new"
    else:
        advice = f"If nothing else needs it, first {_precaution(kind)}. Then delete it"

    return f"{advice}. {_USE_HOST}" if kind in ("Database", "User", "Grant") else advice


def _precaution(kind: str) -> str:
    return _PRECAUTIONS.get(kind, "save a copy of it")


def is_predecessors(live: JsonObject, desired: JsonObject) -> bool:
    """Whether `live` is controlled by a deleted resource that had the kind and name of the controller of `desired`."""
    ours, theirs = controller_of(desired), controller_of(live)
    if ours is None or theirs is None:
        return False
    return (theirs.kind, theirs.key) == (ours.kind, ours.key) and theirs.uid != ours.uid


def foreign_object(rt: ResourceType, live: JsonObject, desired: JsonObject) -> ForeignObject:
    """Describe the conflict between a child and the `live` object that has its name."""
    return ForeignObject(rt, key_of(live), controller_of(live), of_predecessor=is_predecessors(live, desired))


def refuse_foreign(rt: ResourceType, live: JsonObject, desired: JsonObject) -> None:
    """Raise ForeignObject if `desired` has a controller and `live` has another one or none."""
    ours = controller_of(desired)
    if ours is None:
        return
    theirs = controller_of(live)
    if theirs is None or theirs.uid != ours.uid:
        raise foreign_object(rt, live, desired)
