"""Quotas and access to volume types."""

import pytest
from tests.keystone.project.harness import MEMBER, add_region, entry, requests_to


async def test_only_listed_keys_are_managed_and_put_back(teams):
    await teams.apply(quotas={"volume": {"gigabytes": 500, "gigabytes_nvme": 100}, "network": {"floatingip": 0}})
    limits = teams.openstack.limits["block-storage", teams.project()["id"]]
    assert limits == {"gigabytes": 500, "gigabytes_nvme": 100}
    assert teams.limit("network", "floatingip") == 0

    limits |= {"gigabytes": 9000, "volumes": 77}
    await teams.env.settle()

    assert limits == {"gigabytes": 500, "gigabytes_nvme": 100, "volumes": 77}


async def test_removed_key_returns_to_the_default_once_even_after_an_outage(teams):
    await teams.apply(quotas={"compute": {"cores": 64}})
    teams.env.cloud.fail(" /compute/", 503, times=-1)
    await teams.apply()
    assert await teams.reason() == "ServiceUnavailable"

    teams.env.cloud.failures.clear()
    await teams.env.settle()
    assert teams.limit("compute", "cores") == 20

    teams.openstack.limits["compute", teams.project()["id"]]["cores"] = 7
    await teams.env.settle()
    assert teams.limit("compute", "cores") == 7
    assert await teams.reason() == "AllReady"


async def test_lost_line_lifts_no_limit_until_the_default_is_written(teams):
    await teams.apply(quotas={"volume": {"gigabytes_nvme": 100}, "network": {"floatingip": 0}})

    await teams.apply()
    assert (teams.limit("block-storage", "gigabytes_nvme"), teams.limit("network", "floatingip")) == (100, 0)
    assert await teams.reason() == "QuotaLineRemoved"
    assert "`floatingip: 50`" in await teams.message()

    await teams.apply(quotas={"volume": {"gigabytes_nvme": -1}, "network": {"floatingip": 50}})
    await teams.apply()
    assert (teams.limit("block-storage", "gigabytes_nvme"), teams.limit("network", "floatingip")) == (-1, 50)
    assert await teams.reason() == "AllReady"


async def test_nova_and_neutron_get_a_limit_below_the_use(teams):
    await teams.apply()
    teams.openstack.used["compute", teams.project()["id"]]["cores"] = 8
    teams.openstack.used["network", teams.project()["id"]]["router"] = 3

    await teams.apply(quotas={"compute": {"cores": 4}, "network": {"router": 1}})

    assert (teams.limit("compute", "cores"), teams.limit("network", "router")) == (4, 1)
    assert await teams.reason() == "AllReady"


async def test_retired_service_gets_no_request(teams):
    add_region(teams, "volumev3", "/a-retired/v3", "RegionOne", has_enabled_service=False)

    await teams.apply(quotas={"volume": {"gigabytes": 50}}, volumeTypes=["nvme"])

    assert (teams.limit("block-storage", "gigabytes"), await teams.reason()) == (50, "AllReady")
    assert requests_to(teams, "/a-retired") == []


async def test_region_that_is_down_delays_no_other(teams):
    add_region(teams, "block-storage", "/east/v3")
    teams.env.cloud.fail(" /east/", 503, times=-1)

    await teams.apply(quotas={"volume": {"volumes": 5}}, volumeTypes=["nvme"])

    assert teams.limit("block-storage", "volumes") == 5
    assert teams.openstack.access == {("nvme", teams.project()["id"])}
    assert await teams.reason() == "ServiceUnavailable"


async def test_removal_is_remembered_for_a_disabled_region(teams):
    add_region(teams, "block-storage", "/east/v3", enabled=False)
    await teams.apply(quotas={"volume": {"volumes": 50}}, volumeTypes=["nvme"])

    await teams.apply()

    applied = (await teams.stored())["status"]["applied"]
    assert (applied["quotas"], applied["volumeTypes"]) == (["volume.volumes"], ["nvme"])
    assert (teams.limit("block-storage", "volumes"), teams.openstack.access) == (10, set())


