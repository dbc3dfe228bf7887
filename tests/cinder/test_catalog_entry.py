"""A Cinder whose endpoints disappear from Keystone's catalog."""

from datetime import UTC, datetime

import pytest
from tests.cinder.harness import CINDER, deployed, with_storage

from moorage.core.health import health_of
from moorage.core.timestamps import format_timestamp
from moorage.openstack.kinds import JOB

pytestmark = pytest.mark.slow
BOOTSTRAP = "cinder-bootstrap"


def catalog(*interfaces, region="RegionOne"):
    return [{"type": "block-storage", "endpoints": [{"interface": name, "region_id": region} for name in interfaces]}]


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path, with_storage) as opened:
        yield opened


async def reasons(harness):
    await harness.drive()
    found = [(await harness.condition(CINDER, "cinder", name))[1] for name in ("Ready", "BootstrapReady")]
    return (*found, health_of(await harness.get(CINDER, "cinder")).reason)


@pytest.mark.parametrize("left", [[], catalog("internal"), catalog("internal", "public", region="other")])
async def test_lost_endpoint_is_reported_and_registered_again(harness, left):
    harness.api.catalog = left
    harness.held.add(BOOTSTRAP)
    assert await reasons(harness) == ("NotAllReady", "BootstrapInProgress", "CatalogEntryMissing")
    assert (await harness.condition(CINDER, "cinder", "CinderAPIReady"))[0] == "True"

    harness.api.catalog = catalog("internal", "public")
    harness.held.clear()
    assert await reasons(harness) == ("AllReady", "BootstrapComplete", "ChecksPass")


async def test_job_that_has_just_completed_is_not_repeated(harness):
    status = {"completionTime": format_timestamp(datetime.now(UTC))}
    await harness.client.patch(JOB, harness.key(BOOTSTRAP), {"status": status}, subresource="status")
    harness.api.catalog = []

    assert await reasons(harness) == ("NotAllReady", "CatalogEntryMissing", "CatalogEntryMissing")
    assert harness.writes == []


async def test_catalog_is_not_judged_without_bootstrap(harness):
    harness.api.catalog = []
    await harness.edit(CINDER, "cinder", bootstrap=None)

    assert await reasons(harness) == ("AllReady", "BootstrapNotRequired", "ChecksPass")
