"""Quotas, private volume types and deletion on the real APIs of two regions."""

import sqlite3
import uuid
from contextlib import ExitStack, closing

import pytest
import requests
from tests.e2e.teams.regions import KINDS, Data, two_regions
from tests.keystone.clouds import Cloud
from tests.keystone.external.harness import harness
from tests.keystone.project.harness import PROJECTS, manifest
from tests.real.cloud import cluster_apis, settings

from moorage.core.edits import held_change_of

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]

IMAGE_PATCH = "application/openstack-images-v2.1-json-patch"


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with two_regions(tmp_path_factory.mktemp("teams")) as cloud:
        yield cloud


@pytest.fixture
def cloud(running):
    """Each test starts without the files of the others, so that their projects cost it no requests."""
    for file in running.teams.folder.glob("manifests/*"):
        if file.name != "cloud.yaml":
            file.unlink()
    return running


def onboard(cloud, name, **spec):
    """Return the ID of the new project."""
    cloud.teams.declare(name, **spec)
    cloud.teams.apply()
    return cloud.teams.find("project", name)["id"]


def as_member(cloud, project, api, method, path, body=None):
    return cloud.first.send(api, method, path, body, token=cloud.teams.member_login(project).token)


def request_volume(cloud, project, size=1, **fields):
    return as_member(cloud, project, "cinder", "POST", "/volumes", {"volume": {"size": size, **fields}})


def add_private_type(region, name):
    fields = {"name": name, "os-volume-type-access:is_public": False}
    return region.call("cinder", "POST", "/types", {"volume_type": fields})["id"]


def held_deletion(cloud, name):
    """Apply, check that Keystone still has the project, and return the output."""
    output = cloud.teams.apply(status=1)
    assert cloud.teams.find("project", name)
    return output


def check_deletion_finishes(cloud, name):
    cloud.teams.apply()
    assert cloud.teams.find("project", name) is None


def test_limits_are_set_put_back_and_reset(cloud):
    def limits():
        keys = {"cinder": "gigabytes", "nova": "cores", "neutron": "router_route"}
        return {tuple(region.limit(api, project, key) for api, key in keys.items()) for region in cloud.regions}

    compute = {"cores": 64, "injected_files": 6}
    project = onboard(
        cloud, "optics", quotas={"volume": {"gigabytes": 5000}, "compute": compute, "network": {"router_route": 99}}
    )
    assert limits() == {(5000, 64, 99)}
    cloud.teams.check_plan_is_empty()

    cloud.first.set_limits("cinder", project, gigabytes=9000, volumes=77)
    cloud.second.set_limits("nova", project, cores=-1)
    cloud.second.set_limits("neutron", project, router_route=5)
    cloud.teams.apply()
    assert limits() == {(5000, 64, 99)}

    onboard(cloud, "optics")
    assert limits() == {(1000, 20, 30)}
    assert cloud.first.limit("cinder", project, "volumes") == 77


def test_lost_line_lifts_no_limit(cloud):
    add_private_type(cloud.first, "ssd")
    onboard(cloud, "merged", volumeTypes=["ssd"], quotas={"volume": {"gigabytes_ssd": 1}, "network": {"router": 0}})

    cloud.teams.declare("merged", volumeTypes=["ssd"])
    assert "`router: 10`" in cloud.teams.apply(status=1)
    assert request_volume(cloud, "merged", 2, volume_type="ssd").status_code == 413
    assert as_member(cloud, "merged", "neutron", "POST", "/v2.0/routers", {"router": {}}).status_code == 409

    onboard(cloud, "merged", volumeTypes=["ssd"], quotas={"volume": {"gigabytes_ssd": -1}, "network": {"router": 10}})
    assert request_volume(cloud, "merged", 2, volume_type="ssd").ok


def test_limit_below_the_use_stops_growth(cloud):
    region = cloud.first
    project = onboard(cloud, "full")
    volume = Data("volume", request_volume(cloud, "full", 5).json()["volume"]["id"])
    for _ in range(2):
        region.add("network", project)
    user = cloud.teams.find("user", "admin", domain_id="default")["id"]
    region.call("nova", "PUT", f"/os-quota-sets/{project}?user_id={user}", {"quota_set": {"cores": 15}})

    quotas = {"volume": {"gigabytes": 2}, "compute": {"cores": 4}, "network": {"network": 1}}
    cloud.teams.declare("full", quotas=quotas)
    assert "QuotaBelowUsage" in cloud.teams.apply(status=1)
    assert request_volume(cloud, "full").status_code == 413
    assert (region.limit("nova", project, "cores"), region.limit("neutron", project, "network")) == (4, 1)

    region.remove(volume)
    cloud.teams.apply()
    assert region.limit("cinder", project, "gigabytes") == 2


