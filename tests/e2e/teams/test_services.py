"""Quotas, private volume types and deletion on the real APIs of Cinder, Nova, Neutron and Glance. No worker runs."""

from dataclasses import dataclass

import pytest
import requests
from tests.e2e.teams.site import Site, site
from tests.real.cloud.services import Services, services
from tests.real.cloud.settings import CATALOG
from tests.real.existing_cloud import ADMIN_PROJECT, REGION

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]

APIS = ("cinder", "nova", "neutron", "glance", "placement")
"""Nova needs Placement to delete a server."""
IMAGE_PATCH = "application/openstack-images-v2.1-json-patch"
QUOTA_PATHS = {"cinder": "/os-quota-sets", "nova": "/os-quota-sets", "neutron": "/v2.0/quotas"}


@dataclass
class Cloud:
    teams: Site
    apis: Services

    def send(self, api, method, path, body=None, *, member_of=None, media_type="application/json"):
        """Send a request as the administrator, or as the member of a project."""
        keystone = self.teams.cloud
        if member_of:
            login = self.teams.member_login(member_of)
        else:
            login = keystone.login("admin", keystone.password, scope=ADMIN_PROJECT)

        headers = {"X-Auth-Token": login.token, "Content-Type": media_type, "X-OpenStack-Nova-API-Version": "2.37"}
        return requests.request(method, self.apis.url(api) + path, json=body, headers=headers, timeout=120)

    def call(self, *request, **options):
        """Return the only member of the response's body, if it has one."""
        response = self.send(*request, **options)
        assert response.ok, response.text
        body = response.json() if response.text.startswith("{") else {}
        return next(iter(body.values())) if len(body) == 1 else body

    def quota_path(self, api, project):
        return f"{QUOTA_PATHS[api]}/{self.teams.find('project', project)['id']}"

    def limit(self, api, project, key):
        return self.call(api, "GET", self.quota_path(api, project))[key]

    def set_limits(self, api, project, **limits):
        self.call(api, "PUT", self.quota_path(api, project), {"quota" if api == "neutron" else "quota_set": limits})

    def request_volume(self, project, size=1, **fields):
        return self.send("cinder", "POST", "/volumes", {"volume": {"size": size, **fields}}, member_of=project)

    def delete_volume(self, id):
        """No scheduler runs, so the volume is still being created."""
        self.call("cinder", "POST", f"/volumes/{id}/action", {"os-reset_status": {"status": "error"}})
        self.call("cinder", "DELETE", f"/volumes/{id}")

    def add_private_type(self, name):
        fields = {"name": name, "os-volume-type-access:is_public": False}
        return self.call("cinder", "POST", "/types", {"volume_type": fields})["id"]


def register(teams, apis):
    project = teams.create("project", name="service", domain_id="default")
    roles = [teams.find("role", name)["id"] for name in ("admin", "service")]

    for api in APIS:
        user = teams.create("user", name=api, password=teams.cloud.password, domain_id="default")
        for role in roles:
            teams.cloud.admin("PUT", f"/projects/{project}/users/{user}/roles/{role}")

        service = teams.create("service", name=api, type=CATALOG[api][0])
        for interface in ("public", "internal"):
            teams.create("endpoint", service_id=service, url=apis.url(api), interface=interface, region_id=REGION)


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    folder = tmp_path_factory.mktemp("teams")
    with site(folder) as teams, services(folder / "apis", folder / "plugins", teams.cloud.url) as apis:
        register(teams, apis)
        apis.start(*APIS)
        yield Cloud(teams, apis)


def test_limits_are_set_put_back_and_reset(cloud):
    def limits():
        keys = {"cinder": "gigabytes", "nova": "cores", "neutron": "network"}
        return [cloud.limit(api, "optics", key) for api, key in keys.items()]

    quotas = {"volume": {"gigabytes": 500}, "compute": {"cores": 64}, "network": {"network": 0}}
    cloud.teams.declare("optics", quotas=quotas)
    cloud.teams.apply()
    assert limits() == [500, 64, 0]
    cloud.teams.check_plan_is_empty()

    cloud.set_limits("cinder", "optics", gigabytes=9000, volumes=77)
    cloud.set_limits("nova", "optics", cores=-1)
    cloud.set_limits("neutron", "optics", network=5)
    cloud.teams.apply()
    assert limits() == [500, 64, 0]

    cloud.teams.declare("optics")
    cloud.teams.apply()
    assert limits() == [1000, 20, 100]
    assert cloud.limit("cinder", "optics", "volumes") == 77


