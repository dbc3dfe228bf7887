"""Detach a deleted backend: stop its service, remove it from the registry, delete its Secrets, release it.

The order is fixed, because a running cinder-volume registers itself again within seconds. Volumes are never deleted.
Nothing is stopped until the backend is empty, or its deletion is forced.
"""

from collections.abc import Iterator
from datetime import datetime
from typing import Final

from moorage.cinder.types.service import DETACHING_PHASES, Cinder
from moorage.cinder.workload import empty_check, names
from moorage.cinder.workload.empty_check import Removal
from moorage.core.holds import unless_forced, untested
from moorage.core.meta import JsonObject
from moorage.core.outcome import Outcome, Waiting
from moorage.openstack.kinds import DEPLOYMENT, JOB, SECRET
from moorage.openstack.trial.run import leftover
from moorage.openstack.workloads.jobs import job_state
from moorage.runtime.children import Create, Remove
from moorage.runtime.spec import Event, Finalized

from .manifests import labels, removal_job
from .state import FINALIZER, FORCE_RELEASE, BackendState, ForgetRemoval, Plan, RecordRemoval
from .storage import remove_check_job

_POLL: Final = 10.0
_ESCAPE: Final = f'or annotate the backend with {FORCE_RELEASE}="true" to leave its row in the registry'


def guarded_removal(state: BackendState, cinder: Cinder, now: datetime) -> Removal | None:
    """Return the backend's deletion if it must wait for the backend to be empty."""
    meta = state.backend.metadata
    if not meta.deletion_timestamp or FINALIZER not in meta.finalizers or cinder.metadata.deletion_timestamp:
        return None

    revision = empty_check.revision_of(meta.uid)
    if not unless_forced(untested(revision), meta.annotations) or meta.annotations.get(FORCE_RELEASE) == "true":
        return None

    service = state.backend.status.volume_service
    if service is not None and service.phase in DETACHING_PHASES:
        return None

    return Removal(
        owner=names.host(cinder.metadata.name, state.name),
        job_name=empty_check.job_name(names.volume_deployment(cinder.metadata.name, state.name)),
        labels=labels(cinder, state.backend, empty_check.EMPTY_CHECK),
        revision=revision,
        now=now,
        status=state.backend.status,
    )


def detach(state: BackendState) -> Plan | Outcome | Finalized:
    cinder = state.cinder
    if FINALIZER not in state.backend.metadata.finalizers:
        return Waiting("Detaching", "the backend is detached, and waits for other finalizers")
    forced = state.backend.metadata.annotations.get(FORCE_RELEASE) == "true"
    if "Release" in state.done:
        return _skipped(f"the backend is annotated with {FORCE_RELEASE}") if forced else Finalized(state.events)
    if cinder is None:
        return _skipped(f'Cinder "{state.backend.spec.cinder_ref.name}" no longer exists')
    if forced:
        return stop_service(state) or _release(state, cinder)
    if cinder.metadata.deletion_timestamp:
        return Waiting("Detaching", f'waiting until Cinder "{cinder.metadata.name}" is deleted', after=_POLL)

    stopping = stop_service(state) or _service_stopping(state) or _stop_type_job(state)
    return stopping or _remove_service(state, cinder) or _release(state, cinder)


def stop_service(state: BackendState) -> Plan | None:
    """Delete in the foreground, so that the Deployment stays until its pod has exited."""
    live = state.active_deployment
    return state.once("StopVolumeService", Remove(DEPLOYMENT, live, "Foreground")) if live else None


def stop_earlier_removal(state: BackendState) -> Plan | Waiting | None:
    """Keep a new service from starting while the Job of an earlier backend with this name could still remove it."""
    job = state.job
    if job is None or not state.owns(job) or state.active_deployment is not None:
        return None
    if job_state(job) != "ending":
        return Plan("ServiceRemove", (Remove(JOB, job, "Foreground"),))

    message = f'Job "{job["metadata"]["name"]}" of an earlier backend with this name is still stopping'
    return Waiting("WaitingForProjection", message, after=_POLL)


def sweep_secrets(state: BackendState) -> Plan | None:
    return state.once("SweepSecrets", *remove_check_job(state), *(Remove(SECRET, secret) for secret in state.secrets))


def _skipped(cause: str) -> Finalized:
    return Finalized(
        (Event("Normal", "ServiceRemoveSkipped", f"the service was not removed from the registry: {cause}"),)
    )


