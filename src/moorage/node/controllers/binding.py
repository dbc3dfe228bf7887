"""The scheduler: binds unscheduled pods, such as those from `kubectl run`, to the only node.

Pods that name another scheduler or have scheduling gates are skipped.
"""

from moorage.core.meta import JsonObject, is_terminating
from moorage.kube.resources import PODS
from moorage.node.api import Api
from moorage.node.controllers.loop import Controller
from moorage.runtime.spec import Event

_OURS = (None, "", "default-scheduler")


def controller(node: str) -> Controller:

    async def reconcile(api: Api, pod: JsonObject) -> float | None:
        if waits_for_a_node(pod):
            await api.bind(pod, node)
            name = f"{pod['metadata']['namespace']}/{pod['metadata']['name']}"
            api.record_event(pod, Event("Normal", "Scheduled", f"Successfully assigned {name} to {node}"))
        return None

    return Controller(PODS, reconcile)


def waits_for_a_node(pod: JsonObject) -> bool:
    spec = pod["spec"]
    free = not spec.get("nodeName") and not spec.get("schedulingGates")
    return bool(free and spec.get("schedulerName") in _OURS and not is_terminating(pod))
