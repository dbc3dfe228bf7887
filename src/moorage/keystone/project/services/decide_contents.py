"""Judge whether a project is empty: which services to ask, what to ask them, and what their responses prove.

Only a complete answer proves that a service has nothing. So every type that this module does not list holds a deletion.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from moorage.core.meta import JsonObject
from moorage.openstack.identity.errors import InvalidResponse

if TYPE_CHECKING:
    from moorage.openstack.identity.catalog import Endpoint

WITHOUT_DATA: Final = frozenset({
    # Keystone, and Moorage's own entries.
    "identity", "delegation", "moorage-state", "moorage-withdrawn-roles",
    # Other interfaces to what an inspected service has: Heat's stacks, a dashboard, and the devices of servers.
    "cloudformation", "panel", "accelerator", "placement",
    # Services for the cloud's administrators.
    "admin-logic", "baremetal-introspection", "instance-ha", "resource-optimization", "root-cause-analysis",
    # Records that the cloud itself keeps about a project.
    "event", "log-management", "log-storage", "meter", "metric", "rating",
})  # fmt: skip

_SOFT_DELETED: Final = "soft-delete"
_NOT_LISTED_AS_SERVERS: Final = (_SOFT_DELETED, "deleted", "terminated")
_EXTENSIONS: Final = "/v2.0/extensions"


def _names(items: Sequence[JsonObject], _project: str) -> list[str]:
    """Name each item as its owner would recognize it."""
    return [
        item.get("name") or item.get("stack_name") or item.get("floating_ip_address") or item["id"] for item in items
    ]


def _own_zones(zones: Sequence[JsonObject], project: str) -> list[str]:
    return [zone["name"] for zone in zones if zone["project_id"] == project]


def _own_ports(ports: Sequence[JsonObject], project: str) -> list[str]:
    """Leave out the ports that Neutron creates for its DHCP servers and routers."""
    return _names([port for port in ports if not port["device_owner"].startswith("network:")], project)


def _used_servers(usage: JsonObject, _project: str) -> list[str]:
    return [item["name"] for item in usage.get("server_usages", ()) if item["state"] not in _NOT_LISTED_AS_SERVERS]


def _soft_deleted_servers(usage: JsonObject, _project: str) -> list[str]:
    return [item["name"] for item in usage.get("server_usages", ()) if item["state"] == _SOFT_DELETED]


def _counted(count: int, _project: str) -> list[str]:
    return [str(count)] if count else []


class Query(NamedTuple):
    """One request. `{project}` in its target stands for the project's ID.

    Args:
        member: the member of the response that has the answer, which must be of the type `shape`.
        label: the kind of data that it finds. A query without a label only has to succeed.
        names: finds the project's data in the answer.
        extension: a Neutron without this extension has no such data.
        is_paged: whether the answer has the data of all projects, so that every page must be read.
    """

    target: str
    member: str
    label: str = ""
    shape: type = list
    names: Callable[[Any, str], list[str]] = _names
    extension: str = ""
    is_paged: bool = False


_OWN: Final = "project_id={project}"
_ALL_TENANTS: Final = f"all_tenants=1&{_OWN}"
_IMAGES: Final = "/v2/images?owner={project}&visibility=all"
_USAGE: Final = "/v2.1/os-simple-tenant-usage/{project}"

# Cinder, Glance, Neutron and Manila silently narrow their lists unless they take the caller for an administrator.
# So the first query of each is one that they refuse to anyone else. The other services refuse the lists themselves.
QUERIES: Final[Mapping[str, tuple[Query, ...]]] = {
    "block-storage": (
        Query("/v3/os-quota-sets/{project}", "quota_set", shape=dict),
        Query(f"/v3/volumes?{_ALL_TENANTS}", "volumes", "volumes"),
        Query(f"/v3/snapshots?{_ALL_TENANTS}", "snapshots", "snapshots"),
        Query(f"/v3/backups?{_ALL_TENANTS}", "backups", "backups"),
    ),
    "compute": (
        # The list leaves out a cell that is down. The usage report fails instead, but lacks servers that never ran.
        Query(f"/v2.1/servers?{_ALL_TENANTS}", "servers", "servers"),
        Query(_USAGE, "tenant_usage", "servers", dict, _used_servers),
        Query(_USAGE, "tenant_usage", "soft-deleted servers", dict, _soft_deleted_servers),
    ),
    "image": (
        Query("/v2/tasks?limit=1", "tasks"),
        Query(f"{_IMAGES}&os_hidden=false", "images", "images"),
        Query(f"{_IMAGES}&os_hidden=true", "images", "images"),
    ),
    "network": (
        Query("/v2.0/quotas/{project}/details", "quota", shape=dict),
        Query(_EXTENSIONS, "extensions"),
        Query(f"/v2.0/floatingips?{_OWN}", "floatingips", "floating IPs", extension="router"),
        Query(f"/v2.0/routers?{_OWN}", "routers", "routers", extension="router"),
        Query(f"/v2.0/networks?{_OWN}", "networks", "networks"),
        Query(f"/v2.0/subnets?{_OWN}", "subnets", "subnets"),
        Query(f"/v2.0/ports?{_OWN}", "ports", "ports", names=_own_ports),
    ),
    "shared-file-system": (
        Query("/v2/quota-sets/{project}", "quota_set", shape=dict),
        Query(f"/v2/shares?{_ALL_TENANTS}", "shares", "shares"),
        Query(f"/v2/shares?{_ALL_TENANTS}&is_soft_deleted=true", "shares", "soft-deleted shares"),
    ),
    # Heat refuses another project's ID in the path to all but an administrator, and then filters only by the query.
    "orchestration": (Query("/v1/{project}/stacks?tenant={project}&show_hidden=true", "stacks", "stacks"),),
    "load-balancer": (Query(f"/v2/lbaas/loadbalancers?{_OWN}", "loadbalancers", "load balancers"),),
    "dns": (Query("/v2/zones?all_projects=true&limit=max", "zones", "DNS zones", names=_own_zones, is_paged=True),),
    "container-infrastructure-management": (Query(f"/v1/stats?{_OWN}", "clusters", "clusters", int, _counted),),
}


def to_inspect(catalog: Sequence[Endpoint]) -> list[Endpoint]:
    return [item for item in catalog if item.type in QUERIES]


def blind_spots(catalog: Sequence[Endpoint], used_types: Collection[str], *, has_project_scope: bool) -> Iterator[str]:
    """Describe the services for which no response could prove anything. The project is known to use `used_types`."""
    for type_ in sorted(set(used_types) - {item.type for item in catalog}):
        yield f"the {type_} service, which the catalog lacks"

    for item in catalog:
        if item.type not in QUERIES and item.type not in WITHOUT_DATA:
            yield f"{item}, which Moorage cannot inspect"
        elif item.type in QUERIES and not has_project_scope:
            yield f"{item}, whose lists are complete only for a credential that is scoped to a project"


def is_offered(query: Query, responses: Mapping[str, JsonObject]) -> bool:
    """Whether the service has this kind of data at all. `responses` has those of its earlier queries, by target."""
    return not query.extension or any(item["alias"] == query.extension for item in responses[_EXTENSIONS]["extensions"])


def names_in(query: Query, response: JsonObject, project: str) -> list[str]:
    """Return the project's data in one response. Raises InvalidResponse unless that answers the query."""
    answer = response.get(query.member)
    invalid = InvalidResponse(f"GET {query.target}", f"its response has no valid {query.member}")
    if not isinstance(answer, query.shape):
        raise invalid

    try:
        return query.names(answer, project) if query.label else []
    except AttributeError, KeyError, TypeError:
        raise invalid from None


def next_marker(query: Query, response: JsonObject, marker: str) -> str:
    """Return the ID after which a paged answer continues, or "" at its end. `marker` led to this response."""
    items = response[query.member]
    if not (query.is_paged and items):
        return ""

    last: str = items[-1]["id"]
    if last == marker:
        raise InvalidResponse(f"GET {query.target}", "it repeats a page of its list")
    return last
