"""The cache and clients that `observe` and `apply` use.

Writes are fenced by leadership and update the cache immediately, so a reconcile reads its own writes.
"""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING

from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject, Key, ResourceType, is_terminating, key_of
from moorage.core.timestamps import utc_now
from moorage.kube.client import Client, PatchType
from moorage.kube.errors import Conflict, NotFound

from .drift import APPLIED, contains, fingerprint
from .late_requests import LateRequests
from .lazy_cache import NotLoaded
from .locks import KeyedLocks
from .ownership import refuse_foreign
from .probes import Prober, Subject
from .pruning import guarded
from .reflector import Reflector
from .workload_http import DirectHttp, WorkloadHttp

if TYPE_CHECKING:
    from moorage.http.sessions import Sessions


class Caches:
    """The reflectors of all watched types."""

    def __init__(self, reflectors: Mapping[ResourceType, Reflector]) -> None:
        self._reflectors = reflectors
        self.writing: set[tuple[Subject, Subject]] = set()
        """Each object that a reconcile is writing, with that reconcile's resource. See `ReconcileContext.own_write`."""

    def reflector(self, rt: ResourceType) -> Reflector:
        """The reflector that caches a type. Raises KeyError if no controller watches the type."""
        try:
            return self._reflectors[rt]
        except KeyError:
            raise KeyError(f"{rt.group_resource} is not cached: add it to the controller's watches") from None

    @property
    def types(self) -> tuple[ResourceType, ...]:
        return tuple(self._reflectors)

    def holds(self, rt: ResourceType) -> bool:
        return rt in self._reflectors

    def get(self, rt: ResourceType, key: Key) -> JsonObject | None:
        """Return the cached object, which reflects our own writes, or None.

        Raises NotLoaded, like `list`, if only the metadata is cached. The reconciler then loads it and starts again.
        """
        return self.reflector(rt).get(key)

    def peek(self, rt: ResourceType, key: Key) -> JsonObject | None:
        """Return the cached object or its `Stub`, without loading anything."""
        return self.reflector(rt).peek(key)

    def list(
        self, rt: ResourceType, namespace: str | None = None, *, index: str = "", value: str = ""
    ) -> tuple[JsonObject, ...]:
        """List cached objects, optionally filtered by namespace or index value."""
        return self.reflector(rt).list(namespace, index=index, value=value)

    def absence(self, rt: ResourceType, key: Key) -> str:
        """Say why `get` returned None for a reference that may name another namespace."""
        watched = self.reflector(rt).namespace
        if watched in ("", key.namespace):
            return "does not exist"
        return f"cannot be used, because the operator watches only namespace {watched}"

    def note(self, rt: ResourceType, obj: JsonObject) -> None:
        """Cache the response to a write, if the type is watched."""
        if rt in self._reflectors:
            self._reflectors[rt].note(obj)

    def forget(self, rt: ResourceType, key: Key, uid: str) -> None:
        """Remove an object that we deleted."""
        if rt in self._reflectors:
            self._reflectors[rt].forget(key, uid)


def _full_digest(manifest: JsonObject, mark: str) -> str:
    """Digest a manifest with all of its values. Its fingerprint `mark` is that already, except for a Secret."""
    return json_digest(manifest) if manifest.get("kind") == "Secret" else mark


