"""Choose and read the objects of a cluster's backup."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field

from moorage.app.backup.cluster_objects import CHILDREN, FILES, RESOURCES, WORKLOADS, is_managed, type_of, words_in
from moorage.app.resources.workload_labels import KINDS_WITH_PODS
from moorage.console.progress import tracked
from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject, Key, ResourceType, controller_of, is_terminating, key_of, text_at
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden, NotFound
from moorage.kube.resources import NAMESPACES, SECRETS
from moorage.openstack.database.connection import CONNECTION_SECRET


@dataclass
class Contents:
    """The objects to save, and a sentence about each thing that a restore needs beside them."""

    objects: list[JsonObject] = field(default_factory=list)
    omissions: list[str] = field(default_factory=list)


async def read_cluster(client: Client, namespace: str) -> Contents:
    """Read Moorage's resources with all that they need. An empty `namespace` means all.

    Each object is read before those that it refers to, so that an edit meanwhile leaves no reference unresolved.
    """
    resources = await read_resources(client, namespace)
    if not resources:
        where = f"namespace {namespace}" if namespace else "the cluster"
        raise RefusedError(where, "has no resource of Moorage", "No backup was written. Check --context and -n")

    contents = Contents([*resources], [*_on_target_clusters(resources)])
    for name in tracked("reading", sorted({key_of(obj).namespace for obj in resources})):
        with suppress(Forbidden):  # the restore then creates it without labels
            contents.objects.append(await client.get(NAMESPACES, Key("", name)))

        own = _Namespace([obj for obj in resources if key_of(obj).namespace == name])
        for child in await read_all(client, CHILDREN, name):
            own.add_if_needed(child, contents)

    return contents


async def read_resources(client: Client, namespace: str = "") -> list[JsonObject]:
    return await read_all(client, RESOURCES, namespace)


async def read_all(client: Client, kinds: Iterable[ResourceType], namespace: str) -> list[JsonObject]:
    objects: list[JsonObject] = []
    for kind in kinds:
        with suppress(NotFound):  # the server does not have this kind, such as without a system's CRDs
            objects += (await client.list(kind, namespace)).items
    return objects


def claims_of(workload: JsonObject) -> list[str]:
    """Return the names of the PersistentVolumeClaims that a workload's pods mount."""
    spec = workload["spec"]
    volumes = spec["template"]["spec"].get("volumes") or ()
    names = [text_at(volume, "persistentVolumeClaim", "claimName") for volume in volumes]
    names += [f"{key_of(item).name}-{key_of(workload).name}-0" for item in spec.get("volumeClaimTemplates") or ()]
    return [name for name in names if name]


def _on_target_clusters(resources: list[JsonObject]) -> Iterator[str]:
    for obj in resources:
        if cluster := text_at(obj, "spec", "targetClusterRef", "name"):
            yield f"the keys and files of {obj['kind']} {key_of(obj)}, which are on target cluster {cluster}"


class _Namespace:
    """Tells the objects that the resources of one namespace need from those of other applications."""

    def __init__(self, resources: list[JsonObject]) -> None:
        self._uids = {obj["metadata"]["uid"] for obj in resources}
        self._words = {word for obj in resources for word in words_in(obj["spec"])}
        self._prefixes = tuple(f"{key_of(obj).name}-" for obj in resources if obj["kind"] in KINDS_WITH_PODS)

    def add_if_needed(self, obj: JsonObject, contents: Contents) -> None:
        key = key_of(obj)
        owner = controller_of(obj)
        is_input = type_of(obj) in FILES and key.name in self._words

        if owner is not None and owner.uid not in self._uids:
            if is_input:
                contents.omissions.append(f"{obj['kind']} {key}, which {owner.kind} {owner.key.name} creates again")
            return

        # A key that a user has supplied has no label, and no spec names it.
        may_be_key = type_of(obj) == SECRETS and key.name.startswith(self._prefixes)
        is_needed = owner is not None or is_managed(obj) or is_input or may_be_key
        if not is_needed or is_terminating(obj):
            return

        # Without this Secret, no pod starts until the controller has checked the database against the restored keys.
        if owner is not None and key.name == f"{owner.key.name}-{CONNECTION_SECRET}":
            return

        contents.objects.append(obj)
        if type_of(obj) in WORKLOADS:
            contents.omissions += [
                f"the data on PersistentVolumeClaim {key.namespace}/{name}" for name in claims_of(obj)
            ]
