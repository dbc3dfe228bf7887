"""The methods and set-up that the instance, client and lifecycle harnesses share."""

import base64
from collections.abc import Iterable, Mapping
from typing import Any

from tests.waiting import until

from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.kube.client import Client
from moorage.kube.errors import AlreadyExists, ApiError, NotFound
from moorage.kube.resources import CRDS, NAMESPACES, SECRETS
from moorage.schema.kind import Kind


class BaseHarness:
    """Reads and writes objects in one namespace. Subclasses provide `client` and `namespace`."""

    client: Client
    namespace: str

    async def get(self, rt: ResourceType, name: str) -> JsonObject | None:
        """Return the object, or None if it does not exist."""
        try:
            return await self.client.get(rt, Key(self.namespace, name))
        except NotFound:
            return None

    async def annotate_object(self, rt: ResourceType, name: str, annotations: Mapping[str, str]) -> None:
        """Set `pocketid.internal/` annotations. Underscores in their names become hyphens."""
        named = {f"pocketid.internal/{key.replace('_', '-')}": value for key, value in annotations.items()}
        await self.client.patch(rt, Key(self.namespace, name), {"metadata": {"annotations": named}})

    async def set_secret(self, name: str, /, **data: str) -> JsonObject:
        """Create a Secret, or set these keys in an existing one."""
        encoded = {key: base64.b64encode(value.encode()).decode() for key, value in data.items()}
        body = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": self.namespace}}
        try:
            return await self.client.create(SECRETS, {**body, "data": encoded})
        except AlreadyExists:
            return await self.client.patch(SECRETS, Key(self.namespace, name), {"data": encoded})


def decoded_data(secret: JsonObject | None) -> dict[str, str]:
    """Return a Secret's data as text, or {} for None."""
    return {key: base64.b64decode(text).decode() for key, text in ((secret or {}).get("data") or {}).items()}


async def create_namespace(client: Client, name: str) -> None:
    await client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})


async def install_crds(client: Client, kinds: Iterable[Kind[Any]]) -> None:
    """Create the CRDs, and wait until each is served."""
    for kind in kinds:
        await client.create(CRDS, kind.crd())
        await wait_until_served(client, kind.resource)


async def wait_until_served(client: Client, rt: ResourceType) -> None:
    async def is_served() -> bool:
        try:
            await client.list(rt)
        except ApiError:  # while a CRD is being established, its 404 looks like a proxy's
            return False
        return True

    await until(is_served)
