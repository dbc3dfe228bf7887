"""Build a backend's conditions, status and events.

Ready means that the backend is configured. ServiceUp tells whether it works, and counts towards the Cinder's Ready.
"""

from collections.abc import Iterator
from typing import Final

from moorage.cinder.catalog import unknown_backend_options
from moorage.cinder.types.service import Phase
from moorage.cinder.workload import names
from moorage.cinder.workload.availability import service_check
from moorage.cinder.workload.diagnosis import DIAGNOSES
from moorage.cinder.workload.empty_check import NOT_EMPTY
from moorage.cinder.workload.exports import one_machine_advice, one_machine_write_advice
from moorage.cinder.workload.findings import summarize
from moorage.cinder.workload.storage_check import HELD_BACK, HOLD_REASONS, LOCATION_FIELDS, Hold
from moorage.core.conditions import Condition, aggregate, false, find, true
from moorage.core.edits import CHANGE_HELD_BACK, FORCE_ROLLOUT, HeldChange
from moorage.core.health import Check
from moorage.core.meta import JsonObject, status_of
from moorage.core.outcome import Done, Failed, Outcome, Stalled
from moorage.core.remote_errors import redact
from moorage.core.timestamps import format_timestamp
from moorage.openstack.workloads.manifests import rollout_progress
from moorage.render.bundle import Bundle
from moorage.runtime.clusters.placement import UNAVAILABLE
from moorage.runtime.projection import rolled_out
from moorage.runtime.spec import Event, Report

from .holds import WAITING_FOR_MOVES, held_change
from .manifests import storage_of
from .render import describe_faults
from .state import CONFIG_PROJECTED, BackendState
from .storage import backend_in_effect, deletion_hold, storage_hold
from .type_job import APPLIED, APPLYING, FAILED, TYPES_READY

SERVICE_UP: Final = "ServiceUp"
RECONCILING: Final = "Reconciling"
REASONS: Final = {
    "CredentialsReady": (
        "CredentialsNotRequired", "CredentialsAvailable", "WaitingForCredentials", "WaitingForParent", UNAVAILABLE,
    ),
    CONFIG_PROJECTED: ("ConfigProjected", "WaitingForProjection", CHANGE_HELD_BACK, *HOLD_REASONS, WAITING_FOR_MOVES),
    TYPES_READY: (APPLIED, APPLYING, FAILED),
    SERVICE_UP: ("ServiceUp", "NotProjected", "PodFailing", *DIAGNOSES),
    RECONCILING: ("ServiceNotUp",),
    "Ready": ("AllReady", "NotAllReady", "Detaching"),
}  # fmt: skip
EVENTS: Final = ("ServiceRemoveSkipped", "VolumesStranded", CHANGE_HELD_BACK, *HELD_BACK, UNAVAILABLE)
"""The other events about a backend are emitted on its Cinder."""
_GIB: Final = 2**30


def report(state: BackendState, outcome: Outcome) -> Report:
    if state.deleting:
        return _detaching(state, outcome)

    held = held_change(state, is_projected=isinstance(outcome, Done))
    projected = _config_projected(state, outcome, held)
    types = state.types.condition if state.types else find(state.stored, TYPES_READY)
    parts = [state.credentials, *filter(None, (projected, types))]
    required = ("CredentialsReady", *([TYPES_READY] if types else []), CONFIG_PROJECTED)
    deletion = deletion_hold(state)
    ready = _not_deleted(deletion) if deletion else aggregate(parts, required)
    service = _service_up(state)
    phase = _phase(state, outcome)
    cause = service if isinstance(outcome, Done) else outcome
    status = {
        **_identity(state, phase),
        "ready": phase == "Projected" and service.is_true,
        **({} if phase == "Projected" and service.is_true else {"reason": cause.reason, "message": cause.message}),
        **_measurements(state),
    }
    events = (*_events(state, phase, cause.message, service), *_hold_events(state, projected, deletion))
    return Report(
        conditions=(*parts, service, ready, *_reconciling(ready, service)),
        status={
            "volumeService": status,
            "findings": summarize(state.findings),
            **_last_storage(state),
            "waitingForMovesSince": state.move_wait and format_timestamp(state.move_wait.since),
        },
        events=events,
        checks=_checks(state, phase, service, cause.message),
        held=held,
    )


def _last_storage(state: BackendState) -> JsonObject:
    """Record where the service's volumes are, because its files are deleted when its key is withdrawn."""
    has_declared_files = isinstance(state.files, Bundle) and state.files.name == state.mounted_secret
    if not (state.mounted_files or has_declared_files):
        return {}

    storage = storage_of(backend_in_effect(state)).to_wire()
    return {"lastStorage": {name: storage[name] for name in LOCATION_FIELDS if name in storage}}


