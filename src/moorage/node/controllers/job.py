"""The Job controller. Its decisions are in `job_rules.py`."""

from moorage.core.meta import JsonObject, is_terminating
from moorage.core.timestamps import utc_now
from moorage.kube.resources import JOBS, PODS
from moorage.node.api import Api
from moorage.node.controllers.job_rules import Decision, decide, free_indexes
from moorage.node.controllers.loop import Controller
from moorage.node.controllers.templates import pod_from
from moorage.runtime.spec import Event

_INDEX = "batch.kubernetes.io/job-completion-index"


def controller(node: str, first_backoff: float = 10.0) -> Controller:
    """Create the controller. `first_backoff` is the delay in seconds after the first failure."""

    async def reconcile(api: Api, job: JsonObject) -> float | None:
        if is_terminating(job):
            return None
        decision = decide(job, api.owned(PODS, job), utc_now(), first_backoff)
        return await _perform(api, job, decision, node)

    return Controller(JOBS, reconcile, (PODS,))


async def _perform(api: Api, job: JsonObject, decision: Decision, node: str) -> float | None:
    if decision.delete_job:
        await api.delete(JOBS, job, propagation="Foreground")
        return None
    for pod in decision.delete:
        await api.delete(PODS, pod)
    indexes = free_indexes(job, api.owned(PODS, job))
    for number in range(decision.to_create):
        created = await api.create(PODS, _pod(job, node, indexes[number] if number < len(indexes) else None))
        api.record_event(job, Event("Normal", "SuccessfulCreate", f"Created pod: {created['metadata']['name']}"))
    status = {**decision.status}
    if decision.to_create:
        status["active"] = int(status.get("active", 0)) + decision.to_create
    await api.set_status(JOBS, job, status)
    for event in decision.events:
        api.record_event(job, event)
    return decision.after


def _pod(job: JsonObject, node: str, index: int | None) -> JsonObject:
    pod = pod_from(job["spec"]["template"], job, node)
    meta = job["metadata"]
    named = {"job-name": meta["name"], "controller-uid": meta["uid"]}
    for name, value in named.items():
        pod["metadata"]["labels"] |= {name: value, f"batch.kubernetes.io/{name}": value}
    if job["spec"].get("completionMode") == "Indexed" and index is not None:
        pod["metadata"]["annotations"][_INDEX] = str(index)
        pod["metadata"]["labels"][_INDEX] = str(index)
        pod["metadata"]["generateName"] = f"{meta['name'][:50]}-{index}-"
        for container in [*pod["spec"]["containers"], *(pod["spec"].get("initContainers") or ())]:
            container["env"] = [*(container.get("env") or ()), {"name": "JOB_COMPLETION_INDEX", "value": str(index)}]
    return pod
