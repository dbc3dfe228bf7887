"""Run a container's startup probe, then its liveness and readiness probes concurrently."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial

from moorage.core.meta import JsonObject
from moorage.process.supervision import restarting, spawn

_PORT_POLL = 0.2
"""Seconds between the attempts of a startup probe while its port is closed."""


@dataclass(frozen=True, slots=True)
class ProbeResult:
    good: bool
    message: str = ""
    port_is_closed: bool = False


RunProbe = Callable[[JsonObject], Awaitable[ProbeResult]]
"""Runs a probe once, within its timeout, without raising."""


@dataclass(frozen=True, slots=True)
class ProbeCallbacks:
    """Callbacks. `failed` receives the probe type, its message and whether the container must be killed."""

    changed: Callable[[], None]
    failed: Callable[[str, str, bool], None]


@dataclass(slots=True)
class Prober:
    """The probe loops of one run. `ready` and `started` are True at once where no probe is declared."""

    container: JsonObject
    run_probe: RunProbe
    events: ProbeCallbacks
    started: bool = False
    ready: bool = False
    _tasks: list[asyncio.Task[None]] = field(default_factory=list)

    def start(self, *, was_started: bool = False, was_ready: bool = False) -> None:
        """Start probing. The state reported by a previous node holds until a probe contradicts it."""
        self.started = was_started or "startupProbe" not in self.container
        self.ready = self.started and (was_ready or "readinessProbe" not in self.container)
        self._tasks = [spawn(self._all(), "probes")]

    def stop(self) -> None:
        """Stop probing, and mark the container unready."""
        self.ready = False
        for task in self._tasks:
            task.cancel()

    async def _all(self) -> None:
        startup = self.container.get("startupProbe")
        if startup and not self.started:
            if not await restarting(partial(self._startup, startup)):
                return
            self.started = True
            self.ready = "readinessProbe" not in self.container
            self.events.changed()
        loops = [(self._readiness, "readinessProbe"), (self._liveness, "livenessProbe")]
        async with asyncio.TaskGroup() as group:
            for loop, name in loops:
                if probe := self.container.get(name):
                    group.create_task(restarting(partial(loop, probe)), name=name)

    async def _startup(self, probe: JsonObject) -> bool:
        """Probe until success (True) or the failure threshold (False)."""
        failures = 0
        await asyncio.sleep(probe.get("initialDelaySeconds", 0))

        result = await self.run_probe(probe)
        while not result.good:
            failures += 1
            last = failures >= probe.get("failureThreshold", 3)
            self.events.failed("Startup", result.message, last)
            if last:
                return False
            result = await self._next_startup_result(probe, result)
        return True

    async def _next_startup_result(self, probe: JsonObject, result: ProbeResult) -> ProbeResult:
        """Probe again after one period. A closed port is also tried meanwhile, and then only a success counts."""
        left = probe.get("periodSeconds", 10)
        while result.port_is_closed and left > _PORT_POLL:
            await asyncio.sleep(_PORT_POLL)
            left -= _PORT_POLL
            result = await self.run_probe(probe)
            if result.good:
                return result

        await asyncio.sleep(left)
        return await self.run_probe(probe)

    async def _liveness(self, probe: JsonObject) -> None:
        failures, allowed = 0, probe.get("failureThreshold", 3)
        await asyncio.sleep(probe.get("initialDelaySeconds", 0))
        while failures < allowed:
            result = await self.run_probe(probe)
            failures = 0 if result.good else failures + 1
            if failures:
                self.events.failed("Liveness", result.message, failures >= allowed)
            await asyncio.sleep(probe.get("periodSeconds", 10))

    async def _readiness(self, probe: JsonObject) -> None:
        run, good_before = 0, self.ready
        await asyncio.sleep(probe.get("initialDelaySeconds", 0))
        while True:
            result = await self.run_probe(probe)
            run = run + 1 if result.good == good_before else 1
            good_before = result.good
            self._note_readiness(probe, result, run)
            await asyncio.sleep(probe.get("periodSeconds", 10))

    def _note_readiness(self, probe: JsonObject, result: ProbeResult, run: int) -> None:
        needed = probe.get("successThreshold", 1) if result.good else probe.get("failureThreshold", 3)
        if not result.good:
            self.events.failed("Readiness", result.message, False)
        if run >= needed and self.ready != result.good:
            self.ready = result.good
            self.events.changed()
