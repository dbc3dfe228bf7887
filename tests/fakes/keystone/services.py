"""The quota, volume type and list requests of Cinder, Nova and Neutron, on the stub Keystone's own address.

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

    def routes(self):
        volume = "/{type:block-storage}/v3/{own}"
        quota_paths = (
            (f"{volume}/os-quota-sets/{{id}}", "", "/defaults"),
            ("/{type:compute}/v2.1/os-quota-sets/{id}", "/detail", "/defaults"),
            ("/{type:network}/v2.0/quotas/{id}", "/details", "/default"),
        )
        return [
            web.get("/v3/endpoints", self._endpoints),
            *(web.get(path + usage, self._quota) for path, usage, _ in quota_paths),
            *(web.get(path + defaults, self._defaults) for path, _, defaults in quota_paths),
            *(web.put(path, self._set_quota) for path, _, _ in quota_paths),
            web.get(f"{volume}/types", self._types),
            web.get(f"{volume}/types/{{id}}/os-volume-type-access", self._type_access),
            web.post(f"{volume}/types/{{id}}/action", self._type_action),
            web.get(f"{volume}/{{collection:volumes|snapshots|backups}}", self._contents),
            web.get("/compute/v2.1/{collection:servers}", self._contents),
            web.get("/other/v2/images", self._images),
        ]

    def catalog(self):
        return [{"id": type_, "type": type_} for type_ in sorted(self.registered)]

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
        name = "used" if type_ == "network" else "in_use"
        details = {
            key: {"limit": limit, name: self.used[type_, project].get(key, 0), "reserved": 0}
            for key, limit in self._limits(type_, project).items()
        }
        return _quota_response(type_, details)

    async def _defaults(self, request):
        return _quota_response(request.match_info["type"], self._limits(request.match_info["type"], None))

    async def _set_quota(self, request):
        type_, project = request.match_info["type"], request.match_info["id"]
        (changes,) = (await request.json()).values()
        for key, limit in changes.items():
            if key not in self._limits(type_, project) or -1 < limit < self.used[type_, project].get(key, 0):
                return web.json_response({"badRequest": {"code": 400, "message": f"bad {key}"}}, status=400)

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
            return web.json_response({}, status=409 if pair in self.access else 404)

        self.access ^= {pair}
        return web.Response(status=202)

    async def _contents(self, request):
        collection = request.match_info["collection"]
        names = self.contents[collection, request.query["project_id"]] if "all_tenants" in request.query else []
        return web.json_response({collection: [{"id": name, "name": name} for name in names]})

    async def _images(self, request):
        collection = "hidden images" if request.query.get("os_hidden") == "true" else "images"
        return web.json_response(
            {"images": [{"name": name} for name in self.contents[collection, request.query["owner"]]]}
        )


def _quota_response(type_, quota):
    return web.json_response({"quota": quota} if type_ == "network" else {"quota_set": quota | {"id": "any"}})
