"""Name the change that a running Cinder does not get, for `status.heldChange`."""

from collections.abc import Iterator, Mapping
from typing import Final

from moorage.cinder.service.backup.status import held_backup_change
from moorage.cinder.service.connections.decide import identity_progress, progress_of
from moorage.cinder.service.decide import held_network, migration_blocker, release_fault
from moorage.cinder.service.holds import invariants
from moorage.cinder.service.state import CinderState
from moorage.cinder.service.upgrade import gate, trial
from moorage.cinder.workload.baseline import baseline_of
from moorage.cinder.workload.names import SCHEDULER
from moorage.core.conditions import Condition
from moorage.core.edits import HeldChange, combined
from moorage.openstack.adoption.decide import REASON as EXISTING_DATABASE
from moorage.openstack.adoption.decide import objection
from moorage.openstack.kinds import DEPLOYMENT

_RELEASE: Final = ("spec.openStackRelease", "spec.image")


def held_change(state: CinderState, conditions: Mapping[str, Condition]) -> HeldChange | None:
    """Return the holds in the order of the rules. Before the first deployment, nothing is kept."""
    if state.owned(DEPLOYMENT, SCHEDULER) is None:
        return None
    return combined(_holds(state, conditions.get("DatabaseReady")))


def _holds(state: CinderState, database: Condition | None) -> Iterator[HeldChange | None]:
    if errors := list(invariants.errors(state.declared.spec)):
        message = "; ".join(error.message for error in errors)
        yield HeldChange("ConfigError", "", message, tuple(error.path for error in errors))
    yield state.rendered.held
    yield held_network(state)

    yield progress_of(state, state.trials.database).held
    yield progress_of(state, state.trials.broker).held
    yield identity_progress(state).held

    if fault := release_fault(state) or migration_blocker(state):
        yield HeldChange(fault.reason, "", fault.message, _RELEASE)
    yield trial.held_image(state)
    if database is not None and database.reason == EXISTING_DATABASE:
        yield objection(state.database_findings, state.cinder.status.held_change, database.message)
    elif database is not None and database.reason in ("DBSyncFailed", "ExpandFailed"):
        yield HeldChange(database.reason, "", database.message, ("spec.database",) if state.is_moving else _RELEASE)

    yield _behind_scheduler(state)
    yield gate.pause(state)
    if state.cinder.spec.backup_target or state.backup_removal:
        yield held_backup_change(state)


def _behind_scheduler(state: CinderState) -> HeldChange | None:
    """Return the change that is held because the scheduler fails with it, or None.

    The other services keep their image and configuration while the scheduler fails with the new ones.
    """
    failure = state.pod_failures.get(SCHEDULER)
    in_effect = baseline_of(state.owned(DEPLOYMENT))
    if not failure or in_effect in (None, state.baseline):
        return None

    fields = ("spec.image",) if in_effect and in_effect.image != state.baseline.image else ()
    message = f"the other services keep their settings until the scheduler runs with the new ones: {failure}"
    return HeldChange("WaitingForScheduler", "", message, fields)
