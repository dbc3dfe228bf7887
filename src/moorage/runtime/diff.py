"""Compute merge patches (RFC 7386)."""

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
