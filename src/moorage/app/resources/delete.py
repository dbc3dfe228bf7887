"""Delete objects in dependency order, and wait for their finalizers."""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import aclosing
from dataclasses import dataclass
from itertools import groupby
from typing import Final

from moorage.app.connection.cluster import label_of
from moorage.app.connection.selection import Named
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
from moorage.console.batch import Batch
from moorage.console.bulk import bulk
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.errors import RefusedError
from moorage.core.holds import unless_forced
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject, Key, ResourceType, annotations_of, key_of
from moorage.kube.client import Client
from moorage.kube.errors import Conflict, NotFound
from moorage.kube.resources import NAMESPACES
from moorage.openstack.external.protection import protect_database

Doomed = tuple[ResourceType, Key]
_Pending = dict[Doomed, tuple[str, list[str]]]
"""The UID and the effects of each object whose deletion was requested."""

_OURS: Final = (
    ("KeystoneProject",),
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


def _label(item: Doomed) -> str:
    return str(Named(*item))


def _may_need(remaining: Doomed, later: Doomed) -> bool:
    """Whether an object that could not be deleted may still need one of a later stage."""
    if _stage(remaining) >= len(_OURS):
        return False
    is_same_system = remaining[0].kind.startswith("PocketID") == later[0].kind.startswith("PocketID")
    return is_same_system or _stage(later) >= len(_OURS)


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
        """Delete the objects, and return how many did not exist.

        After a failure or a timeout, it deletes the objects that the remaining ones cannot need, and then raises.
        """
        deadline = asyncio.get_running_loop().time() + self.timeout
        ordered = sorted(dict.fromkeys(doomed), key=_stage)
        missing = 0

        with bulk(f"objects {'would not be' if self.dry_run else 'were not'} deleted") as batch:
            batch.expect(map(_label, ordered))
            failed: list[Doomed] = []

            for at, group in groupby(ordered, _stage):
                items = list(group)
                pending: _Pending = {}
                for item in batch.each(items, _label):
                    if user := next((other for other in failed if _may_need(other, item)), None):
                        batch.skip(f"kept, because {_label(user)} remains and may need it")
                        continue

                    with batch.attempt():
                        resource, key = item
                        if protect_namespaces and resource == NAMESPACES and await self._is_kept(key.name, doomed):
                            continue
                        try:
                            pending[item] = await self._delete(resource, key, doomed)
                        except NotFound:
                            self.report(label_of(resource.kind, key.name), "not found", ())
                            missing += 1

                must_wait = not self.dry_run and (self.wait or (at < len(_OURS) and at != _stage(ordered[-1])))
                await self._finish(batch, pending, deadline if must_wait else None)

                remaining = batch.remaining
                failed += [item for item in items if _label(item) in remaining]

        return missing

    async def _finish(self, batch: Batch, pending: _Pending, deadline: float | None) -> None:
        """Report each requested deletion. With a deadline, first wait until the object is gone."""
        outcome = "would be deleted" if self.dry_run else "deletion requested" if deadline is None else "deleted"

        for resource, key in batch.each(list(pending), _label):
            uid, consequences = pending[resource, key]
            with batch.attempt():
                if deadline is not None:
                    await self._until_gone(resource, key, uid, deadline)
                self.report(label_of(resource.kind, key.name), outcome, consequences)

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
            if await self._is_gone(resource, key, uid):  # an earlier object may have used up the time
                return
            raise RefusedError(
                f"{label} still exists after {self.timeout:g}s",
                waits_for,
                "Its deletion continues. Run the command again to wait and to delete any remaining objects",
            ) from None

    async def _is_gone(self, resource: ResourceType, key: Key, uid: str) -> bool:
        try:
            return bool((await self.client.get(resource, key))["metadata"]["uid"] != uid)
        except NotFound:
            return True


def _refuse_if_not_empty(obj: JsonObject) -> None:
    """Stop waiting for a deletion that only the user can let finish."""
    held = held_change_of(obj)
    if held is not None and obj["kind"] == "KeystoneProject" and unless_forced(held, annotations_of(obj)):
        command = f"moorage force-rollout {obj['kind']} {key_of(obj).name} -n {key_of(obj).namespace}"
        fix = f"To finish anyway, run `{command}`" if held.revision else "Its deletion continues"
        raise RefusedError(f"{label_of(obj['kind'], key_of(obj).name)} is not deleted yet", held.message, fix)

    if held is None or held.cause != empty_check.NOT_EMPTY or obj["kind"] != "CinderBackend":
        return
    if not unless_forced(held.each[0], annotations_of(obj)):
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