def test_private_type_is_granted_and_revoked_even_if_it_was_public_meanwhile(cloud):
    path = f"/types/{add_private_type(cloud.first, 'nvme')}"
    cloud.teams.declare("slow")
    onboard(cloud, "fast", volumeTypes=["nvme"])
    assert request_volume(cloud, "slow", volume_type="nvme").status_code == 404
    volume = request_volume(cloud, "fast", volume_type="nvme").json()["volume"]["id"]

    cloud.first.call("cinder", "PUT", path, {"volume_type": {"is_public": True}})
    onboard(cloud, "fast")
    cloud.first.call("cinder", "PUT", path, {"volume_type": {"is_public": False}})
    cloud.teams.apply()

    assert request_volume(cloud, "fast", volume_type="nvme").status_code == 404
    assert as_member(cloud, "fast", "cinder", "GET", f"/volumes/{volume}").ok


def test_quota_goes_to_the_service_that_clients_use(cloud):
    """The second region's Cinder stands for the first region's retired one."""
    new, old = cloud.regions
    log = old.apis.folder / "cinder" / "cinder.log"

    with ExitStack() as stack:
        stack.callback(old.set_endpoints, "cinder", enabled=True)
        old.set_endpoints("cinder", enabled=False)
        stack.enter_context(new.registered("retired", "volumev3", old.apis.url("cinder")))
        new.set_service("retired", enabled=False)

        project = onboard(cloud, "moved", quotas={"volume": {"gigabytes": 50}})

    assert project not in log.read_text()
    assert [region.limit("cinder", project, "gigabytes") for region in (new, old)] == [50, 1000]
    assert project in log.read_text()


def test_region_that_is_down_delays_no_other(cloud):
    add_private_type(cloud.second, "local")
    cloud.teams.declare("split", quotas={"volume": {"volumes": 2}}, volumeTypes=["local"])

    cloud.first.stop("cinder")
    try:
        cloud.teams.apply(status=1)
    finally:
        cloud.first.start("cinder")

    project = cloud.teams.find("project", "split")["id"]
    listed = cloud.second.call("cinder", "GET", "/types", token=cloud.teams.member_login("split").token)
    assert "local" in [item["name"] for item in listed]
    assert cloud.second.limit("cinder", project, "volumes") == 2


def test_import_reads_quotas_and_types(cloud):
    cloud.teams.apply()
    project = cloud.teams.create("project", name="legacy", domain_id="default")
    cloud.teams.create("project", name="plain", domain_id="default")
    for region in cloud.regions:
        access = {"addProjectAccess": {"project": project}}
        region.call("cinder", "POST", f"/types/{add_private_type(region, 'tape')}/action", access)
        region.set_limits("cinder", project, gigabytes_tape=7, volumes=10)
        region.set_limits("nova", project, ram=-1)
        region.set_limits("neutron", project, port=3)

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


def test_delete_waits_for_each_kind_of_data_and_for_a_service_that_is_down(cloud):
    region = cloud.second
    cloud.teams.declare("other")
    project = onboard(cloud, "course", deletionPolicy="Delete")
    for kind in ("volume", "floating IP"):
        region.add(kind, cloud.teams.find("project", "other")["id"])
    data = {kind: region.add(kind, project) for kind in KINDS}
    hide = [{"op": "replace", "path": "/os_hidden", "value": True}]
    region.call("glance", "PATCH", data["image"].path, hide, media_type=IMAGE_PATCH)

    cloud.teams.remove("course")
    output = held_deletion(cloud, "course")
    assert [kind for kind in KINDS if f"{kind}s (" not in output] == []

    for kind in KINDS.keys() - {"soft-deleted server"}:
        region.remove(data[kind])
    assert "no soft-deleted servers (thesis) in region RegionTwo." in held_deletion(cloud, "course")

    region.remove(data["soft-deleted server"])
    region.stop("glance")
    try:
        assert "the image service of region RegionTwo" in held_deletion(cloud, "course")
    finally:
        region.start("glance")

    assert region.call("neutron", "GET", f"/v2.0/security-groups?project_id={project}")
    check_deletion_finishes(cloud, "course")


