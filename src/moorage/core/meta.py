"""Object keys, resource types and owner references of the Kubernetes API."""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

type JsonObject = dict[str, Any]


class Key(NamedTuple):
    """An object's namespace and name. The namespace is empty for a cluster-scoped object. A tuple hashes quickly."""

    namespace: str
    name: str

    def __str__(self) -> str:
        return f"{self.namespace}/{self.name}" if self.namespace else self.name


class ResourceType(NamedTuple):
    group: str
    version: str
    kind: str
    plural: str
    namespaced: bool = True

    @property
    def api_version(self) -> str:
        return f"{self.group}/{self.version}" if self.group else self.version

    @property
    def group_resource(self) -> str:
        """`plural.group`, as Kubernetes writes it in messages."""
        return f"{self.plural}.{self.group}" if self.group else self.plural

    def path(self, namespace: str = "", name: str = "", subresource: str = "") -> str:
        parts = ["/apis", self.group, self.version] if self.group else ["/api", self.version]
        if self.namespaced and namespace:
            parts += ["namespaces", namespace]
        parts.append(self.plural)
        if name:
            parts.append(name)
        if subresource:
            parts.append(subresource)
        return "/".join(parts)


class Ref(NamedTuple):
    api_version: str
    kind: str
    key: Key
    uid: str = ""


def key_of(obj: Mapping[str, Any]) -> Key:
    meta = obj["metadata"]
    return Key(meta.get("namespace", ""), meta["name"])


def namespaced_key(obj: JsonObject) -> Key:
    """The key of a manifest, which may omit its namespace."""
    key = key_of(obj)
    return Key(key.namespace or "default", key.name)


def ref_of(obj: Mapping[str, Any]) -> Ref:
    return Ref(obj["apiVersion"], obj["kind"], key_of(obj), obj["metadata"].get("uid", ""))


def owner_reference(owner: Ref) -> JsonObject:
    return {
        "apiVersion": owner.api_version,
        "kind": owner.kind,
        "name": owner.key.name,
        "uid": owner.uid,
        "controller": True,
        "blockOwnerDeletion": True,
    }


def controller_of(obj: Mapping[str, Any]) -> Ref | None:
    for owner in owners_of(obj):
        if owner.get("controller"):
            key = Key(obj["metadata"].get("namespace", ""), owner["name"])
            return Ref(owner["apiVersion"], owner["kind"], key, owner["uid"])
    return None


def owners_of(obj: Mapping[str, Any]) -> Iterable[Mapping[str, Any]]:
    owners: Iterable[Mapping[str, Any]] = obj["metadata"].get("ownerReferences") or ()
    return owners


def controlled_by(obj: Mapping[str, Any], uid: str) -> bool:
    owner = controller_of(obj)
    return owner is not None and bool(uid) and owner.uid == uid


def is_terminating(obj: Mapping[str, Any]) -> bool:
    return bool(obj["metadata"].get("deletionTimestamp"))


def with_finalizer(finalizers: Iterable[str], name: str, *, present: bool) -> list[str]:
    """Add or remove one finalizer, and keep the others in their order."""
    others = [item for item in finalizers if item != name]
    return [*others, name] if present else others


def annotations_of(obj: Mapping[str, Any]) -> dict[str, str]:
    return obj["metadata"].get("annotations") or {}


def status_of(obj: Mapping[str, Any]) -> JsonObject:
    return obj.get("status") or {}


def value_at(node: object, *path: str) -> object:
    """Read a nested field of an object of any shape, or None if it is missing."""
    for name in path:
        node = node.get(name) if isinstance(node, dict) else None
    return node


def text_at(node: object, *path: str) -> str:
    """Like `value_at`, with "" for anything but a string."""
    value = value_at(node, *path)
    return value if isinstance(value, str) else ""
