"""Operator metrics, named as in controller-runtime.

Labels never contain messages. Only the `moorage_resource_` metrics name reconciled objects.
"""

import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Literal

from prometheus_client import REGISTRY, CollectorRegistry, Counter, Gauge, Histogram, generate_latest
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from moorage import __version__
from moorage.core.edits import held_change_of
from moorage.core.health import health_of
from moorage.core.meta import JsonObject, key_of

from .queue import Queue
from .series import Labels, Series

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"

_RECONCILE_BUCKETS = (
    0.005, 0.01, 0.025, 0.05, 0.1, 0.15, 0.2, 0.25, 0.3, 0.35, 0.4, 0.45, 0.5, 0.6, 0.7, 0.8, 0.9, 1.0,
    1.25, 1.5, 1.75, 2.0, 2.5, 3.0, 3.5, 4.0, 4.5, 5.0, 6.0, 7.0, 8.0, 9.0, 10.0, 15.0, 20.0, 25.0, 30.0, 40.0, 50.0,
    60.0,
)  # fmt: skip
_QUEUE_BUCKETS = (1e-8, 1e-7, 1e-6, 1e-5, 1e-4, 1e-3, 1e-2, 0.1, 1.0, 10.0, 100.0, 1000.0)

RESULTS = ("success", "requeue", "requeue_after", "error")


class Metrics:
    def __init__(self) -> None:
        self.registry = CollectorRegistry(auto_describe=True)
        self._queues: dict[str, Queue] = {}
        factory = _Factory(self.registry)

        self.info = factory.gauge(
            "moorage_operator_info", "Always 1. Distinguishes Moorage from other Kubernetes controllers.", "version"
        )
        self.info.labels(__version__).set(1)

        self.reconciles = factory.counter(
            "controller_runtime_reconcile", "Reconciles by controller and result.", "controller", "result"
        )
        self.errors = factory.counter("controller_runtime_reconcile_errors", "Failed reconciles.", "controller")
        self.seconds = factory.histogram(
            "controller_runtime_reconcile_time_seconds", "Reconcile duration.", _RECONCILE_BUCKETS, "controller"
        )
        self.active = factory.series("gauge", "controller_runtime_active_workers", "Active workers.", "controller")
        self.workers = factory.gauge(
            "controller_runtime_max_concurrent_reconciles", "Maximum concurrent reconciles.", "controller"
        )

        self.depth = factory.series("gauge", "workqueue_depth", "Current queue depth.", "name")
        self.adds = factory.series("counter", "workqueue_adds", "Keys that were added.", "name")
        self.retries = factory.counter("workqueue_retries", "Keys requeued with backoff.", "name")
        self.waited = factory.histogram(
            "workqueue_queue_duration_seconds", "How long a key waits.", _QUEUE_BUCKETS, "name"
        )
        self.worked = factory.histogram(
            "workqueue_work_duration_seconds", "How long a worker holds a key.", _QUEUE_BUCKETS, "name"
        )

        self.requests = factory.series(
            "counter", "rest_client_requests", "Requests to the API server per code.", "code", "method", "host"
        )
        self.leading = factory.gauge("leader_election_master_status", "1 while this process is the leader.", "name")
        self.watch_failures = factory.counter(
            "moorage_watch_failures",
            "Lists and watches of the API server that failed, by cause: silent or error.",
            "resource",
            "cause",
        )
        self.events_dropped = factory.counter(
            "moorage_events_dropped", "Events that were not written, by cause.", "cause"
        )
        self.target_cluster_up = factory.gauge(
            "moorage_target_cluster_up",
            "1 while a namespace's resources can use their target cluster.",
            "target_cluster",
            "namespace",
        )
        self.reviews = factory.counter(
            "controller_runtime_webhook_requests", "Admission reviews per webhook and code.", "webhook", "code"
        )
        self.registry.register(_Unfinished(self._queues))

        self.health = factory.resource_gauge(
            "moorage_resource_health", "1 for a resource's health: Working, Failing or Unknown.", "verdict", "reason"
        )
        self.held = factory.resource_gauge("moorage_resource_change_held", "1 while a change is held back.", "cause")

    def show_status(self, kind: str, obj: JsonObject) -> None:
        """Copy the stored status, so that the alerts agree with the commands."""
        self.drop_status(kind, obj)

        health = health_of(obj)
        self.health.set((kind, *key_of(obj)), 1, health.verdict.value, health.reason)
        if held := held_change_of(obj):
            self.held.set((kind, *key_of(obj)), 1, held.cause)

    def drop_status(self, kind: str, obj: JsonObject) -> None:
        self.health.drop((kind, *key_of(obj)))
        self.held.drop((kind, *key_of(obj)))

    def text(self) -> bytes:
        """Render these metrics and those of the global registry."""
        return generate_latest(self.registry) + generate_latest(REGISTRY)

    def controller(self, name: str, workers: int) -> ControllerMetrics:
        """Create a controller's series, starting at zero."""
        self.workers.labels(name).set(workers)
        for series in (self.active, self.depth, self.adds):
            series.begin((name,))
        return ControllerMetrics(self, name)

    def watch_queue(self, name: str, queue: Queue) -> None:
        self._queues[name] = queue

    def watch_observer(self, resource: str) -> Callable[[str], None]:
        """Create the callback for `Reflector.on_failure`, which counts watch failures.

        The series start at zero, so that `increase` sees the first failure.
        """
        counters = {cause: self.watch_failures.labels(resource, cause) for cause in ("silent", "error")}
        return lambda cause: counters[cause].inc()

    def client_observer(self, host: str) -> Callable[[str, int], None]:
        """Create the callback for `kube.Client.observe`, which counts requests."""

        @cache
        def labels(method: str, status: int) -> Labels:
            return str(status) if status else "<error>", method, host

        return lambda method, status: self.requests.inc(labels(method, status))


