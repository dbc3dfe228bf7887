"""Delete objects in dependency order, and wait for their finalizers."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import aclosing
from dataclasses import dataclass
from itertools import groupby
from typing import Final

from moorage.app.connection.cluster import label_of
from moorage.app.resources.deletion_effects import (
    effects,
    other_contents,
    retained_data,
    settle_retention,
    volume_count,
)
from moorage.app.resources.status import state_of, states
from moorage.app.wait.watch import until
from moorage.cinder.indices import parent_key
from moorage.cinder.workload import empty_check
from moorage.core.edits import FORCE_ROLLOUT, held_change_of, is_forced
from moorage.core.errors import RefusedError
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject, Key, ResourceType, annotations_of, key_of
from moorage.kube.client import Client
from moorage.kube.errors import Conflict, NotFound
from moorage.kube.resources import NAMESPACES
from moorage.openstack.external.protection import protect_database

Doomed = tuple[ResourceType, Key]

_OURS: Final = (
    ("KeystoneIdentityBackend", "CinderBackend", "CinderBackupBackend", "DelegatableService"),
    ("PocketIDOIDCClient",),
    ("PocketIDUserGroup", "PocketIDAPI"),
    ("PocketIDUser",),
    ("Cinder",),
    ("Keystone", "ExternalKeystone", "PocketIDInstance"),
)
"""A finalizer needs the later stages: a backend, for example, needs its Keystone, that one's database and Secrets."""
_SHOWN: Final = 10
_STAGES: Final = (*_OURS, (), ("Secret", "ConfigMap"), ("Namespace",), ("CustomResourceDefinition",))


def _stage(item: Doomed) -> int:
    return next((at for at, kinds in enumerate(_STAGES) if item[0].kind in kinds), len(_OURS))


