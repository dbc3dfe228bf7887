"""Maintain PodDisruptionBudget status. The embedded node never evicts pods."""

import math
from collections.abc import Sequence

from moorage.core.meta import JsonObject, key_of
from moorage.core.selectors import from_wire
from moorage.core.timestamps import format_timestamp, utc_now
from moorage.kube.resources import PDBS, PODS
from moorage.node.api import Api
from moorage.node.controllers.loop import Controller
from moorage.node.controllers.rollout import share
from moorage.node.controllers.templates import is_active
from moorage.node.network.services import is_ready


def controller() -> Controller:
    return Controller(PDBS, _reconcile)


def enqueue_for(api: Api, budgets: Controller, pod: JsonObject) -> None:
    """Enqueue the budgets in the pod's namespace."""
    for budget in api.list(PDBS, pod["metadata"]["namespace"]):
        budgets.queue.add(key_of(budget))


async def _reconcile(api: Api, budget: JsonObject) -> float | None:
    selector = from_wire(budget["spec"].get("selector"))
    pods = [
        pod
        for pod in api.list(PODS, budget["metadata"]["namespace"])
        if is_active(pod) and selector.matches(pod["metadata"].get("labels"))
    ]
    await api.set_status(PDBS, budget, status_of(budget, pods, format_timestamp(utc_now())))
    return None


def status_of(budget: JsonObject, pods: Sequence[JsonObject], at: str) -> JsonObject:
    total, healthy = len(pods), sum(map(is_ready, pods))
    spec = budget["spec"]
    if "maxUnavailable" in spec:
        needed = total - share(spec["maxUnavailable"], total, math.ceil)
    else:
        needed = share(spec.get("minAvailable", 1), total, math.ceil)
    allowed = max(healthy - max(needed, 0), 0)
    state = "True" if allowed else "False"
    reason = "SufficientPods" if allowed else "InsufficientPods"
    old = ((budget.get("status") or {}).get("conditions") or [{}])[0]
    since = old["lastTransitionTime"] if old.get("status") == state else at
    generation = budget["metadata"].get("generation", 1)
    condition = {
        "type": "DisruptionAllowed",
        "status": state,
        "reason": reason,
        "message": "",
        "lastTransitionTime": since,
    }
    return {
        "currentHealthy": healthy,
        "desiredHealthy": max(needed, 0),
        "disruptionsAllowed": allowed,
        "expectedPods": total,
        "observedGeneration": generation,
        "conditions": [{**condition, "observedGeneration": generation}],
    }
