"""Cache one resource type by listing and watching it.

Cached objects have no `managedFields` and must not be modified. After an expired watch or a server restart, listeners
receive the missed changes from a new list. The responses to our own writes are cached immediately, and an older watch
event never undoes them.
"""

import asyncio
import random
from collections.abc import Callable, Iterable
from contextlib import aclosing
from typing import Any

import structlog

from moorage.core.backoff import Backoff
from moorage.core.meta import JsonObject, Key, ResourceType, key_of
from moorage.kube.client import Client, follow
from moorage.kube.errors import ApiError, ConnectionFailed, Expired, Forbidden, NotServed
from moorage.kube.watch import WatchEvent, WatchSilent, scope

from .tasks import first_of

Listener = Callable[[JsonObject | None, JsonObject | None], None]
"""Called with (old, new); None marks an addition or a deletion. It must not block."""

_log = structlog.get_logger("moorage.reflector")


class Reflector:
    def __init__(self, client: Client, resource: ResourceType, *, namespace: str = "", labels: str = "") -> None:
        self.resource = resource
        self.synced = asyncio.Event()
        self.backoff = Backoff(base=0.2, cap=30.0, jitter=0.5)
        self.on_failure: Callable[[str], None] = lambda _cause: None
        """Called with "silent" or "error" whenever the cache may have fallen behind."""
        self.is_optional = False
        """Whether the cache counts as synced although RBAC forbids the list. Readers must then check `denial`."""
        self.denial = ""
        """The API server's message, while it forbids listing an optional type."""
        self._client = client
        self._scope = scope(resource, namespace, labels=labels)
        self._objects: dict[Key, JsonObject] = {}
        self._namespaces: dict[str, dict[Key, JsonObject]] = {}
        self._indices: dict[str, _Index] = {}
        self._listeners: list[Listener] = []
        self._watched_version = 0
        self._gone: dict[Key, str] = {}
        self._relist_requested = asyncio.Event()
        self._relisted: asyncio.Future[bool] | None = None

    @property
    def namespace(self) -> str:
        """The watched namespace; empty for all."""
        return self._scope.namespace

    def get(self, key: Key) -> JsonObject | None:
        return self._objects.get(key)

    def peek(self, key: Key) -> JsonObject | None:
        """Like `get`, for callers that need only the metadata."""
        return self._objects.get(key)

    def peek_all(self, namespace: str | None = None) -> tuple[JsonObject, ...]:
        """Like `list`, for callers that need only the metadata."""
        if namespace is None:
            return tuple(self._objects.values())
        return tuple(self._namespaces.get(namespace, {}).values())

    def list(self, namespace: str | None = None, *, index: str = "", value: str = "") -> tuple[JsonObject, ...]:
        """List objects in no particular order, optionally by namespace or index value."""
        if index:
            keys: Iterable[Key] = self._indices[index].keys(value)
            return tuple(self._objects[key] for key in keys if namespace is None or key.namespace == namespace)
        return self.peek_all(namespace)

    def __len__(self) -> int:
        return len(self._objects)

    def add_index(self, name: str, values: Callable[[JsonObject], Iterable[str]], *, declared: bool = False) -> None:
        """Add an index (see `spec.Index`) that also covers the existing objects."""
        index = self._indices[name] = _Index(values, declared=declared)
        for key, obj in self._objects.items():
            index.put(key, obj)

    def subscribe(self, listener: Listener) -> Callable[[], None]:
        """Report existing objects as additions, then every change. Return a function that unsubscribes."""
        self._listeners.append(listener)
        for obj in tuple(self._objects.values()):
            listener(None, obj)
        return lambda: self._listeners.remove(listener)

    def note(self, obj: JsonObject) -> None:
        """Cache the response to our own write."""
        key = key_of(obj)
        version = version_of(obj)
        if self.namespace not in ("", key.namespace):  # the watch would never update it
            return

        known = self._objects.get(key)
        if known is not None and version == version_of(known):
            # While a CRD is replaced, a watch still prunes the fields that the previous schema lacks. Repeating the
            # write then changes nothing on the server, so only its response can correct the cache.
            if obj.get("status") != known.get("status"):
                self._store(key, obj)
        elif version > self._watched_version and (known is None or version > version_of(known)):
            self._store(key, obj)

    def forget(self, key: Key, uid: str) -> None:
        """Remove an object that we deleted."""
        known = self._objects.get(key)
        if known is not None and known["metadata"].get("uid", "") == uid:
            self._gone[key] = uid
            self._remove(key)

    async def run(self) -> None:
        """List and watch until cancelled. A type whose CRD is not installed counts as synced and empty."""
        while True:
            self._relist_requested.clear()
            await first_of(self._list_and_watch(self._relisted), self._relist_requested.wait())

    async def relist(self) -> bool:
        """Interrupt `run` to list again, and return whether that worked. The cache is then as new as this call."""
        self._relisted = asyncio.get_running_loop().create_future()
        self._relist_requested.set()
        return await self._relisted

    async def _list_and_watch(self, relisted: asyncio.Future[bool] | None) -> None:
        """List and then watch until cancelled, listing again after a failure.

        `relisted` receives the outcome of the first list.
        """
        failures = 0
        while True:
            try:
                since = await self._list()
                _resolve(relisted, succeeded=True)
                failures = 0
                async with aclosing(follow(self._client, self._scope, since, on_error=self._report)) as events:
                    async for event in events:
                        self._take(event)
            except Expired as error:
                _log.info("watch expired, listing again", resource=self.resource.group_resource, why=error.message)
            except NotServed as error:
                failures += 1
                self._clear()
                _resolve(relisted, succeeded=True)
                self._log_error(error)
            except (ApiError, ConnectionFailed) as error:
                failures += 1
                if self.is_optional and isinstance(error, Forbidden):
                    self._accept_denial(error)
                    _resolve(relisted, succeeded=True)
                else:
                    self._report(error)
            except Exception:  # noqa: BLE001  an unexpected response must not stop the reflector
                _log.exception("bug in a reflector", resource=self.resource.group_resource)
                failures += 1

            _resolve(relisted, succeeded=False)
            await asyncio.sleep(self.backoff.delay(failures, random.random()))  # noqa: S311

    def _accept_denial(self, error: Forbidden) -> None:
        if not self.denial:
            _log.info("continuing without an optional type", resource=self.resource.group_resource, why=error.message)
        self.denial = error.message or str(error)
        self.synced.set()

    def _clear(self) -> None:
        """Count as synced and empty. The objects may have been deleted with their CRD while the watch was down."""
        for key in tuple(self._objects):
            self._remove(key)
        self.synced.set()

    def _report(self, error: Exception) -> None:
        self._log_error(error)
        self.on_failure("silent" if isinstance(error, WatchSilent) else "error")

    def _log_error(self, error: Exception) -> None:
        _log.warning("cannot watch", resource=self.resource.group_resource, error=str(error))

    async def _list(self) -> str:
        items: list[JsonObject] = []
        version = ""
        async with aclosing(self._client.pages(self._scope)) as pages:
            async for page in pages:
                items += map(self._received, page.items)
                version = page.resource_version
        self._replace(items, _number(version))
        self.denial = ""
        self.synced.set()
        return version

    def _received(self, obj: JsonObject) -> JsonObject:
        """Return the part of a listed or watched object that is worth keeping."""
        return _slim(obj)

    def _replace(self, items: Iterable[JsonObject], version: int) -> None:
        """Merge a new list. One that is older than the watch means that the server was restored, and replaces
        everything.
        """
        fresh = {key_of(item): item for item in items}
        restored = version < self._watched_version
        self._gone.clear()
        self._watched_version = version
        for key, obj in list(self._objects.items()):
            if key not in fresh and (restored or version_of(obj) <= version):
                self._remove(key)
        for key, obj in fresh.items():
            known = self._objects.get(key)
            if known is None or restored or version_of(obj) > version_of(known):
                self._store(key, obj)

    def _take(self, event: WatchEvent) -> None:
        version = _number(event.resource_version)
        if event.type != "BOOKMARK" and (not version or version > self._watched_version):
            self._change(event, version)
        self._watched_version = max(self._watched_version, version)

    def _change(self, event: WatchEvent, version: int) -> None:
        key = key_of(event.object)
        known = self._objects.get(key)
        if event.type == "DELETED":
            if self._gone.get(key) == _uid(event.object):
                del self._gone[key]
            if known is not None and version_of(known) <= version:
                self._remove(key)
        elif self._gone.get(key) != _uid(event.object) and (known is None or version > version_of(known)):
            self._store(key, self._received(event.object))

    def _store(self, key: Key, obj: JsonObject) -> None:
        old = self._objects.get(key)
        self._put(key, obj)
        self._notify(old, self._objects[key])

    def _put(self, key: Key, obj: JsonObject) -> None:
        obj = _slim(obj)
        old = self._objects.get(key)
        self._objects[key] = obj
        self._namespaces.setdefault(key.namespace, {})[key] = obj
        same = old is not None and _is_same_declaration(old, obj)
        for index in self._indices.values():
            if not (same and index.declared):
                index.put(key, obj)

    def _remove(self, key: Key) -> None:
        old = self._objects.pop(key)
        self._namespaces[key.namespace].pop(key)
        if not self._namespaces[key.namespace]:
            del self._namespaces[key.namespace]
        for index in self._indices.values():
            index.put(key, None)
        self._notify(old, None)

    def _notify(self, old: JsonObject | None, new: JsonObject | None) -> None:
        for listener in tuple(self._listeners):
            try:
                listener(old, new)
            except Exception:  # noqa: BLE001  one listener's bug must not stop the others
                _log.exception("a listener failed", resource=self.resource.group_resource)


