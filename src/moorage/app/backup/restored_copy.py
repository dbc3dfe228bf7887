"""Keep a restored machine from writing to outside systems, which the original may still be using.

The restore leaves a marker. The first start replaces it with an annotation on each resource that reaches outside.
"""

import asyncio
from collections.abc import Callable, Mapping
from contextlib import aclosing
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from moorage.app.backup.cluster_backup import read_resources
from moorage.app.backup.cluster_objects import named_of
from moorage.app.connection.selection import Named
from moorage.app.resources.triggers import annotate
from moorage.app.resources.workload_labels import KINDS_WITH_PODS, labelled_owner
from moorage.app.wait.watch import until
from moorage.core.meta import JsonObject, Key, annotations_of, key_of, value_at
from moorage.core.pause import RESTORED
from moorage.keystone.connection.reference import keystone_key, keystone_type
from moorage.kube.client import Client
from moorage.pocketid.types.references import ALLOW_WEAKER
from moorage.process.files import sync_directory

MARKER: Final = "restored"


async def pause_if_restored(client: Client, data: Path) -> None:
    """Pause the resources that reach outside. Call this before the controllers and pods start."""
    if not (data / MARKER).exists():
        return

    stored = await _resources(client)
    for named in reaching_outside(stored):
        # A temporary consent would lift the restrictions that were set after the backup.
        await annotate(client, named, stored[named], {RESTORED: "true", ALLOW_WEAKER: None})

    (data / MARKER).unlink()
    sync_directory(data)


def reaching_outside(stored: Mapping[Named, JsonObject]) -> list[Named]:
    self_contained = {named.key for named, obj in stored.items() if _is_self_contained_keystone(obj)}
    return [named for named, obj in stored.items() if _keystone_of(obj) not in self_contained]


def _is_self_contained_keystone(obj: JsonObject) -> bool:
    """Such a Keystone only reads its directories and providers."""
    if obj["kind"] != "Keystone" or value_at(obj, "spec", "database", "embedded") is None:
        return False
    return not value_at(obj, "spec", "cache", "servers") and not value_at(obj, "spec", "targetClusterRef")


def _keystone_of(obj: JsonObject) -> Key | None:
    """Return the key of the deployed Keystone that the resource is or belongs to."""
    if obj["kind"] == "KeystoneProject" and any(
        value_at(obj, "spec", name) for name in ("quotas", "volumeTypes", "quotaClass")
    ):
        return None  # it writes to the services of the catalog
    if obj["kind"] in ("KeystoneIdentityBackend", "KeystoneProject") and keystone_type(obj).kind == "Keystone":
        return keystone_key(obj)
    return key_of(obj) if obj["kind"] == "Keystone" else None


async def restored_resources(client: Client) -> dict[Named, JsonObject]:
    return {named: obj for named, obj in (await _resources(client)).items() if RESTORED in annotations_of(obj)}


async def _resources(client: Client) -> dict[Named, JsonObject]:
    return {named_of(obj): obj for obj in await read_resources(client)}


@dataclass
class WaitingPods:
    """Holds back the pods of the `restored` resources, because a pause alone leaves pods running."""

    restored: set[Named]

    def reason(self, pod: JsonObject) -> str:
        """Return why a pod or Deployment must not start, or "" if it may."""
        kind, key = labelled_owner(pod)
        is_held = any((named.resource.kind, named.key) == (kind, key) for named in self.restored)
        return f"waiting for {kind} {key.name} to be resumed after the restore" if is_held else ""

    async def follow(self, client: Client, released: Callable[[], None]) -> None:
        """Release the pods of each resource once it is resumed. Those of a deleted one must not start meanwhile."""

        async def release(named: Named) -> None:
            async with aclosing(until(client, *named)) as changes:
                async for obj in changes:
                    if obj is not None and RESTORED not in annotations_of(obj):
                        break

            self.restored.discard(named)
            released()

        async with asyncio.TaskGroup() as group:
            for named in self.restored:
                if named.resource.kind in KINDS_WITH_PODS:
                    group.create_task(release(named))
