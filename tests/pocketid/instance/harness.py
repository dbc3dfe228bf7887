"""A PocketIDInstance on an embedded or real API server, with a simulated kubelet.

The pod is a fake Pocket-ID at the Service's name. Like the real server, it takes the API key from its environment and
cannot read its data with a different encryption key. Writes wait for the cache to catch up instead of sleeping.
"""

import asyncio
import contextlib
import re
import socket
import ssl
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from aiohttp.abc import AbstractResolver, ResolveResult
from tests.crashpoints import Fence, cached_context, reconcile_until_stable
from tests.fakes.pocketid import Fake, serving
from tests.pocketid.base_harness import BaseHarness, create_namespace, decoded_data, install_crds
from tests.real.prepared_apiserver import prepared_apiserver
from tests.waiting import until

from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.core.outcome import Outcome
from moorage.kube.client import Client
from moorage.kube.errors import NotFound
from moorage.kube.resources import DEPLOYMENTS, PVCS, SECRETS, SERVICES, STATEFUL_SETS
from moorage.node.network.addresses import SERVICES as BLOCKS
from moorage.node.network.addresses import claim
from moorage.pocketid.instance.controller import CONTROLLER
from moorage.pocketid.types.instance import KIND, PORT
from moorage.runtime.context import ReconcileContext
from moorage.runtime.projection import rolled_out
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

NAME = "id"
KEY = "a-key-of-more-than-sixteen"
IMAGE = "pocket-id:v2.14.0"
SPEC: JsonObject = {"encryptionKey": {"value": KEY}, "image": IMAGE, "appUrl": "https://id.example.org"}
LDAP = {"url": "ldap://127.0.0.1", "bindDN": "cn=reader", "base": "dc=example", "bindPassword": {"value": "made-up"}}


class FakeResolver(AbstractResolver):
    """Resolve every host name to the fake's address."""

    def __init__(self, address: str) -> None:
        self.address = address

    async def resolve(self, host: str, port: int = 0, family: Any = socket.AF_INET) -> list[ResolveResult]:
        return [ResolveResult(hostname=host, host=self.address, port=port, family=socket.AF_INET, proto=0, flags=0)]

    async def close(self) -> None:
        """There is nothing to close."""


