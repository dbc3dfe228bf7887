"""Detach volume claims that pocket-id-operator tied to the lifetime of their instance."""

from __future__ import annotations

from moorage.core.meta import JsonObject, controlled_by, controller_of, key_of, owners_of
from moorage.kube.resources import PVCS
from moorage.pocketid.references import MANAGED_BY, OPERATOR
from moorage.runtime.world import World

from .children import selector


def controlled_claims(world: World, namespace: str, uid: str) -> tuple[JsonObject, ...]:
    """Find the claims whose controller is the given instance. Moorage never creates such a claim."""
    return tuple(claim for claim in world.cache.list(PVCS, namespace) if controlled_by(claim, uid))


async def retain(world: World, claim: JsonObject) -> JsonObject:
    """Replace the claim's controller reference with the labels that identify a retained volume."""
    instance = controller_of(claim)
    assert instance is not None
    metadata = {
        "resourceVersion": claim["metadata"]["resourceVersion"],
        "labels": {**selector(instance.key.name), MANAGED_BY: OPERATOR},
        "ownerReferences": [owner for owner in owners_of(claim) if owner["uid"] != instance.uid] or None,
    }
    return await world.patch(PVCS, key_of(claim), {"metadata": metadata})


async def retain_all(world: World, instance: JsonObject) -> None:
    """Protect the claims of an instance whose spec cannot be parsed."""
    for claim in controlled_claims(world, instance["metadata"]["namespace"], instance["metadata"]["uid"]):
        await retain(world, claim)
