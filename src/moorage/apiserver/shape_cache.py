"""Speed up creates by caching results per object shape (field names and types).

Controllers create many objects with few shapes. Unless an object contains a list of objects, its shape determines its
managedFields and whether it needs pruning or defaulting.
"""

from typing import Any

from moorage.apiserver import builtin, strategy
from moorage.apiserver.errors import StatusError
from moorage.apiserver.registry import Registry, check_gvk
from moorage.apiserver.request import Request
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.storage.watch_cache import encode
from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject
from moorage.schema.node import Node

_MOST = 2048
LONGEST_BODY = 16 * 1024
"""Larger objects rarely share a shape, and would fill the cache."""
_FREE = frozenset({"name", "generateName", "namespace", "labels", "annotations", "finalizers"})
Shape = tuple[Any, ...]


class HasObjects(Exception):
    """The value contains a list of non-strings, so its field paths depend on its values."""


def shape_of(value: Any) -> Any:
    """Return a value's field names, types and emptiness. Raises HasObjects."""
    kind = type(value)
    if kind is str:
        return "s" if value else ""
    if kind is dict:
        return tuple([(name, shape_of(item)) for name, item in value.items()])
    if kind is list:
        if not all(type(item) is str for item in value):
            raise HasObjects
        return ("", *value)
    return None if value is None else (kind.__name__, bool(value))


class ShapeCache:
    def __init__(self) -> None:
        self._fields: dict[Shape, JsonObject] = {}
        self._whole: dict[Shape, bool] = {}

    def find(self, key: Shape, now: str) -> list[JsonObject] | None:
        """Return the cached managedFields for this manager and shape."""
        entry = self._fields.get(key)
        return None if entry is None else [{**entry, "time": now}]

    def note(self, key: Shape, entries: list[JsonObject]) -> None:
        """Cache a create's managedFields."""
        if len(self._fields) >= _MOST:
            self._fields.clear()
        if len(entries) == 1:
            self._fields[key] = entries[0]

    def whole(self, registry: Registry, served: ServedType, request: Request, obj: JsonObject) -> Shape | None:
        """Return the object's shape if it needs no pruning, defaulting or further checks. Raises 400 for the wrong
        kind.
        """
        if len(request.body) > LONGEST_BODY:
            return None
        try:
            shape: Shape = shape_of(obj)
        except HasObjects, RecursionError:
            return None
        check_gvk(served, obj)
        known = self._whole.get((served, shape))
        if known is None:
            if len(self._whole) >= _MOST:
                self._whole.clear()
            known = self._whole[served, shape] = _is_whole(registry, served, request, obj)
        return shape if known else None


def _is_whole(registry: Registry, served: ServedType, request: Request, obj: JsonObject) -> bool:
    """Whether decoding and defaulting leave every object of this shape as it is."""
    meta = obj.get("metadata")
    if not isinstance(meta, dict) or builtin.has_defaults(served.resource):
        return False
    if not (meta.keys() <= _FREE if served.custom else _is_plain(served.structural.root, obj)):
        return False
    tried = copied(obj)
    strict = Request(request.method, request.target, {"fieldValidation": "Strict"}, {})
    try:
        tried = strategy.decode_object(registry, served, strict, (tried, []))
    except StatusError:
        return False
    strategy.default(served, tried)
    return not strict.warnings and encode(tried) == encode(obj)


def _is_plain(node: Node, value: Any) -> bool:
    """Whether the schema constrains only the types of the values."""
    if not isinstance(value, dict | list):
        return node.plain and type(value) in node.kinds
    if node.bounds or node.all_of or node.any_of or node.one_of or node.negated:
        return False
    pairs = (
        [(node.child(key), item) for key, item in value.items()]
        if isinstance(value, dict)
        else [(node.items, item) for item in value]
    )
    return all(child is not None and _is_plain(child, item) for child, item in pairs)
