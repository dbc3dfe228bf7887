"""Run one kind's watches, queue and workers.

Each key is reconciled by one worker at a time. An exception is logged, counted and retried with backoff.
"""

import asyncio
import random
import time
from collections.abc import Callable, Collection
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import partial
from typing import Any, Final

import structlog

from moorage.core.backoff import Backoff
from moorage.core.errors import MoorageError
from moorage.core.meta import JsonObject, Key, is_terminating, key_of, status_of
from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.http.client import observe_unanswered_writes
from moorage.kube.errors import Conflict
from moorage.process.supervision import supervise

from .backlog import Limits, Priority
from .clusters.placement import is_built_in
from .clusters.registry import Clusters
from .context import ReconcileContext
from .late_requests import LATE_REQUEST_BOUND
from .lazy_cache import METADATA_ONLY, Stub
from .lease import NotLeading
from .metrics import Metrics
from .queue import Queue
from .reconciler import Reconciler, RecordEvent
from .reflector import Listener
from .spec import ControllerSpec, Watch, declared_change
from .status_copy import has_regressed

_log = structlog.get_logger("moorage.controller")
_MANY_KEYS: Final = 100
"""An event that enqueues more, such as a change of a server's status, must not delay the edit of a single object."""
_BACKGROUND_PAUSE: Final = 0.02
"""Seconds between background reconciles while a change is in progress, each step of which would wait for one."""
_DEADLINE_LEAD: Final = 60.0
"""Seconds before a deadline from which its timer has priority. An object has one timer, which also starts its polls."""
_MISSED_DEADLINE: Final = timedelta(days=1)
"""A deadline that is this recent may have passed while no operator ran."""


@dataclass(frozen=True, slots=True)
class Pace:
    """Concurrent reconciles, the resync interval and reconcile timeout in seconds, and the retry backoff."""

    workers: int = 8  # matches the HTTP client's limit per server
    resync: float = 600.0
    reconcile_timeout: float = 300.0
    backoff: Backoff = Backoff()  # noqa: RUF009  frozen

    @property
    def retention(self) -> float:
        """Seconds for which an unread object stays loaded. Within them, every resource is reconciled."""
        return 1.5 * self.resync


_PACE = Pace()


