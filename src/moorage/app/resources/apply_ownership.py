"""Prepare an object's field ownership, so that server-side apply removes what a manifest no longer has."""

import json
from functools import reduce
from typing import Any, Final

from moorage.app.connection.cluster import FIELD_MANAGER
from moorage.core.meta import JsonObject, ResourceType, annotations_of, key_of
from moorage.kube.client import Client
from moorage.kube.errors import Conflict
from moorage.runtime.field_ownership import LAST_APPLIED, union

_SERVER_SIDE: Final = (FIELD_MANAGER, "Apply")
_CLIENT_SIDE: Final = ("kubectl-client-side-apply", "Update")
_CONFLICT_RETRIES: Final = 5


async def prepare(client: Client, resource: ResourceType, live: JsonObject, desired: JsonObject) -> None:
    """Take over the fields that a plain `kubectl apply` set, and clear the blocks that the manifest leaves empty.

    kube-apiserver turns a block such as `embedded: {}` into null, and refuses it, if the apply removes its last field.
    """
    for retries_left in reversed(range(_CONFLICT_RETRIES)):
        ours = _entries(live, _SERVER_SIDE, _CLIENT_SIDE)
        fields = _fields(ours)
        cleared = _release_emptied(fields, {"spec": desired.get("spec")})
        if not cleared and not _entries(live, _CLIENT_SIDE):
            return

        entry = {"manager": FIELD_MANAGER, "operation": "Apply", "apiVersion": resource.api_version}
        entries = [other for other in live["metadata"]["managedFields"] if other not in ours]
        entries.append({**entry, "fieldsType": "FieldsV1", "fieldsV1": fields})
        metadata = {"resourceVersion": live["metadata"]["resourceVersion"], "managedFields": entries}

        try:
            await client.patch(resource, key_of(live), {"metadata": metadata, **cleared})
        except Conflict:
            if not retries_left:
                raise
            live = await client.get(resource, key_of(live))
        else:
            return


def removes_fields(live: JsonObject, desired: JsonObject) -> bool:
    """Whether the manifest removes fields that a dry run cannot remove, because it must skip `prepare`."""
    if _release_emptied(_fields(_entries(live, _SERVER_SIDE)), {"spec": desired.get("spec")}):
        return True
    return bool(_entries(live, _CLIENT_SIDE)) and _drops_fields(_last_applied(live), desired)


def has_manifest(live: JsonObject) -> bool:
    """Whether `moorage apply` or `kubectl apply` has set any of the object's fields."""
    return bool(_entries(live, _SERVER_SIDE, _CLIENT_SIDE))


def _entries(live: JsonObject, *managers: tuple[str, str]) -> list[JsonObject]:
    return [
        entry
        for entry in live["metadata"].get("managedFields") or ()
        if (entry.get("manager"), entry.get("operation")) in managers and not entry.get("subresource")
    ]


def _fields(entries: list[JsonObject]) -> JsonObject:
    """Return a copy of all the entries' fields."""
    return reduce(union, (entry.get("fieldsV1") or {} for entry in entries), {})


def _release_emptied(fields: JsonObject, desired: JsonObject) -> JsonObject:
    """Remove from `fields` the contents of each block that is empty in `desired`. Return a patch that clears them."""
    patch = {}
    for name, block in desired.items():
        owned = fields.get(f"f:{name}")
        if not owned or not isinstance(block, dict):
            continue
        if block:
            inner = _release_emptied(owned, block)
        else:
            inner = dict.fromkeys(child.removeprefix("f:") for child in owned if child.startswith("f:"))
            owned.clear()
        if inner:
            patch[name] = inner
    return patch


def _last_applied(live: JsonObject) -> Any:
    try:
        return json.loads(annotations_of(live).get(LAST_APPLIED, "{}"))
    except ValueError:
        return {}


def _drops_fields(old: Any, new: Any) -> bool:
    if isinstance(old, list) and isinstance(new, list):
        return len(old) > len(new) or any(map(_drops_fields, old, new, strict=False))
    if isinstance(old, dict) and isinstance(new, dict):
        return any(_drops_fields(value, new[name]) if name in new else value != {} for name, value in old.items())
    return False
