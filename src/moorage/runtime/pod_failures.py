"""Extract failure messages from pod statuses, for use in conditions."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final

from moorage.core.meta import JsonObject, is_terminating

SERVING: Final = ""
"""The key of pods that belong to no Job."""
_JOB: Final = "batch.kubernetes.io/job-name"
_ORDINARY: Final = frozenset({"PodInitializing", "CrashLoopBackOff"})
_CREATING: Final = "ContainerCreating"
"""This state has a message only when a volume cannot be mounted."""


def failure_messages(pods: Iterable[JsonObject], clean: Callable[[str], str]) -> dict[str, str]:
    """Return the newest failing pod's message for each Job name. `clean` shortens and redacts it."""
    found = dict[str, str]()
    for pod in sorted(pods, key=lambda item: str(item["metadata"].get("creationTimestamp", "")), reverse=True):
        owner = str((pod["metadata"].get("labels") or {}).get(_JOB, SERVING))
        if owner not in found and not _works(pod) and (message := next(_messages(pod), "")):
            found[owner] = clean(message)
    return found


def _works(pod: JsonObject) -> bool:
    status = pod.get("status") or {}
    ready = any(item["type"] == "Ready" and item["status"] == "True" for item in status.get("conditions") or ())
    return ready or is_terminating(pod) or status.get("phase") == "Succeeded"


def _messages(pod: JsonObject) -> Iterator[str]:
    """Yield the last output line of each failed container, then the reasons why containers are waiting."""
    status = pod.get("status") or {}
    states = [*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())]
    for item in states:
        for state in (item.get("state") or {}, item.get("lastState") or {}):
            ended = state.get("terminated") or {}
            if ended.get("exitCode") and (lines := str(ended.get("message") or "").strip().splitlines()):
                yield lines[-1]
    for item in states:
        waiting = (item.get("state") or {}).get("waiting") or {}
        if waiting.get("message") and waiting.get("reason") not in _ORDINARY:
            yield f"{'FailedMount' if waiting['reason'] == _CREATING else waiting['reason']}: {waiting['message']}"