def test_limit_below_the_use_stops_growth(cloud):
    cloud.teams.declare("full")
    cloud.teams.apply()
    volume = cloud.request_volume("full", 5).json()["volume"]["id"]
    networks = [cloud.call("neutron", "POST", "/v2.0/networks", {"network": {}}, member_of="full") for _ in range(2)]

    cloud.teams.declare("full", quotas={"volume": {"gigabytes": 2}, "network": {"network": 1}})
    cloud.teams.apply(status=1)
    assert cloud.teams.obstacles()["full"][0] == "QuotaBelowUsage"
    assert cloud.request_volume("full").status_code == 413
    assert cloud.send("neutron", "POST", "/v2.0/networks", {"network": {}}, member_of="full").status_code == 409

    cloud.delete_volume(volume)
    cloud.call("neutron", "DELETE", f"/v2.0/networks/{networks[0]['id']}")
    cloud.teams.apply()
    assert (cloud.limit("cinder", "full", "gigabytes"), cloud.limit("neutron", "full", "network")) == (2, 1)


def test_private_type_is_granted_and_revoked(cloud):
    cloud.add_private_type("nvme")
    cloud.teams.declare("fast", volumeTypes=["nvme"], quotas={"volume": {"gigabytes_nvme": 1}})
    cloud.teams.declare("slow")
    cloud.teams.apply()

    assert cloud.request_volume("slow", volume_type="nvme").status_code == 404
    assert cloud.request_volume("fast", 2, volume_type="nvme").status_code == 413
    volume = cloud.request_volume("fast", volume_type="nvme").json()["volume"]["id"]

    cloud.teams.declare("fast")
    cloud.teams.apply()
    assert cloud.request_volume("fast", volume_type="nvme").status_code == 404
    assert cloud.send("cinder", "GET", f"/volumes/{volume}", member_of="fast").ok


def test_import_reads_quotas_and_types(cloud):
    cloud.teams.apply()
    project = cloud.teams.create("project", name="legacy", domain_id="default")
    cloud.teams.create("project", name="plain", domain_id="default")
    cloud.call(
        "cinder", "POST", f"/types/{cloud.add_private_type('tape')}/action", {"addProjectAccess": {"project": project}}
    )
    cloud.set_limits("cinder", "legacy", gigabytes_tape=7, volumes=10)
    cloud.set_limits("nova", "legacy", ram=-1)
    cloud.set_limits("neutron", "legacy", port=3)

    specs = cloud.teams.import_projects()

    assert specs.keys() == {"legacy", "plain"}
    assert specs["plain"].keys() == {"keystoneRef", "domainName", "mode"}
    assert specs["legacy"]["volumeTypes"] == ["tape"]
    assert specs["legacy"]["quotas"] == {
        "volume": {"gigabytes_tape": 7},
        "compute": {"ram": -1},
        "network": {"port": 3},
    }
    cloud.teams.check_plan_is_empty()


def test_delete_waits_for_data_and_for_a_service_that_is_down(cloud):
    cloud.teams.declare("course", deletionPolicy="Delete")
    cloud.teams.declare("other")
    cloud.teams.apply()
    assert cloud.request_volume("other", name="unrelated").ok
    volume = cloud.request_volume("course", name="results").json()["volume"]["id"]

    fields = {"name": "lecture", "disk_format": "raw", "container_format": "bare"}
    image = cloud.call("glance", "POST", "/v2/images", fields, member_of="course")["id"]
    cloud.call("glance", "PUT", f"/v2/images/{image}/file", "any content", media_type="application/octet-stream")

    cloud.call("nova", "POST", "/flavors", {"flavor": {"name": "tiny", "id": "1", "ram": 64, "vcpus": 1, "disk": 1}})
    fields = {"name": "notebook", "flavorRef": "1", "imageRef": image, "networks": "none"}
    server = cloud.call("nova", "POST", "/servers", {"server": fields}, member_of="course")["id"]

    cloud.teams.remove("course")
    output = cloud.teams.apply(status=1)
    for data in ("volumes (results)", "servers (notebook)", "images (lecture)"):
        assert data in output

    cloud.delete_volume(volume)
    cloud.call("nova", "DELETE", f"/servers/{server}")
    hide = [{"op": "replace", "path": "/os_hidden", "value": True}]
    cloud.call("glance", "PATCH", f"/v2/images/{image}", hide, media_type=IMAGE_PATCH)
    assert "images (lecture)" in cloud.teams.apply(status=1), "a hidden image is data too"

    cloud.call("glance", "DELETE", f"/v2/images/{image}")
    cloud.apis.stop("glance")
    assert "the image service" in cloud.teams.apply(status=1)
    assert cloud.teams.find("project", "course")

    cloud.apis.start("glance")
    cloud.teams.apply()
    assert cloud.teams.find("project", "course") is None
