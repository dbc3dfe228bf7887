"""Pause the rollout of an image while a volume or backup service that worked does not.

A service that has been down since before the rollout is replaced but not awaited, so broken storage stalls no upgrade.
"""

from collections.abc import Iterator
from typing import Final, NamedTuple

from moorage.cinder.service.state import CinderState
from moorage.cinder.workload.availability import STARTING
from moorage.cinder.workload.baseline import baseline_of
from moorage.cinder.workload.names import BACKUP, volume_deployment
from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange
from moorage.core.health import Result, health_of
from moorage.core.holds import unless_forced, untested
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject
from moorage.openstack.kinds import DEPLOYMENT
from moorage.runtime.projection import rolled_out

from .backup import backup_check

_MAX_LISTED: Final = 3


class _Service(NamedTuple):
    """`failure` is empty while the service is up, is starting or has another image."""

    deployment: str
    is_up: bool
    failure: str


def required_services(state: CinderState) -> list[str]:
    """The Deployments that have worked at any time since the image change began, for the status."""
    if not state.is_changing_image:
        return []

    stored = set(state.cinder.status.upgrade_requires)
    return sorted(item.deployment for item in _services(state) if item.is_up or item.deployment in stored)


def awaited(state: CinderState) -> dict[str, str]:
    """The required Deployments that do not work now, each with its failure unless it is only starting."""
    required = set(state.cinder.status.upgrade_requires)
    if not required or not unless_forced(untested(_revision(state)), state.cinder.metadata.annotations):
        return {}
    return {
        item.deployment: item.failure for item in _services(state) if item.deployment in required and not item.is_up
    }


def paused_upgrade(state: CinderState) -> HeldChange | None:
    failures = [failure for failure in awaited(state).values() if failure]
    if not failures or not state.is_changing_image or state.candidate:
        return None

    revision = _revision(state)
    message = (
        f"the upgrade is paused, because a service that worked before fails: {join_limited(failures, _MAX_LISTED)}."
        f" Repair it, or revert spec.image"
    )
    return HeldChange("UpgradePaused", revision, message, ("spec.image",))


def _revision(state: CinderState) -> str:
    return f"upgrade-{json_digest([state.cinder.spec.image.reference])[:8]}"


def _has_image(state: CinderState, deployment: JsonObject | None) -> bool:
    baseline = baseline_of(deployment)
    return baseline is not None and baseline.image.reference == state.cinder.spec.image.reference


def _services(state: CinderState) -> Iterator[_Service]:
    deployments = {item["metadata"]["name"]: item for item in state.volume_deployments}
    for backend in state.backends:
        name = volume_deployment(state.name, backend.name)
        if backend.deleting or name not in deployments:
            continue

        is_up = backend.service["ready"] and rolled_out(deployments[name])  # the backend's status may lag
        fails = backend.service.get("reason") not in (None, STARTING) or health_of(backend.stored).is_failing
        failure = f"backend {backend}" if fails and _has_image(state, deployments[name]) else ""
        yield _Service(name, is_up, failure)

    if check := backup_check(state):
        fails = check.fails and _has_image(state, state.owned(DEPLOYMENT, BACKUP))
        failure = f"the backup service ({check.message})" if fails else ""
        yield _Service(f"{state.name}-{BACKUP}", check.result is Result.PASSED, failure)
