"""Run probes of outside services in the background, and keep their latest results.

A probe repeats by itself for as long as reconciles ask for it. It enqueues its resource only when the result changes,
so a steady probe costs no reconcile.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Final, TypeAlias

from moorage.core.backoff import lockout_delay
from moorage.core.health import PROBE_AT, Check, Result, pending
from moorage.core.meta import Key, ResourceType, annotations_of
from moorage.supervision import log_failure, spawn

if TYPE_CHECKING:
    from .context import ReconcileContext

Subject: TypeAlias = tuple[ResourceType, Key]

INTERVAL: Final = 120.0
"""Default seconds between the runs of a probe."""
WAIT_SECONDS: Final = 2.0
"""Seconds that a reconcile waits for a probe. A later result enqueues the resource."""
_TIMEOUT: Final = 45.0


@dataclass(frozen=True, slots=True)
class Probe:
    """A check that needs the network.

    Args:
        name: unique within its resource.
        run: turns every expected error into a result.
        inputs: the settings and credentials that `run` uses. A result for other inputs is discarded.
        lockout_reasons: the reasons of a refused password, which would lock an account if it were repeated often.
        also_enqueues: other resources whose reconciles read the result.
    """

    name: str
    run: Callable[[], Awaitable[Check]] = field(repr=False)
    inputs: object = field(repr=False)
    target: str = ""
    lockout_reasons: tuple[str, ...] = ()
    also_enqueues: tuple[Subject, ...] = ()


@dataclass
class _Entry:
    probe: Probe
    requested_at: str
    result: Check | None = None
    due: datetime | None = None
    in_use: bool = True
    failures: int = 0
    refused_passwords: int = 0
    running: asyncio.Task[None] | None = None
    timer: asyncio.TimerHandle | None = None

    def cancel(self) -> None:
        if self.running is not None:
            self.running.cancel()
        if self.timer is not None:
            self.timer.cancel()


class Prober:
    """The probes of all resources. Without a running controller, a probe repeats only when it is asked for."""

    def __init__(self, interval: float = INTERVAL) -> None:
        self.interval = interval
        self._entries: dict[Subject, dict[str, _Entry]] = {}

    async def check(self, ctx: ReconcileContext, subject: Subject, probe: Probe) -> Check:
        """Return the latest result, or a pending one. Only a probe that has no current result is waited for."""
        entry = self._entry(ctx, subject, probe)

        is_due = entry.running is None and (entry.due is None or ctx.now() >= entry.due)
        if is_due:
            self._start(ctx, subject, entry)
        if entry.running is not None and (is_due or entry.result is None):
            await asyncio.wait({entry.running}, timeout=WAIT_SECONDS)

        return entry.result or pending(probe.name, probe.target)

    def suspend(self, subject: Subject) -> None:
        """Let each of a resource's probes lapse, unless it is asked for again."""
        for entry in self._entries.get(subject, {}).values():
            entry.in_use = False

    def forget(self, subject: Subject, name: str = "") -> None:
        """Stop one of a resource's probes, or all of them, and drop the results."""
        entries = self._entries.get(subject, {})
        for found in [item for item in entries if name in ("", item)]:
            entries.pop(found).cancel()
        if not entries:
            self._entries.pop(subject, None)

    def stop(self) -> None:
        for subject in list(self._entries):
            self.forget(subject)

    def _entry(self, ctx: ReconcileContext, subject: Subject, probe: Probe) -> _Entry:
        obj = ctx.cache.get(*subject)
        requested_at = annotations_of(obj).get(PROBE_AT, "") if obj else ""

        entry = self._entries.get(subject, {}).get(probe.name)
        if entry is None or (entry.probe.inputs, entry.requested_at) != (probe.inputs, requested_at):
            self.forget(subject, probe.name)
            entry = self._entries.setdefault(subject, {})[probe.name] = _Entry(probe, requested_at)

        entry.probe = probe
        entry.in_use = True
        return entry

    def _start(self, ctx: ReconcileContext, subject: Subject, entry: _Entry) -> None:
        entry.cancel()
        entry.running = spawn(self._refresh(ctx, subject, entry), f"probe-{entry.probe.name}-{subject[1]}")

    def _repeat(self, ctx: ReconcileContext, subject: Subject, entry: _Entry) -> None:
        entry.due = None
        if entry.in_use:
            self._start(ctx, subject, entry)

    async def _refresh(self, ctx: ReconcileContext, subject: Subject, entry: _Entry) -> None:
        before = entry.result
        found = await _run(entry.probe)
        if before is None and found.result is Result.UNREACHABLE:
            found = await _run(entry.probe)

        # One lost packet changes no verdict, so the next run has to confirm an outage.
        is_unconfirmed = before is not None and found.result is Result.UNREACHABLE and entry.failures == 0
        if not is_unconfirmed:
            entry.result = found

        delay = self._next_delay(entry, found)
        entry.due = ctx.now() + timedelta(seconds=delay)
        entry.running = None
        if subject[0] in ctx.wakers:
            entry.timer = asyncio.get_running_loop().call_later(delay, self._repeat, ctx, subject, entry)

        if entry.result != before:
            for resource, key in (subject, *entry.probe.also_enqueues):
                ctx.enqueue(resource, key)

    def _next_delay(self, entry: _Entry, found: Check) -> float:
        """Count the result. A new failure is tried again soon, because the server may only be restarting."""
        if found.reason in entry.probe.lockout_reasons:
            entry.refused_passwords += 1
            return lockout_delay(entry.refused_passwords).total_seconds()

        if found.passed:
            entry.refused_passwords = 0
        if found.result in (Result.PASSED, Result.UNTESTABLE):
            entry.failures = 0
            return self.interval

        entry.failures += 1
        return float(min(self.interval, entry.failures**2))


async def _run(probe: Probe) -> Check:
    try:
        async with asyncio.timeout(_TIMEOUT):
            return await probe.run()
    except TimeoutError:
        return Check(probe.name, Result.UNREACHABLE, "ProbeTimeout", f"the check {probe.name} timed out", probe.target)
    except Exception as error:  # noqa: BLE001  a library's error must not end the probing
        log_failure(f"probe-{probe.name}", error)
        message = f"the check {probe.name} failed unexpectedly; see the operator's log"
        return Check(probe.name, Result.UNTESTABLE, "ProbeNotPossible", message, probe.target)