class Controller:
    """Reconciles one kind while this process is the leader."""

    def __init__(
        self,
        spec: ControllerSpec[Any, Any],
        ctx: ReconcileContext,
        metrics: Metrics,
        *,
        record_event: RecordEvent,
        pace: Pace = _PACE,
        clusters: Clusters | None = None,
    ) -> None:
        self.spec = spec
        self.ctx = ctx
        self.pace = pace
        self._shared_metrics = metrics
        self._metrics = metrics.controller(spec.name, pace.workers)
        limits = Limits.for_workers(pace.workers)
        self.queue = Queue(backoff=pace.backoff, watcher=self._metrics, limits=limits, server_of=self._server_of)
        self._event_priority = Priority.CHANGE
        metrics.watch_queue(spec.name, self.queue)
        self.reconciler = Reconciler(spec, ctx, record_event, clusters)
        self._clusters = clusters
        self._ends: list[Callable[[], None]] = []
        self._tasks: list[asyncio.Task[None]] = []

    def start(self) -> None:
        """Start the workers and enqueue every existing object."""
        cache = self.ctx.cache
        self.ctx.wakers[self.spec.kind.resource] = self.queue.add_after

        # A subscription first reports every existing object, which is no change.
        self._event_priority = Priority.BACKGROUND
        own = cache.reflector(self.spec.kind.resource)
        self._ends.append(own.subscribe(self._own_changed))
        self._ends.append(own.subscribe(self._update_status_metrics))
        for watch in self.spec.watches:
            self._ends.append(cache.reflector(watch.resource).subscribe(self._listener(watch, self.ctx)))
        self._event_priority = Priority.CHANGE

        for obj in cache.list(self.spec.kind.resource):
            self._schedule_deadline(key_of(obj), self.ctx.now() - _MISSED_DEADLINE)

        if self._clusters is not None and self.spec.placement is not None:
            self._clusters.listeners.append(self._watch_target)
        names = [f"{self.spec.name}-{number}" for number in range(self.pace.workers)]
        self._tasks = [supervise(self._work, name) for name in names]
        self._tasks.append(supervise(self._resync, f"{self.spec.name}-resync"))

    async def stop(self, grace: float) -> None:
        """Stop taking work, and cancel the reconciles that are still running after `grace` seconds."""
        while self._ends:
            self._ends.pop()()
        for obj in self.ctx.cache.list(self.spec.kind.resource):  # only the leader's values stay current
            self._update_status_metrics(obj, None)

        self.queue.close()
        if not self._tasks:
            return
        self._tasks[-1].cancel()
        _, late = await asyncio.wait(self._tasks, timeout=grace)
        for task in late:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def expect_late_requests(self, keys: Collection[Key]) -> None:
        """Compare these objects with their remote servers until no unanswered write can take effect."""
        if keys and self.spec.forget_reads is not None:
            _log.info(
                "expecting late requests", controller=self.spec.name, objects=len(keys), seconds=LATE_REQUEST_BOUND
            )
            self.ctx.late_requests.expect(self.spec.kind.resource, keys, self._compare_again)

    def _compare_again(self, key: Key) -> None:
        obj = self.ctx.cache.get(self.spec.kind.resource, key)
        if obj is not None and self.spec.forget_reads is not None:
            self.spec.forget_reads(self.ctx, obj)
            self.queue.add(key, Priority.CHANGE if is_terminating(obj) else Priority.BACKGROUND)

    def _own_changed(self, old: JsonObject | None, new: JsonObject | None) -> None:
        if declared_change(old, new) or has_regressed(old, new):
            obj = new or old or {}
            self.queue.add(key_of(obj), Priority.CHANGE if _has_unseen_change(obj) else self._event_priority)

    def _update_status_metrics(self, old: JsonObject | None, new: JsonObject | None) -> None:
        if old is not None and new is not None and old.get("status") == new.get("status"):
            return

        if new is not None:
            self._shared_metrics.show_status(self.spec.kind.kind, new)
        elif old is not None:
            self._shared_metrics.drop_status(self.spec.kind.kind, old)

    def _server_of(self, key: Key) -> str:
        obj = self.ctx.cache.get(self.spec.kind.resource, key)
        return self.spec.server(obj, self.ctx.cache) if obj else ""

    def _watch_target(self, ctx: ReconcileContext) -> None:
        """Subscribe to a target cluster's caches. The subscriptions end with its connection."""
        for watch in self.spec.watches:
            if is_built_in(watch.resource.group):
                ctx.cache.reflector(watch.resource).subscribe(self._listener(watch, ctx))

    def _listener(self, watch: Watch, ctx: ReconcileContext) -> Listener:
        def changed(old: JsonObject | None, new: JsonObject | None) -> None:
            trimmed = watch.resource not in METADATA_ONLY and (isinstance(old, Stub) or isinstance(new, Stub))
            if not (trimmed or watch.relevant(old, new)):
                return

            keys = self._on_watch_event(watch, ctx, old, new)
            priority = Priority.BACKGROUND if len(keys) > _MANY_KEYS else self._event_priority
            for key in keys:
                self.queue.add_after(key, watch.delay_for(key, self.ctx.cache), priority)

        return changed

    def _on_watch_event(
        self, watch: Watch, ctx: ReconcileContext, old: JsonObject | None, new: JsonObject | None
    ) -> Collection[Key]:
        """Map both versions of an object to keys, so that a changed reference enqueues its old and new target."""
        found = dict.fromkeys(watch.keys_of_change(old, new, ctx.cache))
        for obj in (old, new):
            if obj is not None:
                found.update(dict.fromkeys(watch.keys(obj, ctx.cache)))

        changed = (watch.resource, key_of(new or old or {}))
        keys = [key for key in found if (changed, (self.spec.kind.resource, key)) not in ctx.cache.writing]
        return [key for key in keys if self._cluster_of(key) == ctx.cluster] if ctx.cluster else keys

    def _cluster_of(self, key: Key) -> str:
        obj = self.ctx.cache.get(self.spec.kind.resource, key)
        placement = self.spec.placement
        return placement.cluster(obj, self.ctx.cache) if obj and placement else ""

    async def _resync(self) -> None:
        while True:
            await asyncio.sleep(self.pace.resync * (0.9 + 0.2 * random.random()))  # noqa: S311
            self.resync_now()

    def resync_now(self) -> None:
        """Enqueue each object soon, unless its own timer reconciles it at least once per resync interval."""
        for key in map(key_of, self.ctx.cache.list(self.spec.kind.resource)):
            if not self.queue.repeats_within(key, self.pace.resync):
                delay = self.pace.resync * 0.1 * random.random()  # noqa: S311
                self.queue.add_after(key, delay, Priority.BACKGROUND)

    async def _work(self) -> None:
        while (key := await self.queue.get()) is not None:
            began = time.monotonic()
            started_at = self.ctx.now()
            try:
                result = await self._reconcile(key)
                self._metrics.passed(result, time.monotonic() - began)
                self._schedule_probe(key)
                self._schedule_deadline(key, started_at)

                # A reconcile that reads only caches never suspends, so a resync would block the watches until it ends.
                await asyncio.sleep(_BACKGROUND_PAUSE if self.queue.delays_a_change(key) else 0)
            finally:
                self.queue.done(key)

    async def _reconcile(self, key: Key) -> str:
        """Reconcile a key and requeue it as needed. Return the metric's result label."""
        try:
            with observe_unanswered_writes(partial(self.expect_late_requests, (key,))):
                async with asyncio.timeout(self.pace.reconcile_timeout):
                    outcome = await self.reconciler(key)
        except Conflict as error:
            self._log(key).info("stale object, retrying", error=str(error), after=self._retry(key))
            return "requeue"
        except NotLeading as error:
            self._log(key).info("reconcile abandoned", error=str(error))
            return "requeue"
        except (MoorageError, TimeoutError) as error:
            why = str(error) or "the reconcile timed out"
            self._log(key).warning("reconcile failed", error=why, type=type(error).__name__, after=self._retry(key))
            return "error"
        except Exception:  # noqa: BLE001  logged and retried
            self._log(key).exception("unexpected error in a reconcile", after=self._retry(key))
            return "error"
        return self._follow(key, outcome)

    def _schedule_probe(self, key: Key) -> None:
        """Queue a resource again after the probe interval, if its reconcile runs probes.

        A stalled edit or a long backoff must not let the verdict go stale.
        """
        obj = self.ctx.cache.get(self.spec.kind.resource, key)
        if obj is not None and self.spec.reconcile_probes(obj):
            self.queue.add_after(key, self.ctx.probes.interval, Priority.BACKGROUND)

    def _schedule_deadline(self, key: Key, since: datetime) -> None:
        """Queue a resource for its first deadline after `since`, which may have passed already."""
        obj = self.ctx.cache.get(self.spec.kind.resource, key)
        deadlines = self.spec.deadlines(obj, self.ctx.cache) if obj else ()
        first = min((deadline for deadline in deadlines if deadline > since), default=None)
        if first is None:
            return

        seconds = (first - self.ctx.now()).total_seconds()
        if seconds <= _DEADLINE_LEAD:
            self.queue.add_after(key, seconds, Priority.CHANGE)
        else:
            self.queue.add_after(key, min(seconds - _DEADLINE_LEAD / 2, self.pace.resync), Priority.BACKGROUND)

    def _retry(self, key: Key) -> float:
        """Queue the key again, and return the delay, rounded for the log."""
        return round(self.queue.retry(key, self.queue.priority(key)), 3)

    def _log(self, key: Key) -> Any:
        return _log.bind(controller=self.spec.name, object=str(key))

    def _follow(self, key: Key, outcome: Outcome) -> str:
        match outcome:
            case Failed(reason=reason, message=message):
                delay = self._retry(key)
                self._log(key).warning("reconcile failed", reason=reason, error=message, after=delay)
                return "error"
            case Done(after=after) | Waiting(after=after) if after is not None and after <= 0:
                self._retry(key)  # with backoff, so that an object that never progresses cannot hog the loop
                return "requeue"
            case Done(after=after) | Waiting(after=after):
                self.queue.forget(key)
                if after is None:
                    return "success"

                priority = Priority.BACKGROUND if isinstance(outcome, Done) else self.queue.priority(key)
                self.queue.add_after(key, after, priority)
                return "requeue_after"
            case Stalled():
                self.queue.forget(key)
                return "success"


def _has_unseen_change(obj: JsonObject) -> bool:
    """Whether the object was created, edited or deleted since its last reconcile, as while no operator ran."""
    observed = status_of(obj).get("observedGeneration")
    return is_terminating(obj) or observed != obj["metadata"].get("generation")
