"""Locate and validate the fields behind a kind's scale subresource."""

from typing import Any

from moorage.apiserver.resource_info import ServedType
from moorage.core.meta import JsonObject
from moorage.schema.fielderror import FieldError, invalid

_DEFAULTS = {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas", "labelSelectorPath": ""}
_MOST = 2**31 - 1


def paths(served: ServedType) -> dict[str, str]:
    """specReplicasPath, statusReplicasPath, labelSelectorPath of a kind."""
    given = (served.version.get("subresources") or {}).get("scale") or {}
    return {name: given.get(name, default) for name, default in _DEFAULTS.items()}


def value_at(obj: Any, path: str) -> Any:
    """The value at a simple path such as `.spec.replicas`; None where there is none."""
    for part in filter(None, path.split(".")):
        obj = obj.get(part) if isinstance(obj, dict) else None
    return obj


def scale_errors(served: ServedType, obj: JsonObject) -> list[FieldError]:
    """Validate the replica counts of a scalable custom resource."""
    if not served.custom or "scale" not in served.subresources:
        return []
    found = []
    for name in ("specReplicasPath", "statusReplicasPath"):
        path = paths(served)[name]
        value = value_at(obj, path)
        if isinstance(value, bool) or not isinstance(value, int):
            continue
        if value < 0:
            found.append(invalid(path, value, "should be a non-negative integer"))
        elif value > _MOST:
            found.append(invalid(path, value, f"should be less than or equal to {_MOST}"))
    return found
