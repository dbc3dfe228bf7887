"""Tell other operators to keep the data behind a child when that child is deleted."""

from __future__ import annotations

from moorage.core.meta import JsonObject, ResourceType, controlled_by, key_of, value_at
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden, NotFound

from .clusters import SKIP_CLEANUP
from .kinds import DATABASE


async def protect_database(client: Client, service: JsonObject) -> None:
    """Keep mariadb-operator from dropping the database of a stored service, which need not be valid."""
    if value_at(service, "spec", "database", "clusterRef") is not None:
        await set_policy(client, service, DATABASE, service["metadata"]["name"], SKIP_CLEANUP)


async def set_policy(client: Client, owner: JsonObject, kind: ResourceType, name: str, policy: JsonObject) -> None:
    """Patch `policy` into a child's spec. It is a write of its own, so that no other field can get it refused."""
    key = key_of(owner)._replace(name=name)
    try:
        child = await client.get(kind, key)
    except (NotFound, Forbidden):  # the feature's condition reports an API that cannot be used
        return

    if controlled_by(child, owner["metadata"]["uid"]) and not policy.items() <= child["spec"].items():
        await client.patch(kind, key, {"spec": policy})
