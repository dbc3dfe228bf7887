"""Kinds, names, labels and ownership of a deployed instance's children.

The volume and encryption key may outlive the instance, so labels identify them instead of a controller reference.
"""

from typing import Final

from moorage.core.meta import JsonObject, Ref, ResourceType, controller_of, owner_reference, owners_of
from moorage.kube.resources import DEPLOYMENTS, PVCS, SECRETS, SERVICES, STATEFUL_SETS
from moorage.pocketid.types.instance import KIND, PocketIDInstance
from moorage.pocketid.types.references import GROUP, MANAGED_BY, OPERATOR

ENCRYPTION_KEY: Final = "-held-encryption-key"
SETTINGS: Final = "-settings"
DATA: Final = "-data"
CACHE: Final = "-cache"
LAST_IMAGE: Final = f"{GROUP}/last-image"
"""Annotation of the data claim: the image that was last chosen for it."""
LAST_INSTANCE: Final = f"{GROUP}/last-instance"
"""Annotation of the data claim: the UID of the instance that chose that image."""
NAME_LABEL: Final = {"app.kubernetes.io/name": "pocket-id"}
HTTP_ROUTES: Final = ResourceType("gateway.networking.k8s.io", "v1", "HTTPRoute", "httproutes")
KINDS: Final = {rt.kind: rt for rt in (SECRETS, PVCS, SERVICES, DEPLOYMENTS, STATEFUL_SETS, HTTP_ROUTES)}


def name_of(instance: PocketIDInstance, suffix: str = "") -> str:
    return instance.metadata.name + suffix


def selector(name: str) -> dict[str, str]:
    return {**NAME_LABEL, "app.kubernetes.io/instance": name}


def labels(instance: PocketIDInstance) -> dict[str, str]:
    """Return the labels for every child. `spec.labels` cannot override the operator's."""
    return {**(instance.spec.labels or {}), **selector(instance.metadata.name), MANAGED_BY: OPERATOR}


def child(instance: PocketIDInstance, api_version: str, kind: str, suffix: str = "") -> JsonObject:
    return _child(instance, api_version, kind, suffix, [_owner(instance)])


def retained_child(instance: PocketIDInstance, api_version: str, kind: str, suffix: str) -> JsonObject:
    """Build a child with irreplaceable data. It is garbage collected only with `deletionPolicy: Delete`."""
    follows = instance.spec.deletion_policy == "Delete"
    return _child(instance, api_version, kind, suffix, [{**_owner(instance), "controller": False}] if follows else [])


def _owner(instance: PocketIDInstance) -> JsonObject:
    return owner_reference(Ref(KIND.resource.api_version, KIND.kind, instance.key, instance.metadata.uid))


def _child(
    instance: PocketIDInstance, api_version: str, kind: str, suffix: str, owners: list[JsonObject]
) -> JsonObject:
    meta: JsonObject = {
        "name": name_of(instance, suffix),
        "namespace": instance.metadata.namespace,
        "labels": labels(instance),
    }
    if instance.spec.annotations:
        meta["annotations"] = dict(instance.spec.annotations)
    if owners:
        meta["ownerReferences"] = owners
    return {"apiVersion": api_version, "kind": kind, "metadata": meta}


def is_retained_by(live: JsonObject, instance: PocketIDInstance) -> bool:
    found = live["metadata"].get("labels") or {}
    ours = {**selector(instance.metadata.name), MANAGED_BY: OPERATOR}
    return controller_of(live) is None and all(found.get(name) == value for name, value in ours.items())


def is_being_collected(live: JsonObject, instance: PocketIDInstance) -> bool:
    """Whether the object is terminating or is owned by an earlier instance of the same name."""
    former = [item for item in owners_of(live) if item.get("kind") == KIND.kind]
    gone = any(item.get("uid") != instance.metadata.uid for item in former)
    return gone or bool(live["metadata"].get("deletionTimestamp"))
