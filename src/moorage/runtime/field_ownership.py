"""Move the ownership of fields between field managers."""

from typing import TYPE_CHECKING, Final

from moorage.core.meta import JsonObject, ResourceType, key_of

if TYPE_CHECKING:
    from .context import ReconcileContext

LAST_APPLIED: Final = "kubectl.kubernetes.io/last-applied-configuration"
_HANDOVER_MANAGER: Final = "moorage-handover"
_REPLACED: Final = ("f:spec", "f:data")


async def hand_over(ctx: ReconcileContext, rt: ResourceType, live: JsonObject, fields: JsonObject) -> JsonObject:
    """Apply the fields' current values under another manager. Raises Conflict if the object has changed."""
    metadata = {name: live["metadata"][name] for name in ("name", "namespace", "resourceVersion")}
    stored = await ctx.client.apply(rt, {"metadata": metadata, **fields}, field_manager=_HANDOVER_MANAGER)
    ctx.cache.note(rt, stored)
    return stored


async def take_over(ctx: ReconcileContext, rt: ResourceType, live: JsonObject) -> JsonObject:
    """Make this process the only manager of an object's spec. No value changes, so no pod restarts.

    Server-side apply keeps the fields of other managers, which would mix another operator's containers, probes and
    volumes into ours.
    """
    stored = await ctx.client.get(rt, key_of(live))  # the cache drops managedFields
    ours: JsonObject = {}
    entries = []
    for entry in stored["metadata"].get("managedFields") or ():
        fields = dict(entry.get("fieldsV1") or {})
        if not entry.get("subresource"):
            mine = (entry.get("manager"), entry.get("operation")) == (ctx.client.field_manager, "Apply")
            ours = union(ours, {name: fields.pop(name) for name in list(fields) if mine or name in _REPLACED})
        if fields:
            entries.append({**entry, "fieldsV1": fields})
    manager = {"manager": ctx.client.field_manager, "operation": "Apply", "apiVersion": rt.api_version}
    entries.append({**manager, "fieldsType": "FieldsV1", "fieldsV1": ours})
    metadata = {"resourceVersion": stored["metadata"]["resourceVersion"], "managedFields": entries}
    return await ctx.patch(rt, key_of(live), {"metadata": metadata})


def union(first: JsonObject, second: JsonObject) -> JsonObject:
    """Merge two field sets of `managedFields`."""
    return {name: union(first.get(name, {}), second.get(name, {})) for name in {**first, **second}}
