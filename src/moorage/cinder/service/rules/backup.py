"""Judge the backup service, and decide whether a change of its target is held back."""

from moorage.cinder.service.manifests.backup import BackupFiles
from moorage.cinder.service.state import CinderState
from moorage.cinder.workload import empty_check, storage_check
from moorage.cinder.workload.availability import STARTING, is_overdue, service_check
from moorage.cinder.workload.diagnosis import DIAGNOSES
from moorage.cinder.workload.exports import one_machine_advice, one_machine_write_advice
from moorage.cinder.workload.names import BACKUP
from moorage.core.health import Check
from moorage.core.outcome import Stalled
from moorage.core.remote_errors import redact
from moorage.openstack.kinds import DEPLOYMENT
from moorage.openstack.workloads.manifests import rollout_progress
from moorage.runtime.projection import rolled_out

from .verdict import logs_command


def backup_job_names(cinder: str) -> tuple[str, str]:
    """Name the Jobs that test a change of the target, and its removal."""
    return storage_check.job_name(f"{cinder}-{BACKUP}"), empty_check.job_name(f"{cinder}-{BACKUP}")


def storage_hold(state: CinderState, files: BackupFiles) -> storage_check.Hold | None:
    if removal := state.backup_removal:
        return removal.hold(state.cinder, state.baseline, state.run_of(removal.job_name))

    change = state.backup_change
    cinder = state.cinder
    if change is None or state.runs_backup(files):
        return None

    name = storage_check.job_name(f"{state.name}-{BACKUP}")
    labels = cinder.instance.selector(storage_check.KEY_CHECK)
    job = storage_check.check_job(cinder, state.baseline, cinder.spec.backup.deployment, name, labels, change)
    return storage_check.hold(change, job, state.run_of(name))


def missing_host_mount(state: CinderState, files: BackupFiles) -> Stalled | None:
    nfs = files.target.nfs
    if nfs and state.host_mounts is not None and nfs.share not in state.host_mounts:
        return Stalled("MountRefused", one_machine_advice(nfs.share))
    return None


def monitor_fault(state: CinderState) -> Stalled | None:
    """Return the fault that the backup pod's monitor has found, unless the service is only starting."""
    diagnosis = state.backup_pod.diagnosis
    if diagnosis is None:
        return None

    in_effect = state.held_backup.target if state.held_backup else state.backup_target
    directory = (state.host_mounts or {}).get(in_effect.nfs.share) if in_effect and in_effect.nfs else None
    if directory and diagnosis.reason == "ExportNotWritable":
        return Stalled(diagnosis.reason, one_machine_write_advice(directory))

    # A container's own error says more than a missing heartbeat.
    silent = (STARTING, "HeartbeatStale") if state.backup_pod.failure else (STARTING,)
    if diagnosis.reason in DIAGNOSES and diagnosis.reason not in silent:
        return Stalled(diagnosis.reason, redact(diagnosis.message))

    if errors := redact(diagnosis.unmounted):
        return Stalled(
            "MountRefused", f"volumes on NFS cannot be backed up, because the backup pod cannot mount {errors}"
        )
    return None


def backup_check(state: CinderState) -> Check | None:
    deployment = state.owned(DEPLOYMENT, BACKUP)
    if deployment is None or state.backup_target is None:
        return None

    command = logs_command(state.cinder, deployment["metadata"]["name"])
    if fault := monitor_fault(state):
        return service_check(fault.reason, fault.message, command)
    if rolled_out(deployment):
        return service_check("", "", command)

    pod = state.backup_pod
    message = pod.waits_for or rollout_progress(deployment, 1, pod.failure or pod.obstacle)
    return service_check(
        "PodFailing" if pod.failure else STARTING, message, command, overdue=is_overdue(deployment, state.now)
    )
