"""Summarize the state of a Cinder's backends. These rules block nothing, so one bad backend affects no other."""

from collections.abc import Sequence
from typing import Final

from moorage.cinder.service.state import CinderState, Plan, RuleResult
from moorage.cinder.service.storage.access import migration_secret
from moorage.cinder.service.storage.attached import AttachedBackend
from moorage.cinder.workload.names import MIGRATION
from moorage.core.listing import join_limited
from moorage.core.outcome import Waiting
from moorage.openstack.kinds import SECRET
from moorage.runtime.children import Ensure, Remove
from moorage.runtime.pipeline import NOT_APPLICABLE, Satisfied

MAX_LISTED: Final = 20
"""Most backends to name in a message."""
_NOT_DOWN: Final = ("ServiceStarting", "NotProjected")


def backends_projected(state: CinderState) -> RuleResult:
    attached = [backend for backend in state.backends if not backend.deleting]
    if not attached:
        return Satisfied("NoBackends", "No CinderBackend is attached")
    if pending := [backend for backend in attached if not backend.projected]:
        return Waiting("WaitingForBackends", _listed(pending))
    return Satisfied("AllBackendsProjected", f"{len(attached)} attached")


def migration(state: CinderState) -> RuleResult:
    """Keep the Secret through which volume pods reach each other's storage, or delete it if migration is off."""
    if "Migration" in state.done:
        return NOT_APPLICABLE
    if state.access is not None and (secret := migration_secret(state.cinder, state.access)):
        return Plan("Migration", (Ensure(SECRET, secret),))
    live = state.owned(SECRET, MIGRATION)
    return Plan("Migration", (Remove(SECRET, live),)) if live else NOT_APPLICABLE


def volume_services(state: CinderState) -> RuleResult:
    leaving = [backend for backend in state.backends if backend.deleting]
    running = [backend for backend in state.backends if backend.projected]
    unready = [backend for backend in running if not backend.service["ready"]]
    if failed := [backend for backend in leaving if backend.service.get("reason") == "ServiceRemoveJobFailed"]:
        return Waiting("ServiceRemoveJobFailed", _listed(failed))
    if down := [backend for backend in unready if backend.service.get("reason") not in _NOT_DOWN]:
        return Waiting("VolumeServiceDown", _listed(down))
    if leaving:
        return Waiting("ServiceRemoveInProgress", _listed(leaving))
    if unready:
        return Waiting("WaitingForVolumeServices", _listed(unready))
    if moving := [backend.name for backend in running if backend.waits_for_moves]:
        message = f"the restart of {join_limited(moving, MAX_LISTED)} waits for running moves; see the backend's status"
        return Waiting("WaitingForVolumeServices", message)
    return Satisfied("VolumeServicesReady", f"{len(running)} up") if running else Satisfied("NoVolumeServices")


def orphans_removed(state: CinderState) -> RuleResult:
    """Stop the service of a backend whose finalizer was removed by hand or skipped."""
    return (state.once("Orphans", *state.orphans) if state.orphans else None) or Satisfied("NoVolumeServices")


def _listed(backends: Sequence[AttachedBackend]) -> str:
    return join_limited(backends, MAX_LISTED, "; ", before_rest="; ")
