"""Restore a backup into a cluster. Nothing in it runs or writes until it is resumed.

Every step can be repeated, and a resource counts as restored only after the last one. So an interrupted restore
continues when it is run again.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final

from moorage.app.backup.cluster_objects import FILES, RESOURCES, WORKLOADS, is_managed, named_of, type_of
from moorage.app.connection.cluster import FIELD_MANAGER
from moorage.app.connection.selection import Named
from moorage.console.progress import tracked
from moorage.core import conditions
from moorage.core.errors import RefusedError
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject, Key, annotations_of, is_terminating, key_of, owners_of, status_of
from moorage.core.pause import RESTORED, is_stopped_by_restore
from moorage.core.reclaim import RECLAIM
from moorage.keystone.connection.reference import is_external
from moorage.kube.client import Client
from moorage.kube.errors import AlreadyExists, BadRequest, Invalid, NotFound
from moorage.kube.resources import NAMESPACES, SERVICES
from moorage.pocketid.types.references import ALLOW_WEAKER

UNFINISHED: Final = "unfinished"
"""The value of a resource's `RESTORED` annotation until the restore has finished. A workload's has its replicas."""

HOLD_UNKNOWN: Final = "hold-unknown"
"""Its value afterwards, if an edit was held and the backup lacks the settings in effect."""
RESTORE_MANAGER: Final = "moorage-restore"
"""The field manager of the client that restores."""

_ALLOCATED: Final = ("clusterIP", "clusterIPs", "ipFamilies", "healthCheckNodePort", "nodePort")
_NOTHING: Final = "Nothing was restored"


@dataclass
class Restored:
    """`kept` has the user's own Secrets and ConfigMaps that the cluster already had, with other contents."""

    resources: int = 0
    deletions: int = 0
    kept: list[Named] = field(default_factory=list)


async def restore_cluster(client: Client, saved: list[JsonObject]) -> Restored:
    """Create the saved objects. Raises RefusedError, before it creates one, if the cluster cannot take them all."""
    resources = [obj for obj in saved if type_of(obj) in RESOURCES]
    resources.sort(key=lambda obj: obj["metadata"].get("creationTimestamp", ""))  # the older one wins a conflict
    children = [obj for obj in saved if type_of(obj) not in (NAMESPACES, *RESOURCES)]

    live = await _existing(client, [*resources, *children])
    _refuse_conflicts(resources, children, live)
    await _create_namespaces(client, saved)
    await _validate(client, [obj for obj in resources if named_of(obj) not in live])

    pending = [obj for obj in resources if _is_pending(live.get(named_of(obj)))]
    for obj in tracked("restoring resources", pending):
        live[named_of(obj)] = await _restore_resource(client, obj, live.get(named_of(obj)))

    uids = {obj["metadata"].get("uid", ""): live[named_of(obj)]["metadata"]["uid"] for obj in resources}
    for obj in tracked("restoring files and workloads", children):
        await _restore_child(client, obj, live.get(named_of(obj)), uids)

    for obj in tracked("finishing", pending):
        await _finish_resource(client, obj, live[named_of(obj)])

    kept = [named_of(obj) for obj in children if _differs(obj, live.get(named_of(obj)))]
    return Restored(len(resources), sum(map(is_terminating, resources)), kept)


async def _existing(client: Client, objects: list[JsonObject]) -> dict[Named, JsonObject]:
    found: dict[Named, JsonObject] = {}
    for kind, namespace in dict.fromkeys((type_of(obj), key_of(obj).namespace) for obj in objects):
        try:
            found |= {named_of(obj): obj for obj in (await client.list(kind, namespace)).items}
        except NotFound:
            fix = f"{_NOTHING}. Run `kubectl apply --server-side -f deploy/crds` in a checkout first"
            raise RefusedError(kind.kind, "the cluster does not have this kind", fix) from None
    return found


def _is_pending(live: JsonObject | None) -> bool:
    return live is None or annotations_of(live).get(RESTORED) == UNFINISHED


def _differs(saved: JsonObject, live: JsonObject | None) -> bool:
    return live is not None and type_of(saved) in FILES and saved.get("data") != live.get("data")


def _refuse_conflicts(
    resources: list[JsonObject], children: list[JsonObject], live: Mapping[Named, JsonObject]
) -> None:
    """Never mix a backup with a running installation, or with its keys. A user's own Secret may be newer, and stays."""
    existing = {named_of(obj): live[named_of(obj)] for obj in resources if named_of(obj) in live}
    conflicts = [named for named, obj in existing.items() if RESTORED not in annotations_of(obj)]
    conflicts += [named_of(obj) for obj in children if is_managed(obj) and _differs(obj, live.get(named_of(obj)))]

    if conflicts:
        why = f"already has {join_limited([str(named) for named in conflicts], 3)}"
        fix = f"{_NOTHING}. Restore into an empty cluster or namespace, before you apply your manifests"
        raise RefusedError("the cluster", why, fix)


async def _create_namespaces(client: Client, saved: list[JsonObject]) -> None:
    described = {key_of(obj).name: obj for obj in saved if type_of(obj) == NAMESPACES}

    for name in sorted({key_of(obj).namespace for obj in saved} - {""}):
        try:
            await client.get(NAMESPACES, Key("", name))
        except NotFound:
            with suppress(AlreadyExists):
                await client.create(NAMESPACES, _to_create(described.get(name, {"metadata": {"name": name}})))


