"""Type-aware operations on objects: list their fields, merge them and remove fields.

Inputs are never modified, but results may share parts with them.
"""

import operator
from typing import Any, Final

from moorage.apiserver.apply.fieldset import FieldSet, Path, field_element, key_element, path_text, value_element
from moorage.schema.patch.types import TypeNode, is_one_value, shape_of

ABSENT: Final = object()
"""An absent field. None would be JSON null."""


class BadValue(ValueError):
    """A list has items with missing or duplicate keys. `field` is its path."""

    def __init__(self, field: str, why: str) -> None:
        self.field = field
        super().__init__(f"{field}: {why}")


def same(left: Any, right: Any) -> bool:
    """JSON equality: true is not 1."""
    if isinstance(left, dict) and isinstance(right, dict):
        return left.keys() == right.keys() and all(same(value, right[name]) for name, value in left.items())
    if isinstance(left, list) and isinstance(right, list):
        return len(left) == len(right) and all(map(same, left, right, strict=True))
    return isinstance(left, bool) == isinstance(right, bool) and bool(left == right)


def item_element(node: TypeNode, item: Any, path: Path) -> str:
    """Return the path element that identifies a list item. Raises BadValue if it has no key."""
    if not node.keys:
        return value_element(item)
    if not isinstance(item, dict):
        raise BadValue(path_text(path), "item must be a map for associative list with keys")
    found: dict[str, Any] = {}
    for key in node.keys:
        value = item.get(key)
        value = node.key_default(key) if value is None else value
        if value is not None:
            found[key] = value
    if not found:
        names = ", ".join(f'"{key}"' for key in node.keys)
        raise BadValue(
            path_text(path), f"element 0: associative list with keys has an element that omits key field {names}"
        )
    return key_element(found)


def index_items(node: TypeNode, items: Any, path: Path, *, unique: bool = False) -> dict[str, Any]:
    """Items of an associative list by path element, in order; of duplicates the first one.

    Raises:
        BadValue: an item has no key, or `unique` was asked and two items have the same one.
    """
    found: dict[str, Any] = {}
    for item in items or ():
        element = item_element(node, item, path)
        if element in found and unique:
            raise BadValue(path_text(path), f"duplicate entries for key {path_text((element,))}")
        found.setdefault(element, item)
    return found


def fields_of(node: TypeNode, value: Any) -> FieldSet:
    """The fields that a value sets.

    Raises:
        BadValue: an associative list has duplicates or items without keys.
    """
    found = FieldSet()
    if not is_one_value(node, shape_of(node, value)):
        _collect(node, value, (), found)
    return found


def _collect(node: TypeNode, value: Any, path: Path, found: FieldSet) -> None:
    """Add the children of a map or list to `found`."""
    if shape_of(node, value) == "map":
        for name, below in (value or {}).items():
            lone = below is None or below == {} or name not in node.fields
            _note(node.child(name), below, (*path, field_element(name)), found, lone=lone)
    else:
        for element, item in index_items(node, value, path, unique=True).items():
            _note(node.item, item, (*path, element), found, lone=True)


def _note(node: TypeNode, value: Any, path: Path, found: FieldSet, *, lone: bool) -> None:
    whole = is_one_value(node, shape_of(node, value))
    if whole or lone:
        found.members.add(path[-1])
    if not whole and value:
        below = found.children[path[-1]] = FieldSet()
        _collect(node, value, path, below)


def merge(node: TypeNode, live: Any, applied: Any, path: Path = ()) -> Any:
    """Merge `applied` into `live`. Maps and associative lists merge by item, and other values are replaced.

    Unchanged parts keep their identity, which makes later comparison cheap.
    """
    if applied is ABSENT:
        return live
    shape = shape_of(node, applied)
    if live is ABSENT or live is None or is_one_value(node, shape) or shape_of(node, live) != shape:
        return live if live is not ABSENT and same(live, applied) else applied
    if not applied:
        return live or applied
    if shape == "list":
        return _merge_list(node, live, applied, path)
    changed = {}
    for name, value in applied.items():
        before = live.get(name, ABSENT)
        after = merge(node.child(name), before, value, (*path, field_element(name)))
        if after is not before:
            changed[name] = after
    return {**live, **changed} if changed else live


def _merge_list(node: TypeNode, live: list[Any], applied: Any, path: Path) -> list[Any]:
    """Merge an applied list into the live one, matching items by their path elements.

    Applied items keep their order. Live items that were not applied come as early as the shared ones allow.
    """
    left = index_items(node, live, path)
    right = index_items(node, applied, path)
    shared = [element for element in right if element in left]
    ahead = list(left)
    behind = list(right)
    order = list[str]()
    while ahead or behind:
        first = ahead[0] if ahead else None
        if first is not None and first not in right:
            order.append(ahead.pop(0))
        elif first is not None and shared and first != shared[0]:
            ahead.pop(0)
        else:
            element = behind.pop(0) if behind else None
            shared = shared[1:] if shared and element == shared[0] else shared
            ahead = ahead[1:] if element is None or element == first else ahead
            order += [] if element is None else [element]
    items = ((element, left.get(element, ABSENT), right.get(element, ABSENT)) for element in order)
    merged = [merge(node.item, old, new, (*path, element)) for element, old, new in items]
    unchanged = len(merged) == len(live) and all(map(operator.is_, merged, live, strict=True))
    return live if unchanged else merged


def remove(node: TypeNode, value: Any, gone: FieldSet, path: Path = ()) -> Any:
    """Return the value without the given fields. An emptied map or list stays, empty.

    Kubernetes sets it to null instead, and then rejects its own result for custom resources.
    """
    shape = shape_of(node, value)
    if not value or not gone or is_one_value(node, shape):
        return value
    if shape == "map":
        kept = {}
        for name, below in value.items():
            element = field_element(name)
            if element not in gone.members:
                deeper = gone.children.get(element)
                kept[name] = below if deeper is None else remove(node.child(name), below, deeper, (*path, element))
        return kept
    items = []
    for item in value:
        element = item_element(node, item, path)
        if element not in gone.members:
            deeper = gone.children.get(element)
            items.append(item if deeper is None else remove(node.item, item, deeper, (*path, element)))
    return items


def with_named(node: TypeNode, fields: FieldSet) -> FieldSet:
    """Add each declared parent field to the set, so that a struct is removed along with its last field."""
    named = {element for element in fields.children if element[0] == "f" and element[2:] in node.fields}
    children = {element: with_named(_below(node, element), below) for element, below in fields.children.items()}
    return FieldSet(fields.members | named, children)


def _below(node: TypeNode, element: str) -> TypeNode:
    return node.child(element[2:]) if element[0] == "f" else node.item
