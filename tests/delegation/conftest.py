"""One real Keystone per test process, and a fresh delegation service per test."""

import time
from contextlib import AsyncExitStack

import aiohttp
import pytest
from aiohttp.test_utils import RawTestServer
from tests.delegation.filter_clock import FilterClock
from tests.delegation.harness import RecordingProxy, running_service
from tests.real.delegation.cloud import running_cloud

from moorage.delegation.clock import KeystoneClock


@pytest.fixture(scope="session")
def shared_cloud(tmp_path_factory):
    with running_cloud(tmp_path_factory.mktemp("keystone")) as running:
        yield running


@pytest.fixture(scope="module")
def cloud(shared_cloud):
    shared_cloud.renew_old_tokens()
    return shared_cloud


@pytest.fixture
def alice(cloud):
    return cloud.alice


@pytest.fixture
async def proxy(cloud):
    async with aiohttp.ClientSession() as session:
        proxy = RecordingProxy(cloud.url, session)
        async with RawTestServer(proxy.handle) as server:
            proxy.url = str(server.make_url("/v3"))
            yield proxy


@pytest.fixture
def grace_period():
    """The default, unless a test is marked `without_grace`."""


@pytest.fixture
async def start(cloud, proxy, tmp_path, grace_period):
    """Start a service behind `proxy`, with these configuration sections and the client `heat`."""
    async with AsyncExitStack() as stack:

        async def start(**sections):
            sections["keystone"] = {"auth_url": proxy.url, **sections.get("keystone", {})}
            sections["delegation"] = {"grace_period": grace_period, **sections.get("delegation", {})}
            service = await stack.enter_async_context(running_service(cloud, tmp_path / "service", **sections))
            if not await service.ctx.clients.all():
                assert (await service.register())["oauth2_client"]
            return service

        yield start


@pytest.fixture
async def service(start):
    return await start()


@pytest.fixture
def advance(time_machine, monkeypatch):
    """Let time pass for the service. Keystone's clock stays where it is, so the service must not compare the two."""
    monkeypatch.setattr(KeystoneClock, "leads", lambda _: [(0, 0)])
    return lambda seconds: time_machine.move_to(time.time() + seconds, tick=True)


@pytest.fixture
def filter_clock(monkeypatch):
    return FilterClock(monkeypatch)