@dataclass
class ReconcileContext:
    """A reconcile's access to the cluster and to other servers.

    Args:
        http: clients for other servers. They resolve Service names in one-machine mode.
        local: whether this is one-machine mode.
        leading: raises unless this process may write. Call it before writing to another server.
        wrote: call it after writing to another server, so that the reconcile's events are recorded.
        wakers: each controller's function for enqueueing a key after a delay.
        locks: for decisions that concurrent reconciles must not make at the same time.
        cluster: the target cluster on which built-in kinds are read and written; empty for the operator's own.
        proxy: reaches the workloads of that target cluster. Controllers use `workloads`.
        is_command: whether a command runs the controllers, so that messages must not refer to a cluster.
        published: the host addresses of one machine's Services, by the Service and its port as `--publish` names them.
    """

    client: Client
    cache: Caches
    http: Sessions
    local: bool = False
    clock: Callable[[], datetime] = utc_now
    leading: Callable[[], None] = lambda: None
    wrote: Callable[[], None] = lambda: None
    wakers: dict[ResourceType, Callable[[Key, float], None]] = field(default_factory=dict, repr=False)
    locks: KeyedLocks = field(default_factory=KeyedLocks, repr=False)
    cluster: str = ""
    proxy: WorkloadHttp | None = field(default=None, repr=False)
    probes: Prober = field(default_factory=Prober, repr=False)
    is_command: bool = False
    late_requests: LateRequests = field(default_factory=LateRequests, repr=False)
    published: Mapping[tuple[Key, str], str] = field(default_factory=dict)
    _settled: dict[tuple[ResourceType, Key], tuple[str, str]] = field(default_factory=dict, init=False, repr=False)

    def now(self) -> datetime:
        return self.clock()

    @property
    def workloads(self) -> WorkloadHttp:
        """HTTP to the Services and pods of the cluster that runs the children."""
        return self.proxy or DirectHttp(self.http)

    def enqueue(self, rt: ResourceType, key: Key, after: float = 0.0) -> None:
        """Enqueue an object after a change outside the API server. Does nothing if its controller is not running."""
        if waker := self.wakers.get(rt):
            waker(key, after)

    def for_reconcile(self, guard: Callable[[], None]) -> ReconcileContext:
        """Return a copy for one reconcile, which calls `guard` before each write and holds its own locks."""
        copy = object.__new__(ReconcileContext)
        copy.__dict__.update(self.__dict__)
        copy.client = self.client.fenced(guard)
        copy.wrote, copy.locks = guard, self.locks.fork()
        return copy

    async def ensure(self, rt: ResourceType, wanted: JsonObject) -> JsonObject:
        """Apply a child if it is missing or differs, and return it. An unchanged child costs no request.

        It differs if another manifest was applied last or one of our values has drifted. Fields added by others stay.

        Raises:
            ForeignObject: the object exists and has another controller.
        """
        key = key_of(wanted)
        live = await self.read(rt, key)
        wanted = guarded(wanted, live, on_target=bool(self.cluster))
        mark = fingerprint(wanted)
        if live is not None:
            refuse_foreign(rt, live, wanted)
            if self._is_current(rt, live, wanted, mark):
                return live
        response = await self._apply(rt, _marked(wanted, mark), known=live is not None)
        self._settled[rt, key] = (_full_digest(wanted, mark), response["metadata"]["resourceVersion"])
        return response

    async def read(self, rt: ResourceType, key: Key) -> JsonObject | None:
        """Return an object from the cache, loading it if necessary, or from the API server if its type is not watched.

        Prefer this to `cache.get` after a write: it restarts the reconcile only if the object changes while it loads.
        """
        if self.cache.holds(rt):
            try:
                return self.cache.get(rt, key)
            except NotLoaded as missing:
                await missing.reflector.load(missing.keys)
            return self.cache.get(rt, key)
        try:
            return await self.client.get(rt, key)
        except NotFound:
            return None

    def _is_current(self, rt: ResourceType, live: JsonObject, desired: JsonObject, mark: str) -> bool:
        """Whether the live object already matches the desired manifest.

        An object untouched since our last apply is current, even if the server normalized its values. The annotation
        does not cover Secret values, so their digest is kept in memory only.
        """
        meta = live["metadata"]
        if (meta.get("annotations") or {}).get(APPLIED) != mark:
            return False
        versions = (_full_digest(desired, mark), meta["resourceVersion"])
        if self._settled.get((rt, key_of(live))) == versions:
            return True
        if current := contains(live, desired):
            self._settled[rt, key_of(live)] = versions  # compare once after a status change, not in every reconcile
        return current

    async def _apply(self, rt: ResourceType, obj: JsonObject, *, known: bool) -> JsonObject:
        """Apply an object, and cache the response.

        The first attempt is forced only if the object is known to be ours, so that a foreign one is detected and not
        taken over.
        """
        try:
            response = await self.client.apply(rt, obj, force=known)
        except Conflict:
            if known:
                raise
            refuse_foreign(rt, await self.client.get(rt, key_of(obj)), obj)
            response = await self.client.apply(rt, obj)
        self.cache.note(rt, response)
        return response

    async def own_write(self, target: Subject, writer: Subject, write: Awaitable[JsonObject]) -> JsonObject:
        """Await a write to a watched object, without enqueueing the resource whose reconcile sends it.

        The writer is still enqueued if someone else changed the object meanwhile. If the write fails, the caller must
        retry the reconcile.
        """
        self.cache.writing.add((target, writer))
        try:
            result = await write
        finally:
            self.cache.writing.discard((target, writer))

        cached = self.cache.peek(*target)
        if cached is None or cached["metadata"]["resourceVersion"] != result["metadata"]["resourceVersion"]:
            self.enqueue(*writer)
        return result

    async def create(self, rt: ResourceType, obj: JsonObject) -> JsonObject:
        response = await self.client.create(rt, guarded(obj, on_target=bool(self.cluster)))
        self.cache.note(rt, response)
        return response

    async def replace(self, rt: ResourceType, obj: JsonObject) -> JsonObject:
        """Replace an object, guarded by its `metadata.resourceVersion`."""
        response = await self.client.replace(rt, obj)
        self.cache.note(rt, response)
        return response

    async def patch(
        self,
        rt: ResourceType,
        key: Key,
        patch: JsonObject,
        *,
        type: PatchType = PatchType.MERGE,
        subresource: str = "",
    ) -> JsonObject:
        response = await self.client.patch(rt, key, patch, type=type, subresource=subresource)
        self.cache.note(rt, response)
        return response

    async def patch_finalizers(
        self, rt: ResourceType, key: Key, finalizers: list[str], resource_version: str | None
    ) -> JsonObject:
        """Replace the finalizers. Raises Conflict if the object changed, so others' are never lost or restored."""
        patch = {"metadata": {"resourceVersion": resource_version, "finalizers": finalizers}}
        response = await self.patch(rt, key, patch)

        # Removing the last finalizer deletes the object, and the response keeps the old resourceVersion.
        # The cache would therefore show the finalizer until the watch catches up, and the cleanup would run again.
        if is_terminating(response) and not response["metadata"].get("finalizers"):
            self.cache.forget(rt, key, response["metadata"]["uid"])
        return response

    async def delete(self, rt: ResourceType, obj: JsonObject, *, propagation: str | None = None) -> None:
        """Delete an object by UID. It is not an error if it was already deleted or replaced."""
        key = key_of(obj)
        uid = str(obj["metadata"].get("uid", ""))
        try:
            response = await self.client.delete(rt, key, uid=uid or None, propagation=propagation)
        except NotFound, Conflict:
            response = None
        self._settled.pop((rt, key), None)
        if response is not None and (response.get("metadata") or {}).get("deletionTimestamp"):
            self.cache.note(rt, response)
        else:
            self.cache.forget(rt, key, uid)

    async def refresh(self, rt: ResourceType, key: Key) -> JsonObject | None:
        """Read an object from the API server and cache it. Return None if it does not exist."""
        try:
            obj = await self.client.get(rt, key)
        except NotFound:
            return None
        self.cache.note(rt, obj)
        return obj


def _marked(desired: JsonObject, mark: str) -> JsonObject:
    meta = desired["metadata"]
    annotations = {**(meta.get("annotations") or {}), APPLIED: mark}
    return {**desired, "metadata": {**meta, "annotations": annotations}}
