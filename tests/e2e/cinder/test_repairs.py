"""Run every repair that the audit prints, on a real Cinder and Ceph. CI runs one row in test_backends.py."""

import asyncio

import pytest
from tests.e2e.cinder.deployment import deployed, session
from tests.e2e.cinder.repairs import ROWS, Site, check
from tests.e2e.cinder.volume_data import Volumes

from moorage.cinder.audit.findings import Action


@pytest.fixture(scope="module")
def volumes(tmp_path_factory):
    async def attach(found):
        async with session(found.deployment) as api:
            await found.attach(api, "fast", "slow", "nfs-a")

    interruptible = {"migrateTo": ["RBD"], "moveWaitSeconds": 1, "deployment": {"terminationGracePeriodSeconds": 10}}
    with deployed(tmp_path_factory.mktemp("cinder"), volume=interruptible) as running:
        found = Volumes(running)
        asyncio.run(attach(found))
        running.openstack("quota", "set", "--volumes", "-1", "--gigabytes", "-1", "admin")

        # Types that differ in more than the backend make Cinder copy the data itself.
        specs = ("--property", "volume_backend_name=slow", "--property", "site:tier=low")
        running.openstack("volume", "type", "create", "copied", *specs)
        found.create("bystander", "fast")
        yield found


def test_every_repair_has_a_row():
    assert {action for action, _ in ROWS.values()} == set(Action)


@pytest.mark.acceptance
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("name", ROWS)
async def test_printed_repair_clears_its_finding_and_harms_no_volume(volumes, name):
    async with session(volumes.deployment) as api:
        await check(Site(volumes, api, await api.sql()), name)
