"""Translate between owner references and the labels that replace them on a target cluster.

The target's garbage collector would delete an object whose owner it cannot find.
"""

from typing import Final

from moorage.core.meta import JsonObject, Key, Ref, controller_of, owner_reference, owners_of

from .placement import is_built_in

KIND: Final = "openstack.c5c3.io/owner-kind"
NAME: Final = "openstack.c5c3.io/owner-name"
NAMESPACE: Final = "openstack.c5c3.io/owner-namespace"
IDENTITY: Final = "moorage.internal/owner"
"""Annotation with `apiVersion/uid`, which tells apart owners of the same name, such as on two management clusters."""


def owner_labels(owner: Ref) -> dict[str, str]:
    return {KIND: owner.kind, NAME: owner.key.name, NAMESPACE: owner.key.namespace}


def managing_owner(obj: JsonObject) -> Ref | None:
    """Return the object's controller if it lives on the management cluster."""
    owner = controller_of(obj)
    return None if owner is None or _is_on_target(owner.api_version) else owner


def to_target(obj: JsonObject) -> JsonObject:
    """Replace references to the management cluster with labels."""
    if not owners_of(obj):
        return obj
    meta = dict(obj["metadata"])
    if kept := [item for item in meta.pop("ownerReferences") if _is_on_target(item["apiVersion"])]:
        meta["ownerReferences"] = kept
    if (owner := managing_owner(obj)) is not None:
        meta["labels"] = {**(meta.get("labels") or {}), **owner_labels(owner)}
        meta["annotations"] = {**(meta.get("annotations") or {}), IDENTITY: f"{owner.api_version}/{owner.uid}"}
    return {**obj, "metadata": meta}


def from_target(obj: JsonObject) -> JsonObject:
    """Restore the reference that the labels stand for, unless the object has a controller on the target."""
    meta = obj.get("metadata") or {}
    labels = meta.get("labels") or {}
    api_version, _, uid = (meta.get("annotations") or {}).get(IDENTITY, "").rpartition("/")
    if not (uid and labels.get(KIND) and labels.get(NAME)) or labels.get(NAMESPACE) != meta.get("namespace"):
        return obj
    if controller_of(obj) is not None:
        return obj
    owner = Ref(api_version, labels[KIND], Key(labels[NAMESPACE], labels[NAME]), uid)
    return {**obj, "metadata": {**meta, "ownerReferences": [owner_reference(owner), *owners_of(obj)]}}


def _is_on_target(api_version: str) -> bool:
    return is_built_in(api_version.rpartition("/")[0])
