"""Run probes of outside services in the background, and keep their latest results.

A probe repeats by itself for as long as reconciles ask for it. It enqueues its resource only when the result changes,
so a steady probe costs no reconcile.
"""

import asyncio
import math
from collections.abc import Awaitable, Callable, Container
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Final, Protocol

from moorage.core.health import PROBE_AT, Check, Result, pending
from moorage.core.meta import JsonObject, Key, ResourceType, annotations_of
from moorage.process.supervision import log_failure, spawn

from .lockouts import Attempts, Credential, Lockouts

type Subject = tuple[ResourceType, Key]

INTERVAL: Final = 120.0
"""Default seconds between the runs of a probe."""
WAIT_SECONDS: Final = 2.0
"""Seconds that a reconcile waits for a probe. A later result enqueues the resource."""
_TIMEOUT: Final = 45.0


class _Objects(Protocol):
    def get(self, rt: ResourceType, key: Key) -> JsonObject | None: ...


class Context(Protocol):
    """The part of a reconcile's context that probes need."""

    @property
    def cache(self) -> _Objects: ...

    @property
    def wakers(self) -> Container[ResourceType]: ...

    def now(self) -> datetime: ...

    def enqueue(self, rt: ResourceType, key: Key) -> None: ...


@dataclass(frozen=True, slots=True)
class Probe:
    """A check that needs the network.

    Args:
        name: unique within its resource.
        run: turns every expected error into a result. A subclass of `Check` can carry details.
        inputs: the settings and credentials that `run` uses. A result for other inputs is discarded.
        credential: what `run` logs in with. After a result that `may_lock`, the probe waits for the account's backoff.
        lifetime: the seconds for which a result is reused, given the number of consecutive failures. Such a probe runs
            only on demand, for a reconcile that acts on a fresh result.
        timeout: None if `run` has its own time limits.
        interval: the most seconds between two runs, for a fault that is over sooner than the usual interval.
    """

    name: str
    run: Callable[[], Awaitable[Check]] = field(repr=False)
    inputs: object = field(repr=False)
    target: str = ""
    credential: Credential | None = None
    lifetime: Callable[[Check, int], float] | None = None
    timeout: float | None = _TIMEOUT
    interval: float = math.inf

    @property
    def is_on_demand(self) -> bool:
        return self.lifetime is not None


@dataclass
class _Entry:
    probe: Probe
    requested_at: str
    attempts: Attempts | None = None
    result: Check | None = None
    due: datetime | None = None
    in_use: bool = True
    is_late: bool = False
    was_retried: bool = False
    failures: int = 0
    running: asyncio.Task[None] | None = None
    timer: asyncio.TimerHandle | None = None

    def is_due(self, now: datetime) -> bool:
        if self.running is not None:
            return False
        if self.attempts and self.result and self.result.may_lock:
            return self.attempts.backoff(now) is None  # another resource may have tried the credential since
        return self.due is None or now >= self.due

    def cancel(self) -> None:
        if self.running is not None:
            self.running.cancel()
        if self.timer is not None:
            self.timer.cancel()


