"""Distinguish a service that is down from one that is starting or being replaced."""

from datetime import datetime, timedelta
from typing import Final

from moorage.core.health import Check, Result
from moorage.core.meta import JsonObject, value_at
from moorage.runtime.projection import rolled_out

STARTING: Final = "ServiceStarting"
_START_LIMIT: Final = timedelta(minutes=10)
"""As long as a Deployment's progress deadline, which does not cover a pod that is replaced outside a rollout."""


def has_ready_pod(deployment: JsonObject | None) -> bool:
    return bool(value_at(deployment, "status", "readyReplicas"))


def is_rolling_out(deployment: JsonObject) -> bool:
    """Whether a rollout has neither finished nor missed its deadline."""
    if rolled_out(deployment):
        return False
    if value_at(deployment, "status", "observedGeneration") != deployment["metadata"]["generation"]:
        return True

    progress = _condition(deployment, "Progressing")
    return progress.get("status") != "False" and progress.get("reason") != "NewReplicaSetAvailable"


def is_overdue(deployment: JsonObject | None, now: datetime) -> bool:
    """Whether the service has been unavailable for longer than a start takes."""
    available = _condition(deployment, "Available")
    if available.get("status") != "False" or "lastTransitionTime" not in available:
        return False
    return now - datetime.fromisoformat(available["lastTransitionTime"]) > _START_LIMIT


def service_check(reason: str, message: str, next_command: str, *, overdue: bool = False) -> Check:
    """Judge a volume or backup service. `reason` is empty if it is up."""
    if not reason:
        return Check("Service", Result.PASSED, "ServiceUp", "the service reaches its storage and sends heartbeats")

    if reason == STARTING and not overdue:
        # Under the same name, a pending check would keep the result of the previous pod.
        return Check("ServiceStart", Result.PENDING, reason, message, next_command=next_command)

    return Check("Service", Result.FAILED, "PodFailing" if reason == STARTING else reason, message, "", next_command)


def _condition(deployment: JsonObject | None, type_: str) -> JsonObject:
    found = ((deployment or {}).get("status") or {}).get("conditions") or ()
    return next((item for item in found if item["type"] == type_), {})
