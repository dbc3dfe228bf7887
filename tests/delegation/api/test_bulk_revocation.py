"""Both commands that revoke the matches of a search, while grants vanish, requests fail and the service limits the rate."""

import re
from asyncio import to_thread
from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest
from aiohttp.test_utils import RawTestServer
from keystoneauth1.session import Session
from osc_lib.exceptions import CommandError
from tests.delegation.commands import login_of, run
from tests.delegation.harness import RecordingProxy, running_service
from tests.delegation.proxy_responses import PROXY_RESPONSES
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

from moorage.cli.delegation.grants import _delete_matches
from moorage.core.errors import MoorageError
from moorage.delegation import ratelimit
from moorage.delegation.admin.cloud import Cloud
from moorage.openstack.clouds import responses
from moorage_auth.osc import responses as osc_responses

ALICE = static_user("a" * 32)
ADMIN = static_user("system")


async def with_moorage(url):
    session = Session(login_of(ADMIN))
    with session.session:
        cloud = Cloud(SimpleNamespace(get_session=lambda: session), url)
        await to_thread(_delete_matches, cloud, {"user_id": ALICE.id}, is_confirmed=True)


async def with_openstack(url):
    await run(SimpleNamespace(public=url), ADMIN, f"delete --user {ALICE.id} --yes", auth=login_of(ADMIN))


pytestmark = pytest.mark.parametrize("revoke", [with_moorage, with_openstack])


@pytest.fixture(autouse=True)
def waits(monkeypatch):
    """Record the commands' waits. Only they let time pass for the service's rate limits."""
    seconds = []
    monkeypatch.setattr(ratelimit, "time", SimpleNamespace(monotonic=lambda: sum(seconds)))
    for module in (responses, osc_responses):
        monkeypatch.setattr(module, "sleep", seconds.append)
    return seconds


@asynccontextmanager
async def with_grants(tmp_path, count, **sections):
    async with running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone(), **sections) as service:
        await service.register()
        yield service, sorted([(await service.grant(ALICE))["id"] for _ in range(count)])


class FaultyProxy(RecordingProxy):
    """Calls a hook instead of the service, unless it returns nothing."""

    async def handle(self, request):
        hook = self.hooks.get(request.path.rpartition("/")[2])
        response = hook and await hook()
        return await super().handle(request) if response is None else response


@asynccontextmanager
async def behind_proxy(service):
    proxy = FaultyProxy(service.public, service.session)
    async with RawTestServer(proxy.handle) as server:
        yield proxy, str(server.make_url(""))


async def stored(service, ids):
    return [grant.id for grant in await service.ctx.grants.get_many(ids)]


async def listed_as_remaining(revocation):
    with pytest.raises((MoorageError, CommandError)) as raised:
        await revocation
    return re.findall(r"(?<!/)([0-9a-f]{32}): ", str(raised.value))


async def test_a_grant_that_is_already_gone_counts_as_revoked(tmp_path, revoke):
    async with with_grants(tmp_path, 4) as (service, ids), behind_proxy(service) as (proxy, url):

        async def delete_first():
            await service.delete({"id": ids[1]}, token=ALICE.token)

        proxy.hooks[ids[1]] = delete_first
        await revoke(url)

        assert await stored(service, ids) == []


@pytest.mark.parametrize("from_proxy", [(403, {}), (429, {}), *PROXY_RESPONSES.values()])
async def test_exactly_the_failed_grants_remain(tmp_path, revoke, from_proxy):
    async with with_grants(tmp_path, 5) as (service, ids), behind_proxy(service) as (proxy, url):
        for failing in (ids[0], ids[3]):
            proxy.respond(failing, *from_proxy)

        assert await listed_as_remaining(revoke(url)) == await stored(service, ids) == [ids[0], ids[3]]


async def test_a_rejected_login_is_not_repeated_for_every_grant(tmp_path, revoke):
    async with with_grants(tmp_path, 4) as (service, ids), behind_proxy(service) as (proxy, url):
        proxy.respond(ids[1], 401, {})

        assert await listed_as_remaining(revoke(url)) == await stored(service, ids) == ids[1:]


async def test_the_rate_limit_is_waited_out(tmp_path, revoke, waits):
    limit = {"enabled": True, "burst_size": 12, "replenish_rate_per_second": 2}
    async with with_grants(tmp_path, 10, rate_limit_global_ip=limit) as (service, ids):
        await revoke(service.public)

        assert await stored(service, ids) == []
        assert set(waits) == {1}