def _not_deleted(hold: Hold) -> Condition:
    held = hold.change
    advice = f". To delete it anyway, set the annotation {FORCE_ROLLOUT}={held.revision}" if held else ""
    return false("Ready", "Detaching", hold.message + advice)


def _checks(state: BackendState, phase: Phase, service: Condition, cause: str) -> tuple[Check, ...]:
    if state.active_deployment is None:
        return (service_check(service.reason, f"{service.message}: {cause}", ""),) if phase == "Skipped" else ()

    command = f"moorage logs CinderBackend {state.name} -n {state.backend.metadata.namespace} --tail 20"
    if service.reason != "PodFailing" and not _is_silent(service.reason):
        command += " -c monitor"

    reason = "" if service.is_true else service.reason
    return (service_check(reason, service.message, command, overdue=state.overdue),)


def _reconciling(ready: Condition, service: Condition) -> Iterator[Condition]:
    """Yield the Reconciling condition if the backend is Ready but its service is not up.

    Helm and Flux do not read ServiceUp, but they keep waiting for a Ready resource that has this condition.
    """
    if ready.is_true and not service.is_true:
        yield true(RECONCILING, "ServiceNotUp", f"{SERVICE_UP}: {service.reason}: {service.message}")


def _detaching(state: BackendState, outcome: Outcome) -> Report:
    assert not isinstance(outcome, Done)
    phase: Phase = "RemovingService" if outcome.reason.startswith("ServiceRemove") else "Detaching"
    status = {**_identity(state, phase), "ready": False, "reason": outcome.reason, "message": outcome.message}
    kept = [item for item in state.stored if item.type not in ("Ready", SERVICE_UP, RECONCILING)]
    conditions = (*kept, false("Ready", "Detaching", outcome.message))
    return Report(conditions, {"volumeService": status, "findings": None}, state.events, checks=())


def _config_projected(state: BackendState, outcome: Outcome, held: HeldChange | None) -> Condition | None:
    if isinstance(outcome, Done) and (hold := storage_hold(state)):  # includes a test that has no result yet
        return false(CONFIG_PROJECTED, hold.reason, hold.message)
    if held and (edit := next((item for item in held.each if item.cause != NOT_EMPTY), None)):
        reason = WAITING_FOR_MOVES if edit.cause == WAITING_FOR_MOVES else CHANGE_HELD_BACK
        return false(CONFIG_PROJECTED, reason, edit.message)

    if state.cinder is not None and not state.credentials.is_true:
        return find(state.stored, CONFIG_PROJECTED)  # not observed until the credentials are ready
    if isinstance(outcome, Done):
        return true(
            CONFIG_PROJECTED, "ConfigProjected", f'the volume Deployment mounts Secret "{state.mounted_secret}"'
        )
    return false(CONFIG_PROJECTED, "WaitingForProjection", outcome.message)


def _phase(state: BackendState, outcome: Outcome) -> Phase:
    if isinstance(outcome, Done):
        return "Projected"
    before = state.backend.status.volume_service
    lost_key = state.cinder is not None and not state.credentials.is_true and before and before.phase != "Pending"
    return "Skipped" if lost_key or isinstance(outcome, Stalled | Failed) else "Pending"


def _service_up(state: BackendState) -> Condition:
    deployment = state.active_deployment
    diagnosis = state.pods.diagnosis
    failure = state.pods.failure
    if deployment is None:
        return false(SERVICE_UP, "NotProjected", "the backend has no volume service")
    if diagnosis is not None and diagnosis.reason in DIAGNOSES and not (failure and _is_silent(diagnosis.reason)):
        message = "; ".join(filter(None, (redact(diagnosis.message), state.pods.obstacle)))
        return _one_machine_fault(state, diagnosis.reason) or false(SERVICE_UP, diagnosis.reason, message)
    if rolled_out(deployment):
        return true(SERVICE_UP, "ServiceUp", "; ".join(filter(None, (_not_nfs(state), _unmounted(state)))))
    if state.pods.waits_for:
        return false(SERVICE_UP, "ServiceStarting", state.pods.waits_for)
    stuck = failure or any(
        (item["type"], item["status"]) in (("ReplicaFailure", "True"), ("Progressing", "False"))
        for item in status_of(deployment).get("conditions") or ()
    )
    progress = rollout_progress(deployment, 1, failure or state.pods.obstacle)
    return false(SERVICE_UP, "PodFailing" if stuck else "ServiceStarting", progress)


