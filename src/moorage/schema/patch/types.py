"""Merge semantics derived from a schema: which maps and lists are atomic, and how list items are keyed."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from importlib.resources import files
from typing import Any, Literal

from moorage.core.meta import JsonObject

Shape = Literal["scalar", "map", "list", "any"]

_PREFIX = "#/components/schemas/"
_TEXT: JsonObject = {"type": "string"}
_TEXTS: JsonObject = {"type": "object", "additionalProperties": _TEXT}
_OBJECT_META: JsonObject = {
    "type": "object",
    "properties": {
        "name": _TEXT,
        "generateName": _TEXT,
        "namespace": _TEXT,
        "uid": _TEXT,
        "resourceVersion": _TEXT,
        "selfLink": _TEXT,
        "creationTimestamp": _TEXT,
        "deletionTimestamp": _TEXT,
        "deletionGracePeriodSeconds": {"type": "integer"},
        "generation": {"type": "integer"},
        "labels": _TEXTS,
        "annotations": _TEXTS,
        "finalizers": {"type": "array", "items": _TEXT, "x-kubernetes-list-type": "set"},
        "ownerReferences": {
            "type": "array",
            "items": {"type": "object", "x-kubernetes-map-type": "atomic"},
            "x-kubernetes-list-type": "map",
            "x-kubernetes-list-map-keys": ["uid"],
        },
        "managedFields": {"type": "array", "x-kubernetes-list-type": "atomic"},
    },
}
_ROOT_FIELDS: JsonObject = {"apiVersion": {"type": "string"}, "kind": {"type": "string"}, "metadata": _OBJECT_META}


def resolve(schema: Mapping[str, Any], definitions: Mapping[str, JsonObject]) -> JsonObject:
    """Follow a `$ref`, or a single-element `allOf`. Sibling keywords override the target's.

    Raises KeyError for an unresolved reference.
    """
    rest = dict(schema)
    parts: list[JsonObject] = rest.get("allOf") or []
    ref = rest.pop("$ref", None)
    if ref is None and len(parts) == 1 and "$ref" in parts[0]:
        ref = parts[0]["$ref"]
        del rest["allOf"]
    if ref is None:
        return rest
    return {**resolve(definitions[ref.removeprefix(_PREFIX)], definitions), **rest}


class TypeNode:
    """The type of one field. Children are created lazily, because schemas may be recursive."""

    def __init__(self, schema: Mapping[str, Any], definitions: Mapping[str, JsonObject]) -> None:
        self._definitions = definitions
        self.schema = resolve(schema, definitions)
        self.shape = _shape(self.schema)
        self._children: dict[str, TypeNode] = {}

    @cached_property
    def fields(self) -> Mapping[str, Any]:
        named: Mapping[str, Any] = self.schema.get("properties") or {}
        return {**named, **_ROOT_FIELDS} if self.schema.get("x-kubernetes-embedded-resource") else named

    @cached_property
    def atomic(self) -> bool:
        """Whether the value is owned and replaced as a whole."""
        if self.shape == "list":
            return self.schema.get("x-kubernetes-list-type", "atomic") not in ("set", "map")
        return self.shape == "scalar" or self.schema.get("x-kubernetes-map-type") == "atomic"

    @cached_property
    def keys(self) -> tuple[str, ...]:
        """The key fields of a list map; empty for other types."""
        is_map = self.schema.get("x-kubernetes-list-type") == "map"
        return tuple(self.schema.get("x-kubernetes-list-map-keys") or ()) if is_map else ()

    @cached_property
    def item(self) -> TypeNode:
        """The type of a list's items, or of the values of a map without declared fields."""
        found = self.schema.get("items") if self.shape == "list" else self.schema.get("additionalProperties")
        return TypeNode(found, self._definitions) if isinstance(found, dict) and found else ANY

    @cached_property
    def closed(self) -> bool:
        """Whether fields that are not declared are errors."""
        loose = ("additionalProperties", "x-kubernetes-preserve-unknown-fields", "x-kubernetes-embedded-resource")
        return self.shape == "map" and bool(self.fields) and not any(self.schema.get(name) for name in loose)

    def child(self, name: str) -> TypeNode:
        """The type of a declared field, else of any value of the map."""
        if name not in self.fields:
            return self.item
        node = self._children.get(name)
        if node is None:
            node = self._children[name] = TypeNode(self.fields[name], self._definitions)
        return node

    def key_default(self, key: str) -> Any:
        """The default of a key field of this list map, or None."""
        return self.item.child(key).schema.get("default") if key in self.item.fields else None


