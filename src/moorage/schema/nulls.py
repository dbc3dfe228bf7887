"""Handle the nulls of server-side apply, which gives the same result for `tls: {}` and for `tls: null`."""

from collections.abc import Iterator
from typing import Any

from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject, value_at

from .node import Node

_Path = tuple[str, ...]


def with_emptied_blocks(root: Node, obj: JsonObject, old: JsonObject | None) -> JsonObject:
    """Return a copy with `{}` for each block that kube-apiserver turned into null by removing its last field.

    Defaulting would drop such a block, although an empty block can mean something else than a missing one.
    """
    restored = copied(obj)
    for parent, path in _nulls_in_spec(root, restored):
        before = value_at(old, *path)
        if before and isinstance(before, dict) and _is_applied(obj, path):
            parent[path[-1]] = {}
    return restored


def without_nulls(root: Node, obj: JsonObject) -> JsonObject:
    """Return a copy without the null fields of the spec, which mean the same as missing ones in a new object."""
    cleaned = copied(obj)
    for parent, path in _nulls_in_spec(root, cleaned):
        del parent[path[-1]]
    return cleaned


def _nulls_in_spec(root: Node, obj: JsonObject) -> list[tuple[JsonObject, _Path]]:
    return [(parent, path) for parent, path in _nulls(root, obj, ()) if path[0] == "spec"]


def _nulls(node: Node, value: Any, path: _Path) -> Iterator[tuple[JsonObject, _Path]]:
    """Yield the parent and the path of each declared field that is null. In a free-form block, null is a value."""
    if not isinstance(value, dict):
        return

    for name, item in value.items():
        child = node.child(name)
        if child is None or child.nullable:
            continue

        if item is None:
            yield value, (*path, name)
        else:
            yield from _nulls(child, item, (*path, name))


def _is_applied(obj: JsonObject, path: _Path) -> bool:
    """Whether the field is in the manifest of a server-side apply. Otherwise that manifest has removed it."""
    entries = obj["metadata"].get("managedFields") or ()
    applied = (entry.get("fieldsV1") for entry in entries if entry.get("operation") == "Apply")
    return any(value_at(fields, *(f"f:{name}" for name in path)) is not None for fields in applied)
