"""Allow only one pod with given labels in the whole cluster, even while it terminates.

A Deployment replaces a deleted or evicted pod at once, whatever its strategy. A required anti-affinity keeps the
replacement unscheduled, because the scheduler counts terminating pods for it. That needs no running operator.
"""

from collections.abc import Mapping
from typing import Final

from moorage.core.meta import JsonObject
from moorage.core.selectors import LabelSelector, from_wire

_WHOLE_CLUSTER: Final = "kubernetes.io/os"
"""A topology key with the same value on every node that can run the pod."""
_REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"


def add_exclusion(pod_spec: JsonObject, labels: Mapping[str, str]) -> None:
    """Add the anti-affinity term to those that the pod has."""
    term = {"labelSelector": {"matchLabels": dict(labels)}, "topologyKey": _WHOLE_CLUSTER}
    declared = _anti_affinity(pod_spec)
    anti_affinity = {**declared, _REQUIRED: [*(declared.get(_REQUIRED) or ()), term]}
    pod_spec["affinity"] = {**pod_spec.get("affinity", {}), "podAntiAffinity": anti_affinity}


def exclusions(pod_spec: JsonObject) -> list[LabelSelector]:
    """Select the pods of its namespace that this pod must wait for."""
    return [
        from_wire(term["labelSelector"])
        for term in _anti_affinity(pod_spec).get(_REQUIRED) or ()
        if term.get("topologyKey") == _WHOLE_CLUSTER and term.get("labelSelector")
    ]


def _anti_affinity(pod_spec: JsonObject) -> JsonObject:
    return (pod_spec.get("affinity") or {}).get("podAntiAffinity") or {}
