"""Read and set a project's limits in Cinder, Nova and Neutron."""

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject, text_at
from moorage.keystone.project.cloud import FRESH_FOR, Cloud
from moorage.keystone.types.project import Service
from moorage.openstack.identity.catalog import Endpoint, NotCreated
from moorage.openstack.identity.requests import member, quoted

from .state import Quota


class _Api(NamedTuple):
    """How one service spells the same three requests.

    Args:
        can_force: whether it sets a limit below the current use on request. Otherwise that use is read too.
        usage, used: the suffix that adds the current use to each limit, and the name of that member.
    """

    type: str
    path: str
    defaults: str
    body: str
    can_force: bool
    usage: str
    used: str = "in_use"


APIS: Final[dict[Service, _Api]] = {
    "volume": _Api(
        "block-storage", "/v3/os-quota-sets", "/defaults", "quota_set", can_force=False, usage="?usage=True"
    ),
    "compute": _Api("compute", "/v2.1/os-quota-sets", "/defaults", "quota_set", can_force=True, usage="/detail"),
    "network": _Api("network", "/v2.0/quotas", "/default", "quota", can_force=True, usage="/details", used="used"),
}


async def read_quota(
    cloud: Cloud, service: Service, endpoint: Endpoint, project: str, removed: Collection[str] = ()
) -> Quota:
    """Read the limits, and the defaults of the `removed` keys."""
    try:
        limits, used = await _read_limits(cloud, APIS[service], endpoint, project)
    except NotCreated:
        return Quota(service, endpoint, await read_defaults(cloud, service, endpoint), {}, {})

    defaults = await read_defaults(cloud, service, endpoint) if removed else {}
    return Quota(service, endpoint, limits, used, {key: defaults[key] for key in removed if key in defaults})


async def _read_limits(
    cloud: Cloud, api: _Api, endpoint: Endpoint, project: str
) -> tuple[dict[str, int], dict[str, int]]:
    """Return the limits, and the use that they cannot go below."""
    if api.can_force:
        return _limits(await cloud.call(endpoint, "GET", _path(api, project)), api), {}
    return await read_usage(cloud, api, endpoint, project)


async def read_usage(
    cloud: Cloud, api: _Api, endpoint: Endpoint, project: str
) -> tuple[dict[str, int], dict[str, int]]:
    """Return the limits, and the current use of each."""
    response = await cloud.call(endpoint, "GET", _path(api, project) + api.usage)
    details = {key: item for key, item in member(response, api.body).items() if isinstance(item, dict)}

    limits = {key: item["limit"] for key, item in details.items()}
    used = {key: (item.get(api.used) or 0) + max(item.get("reserved") or 0, 0) for key, item in details.items()}
    return limits, used


async def read_defaults(cloud: Cloud, service: Service, endpoint: Endpoint) -> dict[str, int]:
    """The defaults are the same for all projects, but the request must name one that exists."""
    api = APIS[service]
    any_project = text_at(await cloud.identity.own_holder(), "project", "id") or "default"
    path = _path(api, any_project) + api.defaults

    response = await cloud.shared((endpoint, "defaults"), FRESH_FOR, lambda: cloud.call(endpoint, "GET", path))
    return _limits(response, api)


async def set_quota(cloud: Cloud, quota: Quota, project: str, limits: Mapping[str, int]) -> dict[str, int]:
    """Change some limits, and return those that the service reports afterwards."""
    api = APIS[quota.service]
    fields = {**limits, "force": True} if api.can_force else dict(limits)
    return _limits(await cloud.call(quota.endpoint, "PUT", _path(api, project), {api.body: fields}), api)


def _path(api: _Api, project: str) -> str:
    return f"{api.path}/{quoted(project)}"


def _limits(response: JsonObject, api: _Api) -> dict[str, int]:
    return {key: value for key, value in member(response, api.body).items() if isinstance(value, int)}
