"""Read a resource with everything that it owns and its recent events."""

from collections.abc import Mapping, Sequence
from typing import Any

from moorage.app.connection.selection import Named, read
from moorage.app.resources.status import explanation, state_of
from moorage.cinder.types.backend import KIND as CINDER_BACKEND
from moorage.cinder.types.backup_backend import KIND as BACKUP_BACKEND
from moorage.cinder.workload.names import backend_label, bounded
from moorage.core.meta import JsonObject, Key, key_of, owners_of, status_of, text_at, value_at
from moorage.core.redaction import without_credentials
from moorage.keystone.connection.reference import EXTERNAL_KEYSTONES, is_external, keystone_key
from moorage.keystone.service.keys.retention import keystones_named_by, retention_of
from moorage.keystone.types.backend import KIND as IDENTITY_BACKEND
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

    root = await read(client, Named(resource, key))
    candidates = await _bound(client, resource, key.namespace)
    for child_type in owned:
        candidates += await _listed(client, child_type, key.namespace)
    events = (await client.list(resources.CORE_EVENTS, key.namespace)).items

    checks = value_at(root, "status", "health", "checks") or []
    return _node(root, _by_parent(root, candidates), events) | {"status": state_of(root).to_wire(), "checks": checks}


async def _listed(client: Client, resource: Any, namespace: str) -> list[JsonObject]:
    try:
        return list((await client.list(resource, namespace)).items)
    except NotFound, Forbidden:
        return []


async def _bound(client: Client, resource: Any, namespace: str) -> list[JsonObject]:
    """List the resources that could be attached to one of this kind."""
    if resource.kind == "Cinder":
        return [
            obj for kind in (CINDER_BACKEND, BACKUP_BACKEND) for obj in await _listed(client, kind.resource, namespace)
        ]
    if resource == EXTERNAL_KEYSTONES:
        return await _listed(client, IDENTITY_BACKEND.resource, namespace)
    if resource.kind != "PocketIDInstance":
        return []
    try:
        return list(await resources_of(client))
    except Forbidden:
        return []


def _by_parent(root: JsonObject, candidates: Sequence[JsonObject]) -> dict[str, list[JsonObject]]:
    """Group objects by the UID of the object under which they are shown."""
    backends = {
        (_cinder_of(obj), bounded(obj["metadata"]["name"])): obj["metadata"]["uid"]
        for obj in (root, *candidates)
        if obj["kind"] == CINDER_BACKEND.kind
    }
    children: dict[str, list[JsonObject]] = {}
    for item in sorted(candidates, key=lambda item: (item["kind"], item["metadata"]["name"])):
        if _is_attached(item, root):
            children.setdefault(root["metadata"]["uid"], []).append(item)
            continue
        for owner in owners_of(item):
            # A Cinder owns the objects of its backends.
            backend = backends.get((owner["name"], backend_label(item))) if owner["kind"] == "Cinder" else None
            children.setdefault(backend or owner["uid"], []).append(item)
    return children


def _is_attached(item: JsonObject, root: JsonObject) -> bool:
    """Whether an object belongs under the root without being owned by it."""
    if root["kind"] == "Keystone":
        return not owners_of(item) and key_of(root) in keystones_named_by(item) and retention_of(root).includes(item)
    if root["kind"] == EXTERNAL_KEYSTONES.kind:
        return is_external(item) and keystone_key(item) == key_of(root)
    if item["kind"] in (CINDER_BACKEND.kind, BACKUP_BACKEND.kind):
        return _cinder_of(item) == key_of(root).name
    bound = status_of(item).get("instance")
    return bool(bound and Key(bound["namespace"], bound["name"]) == key_of(root))


def _cinder_of(backend: JsonObject) -> str:
    return text_at(backend, "spec", "cinderRef", "name")


def _node(obj: JsonObject, children: Mapping[str, Sequence[JsonObject]], events: Sequence[JsonObject]) -> JsonObject:
    uid = obj["metadata"]["uid"]
    mine = [event for event in events if (event.get("involvedObject") or {}).get("uid") == uid]
    mine.sort(key=lambda event: event.get("lastTimestamp") or event["metadata"]["creationTimestamp"])
    status = status_of(obj)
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
                "message": without_credentials(event.get("message", "")),
                "count": event.get("count") or 1,
                "last": event.get("lastTimestamp") or event["metadata"]["creationTimestamp"],
            }
            for event in mine[-5:]
        ],
        "children": [_node(item, children, events) for item in children.get(uid, ())],
    }


def _summary(obj: JsonObject) -> str:
    status = status_of(obj)
    match obj["kind"]:
        case "Deployment" | "StatefulSet" | "ReplicaSet":
            return f"{status.get('readyReplicas', 0)}/{(obj.get('spec') or {}).get('replicas', 1)} ready"
        case "Pod":
            return str(status.get("phase", "Pending"))
        case "Job":
            done = status.get("succeeded", 0)
            return "complete" if done else f"{status.get('active', 0)} active, {status.get('failed', 0)} failed"
        case "CinderBackend" | "CinderBackupBackend" | "KeystoneIdentityBackend" | "KeystoneProject":
            reason, message = explanation(state_of(obj))
            return ": ".join(filter(None, ("ready" if reason == "AllReady" else reason, message)))
        case kind if kind.startswith("PocketID"):
            state = state_of(obj)
            return "ready" if state.succeeds else explanation(state)[0]
        case _:
            return ""
