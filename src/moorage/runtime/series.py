"""A Prometheus collector for per-object metrics.

prometheus_client's own series are slow to create, and removing one object's series scans all of them.
"""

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
        object_labels: the labels that identify an object. Each method takes their values first.
        extra_labels: further labels, whose values come last.
    """

    def __init__(
        self,
        kind: Literal["gauge", "counter"],
        name: str,
        doc: str,
        object_labels: Labels,
        extra_labels: Labels = (),
        *,
        registry: CollectorRegistry = REGISTRY,
    ) -> None:
        self._kind = kind
        self._name = name
        self._doc = doc
        self.labels = (*object_labels, *extra_labels)
        self._values: dict[Labels, dict[Labels, float]] = {}
        registry.register(self)

    def __contains__(self, object_values: Labels) -> bool:
        """Whether an object has any samples."""
        return object_values in self._values

    def set(self, object_values: Labels, value: float, *extra_values: str) -> None:
        self._values.setdefault(object_values, {})[extra_values] = value

    def inc(self, object_values: Labels, *extra_values: str, by: float = 1.0) -> None:
        samples = self._values.setdefault(object_values, {})
        samples[extra_values] = samples.get(extra_values, 0.0) + by

    def begin(self, object_values: Labels, *extra_values: str) -> None:
        """Create a sample at zero unless it exists."""
        self._values.setdefault(object_values, {}).setdefault(extra_values, 0.0)

    def drop(self, object_values: Labels) -> None:
        self._values.pop(object_values, None)

    def describe(self) -> Iterator[CounterMetricFamily | GaugeMetricFamily]:
        family = CounterMetricFamily if self._kind == "counter" else GaugeMetricFamily
        yield family(self._name, self._doc, labels=self.labels)

    def collect(self) -> Iterator[CounterMetricFamily | GaugeMetricFamily]:
        for family in self.describe():
            for object_values, samples in self._values.items():
                for extra_values, value in samples.items():
                    family.add_metric((*object_values, *extra_values), value)
            yield family
