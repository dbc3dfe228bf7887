"""The previous release's production example is upgraded, and taken back. A token and a volume stay in use."""

import asyncio

import pytest
from tests.e2e.cinder.deployment import CINDER, session
from tests.e2e.cinder.volume_api import reaches, volume_api
from tests.e2e.cloud import KEYSTONE, holds
from tests.e2e.one_machine.upgrade import Upgrade
from tests.e2e.production.deployment import production_site, verdicts_become

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(3000)]


@pytest.fixture
def upgrade(tmp_path, monkeypatch):
    return Upgrade(tmp_path, monkeypatch)


@pytest.fixture
def site(tmp_path, upgrade):
    with production_site(tmp_path, examples=upgrade.examples) as deployed:
        yield deployed


async def extend_once_ready(site, token, volume, size):
    async with session(site) as api:
        await verdicts_become(api, "Working")
        for resource, name in ((KEYSTONE, "keystone"), (CINDER, "cinder")):
            assert "heldChange" not in (await api.until(resource, name, holds("Ready")))["status"]
        await api.up("nfs-a")

        assert (await api.project_admin_login()).status == 201
        call = await volume_api(api, token)
        await call("POST", f"/volumes/{volume}/action", {"os-extend": {"new_size": size}})
        await reaches(call, volume, status="available", size=size)


async def test_token_and_volume_outlast_the_upgrade_and_the_way_back(site, upgrade):
    async with session(site) as api:
        token = (await api.project_admin_login()).token
        call = await volume_api(api, token)
        volume = (await call("POST", "/volumes", {"volume": {"size": 1}}))["volume"]["id"]
        await reaches(call, volume, status="available")

    await asyncio.to_thread(upgrade.forward, site.machine)
    await extend_once_ready(site, token, volume, 2)

    await asyncio.to_thread(upgrade.back, site.machine)
    await extend_once_ready(site, token, volume, 3)