def _service_stopping(state: BackendState) -> Waiting | None:
    """Return a wait while the volume service is still stopping, or None once it has stopped.

    Pods are listed too, because they can outlive a Deployment that was deleted in another way.
    """
    if state.owns(state.deployment) or "StopVolumeService" in state.done:
        return Waiting("Detaching", "waiting for the volume service to stop", after=_POLL)
    if state.pods.running:
        return Waiting("Detaching", f"waiting for pod {', '.join(state.pods.running)} to stop", after=_POLL)
    return None


def _stop_type_job(state: BackendState) -> Plan | Waiting | None:
    """Stop an unfinished Job of the volume types, which could create them again after their removal."""
    job = state.type_job
    if job is None or not state.owns(job) or job_state(job) in ("complete", "failed"):
        return None
    if job_state(job) == "running":
        return Plan("VolumeTypes", (Remove(JOB, job, "Foreground"),))
    return Waiting("Detaching", f'waiting for Job "{job["metadata"]["name"]}" to stop', after=_POLL)


def _remove_service(state: BackendState, cinder: Cinder) -> Plan | Waiting | None:
    job = state.job
    if job is None:
        if state.baseline is None:
            message = f'Cinder "{cinder.metadata.name}" is not deployed, so its registry cannot be reached; fix it, '
            return Waiting("Detaching", message + _ESCAPE, after=_POLL)

        manifest = removal_job(cinder, state.backend, state.baseline, has_types=state.has_types)
        return Plan("ServiceRemove", (Create(JOB, manifest),))

    name = job["metadata"]["name"]
    progress = job_state(job)
    marks = job["metadata"].get("labels") or {}
    if not state.owns(job):
        message = f'Job "{name}" exists and is not ours. Let it finish, and delete it if nothing else needs it'
        return Waiting("ServiceRemoveJobFailed", message, after=_POLL)
    if progress != "ending" and marks.get(names.BACKEND_UID) != state.backend.metadata.uid:
        return Plan("ServiceRemove", (Remove(JOB, job, "Foreground"),))  # of an earlier backend with this name

    cause = f": {state.pods.failure}" if state.pods.failure else ""
    if progress in ("running", "ending"):
        return Waiting("ServiceRemoveInProgress", f'Job "{name}" is removing the service{cause}', after=_POLL)

    failure = f'Job "{name}" failed{cause}. Delete the Job to retry, {_ESCAPE}' if progress == "failed" else ""
    if cinder.metadata.annotations.get(names.removal_annotation(state.name)) != job["metadata"]["uid"]:
        events = tuple(_removal_events(state, cinder, failure))
        if plan := state.once("RecordRemoval", RecordRemoval(job, events)):
            return plan
    return Waiting("ServiceRemoveJobFailed", failure) if failure else None


def _removal_events(state: BackendState, cinder: Cinder, failure: str) -> Iterator[Event]:
    host = names.host(cinder.metadata.name, state.name)
    if failure:
        yield Event("Warning", "ServiceRemoveJobFailed", failure, cinder.ref)
        return
    yield Event("Normal", "ServiceRemoved", f"removed {host} from the service registry", cinder.ref)
    if count := state.pods.volumes_left:
        message = (
            f"{count} {'volume is' if count == 1 else 'volumes are'} left on {host}. The data is intact, but Cinder"
            f" cannot manage it until a backend named {state.name} is attached to the same storage again"
        )
        yield Event("Warning", "VolumesLeftOnBackend", message, cinder.ref)


def _release(state: BackendState, cinder: Cinder) -> Plan:
    """Delete what is left. After a crash in between, the Job runs again and finds nothing to remove."""
    job: JsonObject | None = state.job if state.owns(state.job) else None
    annotated = names.removal_annotation(state.name) in cinder.metadata.annotations or "RecordRemoval" in state.done
    return Plan(
        "Release",
        (
            *remove_check_job(state),
            *leftover(JOB, state.empty_check.job, cinder.metadata.uid),
            *leftover(JOB, state.type_job, cinder.metadata.uid),
            *(Remove(SECRET, secret) for secret in state.secrets),
            *([Remove(JOB, job, "Foreground")] if job else []),
            *([ForgetRemoval()] if annotated else []),
        ),
    )
