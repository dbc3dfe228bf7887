"""Server-side apply: merge an applied configuration into the stored object. The caller defaults and validates it."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from moorage.apiserver.apply.compare import Difference, difference
from moorage.apiserver.apply.fieldmanagers import APPLY, BEFORE_FIRST_APPLY, UPDATE, Manager, Managers, Owned, encode
from moorage.apiserver.apply.fieldset import FieldSet, compact
from moorage.apiserver.apply.ownership import (
    UNOWNED,
    cleaned,
    conflict_texts,
    conflicts_of,
    hand_over,
    ignored_fields,
    known,
    union_of,
)
from moorage.apiserver.apply.track import decoded, plain, settled
from moorage.apiserver.apply.typecheck import join_errors, type_errors
from moorage.apiserver.apply.values import BadValue, fields_of, merge, remove, with_named
from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject
from moorage.schema.patch.types import TypeMap

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


class ApplyConflict(Exception):
    """Other managers own fields that would change (409). `causes` has a (field path, message) pair for each."""

    def __init__(self, causes: tuple[tuple[str, str], ...], message: str) -> None:
        self.causes = causes
        self.message = message
        super().__init__(message)


class ApplyInvalid(Exception):
    """The applied configuration is malformed (400)."""


@dataclass(frozen=True)
class _Write:
    manager: Manager
    types: TypeMap
    version: str
    time: str


def apply_object(
    live: JsonObject | None,
    applied: JsonObject,
    *,
    manager: str,
    force: bool,
    types: TypeMap,
    now: str,
    subresource: str = "",
) -> JsonObject:
    """Return the object after an apply. It equals `live` if neither fields nor owners change.

    Fields that this manager applied before and now omits are removed, unless another manager owns them.

    Args:
        live: the stored object, or None to create one.
        now: an RFC 3339 UTC time with whole seconds.

    Raises:
        ApplyConflict: without `force`, a field that another manager owns would change.
        ApplyInvalid: managedFields were sent, or an associative list has duplicate or missing keys.
    """
    if (applied.get("metadata") or {}).get("managedFields"):
        raise ApplyInvalid("metadata.managedFields must be nil")
    write = _Write(Manager(manager, APPLY, subresource), types, applied["apiVersion"], now)
    stored = _stored(live, applied)
    managers = _managers(live, write)
    before = managers.get(write.manager)
    ignored = ignored_fields(types, subresource)
    desired = remove(types.root, applied, ignored)
    if errors := list(type_errors(types.root, applied)):
        raise ApplyInvalid(f"failed to create typed patch object ({_title(applied)}): {join_errors(errors)}")
    try:
        merged, managers, changed = _applied(stored, desired, write, managers)
    except BadValue as bad:
        raise ApplyInvalid(f"failed to create typed live object ({_title(applied)}): {bad}") from bad
    changed = changed.outside(ignored)
    found = conflicts_of(managers, changed.taken, write.manager)
    if found and not force:
        found = _beyond_last_applied(found, live, write)
    if found and not force:
        raise ApplyConflict(*conflict_texts(found))
    managers = cleaned(hand_over(managers, changed, write.manager))
    if not changed:
        merged = stored
        managers = _undated(managers, write.manager, before)
    result = copied(merged)
    if live is not None:
        _note_last_applied(result, applied, write)
    result["metadata"]["managedFields"] = encode(managers)
    if not result["metadata"]["managedFields"]:
        del result["metadata"]["managedFields"]
    return settled(live, result)


def _beyond_last_applied(
    found: list[tuple[Manager, FieldSet]], live: JsonObject | None, write: _Write
) -> list[tuple[Manager, FieldSet]]:
    """Drop conflicts on fields from kubectl's client-side apply, which kubectl may take over."""
    text = ((live or {}).get("metadata", {}).get("annotations") or {}).get(LAST_APPLIED)
    if write.manager.name != "kubectl" or not text:
        return found
    try:
        declared = fields_of(write.types.root, json.loads(text))
    except ValueError, AttributeError, TypeError:
        return found
    return [(manager, rest) for manager, fields in found if (rest := fields.difference(declared))]


def _undated(managers: Managers, manager: Manager, before: Owned | None) -> Managers:
    """Restore the time of the manager's previous apply, or clear it if there was none.

    An apply that changes no field must not update the time.
    """
    if manager not in managers:
        return managers
    return {**managers, manager: replace(managers[manager], time=before.time if before is not None else "")}


def _stored(live: JsonObject | None, applied: JsonObject) -> JsonObject:
    if live is None:
        return {"apiVersion": applied["apiVersion"], "kind": applied["kind"], "metadata": {}}
    return plain(live)


def _managers(live: JsonObject | None, write: _Write) -> Managers:
    """Return the stored managers. An untracked object's fields are assigned to `before-first-apply`."""
    if live is None:
        return {}
    managers = known(decoded(live), write.version, write.types)
    if managers or live["metadata"].get("managedFields"):
        return managers
    everything = difference(write.types.root, {"metadata": {}}, plain(live)).taken
    return cleaned(
        {Manager(BEFORE_FIRST_APPLY, UPDATE, "", write.version): Owned(everything, write.version, write.time)}
    )


def _applied(
    stored: JsonObject, desired: JsonObject, write: _Write, managers: Managers
) -> tuple[JsonObject, Managers, Difference]:
    """Return the merged and pruned object, the updated managers and the changes."""
    root = write.types.root
    merged = merge(root, stored, desired)
    before = managers.get(write.manager)
    claim = fields_of(root, desired).difference(UNOWNED)
    claimed = {**managers, write.manager: Owned(claim, write.version, write.time)}
    if before is not None and not claim.covers(before.fields):
        merged = _prune(merged, before.fields, claimed, write.types)
    return merged, claimed, difference(root, stored, merged)


def _prune(merged: JsonObject, last: FieldSet, managers: Managers, types: TypeMap) -> JsonObject:
    """Remove the fields that the manager no longer applies, unless others own them."""
    root = types.root
    named_last = with_named(root, last)
    named_last = FieldSet(named_last.members - {"f:metadata"}, named_last.children)  # never prune metadata itself
    bare = remove(root, merged, named_last)
    owned = with_named(root, union_of(managers.values()))
    whole = with_named(root, fields_of(root, merged))
    kept = with_named(root, fields_of(root, bare))
    bare = remove(root, merged, whole.difference(kept).difference(owned))
    kept = with_named(root, fields_of(root, bare))
    pruned: JsonObject = remove(root, merged, whole.difference(kept).intersection(named_last))
    return pruned


def _note_last_applied(result: JsonObject, applied: JsonObject, write: _Write) -> None:
    """Keep kubectl's annotation current, so that users can return to client-side apply."""
    annotations = result["metadata"].get("annotations") or {}
    if write.manager.name == "kubectl" and not write.manager.subresource and LAST_APPLIED in annotations:
        annotations[LAST_APPLIED] = compact(applied) + "\n"


def _title(obj: Mapping[str, Any]) -> str:
    metadata = obj.get("metadata") or {}
    version = str(obj.get("apiVersion"))
    full = version if "/" in version else f"/{version}"
    return f"{metadata.get('namespace', '')}/{metadata.get('name', '')}; {full}, Kind={obj.get('kind')}"
