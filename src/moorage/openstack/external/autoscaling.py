"""Let a HorizontalPodAutoscaler choose the number of API pods."""

from typing import Final

from moorage.core.conditions import find, from_wire
from moorage.core.meta import JsonObject, annotations_of, status_of
from moorage.openstack.kinds import DEPLOYMENT
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Autoscaling
from moorage.runtime.children import Ensure, HandOver
from moorage.runtime.pipeline import Satisfied

from .feature import Feature, Need
from .kinds import HPA

_AUTOSCALED: Final = "moorage.internal/autoscaled"


def autoscaler_feature(instance: ServiceInstance, settings: Autoscaling | None, replicas: int) -> Feature:
    if settings is None:
        return Feature("HPAReady", "spec.autoscaling", unwanted=((HPA, instance.name),))
    targets = {"cpu": settings.target_cpu_utilization, "memory": settings.target_memory_utilization}
    spec: JsonObject = {
        "scaleTargetRef": {"apiVersion": DEPLOYMENT.api_version, "kind": DEPLOYMENT.kind, "name": instance.name},
        "minReplicas": settings.min_replicas or replicas,
        "maxReplicas": settings.max_replicas,
        "metrics": [
            {
                "type": "Resource",
                "resource": {"name": name, "target": {"type": "Utilization", "averageUtilization": value}},
            }
            for name, value in targets.items()
            if value is not None
        ],
    }
    if settings.behavior:
        spec["behavior"] = settings.behavior
    need = Need(HPA, instance.name, "HPANotScaling", {**instance.child(HPA), "spec": spec}, _cannot_scale)
    return Feature("HPAReady", "spec.autoscaling", (need,), Satisfied("HPAReady"))


def _cannot_scale(autoscaler: JsonObject) -> str:
    """Explain why the autoscaler cannot scale, or return "".

    Missing metrics do not count: they are missing during every rollout, and the pods serve regardless.
    """
    able = find(from_wire(status_of(autoscaler).get("conditions")), "AbleToScale")
    return f"cannot scale: {able.message}" if able is not None and able.status == "False" else ""


def autoscaled(deployment: JsonObject, live: JsonObject | None) -> tuple[HandOver | Ensure, ...]:
    """Apply a Deployment without its replica count. Just leaving the field out would reset it to one."""
    spec = {name: value for name, value in deployment["spec"].items() if name != "replicas"}
    metadata = {
        **deployment["metadata"],
        "annotations": {**deployment["metadata"].get("annotations", {}), _AUTOSCALED: "true"},
    }
    apply = Ensure(DEPLOYMENT, {**deployment, "metadata": metadata, "spec": spec})
    if live is None or _AUTOSCALED in annotations_of(live):
        return (apply,)
    return (HandOver(DEPLOYMENT, live, {"spec": {"replicas": live["spec"]["replicas"]}}), apply)
