"""Detect whether a live object has drifted from the manifest that we applied.

A changed or missing value is drift. Server defaults, and fields or list items added by others, are not.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject
from moorage.core.quantity import parse_quantity

APPLIED = "moorage.internal/applied"
"""Annotation with the digest of the last applied manifest, which reveals fields that we no longer set."""


def fingerprint(desired: JsonObject) -> str:
    """Compute the annotation's digest. It covers only a Secret's key names, so it reveals nothing about the values."""
    if desired.get("kind") == "Secret":
        desired = {**desired, **{name: sorted(desired[name]) for name in ("data", "stringData") if name in desired}}
    return json_digest(desired)


def contains(live: Any, desired: Any) -> bool:
    if isinstance(desired, Mapping):
        return isinstance(live, Mapping) and all(_holds(live, name, value) for name, value in desired.items())
    if isinstance(desired, list):
        return isinstance(live, list) and _list_contains(live, desired)
    return bool(live == desired) or _same_quantity(live, desired)


def _holds(live: Mapping[str, Any], name: str, value: Any) -> bool:
    if name in live:
        return contains(live[name], value)
    if name == "matchLabelKeys":
        return True  # before Kubernetes 1.31, the API server drops it from affinity terms
    return value is None or value in ({}, [])


def _list_contains(live: Sequence[Any], desired: Sequence[Any]) -> bool:
    """Whether a live list contains the desired one.

    Scalar lists must be equal. Lists of objects must contain ours in order, possibly with others between them.
    """
    if not any(isinstance(item, Mapping) for item in desired):
        return len(live) == len(desired) and all(map(contains, live, desired, strict=True))
    rest = iter(live)
    return all(any(contains(item, value) for item in rest) for value in desired)


def _same_quantity(live: Any, desired: Any) -> bool:
    """Whether two values are the same quantity. For example, `1000m` is stored as `1`."""
    if not isinstance(live, str) or isinstance(desired, bool) or not isinstance(desired, str | int | float):
        return False
    try:
        return parse_quantity(live) == parse_quantity(desired)
    except ValueError:
        return False
