"""Keep one definition of each object."""

import json
from collections.abc import Callable, Hashable, Iterable, Sequence
from typing import Any, Final, NamedTuple

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key

_CLUSTER_SCOPED: Final = (
    "Namespace",
    "CustomResourceDefinition",
    "ClusterRole",
    "ClusterRoleBinding",
    "MutatingWebhookConfiguration",
    "ValidatingWebhookConfiguration",
    "PersistentVolume",
    "PriorityClass",
    "StorageClass",
)
"""The server ignores the namespace in a manifest of these kinds."""


class Manifest(NamedTuple):
    """An object with its file and its document number, which counts from 1."""

    file: str
    document: int
    object: JsonObject

    @property
    def kind(self) -> str:
        return str(self.object["kind"])

    @property
    def key(self) -> Key:
        meta = self.object.get("metadata") or {}
        return Key(str(meta.get("namespace") or "default"), str(meta.get("name") or ""))

    @property
    def place(self) -> str:
        return f"{'standard input' if self.file == '-' else self.file} (document {self.document})"


class Override(NamedTuple):
    """Two definitions of one object. `field` is the first in which they differ."""

    earlier: Manifest
    later: Manifest
    field: str

    @property
    def label(self) -> str:
        return f"{self.later.kind} {self.later.key.name}"

    def __str__(self) -> str:
        return f"{self.later.place} replaces the definition in {self.earlier.place}, which differs in {self.field}"


class Definitions(NamedTuple):
    manifests: list[Manifest]
    overrides: list[Override]


def combine(paths: Sequence[Sequence[Manifest]], default_namespace: Callable[[], str] | None = None) -> Definitions:
    """Join the manifests of several paths. Raise InputError if one path defines an object in two ways.

    `default_namespace` is called only if the result depends on it, because it may need a kubeconfig.
    """
    manifests = [item for path in paths for item in path]
    namespace = default_namespace() if default_namespace and _depends_on_namespace(manifests) else "default"

    for path in paths:
        if conflicts := keep_last(path, namespace).overrides:
            first = conflicts[0]
            why = f"is defined in both {first.earlier.place} and {first.later.place}, which differ in {first.field}"
            fix = "Remove one definition, or give it another metadata.name. Subfolders are read too"
            raise InputError(first.label, why, fix)

    return keep_last(manifests, namespace)


def keep_last(manifests: Iterable[Manifest], namespace: str = "default") -> Definitions:
    """A later definition takes the position of the first, so that it still precedes the objects that need it."""
    kept: dict[Hashable, Manifest] = {}
    overrides = []

    for position, item in enumerate(manifests):
        identity = (_name(item), _namespace(item) or namespace) if item.key.name else position
        earlier = kept.get(identity)
        if earlier is None:
            kept[identity] = item
        elif field := _difference(_content(earlier), _content(item), ""):
            overrides.append(Override(earlier, item, field))
            kept[identity] = item

    return Definitions(list(kept.values()), overrides)


def _depends_on_namespace(manifests: Sequence[Manifest]) -> bool:
    with_namespace = {_name(item) for item in manifests if _namespace(item)}
    return any(_name(item) in with_namespace for item in manifests if not _namespace(item))


def _name(item: Manifest) -> tuple[str, str, str]:
    group = item.object["apiVersion"].rpartition("/")[0]
    return group, item.kind, item.key.name


def _namespace(item: Manifest) -> str:
    if item.kind in _CLUSTER_SCOPED:
        return ""
    return str(item.object.get("metadata", {}).get("namespace") or "")


def _content(item: Manifest) -> JsonObject:
    """The object with its status and namespace cleared, for comparison.

    An apply ignores the status, and the namespace is already known to be the same.
    """
    return item.object | {"status": None, "metadata": item.object["metadata"] | {"namespace": None}}


def _difference(first: Any, second: Any, path: str) -> str:
    if not (isinstance(first, dict) and isinstance(second, dict)):
        return "" if _as_json(first) == _as_json(second) else path

    for name in first | second:
        field = f"{path}.{name}" if path else name
        if name not in first or name not in second:
            return field
        if found := _difference(first[name], second[name], field):
            return found

    return ""


def _as_json(value: Any) -> str:
    # Values are compared as JSON, because Python's own comparison takes `true` for 1.
    return json.dumps(value, sort_keys=True, default=str)
