"""Kubernetes strategic merge patch, matching kube-apiserver 1.36. Inputs are never modified."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject
from moorage.schema.patch.errors import PatchError
from moorage.schema.patch.types import ANY, TypeNode

_DIRECTIVE = "$patch"
_RETAIN = "$retainKeys"
_DELETE_ITEMS = "$deleteFromPrimitiveList/"
_ORDER = "$setElementOrder/"


def strategic_merge(
    obj: JsonObject, patch: Any, schema: JsonObject, definitions: Mapping[str, JsonObject]
) -> JsonObject:
    """Return a patched copy of `obj`.

    Values of the wrong type are kept, so that decoding rejects them later. Raises PatchError if the patch is not an
    object (400) or a list item lacks its merge key (422).
    """
    if not isinstance(patch, dict):
        text = (
            f"json: cannot unmarshal {'array' if isinstance(patch, list) else 'string'} into Go value of"
            f" type map[string]interface {{}}"
        )
        raise PatchError(400, "BadRequest", text)
    return _merge_map(TypeNode(schema, definitions), obj, patch)


@dataclass(frozen=True)
class _List:
    """How one list merges: by a key of its items, or as a set of plain values."""

    item: TypeNode
    key: str

    @cached_property
    def identity(self) -> Callable[[Any], Any]:
        """A function that returns an item's identity."""
        return self._of_map if self.key else lambda value: value

    def _of_map(self, item: Any) -> Any:
        if not isinstance(item, dict) or self.key not in item:
            shown = " ".join(f"{name}:{value}" for name, value in item.items()) if isinstance(item, dict) else item
            raise PatchError(422, "Invalid", f"map: map[{shown}] does not contain declared merge key: {self.key}")
        return item[self.key]


def _strategies(node: TypeNode) -> Sequence[str]:
    return str(node.schema.get("x-kubernetes-patch-strategy", "")).split(",")


def _merge_map(node: TypeNode, old: JsonObject, patch: JsonObject) -> JsonObject:
    """Merge a patch into a map field by field. A null removes its field."""
    directive = patch.get(_DIRECTIVE)
    if directive == "delete":
        return {}
    if directive not in (None, "replace"):
        shown = " ".join(f"{name}:{value}" for name, value in sorted(patch.items()))
        raise PatchError(422, "Invalid", f"unknown patch type: {directive} in map: map[{shown}]")

    result = {} if directive == "replace" else dict(old)
    if _RETAIN in patch:
        result = {name: value for name, value in result.items() if name in patch[_RETAIN]}
    for name, value in patch.items():
        if not name.startswith("$"):
            _merge_field(node, result, name, value, patch)

    for name in patch:
        if (
            name.startswith((_ORDER, _DELETE_ITEMS))
            and (field := name.partition("/")[2]) not in patch
            and field in result
        ):
            _merge_field(node, result, field, [], patch)

    return result


def _merge_field(node: TypeNode, result: JsonObject, name: str, value: Any, patch: JsonObject) -> None:
    child = node.child(name) if node.shape == "map" else ANY
    if value is None:
        result.pop(name, None)
    elif isinstance(value, dict):
        _merge_object(child, result, name, value)
    elif isinstance(value, list):
        result[name] = _merge_list(
            child, result.get(name), value, patch.get(_ORDER + name), patch.get(_DELETE_ITEMS + name)
        )
    else:
        result[name] = value


def _merge_object(child: TypeNode, result: JsonObject, name: str, value: JsonObject) -> None:
    before = result.get(name)
    if value.get(_DIRECTIVE) == "delete":
        result.pop(name, None)
    elif child.shape not in ("map", "any"):
        result[name] = copied(value)  # wrong type: decoding will reject it
    else:
        result[name] = _merge_map(child, before if isinstance(before, dict) else {}, value)


def _merge_list(node: TypeNode, old: Any, patch: list[Any], order: Any, deleted: Any) -> list[Any]:
    before = old if isinstance(old, list) else []
    if "merge" not in _strategies(node):
        return copied(patch)
    shape = _List(node.item, str(node.schema.get("x-kubernetes-patch-merge-key") or ""))
    if any(isinstance(item, dict) and item.get(_DIRECTIVE) == "replace" for item in patch):
        return [copied(item) for item in patch if _DIRECTIVE not in item]
    merged = _merge_items(shape, before, patch)
    if deleted:
        merged = [item for item in merged if item not in deleted]
    desired = patch if order is None else order
    return _ordered(
        shape, merged, [shape.identity(item) for item in desired], [shape.identity(item) for item in before]
    )


def _merge_items(shape: _List, before: list[Any], patch: list[Any]) -> list[Any]:
    """Merge both lists by identity. Later items win."""
    result = {_hashable(shape.identity(item)): item for item in before}
    for item in patch:
        key = _hashable(shape.identity(item))
        if not shape.key:
            result[key] = item
        elif item.get(_DIRECTIVE) == "delete":
            result.pop(key, None)
        else:
            result[key] = _merge_map(shape.item, result.get(key, {}), item)
    return list(result.values())


def _hashable(value: Any) -> Any:
    return value if isinstance(value, str | int | float | bool) else repr(value)


def _ordered(shape: _List, items: list[Any], desired: list[Any], before: list[Any]) -> list[Any]:
    """Order patched items as in the patch. Other items keep their relative positions."""
    named = sorted((i for i in items if shape.identity(i) in desired), key=lambda i: desired.index(shape.identity(i)))
    others = [item for item in items if shape.identity(item) not in desired]
    result: list[Any] = []
    for item in named:
        place = _place(before, shape.identity(item))
        while others and _place(before, shape.identity(others[0])) < place:
            result.append(others.pop(0))
        result.append(item)
    return result + others


def _place(order: Sequence[Any], key: Any) -> int:
    """Return the index in the old list. New items sort first."""
    return order.index(key) if key in order else -1
