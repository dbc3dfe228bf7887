"""Explain from their statuses why pods do not work, for use in conditions.

Messages keep Kubernetes' own terms, and stay the same while the cause does, so that a retry writes no status.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from typing import Final

from moorage.core.meta import JsonObject, is_terminating, status_of
from moorage.runtime.failures.log_lines import relevant_line

type Clean = Callable[[str], str]
"""Shortens and redacts text that comes from the cluster or from a container."""

SERVING: Final = ""
"""The key of pods that belong to no Job."""
NODE_SHUTDOWN: Final = "NodeShutdown"
"""The reason of a container that one-machine mode stopped on its way down."""
_JOB: Final = "batch.kubernetes.io/job-name"
_CRASH_LOOP: Final = "CrashLoopBackOff"
_ORDINARY: Final = frozenset({"PodInitializing", _CRASH_LOOP})
_CREATING: Final = "ContainerCreating"
"""This state has a message only when a volume cannot be mounted."""
_PULL_FAILURES: Final = frozenset(
    {"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "ImageInspectError",
     "RegistryUnavailable", "SignatureValidationFailed"}
)  # fmt: skip
_PULL_STEPS: Final = re.compile(r'failed to (?:pull and unpack image|resolve reference) "[^"]*": ')
"""containerd repeats the image's name in these, which would push the cause past the length limit."""
_PULL_BACK_OFF: Final = re.compile(r'^Back-off pulling image "[^"]*"(: ErrImagePull: )?')
_SIGKILL: Final = 137


def failure_messages(pods: Iterable[JsonObject], clean: Clean) -> dict[str, str]:
    """Return the newest failing pod's message for each Job name."""
    pods = list(pods)
    found = {}
    for owner, members in troubled_pods(pods).items():
        if message := next(filter(None, (pod_failure(pod, clean) for pod in members)), ""):
            found[owner] = message

    # An evicted pod never finishes terminating on a lost node. It holds up its Job, and may hold up its replacement.
    for pod in filter(is_terminating, pods):
        owner = job_name(pod)
        is_waited_for = owner != SERVING or owner in found
        if is_waited_for and _is_on_lost_node(pod):
            found[owner] = "; ".join(filter(None, (found.get(owner), _lost_node_message(pod))))
    return found


def troubled_pods(pods: Iterable[JsonObject]) -> dict[str, list[JsonObject]]:
    """Group the pods that do not work by Job name, newest first."""
    found: dict[str, list[JsonObject]] = {}
    replaced = False
    for pod in sorted(pods, key=lambda item: str(item["metadata"].get("creationTimestamp", "")), reverse=True):
        owner = job_name(pod)
        # A Deployment's evicted pods stay until they are garbage collected, long after their replacement runs.
        outdated = replaced and owner == SERVING and status_of(pod).get("phase") == "Failed"
        replaced = replaced or owner == SERVING
        if not outdated and not _works(pod):
            found.setdefault(owner, []).append(pod)
    return found


def job_name(pod: JsonObject) -> str:
    return str((pod["metadata"].get("labels") or {}).get(_JOB, SERVING))


def pod_failure(pod: JsonObject, clean: Clean) -> str:
    """Return the first cause that a pod's status shows, or ""."""
    return next(_causes(pod, clean), "")


def has_container_error(pod: JsonObject) -> bool:
    """Whether a container has failed or cannot be created, as opposed to a pod that still waits for a node."""
    return not _works(pod) and any(
        _last_exit(item).get("exitCode") or _waiting_error(item) for item in _unfinished_containers(pod)
    )


def with_rollout_causes(text: str, deployment: JsonObject | None, pod_cause: str | None) -> str:
    """Append a pod's failure and the Deployment's own, such as a refusal by a quota."""
    conditions = ((deployment or {}).get("status") or {}).get("conditions") or ()
    stuck = (
        str(item.get("message") or item.get("reason"))
        for item in conditions
        if (item["type"], item["status"]) in (("Progressing", "False"), ("ReplicaFailure", "True"))
    )
    return "; ".join(filter(None, (text, *stuck, pod_cause)))


def pod_condition(pod: JsonObject, type_: str) -> JsonObject:
    return next((item for item in status_of(pod).get("conditions") or () if item["type"] == type_), {})


def _works(pod: JsonObject) -> bool:
    ready = pod_condition(pod, "Ready").get("status") == "True"
    return ready or is_terminating(pod) or status_of(pod).get("phase") == "Succeeded"


def _causes(pod: JsonObject, clean: Clean) -> Iterator[str]:
    if _is_on_lost_node(pod):
        yield _lost_node_message(pod)

    status = status_of(pod)
    scheduled = pod_condition(pod, "PodScheduled")
    if scheduled.get("status") == "False":
        detail = str(scheduled.get("message") or "").partition(" preemption: ")[0]
        detail = detail.removesuffix(" no new claims to deallocate,")  # about devices, which our pods do not claim
        yield _joined(f"the pod is {scheduled.get('reason') or 'Unschedulable'}", clean(detail))
    if status.get("phase") == "Failed" and status.get("reason"):  # evicted, or rejected by the kubelet
        yield _joined(f"the pod failed with {status['reason']}", clean(status.get("message") or ""))
    containers = _unfinished_containers(pod)
    yield from filter(None, (_crash(pod, item, clean) for item in containers))
    yield from filter(None, (_not_started(pod, item, clean) for item in containers))