@dataclass
class Harness(BaseHarness):
    """One instance and its simulated pod.

    `encrypted_with` is the key that the pod first started with. `operator` is the controller's client, which defaults
    to the administrator's.
    """

    client: Client
    fake: Fake
    address: str
    namespace: str
    events: list[Event] = field(default_factory=list)
    encrypted_with: str = ""
    starts: int = 0
    pods_run: bool = True
    operator: Client | None = None
    _pod_env: JsonObject = field(default_factory=dict)

    @property
    def key(self) -> Key:
        return Key(self.namespace, NAME)

    @contextlib.asynccontextmanager
    async def context(self, fence: Fence | None = None) -> AsyncIterator[ReconcileContext]:
        """Yield the context of a newly started operator."""
        guard = fence or Fence()
        async with cached_context(
            self.operator or self.client, [CONTROLLER], guard, resolver=FakeResolver(self.address)
        ) as ctx:
            yield ctx

    async def drive(self, fence: Fence | None = None) -> Outcome:
        """Alternate between the controller and the kubelet until neither changes anything."""
        async with self.context(fence) as ctx:
            for _ in range(12):
                outcome = await reconcile_until_stable(CONTROLLER, ctx, self.key, events=self.events)
                if not await self.kubelet(ctx):
                    return outcome
        raise AssertionError("the instance does not converge")

    async def reconcile_once(self) -> Outcome:
        """Reconcile once, in a newly started operator."""
        async with self.context() as ctx:
            return await Reconciler(CONTROLLER, ctx, lambda _ref, event: self.events.append(event))(self.key)

    async def count_writes(self) -> int:
        """Count the writes of a newly started operator."""
        fence = Fence()
        await self.drive(fence)
        return fence.writes

    # --- simulated kubelet

    async def kubelet(self, ctx: ReconcileContext) -> bool:
        """Bind claims and start the newest pod template. Return whether anything changed."""
        moved = await self._bind(ctx)
        for rt in (DEPLOYMENTS, STATEFUL_SETS):
            for item in await self._all(rt):
                if self.pods_run and item["spec"].get("replicas") != 0 and not rolled_out(item):
                    await self._start(item)
                    await self._mark_rolled_out(ctx, rt, item)
                    moved = True
        return moved

    async def _bind(self, ctx: ReconcileContext) -> bool:
        """Bind pending claims, as a provisioner would."""
        unbound = [item for item in await self._all(PVCS) if (item.get("status") or {}).get("phase") != "Bound"]
        for item in unbound:
            key = Key(self.namespace, item["metadata"]["name"])
            await self.client.patch(PVCS, key, {"spec": {"volumeName": f"volume-of-{key.name}"}})
            response = await self.client.patch(PVCS, key, {"status": {"phase": "Bound"}}, subresource="status")
            version = int(response["metadata"]["resourceVersion"])
            await until(lambda key=key, version=version: _version(ctx.cache.peek(PVCS, key)) >= version)
        return bool(unbound)

    async def _all(self, rt: ResourceType) -> list[JsonObject]:
        try:
            return list((await self.client.list(rt, self.namespace)).items)
        except NotFound:
            return []

    async def _start(self, workload: JsonObject) -> None:
        self.starts += 1
        (container,) = workload["spec"]["template"]["spec"]["containers"]
        self._pod_env = {item["name"]: await self._value(item) for item in container["env"]}
        self.encrypted_with = self.encrypted_with or self._pod_env["ENCRYPTION_KEY"]
        assert self._pod_env["ENCRYPTION_KEY"] == self.encrypted_with, "the server could not read its data"
        self.fake.api_key = self._pod_env["STATIC_API_KEY"]
        if found := re.search(r":v?(\d+\.\d+\.\d+)(-distroless)?$", container["image"]):
            self.fake.upgrade(found[1])

    async def _value(self, item: JsonObject) -> str:
        if "value" in item:
            return str(item["value"]).replace("$(POD_IP)", self.address).replace("$$", "$")
        ref = (item["valueFrom"]).get("secretKeyRef")
        if ref is None:
            return self.address
        return (await self.secret_data(ref["name"]))[ref["key"]]

    async def _mark_rolled_out(self, ctx: ReconcileContext, rt: ResourceType, workload: JsonObject) -> None:
        names = ("replicas", "updatedReplicas", "readyReplicas", "availableReplicas")
        status = {"observedGeneration": workload["metadata"]["generation"], **dict.fromkeys(names, 1)}
        response = await self.client.patch(rt, self.key, {"status": status}, subresource="status")
        if ctx.cache.holds(rt):
            version = int(response["metadata"]["resourceVersion"])
            await until(lambda: _version(ctx.cache.peek(rt, self.key)) >= version)

    @property
    def pod_env(self) -> JsonObject:
        """Variables of the pod that started last."""
        return self._pod_env

    # --- user actions

    async def create(self, **spec: Any) -> JsonObject:
        """Create the instance from SPEC and these fields. None omits a field."""
        fields = {name: value for name, value in {**SPEC, **spec}.items() if value is not None}
        meta = {"name": NAME, "namespace": self.namespace}
        body = {"apiVersion": KIND.resource.api_version, "kind": KIND.kind, "metadata": meta, "spec": fields}
        return await self.client.create(KIND.resource, body)

    async def edit(self, **spec: Any) -> None:
        """Patch the spec. None removes a field."""
        await self.client.patch(KIND.resource, self.key, {"spec": spec})

    async def annotate(self, **annotations: str) -> None:
        await self.annotate_object(KIND.resource, NAME, annotations)

    async def force(self) -> None:
        """Force the change that is held back."""
        annotations = {FORCE_ROLLOUT: (await self.status())["heldChange"]["revision"]}
        await self.client.patch(KIND.resource, self.key, {"metadata": {"annotations": annotations}})

    async def delete(self) -> None:
        """Delete the instance, and wait until its children are garbage collected."""
        uid = (await self.stored())["metadata"]["uid"]
        await self.client.delete(KIND.resource, self.key)
        async with self.context() as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, self.key, events=self.events)
        for rt in (SECRETS, PVCS, SERVICES, DEPLOYMENTS):
            async with asyncio.timeout(60):
                while [item for item in await self._all(rt) if _is_owned_by(item, uid)]:  # noqa: ASYNC110
                    await asyncio.sleep(0.05)

    # --- current state

    async def stored(self) -> JsonObject:
        return await self.client.get(KIND.resource, self.key)

    async def status(self) -> JsonObject:
        return (await self.stored()).get("status") or {}

    async def ready_status(self) -> tuple[str, str]:
        """`Status/Reason` and message of Ready."""
        (reason,) = (await self.status())["conditions"]
        return f"{reason['status']}/{reason['reason']}", reason["message"]

    async def secret_data(self, name: str) -> dict[str, str]:
        """Return a Secret's decoded data, or {} if it does not exist."""
        return decoded_data(await self.get(SECRETS, name))

    async def workload(self, rt: ResourceType = DEPLOYMENTS) -> JsonObject:
        return await self.client.get(rt, self.key)

    async def container(self) -> JsonObject:
        """The server's container in the Deployment."""
        container: JsonObject = (await self.workload())["spec"]["template"]["spec"]["containers"][0]
        return container

    async def lose_status(self) -> None:
        await self.client.patch(KIND.resource, self.key, {"status": None}, subresource="status")

    async def names(self) -> dict[str, list[str]]:
        """Children by kind."""
        return {
            rt.kind: sorted(item["metadata"]["name"] for item in await self._all(rt))
            for rt in (SECRETS, PVCS, SERVICES, DEPLOYMENTS)
        }


def _is_owned_by(item: JsonObject, uid: str) -> bool:
    return any(owner["uid"] == uid for owner in item["metadata"].get("ownerReferences") or ())


def _version(obj: JsonObject | None) -> int:
    return int(obj["metadata"]["resourceVersion"]) if obj else 0


@contextlib.asynccontextmanager
async def harness(
    client: Client, folder: Path, namespace: str = "pocket-id", tls: ssl.SSLContext | None = None
) -> AsyncIterator[Harness]:
    """Create a namespace and serve the fake as its pod, over TLS if `tls` is given."""
    await create_namespace(client, namespace)
    addresses = claim(BLOCKS, folder / "addresses")
    try:
        address, fake = str(addresses.block[1]), Fake()
        fake.plain_key()  # gives the server a user, without whom it is not routed
        async with serving(fake, PORT, address, tls):
            yield Harness(client, fake, address, namespace)
    finally:
        addresses.close()


@contextlib.asynccontextmanager
async def embedded(folder: Path) -> AsyncIterator[Client]:
    """An embedded API server with our CRD."""
    async with prepared_apiserver(folder, _prepare) as client:
        yield client


async def _prepare(client: Client) -> None:
    await install_crds(client, [KIND])
