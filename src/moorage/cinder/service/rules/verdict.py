"""List the checks that give a Cinder's verdict: everything that a new volume needs, causes first."""

from typing import Final

from moorage.cinder.audit.placement import LACKS_ROOM, Fit
from moorage.cinder.service.state import CinderState
from moorage.cinder.service.storage.attached import AttachedBackend
from moorage.cinder.types.service import Cinder
from moorage.cinder.workload.availability import STARTING, has_ready_pod, is_rolling_out
from moorage.cinder.workload.names import SCHEDULER
from moorage.core.health import Check, Result, health_of
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject
from moorage.openstack.kinds import DEPLOYMENT
from moorage.openstack.workloads.pods import API

API_REQUEST: Final = "APIRequest"
LOGIN_REFUSED: Final = "ServiceUserRefused"
ROLE_MISSING: Final = "ServiceRoleMissing"
VALIDATION_FAILED: Final = "TokenValidationFailed"
VALIDATION_UNAVAILABLE: Final = "TokenValidationUnavailable"
CATALOG_ENTRY_MISSING: Final = "CatalogEntryMissing"
_DRAINED: Final = (Fit.DISABLED, Fit.FROZEN)
_SHARED_FAULTS: Final = ("DatabaseUnavailable", "BrokerUnreachable", "BrokerLoginRefused")
"""What the monitors of the volume services report about the Cinder's own servers."""


def checks(state: CinderState) -> tuple[Check, ...]:
    api = state.owned(DEPLOYMENT)
    scheduler = state.owned(DEPLOYMENT, SCHEDULER)
    if api is None or scheduler is None:
        return ()

    volumes = _volume_services(state)
    services = (_pods(state, "Scheduler", SCHEDULER, scheduler), _pods(state, "API", API, api), *state.probed)
    return (volumes, *services) if volumes.reason in _SHARED_FAULTS else (*services, volumes)


def request_failure(state: CinderState) -> Check | None:
    """The probe's result, if it shows that the API fails for users."""
    check = next((item for item in state.probed if item.name == API_REQUEST), None)
    if check is None or not check.fails or check.reason == CATALOG_ENTRY_MISSING:
        return None

    was_reached = reached_targets(state.cinder).get(API_REQUEST) == check.target
    return check if check.result is Result.FAILED or was_reached else None


def reached_targets(cinder: Cinder) -> dict[str, str]:
    return (cinder.status.health.reached if cinder.status.health else None) or {}


def logs_command(cinder: Cinder, deployment: str) -> str:
    return f"moorage logs deployment/{deployment} -n {cinder.metadata.namespace} --tail 20"


def _pods(state: CinderState, name: str, component: str, deployment: JsonObject) -> Check:
    """Check that a component has a ready pod. A scheduler pod is ready only while it is connected to the broker."""
    if has_ready_pod(deployment):
        return Check(name, Result.PASSED, f"{name}Up")

    default = "one must be running and connected to the broker" if component == SCHEDULER else "see their log"
    message = f"no {component} pod is ready: {state.pod_failures.get(component, default)}"
    command = logs_command(state.cinder, deployment["metadata"]["name"])
    if is_rolling_out(deployment):
        return Check(name, Result.UNTESTABLE, STARTING, message, next_command=command)
    return Check(name, Result.FAILED, f"{name}Down", message, next_command=command)


def _volume_services(state: CinderState) -> Check:
    """Check that a volume service is up and that volumes can be placed.

    One working backend suffices, because each has a verdict of its own.
    """
    name = "VolumeServices"
    attached = [backend for backend in state.backends if not backend.deleting]
    if not attached:
        return Check(
            name, Result.UNTESTABLE, "NoBackends", "volumes cannot be created until a CinderBackend is attached"
        )
    if any(backend.service["ready"] for backend in attached):
        message = "a volume service reaches the database and the broker"
        return _placement_failure(state, name, attached) or Check(name, Result.PASSED, "VolumeServiceUp", message)

    for backend in attached:
        if backend.service.get("reason") in _SHARED_FAULTS:
            return Check(name, Result.FAILED, backend.service["reason"], backend.service.get("message", ""))

    if all(health_of(backend.stored).is_failing for backend in attached):
        command = f"moorage status CinderBackend {attached[0].name} -n {state.cinder.metadata.namespace}"
        return Check(name, Result.FAILED, "VolumeServiceDown", f"no backend works: {attached[0]}", next_command=command)

    return Check(name, Result.UNTESTABLE, STARTING, "no volume service is up yet")


def _placement_failure(state: CinderState, name: str, attached: list[AttachedBackend]) -> Check | None:
    """Explain why no backend takes a new volume. A drain is deliberate, so it is neither Working nor an outage."""
    command = "moorage cinder audit"
    selected = [backend for backend in attached if backend.service["host"] not in state.audit.without_type]
    if not selected:
        message = "no volume can be created, because no volume type selects an attached backend"
        return Check(name, Result.FAILED, "NoUsableVolumeType", message, next_command=command)

    if not all(map(_obstacle, selected)):
        return None

    message = f"no volume can be created: {join_limited([*map(_obstacle, selected)], 3, '; ')}"
    enabled = [backend for backend in selected if backend.findings.keys().isdisjoint(_DRAINED)]
    unready = [backend for backend in enabled if not backend.service["ready"]]
    if not enabled:
        return Check(name, Result.UNTESTABLE, "AllBackendsDisabled", message, next_command=command)
    if not all(health_of(backend.stored).is_failing for backend in unready):
        return Check(name, Result.UNTESTABLE, STARTING, message, next_command=command)

    return Check(name, Result.FAILED, "VolumeServiceDown" if unready else "NoCapacity", message, next_command=command)


def _obstacle(backend: AttachedBackend) -> str:
    if not backend.service["ready"]:
        return str(backend)
    return next((backend.findings[id] for id in (*_DRAINED, *LACKS_ROOM) if id in backend.findings), "")
