"""A demo's requests to the API server: apply manifests and follow conditions."""

import asyncio
import base64
import json
from collections.abc import Callable, Iterator

from moorage.app.connection.cluster import kind_named, resource_of
from moorage.app.wait.watch import until
from moorage.core.errors import ExternalError
from moorage.core.meta import JsonObject, Key, ResourceType, status_of
from moorage.demo.console import Console
from moorage.demo.example_files import example, with_passwords
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.runtime.manifests import files as manifest_files

SPACE = "openstack"
KEYSTONE = Key(SPACE, "keystone")
TIMEOUT = 240
"""Seconds without any change after which a demo gives up."""


def read_example(*names: str) -> list[JsonObject]:
    manifests = manifest_files.read([str(example(name)) for name in names])
    return [json.loads(with_passwords(json.dumps(manifest.object))) for manifest in manifests]


def condition(obj: JsonObject, type_: str, status: str = "True") -> bool:
    """Whether a condition has this status at the current generation."""
    found = status_of(obj).get("conditions") or ()
    current = status_of(obj).get("observedGeneration", 0) >= obj["metadata"]["generation"]
    return bool(current) and any(item["type"] == type_ and item["status"] == status for item in found)


class Cloud:
    def __init__(self, client: Client, console: Console) -> None:
        self.client = client
        self.console = console
        self.backend = kind_named("KeystoneIdentityBackend").resource
        self.keystone = kind_named("Keystone").resource
        self._shown: dict[tuple[ResourceType, Key], dict[str, str]] = {}

    async def apply(self, *objects: JsonObject) -> None:
        for obj in objects:
            await self.client.apply(await resource_of(self.client, obj["apiVersion"], obj["kind"]), obj)
            self.console.log(f"  applied {obj['kind']} {obj['metadata']['name']}")

    async def wait(self, resource: ResourceType, key: Key, type_: str, status: str = "True") -> str:
        """Wait for a condition, and return it as `Type=Status (Reason)`."""
        obj = await self.follow(resource, key, lambda obj: condition(obj, type_, status))
        if obj is None:
            raise ExternalError(f"{resource.kind} {key.name}", "was deleted during the demo")
        reason = next(item["reason"] for item in obj["status"]["conditions"] if item["type"] == type_)
        return f"{type_}={status} ({reason})"

    async def delete(self, resource: ResourceType, key: Key) -> None:
        """Delete a resource that was followed before, and wait for its finalizers."""
        await self.client.delete(resource, key)
        await self.follow(resource, key, lambda _: False)

    async def follow(self, resource: ResourceType, key: Key, done: Callable[[JsonObject], bool]) -> JsonObject | None:
        """Log conditions as they change. Return the object once `done` is true, or None once it is deleted."""
        known = (resource, key) in self._shown  # an object followed earlier may already be deleted
        last = "it does not exist"

        try:
            async with asyncio.timeout(TIMEOUT) as limit:
                async for obj in until(self.client, resource, key):
                    if obj is None:
                        if known:
                            break
                        continue

                    known = True
                    for last in self._changed(resource, key, obj):
                        self.console.log(f"  {last}")
                        limit.reschedule(asyncio.get_running_loop().time() + TIMEOUT)

                    if done(obj):
                        return obj
                    self.console.waiting_for = f"waiting for {resource.kind} {key.name}"
        except TimeoutError:
            why = f"nothing has changed for {TIMEOUT} s (last change: {last})"
            raise ExternalError(f"{resource.kind} {key.name}", why, "Run the demo again with --verbose") from None

        return None

    def _changed(self, resource: ResourceType, key: Key, obj: JsonObject) -> Iterator[str]:
        """Conditions that changed since they were last logged."""
        shown = self._shown.setdefault((resource, key), {})
        for item in status_of(obj).get("conditions") or ():
            line = f"{item['status']} {item['reason']}"
            if shown.get(item["type"]) != line:
                shown[item["type"]] = line
                note = f": {item['message']}" if item["status"] != "True" and item.get("message") else ""
                yield f"{resource.kind} {item['type']}={line}{note}"

    async def address(self, name: str = "keystone", port: int = 5000) -> str:
        """The URL of a Service's v3 API on this machine."""
        service = await self.client.get(resources.SERVICES, Key(SPACE, name))
        return f"http://{service['spec']['clusterIP']}:{port}/v3"

    async def set_secret(self, name: str, data: dict[str, str]) -> None:
        values = {key: base64.b64encode(value.encode()).decode() for key, value in data.items()}
        await self.client.patch(resources.SECRETS, Key(SPACE, name), {"data": values})

    async def rollouts(self, deployment: str = "keystone") -> int:
        """The revision of a Deployment, which each rollout raises by one."""
        live = await self.client.get(resources.DEPLOYMENTS, Key(SPACE, deployment))
        return int(live["metadata"]["annotations"]["deployment.kubernetes.io/revision"])
