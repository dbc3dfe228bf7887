"""Run operators that elect a leader, and decide when they compare again after late requests."""

import asyncio
from contextlib import asynccontextmanager
from dataclasses import dataclass

from tests.waiting import until

from moorage.core.backoff import Backoff
from moorage.core.meta import Key
from moorage.runtime.controller import Pace
from moorage.runtime.late_requests import LateRequests
from moorage.runtime.lease import Terms
from moorage.runtime.operator import Leadership, Operator, Options

LEASE = Key("default", "moorage")
TERMS = Terms(duration=60, deadline=40, retry=0.02)
"""A released Lease is taken at once, and none expires on a busy machine."""


class Timer:
    """Replaces the sleep between comparisons."""

    def __init__(self):
        self.seconds = 0
        self._sleepers = []

    async def sleep(self, seconds):
        woken = asyncio.Event()
        self._sleepers.append((self.seconds + seconds, woken))
        await woken.wait()

    async def advance(self, seconds):
        for _ in range(seconds):
            await asyncio.sleep(0)  # lets a woken task reach its next sleep
            self.seconds += 1
            for due, woken in self._sleepers:
                if due <= self.seconds:
                    woken.set()
        await asyncio.sleep(0)


@dataclass
class Replica:
    operator: Operator
    timer: Timer

    def leads(self):
        return self.operator.working.is_set()

    def is_idle(self):
        queues = [controller.queue for controller in self.operator.controllers.values()]
        return not any(len(queue) or queue.working() for queue in queues)

    def metric(self, name, /, **labels):
        return self.operator.metrics.registry.get_sample_value(name, labels)

    async def pass_time(self, seconds):
        """Let the comparisons of that time run to their end."""
        await until(self.is_idle)
        await self.timer.advance(seconds)
        await until(self.is_idle)


@asynccontextmanager
async def replica(client, controllers, terms=TERMS, **options):
    """Yield a replica whose caches are filled. Leaving the block stops it, without waiting for its reconciles."""
    pace = Pace(backoff=Backoff(base=0.01, cap=0.05))
    leadership = Leadership(LEASE, terms=terms)
    operator = Operator(controllers, client, Options(pace=pace, leadership=leadership, grace=0, **options))

    timer = Timer()
    operator.ctx.late_requests = LateRequests(timer.sleep)

    stop = asyncio.Event()
    task = asyncio.create_task(operator.run(stop))
    try:
        await until(lambda: all(operator.cache.reflector(rt).synced.is_set() for rt in operator.cache.types))
        yield Replica(operator, timer)
    finally:
        stop.set()
        await task


@asynccontextmanager
async def leader(client, controllers, **options):
    async with replica(client, controllers, **options) as started:
        await until(started.leads)
        yield started