class _Index:
    """Keys by index value. Each key's previous values are stored, because computing them may need a full parse."""

    def __init__(self, values: Callable[[JsonObject], Iterable[str]], *, declared: bool) -> None:
        self._values = values
        self.declared = declared
        self._keys: dict[str, dict[Key, None]] = {}
        self._held: dict[Key, frozenset[str]] = {}

    def _of(self, obj: JsonObject) -> frozenset[str]:
        try:
            return frozenset(self._values(obj))
        except Exception:  # noqa: BLE001  one controller's bug must not stop the shared reflector
            _log.exception("an index function failed", kind=obj.get("kind"))
            return frozenset()

    def keys(self, value: str) -> tuple[Key, ...]:
        return tuple(self._keys.get(value, ()))

    def put(self, key: Key, obj: JsonObject | None) -> None:
        """Update a key. None removes it."""
        before = self._held.get(key, frozenset())
        after = frozenset() if obj is None else self._of(obj)
        if before == after:
            return
        self._held.pop(key, None)
        if after:
            self._held[key] = after
        for value in before - after:
            found = self._keys[value]
            found.pop(key, None)
            if not found:
                del self._keys[value]
        for value in after - before:
            self._keys.setdefault(value, {})[key] = None


def _resolve(relisted: asyncio.Future[bool] | None, *, succeeded: bool) -> None:
    """Set the outcome, unless nobody waits for it or it is set already."""
    if relisted is not None and not relisted.done():
        relisted.set_result(succeeded)


def _slim(obj: JsonObject) -> JsonObject:
    meta: dict[str, Any] = obj["metadata"]
    if "managedFields" not in meta:
        return obj
    return {**obj, "metadata": {name: value for name, value in meta.items() if name != "managedFields"}}


def _is_same_declaration(old: JsonObject, new: JsonObject) -> bool:
    """Whether UID and generation are unchanged. False for types without generations."""
    before = old["metadata"]
    after = new["metadata"]
    generation = after.get("generation", 0)
    return bool(generation) and before.get("generation") == generation and before.get("uid") == after.get("uid")


def _uid(obj: JsonObject) -> str:
    return str(obj["metadata"].get("uid", ""))


def version_of(obj: JsonObject) -> int:
    return _number(obj["metadata"].get("resourceVersion", ""))


def _number(version: str) -> int:
    """A resourceVersion as an integer, or 0 if it is not one.

    Since Kubernetes 1.35, a type's resourceVersions are guaranteed to be increasing integers.
    """
    return int(version) if version.isdecimal() else 0
