"""A project is deleted only once every service has shown that it is empty."""

import pytest
from tests.keystone.project.harness import PROJECTS, add_region, add_services, project, requests_to
from tests.keystone.state.harness import directory, open_site

from moorage.core.edits import FORCE_ROLLOUT, held_change_of

ORDINARY = {
    "identity", "placement", "image", "orchestration", "cloudformation", "load-balancer", "dns", "container-infra",
    "sharev2", "panel", "delegation", "moorage-state",
}  # fmt: skip
"""Further types, as deployment tools register them."""
LABELS = {
    **{name: name for name in ("volumes", "snapshots", "backups", "servers", "soft-deleted servers", "images")},
    **{name: name for name in ("routers", "networks", "subnets", "ports", "stacks", "shares", "soft-deleted shares")},
    "floatingips": "floating IPs",
    "loadbalancers": "load balancers",
    "zones": "DNS zones",
}


async def cause(teams):
    return held_change_of(await teams.stored()).cause


async def test_empty_project_of_an_ordinary_cloud_is_deleted(teams):
    teams.openstack.registered |= ORDINARY
    add_region(teams, "volumev2", "/block-storage/v2/%(tenant_id)s", "RegionOne")
    teams.openstack.contents["zones", "another project"] = ["example.org."]
    await teams.apply(deletionPolicy="Delete", quotas={"volume": {"volumes": 5}})

    await teams.delete()

    assert (await teams.stored(), teams.project()) == (None, None)


async def test_neutron_without_routers_holds_no_deletion(teams):
    teams.openstack.extensions.clear()
    teams.env.cloud.fail("/routers|/floatingips", 404, times=-1)
    await teams.apply(deletionPolicy="Delete")

    await teams.delete()

    assert teams.project() is None


async def test_deletion_names_each_kind_of_data(teams):
    teams.openstack.registered |= ORDINARY
    await teams.apply(deletionPolicy="Delete")
    contents = teams.openstack.contents
    for number, kind in enumerate((*LABELS, "clusters", "hidden images")):
        contents[kind, teams.project()["id"]] = [f"x{number:02}"]
    contents["zones", "another project"] = ["a.example.org."]

    await teams.delete()

    message = await teams.message()
    assert await cause(teams) == "ProjectNotEmpty"
    assert [label for number, label in enumerate(LABELS.values()) if f"{label} (x{number:02}" not in message] == []
    assert "clusters (1) in region RegionOne" in message
    assert f"x{len(LABELS) + 1}" in message, "a hidden image is data too"


async def test_force_deletes_no_data_that_a_failing_service_has_shown(teams):
    await teams.apply(deletionPolicy="Delete")
    teams.openstack.contents["volumes", teams.project()["id"]] = ["thesis"]
    teams.env.cloud.fail("GET .*/backups", 500, times=-1)
    uid = (await teams.stored())["metadata"]["uid"]
    await teams.env.edit("optics", PROJECTS, annotations={FORCE_ROLLOUT: f"delete-{uid[:8]}"})

    await teams.delete()

    assert await cause(teams) == "ProjectNotEmpty"


@pytest.mark.parametrize(
    "refused",
    ["/block-storage/.*/os-quota-sets", "/network/.*/details", "/other/v2/tasks", "/other/v2/quota-sets"],
)
async def test_lists_of_a_service_that_sees_no_administrator_prove_nothing(teams, refused):
    teams.openstack.registered |= {"image", "sharev2"}
    await teams.apply(deletionPolicy="Delete")
    teams.env.cloud.fail(f"GET {refused}", 403, times=-1)

    await teams.delete()

    assert await cause(teams) == "ServiceNotInspected"


@pytest.mark.parametrize(
    "fault", ["down", "down cell", "unregistered", "unknown", "disabled endpoint", "disabled service"]
)
async def test_deletion_waits_for_a_service_that_it_cannot_inspect_until_forced(teams, fault):
    await teams.apply(deletionPolicy="Delete", volumeTypes=["nvme"])
    match fault:
        case "down":
            teams.env.cloud.fail("GET /compute/", 503, times=-1)
        case "down cell":
            teams.openstack.is_cell_down = True
        case "unregistered":
            teams.openstack.registered.remove("block-storage")
        case "unknown":
            add_region(teams, "quantum-computing", "/east/v1")
        case "disabled endpoint":
            add_region(teams, "block-storage", "/east/v3", enabled=False)
        case "disabled service":
            add_region(teams, "volumev3", "/east/v3", "RegionOne", has_enabled_service=False)

    await teams.delete()
    assert await cause(teams) == "ServiceNotInspected"
    assert teams.project() is not None
    assert requests_to(teams, "/east") == []

    await teams.force()
    assert (await teams.stored(), teams.project()) == (None, None)


@pytest.fixture
async def site(tmp_path):
    async with open_site(tmp_path / "site") as opened:
        add_services(opened.cloud)
        yield opened


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:Support for InfluxDB")
async def test_command_sees_manilas_recycle_bin(site):
    site.cloud.openstack.registered.add("sharev2")
    await site.apply(project(deletionPolicy="Delete"), directory())
    (id,) = site.cloud.federated.projects
    site.cloud.openstack.contents["soft-deleted shares", id] = ["thesis"]

    site.declare(directory())

    assert "soft-deleted shares (thesis)" in await site.change("apply", "--yes", "--prune", status=1)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:Support for InfluxDB")
async def test_plan_reports_a_service_that_answers_404(site):
    await site.apply(project(quotas={"compute": {"cores": 64}}), directory())
    site.cloud.fail("GET /compute/", 404, times=-1)

    assert "NOT SEEN" in await site.change("plan", status=3)
