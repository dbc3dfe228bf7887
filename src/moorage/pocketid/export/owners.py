"""Map objects in Pocket-ID to their resources. Only an ID in the status counts, not one in the spec."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from moorage.core.errors import ExternalError
from moorage.core.meta import JsonObject, Key, key_of, status_of
from moorage.kube.errors import NotFound
from moorage.pocketid.types.api import KIND as API
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.pocketid.types.user import KIND as USER
from moorage.pocketid.types.usergroup import KIND as GROUP

if TYPE_CHECKING:
    from moorage.kube.client import Client
    from moorage.schema.kind import Kind

IDS: Final[Mapping[str, str]] = {
    CLIENT.kind: "clientID",
    GROUP.kind: "groupID",
    API.kind: "apiID",
    USER.kind: "userID",
}
"""The status field that holds each kind's ID."""
OWNING: Final[tuple[Kind[Any], ...]] = (USER, GROUP, API, CLIENT)
"""Kinds that own an object, in dependency order."""


@dataclass(frozen=True, slots=True)
class Owners:
    """`by_id` maps (kind, ID) to its owner on one server. `resources` covers all servers."""

    by_id: Mapping[tuple[str, str], Key] = field(default_factory=dict)
    resources: tuple[JsonObject, ...] = ()

    def names(self, kind: str, namespace: str) -> frozenset[str]:
        existing = (item for item in self.resources if item["kind"] == kind)
        return frozenset(key_of(item).name for item in existing if key_of(item).namespace == namespace)


def owners_among(resources: tuple[JsonObject, ...], instances: frozenset[Key]) -> Owners:
    """Find the owners on one server, given all instances that point to it."""
    found: dict[tuple[str, str], Key] = {}
    for item in resources:
        status = status_of(item)
        bound = status.get("instance")
        id = status.get(IDS[item["kind"]])
        recorded = [(bound, id), *((way["instance"], way.get("clientID")) for way in status.get("moving") or ())]
        for where, result in recorded:
            if result and where and Key(where["namespace"], where["name"]) in instances:
                found[item["kind"], result] = key_of(item)
    return Owners(found, resources)


async def resources_of(client: Client) -> tuple[JsonObject, ...]:
    found = [await _all(client, kind, "") for kind in OWNING]
    return tuple(item for items in found for item in items)


async def instances_of(client: Client, namespace: str) -> tuple[JsonObject, ...]:
    """List the instances in a namespace, or in all if it is empty."""
    return await _all(client, INSTANCE, namespace)


async def _all(client: Client, kind: Kind[Any], namespace: str) -> tuple[JsonObject, ...]:
    try:
        return tuple((await client.list(kind.resource, namespace)).items)
    except NotFound as error:
        raise ExternalError(kind.kind, "the server does not serve this kind", "Apply `moorage crds`") from error
