"""Compute JSON patches (RFC 6902) and merge patches (RFC 7386)."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from moorage.core.meta import JsonObject


def merge_patch(old: Mapping[str, Any], new: Mapping[str, Any]) -> JsonObject:
    """Return the merge patch from `old` to `new`. Lists are replaced whole."""
    patch: JsonObject = {name: None for name in old if name not in new}
    for name, value in new.items():
        before = old.get(name)
        if name in old and before == value:
            continue
        if isinstance(before, Mapping) and isinstance(value, Mapping):
            patch[name] = merge_patch(before, value)
        else:
            patch[name] = value
    return patch


def without_nulls(value: Mapping[str, Any]) -> JsonObject:
    """Remove null fields recursively, as the API server does."""
    return {
        name: without_nulls(item) if isinstance(item, Mapping) else item
        for name, item in value.items()
        if item is not None
    }


def pruned(sent: Any, kept: Any, path: str) -> Iterable[str]:
    """Yield the paths that a patch set but the server's response lacks."""
    if isinstance(sent, dict) and isinstance(kept, dict):
        for name, value in sent.items():
            if value is not None and name not in kept:
                yield f"{path}.{name}"
            elif value != kept.get(name):
                yield from pruned(value, kept[name], f"{path}.{name}")
    elif isinstance(sent, list) and isinstance(kept, list):
        for one, other in zip(sent, kept, strict=False):
            yield from pruned(one, other, f"{path}[]")


def json_patch(old: Any, new: Any, path: str = "") -> Iterable[JsonObject]:
    if isinstance(old, dict) and isinstance(new, dict):
        for name in old.keys() - new.keys():
            yield {"op": "remove", "path": f"{path}/{_escape(name)}"}
        for name, value in new.items():
            where = f"{path}/{_escape(name)}"
            if name in old:
                yield from json_patch(old[name], value, where)
            else:
                yield {"op": "add", "path": where, "value": value}
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for position, (before, after) in enumerate(zip(old, new, strict=True)):
            yield from json_patch(before, after, f"{path}/{position}")
    elif old != new or type(old) is not type(new):
        yield {"op": "replace", "path": path, "value": new}


def _escape(name: str) -> str:
    return name.replace("~", "~0").replace("/", "~1")