class ControllerMetrics:
    """One controller's metrics, and its `QueueWatcher`. Series are looked up once, because every reconcile updates
    them.
    """

    def __init__(self, metrics: Metrics, name: str) -> None:
        self._results = {result: metrics.reconciles.labels(name, result) for result in RESULTS}
        self._errors = metrics.errors.labels(name)
        self._seconds = metrics.seconds.labels(name)
        self._name = (name,)
        self._all = metrics
        self._retries = metrics.retries.labels(name)
        self._waited = metrics.waited.labels(name)
        self._worked = metrics.worked.labels(name)

    def added(self, depth: int) -> None:
        self._all.adds.inc(self._name)
        self._all.depth.set(self._name, depth)

    def retried(self) -> None:
        self._retries.inc()

    def taken(self, depth: int, waited: float) -> None:
        self._all.depth.set(self._name, depth)
        self._waited.observe(waited)
        self._all.active.inc(self._name)

    def finished(self, worked: float) -> None:
        self._all.active.inc(self._name, by=-1.0)
        self._worked.observe(worked)

    def passed(self, result: str, seconds: float) -> None:
        """Count a finished reconcile. `result` is one of RESULTS."""
        self._results[result].inc()
        self._seconds.observe(seconds)
        if result == "error":
            self._errors.inc()


@dataclass(frozen=True)
class _Factory:
    registry: CollectorRegistry

    def counter(self, name: str, doc: str, *labels: str) -> Counter:
        return Counter(name, doc, labels, registry=self.registry)

    def series(self, kind: Literal["gauge", "counter"], name: str, doc: str, *labels: str) -> Series:
        """Register a metric for values that change with every reconcile or request.

        It has a third of the cost of a library metric.
        """
        return Series(kind, name, doc, labels, registry=self.registry)

    def resource_gauge(self, name: str, doc: str, *labels: str) -> Series:
        return Series("gauge", name, doc, ("kind", "namespace", "name"), labels, registry=self.registry)

    def gauge(self, name: str, doc: str, *labels: str) -> Gauge:
        return Gauge(name, doc, labels, registry=self.registry)

    def histogram(self, name: str, doc: str, buckets: Iterable[float], *labels: str) -> Histogram:
        return Histogram(name, doc, labels, registry=self.registry, buckets=tuple(buckets))


class _Unfinished(Collector):
    """Measures work in progress at scrape time, so that a stuck worker is visible."""

    def __init__(self, queues: Mapping[str, Queue]) -> None:
        self._queues = queues

    def collect(self) -> Iterator[Metric]:
        total = GaugeMetricFamily(
            "workqueue_unfinished_work_seconds", "Seconds of work in progress, summed.", labels=["name"]
        )
        longest = GaugeMetricFamily(
            "workqueue_longest_running_processor_seconds", "Seconds of the longest work in progress.", labels=["name"]
        )
        for name, queue in self._queues.items():
            now = time.monotonic()
            ages = [now - began for began in queue.working().values()]
            total.add_metric([name], sum(ages))
            longest.add_metric([name], max(ages, default=0.0))
        yield total
        yield longest
