"""The namespace controller.

It creates the system namespaces, gives each namespace a default ServiceAccount and the root CA, and empties terminating
namespaces.
"""

import asyncio
import uuid
from collections import Counter

import structlog

from moorage.apiserver.api import Api
from moorage.apiserver.controllers.worker import run_worker, together
from moorage.apiserver.errors import StatusError
from moorage.apiserver.handlers.delete import collect
from moorage.apiserver.registry import CONFIG_MAPS, NAMESPACES, SERVICE_ACCOUNTS
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.storage.watch_cache import Change, Entry
from moorage.core.conditions import Condition, false, from_wire, merge, true
from moorage.core.meta import JsonObject, ResourceType

INITIAL = ("default", "kube-system", "kube-public", "kube-node-lease")
_RETRY = 1.0
_CA = "kube-root-ca.crt"
_FINALIZERS = "NamespaceFinalizersRemaining"
log = structlog.get_logger(__name__)


class Namespaces:
    def __init__(self, api: Api, ca: str) -> None:
        self._api = api
        self._ca = ca
        self._queue: asyncio.Queue[str] = asyncio.Queue()
        self._namespaces = api.registry.builtin(NAMESPACES.group_resource)
        api.watch_cache.listeners.append(self._on_change)

    def _on_change(self, change: Change) -> None:
        if change.storage == "namespaces":
            self._queue.put_nowait(change.entry.key)
        elif change.type == "DELETED" and "/" in change.entry.key:
            namespace, _, name = change.entry.key.partition("/")
            home = self._api.watch_cache.get("namespaces", namespace)
            if home is not None and (b'"deletionTimestamp"' in home.raw or name in ("default", _CA)):
                self._queue.put_nowait(namespace)

    def publish_ca(self, ca: str) -> None:
        """Update `kube-root-ca.crt` in every namespace."""
        self._ca = ca
        for name in self._api.watch_cache.collections["namespaces"].order:
            self._queue.put_nowait(name)

    async def bootstrap(self) -> None:
        """Create the system namespaces, and reconcile all namespaces."""
        namespaces = self._api.watch_cache.collections["namespaces"]
        await together(self._create(name) for name in INITIAL if namespaces.entries.get(name) is None)
        await together(self._reconcile(key) for key in list(namespaces.order))

    async def _create(self, name: str) -> None:
        meta = {"name": name, "labels": {"kubernetes.io/metadata.name": name}}
        obj = {"metadata": meta, "spec": {"finalizers": ["kubernetes"]}, "status": {"phase": "Active"}}
        await self._put(NAMESPACES, name, obj)

    async def _put(self, rt: ResourceType, key: str, obj: JsonObject, expected_revision: int = 0) -> None:
        served = self._api.registry.builtin(rt.group_resource)
        if not expected_revision:
            obj["metadata"].update(uid=str(uuid.uuid4()), creationTimestamp=self._api.now())
        await self._api.commit(served, key, obj, expected_revision)

    async def run(self) -> None:
        await run_worker(self._queue, self._reconcile, "namespace", _RETRY)

    async def _reconcile(self, key: str) -> None:
        entry = await self._api.watch_cache.settled("namespaces", key)
        if entry is None:
            return
        obj = entry.parse()
        if obj["metadata"].get("deletionTimestamp"):
            await self._finish(entry)
        else:
            await self._create_defaults(key)

    async def _create_defaults(self, namespace: str) -> None:
        watch_cache = self._api.watch_cache
        if await watch_cache.settled("serviceaccounts", f"{namespace}/default") is None:
            await self._put(
                SERVICE_ACCOUNTS, f"{namespace}/default", {"metadata": {"name": "default", "namespace": namespace}}
            )
        path = f"{namespace}/{_CA}"
        entry = await watch_cache.settled("configmaps", path)
        old = entry.parse() if entry else None
        if old is not None and (old.get("data") or {}).get("ca.crt") == self._ca:
            return
        note = "Contains a CA bundle that can be used to verify the server, as internal clients reach it."
        meta: JsonObject = old["metadata"] if old else {"name": _CA, "namespace": namespace}
        meta["annotations"] = {**(meta.get("annotations") or {}), "kubernetes.io/description": note}
        obj = {"metadata": meta, "data": {"ca.crt": self._ca}}
        await self._put(CONFIG_MAPS, path, obj, entry.rev if entry else 0)

    async def _finish(self, entry: Entry) -> None:
        """Delete a terminating namespace's content, and finalize it once it is empty."""
        left = await self._empty(entry.key)
        entry_now = await self._api.watch_cache.settled("namespaces", entry.key)
        if entry_now is None:
            return
        obj = entry_now.parse()
        if left:
            await self._report_remaining(obj, entry_now, left)
            asyncio.get_running_loop().call_later(_RETRY, self._queue.put_nowait, entry.key)
            return
        spec = dict(obj.get("spec") or {})
        spec["finalizers"] = [name for name in spec.get("finalizers") or () if name != "kubernetes"]
        gone = not spec["finalizers"] and not obj["metadata"].get("finalizers")
        desired = {**obj, "spec": spec}
        if gone or desired != obj:
            await self._api.commit(self._namespaces, entry.key, desired, entry_now.rev, delete=gone)

    async def _empty(self, namespace: str) -> list[tuple[ServedType, JsonObject]]:
        """Delete everything in a namespace, and return what remains."""
        left: list[tuple[ServedType, JsonObject]] = []
        for served in {served.storage: served for served in self._api.registry.types()}.values():
            if not served.resource.namespaced or "delete" not in served.verbs:
                continue
            collection = self._api.watch_cache.collections[served.storage]
            for entry in collection.select(namespace):
                await self._delete(served, entry)
            left += [(served, entry.parse()) for entry in collection.select(namespace)]
        return left

    async def _delete(self, served: ServedType, entry: Entry) -> None:
        try:
            await collect(self._api, served, entry.key)
        except StatusError as error:
            if error.code != 404:
                log.warning("content_not_deleted", key=entry.key, kind=served.resource.kind, why=error.message)

    async def _report_remaining(self, obj: JsonObject, entry: Entry, left: list[tuple[ServedType, JsonObject]]) -> None:
        """Report the remaining content in the namespace's conditions."""
        status = dict(obj.get("status") or {})
        merged = merge(from_wire(status.get("conditions")), _conditions(left), generation=0, now=self._api.now())
        wires = [condition.to_wire() for condition in merged]
        if wires != status.get("conditions"):
            status["conditions"] = wires
            await self._api.commit(self._namespaces, entry.key, {**obj, "status": status}, entry.rev)


