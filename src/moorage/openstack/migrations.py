"""Bring stored Keystone and Cinder resources into the shape that the rules expect."""

import json

from moorage.core.meta import JsonObject, ResourceType, annotations_of, is_terminating, key_of, value_at
from moorage.core.pause import is_paused
from moorage.runtime.context import ReconcileContext
from moorage.runtime.field_ownership import LAST_APPLIED

_MODE = ("spec", "database", "tls", "mode")


async def drop_defaulted_tls_mode(ctx: ReconcileContext, resource: ResourceType, obj: JsonObject) -> None:
    """Remove a `mode: require` beside a CA if admission stored it as a default, because it makes the CA useless.

    The stricter connection is then tested like any edit.
    """
    if is_terminating(obj) or is_paused(obj) or not _ignores_ca(obj):
        return

    stored = await ctx.client.get(resource, key_of(obj))  # the cache drops managedFields
    if not _ignores_ca(stored) or _may_be_stated(stored):
        return

    metadata = {"resourceVersion": stored["metadata"]["resourceVersion"]}
    await ctx.patch(resource, key_of(obj), {"metadata": metadata, "spec": {"database": {"tls": {"mode": None}}}})


def _ignores_ca(obj: JsonObject) -> bool:
    return value_at(obj, *_MODE) == "require" and bool(value_at(obj, "spec", "database", "tls", "caBundleSecretRef"))


def _may_be_stated(obj: JsonObject) -> bool:
    """Whether a manifest may have the mode. No field manager owns a value that a webhook has added.

    Client-side apply does not take over a value that is already stored, so only its annotation shows that one.
    """
    field_sets = [entry.get("fieldsV1") for entry in obj["metadata"].get("managedFields") or ()]
    path = [f"f:{name}" for name in _MODE]
    has_owner = any(value_at(fields, *path) is not None for fields in field_sets)
    is_tracked = any(value_at(fields, *path[:-1]) for fields in field_sets)

    applied = json.loads(annotations_of(obj).get(LAST_APPLIED) or "{}")
    return has_owner or not is_tracked or value_at(applied, *_MODE) is not None
