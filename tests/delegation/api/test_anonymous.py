"""Callers without a valid token cannot use up what the services need."""

import asyncio
import contextlib
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user
from tests.delegation.workloads import harness as workloads
from tests.waiting import until

from moorage.delegation.api import anonymous
from moorage.delegation.api.anonymous import AnonymousLimits

GRANTS = "/v4/service-grants"


class SlowForJunk(StaticKeystone):
    def __init__(self):
        super().__init__()
        self.release, self.junk_calls = asyncio.Event(), 0

    async def validate(self, token):
        if not token.startswith("junk"):
            return await super().validate(token)
        self.junk_calls += 1
        await self.release.wait()
        return None


@contextlib.asynccontextmanager
async def started(directory, **sections):
    async with running_service(STATIC_CLOUD, directory, facts=SlowForJunk(), **sections) as service:
        await service.register()
        yield service, service.ctx.keystone


async def reaches(count, expected):
    async def reached():
        return count() == expected

    await until(reached)


async def test_junk_tokens_get_two_keystone_calls_and_delay_no_known_caller(tmp_path):
    async with started(tmp_path) as (service, keystone):
        grant = await service.grant(static_user("alice"))
        flood = asyncio.gather(*(service.request("GET", GRANTS, token=f"junk{number}") for number in range(50)))
        await reaches(lambda: keystone.junk_calls, 2)
        assert (await service.redeem(grant)).token
        assert (await service.show(grant, token="alice")).status == 200
        assert keystone.junk_calls == 2
        keystone.release.set()
        assert {response.status for response in await flood} == {401}


async def test_refusals_wait_and_leave_room_for_valid_logins(tmp_path, monkeypatch):
    release = asyncio.Event()
    delays = []

    async def sleep(seconds):
        if seconds:
            delays.append(seconds)
            await release.wait()

    monkeypatch.setattr(anonymous, "asyncio", SimpleNamespace(**vars(asyncio) | {"sleep": sleep}))
    cluster = workloads.Issuer()
    forger = workloads.Issuer(kid=cluster.kid)
    sections = {"workloads": workloads.CEILING, "interface_public": {"max_connections": 10}}

    async with started(tmp_path, **sections) as (service, _):
        await workloads.grant(service, static_user("alice"), cluster.grantee())
        forgeries = [asyncio.ensure_future(workloads.log_in(service, "alice", forger)) for _ in range(8)]
        await reaches(lambda: len(delays), 8)

        assert (await workloads.log_in(service, "alice", forger)).status == 401
        assert (await workloads.log_in(service, "alice", cluster)).status == 201
        assert not any(forgery.done() for forgery in forgeries)

        release.set()
        assert {response.status for response in await asyncio.gather(*forgeries)} == {401}
        await workloads.log_in(service, "alice", forger)

    assert delays == [0.02 * waiting for waiting in (1, 2, 3, 4, 5, 6, 7, 8, 1)]


async def test_a_caller_that_gets_no_slot_is_asked_to_retry(tmp_path):
    async with started(tmp_path, keystone={"timeout": 0.2}) as (service, keystone):
        flood = asyncio.gather(*(service.request("GET", GRANTS, token=f"junk{number}") for number in range(2)))
        await reaches(lambda: keystone.junk_calls, 2)
        refused = await service.request("GET", GRANTS, token="alice")
        assert (refused.error, refused.headers["Retry-After"]) == ((429, "rate_limited"), "1")
        keystone.release.set()
        await flood


async def test_a_credit_lets_one_request_of_one_connection_skip_the_queue():
    limits, credited, other, order = AnonymousLimits(1, 1, 1), Mock(), Mock(), []

    async def request(name, connection):
        await limits.wait_for_turn("", connection)
        order.append(name)

    limits.credit(credited)
    limits.credit(credited)
    await asyncio.gather(request("other", other), request("first", credited), request("second", credited))
    assert order == ["first", "other", "second"]


async def test_only_an_issued_token_earns_a_credit(tmp_path, monkeypatch):
    credited = []
    monkeypatch.setattr(AnonymousLimits, "credit", lambda _, connection: credited.append(connection))
    async with started(tmp_path) as (service, _):
        await service.register("magnum", jwt=True)
        grant, assertion = await service.grant(static_user("alice"), "magnum"), service.assertion("magnum")
        assert (await service.redeem(grant, assertion=assertion)).token
        for refused in (assertion, "junk"):
            assert (await service.redeem(grant, assertion=refused)).error == (401, "invalid_client")
        unknown = await service.redeem(grant, assertion=service.assertion("magnum"), grant_id="unknown")
        assert unknown.error == (400, "invalid_grant")
        assert len(credited) == 1


async def test_idle_connections_are_bounded_and_make_room(tmp_path):
    async with started(tmp_path, interface_public={"max_connections": 5}) as (service, _):
        address = service.ctx.config.interface_public.tcp_address
        idle = [await asyncio.open_connection(*address) for _ in range(30)]
        try:

            async def mostly_closed():
                return sum(not (reader.at_eof() or reader.exception()) for reader, _ in idle) <= 5

            await until(mostly_closed)
            assert (await service.request("GET", "/healthz")).status == 200
        finally:
            for _, writer in idle:
                writer.close()


@pytest.mark.e2e
async def test_anonymous_logins_and_forwarded_requests_share_the_same_slots(service, proxy, cloud, alice):
    grant, release, held = await service.grant(alice), asyncio.Event(), []
    validation = {"token": cloud.account.token, "headers": {"X-Subject-Token": alice.token}}
    assert (await service.request("GET", "/v3/auth/tokens", **validation)).status == 200

    async def hold():
        held.append(None)
        await release.wait()

    proxy.hooks["/regions"] = hold
    flood = asyncio.gather(*(service.request("GET", "/v3/regions") for _ in range(10)))
    await reaches(lambda: len(held), 2)
    login = asyncio.ensure_future(service.request("POST", "/v3/auth/tokens", json={"auth": {}}))
    assert (await service.redeem(grant)).token
    assert (await service.request("GET", "/v3/auth/tokens", **validation)).status == 200
    assert (len(held), login.done()) == (2, False)
    release.set()
    assert {response.status for response in await flood} == {401}
    assert (await login).status == 400
