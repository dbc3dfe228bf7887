"""Find the cluster that runs an object's children, and report when it is unavailable."""

from dataclasses import dataclass
from typing import Final

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.meta import JsonObject, Key, ResourceType, annotations_of, is_terminating, status_of, text_at
from moorage.runtime.cache_reader import Caches

CLUSTERS_NAMESPACE: Final = "c5c3-clusters"
"""The default namespace of the Secrets that register target clusters."""
REMOTE_CHILDREN: Final = "openstack.c5c3.io/remote-children"
"""The finalizer that replaces garbage collection, which does not cross clusters."""
UNAVAILABLE: Final = "TargetClusterUnavailable"
ABANDONED: Final = "RemoteChildrenAbandoned"


@dataclass(frozen=True, slots=True)
class Parent:
    """The object in the same namespace that `spec.<reference>.name` names, unless the reference has another `kind`."""

    resource: ResourceType
    reference: str


@dataclass(frozen=True, slots=True)
class Placement:
    """Declares that a kind's children may run on a target cluster.

    Args:
        condition: turns False, with Ready, while the target is unavailable. Other conditions keep their values.
        parent: the object whose `spec.targetClusterRef` applies, and which owns the children. None is the object
            itself.
        abandoned: the reason of the warning event when a deletion gives up on the target.
        left_behind: the consequence that this event describes.
        force_release: an annotation that, set to "true", makes a deletion give up at once.
        optional_children: uncached kinds of children, which the target may not serve.
    """

    condition: str = "Ready"
    parent: Parent | None = None
    abandoned: str = ABANDONED
    left_behind: str = "its objects there were not deleted"
    force_release: str = ""
    optional_children: tuple[ResourceType, ...] = ()

    def cluster(self, obj: JsonObject, caches: Caches) -> str:
        """Return the target cluster's name, or "" for the management cluster and for a missing parent."""
        return text_at(self._owner(obj, caches), "spec", "targetClusterRef", "name")

    def is_placed(self, obj: JsonObject, caches: Caches) -> bool:
        """Whether the children's owner has been reconciled on its target.

        Only the status proves that, because a resource's author can write its finalizer too.
        """
        stored = conditions.from_wire(status_of(self._owner(obj, caches)).get("conditions"))
        return any(item.type != "Ready" and item.reason != UNAVAILABLE for item in stored)

    def _owner(self, obj: JsonObject, caches: Caches) -> JsonObject:
        if self.parent is None:
            return obj
        if text_at(obj, "spec", self.parent.reference, "kind") not in ("", self.parent.resource.kind):
            return {}

        key = Key(obj["metadata"].get("namespace", ""), text_at(obj, "spec", self.parent.reference, "name"))
        return caches.get(self.parent.resource, key) or {}

    def is_forced(self, obj: JsonObject) -> bool:
        return is_terminating(obj) and annotations_of(obj).get(self.force_release) == "true"

    def unavailable(self, obj: JsonObject, message: str) -> tuple[Condition, ...]:
        """Overlay the stored conditions with the reason why the target cannot be used."""
        cause = conditions.false(self.condition, UNAVAILABLE, message)
        changed = {"Ready": conditions.aggregate([cause], [cause.type]), cause.type: cause}
        stored = conditions.from_wire(status_of(obj).get("conditions"))
        return (*(item for item in stored if item.type not in changed), *reversed(changed.values()))


@dataclass(frozen=True, slots=True)
class Unavailable:
    """A target that cannot be used. Without a `problem`, it is still connecting."""

    problem: str = ""


def is_built_in(group: str) -> bool:
    """Whether an API group belongs to Kubernetes."""
    return "." not in group or group.endswith(".k8s.io")
