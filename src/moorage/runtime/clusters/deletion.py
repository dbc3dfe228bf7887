"""Delete a resource's children on its target cluster, or decide to leave them."""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Final

from moorage.core.meta import JsonObject, Ref, ResourceType, controlled_by, is_terminating
from moorage.kube.errors import Forbidden, NotFound

from .owners import owner_labels
from .placement import is_built_in

if TYPE_CHECKING:
    from moorage.runtime.context import ReconcileContext

ABANDON_AFTER: Final = timedelta(minutes=5)


def gives_up(obj: JsonObject, failing_since: datetime, now: datetime) -> bool:
    """Whether both the deletion and the failure are old enough.

    The second window keeps a restarted operator from abandoning children at its first failed attempt.
    """
    requested = obj["metadata"].get("deletionTimestamp")
    return bool(requested) and now - max(datetime.fromisoformat(requested), failing_since) >= ABANDON_AFTER


async def sweep(ctx: ReconcileContext, owner: Ref, optional: Sequence[ResourceType] = ()) -> int:
    """Delete the owner's children of the cached and `optional` types, and return their number.

    The cache may lag, so this lists.
    """
    selector = ",".join(f"{name}={value}" for name, value in owner_labels(owner).items())
    deleted = 0
    for rt in (*(rt for rt in ctx.cache.types if is_built_in(rt.group)), *optional):
        try:
            children = (await ctx.client.list(rt, owner.key.namespace, labels=selector)).items
        except NotFound, Forbidden:
            if rt in optional:
                continue
            raise
        for child in children:
            if controlled_by(child, owner.uid) and not is_terminating(child):
                await ctx.delete(rt, child, propagation="Background")
                deleted += 1
    return deleted
