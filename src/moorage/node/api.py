"""The node's cached view of the API server.

Reads come from reflectors. Writes update them at once, so controllers see their own changes.
"""

import asyncio
from collections.abc import Iterable
from dataclasses import dataclass, field

from moorage.core.meta import JsonObject, Key, ResourceType, controller_of, key_of, ref_of
from moorage.kube.client import Client
from moorage.kube.errors import Conflict, NotFound
from moorage.kube.resources import (
    CONFIG_MAPS,
    CRON_JOBS,
    DEPLOYMENTS,
    ENDPOINTS,
    JOBS,
    PDBS,
    PODS,
    PVCS,
    REPLICA_SETS,
    SECRETS,
    SERVICES,
)
from moorage.process.supervision import restarting
from moorage.runtime.events import Recorder
from moorage.runtime.reflector import Reflector
from moorage.runtime.spec import Event

WATCHED = (PODS, SERVICES, ENDPOINTS, CONFIG_MAPS, SECRETS, PVCS, DEPLOYMENTS, REPLICA_SETS, JOBS, CRON_JOBS, PDBS)
_BY_OWNER = "owner"


def _owner_uid(obj: JsonObject) -> Iterable[str]:
    owner = controller_of(obj)
    return (owner.uid,) if owner else ()


@dataclass(slots=True)
class Api:
    """A client, a reflector per watched type, and an event recorder."""

    client: Client
    recorder: Recorder
    reflectors: dict[ResourceType, Reflector] = field(default_factory=dict)

    @classmethod
    def over(cls, client: Client) -> Api:
        """Create the reflectors without starting them."""
        api = cls(client, Recorder(client, "moorage-node"))
        for resource in WATCHED:
            api.reflectors[resource] = Reflector(client, resource)
        for resource in (PODS, REPLICA_SETS, JOBS):
            api.reflectors[resource].add_index(_BY_OWNER, _owner_uid)
        return api

    async def run(self) -> None:
        """Watch until cancelled."""
        async with asyncio.TaskGroup() as group:
            for resource, reflector in self.reflectors.items():
                group.create_task(restarting(reflector.run), name=f"node-reflector-{resource.plural}")
            group.create_task(restarting(self.recorder.run), name="node-events")

    async def synced(self) -> None:
        """Wait until every type has been listed."""
        for reflector in self.reflectors.values():
            await reflector.synced.wait()

    def get(self, resource: ResourceType, key: Key) -> JsonObject | None:
        return self.reflectors[resource].get(key)

    def list(self, resource: ResourceType, namespace: str | None = None) -> tuple[JsonObject, ...]:
        return self.reflectors[resource].list(namespace)

    def owned(self, resource: ResourceType, owner: JsonObject) -> tuple[JsonObject, ...]:
        return self.reflectors[resource].list(index=_BY_OWNER, value=str(owner["metadata"]["uid"]))

    async def create(self, resource: ResourceType, obj: JsonObject) -> JsonObject:
        result = await self.client.create(resource, obj)
        self.reflectors[resource].note(result)
        return result

    async def patch(
        self, resource: ResourceType, obj: JsonObject, patch: JsonObject, subresource: str = ""
    ) -> JsonObject:
        """Merge-patch an object, with its UID as a precondition."""
        uid = obj["metadata"].get("uid")
        body = {**patch, "metadata": {**patch.get("metadata", {}), "uid": uid}}
        result = await self.client.patch(resource, key_of(obj), body, subresource=subresource)
        self.reflectors[resource].note(result)
        return result

    async def set_status(self, resource: ResourceType, obj: JsonObject, status: JsonObject) -> None:
        """Patch the status fields that differ. Sends nothing if none do."""
        before = obj.get("status") or {}
        changed = {name: value for name, value in status.items() if before.get(name) != value}
        changed |= {name: None for name in before if name not in status}
        if changed:
            await self.patch(resource, obj, {"status": changed}, "status")

    async def delete(self, resource: ResourceType, obj: JsonObject, *, propagation: str = "Background") -> None:
        """Delete an object by UID. Succeeds if it is already deleted or was replaced."""
        try:
            result = await self.client.delete(
                resource, key_of(obj), uid=obj["metadata"]["uid"], propagation=propagation
            )
        except NotFound, Conflict:
            result = None
        self._gone(resource, obj, result)

    async def finish_pod(self, pod: JsonObject) -> None:
        """Delete a terminated pod with no grace period."""
        key = key_of(pod)
        body = {
            "apiVersion": "v1",
            "kind": "DeleteOptions",
            "gracePeriodSeconds": 0,
            "preconditions": {"uid": pod["metadata"]["uid"]},
        }
        try:
            result = await self.client.raw("DELETE", PODS.path(key.namespace, key.name), body=body)
        except NotFound, Conflict:
            result = None
        self._gone(PODS, pod, result)

    async def bind(self, pod: JsonObject, node: str) -> None:
        """Bind a pod to a node. Raises NotFound, or Conflict if it is already bound or terminating."""
        key = key_of(pod)
        meta = {"name": key.name, "namespace": key.namespace, "uid": pod["metadata"]["uid"]}
        target = {"apiVersion": "v1", "kind": "Node", "name": node}
        body = {"apiVersion": "v1", "kind": "Binding", "metadata": meta, "target": target}
        await self.client.raw("POST", f"{PODS.path(key.namespace, key.name)}/binding", body=body)

    def record_event(self, obj: JsonObject, event: Event) -> None:
        self.recorder.record(ref_of(obj), event)

    def _gone(self, resource: ResourceType, obj: JsonObject, result: JsonObject | None) -> None:
        if result is not None and (result.get("metadata") or {}).get("deletionTimestamp"):
            self.reflectors[resource].note(result)
        else:
            self.reflectors[resource].forget(key_of(obj), obj["metadata"]["uid"])