def _one_machine_fault(state: BackendState, reason: str) -> Condition | None:
    """Replace the monitor's advice where it applies only to Kubernetes."""
    nfs = backend_in_effect(state).spec.nfs if state.local else None
    if nfs is None:
        return None

    directory = _host_mount(state)
    if directory is None:
        return false(SERVICE_UP, "MountRefused", one_machine_advice(nfs.share))
    if reason == "ExportNotWritable":
        return false(SERVICE_UP, reason, one_machine_write_advice(directory))
    return None


def _host_mount(state: BackendState) -> str | None:
    nfs = backend_in_effect(state).spec.nfs
    return (state.host_mounts or {}).get(nfs.share) if nfs else None


def _is_silent(reason: str) -> bool:
    """Whether the monitor only knows that there is no heartbeat. A container's own error says more."""
    return reason in ("ServiceStarting", "HeartbeatStale")


def _not_nfs(state: BackendState) -> str:
    filesystem = state.pods.diagnosis.filesystem if state.pods.diagnosis else None
    if filesystem is None or filesystem.startswith("nfs"):
        return ""
    return f"volumes are stored in {_host_mount(state) or 'a directory'}, which is {redact(filesystem)} and not NFS"


def _unmounted(state: BackendState) -> str:
    errors = state.pods.diagnosis.unmounted if state.pods.diagnosis else ""
    return errors and f"volumes cannot move to an export that this pod cannot mount: {redact(errors)}"


def _identity(state: BackendState, phase: Phase) -> JsonObject:
    deployment = state.deployment["metadata"]["name"] if state.deployment and state.owns(state.deployment) else None
    return {
        "backend": state.name,
        "host": names.host(state.backend.spec.cinder_ref.name, state.name),
        "phase": phase,
        "deployment": deployment,
        "projectionSecret": state.mounted_secret,
    }


def _measurements(state: BackendState) -> JsonObject:
    """Return the heartbeat age, volume count and capacity for the status.

    The figures are rounded, so that an idle backend causes no status writes. The metrics have the exact values.
    """
    diagnosis = state.pods.diagnosis
    if diagnosis is None:
        return {}

    age = diagnosis.heartbeat_age
    total = diagnosis.total_bytes
    free = diagnosis.free_bytes
    return {
        "heartbeatAgeSeconds": None if age is None else _age_bucket(age),
        "volumes": diagnosis.volumes,
        "totalGiB": None if total is None else round(total / _GIB),
        "freeGiB": None if free is None else round(free / _GIB),
    }


def _age_bucket(seconds: float) -> int:
    """Round down to 0, 30, 60, 120, 240 and so on."""
    periods = int(seconds // 30)
    return 30 * 2 ** (periods.bit_length() - 1) if periods else 0


def _events(state: BackendState, phase: Phase, cause: str, service: Condition) -> Iterator[Event]:
    if state.cinder is None:
        return
    cinder = state.cinder.ref
    before = find(state.stored, SERVICE_UP)
    if phase == "Skipped":
        yield Event("Warning", "CinderBackendSkipped", f"Skipping backend {state.name}: {cause}", cinder)
    elif service.reason not in ("ServiceUp", "ServiceStarting", "NotProjected", before and before.reason):
        yield Event("Warning", "VolumeServiceDown", f"backend {state.name}: {service.message}", cinder)
    if state.option_faults:
        yield Event("Warning", CHANGE_HELD_BACK, describe_faults(state.option_faults))
    yield from _stranded(state)
    if unknown := unknown_backend_options(state.backend.spec.extra_options or {}):
        message = f"backend {state.name}: Cinder ignores the unknown extraOptions {', '.join(unknown)}"
        yield Event("Warning", "UnknownBackendOption", message, cinder)


def _hold_events(state: BackendState, projected: Condition | None, deletion: Hold | None) -> Iterator[Event]:
    before = find(state.stored, CONFIG_PROJECTED)
    is_rejected = state.storage_change and projected and projected.reason in (*HELD_BACK, CHANGE_HELD_BACK)
    if is_rejected and projected and projected.message != (before and before.message):
        yield Event("Warning", projected.reason, projected.message)

    if deletion and deletion.change:
        yield Event("Warning", CHANGE_HELD_BACK, deletion.message)


def _stranded(state: BackendState) -> Iterator[Event]:
    is_rolled_out = isinstance(state.files, Bundle) and state.files.name == state.mounted_secret
    if state.forced_fields and is_rolled_out:
        message = (
            f"the change of {', '.join(state.forced_fields)} was forced. Cinder cannot use any volumes that backend"
            f" {state.name} has left on its previous storage, and deleting them leaves their data behind"
        )
        yield Event("Warning", "VolumesStranded", message)
