"""Real controllers on the embedded API server, with a simulated clock that tests advance.

The operator, its queues and the server share the clock. It advances only between reconciles, so requests take no time.
Jitter is off so that counts are exact.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

from moorage.pocketid.instance.controller import CONTROLLER as INSTANCE_CONTROLLER
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.runtime.context import ReconcileContext
from moorage.runtime.controller import Controller
from moorage.runtime.metrics import Metrics
from moorage.runtime.queue import Queue
from moorage.runtime.spec import ControllerSpec

from .harness import Harness, sync_cache


@dataclass(eq=False)
class Timer:
    due: float
    call: Callable[[], None]
    live: bool = True

    def cancel(self) -> None:
        self.live = False


@dataclass
class SimulatedClock:
    """Runs controllers in simulated time. `passed` is the number of seconds since the start."""

    env: Harness
    ctx: ReconcileContext
    controllers: list[Controller] = field(default_factory=list)
    passed: float = 0.0
    _timers: list[Timer] = field(default_factory=list)

    def add(self, controller: ControllerSpec[Any, Any], metrics: Metrics) -> None:
        """Add a controller whose queue uses this clock."""
        created = Controller(
            controller, self.ctx, metrics, record_event=lambda _ref, event: self.env.events.append(event)
        )
        created.queue = Queue(
            backoff=created.pace.backoff, clock=lambda: self.passed, later=self._later, chance=lambda: 0.0
        )
        self.controllers.append(created)

    def _later(self, seconds: float, call: Callable[[], None]) -> Timer:
        timer = Timer(self.passed + seconds, call)
        self._timers.append(timer)
        return timer

    async def run(self, seconds: float) -> None:
        """Advance the clock, firing timers in order and waiting for their reconciles."""
        end = self.passed + seconds
        await self.wait_until_idle()
        while due := self._next(end):
            self._forward(due[0].due)
            for timer in due:
                self._timers.remove(timer)
                timer.call()
            await self.wait_until_idle()
        self._forward(end)

    async def minutes(self, count: int, measure: Callable[[], int]) -> list[int]:
        """Advance the clock minute by minute, and return the increase of `measure` in each."""
        found = []
        for _ in range(count):
            before = measure()
            await self.run(60)
            found.append(measure() - before)
        return found

    def _next(self, end: float) -> list[Timer]:
        """Return the timers that are due first, up to `end`."""
        self._timers = [timer for timer in self._timers if timer.live]
        first = min((timer.due for timer in self._timers), default=end + 1)
        return [timer for timer in self._timers if timer.due == first <= end]

    def _forward(self, to: float) -> None:
        self.env.advance(seconds=to - self.passed)
        self.passed = to

    async def wait_until_idle(self) -> None:
        """Wait until the queues are empty and the caches are up to date."""
        async with asyncio.timeout(120):
            while True:
                await self._idle()
                await sync_cache(self.env, self.ctx)
                if not self._busy():
                    return

    async def _idle(self) -> None:
        while self._busy():  # noqa: ASYNC110 - queues have no event of being empty
            await asyncio.sleep(0.002)

    def _busy(self) -> bool:
        return any(len(item.queue) or item.queue.working() for item in self.controllers)


@contextlib.asynccontextmanager
async def running(
    env: Harness, controllers: Sequence[ControllerSpec[Any, Any]] = (INSTANCE_CONTROLLER, CONTROLLER)
) -> AsyncIterator[SimulatedClock]:
    """Run the controllers for the duration of the block."""
    async with env.context() as ctx:
        clock, metrics = SimulatedClock(env, ctx), Metrics()
        for spec in controllers:
            clock.add(spec, metrics)
        for controller in clock.controllers:
            controller.start()
        try:
            yield clock
        finally:
            for controller in clock.controllers:
                await controller.stop(5)
