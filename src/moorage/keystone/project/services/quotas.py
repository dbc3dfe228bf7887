"""Read and set a project's limits in Cinder, Nova and Neutron."""

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject, text_at
from moorage.keystone.project.cloud import FRESH_FOR, Cloud
from moorage.keystone.types.project import Service
from moorage.openstack.catalog import Endpoint
from moorage.openstack.identity.errors import NotFound
from moorage.openstack.identity.requests import member, quoted

from .state import Quota


class _Api(NamedTuple):
    """How one service spells the same three requests."""

    type: str
    path: str
    with_usage: str
    defaults: str
    body: str
    used: str


APIS: Final[dict[Service, _Api]] = {
    "volume": _Api("block-storage", "/os-quota-sets", "?usage=True", "/defaults", "quota_set", "in_use"),
    "compute": _Api("compute", "/os-quota-sets", "/detail", "/defaults", "quota_set", "in_use"),
    "network": _Api("network", "/v2.0/quotas", "/details", "/default", "quota", "used"),
}


async def read_quota(
    cloud: Cloud, service: Service, endpoint: Endpoint, project: str, removed: Collection[str] = ()
) -> Quota:
    """Read the limits and their use, and the defaults of the `removed` keys."""
    api = APIS[service]
    try:
        response = await cloud.call(endpoint, "GET", _path(service, endpoint, project) + api.with_usage)
    except NotFound:  # a plan's project does not exist yet
        return Quota(service, endpoint, await read_defaults(cloud, service, endpoint), {}, {})

    details = {key: item for key, item in member(response, api.body).items() if isinstance(item, dict)}
    limits = {key: item["limit"] for key, item in details.items()}
    used = {key: (item.get(api.used) or 0) + max(item.get("reserved") or 0, 0) for key, item in details.items()}

    defaults = await read_defaults(cloud, service, endpoint) if removed else {}
    return Quota(service, endpoint, limits, used, {key: defaults[key] for key in removed if key in defaults})


async def read_defaults(cloud: Cloud, service: Service, endpoint: Endpoint) -> dict[str, int]:
    """The defaults are the same for all projects, but the request must name one that exists."""
    api = APIS[service]
    any_project = text_at(await cloud.identity.own_holder(), "project", "id") or "default"
    path = _path(service, endpoint, any_project) + api.defaults

    response = await cloud.shared((endpoint, "defaults"), FRESH_FOR, lambda: cloud.call(endpoint, "GET", path))
    return _limits(response, api)


async def set_quota(cloud: Cloud, quota: Quota, project: str, limits: Mapping[str, int]) -> dict[str, int]:
    """Change some limits, and return those that the service reports afterwards."""
    api = APIS[quota.service]
    path = _path(quota.service, quota.endpoint, project)
    return _limits(await cloud.call(quota.endpoint, "PUT", path, {api.body: dict(limits)}), api)


def _path(service: Service, endpoint: Endpoint, project: str) -> str:
    path = APIS[service].path
    has_version = endpoint.url.endswith("/v2.0")
    return f"{path.removeprefix('/v2.0') if has_version else path}/{quoted(project)}"


def _limits(response: JsonObject, api: _Api) -> dict[str, int]:
    return {key: value for key, value in member(response, api.body).items() if isinstance(value, int)}
