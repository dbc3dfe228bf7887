"""Advance the trials of a Keystone's database and cache. The settings in effect stay meanwhile."""

from moorage.core.edits import HeldChange
from moorage.core.outcome import Stalled, Waiting
from moorage.keystone.service.plan import Plan
from moorage.keystone.service.state import KeystoneState
from moorage.openstack.external.rules import feature_problem
from moorage.openstack.trial.decide import Progress, Trial
from moorage.runtime.pipeline import NOT_APPLICABLE, Satisfied

from . import existing_database


def database_tested(state: KeystoneState) -> Satisfied | Plan | Waiting | Stalled:
    """Advance the trial of the declared database.

    Another server must also pass the check of its contents, which a forced trial does not skip.
    """
    progress = _progress(state, state.inputs.database_trial)
    if progress.accepts and state.is_moving and (step := existing_database.move_step(state)):
        return step
    if progress.writes:
        return Plan("Database", progress.writes)

    if progress.held and not progress.held.revision:  # the rule for the Secret or the cluster reports it
        return NOT_APPLICABLE
    return progress.waiting or NOT_APPLICABLE


def cache_tested(state: KeystoneState) -> Satisfied | Plan | Waiting:
    progress = _progress(state, state.inputs.cache_trial)
    return Plan("Cache", progress.writes) if progress.writes else progress.waiting or NOT_APPLICABLE


def migration_blocker(state: KeystoneState) -> Waiting | None:
    """Return the reason why a database migration must wait, or None.

    A migration needs a healthy cluster, and must not reach the server that the user is moving away from.
    """
    problem = feature_problem(state, "DatabaseCluster")
    if problem is None and state.is_moving:
        return Waiting("WaitingForDatabase", "the upgrade waits for the move to the declared database", after=10)
    return problem


def failed_database_trial(state: KeystoneState) -> HeldChange | None:
    return _progress(state, state.inputs.database_trial).held


def failed_cache_trial(state: KeystoneState) -> HeldChange | None:
    return _progress(state, state.inputs.cache_trial).held


def _progress(state: KeystoneState, trial: Trial | None) -> Progress:
    return trial.progress(state.live, state.now, state.pod_failures, state.trial_results) if trial else Progress()