class Prober:
    """The probes of all resources. Without a running controller, a probe repeats only when it is asked for."""

    def __init__(self, interval: float = INTERVAL, lockouts: Lockouts | None = None) -> None:
        self.interval = interval
        self.lockouts = lockouts or Lockouts()
        self._entries: dict[Subject, dict[str, _Entry]] = {}

    async def check(self, ctx: Context, subject: Subject, probe: Probe, *, until_done: bool = False) -> Check:
        """Return the latest result, or a pending one. Only a probe that has no current result is waited for."""
        entry = self._entry(ctx, subject, probe)

        is_due = entry.is_due(ctx.now())
        if is_due:
            self._start(ctx, subject, entry)
        if entry.running is not None and (is_due or entry.result is None or probe.is_on_demand):
            await asyncio.wait({entry.running}, timeout=None if until_done else WAIT_SECONDS)
            entry.is_late = entry.running is not None

        return entry.result or pending(probe.name, probe.target)

    def latest(self, subject: Subject, name: str) -> Check | None:
        """Return a probe's last result, whatever its inputs were."""
        entry = self._entries.get(subject, {}).get(name)
        return entry.result if entry else None

    def retry_once(self, subject: Subject, name: str, now: datetime) -> None:
        """Make a probe due, even during a backoff. This works once for the same inputs."""
        entry = self._entries.get(subject, {}).get(name)
        if entry is None or entry.was_retried:
            return

        entry.was_retried = True
        entry.due = None
        if entry.attempts:
            entry.attempts.end_backoff(now)

    def suspend(self, subject: Subject) -> None:
        """Let each of a resource's probes lapse, unless it is asked for again."""
        for entry in self._entries.get(subject, {}).values():
            entry.in_use = False

    def forget(self, subject: Subject, name: str = "") -> None:
        """Stop one of a resource's probes, or all of them, and drop the results."""
        self.lockouts.forget(subject, name)

        entries = self._entries.get(subject, {})
        for found in [item for item in entries if name in ("", item)]:
            entries.pop(found).cancel()
        if not entries:
            self._entries.pop(subject, None)

    def stop(self) -> None:
        for subject in list(self._entries):
            self.forget(subject)

    def _entry(self, ctx: Context, subject: Subject, probe: Probe) -> _Entry:
        obj = ctx.cache.get(*subject)
        requested_at = annotations_of(obj).get(PROBE_AT, "") if obj else ""

        entries = self._entries.setdefault(subject, {})
        entry = entries.get(probe.name)
        if entry is not None and (entry.probe.inputs, entry.requested_at) != (probe.inputs, requested_at):
            entry.cancel()
            entry = None
        if entry is None:
            entry = entries[probe.name] = _Entry(probe, requested_at)

        entry.probe = probe
        entry.in_use = True
        if probe.credential:
            entry.attempts = self.lockouts.attempts(subject, obj, probe.name, probe.credential)
        return entry

    def _start(self, ctx: Context, subject: Subject, entry: _Entry) -> None:
        entry.cancel()
        entry.is_late = False
        entry.running = spawn(self._refresh(ctx, subject, entry), f"probe-{entry.probe.name}-{subject[1]}")

    def _repeat(self, ctx: Context, subject: Subject, entry: _Entry) -> None:
        entry.due = None
        if entry.in_use:
            self._start(ctx, subject, entry)

    async def _refresh(self, ctx: Context, subject: Subject, entry: _Entry) -> None:
        before = entry.result
        on_demand = entry.probe.is_on_demand
        found = await _attempt(ctx, entry)

        # One lost packet changes no verdict, so a second run confirms an outage: at once if a reconcile needs it.
        is_unconfirmed = found.result is Result.UNREACHABLE and entry.failures == 0
        if not is_unconfirmed:
            entry.result = found
        elif before is None or on_demand:
            entry.result = found = await _attempt(ctx, entry)

        delay = self._next_delay(entry, found, ctx.now())
        entry.due = ctx.now() + timedelta(seconds=delay)
        entry.running = None
        if subject[0] in ctx.wakers and not on_demand:
            entry.timer = asyncio.get_running_loop().call_later(delay, self._repeat, ctx, subject, entry)

        is_new_refusal = found.may_lock and entry.attempts is not None  # the status must store its count
        has_changed = entry.result != before or is_new_refusal
        if has_changed and (entry.is_late or not on_demand):
            ctx.enqueue(*subject)

    def _next_delay(self, entry: _Entry, found: Check, now: datetime) -> float:
        """Count the result. A new failure is tried again soon, because the server may only be restarting."""
        if found.may_lock and entry.attempts and (refusal := entry.attempts.backoff(now)):
            return (refusal.retry_at - now).total_seconds()

        entry.failures = 0 if found.result in (Result.PASSED, Result.UNTESTABLE) else entry.failures + 1
        if entry.probe.lifetime is not None:
            return entry.probe.lifetime(found, entry.failures)

        interval = min(self.interval, entry.probe.interval)
        usual = min(interval, entry.failures**2) if entry.failures else interval
        return max(usual, found.retry_after or 0.0)


async def _attempt(ctx: Context, entry: _Entry) -> Check:
    """Run a probe, or return its account's last refusal while that account is in backoff.

    The probes of one account run in turn, so that a wrong password costs one attempt in total.
    """
    attempts = entry.attempts
    if attempts is None:
        return await _run(entry.probe)

    async with attempts.lock:
        if refusal := attempts.backoff(ctx.now()):
            return refusal.cause

        found = await _run(entry.probe)
        if found.may_lock:
            attempts.refused(found, ctx.now())
        elif found.passed:
            attempts.accepted()
        return found


async def _run(probe: Probe) -> Check:
    try:
        async with asyncio.timeout(probe.timeout):
            return await probe.run()
    except TimeoutError:
        return Check(probe.name, Result.UNREACHABLE, "ProbeTimeout", f"the check {probe.name} timed out", probe.target)
    except Exception as error:  # noqa: BLE001  a library's error must not end the probing
        log_failure(f"probe-{probe.name}", error)
        message = f"the check {probe.name} failed unexpectedly; see Moorage's log on standard error"
        return Check(probe.name, Result.UNTESTABLE, "ProbeNotPossible", message, probe.target)