def _is_on_lost_node(pod: JsonObject) -> bool:
    """Whether the pod's conditions suggest that its node is unreachable.

    Kubernetes marks the pods of such a node as not ready, and leaves the kubelet's last report of the containers.
    """
    if (pod.get("spec") or {}).get("readinessGates"):
        return False  # a gate has the same effect

    containers_were_ready = pod_condition(pod, "ContainersReady").get("status") == "True"
    return containers_were_ready and pod_condition(pod, "Ready").get("status") == "False"


def _lost_node_message(pod: JsonObject) -> str:
    message = f'pod "{pod["metadata"]["name"]}" is on node "{pod["spec"].get("nodeName")}", which is not ready'
    if is_terminating(pod):
        message += "; once the node is powered off, delete it or taint it with node.kubernetes.io/out-of-service"
    return message


def _unfinished_containers(pod: JsonObject) -> list[JsonObject]:
    """Skip ready containers, which include completed init containers: their earlier failures no longer matter."""
    status = status_of(pod)
    states = [*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())]
    return [item for item in states if not item.get("ready") or _is_initializing(pod, item)]


def _is_initializing(pod: JsonObject, container: JsonObject) -> bool:
    """Whether this is a running init container, other than a sidecar.

    An init container can be reported as ready during each retry, which would hide its failure meanwhile.
    """
    is_init = container in (status_of(pod).get("initContainerStatuses") or ())
    is_sidecar = _declared(pod, container).get("restartPolicy") == "Always"
    return is_init and not is_sidecar and "running" in (container.get("state") or {})


def _last_exit(container: JsonObject) -> JsonObject:
    current, last = (container.get(name) or {} for name in ("state", "lastState"))
    ended = current.get("terminated") or last.get("terminated") or {}
    return {} if ended.get("reason") == NODE_SHUTDOWN else ended


def _waiting(container: JsonObject) -> JsonObject:
    return (container.get("state") or {}).get("waiting") or {}


def _waiting_error(container: JsonObject) -> bool:
    waiting = _waiting(container)
    return waiting.get("reason") in _PULL_FAILURES or bool(
        waiting.get("message") and waiting.get("reason") not in _ORDINARY
    )


def _declared(pod: JsonObject, container: JsonObject) -> JsonObject:
    spec = pod.get("spec") or {}
    declared = [*(spec.get("initContainers") or ()), *(spec.get("containers") or ())]
    return next((item for item in declared if item["name"] == container.get("name")), {})


def _crash(pod: JsonObject, container: JsonObject, clean: Clean) -> str:
    ended = _last_exit(container)
    backs_off = _waiting(container).get("reason") == _CRASH_LOOP
    code = ended.get("exitCode")
    if _waiting_error(container) or not (code or backs_off):
        return ""

    # The kubelet shows the back-off only between runs, so a repeated failure counts too.
    looping = backs_off or container.get("restartCount", 0) > 1
    name = container.get("name")
    subject = f'container "{name}"{f" is in {_CRASH_LOOP} and" if looping else ""}'

    if ended.get("reason") == "OOMKilled":
        limit = ((_declared(pod, container).get("resources") or {}).get("limits") or {}).get("memory")
        cause = f"at its memory limit of {limit}; raise the limit" if limit else "because its node ran out of memory"
        return f"{subject} was OOMKilled {cause}"

    how = f"exited with code {code or 0}"
    if code == _SIGKILL:
        how = f"was killed (exit code {code}), possibly after a failed probe"
    if line := clean(relevant_line(str(ended.get("message") or ""))):
        return f"{subject} {how}: {line}"

    meta = pod["metadata"]
    return f"{subject} {how}; see `moorage logs pod/{meta['name']} -n {meta.get('namespace')} -c {name}`"


def _not_started(pod: JsonObject, container: JsonObject, clean: Clean) -> str:
    if not _waiting_error(container):
        return ""
    reason, message = (str(_waiting(container).get(name) or "") for name in ("reason", "message"))
    if reason not in _PULL_FAILURES:
        return clean(f"{'FailedMount' if reason == _CREATING else reason}: {message}")
    image = _declared(pod, container).get("image") or container.get("image")
    reason = "ErrImagePull" if reason == "ImagePullBackOff" else reason  # the kubelet alternates between them
    return _joined(
        f'cannot pull image "{image}" ({reason})', clean(_PULL_STEPS.sub("", _PULL_BACK_OFF.sub("", message)))
    )


def _joined(summary: str, detail: str) -> str:
    return f"{summary}: {detail}" if detail else summary
