"""Tell other operators to keep the data behind a child when that child is deleted."""

from moorage.core.meta import JsonObject, ResourceType, controlled_by, key_of, ref_of, value_at
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden, NotFound
from moorage.openstack.database.sql_account import account_of, own_name

from .kinds import DATABASE, GRANT, USER
from .mariadb import SKIP_CLEANUP


async def protect_database(client: Client, service: JsonObject) -> None:
    """Keep mariadb-operator from dropping a service's database, or an account that Moorage may not have created.

    The stored service need not be valid.
    """
    if value_at(service, "spec", "database", "clusterRef") is None:
        return

    name = service["metadata"]["name"]
    await set_policy(client, service, DATABASE, name, SKIP_CLEANUP)

    for kind in (USER, GRANT):
        child = await _child(client, service, kind, name)
        if child is not None and account_of(child) != own_name(ref_of(service)):
            await _patch_policy(client, kind, child, SKIP_CLEANUP)


async def set_policy(client: Client, owner: JsonObject, kind: ResourceType, name: str, policy: JsonObject) -> None:
    """Patch `policy` into a child's spec, if the child exists."""
    if child := await _child(client, owner, kind, name):
        await _patch_policy(client, kind, child, policy)


async def _child(client: Client, owner: JsonObject, kind: ResourceType, name: str) -> JsonObject | None:
    try:
        child = await client.get(kind, key_of(owner)._replace(name=name))
    except NotFound, Forbidden:  # the feature's condition reports an API that cannot be used
        return None
    return child if controlled_by(child, owner["metadata"]["uid"]) else None


async def _patch_policy(client: Client, kind: ResourceType, child: JsonObject, policy: JsonObject) -> None:
    # The policy is a write of its own, so that no other field can get it refused.
    if not policy.items() <= child["spec"].items():
        await client.patch(kind, key_of(child), {"spec": policy})
