"""Ways in which a cluster loses what Moorage has recorded. The operator is not running meanwhile."""

import json
from contextlib import suppress

from moorage.app.backup import resuming
from moorage.app.backup.cluster_backup import read_all, read_cluster, read_resources
from moorage.app.backup.cluster_objects import CHILDREN, is_managed, named_of, read_objects, type_of, write_objects
from moorage.app.backup.cluster_restore import restore_cluster
from moorage.app.backup.restored_copy import restored_resources
from moorage.app.resources.triggers import annotate
from moorage.core.meta import controlled_by, is_terminating, key_of, owners_of
from moorage.core.reclaim import RECLAIM
from moorage.delegation.controller.types import ADOPT
from moorage.kube.errors import NotFound
from moorage.kube.resources import CRON_JOBS, JOBS, PDBS, PODS, PVCS, SECRETS, SERVICES
from moorage.pocketid.types import user

_NOT_SAVED = (JOBS, CRON_JOBS, PDBS, PODS)


async def objects_of(client, kinds):
    """Return each object with its type. The API server's own belong to no installation."""
    found = [(kind, obj) for kind in kinds for obj in await read_all(client, [kind], "")]
    return [(kind, obj) for kind, obj in found if key_of(obj).name not in ("kubernetes", "kube-root-ca.crt")]


async def _erase(client, kind, obj):
    """Remove an object without running its finalizers."""
    with suppress(NotFound):
        await client.patch(kind, key_of(obj), {"metadata": {"finalizers": None}})
        await client.delete(kind, key_of(obj), propagation="Background")


async def lose_cluster(client):
    """Erase everything but the volumes, which users restore with their own tools."""
    for _, claim in await objects_of(client, [PVCS]):
        await client.patch(PVCS, key_of(claim), {"metadata": {"ownerReferences": None}})

    for kind, obj in await objects_of(client, (*CHILDREN, *_NOT_SAVED)):
        await _erase(client, kind, obj)
    for obj in await read_resources(client):
        await _erase(client, type_of(obj), obj)


async def _create_again(client, kind, obj):
    metadata = {name: obj["metadata"].get(name) for name in ("name", "namespace", "labels", "annotations")}
    body = {name: value for name, value in obj.items() if name != "status"} | {"metadata": metadata}
    if kind == SERVICES:
        body["spec"] = {name: value for name, value in obj["spec"].items() if not name.startswith("clusterIP")}
    await client.create(kind, body)


async def replace_status(subject, status):
    stored = await subject.stored()
    path = subject.kind.resource.path(*subject.key, "status")
    await subject.client.raw("PUT", path, body=stored | {"status": status})


async def resume_all(client):
    restored = await restored_resources(client)
    workloads = await resuming.stopped_workloads(client, restored)
    assert await resuming.obstacles(client, restored, (), (), workloads) == {}

    for named, obj in restored.items():
        await resuming.resume(client, named, obj, workloads)


async def confirm_succession(client, earlier):
    """Do what a resource with a new UID asks of its user, who alone knows that the original is gone."""
    before = {named_of(obj): obj for obj in earlier}

    for obj in await read_resources(client):
        ready = next((item for item in obj["status"].get("conditions", ()) if item["type"] == "Ready"), {})
        original = before[named_of(obj)]

        if ready.get("reason") == "OwnedByAnotherBackend":
            await annotate(client, named_of(obj), obj, {RECLAIM: original["metadata"]["uid"]})
        if ready.get("reason") == "ClientNotOwned":
            await annotate(client, named_of(obj), obj, {ADOPT: original["status"]["clientID"]})
        if (obj["kind"], ready.get("reason")) == ("PocketIDUser", "ForeignSecret"):
            await annotate(client, named_of(obj), obj, {user.ADOPT: "true"})
            await client.delete(SECRETS, key_of(obj)._replace(name=key_of(obj).name + user.DATA_SUFFIX))


async def back_up(client, folder):
    archive = folder / "moorage.tar.gz"
    write_objects(archive, (await read_cluster(client, "")).objects)
    return archive


async def emptied_status(subject, _earlier, _folder):
    await replace_status(subject, {})


async def older_status(subject, earlier, _folder):
    await replace_status(subject, earlier["status"])


async def recreated_resource(subject, _earlier, _folder):
    """The resource is created again from its manifest. Its children were orphaned, as `--cascade=orphan` does."""
    client, stored = subject.client, await subject.stored()
    for kind, obj in await objects_of(client, (*CHILDREN, *_NOT_SAVED, PVCS)):
        if controlled_by(obj, stored["metadata"]["uid"]):
            await client.patch(kind, key_of(obj), {"metadata": {"ownerReferences": None}})

    await _erase(client, subject.kind.resource, stored)
    await _create_again(client, subject.kind.resource, stored)


async def restore_by_velero(subject, _earlier, _folder):
    """Every object returns with a new UID, and without its status and owners. One that was being deleted does not."""
    client = subject.client
    saved = await objects_of(client, CHILDREN) + [(type_of(obj), obj) for obj in await read_resources(client)]

    await lose_cluster(client)
    for kind, obj in saved:
        if not is_terminating(obj):
            await _create_again(client, kind, obj)


async def restored_backup(subject, _earlier, folder):
    archive = await back_up(subject.client, folder)

    await lose_cluster(subject.client)
    await restore_cluster(subject.client, read_objects(archive))
    await resume_all(subject.client)


LOSSES = (emptied_status, older_status, recreated_resource, restore_by_velero, restored_backup)


async def restore_file_of_0_9(client, folder):
    """Save a file as the `jq` script in the manual of that release does, lose the cluster, and restore the file."""
    children = [obj for kind, obj in await objects_of(client, CHILDREN) if "data" in obj]
    keys = ("-fernet-keys", "-credential-keys", "-saml-sp")
    saved = [obj for obj in children if not owners_of(obj) or key_of(obj).name.endswith(keys)]

    for obj in await read_resources(client):
        dropped = ("conditions", "observedGeneration", "recordVersion")
        status = {name: value for name, value in obj["status"].items() if name not in dropped}
        saved.append(obj | {"status": status})

    for obj in saved:
        obj["metadata"] = {name: obj["metadata"].get(name) for name in ("name", "namespace", "labels", "annotations")}
    file = folder / "openstack.json"
    file.write_text("\n".join(json.dumps(obj, indent=2) for obj in saved if not key_of(obj).name.endswith("-status")))

    await lose_cluster(client)
    await restore_cluster(client, read_objects(file))


def contents(children):
    return {(kind.kind, key_of(obj)): (obj.get("spec"), obj.get("data")) for kind, obj in children}


async def contents_of(client):
    return contents(await objects_of(client, CHILDREN))


async def written_secrets(client):
    return [obj for _, obj in await objects_of(client, [SECRETS]) if is_managed(obj) or owners_of(obj)]


async def put_back(client, secret):
    await _erase(client, SECRETS, secret)
    await _create_again(client, SECRETS, secret)
