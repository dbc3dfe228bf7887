"""A real cloud with two regions, each with its own databases and its own Cinder, Nova, Neutron, Glance and Placement.

Only the APIs run at first. Nova's workers start with a region's first server, and no volume is ever scheduled.
"""

from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import cached_property

import requests
from tests.e2e.teams.site import Site, site
from tests.real.cloud.services import Services, merge, services
from tests.real.cloud.settings import CATALOG, SERVICES
from tests.real.existing_cloud import ADMIN_PROJECT, REGION, ExistingCloud
from tests.real.process import poll
from tests.real.relay import Relay

REGIONS = (REGION, "RegionTwo")
APIS = ("cinder", "nova", "neutron", "glance", "placement")
KINDS = {
    "volume": ("cinder", "/volumes"),
    "server": ("nova", "/servers"),
    "soft-deleted server": ("nova", "/servers"),
    "image": ("glance", "/v2/images"),
    "network": ("neutron", "/v2.0/networks"),
    "router": ("neutron", "/v2.0/routers"),
    "floating IP": ("neutron", "/v2.0/floatingips"),
}
"""The API and the collection of each kind of data."""

_NOVA_WORKERS = ("nova-conductor", "nova-scheduler", "nova-compute")
_CREATOR = "creator"
"""A local user who has a role on a project only while it creates data there."""


@dataclass(frozen=True)
class Data:
    kind: str
    id: str

    @property
    def api(self):
        return KINDS[self.kind][0]

    @property
    def path(self):
        return f"{KINDS[self.kind][1]}/{self.id}"


@dataclass
class Region:
    """Both regions share each service of the catalog, and have their own endpoints. A project is given by its ID."""

    name: str
    keystone: ExistingCloud
    apis: Services
    cell: Relay
    """Leads to the database of the cell that has the servers."""
    service_ids: dict[str, str] = field(default_factory=dict)
    endpoint_ids: dict[str, list[str]] = field(default_factory=dict)

    def send(self, api, method, path, body=None, *, token=None, media_type="application/json"):
        """Send a request with the token, or as the administrator."""
        token = token or self._admin_login.token
        headers = {"X-Auth-Token": token, "Content-Type": media_type, "X-OpenStack-Nova-API-Version": "2.37"}
        return requests.request(method, self.apis.url(api) + path, json=body, headers=headers, timeout=120)

    def call(self, *request, **options):
        """Assert success, and return the only member of the response's body if it has only one."""
        response = self.send(*request, **options)
        assert response.ok, response.text

        body = response.json() if response.text.startswith("{") else {}
        return next(iter(body.values())) if len(body) == 1 else body

    def limit(self, api, project, key):
        return self.call(api, "GET", _quota_path(api, project))[key]

    def set_limits(self, api, project, **limits):
        self.call(api, "PUT", _quota_path(api, project), {"quota" if api == "neutron" else "quota_set": limits})

    def add(self, kind, project, name="thesis"):
        """Create data in an enabled project. A server needs all of the region's APIs but Cinder, and their endpoints."""
        api, path = KINDS[kind]
        body = self._body(kind, name)

        with self.member_token(project) as token:
            data = Data(kind, self.call(api, "POST", path, body, token=token)["id"])
            if api == "nova":
                self._await_status(data, "ACTIVE")

        if kind == "soft-deleted server":
            self.call(api, "DELETE", data.path)
            self._await_status(data, "SOFT_DELETED")
        return data

    def remove(self, data):
        """Delete data for good. Only its own API must run, and for a server also the cell, Neutron and Placement."""
        if data.api == "nova":
            self.call("nova", "POST", f"{data.path}/action", {"forceDelete": None})
            poll(lambda: self.send("nova", "GET", data.path).status_code == 404, what="Nova deletes it", limit=120)
            return

        if data.kind == "volume":  # it is still being created
            self.call("cinder", "POST", f"{data.path}/action", {"os-reset_status": {"status": "error"}})
        self.call(data.api, "DELETE", data.path)

    @contextmanager
    def member_token(self, project):
        """Yield a member's token, whose role ends with the block."""
        user, role = _id_of(self.keystone, "user", _CREATOR), _id_of(self.keystone, "role", "member")
        assignment = f"/projects/{project}/users/{user}/roles/{role}"

        self.keystone.admin("PUT", assignment)
        try:
            yield self.keystone.login(_CREATOR, self.keystone.password, scope={"project": {"id": project}}).token
        finally:
            self.keystone.admin("DELETE", assignment)

    def stop(self, api):
        self.apis.stop(api)

    def start(self, *apis):
        self.apis.start(*apis)
        if "neutron" in apis:  # without its workers, it cannot list ports until it has listed something else
            self.call("neutron", "GET", "/v2.0/networks")

    def set_endpoints(self, api, *, enabled):
        """Change this region's endpoints of the API, which keeps running."""
        for id in self.endpoint_ids[api]:
            self.keystone.admin("PATCH", f"/endpoints/{id}", {"endpoint": {"enabled": enabled}})

    def set_service(self, api, *, enabled):
        """Change the API's service, which affects both regions."""
        self.keystone.admin("PATCH", f"/services/{self.service_ids[api]}", {"service": {"enabled": enabled}})

    def set_cell(self, *, is_up):
        """Connect or disconnect the cell's database. Nova's other databases stay up."""
        self.cell.stop()
        if is_up:
            self.cell.start()

    def configure(self):
        """Keep each service's requests in this region, and reach the cell through its relay."""
        region = {"region_name": self.name}
        clients = dict.fromkeys(("placement", "neutron", "glance"), region) | {"cinder": {"os_region_name": self.name}}
        merge(self.apis.conf("nova"), clients)
        merge(self.apis.conf("nova"), {"DEFAULT": {"reclaim_instance_interval": 86400}, "database": {"max_retries": 0}})
        merge(self.apis.conf("neutron"), {"DEFAULT": {"service_plugins": "router"}, "nova": region})
        merge(self.apis.conf("heat"), {"DEFAULT": {"region_name_for_services": self.name}})

        url = self.apis.database_url("nova").replace(f":{self.apis.database.port}/", f":{self.cell.port}/")
        self.apis.database.sql(f"UPDATE nova_api.cell_mappings SET database_connection = '{url}' WHERE name = 'one'")

    def register(self, api, type_=None, url=None):
        """Add this region's endpoints to the catalog, and a service of that name unless one exists."""
        type_ = type_ or CATALOG[api][0]
        service = _id_of(self.keystone, "service", api) or _create(self.keystone, "service", api, type=type_)
        common = {"service_id": service, "url": url or self.apis.url(api), "region_id": self.name}

        self.service_ids[api] = service
        self.endpoint_ids[api] = [
            _create(self.keystone, "endpoint", api, interface=interface, **common)
            for interface in ("public", "internal")
        ]

    @contextmanager
    def registered(self, api, type_=None, url=None):
        """Have a further service in the catalog during the block."""
        self.register(api, type_, url)
        try:
            yield
        finally:
            self.keystone.admin("DELETE", f"/services/{self.service_ids[api]}")

    @cached_property
    def _admin_login(self):
        return self.keystone.login("admin", self.keystone.password, scope=ADMIN_PROJECT)

    def _body(self, kind, name):
        match kind:
            case "volume":
                return {"volume": {"name": name, "size": 1}}
            case "image":
                return {"name": name, "disk_format": "raw", "container_format": "bare"}
            case "floating IP":
                return {"floatingip": {"floating_network_id": self._external_network}}
            case "network" | "router":
                return {kind: {"name": name}}
        return {"server": {"name": name, "networks": "none", **self._server_fields}}

    @cached_property
    def _external_network(self):
        network = self.call("neutron", "POST", "/v2.0/networks", {"network": {"router:external": True}})["id"]
        subnet = {"network_id": network, "cidr": "192.0.2.0/24", "ip_version": 4, "enable_dhcp": False}
        self.call("neutron", "POST", "/v2.0/subnets", {"subnet": subnet})
        return network

    @cached_property
    def _server_fields(self):
        """Start Nova's workers, and create the administrator's flavor and public image."""
        self.apis.start(*_NOVA_WORKERS)
        self.apis.manage("nova-manage cell_v2 discover_hosts")

        flavor = self.call("nova", "POST", "/flavors", {"flavor": {"name": "tiny", "ram": 64, "vcpus": 1, "disk": 1}})
        image = self.call("glance", "POST", "/v2/images", self._body("image", "base") | {"visibility": "public"})["id"]
        self.call("glance", "PUT", f"/v2/images/{image}/file", "any content", media_type="application/octet-stream")
        return {"flavorRef": flavor["id"], "imageRef": image}

    def _await_status(self, server, expected):
        def has_status():
            found = self.call("nova", "GET", server.path)
            assert found["status"] != "ERROR", found
            return found["status"] == expected

        poll(has_status, what=f"the server is {expected}", limit=180, interval=0.5)


