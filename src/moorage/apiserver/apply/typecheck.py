"""Check an applied configuration for undeclared fields and wrong JSON types. Full validation follows the merge."""

from collections.abc import Iterator
from typing import Any

from moorage.apiserver.apply.fieldset import Path, field_element, path_text
from moorage.apiserver.apply.values import BadValue, index_items, item_element
from moorage.schema.patch.types import TypeNode

_PYTHON: dict[str, type | tuple[type, ...]] = {"string": str, "boolean": bool, "integer": int, "number": (int, float)}
_GO = {
    "string": "string",
    "boolean": "boolean",
    "integer": "numeric (int or float)",
    "number": "numeric (int or float)",
}


def type_errors(node: TypeNode, value: Any, path: Path = ()) -> Iterator[str]:
    if value is None:
        return
    match node.shape:
        case "map":
            yield from _map_errors(node, value, path)
        case "list":
            yield from _list_errors(node, value, path)
        case "scalar":
            yield from _scalar_errors(node, value, path)


def _shown(value: Any) -> str:
    text = str(value).lower() if isinstance(value, bool) else str(value)
    if not isinstance(value, str):
        return f"&value.valueUnstructured{{Value:{text}}}"
    return f'&value.valueUnstructured{{Value:"{value}"}}'


def _map_errors(node: TypeNode, value: Any, path: Path) -> Iterator[str]:
    if not isinstance(value, dict):
        yield f"{path_text(path)}: expected map, got {_shown(value)}"
        return
    for name, below in value.items():
        item_path = (*path, field_element(name))
        if node.closed and name not in node.fields:
            yield f"{path_text(item_path)}: field not declared in schema"
        else:
            yield from type_errors(node.child(name), below, item_path)


def _list_errors(node: TypeNode, value: Any, path: Path) -> Iterator[str]:
    if not isinstance(value, list):
        yield f"{path_text(path)}: expected list, got {_shown(value)}"
        return
    if not node.atomic:
        try:
            index_items(node, value, path, unique=True)
        except BadValue as bad:
            yield str(bad)
            return
    for number, item in enumerate(value):
        element = f"i:{number}" if node.atomic else item_element(node, item, path)
        yield from type_errors(node.item, item, (*path, element))


def _scalar_errors(node: TypeNode, value: Any, path: Path) -> Iterator[str]:
    expected_type = node.schema.get("type", "")
    expected = _PYTHON.get(expected_type)
    if node.schema.get("x-kubernetes-int-or-string") or expected is None:
        return
    if not isinstance(value, expected) or (isinstance(value, bool) and expected_type != "boolean"):
        yield f"{path_text(path)}: expected {_GO[expected_type]}, got {_shown(value)}"


def join_errors(errors: list[str]) -> str:
    return errors[0] if len(errors) == 1 else "errors:\n" + "\n".join(f"  {text}" for text in errors)
