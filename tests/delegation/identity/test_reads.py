"""Concurrent requests share a Keystone read only if it started after each of them arrived."""

import asyncio

from moorage.delegation.identity.reads import SharedReads


async def test_a_late_request_never_joins_a_read_in_flight():
    reads, started = SharedReads(), asyncio.Queue()

    async def fetch():
        started.put_nowait(response := asyncio.get_running_loop().create_future())
        return await response

    early = [reads.read("roles", fetch) for _ in range(2)]
    in_flight = await started.get()
    cancelled, *late = (reads.read("roles", fetch) for _ in range(3))
    cancelled.cancel()
    in_flight.set_result("before removal")
    (await started.get()).set_result("after removal")
    assert await asyncio.gather(*early, *late) == ["before removal"] * 2 + ["after removal"] * 2
    assert started.empty()
