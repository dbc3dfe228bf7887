"""Watches and indexes shared by the Pocket-ID controllers."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Any

from moorage.core.meta import JsonObject, Key, ResourceType, is_terminating, key_of
from moorage.pocketid.migrations import recorded_namespaces
from moorage.pocketid.tenancy.selection import home_instance
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.references import AWAITED
from moorage.runtime.spec import Caches, Index, Watch
from moorage.schema.kind import Kind

from .client_factory import InstanceInfo, instance_info


def instance_of(obj: JsonObject, caches: Caches) -> str:
    """Name the instance that a resource's reconcile calls, or return "" if it has none."""
    instance = home_instance(obj, caches.list(INSTANCE.resource))
    return str(key_of(instance)) if instance else ""


def instance_watch(kind: Kind[Any]) -> Watch:
    """Enqueue every resource of a kind when an instance changes, since any selector may now match differently."""

    def everything(_instance: JsonObject, caches: Caches) -> Iterable[Key]:
        return [key_of(item) for item in caches.list(kind.resource)]

    return Watch(INSTANCE.resource, everything, _instance_changed)


def _instance_changed(old: JsonObject | None, new: JsonObject | None) -> bool:
    """Whether an instance changed in a way that concerns its dependents.

    This ignores the rotation time, which clients write themselves, and the Ready message.
    """
    return _watched_fields(old) != _watched_fields(new)


def _watched_fields(instance: JsonObject | None) -> tuple[InstanceInfo, Any, Any, Any] | None:
    if instance is None:
        return None
    meta = instance["metadata"]
    info = replace(instance_info(instance), last_rotated=None, why="")
    return info, meta.get("labels"), meta.get("generation"), recorded_namespaces(instance)


def successor_watch(kind: Kind[Any]) -> Watch:
    """Enqueue waiting successors when a resource of their kind is deleted."""

    def waiting(_leaving: JsonObject, caches: Caches) -> Iterable[Key]:
        return [key_of(item) for item in caches.list(kind.resource) if AWAITED in (item.get("status") or ())]

    return Watch(kind.resource, waiting, lambda _old, new: new is None or is_terminating(new))


def reference_index(resource: ResourceType, name: str, refs: Callable[[JsonObject], Iterable[JsonObject]]) -> Index:
    """Index resources by the `namespace/name` of their references."""

    def values(obj: JsonObject) -> Iterable[str]:
        namespace = obj["metadata"].get("namespace", "")
        return [f"{ref.get('namespace') or namespace}/{ref['name']}" for ref in refs(obj) if ref.get("name")]

    return Index(resource, name, values, declared=True)


def referenced_keys(index: Index) -> Callable[[JsonObject, Caches], Iterable[Key]]:

    def keys(obj: JsonObject, _caches: Caches) -> Iterable[Key]:
        return [Key(*value.split("/", 1)) for value in index.values(obj)]

    return keys


def client_refs(group: JsonObject) -> Iterable[JsonObject]:
    return group["spec"].get("allowedOIDCClients") or ()


def group_refs(client: JsonObject) -> Iterable[JsonObject]:
    return client["spec"].get("allowedUserGroups") or ()


def api_refs(client: JsonObject) -> Iterable[JsonObject]:
    return [item["apiRef"] for item in client["spec"].get("apiAccess") or ()]
