"""Explain why workloads do not run, including the causes that only events and claims show.

Events are not cached, because a cluster has so many. They are listed for one object, and only while it is stuck.
"""

import re
from collections.abc import Collection, Iterable
from typing import Final

from moorage.core.meta import JsonObject, Key, controlled_by, is_terminating, text_at, value_at
from moorage.kube.resources import CORE_EVENTS, PVCS
from moorage.runtime.context import ReconcileContext
from moorage.runtime.failures.pod_failures import (
    SERVING,
    Clean,
    failure_messages,
    pod_condition,
    pod_failure,
    troubled_pods,
)

_CREATE_EVENTS: Final = ("FailedCreate",)
_SETUP_EVENTS: Final = ("FailedMount", "FailedAttachVolume", "FailedCreatePodSandBox")
_CLAIM_EVENTS: Final = ("ProvisioningFailed", "FailedBinding", "ExternalProvisioning")
_COMBINED: Final = "(combined from similar events): "
_REFUSAL_PREFIX: Final = re.compile(
    r'^(?:Error creating: |[Cc]reate Pod .*? failed error: )(?:pods "[^"]*" is forbidden: )?'
)
"""Contains the pod's name, which differs in each attempt of a Job."""


async def workload_failures(
    ctx: ReconcileContext, pods: Collection[JsonObject], workloads: Iterable[JsonObject], clean: Clean
) -> dict[str, str]:
    """Return one cause for each Job name, and one for the other pods under `SERVING`.

    Args:
        workloads: unfinished Jobs and StatefulSets, whose statuses do not show that a pod was refused.
    """
    found = failure_messages(pods, clean)
    for owner, (newest, *_) in troubled_pods(pods).items():
        own = pod_failure(newest, clean)
        if not value_at(newest, "spec", "nodeName"):
            if claim := await _unbound_claim(ctx, newest, clean):
                found[owner] = f"{own}; {claim}" if own else claim
        elif not own and (setup := await _setup_failure(ctx, newest, clean)):
            found[owner] = setup
    for workload in workloads:
        if refusal := await _refusal(ctx, workload, pods, clean):
            found[workload["metadata"]["name"] if workload["kind"] == "Job" else SERVING] = refusal
    return found


async def _refusal(ctx: ReconcileContext, workload: JsonObject, pods: Iterable[JsonObject], clean: Clean) -> str:
    """Quote the refusal of a quota, Pod Security or a webhook, unless a pod has been created since."""
    own = [pod for pod in pods if controlled_by(pod, workload["metadata"]["uid"])]
    if is_terminating(workload) or any(text_at(pod, "status", "phase") != "Failed" for pod in own):
        return ""
    event = await _last_event(ctx, workload, _CREATE_EVENTS)
    if event is None or any(text_at(pod, "metadata", "creationTimestamp") >= _time(event) for pod in own):
        return ""
    return f"cannot create a pod: {clean(_REFUSAL_PREFIX.sub('', _message(event)))}"


async def _unbound_claim(ctx: ReconcileContext, pod: JsonObject, clean: Clean) -> str:
    """Describe the pod's first unbound claim, or return "".

    The scheduler does not name the claim, and reports nothing while it waits for a provisioner.
    """
    for volume in (pod.get("spec") or {}).get("volumes") or ():
        name = text_at(volume, "persistentVolumeClaim", "claimName")
        if not name or not ctx.cache.holds(PVCS):
            continue
        claim = ctx.cache.get(PVCS, Key(pod["metadata"]["namespace"], name))
        if claim is not None and text_at(claim, "status", "phase") != "Bound":
            event = await _last_event(ctx, claim, _CLAIM_EVENTS)
            return f'PersistentVolumeClaim "{name}" is unbound' + (f": {clean(_message(event))}" if event else "")
    return ""


async def _setup_failure(ctx: ReconcileContext, pod: JsonObject, clean: Clean) -> str:
    """Describe why a pending pod cannot be set up, or return "".

    The kubelet reports failed mounts and network setup only as events.
    """
    if pod_condition(pod, "PodReadyToStartContainers").get("status") != "False":
        return ""
    event = await _last_event(ctx, pod, _SETUP_EVENTS) if text_at(pod, "status", "phase") == "Pending" else None
    return f"{event['reason']}: {clean(_message(event))}" if event else ""


async def _last_event(ctx: ReconcileContext, subject: JsonObject, reasons: Collection[str]) -> JsonObject | None:
    meta = subject["metadata"]
    events = await ctx.client.list(CORE_EVENTS, meta["namespace"], fields=f"involvedObject.uid={meta['uid']}")
    matching = (event for event in events.items if event.get("reason") in reasons)
    return max(matching, key=lambda event: (_time(event), event.get("type") == "Warning"), default=None)


def _time(event: JsonObject) -> str:
    return text_at(event, "lastTimestamp") or text_at(event, "metadata", "creationTimestamp")


def _message(event: JsonObject) -> str:
    return text_at(event, "message").removeprefix(_COMBINED)
