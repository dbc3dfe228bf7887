"""Find the data that a project still has. Keystone would delete the project anyway, and leave the data ownerless."""

from collections import defaultdict
from collections.abc import AsyncIterator
from typing import Final

from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject, text_at
from moorage.keystone.project.cloud import FRESH_FOR, Cloud
from moorage.keystone.types.project import KeystoneProject
from moorage.openstack.identity.catalog import Endpoint
from moorage.openstack.identity.errors import IdentityError
from moorage.openstack.identity.requests import quoted

from .decide_contents import QUERIES, blind_spots, is_offered, names_in, next_marker, to_inspect
from .quotas import APIS
from .state import Contents

_SHOWN: Final = 3


async def contents_of(cloud: Cloud, resource: KeystoneProject, project: str) -> Contents:
    """Raises IdentityError only if Keystone fails."""
    children = [
        item.name for item in await cloud.identity.projects.search(parent_id=project) if item.parent_id == project
    ]
    data = [f"child projects ({join_limited(children, _SHOWN)})"] if children else []

    catalog = await cloud.catalog(FRESH_FOR)
    has_project_scope = bool(text_at(await cloud.identity.own_holder(), "project", "id"))
    uninspected = [*blind_spots(catalog, _used_types(resource), has_project_scope=has_project_scope)]

    for endpoint in to_inspect(catalog):
        found = await _inspect(cloud, endpoint, project)
        data += found.data
        uninspected += found.uninspected

    return Contents(tuple(data), tuple(uninspected))


def _used_types(resource: KeystoneProject) -> set[str]:
    """Return the types of the services that the resource mentions."""
    used = {name.partition(".")[0] for name in resource.applied.quotas or ()}
    types = {api.type for service, api in APIS.items() if service in used}
    return types | {APIS["volume"].type} if resource.applied.volume_types else types


async def _inspect(cloud: Cloud, endpoint: Endpoint, project: str) -> Contents:
    """Data that was found before a request failed still counts, so that no force deletes its project."""
    found: dict[str, list[str]] = defaultdict(list)
    uninspected: tuple[str, ...] = ()
    try:
        async for label, name in _data_in(cloud, endpoint, project):
            found[label].append(name)
    except IdentityError as error:
        uninspected = (f"{endpoint} ({error.why})",)

    region = f" in region {endpoint.region}" if endpoint.region else ""
    data = (f"{label} ({join_limited(sorted(set(names)), _SHOWN)}){region}" for label, names in found.items())
    return Contents(tuple(data), uninspected)


async def _data_in(cloud: Cloud, endpoint: Endpoint, project: str) -> AsyncIterator[tuple[str, str]]:
    """Yield the label and the name of each item."""
    responses: dict[str, JsonObject] = {}

    for query in QUERIES[endpoint.type]:
        if not is_offered(query, responses):
            continue

        marker = ""
        while True:
            target = query.target.format(project=quoted(project)) + (f"&marker={quoted(marker)}" if marker else "")
            if target not in responses:
                responses[target] = await cloud.call(endpoint, "GET", target)

            for name in names_in(query, responses[target], project):
                yield query.label, name

            marker = next_marker(query, responses[target], marker)
            if not marker:
                break
