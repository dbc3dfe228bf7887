"""Apply `podTemplate`, `serviceTemplate` and `route.template` as strategic merge patches."""

from functools import lru_cache
from typing import Any, Final

from moorage.core.meta import JsonObject
from moorage.schema.patch.errors import PatchError
from moorage.schema.patch.strategic import strategic_merge
from moorage.schema.patch.types import builtin_definitions

POD_TEMPLATE: Final = "io.k8s.api.core.v1.PodTemplateSpec"
SERVICE: Final = "io.k8s.api.core.v1.Service"
PLAIN: Final = ""
"""For kinds without a built-in schema: maps merge and lists are replaced."""
_OBJECT_KEYS: Final = ("apiVersion", "kind", "metadata", "spec", "status")


class TemplateError(ValueError):
    """A template that cannot be merged, such as one with an unnamed container."""


def merged(base: JsonObject, patch: JsonObject | None, form: str) -> JsonObject:
    if not patch:
        return base
    known = _schemas() if form else {}
    try:
        return strategic_merge(base, patch, known.get(form, {}), known)
    except PatchError as error:
        raise TemplateError(_safe_message(error.message)) from None


def split(template: JsonObject | None) -> tuple[JsonObject, JsonObject]:
    """Separate a patch of the whole object from bare spec fields, which is the form that pocket-id-operator uses."""
    given = template or {}
    patch = {key: value for key, value in given.items() if key in _OBJECT_KEYS or key.startswith("$")}
    return patch, {key: value for key, value in given.items() if key not in patch}


def items(spec: JsonObject, key: str) -> list[JsonObject]:
    """Return a list of objects from bare spec fields."""
    found = spec.get(key) or []
    if not isinstance(found, list) or not all(isinstance(item, dict) for item in found):
        raise TemplateError(f"{key} must be a list of objects")
    return found


def _safe_message(message: str) -> str:
    """Describe the error without quoting the template, which may contain secrets."""
    _, found, key = message.rpartition("declared merge key: ")
    return f"a list item lacks its merge key {key}" if found else "it has an unknown $patch"


@lru_cache(maxsize=1)
def _schemas() -> dict[str, JsonObject]:
    found: Any = builtin_definitions()
    return dict(found)
