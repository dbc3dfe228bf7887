"""The quota, volume type and list requests of the other services, on the stub Keystone's own address.

tests/e2e/teams checks the same behaviour on the real services.
"""

from collections import defaultdict
from dataclasses import dataclass, field

from aiohttp import web

DEFAULTS = {
    "block-storage": {"volumes": 10, "gigabytes": 1000, "snapshots": 10},
    "compute": {"cores": 20, "instances": 10},
    "network": {"floatingip": 50, "router": 10},
}
_PATHS = {"block-storage": "/block-storage/v3/%(project_id)s", "compute": "/compute/v2.1", "network": "/network"}
_LISTS = (
    "/block-storage/v3/{own}/{collection:volumes|snapshots|backups}",
    "/compute/v2.1/{collection:servers}",
    "/network/v2.0/{collection:floatingips|routers|networks|subnets|ports}",
    "/other/v2/{collection:images|tasks|shares}",
    "/other/v2/lbaas/{collection:loadbalancers}",
    "/other/v1/{own}/{collection:stacks}",
)
_HIDING_FILTERS = {"os_hidden": "hidden", "is_soft_deleted": "soft-deleted"}


@dataclass
class Services:
    """`limits` and `used` are by service type and project ID. `contents` has names by collection and project ID."""

    registered: set = field(default_factory=set)
    limits: dict = field(default_factory=lambda: defaultdict(dict))
    used: dict = field(default_factory=lambda: defaultdict(dict))
    contents: dict = field(default_factory=lambda: defaultdict(list))
    types: dict = field(default_factory=dict)
    access: set = field(default_factory=set)
    """Pairs of a type's name, which is also its ID, and a project's ID."""
    other_regions: list = field(default_factory=list)
    """Further endpoints of the catalog."""
    other_services: list = field(default_factory=list)
    extensions: list = field(default_factory=lambda: ["router"])
    is_cell_down: bool = False

    def routes(self):
        volume = "/{type:block-storage}/v3/{own}"
        quota_paths = {
            f"{volume}/os-quota-sets/{{id}}": "/defaults",
            "/{type:compute}/v2.1/os-quota-sets/{id}": "/defaults",
            "/{type:network}/v2.0/quotas/{id}": "/default",
        }
        return [
            web.get("/v3/endpoints", self._endpoints),
            *(web.get(path, self._quota) for path in quota_paths),
            *(web.get(path + defaults, self._defaults) for path, defaults in quota_paths.items()),
            *(web.put(path, self._set_quota) for path in quota_paths),
            web.get("/{type:network}/v2.0/quotas/{id}/details", self._quota),
            web.get("/{type:compute}/v2.1/os-quota-sets/{id}/detail", self._quota),
            web.get("/other/v2/quota-sets/{id}", self._share_quota),
            web.get(f"{volume}/types", self._types),
            web.get(f"{volume}/types/{{id}}/os-volume-type-access", self._type_access),
            web.post(f"{volume}/types/{{id}}/action", self._type_action),
            *(web.get(path, self._contents) for path in _LISTS),
            web.get("/compute/v2.1/os-simple-tenant-usage/{id}", self._usage),
            web.get("/network/v2.0/extensions", self._extensions),
            web.get("/other/v2/zones", self._zones),
            web.get("/other/v1/stats", self._clusters),
        ]

    def catalog(self):
        return [*self.other_services, *({"id": type_, "type": type_} for type_ in sorted(self.registered))]

    def add_address(self, type_, url, region, *, has_enabled_service=True, **fields):
        """Register a further service with one endpoint, and return that."""
        id = f"other-{len(self.other_services)}"
        self.other_services.append({"id": id, "type": type_, "enabled": has_enabled_service})

        endpoint = {"id": id, "service_id": id, "url": url, "interface": "public", "region_id": region, **fields}
        self.other_regions.append(endpoint)
        return endpoint

    def add_type(self, name, *, is_public=False, **extra_specs):
        self.types[name] = {"id": name, "name": name, "is_public": is_public, "extra_specs": extra_specs}

    def limit(self, type_, project, key):
        return self._limits(type_, project)[key]

    def _limits(self, type_, project):
        per_type = {f"gigabytes_{name}": -1 for name in self.types} if type_ == "block-storage" else {}
        return DEFAULTS[type_] | per_type | self.limits[type_, project]

    async def _endpoints(self, request):
        addresses = {type_: f"http://{request.host}{_PATHS.get(type_, '/other')}" for type_ in self.registered}
        common = {"interface": "public", "region_id": "RegionOne"}
        listed = [{"id": type_, "service_id": type_, "url": url, **common} for type_, url in addresses.items()]
        return web.json_response({"endpoints": [*listed, *self.other_regions]})

    async def _quota(self, request):
        type_, project = request.match_info["type"], request.match_info["id"]
        limits = self._limits(type_, project)
        if "usage" not in request.query and "/detail" not in request.path:
            return _quota_response(type_, limits)

        used = self.used[type_, project]
        name = "used" if type_ == "network" else "in_use"
        details = {key: {"limit": limit, name: used.get(key, 0), "reserved": 0} for key, limit in limits.items()}
        return _quota_response(type_, details)

    async def _share_quota(self, _request):
        return _quota_response("shared-file-system", {})

    async def _defaults(self, request):
        return _quota_response(request.match_info["type"], self._limits(request.match_info["type"], None))

    async def _set_quota(self, request):
        type_, project = request.match_info["type"], request.match_info["id"]
        (changes,) = (await request.json()).values()
        is_forced = type_ != "block-storage" and changes.pop("force", False)
        used = {} if is_forced else self.used[type_, project]

        for key, limit in changes.items():
            if key not in self._limits(type_, project) or -1 < limit < used.get(key, 0):
                return _fault(400, "badRequest", f"bad {key}")

        self.limits[type_, project] |= changes
        return _quota_response(type_, self._limits(type_, project))

    async def _types(self, _request):
        return web.json_response({"volume_types": [*self.types.values()]})

    async def _type_access(self, request):
        listed = [{"project_id": project} for name, project in self.access if name == request.match_info["id"]]
        return web.json_response({"volume_type_access": listed})

    async def _type_action(self, request):
        ((action, body),) = (await request.json()).items()
        pair = (request.match_info["id"], body["project"])
        if (pair in self.access) == (action == "addProjectAccess"):
            if pair in self.access:
                return _fault(409, "conflictingRequest", "Volume type access already exists.")
            return _fault(404, "itemNotFound", "Volume type access not found.")

        self.access ^= {pair}
        return web.Response(status=202)

    async def _contents(self, request):
        collection = request.match_info["collection"]
        query = dict(request.query)
        if "X-OpenStack-Manila-API-Version" not in request.headers:
            query.pop("is_soft_deleted", None)

        project = query.get("project_id") or query.get("owner") or query.get("tenant")
        kind = " ".join([*(word for name, word in _HIDING_FILTERS.items() if query.get(name) == "true"), collection])
        is_narrowed = (
            collection in ("volumes", "snapshots", "backups", "servers", "shares") and "all_tenants" not in query
        )
        is_skipped = collection == "servers" and self.is_cell_down

        names = [] if is_narrowed or is_skipped else self.contents[kind, project]
        return web.json_response({collection: [{"id": name, "name": name, "device_owner": ""} for name in names]})

    async def _usage(self, request):
        if self.is_cell_down:
            return _fault(500, "computeFault", "Unexpected API Error")

        names = self.contents["soft-deleted servers", request.match_info["id"]]
        listed = [{"name": name, "state": "soft-delete"} for name in names]
        return web.json_response({"tenant_usage": {"server_usages": listed} if listed else {}})

    async def _extensions(self, _request):
        return web.json_response({"extensions": [{"alias": alias} for alias in self.extensions]})

    async def _zones(self, request):
        """List the zones of all projects, one per page."""
        zones = [
            {"id": name, "name": name, "project_id": project}
            for (kind, project), names in self.contents.items()
            for name in names
            if kind == "zones" and name > request.query.get("marker", "")
        ]
        page = sorted(zones, key=lambda zone: zone["id"])[:1]
        return web.json_response({"zones": page})

    async def _clusters(self, request):
        return web.json_response({"clusters": len(self.contents["clusters", request.query["project_id"]])})


def _fault(status, name, message):
    """An error in the format of Cinder and Nova."""
    return web.json_response({name: {"code": status, "message": message}}, status=status)


def _quota_response(type_, quota):
    return web.json_response({"quota": quota} if type_ == "network" else {"quota_set": quota | {"id": "any"}})