def test_delete_waits_for_a_disabled_region_and_a_down_cell(cloud):
    region = cloud.second
    project = onboard(cloud, "remote", deletionPolicy="Delete")
    server = region.add("server", project)
    cloud.teams.remove("remote")

    with ExitStack() as stack:
        stack.callback(region.set_endpoints, "nova", enabled=True)
        region.set_endpoints("nova", enabled=False)
        assert "the compute service of region RegionTwo (it is disabled" in held_deletion(cloud, "remote")

    with ExitStack() as stack:
        stack.callback(region.set_cell, is_up=True)
        region.set_cell(is_up=False)
        assert region.call("nova", "GET", f"/servers?all_tenants=1&project_id={project}") == []
        assert "the compute service of region RegionTwo (it answered 500" in held_deletion(cloud, "remote")

    region.remove(server)
    check_deletion_finishes(cloud, "remote")


def test_delete_waits_for_a_stack_and_for_barbican_until_forced(cloud):
    region = cloud.first
    region.start("heat", "heat-engine")
    project = onboard(cloud, "stacked", deletionPolicy="Delete")
    heat = region.apis.url("heat").replace("%(project_id)s", project)
    stack = {"stack_name": "web", "template": {"heat_template_version": "2016-10-14"}}

    with region.registered("heat"), region.registered("heat-cfn"):
        headers = {"X-Auth-Token": cloud.teams.member_login("stacked").token}
        created = requests.post(f"{heat}/stacks", json=stack, headers=headers, timeout=120)
        assert created.ok, created.text

        cloud.teams.remove("stacked")
        assert "stacks (web)" in held_deletion(cloud, "stacked")

        region.apis.database.sql("UPDATE heat.stack SET deleted_at = NOW()")  # Heat has no domain for stack users here
        with region.registered("barbican"):
            assert "may have data in the key-manager service of region RegionOne, which Moorage cannot inspect." in (
                held_deletion(cloud, "stacked")
            )
            cloud.teams.moorage("force-rollout KeystoneProject/stacked --state state.json")
            check_deletion_finishes(cloud, "stacked")


def test_delete_waits_for_a_load_balancer_and_a_cluster(cloud, tmp_path):
    region = cloud.first
    cloud.teams.declare("idle", deletionPolicy="Delete")
    project = onboard(cloud, "balanced", deletionPolicy="Delete")
    options = {"keystone_authtoken": settings.common(region.apis, "nova")["keystone_authtoken"]}
    for name in ("octavia", "magnum"):
        (tmp_path / name).mkdir()
    module = [("octavia-api-uwsgi.ini", "[uwsgi]\nmodule = octavia.wsgi.api:application")]

    with (
        cluster_apis.octavia(tmp_path / "octavia", options, module) as octavia,
        cluster_apis.magnum(tmp_path / "magnum", options, ()) as magnum,
        region.registered("octavia", "load-balancer", octavia),
        region.registered("magnum", "container-infra", f"{magnum}/v1"),
    ):
        balancer = {"loadbalancer": {"name": "front", "vip_subnet_id": str(uuid.uuid4())}}
        headers = {"X-Auth-Token": cloud.teams.member_login("balanced").token}
        created = requests.post(f"{octavia}/v2/lbaas/loadbalancers", json=balancer, headers=headers, timeout=120)
        assert created.ok, created.text

        # Magnum has no worker here that could create a cluster.
        with closing(sqlite3.connect(tmp_path / "magnum" / "magnum.db")) as database, database:
            database.execute("INSERT INTO cluster (project_id) VALUES (?)", [project])

        cloud.teams.remove("balanced")
        cloud.teams.remove("idle")
        output = held_deletion(cloud, "balanced")

    assert "load balancers (front)" in output
    assert "clusters (1)" in output
    assert cloud.teams.find("project", "idle") is None


async def test_operator_sets_quotas_and_deletes_only_an_empty_project(cloud, tmp_path):
    keystone = cloud.teams.cloud
    region = cloud.second

    async with harness(tmp_path, keystone.url, cloud=keystone) as base:
        env = Cloud(base.client, keystone.url, keystone, is_external=True)
        await env.add_keystone()
        spec = {"domainName": "Default", "groups": None, "deletionPolicy": "Delete", "quotas": {"network": {"port": 7}}}
        await env.client.apply(PROJECTS, manifest(env.reference, "operated", **spec))
        await env.settle()
        project = cloud.teams.find("project", "operated")["id"]
        assert region.limit("neutron", project, "port") == 7
        address = region.add("floating IP", project)

        await env.delete("operated", PROJECTS)
        await env.settle()
        assert held_change_of(await env.get("operated", PROJECTS)).cause == "ProjectNotEmpty"
        assert cloud.teams.find("project", "operated")

        region.remove(address)
        await env.settle()
        assert cloud.teams.find("project", "operated") is None
