"""Read a resource with everything that it owns and its recent events."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from moorage.app.status import state_of
from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject, Key, key_of, owners_of
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden, NotFound
from moorage.pocketid.export.owners import resources_of


async def read_tree(client: Client, resource: Any, key: Key) -> JsonObject:
    owned = (
        resources.DEPLOYMENTS,
        resources.STATEFUL_SETS,
        resources.REPLICA_SETS,
        resources.PODS,
        resources.JOBS,
        resources.CRON_JOBS,
        resources.SERVICES,
        resources.CONFIG_MAPS,
        resources.SECRETS,
        resources.PVCS,
        resources.PDBS,
        resources.NETWORK_POLICIES,
    )

    try:
        root = await client.get(resource, key)
    except NotFound as error:
        fix = "Name another namespace with -n; `moorage status -A` lists all resources"
        raise RefusedError(f"{resource.kind} {key}", "does not exist", fix) from error
    candidates = await _bound(client, resource)
    for child_type in owned:
        try:
            candidates += (await client.list(child_type, key.namespace)).items
        except (NotFound, Forbidden):
            continue
    events = (await client.list(resources.CORE_EVENTS, key.namespace)).items
    return _node(root, candidates, events) | {"status": state_of(root).to_wire()}


async def _bound(client: Client, resource: Any) -> list[JsonObject]:
    """For a PocketIDInstance, list the resources in all namespaces that could be bound to it."""
    if resource.kind != "PocketIDInstance":
        return []
    try:
        return list(await resources_of(client))
    except Forbidden:
        return []


def _belongs(item: JsonObject, obj: JsonObject) -> bool:
    """Whether `obj` owns the item, or is the instance that its status names."""
    bound = (item.get("status") or {}).get("instance")
    if bound and obj["kind"] == "PocketIDInstance":
        return Key(bound["namespace"], bound["name"]) == key_of(obj)
    return any(owner.get("uid") == obj["metadata"]["uid"] for owner in owners_of(item))


def _node(obj: JsonObject, candidates: Sequence[JsonObject], events: Sequence[JsonObject]) -> JsonObject:
    uid = obj["metadata"]["uid"]
    children = [item for item in candidates if _belongs(item, obj)]
    children.sort(key=lambda item: (item["kind"], item["metadata"]["name"]))
    mine = [event for event in events if (event.get("involvedObject") or {}).get("uid") == uid]
    mine.sort(key=lambda event: event.get("lastTimestamp") or event["metadata"]["creationTimestamp"])
    status = obj.get("status") or {}
    return {
        "kind": obj["kind"],
        "namespace": key_of(obj).namespace,
        "name": obj["metadata"]["name"],
        "created": obj["metadata"].get("creationTimestamp", ""),
        "summary": _summary(obj),
        "conditions": status.get("conditions") or [],
        "events": [
            {
                "type": event["type"],
                "reason": event.get("reason", ""),
                "message": event.get("message", ""),
                "count": event.get("count") or 1,
                "last": event.get("lastTimestamp") or event["metadata"]["creationTimestamp"],
            }
            for event in mine[-5:]
        ],
        "children": [_node(item, candidates, events) for item in children],
    }


def _summary(obj: JsonObject) -> str:
    status = obj.get("status") or {}
    match obj["kind"]:
        case "Deployment" | "StatefulSet" | "ReplicaSet":
            return f"{status.get('readyReplicas', 0)}/{(obj.get('spec') or {}).get('replicas', 1)} ready"
        case "Pod":
            return str(status.get("phase", "Pending"))
        case "Job":
            done = status.get("succeeded", 0)
            return "complete" if done else f"{status.get('active', 0)} active, {status.get('failed', 0)} failed"
        case kind if kind.startswith("PocketID"):
            return "ready" if state_of(obj).ready else state_of(obj).reason
        case _:
            return ""
