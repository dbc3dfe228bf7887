"""Compute a pod's phase, conditions and container statuses."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from moorage.core.meta import JsonObject

Phase = Literal["Pending", "Running", "Succeeded", "Failed"]


@dataclass(frozen=True, slots=True)
class ContainerStatus:
    """One container as it is now. `state` and `last` have at most one of waiting, running, terminated."""

    state: JsonObject
    last: JsonObject = field(default_factory=dict)
    ready: bool = False
    started: bool = False
    restarts: int = 0
    image_id: str = ""
    container_id: str = ""

    @property
    def exit_code(self) -> int | None:
        ended = self.state.get("terminated")
        return int(ended["exitCode"]) if ended else None


@dataclass(frozen=True, slots=True)
class View:
    """The inputs of the status.

    Attributes:
        failed: (reason, message) if the node terminated the pod.
        unobserved: the state of the containers that are not in `containers`.
    """

    containers: Mapping[str, ContainerStatus]
    pod_ip: str
    host_ip: str
    now: str
    failed: tuple[str, str] | None = None
    notes: Sequence[JsonObject] = ()
    unobserved: JsonObject = field(default_factory=lambda: CREATING)


CREATING: JsonObject = {"waiting": {"reason": "ContainerCreating"}}
INITIALIZING: JsonObject = {"waiting": {"reason": "PodInitializing"}}


def is_sidecar(container: JsonObject) -> bool:
    """Whether an init container keeps running beside the others."""
    return container.get("restartPolicy") == "Always"


def restarts(pod: JsonObject, container: JsonObject, code: int) -> bool:
    policy = pod["spec"].get("restartPolicy", "Always")
    if is_sidecar(container):
        return True
    if container in (pod["spec"].get("initContainers") or ()):
        return policy != "Never" and code != 0
    return policy == "Always" or (policy == "OnFailure" and code != 0)


def _incomplete_init(pod: JsonObject, containers: Mapping[str, ContainerStatus]) -> Iterator[str]:
    """Name the init containers that have not succeeded, and the sidecars that have not started."""
    for container in pod["spec"].get("initContainers") or ():
        observed = containers.get(container["name"])
        if observed is None or not (observed.started if is_sidecar(container) else observed.exit_code == 0):
            yield container["name"]


def phase_of(pod: JsonObject, view: View) -> Phase:
    if view.failed is not None:
        return "Failed"
    for container in pod["spec"].get("initContainers") or ():
        code = _final_code(pod, container, view)
        if code not in (None, 0) and not is_sidecar(container):
            return "Failed"
    codes = [_final_code(pod, container, view) for container in pod["spec"]["containers"]]
    if all(code is not None for code in codes):
        return "Failed" if any(codes) else "Succeeded"
    if any(_incomplete_init(pod, view.containers)):
        return "Pending"
    unborn = [_never_ran(view.containers.get(container["name"])) for container in pod["spec"]["containers"]]
    return "Pending" if any(unborn) else "Running"


def pod_status(pod: JsonObject, view: View) -> JsonObject:
    """Build the status, keeping the start time and the times of unchanged conditions."""
    before: JsonObject = pod.get("status") or {}
    phase = phase_of(pod, view)
    status: JsonObject = {
        "phase": phase,
        "conditions": _conditions(pod, view, phase, before.get("conditions") or []),
        "hostIP": view.host_ip,
        "hostIPs": [{"ip": view.host_ip}],
        "startTime": before.get("startTime") or view.now,
        "qosClass": before.get("qosClass", "BestEffort"),
        "containerStatuses": _statuses(pod["spec"]["containers"], view),
    }
    if pod["spec"].get("initContainers"):
        status["initContainerStatuses"] = _statuses(pod["spec"]["initContainers"], view)
    if view.pod_ip:
        status |= {"podIP": view.pod_ip, "podIPs": [{"ip": view.pod_ip}]}
    if view.failed is not None:
        status |= {"reason": view.failed[0], "message": view.failed[1]}
    return status


def _final_code(pod: JsonObject, container: JsonObject, view: View) -> int | None:
    observed = view.containers.get(container["name"])
    code = observed.exit_code if observed else None
    return None if code is None or restarts(pod, container, code) else code


def _never_ran(observed: ContainerStatus | None) -> bool:
    return observed is None or ("waiting" in observed.state and not observed.last)


def _statuses(containers: Sequence[JsonObject], view: View) -> list[JsonObject]:
    return [
        _status(container, view.containers.get(container["name"]) or ContainerStatus(view.unobserved))
        for container in containers
    ]


def _status(container: JsonObject, observed: ContainerStatus) -> JsonObject:
    return {
        "name": container["name"],
        "image": container.get("image", ""),
        "imageID": observed.image_id,
        "containerID": observed.container_id,
        "state": observed.state,
        "lastState": observed.last,
        "ready": observed.ready,
        "started": observed.started,
        "restartCount": observed.restarts,
    }


def _conditions(pod: JsonObject, view: View, phase: Phase, before: Sequence[JsonObject]) -> list[JsonObject]:
    desired: list[dict[str, Any]] = [
        {"type": "PodReadyToStartContainers", "status": "True" if view.pod_ip else "False"},
        _initialized_condition(pod, view, phase),
        _ready_condition("Ready", pod, view, phase),
        _ready_condition("ContainersReady", pod, view, phase),
        {"type": "PodScheduled", "status": "True"},
        *view.notes,
    ]
    old = {item["type"]: item for item in before}
    return [_dated(item, old.get(item["type"]), view.now) for item in desired]


def _initialized_condition(pod: JsonObject, view: View, phase: Phase) -> JsonObject:
    waiting = list(_incomplete_init(pod, view.containers))
    if phase == "Succeeded" or not waiting:
        return {"type": "Initialized", "status": "True"}
    message = f"containers with incomplete status: [{' '.join(waiting)}]"
    return {"type": "Initialized", "status": "False", "reason": "ContainersNotInitialized", "message": message}


def _ready_condition(type_: str, pod: JsonObject, view: View, phase: Phase) -> JsonObject:
    if phase in ("Succeeded", "Failed"):
        return {"type": type_, "status": "False", "reason": "PodCompleted" if phase == "Succeeded" else "PodFailed"}
    watched = [*pod["spec"]["containers"], *filter(is_sidecar, pod["spec"].get("initContainers") or ())]
    unready = [item["name"] for item in watched if not (view.containers.get(item["name"]) or ContainerStatus({})).ready]
    if unready or phase == "Pending":
        message = f"containers with unready status: [{' '.join(unready)}]"
        return {"type": type_, "status": "False", "reason": "ContainersNotReady", "message": message}
    return {"type": type_, "status": "True"}


def _dated(desired: JsonObject, old: JsonObject | None, now: str) -> JsonObject:
    same = old is not None and old.get("status") == desired["status"]
    since = old["lastTransitionTime"] if same and old is not None and old.get("lastTransitionTime") else now
    return {**desired, "lastTransitionTime": since}
