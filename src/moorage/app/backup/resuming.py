"""End the pause of restored resources, once they are as the current manifests declare them."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress

from moorage.app.backup.cluster_backup import claims_of, read_all
from moorage.app.backup.cluster_objects import FILES, RESOURCES, WORKLOADS, named_of, words_in
from moorage.app.backup.cluster_restore import HOLD_UNKNOWN, UNFINISHED
from moorage.app.connection.cluster import Located, without_null_fields
from moorage.app.connection.selection import Named
from moorage.app.resources.triggers import annotate
from moorage.cinder.types.service import KIND as CINDER
from moorage.core.meta import JsonObject, Key, annotations_of, controlled_by, is_terminating, key_of, text_at
from moorage.core.pause import RESTORED, is_stopped_by_restore
from moorage.core.secret_data import as_stored
from moorage.keystone.connection.reference import keystone_key, keystone_type
from moorage.kube.client import Client
from moorage.kube.errors import BadRequest, Forbidden, Invalid, NotFound
from moorage.kube.resources import PVCS, SECRETS
from moorage.pocketid.types.oidcclient import KIND as CLIENT


async def stopped_workloads(client: Client, restored: Mapping[Named, JsonObject]) -> dict[Named, JsonObject]:
    """Return the workloads that a cluster's restore has created without pods."""
    stopped: dict[Named, JsonObject] = {}
    for namespace in sorted({named.key.namespace for named in restored}):
        listed = await read_all(client, WORKLOADS, namespace)
        stopped |= {named_of(obj): obj for obj in listed if is_stopped_by_restore(obj)}
    return stopped


async def obstacles(
    client: Client,
    restored: Mapping[Named, JsonObject],
    undeclared: Sequence[Named],
    manifests: Sequence[Located],
    workloads: Mapping[Named, JsonObject],
) -> dict[Named, str]:
    """Explain why each resource that is declared or deleted must stay paused all the same."""
    found: dict[Named, str] = {}

    for named in undeclared:
        for dependent in _served_through(restored[named]):
            found[dependent] = (
                f"it would serve {named}, which is not in the manifests. Delete that first, or declare it"
            )

    for item in manifests:
        for named in await _outdated_by(client, item, restored):
            found[named] = f"{item.label} differs from {item.manifest.file}. Apply your current manifests first"

    for named, obj in restored.items():
        if claim := await _missing_claim(client, _workloads_of(obj, workloads)):
            found[named] = (
                f"its data is on PersistentVolumeClaim {claim}, which does not exist. Restore that claim first."
                " To start without the data, create an empty one"
            )
        if annotations_of(obj)[RESTORED] == HOLD_UNKNOWN and manifests:
            found[named] = (
                "an edit was held back, and would now roll out: the backup lacks the settings in effect. Correct what"
                f" status.heldChange names, and run `moorage resume --restored {named.label} -n {named.key.namespace}`"
            )
        if annotations_of(obj)[RESTORED] == UNFINISHED:
            found[named] = "its restore has not finished. Run `moorage restore` again"

    return {named: why for named, why in found.items() if named in restored and named not in undeclared}


def _served_through(obj: JsonObject) -> Iterator[Named]:
    """Yield the resources that would put into effect what `obj` declares, even while it is paused."""
    if obj["kind"] == "KeystoneIdentityBackend":
        yield Named(keystone_type(obj), keystone_key(obj))

    if cinder := text_at(obj, "spec", "cinderRef", "name"):
        yield Named(CINDER.resource, key_of(obj)._replace(name=cinder))

    for reference in obj["spec"].get("allowedOIDCClients") or ():
        yield Named(CLIENT.resource, Key(reference.get("namespace") or key_of(obj).namespace, reference["name"]))


async def _outdated_by(client: Client, item: Located, restored: Mapping[Named, JsonObject]) -> list[Named]:
    """Return the resources that would run with the backup's settings, because this manifest is not applied."""
    if item.resource in RESOURCES:
        named = Named(item.resource, item.key)
        stored = restored.get(named)
        is_current = stored is None or is_terminating(stored) or await _has_spec(client, named, item.manifest.object)
        return [] if is_current else [named]

    if item.resource not in FILES:
        return []

    neighbours = {named: obj for named, obj in restored.items() if named.key.namespace == item.key.namespace}
    users = [named for named, obj in neighbours.items() if item.key.name in words_in(obj["spec"])]
    return [] if not users or await _has_data(client, Named(item.resource, item.key), item.manifest.object) else users


async def _has_spec(client: Client, named: Named, manifest: JsonObject) -> bool:
    """Let the server fill in the defaults. An apply would not do, because it keeps the lines that others have set."""
    stored = await client.get(*named)
    spec = without_null_fields(manifest, named.resource).get("spec") or {}

    try:
        declared = await client.replace(named.resource, stored | {"spec": spec}, dry_run=True)
    except BadRequest, Forbidden, Invalid:
        return False
    return bool(declared["spec"] == stored["spec"])


async def _has_data(client: Client, named: Named, manifest: JsonObject) -> bool:
    declared = (as_stored(manifest) if named.resource == SECRETS else manifest).get("data") or {}

    with suppress(NotFound):
        stored = (await client.get(*named)).get("data") or {}
        return bool(declared.items() <= stored.items())
    return False


def _workloads_of(owner: JsonObject, workloads: Mapping[Named, JsonObject]) -> dict[Named, JsonObject]:
    return {named: obj for named, obj in workloads.items() if controlled_by(obj, owner["metadata"]["uid"])}


async def _missing_claim(client: Client, workloads: Mapping[Named, JsonObject]) -> str:
    for named, workload in workloads.items():
        for claim in claims_of(workload):
            try:
                await client.get(PVCS, named.key._replace(name=claim))
            except NotFound:
                return claim
    return ""


async def resume(client: Client, named: Named, obj: JsonObject, workloads: Mapping[Named, JsonObject]) -> None:
    """Start the resource's pods, and end its pause. Its controller would not start those whose edit it holds back.

    A Keystone's controller does, once the backup's files admit nobody who has been excluded since.
    """
    stopped = {} if obj["kind"] == "Keystone" else _workloads_of(obj, workloads)
    for child, workload in stopped.items():
        replicas = int(annotations_of(workload)[RESTORED])
        await client.patch(*child, {"metadata": {"annotations": {RESTORED: None}}, "spec": {"replicas": replicas}})

    await annotate(client, named, obj, {RESTORED: None})
