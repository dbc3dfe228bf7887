"""Terminate containers: run the preStop hook, send the stop signal, then SIGKILL after the grace period."""

import asyncio
import signal
from collections.abc import Coroutine, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Final, Protocol

from moorage.core.meta import JsonObject
from moorage.node.pods.probe_actions import HandlerRunner, named_ports
from moorage.node.pods.record import ContainerRecord
from moorage.node.pods.status import is_sidecar
from moorage.process.supervision import spawn

HOOK_EXIT_WINDOW: Final = 1.0
"""If a container exits within this many seconds of its hook failing, its exit is taken to be the cause."""
DRAINED: Final = "POD_DRAINED"
"""Environment variable that tells a hook that traffic has already drained."""


class StoppingWorker(Protocol):
    """The part of a pod's worker that is needed to stop its containers."""

    pod_ip: str
    records: dict[str, ContainerRecord]
    updated: asyncio.Event

    @property
    def grace(self) -> float: ...

    def warn(self, reason: str, message: str) -> None: ...


@dataclass(frozen=True, slots=True)
class Deadline:
    """The end of a pod's grace period, hooks included. A later deletion may shorten it."""

    worker: StoppingWorker
    begun: float

    @classmethod
    def of(cls, worker: StoppingWorker) -> Deadline:
        """Start the grace period now."""
        return cls(worker, asyncio.get_running_loop().time())

    @property
    def left(self) -> float:
        """Seconds until SIGKILL."""
        return max(self.begun + self.worker.grace - asyncio.get_running_loop().time(), 0.0)

    async def over(self) -> None:
        """Wait until the grace period ends."""
        while (left := self.left) > 0:
            updated = self.worker.updated
            try:
                async with asyncio.timeout(left):
                    await updated.wait()
            except TimeoutError:
                continue


async def stop_pod(worker: StoppingWorker, *, drained: bool = False) -> None:
    """Stop the main containers in parallel, then sidecars in reverse order, within one grace period.

    Args:
        drained: traffic has stopped, so sleep-only hooks are skipped and other hooks get DRAINED.
    """
    deadline = Deadline.of(worker)
    plain = [record for record in worker.records.values() if not is_sidecar(record.container)]
    await asyncio.gather(*(stop_container(worker, record, deadline, drained=drained) for record in plain))
    sidecars = [record for record in worker.records.values() if is_sidecar(record.container)]
    for record in reversed(sidecars):
        await stop_container(worker, record, deadline, drained=drained)


async def stop_container(
    worker: StoppingWorker, record: ContainerRecord, deadline: Deadline, *, drained: bool = False
) -> None:
    run = record.run
    if run is None or run.ended.is_set():
        return
    if record.prober is not None:
        record.prober.stop()
    hook = (record.container.get("lifecycle") or {}).get("preStop")
    if hook and deadline.left > 0 and not (drained and only_waits(hook)):
        extra_env = {DRAINED: "1"} if drained else {}
        await _first_of(run.ended.wait(), _hook(worker, record, deadline, extra_env), deadline.over())
    if deadline.left > 0:
        run.signal(_stop_signal(record.container))
        await _first_of(run.ended.wait(), deadline.over())
    if not run.ended.is_set():
        run.signal(signal.SIGKILL)
        await run.ended.wait()


async def _hook(
    worker: StoppingWorker, record: ContainerRecord, deadline: Deadline, extra_env: Mapping[str, str]
) -> None:
    """Run the preStop hook, and emit an event if it fails for any reason but the container exiting."""
    run = record.run
    assert run is not None
    handler = record.container["lifecycle"]["preStop"]
    runner = HandlerRunner(worker.pod_ip, named_ports(record.container), run, extra_env)
    result = await runner.attempt(handler, deadline.left)
    if result.good:
        return
    with suppress(TimeoutError):  # the kernel kills the hook before the main process's exit is reported
        async with asyncio.timeout(min(HOOK_EXIT_WINDOW, deadline.left)):
            await run.ended.wait()
    if not run.ended.is_set():
        worker.warn("FailedPreStopHook", result.message)


def only_waits(hook: JsonObject) -> bool:
    """Whether a preStop hook does nothing but wait, as one that gives endpoints time to drain does."""
    argv = (hook.get("exec") or {}).get("command") or [""]
    return "sleep" in hook or (len(argv) == 2 and argv[0].rpartition("/")[2] == "sleep")


async def _first_of(*works: Coroutine[object, object, object]) -> None:
    """Wait for the first coroutine to finish, and cancel the rest."""
    tasks = [spawn(work, "stop-container") for work in works]
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


def _stop_signal(container: JsonObject) -> int:
    name = (container.get("lifecycle") or {}).get("stopSignal") or "SIGTERM"
    return int(signal.Signals[name]) if name in signal.Signals.__members__ else int(signal.SIGTERM)
