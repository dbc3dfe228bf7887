"""Cache a built-in type without holding the contents of objects that no reconcile reads.

Every object is known by a `Stub` of its metadata, so the cache can tell that an object is absent without a request.
Reading a stub raises `NotLoaded`; the reconciler then fetches the object and starts again.
"""

import asyncio
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from typing import Any, Final

from moorage.core.meta import JsonObject, Key, ResourceType, controller_of, key_of
from moorage.kube.client import Client
from moorage.kube.errors import Conflict, NotFound
from moorage.kube.resources import CONFIG_MAPS, SECRETS
from moorage.process.supervision import restarting

from .locks import KeyedLocks
from .reflector import Reflector, version_of
from .tasks import background

METADATA_ONLY: Final = (SECRETS, CONFIG_MAPS)
"""Types that are watched as metadata. The others change too often to fetch each version, and are trimmed on arrival."""

RETENTION: Final = 900.0
_PAGE: Final = 50  # kubectl's last-applied annotation repeats the contents, so even a page of metadata can be large
_CONCURRENT_FETCHES: Final = 8
_KEPT: Final = (
    "name",
    "namespace",
    "uid",
    "resourceVersion",
    "deletionTimestamp",
    "labels",
    "ownerReferences",
    "finalizers",
)


class Stub(dict[str, Any]):
    """An object's metadata. Annotations have empty values, because deployment tools copy the contents into them."""

    __slots__ = ()

    @classmethod
    def of(cls, obj: JsonObject) -> Stub:
        meta = obj["metadata"]
        kept = {name: meta[name] for name in _KEPT if name in meta}
        if meta.get("annotations"):
            kept["annotations"] = dict.fromkeys(meta["annotations"], "")
        return cls(metadata=kept)


class NotLoaded(Exception):
    """The objects exist, but only their stubs are cached. Controllers must let this pass."""

    def __init__(self, reflector: LazyReflector, keys: Sequence[Key]) -> None:
        super().__init__(f"{reflector.resource.kind} {keys[0]} is not loaded")
        self.reflector = reflector
        self.keys = keys


class LazyReflector(Reflector):
    """Listeners and indexes may receive stubs.

    Args:
        own_groups: the API groups of our kinds. Their children are kept whole if the watch delivers them.
        retention: seconds without a read after which an object may be reduced to its stub.
    """

    def __init__(
        self,
        client: Client,
        resource: ResourceType,
        *,
        namespace: str = "",
        own_groups: Collection[str] = (),
        retention: float = RETENTION,
    ) -> None:
        super().__init__(client, resource, namespace=namespace)
        self._scope = replace(self._scope, metadata_only=resource in METADATA_ONLY, page=_PAGE)
        self._own_groups = own_groups
        self._retention = retention
        self._used: set[Key] = set()
        self._fetching = KeyedLocks()

    def get(self, key: Key) -> JsonObject | None:
        """The cached object, or None. Raises NotLoaded for a stub."""
        obj = self.peek(key)
        if obj is not None:
            self._use((obj,))
        return obj

    def list(self, namespace: str | None = None, *, index: str = "", value: str = "") -> tuple[JsonObject, ...]:
        """The cached objects that match. Raises NotLoaded if any match is a stub."""
        found = super().list(namespace, index=index, value=value)
        self._use(found)
        return found

    def _use(self, objects: Iterable[JsonObject]) -> None:
        missing = []
        for obj in objects:
            self._used.add(key := key_of(obj))
            if isinstance(obj, Stub):
                missing.append(key)
        if missing:
            raise NotLoaded(self, missing)

    def note(self, obj: JsonObject) -> None:
        """Cache a whole object, even if the watch has already delivered its stub."""
        key = key_of(obj)
        known = self.peek(key)
        if isinstance(known, Stub) and version_of(known) == version_of(obj):
            self._put(key, obj)
        else:
            super().note(obj)
        if key in self._objects:
            self._used.add(key)

    async def load(self, keys: Iterable[Key]) -> None:
        """Fetch the objects that are stubs. Raises the first error, after the other fetchers have finished."""
        waiting = iter(keys)
        errors = []

        async def work() -> None:
            for key in waiting:
                try:
                    await self._fetch(key)
                except Exception as error:  # noqa: BLE001  raised below
                    errors.append(error)
                    return

        await asyncio.gather(*(work() for _ in range(_CONCURRENT_FETCHES)))
        if errors:
            raise errors[0]

    async def _fetch(self, key: Key) -> None:
        lock = self._fetching.fork()
        await lock.acquire(key)
        try:
            if isinstance(stub := self.peek(key), Stub):
                await self._replace_stub(key, stub)
        finally:
            lock.release_all()

    async def _replace_stub(self, key: Key, stub: Stub) -> None:
        try:
            self.note(await self._client.get(self.resource, key))
        except NotFound as error:
            if error.details.get("name") != key.name:  # the API server names a missing object, and a proxy does not
                raise Conflict(409, "Conflict", f"{self.resource.kind} {key} is listed but was not found") from error
            self.forget(key, stub["metadata"].get("uid", ""))

    def stubs(self, matches: Callable[[JsonObject], bool]) -> tuple[Key, ...]:
        return tuple(key for key, obj in self._objects.items() if isinstance(obj, Stub) and matches(obj))

    async def run(self) -> None:
        async with background(restarting(self._expire), f"expire-{self.resource.plural}"):
            await super().run()

    async def _expire(self) -> None:
        while True:
            await asyncio.sleep(self._retention)
            self.drop_unused()

    def drop_unused(self) -> None:
        """Reduce to stubs the objects that were not read or written since the last call."""
        used = self._used
        self._used = set()
        for key, obj in tuple(self._objects.items()):
            if not (isinstance(obj, Stub) or key in used or self._is_kept_child(obj)):
                self._put(key, Stub.of(obj))

    def _received(self, obj: JsonObject) -> JsonObject:
        if not self._scope.metadata_only:
            known = self.peek(key_of(obj))
            if self._is_kept_child(obj) or (known is not None and not isinstance(known, Stub)):
                return super()._received(obj)
        return Stub.of(obj)

    def _is_kept_child(self, obj: JsonObject) -> bool:
        owner = None if self._scope.metadata_only else controller_of(obj)
        return owner is not None and owner.api_version.partition("/")[0] in self._own_groups
