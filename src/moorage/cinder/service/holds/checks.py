"""List the reasons for which the edit of a Cinder is held back."""

from typing import Final

from moorage.cinder.service.decide import migration_blocker, omitted_network_policy, release_fault
from moorage.cinder.service.holds.backup_checks import held_backup_change, storage_objection
from moorage.cinder.service.render import SharedObjects, Unrendered
from moorage.cinder.service.rules.connections import identity_progress, progress_of
from moorage.cinder.service.rules.image_trial import failed_image_test
from moorage.cinder.service.rules.upgrade_pause import paused_upgrade
from moorage.cinder.service.state import CinderState
from moorage.cinder.service.validation import invariants
from moorage.cinder.workload.baseline import baseline_of
from moorage.cinder.workload.names import SCHEDULER
from moorage.core import holds
from moorage.core.edits import HeldChange
from moorage.openstack.adoption.decide import REASON as EXISTING_DATABASE
from moorage.openstack.adoption.decide import objection
from moorage.openstack.kinds import DEPLOYMENT

_RELEASE: Final = ("spec.openStackRelease", "spec.image")


def invalid_spec(state: CinderState) -> HeldChange | None:
    errors = list(invariants.errors(state.declared.spec))
    message = "; ".join(error.message for error in errors)
    return HeldChange("ConfigError", "", message, tuple(error.path for error in errors)) if errors else None


def unrenderable_settings(state: CinderState) -> HeldChange | None:
    return state.rendered.held if isinstance(state.rendered, Unrendered) else None


def lost_lines(state: CinderState) -> HeldChange | None:
    return state.rendered.held if isinstance(state.rendered, SharedObjects) else None


def database_connection(state: CinderState) -> HeldChange | None:
    return progress_of(state, state.trials.database).held


def broker_connection(state: CinderState) -> HeldChange | None:
    return progress_of(state, state.trials.broker).held


def service_user(state: CinderState) -> HeldChange | None:
    return identity_progress(state).held


def refused_release(state: CinderState) -> HeldChange | None:
    fault = release_fault(state)
    return HeldChange(fault.reason, "", fault.message, _RELEASE) if fault else None


def image_awaits_database(state: CinderState) -> HeldChange | None:
    wait = None if release_fault(state) else migration_blocker(state)
    return HeldChange(wait.reason, "", wait.message, _RELEASE) if wait else None


def existing_database(state: CinderState) -> HeldChange | None:
    database = state.database_ready
    if database is None or database.reason != EXISTING_DATABASE:
        return None
    return objection(state.database_findings, state.cinder.status.held_change, database.message)


def failed_migration(state: CinderState) -> HeldChange | None:
    database = state.database_ready
    if database is None or database.reason not in ("DBSyncFailed", "ExpandFailed"):
        return None
    return HeldChange(database.reason, "", database.message, ("spec.database",) if state.is_moving else _RELEASE)


def failing_scheduler(state: CinderState) -> HeldChange | None:
    """Keep the image and configuration of the other services while the scheduler fails with the new ones."""
    failure = state.pod_failures.get(SCHEDULER)
    in_effect = baseline_of(state.owned(DEPLOYMENT))
    if not failure or in_effect in (None, state.baseline):
        return None

    fields = ("spec.image",) if in_effect and in_effect.image != state.baseline.image else ()
    message = f"the other services keep their settings until the scheduler runs with the new ones: {failure}"
    return HeldChange("WaitingForScheduler", "", message, fields)


def backup_target(state: CinderState) -> HeldChange | None:
    """Apply the checks of a CinderBackupBackend to the target in `spec.backup`."""
    return held_backup_change(state) if state.cinder.spec.backup_target else None


def backups_left(state: CinderState) -> HeldChange | None:
    return storage_objection(state) if state.backup_removal else None


# The order is that of the rules, so the cause is the first obstacle that a reconcile meets.
CHECKS: Final[holds.Checks[CinderState]] = (
    invalid_spec,
    unrenderable_settings,
    lost_lines,
    omitted_network_policy,
    # The connections are tested before an image or a migration uses them.
    database_connection,
    broker_connection,
    service_user,
    # A migration cannot be undone, so its release, image and database are checked before it.
    refused_release,
    image_awaits_database,
    failed_image_test,
    existing_database,
    failed_migration,
    # The services are replaced in this order: scheduler, volume services, backup service.
    failing_scheduler,
    paused_upgrade,
    backup_target,
    backups_left,
)


def held_change(state: CinderState) -> HeldChange | None:
    """Return the objections for the status. Before the first deployment, nothing is kept."""
    if state.owned(DEPLOYMENT, SCHEDULER) is None:
        return None

    return holds.held_change(CHECKS, state, state.cinder.metadata.annotations)
