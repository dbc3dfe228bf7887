"""Keep an instance's data: detach the claims that pocket-id-operator tied to its lifetime, and prevent pruning."""

from typing import Final

from moorage.core.meta import JsonObject, controlled_by, controller_of, key_of, owners_of
from moorage.kube.resources import PVCS, SECRETS
from moorage.pocketid.types.references import MANAGED_BY, OPERATOR
from moorage.runtime.context import ReconcileContext
from moorage.runtime.pruning import no_pruning
from moorage.runtime.pruning_guard import PruningGuard

from .children import NAME_LABEL, selector

PRUNING: Final = PruningGuard({**NAME_LABEL, MANAGED_BY: OPERATOR}, (PVCS, SECRETS))


def controlled_claims(ctx: ReconcileContext, namespace: str, uid: str) -> tuple[JsonObject, ...]:
    """Find the claims whose controller is the given instance. Moorage never creates such a claim."""
    return tuple(claim for claim in ctx.cache.list(PVCS, namespace) if controlled_by(claim, uid))


async def retain(ctx: ReconcileContext, claim: JsonObject) -> JsonObject:
    """Replace the claim's controller reference with the labels that identify a retained volume."""
    instance = controller_of(claim)
    assert instance is not None
    metadata = {
        "resourceVersion": claim["metadata"]["resourceVersion"],
        "labels": {**selector(instance.key.name), MANAGED_BY: OPERATOR},
        "annotations": no_pruning(claim),
        "ownerReferences": [owner for owner in owners_of(claim) if owner["uid"] != instance.uid] or None,
    }
    return await ctx.patch(PVCS, key_of(claim), {"metadata": metadata})


async def retain_all(ctx: ReconcileContext, instance: JsonObject) -> None:
    """Protect the claims of an instance whose spec cannot be parsed."""
    for claim in controlled_claims(ctx, instance["metadata"]["namespace"], instance["metadata"]["uid"]):
        await retain(ctx, claim)
