"""Create and prune content-hashed Secrets and ConfigMaps, and tell when a rollout has finished."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from moorage.core.meta import JsonObject, Ref, ResourceType, controlled_by, controller_of, key_of, status_of
from moorage.kube.errors import AlreadyExists
from moorage.kube.resources import CONFIG_MAPS, SECRETS

from .ownership import foreign_object

if TYPE_CHECKING:
    from .context import ReconcileContext

KEEP = 3
"""Old generations kept for rollback."""

_TYPES = {"Secret": SECRETS, "ConfigMap": CONFIG_MAPS}


async def ensure_bundle(ctx: ReconcileContext, manifest: JsonObject) -> JsonObject:
    """Create an immutable bundle unless it exists. Raises ForeignObject if the name belongs to someone else."""
    rt = _TYPES[manifest["kind"]]
    key = key_of(manifest)
    live = await ctx.read(rt, key) if ctx.cache.holds(rt) else None
    if live is None:
        try:
            return await ctx.create(rt, manifest)
        except AlreadyExists:
            live = await ctx.client.get(rt, key)
            ctx.cache.note(rt, live)
    owner = controller_of(manifest)
    if owner is None or not controlled_by(live, owner.uid):
        raise foreign_object(rt, live, manifest)
    return live


async def prune(
    ctx: ReconcileContext,
    rt: ResourceType,
    base: str,
    current: str | None,
    *,
    owner: Ref,
    keep: int = KEEP,
    confidential: tuple[str, ...] = (),
) -> tuple[str, ...]:
    """Delete all but the newest `keep` old generations that `owner` controls, and return their names.

    Call it only after every pod uses `current`.

    Args:
        confidential: suffixes of data keys. A generation with an outdated value under one of them is never kept.
    """
    listed = ctx.cache.reflector(rt).peek_all(owner.key.namespace)
    read = [await ctx.read(rt, key_of(obj)) for obj in listed if _is_generation(obj, base, owner)]
    found = [obj for obj in read if obj is not None and _is_generation(obj, base, owner)]
    present = next((obj.get("data") or {} for obj in found if obj["metadata"]["name"] == current), {})
    old = [obj for obj in found if obj["metadata"]["name"] != current]
    old.sort(key=lambda obj: (obj["metadata"].get("creationTimestamp", ""), obj["metadata"]["name"]), reverse=True)
    kept = [obj for obj in old if _agrees(obj.get("data") or {}, present, confidential)][:keep]
    gone = [obj for obj in old if obj not in kept]
    for obj in gone:
        await ctx.delete(rt, obj)
    return tuple(obj["metadata"]["name"] for obj in gone)


def _agrees(data: Mapping[str, str], present: Mapping[str, str], confidential: tuple[str, ...]) -> bool:
    """Whether all of a generation's confidential values are still in use."""
    return all(present.get(key) == data[key] for key in data if key.endswith(confidential)) if confidential else True


def _is_generation(obj: JsonObject, base: str, owner: Ref) -> bool:
    head, _, tail = obj["metadata"]["name"].rpartition("-")
    is_hash = len(tail) == 8 and all(char in "0123456789abcdef" for char in tail)
    return head == base and is_hash and controlled_by(obj, owner.uid)


def rolled_out(deployment: JsonObject | None) -> bool:
    """Whether all pods use the current template and are ready."""
    return _all_are(deployment, "replicas", "updatedReplicas", "readyReplicas")


def replaced(deployment: JsonObject | None) -> bool:
    """Whether all pods use the current template, ready or not."""
    return _all_are(deployment, "replicas", "updatedReplicas")


def _all_are(deployment: JsonObject | None, *counted: str) -> bool:
    if deployment is None:
        return False
    status: Mapping[str, Any] = status_of(deployment)
    if int(status.get("observedGeneration", 0)) < int(deployment["metadata"].get("generation", 0)):
        return False
    desired = int((deployment.get("spec") or {}).get("replicas", 1))
    return all(int(status.get(name, 0)) == desired for name in counted)
