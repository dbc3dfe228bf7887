"""Test a new image in a Job, against the drivers in use, the scheduler's plugins, our patches and the database."""

from collections.abc import Iterator
from typing import Final

from moorage.cinder.ceph import has_aes256k_key
from moorage.cinder.service.in_effect.backup_target import access_to
from moorage.cinder.service.in_effect.image import TRIAL, Candidate
from moorage.cinder.service.manifests.backup import BackupFiles
from moorage.cinder.service.manifests.control_plane import DB_SYNC
from moorage.cinder.service.render import SharedObjects
from moorage.cinder.service.state import CinderState, Plan, RuleResult
from moorage.cinder.workload import pods
from moorage.cinder.workload.names import BACKUP
from moorage.core.edits import CHANGE_HELD_BACK, HeldChange
from moorage.core.meta import JsonObject, value_at
from moorage.core.outcome import Waiting
from moorage.openstack.kinds import DEPLOYMENT, JOB
from moorage.openstack.trial.job import trial_job
from moorage.openstack.trial.run import Step, leftover
from moorage.openstack.workloads import jobs
from moorage.runtime.pipeline import NOT_APPLICABLE

TESTING: Final = "TestingImage"
_NO_DRIVER: Final = "ImageMissingDriverDependencies"
_KEY_FAILS: Final = "CephAuthenticationFailed"


def next_step(state: CinderState, candidate: Candidate) -> Plan | Waiting:
    sync = state.owned(JOB, DB_SYNC)
    if jobs.job_state(sync) == "running" and value_at(sync, "status", "ready"):
        return Waiting(TESTING, "the image is tested once the schema migration has ended", after=jobs.MAX_POLL)

    if writes := _advance(state, candidate).writes:
        return Plan("Database", writes)
    if held := failed_image_test(state):
        return Waiting(CHANGE_HELD_BACK, held.message, after=jobs.MAX_POLL)

    message = f'Job "{state.name}-{TRIAL}" is testing image {candidate.image.reference}'
    return Waiting(TESTING, message, after=jobs.MAX_POLL)


def retried(state: CinderState) -> RuleResult:
    """Repeat the trial of a rejected image without blocking other edits, and delete the Job after the rollout."""
    candidate = state.candidate
    if candidate is not None:
        return next_step(state, candidate) if candidate.fallback else NOT_APPLICABLE

    writes = leftover(JOB, state.child(JOB, TRIAL), state.uid)
    return Plan("Database", writes) if writes and not state.is_changing_image else NOT_APPLICABLE


def failed_image_test(state: CinderState) -> HeldChange | None:
    candidate = state.candidate
    if candidate is None:
        return None

    message = candidate.rejection  # a retry does not clear the result
    if isinstance(state.rendered, SharedObjects) and (cause := _advance(state, candidate).cause):
        message = (
            f"image {candidate.image.reference} is not rolled out, because it has not passed its test: {cause}."
            " The test is repeated every minute. Fix or revert spec.image"
        )
    if not message:
        return None
    return HeldChange("TrialFailed", candidate.revision, message, ("spec.image",), rejects=candidate.revision)


def _advance(state: CinderState, candidate: Candidate) -> Step:
    """Return the next step of the candidate image's trial Job.

    The Job does not test the running image. A migration cannot be undone, so no failing image is a repair.
    """
    run = state.run_of(f"{state.name}-{TRIAL}")
    return run.advance(_job(state, candidate), state.now, was_rejected=bool(candidate.rejection))


def _job(state: CinderState, candidate: Candidate) -> JsonObject:
    template = pods.manage_template(state.cinder, state.with_image(candidate.image).baseline, ())
    key_types = ["aes256k"] if any(map(has_aes256k_key, _keyrings(state))) else []
    command = pods.script("try_image.py", pods.CONFIG_FILE, *_drivers(state), *key_types)
    template["spec"]["containers"][0] |= {"name": "trial", "command": command}

    return trial_job(state.cinder.instance, TRIAL, candidate.inputs, template, deadline=900)  # includes the pull


def _keyrings(state: CinderState) -> Iterator[bytes]:
    """Yield the keyrings of the backends and the backup target, except keys that fail with the running image too."""
    for backend in state.backends:
        if backend.projected and backend.service.get("reason") != _KEY_FAILS:
            yield state.mounted.get(backend.name, {}).get("keyring", b"")

    files = state.held_backup or state.backup
    diagnosis = state.backup_pod.diagnosis
    key_fails = diagnosis is not None and diagnosis.reason == _KEY_FAILS
    if isinstance(files, BackupFiles) and not key_fails:
        yield files.bundle.data.get(access_to(files.target.storage, files.bundle.name).keyring, b"")


def _drivers(state: CinderState) -> list[str]:
    """List the drivers that the new image needs, except those that the running image lacks too."""
    drivers = {
        f"{backend.text('type')} volume"
        for backend in state.backends
        if backend.projected and backend.service.get("reason") != _NO_DRIVER
    }

    diagnosis = state.backup_pod.diagnosis
    lacks_driver = diagnosis is not None and diagnosis.reason == _NO_DRIVER
    if state.backup_target and state.owned(DEPLOYMENT, BACKUP) and not lacks_driver:
        drivers.add("NFS backup" if state.backup_target.nfs else "RBD backup")

    return sorted(drivers)
