"""A Prometheus collector for per-object metrics.

prometheus_client's own series are slow to create, and removing one object's series scans all of them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Literal

from prometheus_client import REGISTRY, CollectorRegistry
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily
from prometheus_client.registry import Collector

Labels = tuple[str, ...]


class Series(Collector):
    """One metric.

    Args:
        name: without `_total`.
        of: the labels that identify an object. Each method takes their values first.
        more: further labels, whose values come last.
    """

    def __init__(
        self,
        kind: Literal["gauge", "counter"],
        name: str,
        doc: str,
        of: Labels,
        more: Labels = (),
        *,
        registry: CollectorRegistry = REGISTRY,
    ) -> None:
        self._kind, self._name, self._doc, self.labels = kind, name, doc, (*of, *more)
        self._values: dict[Labels, dict[Labels, float]] = {}
        registry.register(self)

    def set(self, of: Labels, value: float, *more: str) -> None:
        self._values.setdefault(of, {})[more] = value

    def inc(self, of: Labels, *more: str, by: float = 1.0) -> None:
        found = self._values.setdefault(of, {})
        found[more] = found.get(more, 0.0) + by

    def begin(self, of: Labels, *more: str) -> None:
        """Create a sample at zero unless it exists."""
        self._values.setdefault(of, {}).setdefault(more, 0.0)

    def drop(self, of: Labels) -> None:
        """Remove all samples of an object."""
        self._values.pop(of, None)

    def describe(self) -> Iterator[CounterMetricFamily | GaugeMetricFamily]:
        family = CounterMetricFamily if self._kind == "counter" else GaugeMetricFamily
        yield family(self._name, self._doc, labels=self.labels)

    def collect(self) -> Iterator[CounterMetricFamily | GaugeMetricFamily]:
        for family in self.describe():
            for of, found in self._values.items():
                for more, value in found.items():
                    family.add_metric((*of, *more), value)
            yield family
