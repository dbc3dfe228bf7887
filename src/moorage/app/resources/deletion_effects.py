"""Work out what deleting an object destroys and what it leaves behind."""

from collections.abc import Iterator
from itertools import product
from typing import Final

from moorage.app.connection.cluster import label_of, moorage_kinds
from moorage.core.meta import JsonObject, Key, ResourceType, is_terminating, key_of, owners_of, text_at, value_at
from moorage.delegation.controller.deletion import describe_deletion
from moorage.keystone.backend.reconcile.adoption.preview import declared_deletion_effects, deletion_effects
from moorage.keystone.project.preview import deletion_effect
from moorage.keystone.service.keys.retention import RETAINED, corrections, retention_of
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden, NotFound
from moorage.kube.resources import (
    CONFIG_MAPS,
    CRON_JOBS,
    DEPLOYMENTS,
    JOBS,
    PODS,
    PVCS,
    SECRETS,
    SERVICES,
    STATEFUL_SETS,
)
from moorage.pocketid.types.references import DELETE, MANAGED_BY, OPERATOR

_BY_POLICY: Final = {
    "PocketIDOIDCClient": "the client and its secrets in Pocket-ID",
    "PocketIDUser": "the user and their passkeys in Pocket-ID",
    "PocketIDUserGroup": "the group in Pocket-ID",
    "PocketIDAPI": "the API in Pocket-ID",
}
_ALWAYS_KEPT: Final = {
    "ExternalKeystone": "the cloud and the files installed there; it waits for its backends, "
    "and its Secrets are deleted unless they have files of released backends",
    "Cinder": "its database and all volumes",
    "CinderBackupBackend": "its backups, and the backup service until none is left or the Cinder is forced",
}
_VOLUME_COUNT: Final = ("status", "volumeService", "volumes")
_SERVICE_CHILDREN: Final = (
    "app.kubernetes.io/managed-by=keystone-operator",
    f"{MANAGED_BY}={OPERATOR},app.kubernetes.io/instance",
)
"""Label selectors for the children of Keystones and of Pocket-ID instances."""
_CONTENTS: Final = (DEPLOYMENTS, STATEFUL_SETS, CRON_JOBS, JOBS, PODS, PVCS, SERVICES, SECRETS, CONFIG_MAPS)
_IN_EVERY_NAMESPACE: Final = frozenset({"configmap/kube-root-ca.crt", "configmap/openshift-service-ca.crt"})


async def effects(client: Client, obj: JsonObject) -> list[str]:
    """Return one line for each thing outside the object that its deletion keeps or deletes."""
    if obj["kind"] == "Keystone":
        return list(_of_keystone(obj, await _keystone_data(client, obj)))
    if obj["kind"] == "Namespace":
        data = await retained_data(client, obj["metadata"]["name"])
        return ["deletes everything in it" + (f", including the data in {', '.join(data)}" if data else "")]
    return list(_of_spec(obj))


def declared_effects(manifest: JsonObject) -> list[str]:
    """Describe what deleting an object does. Unlike `effects`, this uses only the manifest."""
    if manifest["kind"] == "Namespace":
        return ["deletes everything in it"]

    if manifest["kind"] == "Keystone":
        verb = "deletes" if text_at(manifest, "spec", "deletionPolicy") == "Delete" else "keeps"
        return [f"{verb} its keys and any embedded database"]

    if manifest["kind"] == "KeystoneIdentityBackend":
        return declared_deletion_effects(manifest)
    return list(_of_spec(manifest))


def _of_spec(obj: JsonObject) -> Iterator[str]:
    kind = obj["kind"]
    verb = "deletes" if text_at(obj, "spec", "deletionPolicy") == "Delete" else "keeps"
    if (
        kind in _BY_POLICY
        and kind != "PocketIDOIDCClient"
        and text_at(obj, "metadata", "annotations", DELETE) == "true"
    ):
        yield f"deletes {_BY_POLICY[kind]}"
    elif kind in ("PocketIDUserGroup", "PocketIDAPI") and _depends_on_origin(obj):
        yield f"deletes {_BY_POLICY[kind]} if Moorage is known to have created it, and otherwise only what it added"
    elif kind == "PocketIDUser" and (text_at(obj, "spec", "deletionPolicy") or "Retain") == "Retain":
        yield "keeps the user and their passkeys in Pocket-ID, and disables the user unless they were adopted"
    elif kind in _BY_POLICY:
        yield f"{verb} {_BY_POLICY[kind]}"
    elif kind == "DelegatableService":
        yield describe_deletion(obj)
    elif kind in _ALWAYS_KEPT:
        yield f"keeps {_ALWAYS_KEPT[kind]}"
    elif kind == "PocketIDInstance" and value_at(obj, "spec", "external") is None:
        yield f"{verb} its encryption key, and any volume that Moorage created"
    elif kind == "KeystoneIdentityBackend":
        yield from deletion_effects(obj)
    elif kind == "KeystoneProject":
        yield deletion_effect(obj)
    elif kind == "CinderBackend" and value_at(obj, *_VOLUME_COUNT) != 0:
        yield "keeps its volumes, and waits until none is left, unless it is forced or its Cinder is deleted too"


