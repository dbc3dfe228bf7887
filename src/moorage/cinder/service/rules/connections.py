"""Advance the trials of a Cinder's connections. These rules block nothing, because the settings in effect stay."""

from dataclasses import replace

from moorage.cinder.service.connections.credentials import POLL, password_digest
from moorage.cinder.service.manifests import control_plane
from moorage.cinder.service.render import SharedObjects
from moorage.cinder.service.state import CinderState, Plan, RuleResult
from moorage.core.health import PROBE_AT
from moorage.core.meta import JsonObject
from moorage.core.outcome import Waiting
from moorage.openstack.kinds import JOB, SECRET
from moorage.openstack.trial.connection import Connection, Unusable
from moorage.openstack.trial.decide import TESTING, Progress, Trial, trial_suffix
from moorage.openstack.workloads import jobs
from moorage.runtime.pipeline import NOT_APPLICABLE

from . import adoption


def database_secret(state: CinderState) -> RuleResult:
    declared = state.trials.database.declared
    if isinstance(declared, Unusable) and declared.reason == "WaitingForDBCredentials":
        return Waiting(declared.reason, declared.message, after=POLL)
    return NOT_APPLICABLE


def database_tested(state: CinderState) -> RuleResult:
    """Advance the trial of the database connection.

    Another server must also pass the check of its contents, which cannot be forced.
    """
    progress = progress_of(state, state.trials.database)
    if progress.accepts and state.is_moving and (step := adoption.move_step(state)):
        return step
    if progress.writes:
        return Plan("Database", progress.writes)

    if isinstance(state.trials.database.declared, Unusable):  # the rule for the Secret or the cluster reports it
        return NOT_APPLICABLE
    return progress.waiting or NOT_APPLICABLE


def broker_tested(state: CinderState) -> RuleResult:
    return _result(progress_of(state, state.trials.broker))


def identity_tested(state: CinderState) -> RuleResult:
    return _result(identity_progress(state))


def progress_of(state: CinderState, trial: Trial) -> Progress:
    return trial.progress(state.live, state.now, state.pod_failures, state.trial_results)


def identity_progress(state: CinderState) -> Progress:
    """Return the progress of the Keystone account's trial, which may first wait for the bootstrap Job.

    With `spec.bootstrap`, a new user or password can work only once its Job has put it in Keystone.
    """
    trial = state.trials.identity
    is_testable = trial.is_pending and isinstance(trial.declared, Connection)
    desired = bootstrap_job(state) if is_testable and isinstance(state.rendered, SharedObjects) else None
    if desired is None:
        return progress_of(state, trial)

    name = desired["metadata"]["name"]
    live = state.owned(JOB, control_plane.BOOTSTRAP)
    phase = jobs.job_state(live) if live and jobs.input_hash(live) == jobs.input_hash(desired) else "absent"
    if phase == "complete":  # this repeats a failed test at once, because the password in effect may no longer work
        annotations = {**trial.annotations, PROBE_AT: f"{trial.annotations.get(PROBE_AT, '')} registered"}
        return progress_of(state, replace(trial, annotations=annotations))

    has_failed = phase == "failed" or name in state.pod_failures
    has_begun = state.owned(SECRET, trial_suffix(trial.name)) is not None
    # The Job waits minutes for a Keystone that does not respond.
    has_new_address = state.declared.spec.keystone_endpoint != state.cinder.spec.keystone_endpoint
    if has_failed or has_begun or has_new_address:
        return progress_of(state, trial)

    return Progress(waiting=Waiting(TESTING, f'the new service user is tested after Job "{name}"', after=jobs.MAX_POLL))


def bootstrap_job(state: CinderState) -> JsonObject | None:
    """Register the declared user, although the pods may still have the previous one."""
    trial = state.trials.identity
    if not trial.is_pending or isinstance(trial.declared, Unusable):
        return control_plane.bootstrap(state.cinder, state.baseline)

    digests = {"authtoken": password_digest(trial.declared.values["password"].decode())}
    baseline = state.baseline.model_copy(update={"digests": digests})
    return control_plane.bootstrap(state.declared, baseline, state.declared.spec.service_user.secret_ref)


def _result(progress: Progress) -> RuleResult:
    return Plan("Trial", progress.writes) if progress.writes else progress.waiting or NOT_APPLICABLE