def _conditions(left: list[tuple[ServedType, JsonObject]]) -> tuple[Condition, ...]:
    kinds = Counter(served.resource.group_resource for served, _ in left)
    holders = Counter(name for _, obj in left for name in obj["metadata"].get("finalizers") or ())
    remaining = ", ".join(f"{kind} has {number} resource instances" for kind, number in sorted(kinds.items()))
    holding = ", ".join(f"{name} in {number} resource instances" for name, number in sorted(holders.items()))

    finalizers = false(_FINALIZERS, "ContentHasNoFinalizers", "All content-preserving finalizers finished")
    if holders:
        message = f"Some content in the namespace has finalizers remaining: {holding}"
        finalizers = true(_FINALIZERS, "SomeFinalizersRemain", message)

    parsed = "All legacy kube types successfully parsed"
    deleted = "All content successfully deleted, may be waiting on finalization"
    return (
        false("NamespaceDeletionDiscoveryFailure", "ResourcesDiscovered", "All resources successfully discovered"),
        false("NamespaceDeletionGroupVersionParsingFailure", "ParsedGroupVersions", parsed),
        false("NamespaceDeletionContentFailure", "ContentDeleted", deleted),
        true("NamespaceContentRemaining", "SomeResourcesRemain", f"Some resources are remaining: {remaining}"),
        finalizers,
    )
