"""List the reasons for which the edit of a backup target is held back. The fields are those of its own resource."""

from typing import Final

from moorage.cinder.service.manifests.backup import BackupFiles
from moorage.cinder.service.render import SharedObjects
from moorage.cinder.service.rules.backup import missing_host_mount, storage_hold
from moorage.cinder.service.state import CinderState
from moorage.cinder.workload.names import BACKUP
from moorage.cinder.workload.storage_check import STRANDS_DATA
from moorage.core import holds
from moorage.core.edits import HeldChange
from moorage.core.outcome import Stalled
from moorage.core.secret_data import SecretFault
from moorage.openstack.kinds import DEPLOYMENT


def missing_key(state: CinderState) -> HeldChange | None:
    if state.backup_target is None or not isinstance(state.backup, SecretFault):
        return None
    return HeldChange("WaitingForCredentials", "", str(state.backup), (f"{state.backup_target.path}.keySecretRef",))


def unreadable_options(state: CinderState) -> HeldChange | None:
    fault = state.backup
    return HeldChange(fault.reason, "", fault.message, ("spec.extraOptions",)) if isinstance(fault, Stalled) else None


def unmounted_export(state: CinderState) -> HeldChange | None:
    refusal = missing_host_mount(state, state.backup) if isinstance(state.backup, BackupFiles) else None
    return HeldChange(refusal.reason, "", refusal.message, ("spec.nfs.server", "spec.nfs.path")) if refusal else None


def stranded_backups(state: CinderState) -> HeldChange | None:
    held = None if unmounted_export(state) else storage_objection(state)
    return held if held and held.cause == STRANDS_DATA else None


def failed_storage_test(state: CinderState) -> HeldChange | None:
    held = None if unmounted_export(state) else storage_objection(state)
    return held if held and held.cause != STRANDS_DATA else None


CHECKS: Final[holds.Checks[CinderState]] = (
    missing_key,
    unreadable_options,
    unmounted_export,
    # Only a target without those faults is tested.
    stranded_backups,
    failed_storage_test,
)


def held_backup_change(state: CinderState) -> HeldChange | None:
    """Return the change of the declared target that the running backup service does not get."""
    if state.backup_target is None or state.owned(DEPLOYMENT, BACKUP) is None:
        return None

    resource = state.backup_target.backend or state.cinder
    return holds.held_change(CHECKS, state, resource.metadata.annotations)


def storage_objection(state: CinderState) -> HeldChange | None:
    """Return the objection of the Job that tests the target's change or removal."""
    if not isinstance(state.backup, BackupFiles) or not isinstance(state.rendered, SharedObjects):
        return None

    hold = storage_hold(state, state.backup)
    return hold.change if hold else None
