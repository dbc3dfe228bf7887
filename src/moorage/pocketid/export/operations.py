"""The read-only operations behind `moorage pocketid`."""

import asyncio
from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key, key_of
from moorage.pocketid.tenancy.selection import Selected, same_server, select
from moorage.pocketid.types.api import KIND as API
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.references import LabelSelector
from moorage.pocketid.types.usergroup import KIND as GROUP

from .connection import choose_instance, connection_from_instance, connection_from_url, read_only_client
from .drafts import RequiredSecret
from .inventory import Orphan, full_inventory, list_inventory, orphans
from .manifests import Destination, Export, export
from .owners import Owners, instances_of, owners_among, resources_of

if TYPE_CHECKING:
    from moorage.kube.client import Client

BY_DEFAULT: Final = frozenset((CLIENT.kind, GROUP.kind, API.kind))
"""Kinds checked for orphans by default. Users are excluded because they often sign up themselves."""
NAME: Final = "main"
KEY_SECRET: Final = "pocket-id-api-key"  # noqa: S105 - name of a Secret
KEY_NAME: Final = "token"


def export_of_server(url: str, key_file: str | None, namespace: str, *, users: bool) -> Export:
    """Export a server that has no PocketIDInstance yet, including a manifest for one."""
    connection = connection_from_url(url, key_file)
    destination = Destination(namespace, instance=_instance(connection.server.url, namespace))

    async def read() -> Export:
        async with read_only_client(connection) as remote:
            return export(await full_inventory(remote), Owners(), destination, users=users)

    return asyncio.run(read())


def _instance(url: str, namespace: str) -> tuple[JsonObject, RequiredSecret]:
    where = {"namespace": namespace} if namespace else {}
    manifest = {
        "apiVersion": INSTANCE.resource.api_version,
        "kind": INSTANCE.kind,
        "metadata": {"name": NAME, **where},
        "spec": {
            "external": {"url": url, "apiKeySecretRef": {"name": KEY_SECRET, "key": KEY_NAME}},
        },
    }
    return manifest, RequiredSecret(KEY_SECRET, KEY_NAME, f"the API key of {url}")


async def export_of_instance(client: Client, name: str | None, namespace: str, *, users: bool) -> Export:
    """Export the unowned objects of an existing instance."""
    instance = await choose_instance(client, name, namespace)
    connection = await connection_from_instance(client, instance)
    key = key_of(instance)
    all_instances = await instances_of(client, "")
    destination = Destination(key.namespace, _selector(instance, all_instances))
    owners = owners_among(await resources_of(client), _same_server(instance, all_instances))
    async with read_only_client(connection) as remote:
        return export(await full_inventory(remote), owners, destination, users=users)


def _selector(instance: JsonObject, everything: tuple[JsonObject, ...]) -> Mapping[str, str]:
    """Return labels that select only this instance from its namespace, or raise `InputError`."""
    key = key_of(instance)
    labels = instance["metadata"].get("labels") or {}
    for selector in ({}, labels):
        desired = LabelSelector(match_labels=dict(selector)) if selector else None
        found = select(desired, key.namespace, everything)
        if isinstance(found, Selected) and found.key == key:
            return dict(selector)
    fix = "Give it a unique label"
    raise InputError(f"PocketIDInstance {key}", "no label selects it alone, so no manifest could name it", fix)


def _same_server(instance: JsonObject, everything: tuple[JsonObject, ...]) -> frozenset[Key]:
    return frozenset(key_of(item) for item in everything if same_server(instance, item))


async def orphans_of(client: Client, name: str | None, namespace: str, kinds: frozenset[str]) -> tuple[Orphan, ...]:
    """Find the orphans of one or all instances, reading each server once."""
    all_instances = await instances_of(client, "")
    desired = (await choose_instance(client, name, namespace),) if name else await instances_of(client, namespace)
    if not desired:
        raise InputError("PocketIDInstance", "there is none here", "`moorage status -A` shows what is declared")
    resources = await resources_of(client)
    found: list[Orphan] = []
    looked_at: list[JsonObject] = []
    for instance in sorted(desired, key=key_of):
        if any(same_server(instance, other) for other in looked_at):
            continue
        looked_at.append(instance)
        owners = owners_among(resources, _same_server(instance, all_instances))
        async with read_only_client(await connection_from_instance(client, instance)) as remote:
            found += orphans(await list_inventory(remote), owners, key_of(instance), kinds)
    return tuple(found)
