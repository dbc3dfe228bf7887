"""A short forward step of the clock expires nothing."""

import asyncio
from datetime import timedelta

from tests.delegation.backups import ALICE, node
from tests.delegation.revocations import RevokedChain, create

from moorage.delegation import maintenance
from moorage.delegation.clock import SETTLING_SECONDS, ClockWatch
from moorage.delegation.models import utcnow

STEP = 100 * 86400


async def test_maintenance_during_a_step_expires_nothing(tmp_path, monkeypatch, advance):
    rounds = asyncio.Queue()

    async def last_step(_ctx):
        rounds.put_nowait(resume := asyncio.Event())
        await resume.wait()

    monkeypatch.setattr(maintenance, "_INTERVAL", 0)
    monkeypatch.setattr(maintenance, "purge_orphans", last_step)
    async with node(tmp_path) as service:
        resume = await rounds.get()
        await service.register()
        await service.register("magnum", jwt=True)
        chain = await create(RevokedChain, service)
        await chain.revoke(service)
        grant = await service.grant(ALICE, "magnum", expires_at=(utcnow() + timedelta(days=1)).isoformat())
        used = service.assertion("magnum")
        assert (await service.redeem(grant, assertion=used)).token

        advance(STEP)
        resume.set()
        await rounds.get()
        advance(-STEP)

        assert not await chain.works(service)
        assert (await service.redeem(grant, assertion=used)).error == (401, "invalid_client")
        assert await service.state(grant) == "enabled"


def test_the_clock_is_trusted_once_it_returns_or_settles(advance):
    elapsed = 0
    clock = ClockWatch(lambda: elapsed)
    for step, trusted in ((STEP, False), (0, False), (-STEP, True), (STEP, False)):
        advance(step)
        assert clock.is_trusted() == trusted

    elapsed = SETTLING_SECONDS
    advance(SETTLING_SECONDS)
    assert [clock.is_trusted(), clock.is_trusted()] == [True, True]
