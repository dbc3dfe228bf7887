"""Children that outlive their resource unless its deletion policy is Delete (ADR 0017).

Such a child has an owner reference only under that policy. Otherwise its labels identify it, also to the next resource
of the same name.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from moorage.core.meta import (
    JsonObject,
    Ref,
    ResourceType,
    annotations_of,
    controlled_by,
    controller_of,
    is_terminating,
    owner_reference,
    owners_of,
)

from .clusters import owners as target_owners
from .pruning import no_pruning


@dataclass(frozen=True, slots=True)
class PatchOwner:
    """Add or remove a child's owner reference with a merge patch, guarded by its resourceVersion."""

    resource: ResourceType
    live: JsonObject = field(repr=False)
    patch: JsonObject = field(repr=False)


@dataclass(frozen=True, slots=True)
class Retention:
    """The deletion policy of one resource. `labels` are those that it gives its children."""

    owner: Ref
    labels: Mapping[str, str]
    delete: bool

    def includes(self, live: JsonObject) -> bool:
        """Whether the object is a child of this resource, or was retained from an earlier one of the same name."""
        if controller_of(live) is not None:
            return controlled_by(live, self.owner.uid)
        return self.labels.items() <= (live["metadata"].get("labels") or {}).items()

    def apply_to(self, manifest: JsonObject) -> JsonObject:
        """Remove the owner reference from a child's manifest, unless the policy is Delete."""
        if self.delete:
            return manifest
        return {**manifest, "metadata": {k: v for k, v in manifest["metadata"].items() if k != "ownerReferences"}}

    def correction(self, resource: ResourceType, live: JsonObject | None) -> PatchOwner | None:
        """Return the patch that makes a child follow the policy, if it does not yet."""
        if live is None or is_terminating(live) or not self.includes(live):
            return None
        if controlled_by(live, self.owner.uid) == self.delete:
            return None
        others = [item for item in owners_of(live) if item["uid"] != self.owner.uid]
        metadata: JsonObject = {"resourceVersion": live["metadata"]["resourceVersion"]}
        if self.delete:
            metadata["ownerReferences"] = [*others, owner_reference(self.owner)]
        else:
            metadata["ownerReferences"] = others or None
            metadata["annotations"] = no_pruning(live)
            # On a target cluster, these labels and the annotation stand for the reference.
            metadata["labels"] = {**self.labels, **dict.fromkeys(target_owners.owner_labels(self.owner))}
            if target_owners.IDENTITY in annotations_of(live):
                metadata["annotations"][target_owners.IDENTITY] = None
        return PatchOwner(resource, live, {"metadata": metadata})