def _shape(schema: Mapping[str, Any]) -> Shape:
    if schema.get("x-kubernetes-int-or-string"):
        return "scalar"
    match schema.get("type"):
        case "array":
            return "list"
        case "object":
            return "map"
        case None if schema.get("properties") or schema.get("x-kubernetes-embedded-resource"):
            return "map"
        case None if schema.get("oneOf") and not schema.get("x-kubernetes-preserve-unknown-fields"):
            return "scalar"
        case None:
            return "any"
        case _:
            return "scalar"


ANY = TypeNode({}, {})
"""The type of schemaless values: maps are granular and lists are atomic."""


def shape_of(node: TypeNode, value: Any) -> Shape:
    """Return the value's own shape, or the declared shape for null."""
    own: Shape = "map" if isinstance(value, dict) else "list" if isinstance(value, list) else "scalar"
    if value is None:
        return node.shape if node.shape != "any" else "scalar"
    return own


def is_one_value(node: TypeNode, shape: Shape) -> bool:
    if shape == "scalar":
        return True
    if node.shape == shape:
        return node.atomic
    return shape == "list"


@dataclass(frozen=True, eq=False)
class TypeMap:
    """Type information for one kind.

    Attributes:
        root: the type of the whole object.
        builtin: whether Kubernetes stores the kind as a Go struct, whose non-pointer fields always exist.
        status: whether `status` is written only through its subresource.
    """

    root: TypeNode
    builtin: bool = False
    status: bool = True

    @classmethod
    def of(cls, schema: JsonObject, definitions: Mapping[str, JsonObject], *, status: bool | None = None) -> TypeMap:
        """Build from a kind's OpenAPI v3 schema. Raises KeyError for an unresolved reference.

        By default, a kind has a status subresource if its schema declares `status`.
        """
        builtin = _is_builtin(schema)
        if not builtin:
            fields = {**(schema.get("properties") or {}), **_ROOT_FIELDS}
            schema = {"type": "object", **schema, "properties": fields}
        root = TypeNode(schema, definitions)
        return cls(root, builtin, "status" in root.fields if status is None else status)

    @property
    def kind(self) -> str:
        """The kind that the schema names; empty for custom resources."""
        named = self.root.schema.get("x-kubernetes-group-version-kind") or [{}]
        return str(named[0].get("kind", ""))

    @cached_property
    def blank(self) -> JsonObject:
        """An empty object. For built-in kinds it contains the Go zero values."""
        return _zero(self.root) if self.builtin else {"metadata": {}}


def _is_builtin(schema: Mapping[str, Any]) -> bool:
    metadata = (schema.get("properties") or {}).get("metadata") or {}
    parts = metadata.get("allOf") or [metadata]
    return "$ref" in parts[0] or "$ref" in schema or "allOf" in schema


def _zero(node: TypeNode) -> JsonObject:
    result: JsonObject = {}
    required = node.schema.get("required") or ()
    for name in node.fields:
        child = node.child(name)
        if child.schema.get("default") == {}:
            result[name] = _zero(child)
        elif name in required or "default" in child.schema:
            result[name] = child.schema.get("default")
    return result


def builtin_definitions() -> dict[str, JsonObject]:
    """Load the OpenAPI schemas of the built-in Kubernetes types, by name."""
    return dict(json.loads((files("moorage.schema.patch") / "schemas.json").read_bytes()))
