"""Delete objects in dependency order, and wait for their finalizers."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import aclosing
from dataclasses import dataclass
from itertools import groupby
from typing import Final

from moorage.app.cluster import label_of
from moorage.app.status import state_of, states
from moorage.app.waiting import until
from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.kube.client import Client
from moorage.kube.errors import NotFound
from moorage.kube.resources import NAMESPACES

Doomed = tuple[ResourceType, Key]

_OURS: Final = (
    ("KeystoneIdentityBackend", "CinderBackend", "DelegatableService"),
    ("PocketIDOIDCClient",),
    ("PocketIDUserGroup", "PocketIDAPI"),
    ("PocketIDUser",),
    ("Cinder",),
    ("Keystone", "PocketIDInstance"),
)
"""A finalizer needs the later stages: a backend, for example, needs its Keystone, that one's database and Secrets."""
_STAGES: Final = (*_OURS, (), ("Secret", "ConfigMap"), ("Namespace",), ("CustomResourceDefinition",))


def _stage(item: Doomed) -> int:
    return next((at for at, kinds in enumerate(_STAGES) if item[0].kind in kinds), len(_OURS))


@dataclass(frozen=True, slots=True)
class Deletion:
    """`report` receives an object's label and its outcome, and `progress` what its deletion waits for."""

    client: Client
    wait: bool
    timeout: float
    report: Callable[[str, str], None]
    progress: Callable[[str, str], None]

    async def run(self, doomed: Sequence[Doomed], *, protect_namespaces: bool) -> int:
        """Delete the objects, and return how many did not exist. Raises RefusedError on a timeout."""
        deadline = asyncio.get_running_loop().time() + self.timeout
        stages = [(at, [*items]) for at, items in groupby(sorted(dict.fromkeys(doomed), key=_stage), _stage)]
        missing = 0
        for at, items in stages:
            pending: dict[Doomed, str] = {}
            for resource, key in items:
                if protect_namespaces and resource == NAMESPACES:
                    await self._require_unused(key.name)
                try:
                    uid = (await self.client.get(resource, key))["metadata"]["uid"]
                    await self.client.delete(resource, key, uid=uid, propagation="Background")
                    pending[resource, key] = uid
                except NotFound:
                    self.report(label_of(resource.kind, key.name), "not found")
                    missing += 1
            must_wait = self.wait or (at < len(_OURS) and at != stages[-1][0])
            for (resource, key), uid in pending.items():
                if must_wait:
                    await self._until_gone(resource, key, uid, deadline)
                self.report(label_of(resource.kind, key.name), "deleted" if must_wait else "deletion requested")
        return missing

    async def _require_unused(self, namespace: str) -> None:
        if others := [label_of(state.kind, state.name) for state in await states(self.client, namespace)]:
            raise RefusedError(
                f"namespace/{namespace} was kept",
                f"it still contains {', '.join(others)}",
                f"Delete those first, or run `moorage delete namespace {namespace}`",
            )

    async def _until_gone(self, resource: ResourceType, key: Key, uid: str, deadline: float) -> None:
        label, waits_for = label_of(resource.kind, key.name), ""
        try:
            async with asyncio.timeout_at(deadline), aclosing(until(self.client, resource, key)) as changes:
                async for obj in changes:
                    if obj is None or obj["metadata"]["uid"] != uid:
                        return
                    if (now := _waits_for(obj)) != waits_for:
                        waits_for = now
                        self.progress(label, now)
        except TimeoutError:
            raise RefusedError(
                f"{label} still exists after {self.timeout:g}s",
                waits_for,
                "Its deletion continues. Run the command again to wait and to delete any remaining objects",
            ) from None


def _waits_for(obj: JsonObject) -> str:
    if obj["kind"] == NAMESPACES.kind:
        return "waiting for its contents to be deleted"
    finalizers = ", ".join(obj["metadata"].get("finalizers") or ())
    waiting = f"waiting for {finalizers}" if finalizers else "waiting for it to stop"
    return f"{waiting}: {state_of(obj).message}" if any(obj["kind"] in kinds for kinds in _OURS) else waiting