def _depends_on_origin(obj: JsonObject) -> bool:
    is_stored_default = value_at(obj, "status", "explicitDeletionPolicy") is False
    policy = text_at(obj, "spec", "deletionPolicy")
    return not policy or (policy == "Delete" and is_stored_default)


def volume_count(backend: JsonObject) -> str:
    """Describe how many volumes a CinderBackend's service last reported."""
    count = value_at(backend, *_VOLUME_COUNT)
    if count is None:
        return "may have volumes; its service reports no count"
    return "has 1 volume" if count == 1 else f"has {count or 'no'} volumes"


def _of_keystone(keystone: JsonObject, data: dict[tuple[ResourceType, str], JsonObject]) -> Iterator[str]:
    retention = retention_of(keystone)
    name = keystone["metadata"]["name"]
    if value_at(keystone, "spec", "database", "embedded") is None:
        yield f'keeps database "{text_at(keystone, "spec", "database", "database")}" on its server'
    if cluster := text_at(keystone, "spec", "targetClusterRef", "name"):
        yield f"{'deletes' if retention.delete else 'keeps'} its keys and any embedded database on cluster {cluster}"
    for (kind, suffix), content in RETAINED.items():
        if live := data.get((kind, name + suffix)):
            verb = "deletes" if retention.delete and retention.includes(live) else "keeps"
            yield f"{verb} {label_of(kind.kind, name + suffix)} ({content})"


async def settle_retention(client: Client, keystone: JsonObject) -> None:
    """Apply a Keystone's deletion policy to its data, in case the operator has not done so yet."""
    data = await _keystone_data(client, keystone)
    for action in corrections(retention_of(keystone), lambda kind, name: data.get((kind, name))):
        await client.patch(action.resource, key_of(action.live), action.patch)


async def _keystone_data(client: Client, keystone: JsonObject) -> dict[tuple[ResourceType, str], JsonObject]:
    key = key_of(keystone)
    found = {}
    for kind, suffix in () if value_at(keystone, "spec", "targetClusterRef") else RETAINED:
        try:
            found[kind, key.name + suffix] = await client.get(kind, Key(key.namespace, key.name + suffix))
        except NotFound, Forbidden:  # deleting a Keystone needs no right to read its Secrets
            continue
    return found


async def retained_data(client: Client, namespace: str) -> list[str]:
    """Name the volumes and keys in a namespace that outlive their resources."""
    found = []
    for kind, selector in product((PVCS, SECRETS), _SERVICE_CHILDREN):
        try:
            items = (await client.list(kind, namespace, labels=selector)).items
        except Forbidden:
            continue
        kept = (item for item in items if not owners_of(item) and not is_terminating(item))
        found += [label_of(kind.kind, item["metadata"]["name"]) for item in kept]
    return found


async def other_contents(client: Client, namespace: str) -> list[str]:
    """Name the objects in a namespace that do not belong to a Moorage resource, such as another tool's cloud."""
    listed_owners = {*moorage_kinds(), *(kind.kind for kind in _CONTENTS), "ReplicaSet"}
    found = []

    for kind in _CONTENTS:
        try:
            items = (await client.list(kind, namespace)).items
        except NotFound:  # one-machine mode does not serve every kind
            continue
        except Forbidden:
            found.append(f"any {kind.plural}, which you may not list")
            continue

        for item in items:
            if not is_terminating(item) and not any(owner["kind"] in listed_owners for owner in owners_of(item)):
                found.append(label_of(kind.kind, item["metadata"]["name"]))

    return [label for label in found if label not in _IN_EVERY_NAMESPACE]
