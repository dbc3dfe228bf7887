"""Find the data that a project still has. Keystone would delete the project anyway, and leave the data ownerless."""

from typing import Final
from urllib.parse import urlencode

from moorage.core.listing import join_limited
from moorage.keystone.project.cloud import FRESH_FOR, Cloud
from moorage.keystone.types.project import KeystoneProject
from moorage.openstack.catalog import Endpoint
from moorage.openstack.identity.errors import IdentityError, InvalidResponse

from .quotas import APIS, read_quota
from .state import Contents

_COLLECTIONS: Final = {
    "block-storage": ("/volumes", "/snapshots", "/backups"),
    "compute": ("/servers",),
    "image": ("/v2/images",),
}
_OTHER_STORES: Final = ("object-store", "shared-file-system", "key-manager", "database")
"""These services also keep data for a project, and Moorage cannot list it."""
_SHOWN: Final = 3


async def contents_of(cloud: Cloud, resource: KeystoneProject, project: str) -> Contents:
    """Raises IdentityError only if Keystone fails."""
    children = [
        item.name for item in await cloud.identity.projects.search(parent_id=project) if item.parent_id == project
    ]
    data = [f"child projects ({join_limited(children, _SHOWN)})"] if children else []

    endpoints = await cloud.endpoints(FRESH_FOR)
    missing = _used_types(resource) - {endpoint.type for endpoint in endpoints}
    uninspected = [f"the {type_} service, which the catalog lacks" for type_ in sorted(missing)]
    uninspected += [f"{item}, which Moorage cannot inspect" for item in endpoints if item.type in _OTHER_STORES]

    for endpoint in (item for item in endpoints if item.type in _COLLECTIONS):
        try:
            data += await _data_in(cloud, endpoint, project)
        except IdentityError as error:
            uninspected.append(f"{endpoint} ({error.why})")

    return Contents(tuple(data), tuple(uninspected))


def _used_types(resource: KeystoneProject) -> set[str]:
    """Return the types of the services with data that the resource mentions."""
    used = {name.partition(".")[0] for name in resource.applied.quotas or ()}
    types = {api.type for service, api in APIS.items() if service in used and api.type in _COLLECTIONS}
    return types | {APIS["volume"].type} if resource.applied.volume_types else types


async def _data_in(cloud: Cloud, endpoint: Endpoint, project: str) -> list[str]:
    queries = [{"all_tenants": "1", "project_id": project}]
    if endpoint.type == "image":  # Glance lists either the hidden images or the others
        queries = [{"owner": project, "visibility": "all", "os_hidden": hidden} for hidden in ("false", "true")]
    elif endpoint.type == APIS["volume"].type:
        # Cinder lists nothing for a caller whom it does not take for an administrator, but it refuses this request.
        await read_quota(cloud, "volume", endpoint, project)

    found = []
    for path in _COLLECTIONS[endpoint.type]:
        if names := [name for query in queries for name in await _names_in(cloud, endpoint, path, query)]:
            found.append(f"{path.rpartition('/')[2]} ({join_limited(names, _SHOWN)})")
    return found


async def _names_in(cloud: Cloud, endpoint: Endpoint, path: str, query: dict[str, str]) -> list[str]:
    collection = path.rpartition("/")[2]
    target = path.removeprefix("/v2") if endpoint.url.endswith("/v2") else path

    items = (await cloud.call(endpoint, "GET", f"{target}?{urlencode(query)}")).get(collection)
    if not isinstance(items, list):
        raise InvalidResponse(f"GET {path}", f"its response has no {collection}")
    return [item.get("name") or item["id"] for item in items]
