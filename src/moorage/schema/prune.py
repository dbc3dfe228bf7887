"""Find and remove unknown fields. Root and embedded resources keep apiVersion, kind and metadata."""

from dataclasses import dataclass, field
from typing import Any, Final

from .fieldpath import Path, path_text
from .node import Node

_TYPE_META: Final = frozenset({"apiVersion", "kind", "metadata"})
_CLOSED: Final = Node()
_STRINGS: Final = Node(type="object", additional=Node(type="string"))
_OWNER: Final = Node(
    type="object",
    properties={name: Node() for name in ("apiVersion", "kind", "name", "uid", "controller", "blockOwnerDeletion")},
)
_MANAGED: Final = Node(
    type="object",
    properties={
        **{name: Node() for name in ("manager", "operation", "apiVersion", "time", "fieldsType", "subresource")},
        "fieldsV1": Node(opaque=True, preserve=True),
    },
)
META: Final = Node(
    type="object",
    properties={
        **{
            name: Node()
            for name in (
                "name",
                "generateName",
                "namespace",
                "selfLink",
                "uid",
                "resourceVersion",
                "generation",
                "creationTimestamp",
                "deletionTimestamp",
                "deletionGracePeriodSeconds",
            )
        },
        "labels": _STRINGS,
        "annotations": _STRINGS,
        "ownerReferences": Node(type="array", items=_OWNER),
        "finalizers": Node(type="array", items=Node(type="string")),
        "managedFields": Node(type="array", items=_MANAGED),
    },
)
"""metav1.ObjectMeta, for objects whose schema leaves metadata open."""


def leaves_metadata_open(node: Node | None) -> bool:
    """Whether a metadata schema declares at most name and generateName, as in a CRD."""
    return node is None or node.properties.keys() <= {"name", "generateName"}


@dataclass(slots=True)
class _Traversal:
    drop: bool
    found: list[str] = field(default_factory=list)


def unknown_fields(node: Node, obj: Any, *, drop: bool) -> list[str]:
    """Return the paths of unknown fields, and remove them from `obj` if `drop` is set."""
    traversal = _Traversal(drop)
    _visit(node, obj, None, traversal, resource=True)
    return traversal.found


def _visit(node: Node, value: Any, path: Path, traversal: _Traversal, *, resource: bool = False) -> None:
    if type(value) is dict:
        _visit_object(node, value, path, traversal, resource or node.embedded)
    elif type(value) is list and (node.items is not None or not node.opaque):
        for at, item in enumerate(value):
            if type(item) in (dict, list):
                _visit(node.items or _CLOSED, item, (path, at), traversal)


def _visit_object(node: Node, value: dict[str, Any], path: Path, traversal: _Traversal, resource: bool) -> None:
    properties = node.properties
    additional = node.additional
    opaque = node.opaque
    gone: list[str] = []

    for key, item in value.items():
        child = properties.get(key, additional)
        if resource and key == "metadata" and leaves_metadata_open(child):
            child = META
        if child is not None:
            if type(item) in (dict, list):
                _visit(child, item, (path, key), traversal)
        elif not opaque and not (resource and key in _TYPE_META):
            gone.append(key)
            traversal.found.append(path_text((path, key)))

    if traversal.drop:
        for key in gone:
            del value[key]