async def test_missing_quota_api_is_not_taken_for_the_defaults(teams):
    teams.env.cloud.fail("GET /network/v2.0/quotas/[^/]+$", 404, times=-1)

    await teams.apply(quotas={"network": {"floatingip": 50}})

    assert await teams.reason() == "ServiceUnavailable"


async def test_type_that_was_removed_while_public_is_revoked_once_it_is_private(teams):
    await teams.apply(volumeTypes=["nvme"])
    teams.openstack.types["nvme"]["is_public"] = True
    await teams.apply()

    teams.openstack.types["nvme"]["is_public"] = False
    await teams.env.settle()

    assert teams.openstack.access == set()


async def test_limit_below_the_use_stops_growth_and_is_reported(teams):
    await teams.apply(quotas={"volume": {"gigabytes": 500}})
    used = teams.openstack.used["block-storage", teams.project()["id"]]
    used["gigabytes"] = 300

    await teams.apply(quotas={"volume": {"gigabytes": 100, "volumes": 5}})
    assert await teams.reason() == "QuotaBelowUsage"
    assert (teams.limit("block-storage", "gigabytes"), teams.limit("block-storage", "volumes")) == (300, 5)

    used["gigabytes"] = 50
    await teams.env.settle()
    assert teams.limit("block-storage", "gigabytes") == 100


async def test_key_that_the_service_lacks_delays_no_other(teams):
    await teams.apply(quotas={"volume": {"gigabytes_nvmee": 100, "volumes": 5}})

    assert await teams.reason() == "QuotaKeyUnknown"
    assert "gigabytes_nvme," in await teams.message()
    assert teams.limit("block-storage", "volumes") == 5


@pytest.mark.parametrize("reason", ["ServiceUnavailable", "ServiceNotInCatalog"])
async def test_service_that_is_down_or_absent_delays_no_role_or_other_service(teams, reason):
    if reason == "ServiceUnavailable":
        teams.env.cloud.fail(" /block-storage/", 500, times=-1)
    else:
        teams.openstack.registered.remove("block-storage")
    limits = {"quotas": {"volume": {"volumes": 5}, "compute": {"cores": 64}}, "volumeTypes": ["nvme"]}

    await teams.apply(groups=[entry(), entry("ops")], **limits)
    await teams.apply(**limits)

    assert await teams.reason() == reason
    assert teams.granted() == {MEMBER}
    assert teams.limit("compute", "cores") == 64


async def test_outage_keeps_a_working_project_ready_and_shows_in_its_health(teams):
    await teams.apply(quotas={"compute": {"cores": 64}})
    teams.env.cloud.fail(" /compute/", 503, times=-1)

    await teams.env.settle()

    assert await teams.reason() == "AllReady"
    assert (await teams.stored())["status"]["health"]["reason"] == "ServiceUnavailable"


async def test_limit_that_the_service_ignores_is_not_reported_as_applied(teams):
    teams.env.cloud.fail("PUT /compute/", 200, times=-1, body='{"quota_set": {"cores": 20}}')

    await teams.apply(quotas={"compute": {"cores": 64}})

    assert await teams.reason() == "QuotaNotApplied"


async def test_only_a_removed_type_loses_its_access(teams):
    teams.openstack.add_type("archive")
    await teams.apply(volumeTypes=["nvme", "standard"])
    id = teams.project()["id"]
    teams.openstack.access |= {("archive", id), ("nvme", "another project")}

    await teams.apply()

    assert teams.openstack.access == {("archive", id), ("nvme", "another project")}
    assert await teams.reason() == "AllReady"


async def test_missing_or_closed_type_is_reported_and_delays_no_other(teams):
    teams.openstack.add_type("old", **{"moorage:removed": "true"})

    await teams.apply(volumeTypes=["old", "nvmee", "nvme"])

    assert await teams.reason() == "VolumeTypeNotFound"
    assert teams.openstack.access == {("nvme", teams.project()["id"])}
