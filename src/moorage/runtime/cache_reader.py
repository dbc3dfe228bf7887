"""The view of the caches that watches and placements get."""

from typing import Protocol

from moorage.core.meta import JsonObject, Key, ResourceType


class Caches(Protocol):
    """Read access to the shared caches. Their objects must not be modified."""

    def get(self, rt: ResourceType, key: Key) -> JsonObject | None: ...

    def list(
        self, rt: ResourceType, namespace: str | None = None, *, index: str = "", value: str = ""
    ) -> tuple[JsonObject, ...]: ...
