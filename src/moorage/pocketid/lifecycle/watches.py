"""What wakes objects of a Pocket-ID: a change of their instance, and changes of what they name or are named by.

Enters: objects as they stand on the wire. Leaves: watches, indices, keys, for the rooms of all kinds. Pure.
Source: spec/pocketid.md 3.1; contracts of issue 5.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Any

from moorage.core.meta import JsonObject, Key, ResourceType, is_terminating, key_of
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.references import AWAITED
from moorage.runtime.spec import Caches, Index, Watch
from moorage.schema.kind import Kind

from .client_factory import InstanceInfo, instance_info


def instance_watch(kind: Kind[Any]) -> Watch:
    """Every object of the kind when an instance comes, goes, becomes ready, moves, or is declared anew: it may be the one that a selector meant."""

    def everything(_instance: JsonObject, caches: Caches) -> Iterable[Key]:
        return [key_of(item) for item in caches.list(kind.resource)]

    return Watch(INSTANCE.resource, everything, _instance_changed)


def _instance_changed(old: JsonObject | None, new: JsonObject | None) -> bool:
    """A rotation that the instance remembers does not, which clients write themselves, nor what it says of a server that is down."""
    return _watched_fields(old) != _watched_fields(new)


def _watched_fields(instance: JsonObject | None) -> tuple[InstanceInfo, Any, Any] | None:
    if instance is None:
        return None
    meta = instance["metadata"]
    return replace(instance_info(instance), last_rotated=None, why=""), meta.get("labels"), meta.get("generation")


def successor_watch(kind: Kind[Any]) -> Watch:
    """Those that wait for the counterpart of another resource, when one of their kind begins to go."""

    def waiting(_leaving: JsonObject, caches: Caches) -> Iterable[Key]:
        return [key_of(item) for item in caches.list(kind.resource) if AWAITED in (item.get("status") or ())]

    return Watch(kind.resource, waiting, lambda _old, new: new is None or is_terminating(new))


def reference_index(resource: ResourceType, name: str, refs: Callable[[JsonObject], Iterable[JsonObject]]) -> Index:
    """An index of objects by the keys that references of their spec name; `refs` yields {name, namespace}."""

    def values(obj: JsonObject) -> Iterable[str]:
        namespace = obj["metadata"].get("namespace", "")
        return [f"{ref.get('namespace') or namespace}/{ref['name']}" for ref in refs(obj) if ref.get("name")]

    return Index(resource, name, values, declared=True)


def referenced_keys(index: Index) -> Callable[[JsonObject, Caches], Iterable[Key]]:
    """The keys that an object names, by the same reading as an index of its kind."""

    def keys(obj: JsonObject, _caches: Caches) -> Iterable[Key]:
        return [Key(*value.split("/", 1)) for value in index.values(obj)]

    return keys


def own_key(obj: JsonObject) -> str:
    """How an object stands in `names_index`."""
    return str(key_of(obj))


def client_refs(group: JsonObject) -> Iterable[JsonObject]:
    return group["spec"].get("allowedOIDCClients") or ()


def group_refs(client: JsonObject) -> Iterable[JsonObject]:
    return client["spec"].get("allowedUserGroups") or ()


def api_refs(client: JsonObject) -> Iterable[JsonObject]:
    return [item["apiRef"] for item in client["spec"].get("apiAccess") or ()]