@dataclass(frozen=True, slots=True)
class Deletion:
    """Deletes objects, or only asks the API server whether it would.

    Args:
        report: receives an object's label, its outcome, and what else its deletion keeps or deletes.
        progress: receives an object's label and what its deletion waits for, or its number of volumes beforehand.
    """

    client: Client
    wait: bool
    timeout: float
    report: Callable[[str, str, Sequence[str]], None]
    progress: Callable[[str, str], None]
    dry_run: bool = False

    async def run(self, doomed: Sequence[Doomed], *, protect_namespaces: bool) -> int:
        """Delete the objects, and return how many did not exist. Raises RefusedError on a timeout."""
        deadline = asyncio.get_running_loop().time() + self.timeout
        stages = [(at, [*items]) for at, items in groupby(sorted(dict.fromkeys(doomed), key=_stage), _stage)]
        missing = 0

        for at, items in stages:
            pending: dict[Doomed, tuple[str, list[str]]] = {}
            for resource, key in items:
                if protect_namespaces and resource == NAMESPACES and await self._is_kept(key.name, doomed):
                    continue
                try:
                    pending[resource, key] = await self._delete(resource, key, doomed)
                except NotFound:
                    self.report(label_of(resource.kind, key.name), "not found", ())
                    missing += 1

            must_wait = not self.dry_run and (self.wait or (at < len(_OURS) and at != stages[-1][0]))
            outcome = "would be deleted" if self.dry_run else "deleted" if must_wait else "deletion requested"
            for (resource, key), (uid, consequences) in pending.items():
                if must_wait:
                    await self._until_gone(resource, key, uid, deadline)
                self.report(label_of(resource.kind, key.name), outcome, consequences)

        return missing

    async def _delete(self, resource: ResourceType, key: Key, doomed: Sequence[Doomed]) -> tuple[str, list[str]]:
        """Request the deletion, and return the object's UID and the effects."""
        obj = await self.client.get(resource, key)
        uid = obj["metadata"]["uid"]
        consequences = await effects(self.client, obj)
        if resource.kind == "CinderBackend":
            self.progress(label_of(resource.kind, key.name), volume_count(obj))
            await self._force_with_cinder(resource, obj, doomed)
        if resource.kind in ("Keystone", "Cinder") and not self.dry_run:
            await protect_database(self.client, obj)  # in case the operator has not done so yet
        if resource.kind == "Keystone" and not self.dry_run:
            try:
                await settle_retention(self.client, obj)
            except Conflict:  # the operator is doing the same
                await settle_retention(self.client, obj)
        await self.client.delete(resource, key, uid=uid, propagation="Background", dry_run=self.dry_run)
        return uid, consequences

    async def _force_with_cinder(self, resource: ResourceType, backend: JsonObject, doomed: Sequence[Doomed]) -> None:
        """Keep a backend from waiting for its volumes if its Cinder is deleted too, which comes only afterwards."""
        cinders = {key for kind, key in doomed if kind.kind == "Cinder"}
        if parent_key(backend) in cinders and not self.dry_run:
            revision = empty_check.revision_of(backend["metadata"]["uid"])
            await self.client.patch(resource, key_of(backend), {"metadata": {"annotations": {FORCE_ROLLOUT: revision}}})

    async def _is_kept(self, namespace: str, doomed: Sequence[Doomed]) -> bool:
        """Keep a namespace with retained data or undeclared objects.

        Raises RefusedError if it has Moorage resources.
        """
        gone = {label_of(kind.kind, key.name) for kind, key in doomed if self.dry_run and key.namespace == namespace}
        resources = (label_of(state.kind, state.name) for state in await states(self.client, namespace))
        if others := [label for label in resources if label not in gone]:
            raise RefusedError(
                f"namespace/{namespace} {'would be' if self.dry_run else 'was'} kept",
                f"it still contains {', '.join(others)}",
                f"Delete those first, or run `moorage delete namespace {namespace}`",
            )

        undeclared = [label for label in await other_contents(self.client, namespace) if label not in gone]
        data = [*dict.fromkeys((*await retained_data(self.client, namespace), *undeclared))]
        if data:
            notes = (
                f"it holds {join_limited(data, _SHOWN)}",
                f"`moorage delete namespace {namespace}` deletes them for good",
            )
            self.report(f"namespace/{namespace}", "would be kept" if self.dry_run else "kept", notes)
        return bool(data)

    async def _until_gone(self, resource: ResourceType, key: Key, uid: str, deadline: float) -> None:
        label = label_of(resource.kind, key.name)
        shown = waits_for = ""
        try:
            async with asyncio.timeout_at(deadline), aclosing(until(self.client, resource, key)) as changes:
                async for obj in changes:
                    if obj is None or obj["metadata"]["uid"] != uid:
                        return

                    _refuse_if_not_empty(obj)
                    waits_for = _waits_for(obj, in_detail=True)
                    if (now := _waits_for(obj)) != shown:
                        shown = now
                        self.progress(label, now)
        except TimeoutError:
            raise RefusedError(
                f"{label} still exists after {self.timeout:g}s",
                waits_for,
                "Its deletion continues. Run the command again to wait and to delete any remaining objects",
            ) from None


def _refuse_if_not_empty(obj: JsonObject) -> None:
    """Stop waiting for a deletion that only the user can let finish."""
    held = held_change_of(obj)
    if held is None or held.cause != empty_check.NOT_EMPTY or obj["kind"] != "CinderBackend":
        return
    if is_forced(annotations_of(obj), held.each[0].revision):
        return

    key = key_of(obj)
    force = f"To strand the volumes instead, run `moorage force-rollout {obj['kind']} {key.name} -n {key.namespace}`"
    raise RefusedError(f"{label_of(obj['kind'], key.name)} is not deleted yet", held.each[0].message, force)


def _waits_for(obj: JsonObject, *, in_detail: bool = False) -> str:
    if obj["kind"] == NAMESPACES.kind:
        return "waiting for its contents to be deleted"

    finalizers = ", ".join(obj["metadata"].get("finalizers") or ())
    waiting = f"waiting for {finalizers}" if finalizers else "waiting for it to stop"
    if not any(obj["kind"] in kinds for kinds in _OURS):
        return waiting
    return f"{waiting if in_detail else 'cleaning up'}: {state_of(obj).message}"
