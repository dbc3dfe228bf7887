"""Convert objects for CEL: escape property names, coerce numbers and hide metadata that rules may not read."""

import re
from functools import lru_cache, partial
from typing import Any, Final

from moorage.schema.listtypes import has_lists, key_of
from moorage.schema.node import Node, anywhere

_RESERVED: Final = frozenset([
    "true", "false", "null", "in", "as", "break", "const", "continue", "else", "for", "function",
    "if", "import", "let", "loop", "package", "namespace", "return", "var", "void", "while",
])  # fmt: skip
_NAME: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_PARTS: Final = {".": "__dot__", "-": "__dash__", "/": "__slash__"}
_META: Final = ("name", "generateName")
RUNTIME: Final = {"date-time": "timestamp", "date": "timestamp", "duration": "duration", "byte": "__bytes"}
"""The conversion function for each string format that CEL treats as another type."""


@lru_cache(maxsize=4096)
def escape(name: str) -> str | None:
    """Escape a property name for CEL. Returns None if rules cannot refer to it."""
    if name in _RESERVED:
        return f"__{name}__"
    text = name.replace("__", "__underscores__")
    text = "".join(_PARTS.get(char, char) for char in text)
    return text if _NAME.fullmatch(text) else None


def spellings(name: str) -> tuple[str, ...]:
    """Return every spelling of a property name in CEL.

    kube-apiserver 1.36 accepts reserved words unescaped too: `self.namespace` as well as `self.__namespace__`.
    """
    escaped = escape(name)
    if escaped is None:
        return ()
    return (escaped, name) if name in _RESERVED else (escaped,)


def _is_changed(node: Node) -> bool:
    has_escaped_name = any(escape(name) != name for name in node.properties)
    return node.type in ("number", "integer") or node.embedded or node.format == "date" or has_escaped_name


_needs_view: Final = partial(anywhere, "view", _is_changed)
has_converted: Final = partial(anywhere, "converted", lambda node: node.type == "string" and node.format in RUNTIME)
"""Whether a node contains a timestamp, duration or bytes field."""


def view(node: Node, value: Any, *, resource: bool = False) -> Any:
    if not resource and not _needs_view(node):
        return value
    kind = type(value)
    if kind is dict:
        return _object_view(node, value, resource or node.embedded)
    if kind is list and node.items is not None:
        return [view(node.items, item) for item in value]
    if node.type == "number" and kind is int:
        return float(value)
    if node.type == "integer" and kind is float:
        return int(value)
    if node.format == "date" and kind is str:
        return f"{value}T00:00:00Z"
    return value


def _object_view(node: Node, value: dict[str, Any], resource: bool) -> dict[str, Any]:
    result: dict[str, Any] = {}
    for key, item in value.items():
        if resource and key == "metadata":
            result[key] = {name: item[name] for name in _META if name in item} if type(item) is dict else {}
            continue
        child = node.properties.get(key)
        if child is not None:
            result |= dict.fromkeys(spellings(key), view(child, item))
        elif node.additional is not None:
            result[key] = view(node.additional, item)
        elif resource and key in ("apiVersion", "kind"):
            result[key] = item
    return result


def aligned(node: Node, old: Any, new: Any) -> Any:
    """Reorder the old value's sets and list maps like the new one's, because comparisons ignore their order."""
    if not has_lists(node):
        return old
    if type(old) is dict and type(new) is dict:
        return {
            key: aligned(child, item, new[key]) if key in new and (child := node.child(key)) is not None else item
            for key, item in old.items()
        }
    if type(old) is not list or type(new) is not list or node.items is None:
        return old
    if node.list_type not in ("set", "map"):
        return old
    return _aligned_list(node, old, new)


def _aligned_list(node: Node, old: list[Any], new: list[Any]) -> list[Any]:
    place = {key_of(node, item): at for at, item in reversed(list(enumerate(new)))}
    ordered = sorted(old, key=lambda item: place.get(key_of(node, item), len(new)))
    assert node.items is not None
    return [
        aligned(node.items, item, new[place[key]]) if (key := key_of(node, item)) in place else item for item in ordered
    ]
