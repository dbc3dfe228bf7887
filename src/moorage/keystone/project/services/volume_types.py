"""Read and change a project's access to Cinder's private volume types."""

from collections.abc import Collection
from contextlib import suppress
from datetime import timedelta
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.project.cloud import Cloud
from moorage.openstack.identity.catalog import Endpoint
from moorage.openstack.identity.errors import Conflict, NotFound
from moorage.openstack.identity.paging import items_in
from moorage.openstack.identity.requests import quoted

from .state import TypeAccess

_REMOVED: Final = "moorage:removed"
"""The extra spec with which a CinderBackend closes a type that it no longer declares."""


async def read_types(
    cloud: Cloud, endpoint: Endpoint, project: str, names: Collection[str] | None, max_age: timedelta
) -> list[TypeAccess]:
    """Describe the types that have these names, or all types."""
    listed = await cloud.shared(
        (endpoint, "types"), max_age, lambda: _list(cloud, endpoint, "/v3/types?is_public=None", "volume_types")
    )

    found = []
    for item in listed:
        if names is not None and item["name"] not in names:
            continue

        is_public = item.get("is_public", True)
        has_access = is_public or project in await _projects_with(cloud, endpoint, item["id"], max_age)
        is_removed = _REMOVED in (item.get("extra_specs") or {})
        found.append(TypeAccess(endpoint, item["name"], item["id"], is_public, is_removed, has_access))
    return found


async def _projects_with(cloud: Cloud, endpoint: Endpoint, type_id: str, max_age: timedelta) -> set[str]:
    async def read() -> set[str]:
        path = f"/v3/types/{quoted(type_id)}/os-volume-type-access"
        return {item["project_id"] for item in await _list(cloud, endpoint, path, "volume_type_access")}

    return await cloud.shared((endpoint, type_id), max_age, read)


async def _list(cloud: Cloud, endpoint: Endpoint, target: str, collection: str) -> list[JsonObject]:
    return items_in(await cloud.call(endpoint, "GET", target), target, collection)


async def toggle_access(cloud: Cloud, access: TypeAccess, project: str) -> None:
    action, is_done_already = ("removeProjectAccess", NotFound) if access.has_access else ("addProjectAccess", Conflict)
    with suppress(is_done_already):
        await cloud.call(
            access.endpoint, "POST", f"/v3/types/{quoted(access.id)}/action", {action: {"project": project}}
        )

    projects: set[str] = cloud.reads.peek((access.endpoint, access.id)) or set()
    updated = projects - {project} if access.has_access else projects | {project}
    cloud.reads.update((access.endpoint, access.id), updated)
