"""Give the controllers a cluster that exists only in their own caches."""

import uuid
from collections.abc import Callable, Iterable, Sequence
from typing import Any, Self, cast

from moorage.apiserver.patch import merge_patch
from moorage.core.meta import JsonObject, Key, ResourceType, is_terminating, key_of
from moorage.kube.client import Client
from moorage.kube.errors import AlreadyExists, NotFound
from moorage.runtime.context import Caches
from moorage.runtime.reflector import Reflector, version_of
from moorage.runtime.spec import ControllerSpec


class Store:
    """The part of `Client` that the controllers use. `version` grows with each write."""

    def __init__(self, controllers: Sequence[ControllerSpec[Any, Any]], objects: Iterable[JsonObject]) -> None:
        types = {watch.resource.kind: watch.resource for spec in controllers for watch in spec.watches}
        self.client = cast("Client", self)
        self.cache = Caches({resource: Reflector(self.client, resource) for resource in types.values()})

        for spec in controllers:
            for index in spec.indices:
                self.cache.reflector(index.resource).add_index(index.name, index.values, declared=index.declared)

        self._changes: list[tuple[ResourceType, Key]] = []
        self.version = 0
        for obj in objects:
            self.cache.note(types[obj["kind"]], obj)
            self.version = max(self.version, version_of(obj))

    def updated_since(self, version: int, *types: ResourceType) -> dict[ResourceType, set[Key]] | None:
        """Return the keys of these types that were written after a version, or None if anything else has happened."""
        updated: dict[ResourceType, set[Key]] = {resource: set() for resource in types}
        for resource, key in self._changes[len(self._changes) - (self.version - version) :]:
            if resource not in updated or self.cache.get(resource, key) is None:
                return None
            updated[resource].add(key)
        return updated

    def fenced(self, _guard: Callable[[], None]) -> Self:
        return self

    async def get(self, resource: ResourceType, key: Key) -> JsonObject:
        obj = self.cache.get(resource, key)
        if obj is None:
            raise NotFound(404, "NotFound", f"{resource.kind} {key} does not exist")
        return obj

    async def create(self, resource: ResourceType, obj: JsonObject) -> JsonObject:
        if self.cache.get(resource, key_of(obj)):
            raise AlreadyExists(409, "AlreadyExists", f"{resource.kind} {key_of(obj)} exists")
        return await self.apply(resource, obj)

    async def apply(self, resource: ResourceType, obj: JsonObject, **_options: object) -> JsonObject:
        self._note_change(resource, key_of(obj))
        metadata = {"uid": str(uuid.uuid4()), **obj["metadata"], "resourceVersion": str(self.version)}
        stored = obj | {"metadata": metadata}

        self.cache.note(resource, stored)
        return stored

    async def patch(self, resource: ResourceType, key: Key, patch: JsonObject, **_options: object) -> JsonObject:
        return await self.apply(resource, merge_patch(await self.get(resource, key), patch))

    def remove_finalized(self, resource: ResourceType) -> None:
        for obj in self.cache.list(resource):
            if is_terminating(obj) and not obj["metadata"].get("finalizers"):
                self.cache.forget(resource, key_of(obj), obj["metadata"]["uid"])
                self._note_change(resource, key_of(obj))

    def _note_change(self, resource: ResourceType, key: Key) -> None:
        self.version += 1
        self._changes.append((resource, key))