async def _validate(client: Client, resources: list[JsonObject]) -> None:
    """A field that an older CRD would drop is an error too, because it may restrict access."""
    for obj in tracked("validating", resources):
        try:
            await client.create(type_of(obj), _paused(obj), dry_run=True, strict=True)
        except (BadRequest, Invalid) as error:
            fix = f"{_NOTHING}. Install the CRDs of this version, and restore before you install the chart"
            raise RefusedError(str(named_of(obj)), f"the cluster refuses it: {error.message}", fix) from error


def _to_create(saved: JsonObject, annotations: Mapping[str, str] | None = None) -> JsonObject:
    """Drop the status and the metadata that the old cluster assigned."""
    kept = ("name", "namespace", "labels", "finalizers")
    metadata = {name: value for name in kept if (value := saved["metadata"].get(name))}
    metadata["annotations"] = {**annotations_of(saved), **(annotations or {})}
    return {name: value for name, value in saved.items() if name != "status"} | {"metadata": metadata}


def _paused(saved: JsonObject) -> JsonObject:
    obj = _to_create(saved, {RESTORED: UNFINISHED})
    annotations = obj["metadata"]["annotations"]
    annotations.pop(ALLOW_WEAKER, None)  # it would lift the restrictions that were set after the backup

    uid = saved["metadata"].get("uid") or status_of(saved).get("domainID")  # a created domain's ID is that UID
    if uid and _marks_its_objects(saved):
        annotations[RECLAIM] = ",".join(filter(None, (annotations.get(RECLAIM), uid)))
    return obj


def _marks_its_objects(obj: JsonObject) -> bool:
    """Whether the resource's UID stands on objects outside the cluster. A restored resource has a new UID."""
    if obj["kind"] == "KeystoneIdentityBackend":
        return is_external(obj)
    return obj["kind"] in ("ExternalKeystone", "DelegatableService")


async def _restore_resource(client: Client, saved: JsonObject, live: JsonObject | None) -> JsonObject:
    kind = type_of(saved)
    live = live or await client.create(kind, _paused(saved))

    if status := status_of(saved):
        patch = {"status": conditions.for_new_object(status)}
        await client.patch(kind, key_of(saved), patch, subresource="status")
    return live


async def _finish_resource(client: Client, saved: JsonObject, live: JsonObject) -> None:
    """Resume a deletion that was under way, and then mark the resource as restored."""
    if is_terminating(saved):
        await client.delete(type_of(saved), key_of(saved), uid=live["metadata"]["uid"])

    # The JSON file of release 0.9 has no UIDs and no workloads, and only an identity backend's status has settings.
    status = status_of(saved)
    is_hold_unknown = "heldChange" in status and "uid" not in saved["metadata"] and "accepted" not in status

    annotations = {RESTORED: HOLD_UNKNOWN if is_hold_unknown else "true"}
    metadata = {"annotations": annotations, "managedFields": _managers(saved, live)}
    await client.patch(type_of(saved), key_of(saved), {"metadata": metadata})


async def _restore_child(client: Client, saved: JsonObject, live: JsonObject | None, uids: Mapping[str, str]) -> None:
    if live is None:
        live = await client.create(type_of(saved), _child(saved, uids))

    managers = {entry.get("manager") for entry in live["metadata"].get("managedFields") or () if _is_update(entry)}
    if client.field_manager in managers:
        await client.patch(type_of(saved), key_of(saved), {"metadata": {"managedFields": _managers(saved, live)}})


def _is_update(entry: JsonObject) -> bool:
    return entry.get("operation") == "Update" and not entry.get("subresource")


def _child(saved: JsonObject, uids: Mapping[str, str]) -> JsonObject:
    """Point a child at its restored owner. A workload has no pods, and a Service gets new addresses."""
    obj = _to_create(saved)
    owners = [{**owner, "uid": uids[owner["uid"]]} for owner in owners_of(saved) if owner["uid"] in uids]
    if owners:
        obj["metadata"]["ownerReferences"] = owners

    if type_of(saved) in WORKLOADS and not is_stopped_by_restore(saved):
        obj["metadata"]["annotations"][RESTORED] = str(saved["spec"].get("replicas", 1))
        obj["spec"] = saved["spec"] | {"replicas": 0}

    if type_of(saved) == SERVICES:
        obj["spec"] = dict(_unallocated(saved["spec"]))
        obj["spec"]["ports"] = [dict(_unallocated(port)) for port in saved["spec"].get("ports") or ()]
    return obj


def _unallocated(fields: JsonObject) -> Iterator[tuple[str, object]]:
    """`None` is no address, but asks for a headless Service."""
    return ((name, value) for name, value in fields.items() if name not in _ALLOCATED or value == "None")


def _managers(saved: JsonObject, created: JsonObject) -> list[JsonObject]:
    """Return who manages which field. A field that the restore kept for itself would outlast its line in a manifest."""
    if entries := saved["metadata"].get("managedFields"):
        return list(entries)

    # The file does not say who applied the object, so its contents go to `kubectl apply` and `moorage apply`.
    fields: JsonObject = {}
    for entry in filter(_is_update, created["metadata"].get("managedFields") or ()):
        fields |= {name: value for name, value in entry["fieldsV1"].items() if name != "f:metadata"}

    applied = {"manager": FIELD_MANAGER, "operation": "Apply", "apiVersion": saved["apiVersion"]}
    return [applied | {"fieldsType": "FieldsV1", "fieldsV1": fields}]