@dataclass
class TwoRegions:
    teams: Site
    first: Region
    second: Region

    @property
    def regions(self):
        return self.first, self.second


def _quota_path(api, project):
    return f"/v2.0/quotas/{project}" if api == "neutron" else f"/os-quota-sets/{project}"


def _id_of(keystone, kind, name):
    return next((item["id"] for item in keystone.admin("GET", f"/{kind}s?name={name}")[f"{kind}s"]), None)


def _create(keystone, kind, name, **fields):
    return keystone.admin("POST", f"/{kind}s", {kind: {"name": name, **fields}})[kind]["id"]


def _create_accounts(keystone):
    project = _create(keystone, "project", "service", domain_id="default")
    roles = [_id_of(keystone, "role", name) for name in ("admin", "service")]

    _create(keystone, "user", _CREATOR, password=keystone.password, domain_id="default")
    for name in SERVICES:
        user = _create(keystone, "user", name, password=keystone.password, domain_id="default")
        for role in roles:
            keystone.admin("PUT", f"/projects/{project}/users/{user}/roles/{role}")


@contextmanager
def two_regions(folder, release=30):
    """Serve a `site` with Keystone of that release, and both regions. Nothing is applied yet."""
    with ExitStack() as stack:
        teams = stack.enter_context(site(folder, release))
        keystone = teams.cloud
        keystone.admin("POST", "/regions", {"region": {"id": REGIONS[1]}})
        _create_accounts(keystone)

        regions = []
        for name in REGIONS:
            apis = stack.enter_context(services(folder / name, folder / "plugins", keystone.url))
            cell = Relay(("127.0.0.1", apis.database.port)).start()
            stack.callback(cell.stop)
            regions.append(Region(name, keystone, apis, cell))

        for region in regions:
            region.configure()
            for api in APIS:
                region.register(api)
            region.start(*APIS)

        yield TwoRegions(teams, *regions)
