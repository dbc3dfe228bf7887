"""Derive a CinderBackupBackend's conditions from the status of its Cinder."""

from dataclasses import dataclass
from typing import Final

from moorage.cinder.types.backup_backend import CinderBackupBackend
from moorage.cinder.types.service import BackupTargetStatus, Cinder
from moorage.cinder.workload.availability import STARTING, service_check
from moorage.core.conditions import Condition, aggregate, false, find, true
from moorage.core.edits import HeldChange
from moorage.core.health import Check, Verdict
from moorage.core.outcome import Outcome
from moorage.runtime.clusters.placement import UNAVAILABLE
from moorage.runtime.spec import Report

_CREDENTIALS = "CredentialsReady"
_PROJECTED = "ConfigProjected"
_SERVICE = "ServiceUp"
REASONS: Final = {
    _CREDENTIALS: (
        "CredentialsNotRequired", "CredentialsAvailable", "WaitingForCredentials", "WaitingForParent", UNAVAILABLE,
    ),
    _PROJECTED: ("ConfigProjected", "WaitingForProjection", "MultipleBackupBackends"),
    _SERVICE: ("ServiceUp", "NotProjected", "BackupServiceDown"),
    "Ready": ("AllReady", "NotAllReady"),
}  # fmt: skip
EVENTS: Final = ("SharedBackendStorage",)
"""Emitted by the Cinder controller."""


@dataclass(frozen=True, slots=True)
class BackupBackendState:
    """A backup backend, its Cinder, and that Cinder's conditions."""

    backend: CinderBackupBackend
    cinder: Cinder | None = None
    conditions: tuple[Condition, ...] = ()

    @property
    def target(self) -> BackupTargetStatus | None:
        """The Cinder's report on this generation of the backend, if there is one."""
        found = self.cinder.status.backup_target if self.cinder else None
        meta = self.backend.metadata
        return found if found and (found.uid, found.generation) == (meta.uid, meta.generation) else None

    def explanation(self) -> str:
        """The message of the Cinder's BackupReady, or else of the condition that holds up the whole Cinder."""
        backup = find(self.conditions, "BackupReady")
        ready = find(self.conditions, "Ready")
        cause = backup if backup and not backup.is_true else ready if ready and not ready.is_true else None
        return cause.message if cause else "the Cinder has not applied it yet"


def report(state: BackupBackendState, _outcome: Outcome) -> Report:
    projected = _projected(state)
    parts = (_credentials(state), projected, _service_up(state, projected))
    # Credentials are resolved only for the target in use, so a rival is the first cause to name.
    order = (_PROJECTED, _CREDENTIALS) if _rival(state) else (_CREDENTIALS, _PROJECTED)
    return Report((*parts, aggregate(parts, (*order, _SERVICE))), checks=_checks(state), held=_held(state))


def _checks(state: BackupBackendState) -> tuple[Check, ...]:
    health = state.target.health if state.target else None
    if health is None or any(item.reason == UNAVAILABLE for item in state.conditions):
        return ()

    reason = {Verdict.WORKING: "", Verdict.UNKNOWN: STARTING, Verdict.FAILING: health.reason}[Verdict(health.verdict)]
    return (service_check(reason, health.message or "", health.next_command or ""),)


def _held(state: BackupBackendState) -> HeldChange | None:
    held = state.target.held_change if state.target else None
    return held.to_change() if held else None


def _credentials(state: BackupBackendState) -> Condition:
    spec = state.backend.spec
    if state.cinder is None:
        return false(_CREDENTIALS, "WaitingForParent", f'Cinder "{spec.cinder_ref.name}" does not exist')
    if unavailable := next((item for item in state.conditions if item.reason == UNAVAILABLE), None):
        return false(_CREDENTIALS, UNAVAILABLE, unavailable.message)
    if spec.rbd is None:
        return true(_CREDENTIALS, "CredentialsNotRequired", "an NFS export needs no credentials")
    if state.target is None:
        return false(_CREDENTIALS, "WaitingForCredentials", "the Cinder has not read the key yet")
    if state.target.phase == "WaitingForCredentials":
        return false(_CREDENTIALS, "WaitingForCredentials", state.target.message or "")
    return true(_CREDENTIALS, "CredentialsAvailable", f'Secret "{spec.rbd.key_secret_ref.name}" has a key')


def _projected(state: BackupBackendState) -> Condition:
    if rival := _rival(state):
        return false(_PROJECTED, "MultipleBackupBackends", f"a Cinder has one backup target, and {rival}")
    if state.target is not None and state.target.phase == "Projected":
        return true(_PROJECTED, "ConfigProjected", "the backup Deployment mounts this target's configuration")
    message = state.explanation() if state.cinder else "there is no Cinder"
    return false(_PROJECTED, "WaitingForProjection", message)


def _rival(state: BackupBackendState) -> str:
    """Describe the other target that the Cinder uses, or return ""."""
    if state.cinder is None:
        return ""
    if state.cinder.spec.backup.enabled:
        return "this one has spec.backup.enabled; set that to false"
    used = state.cinder.status.backup_target
    other = used is not None and used.backend != state.backend.metadata.name
    return f"this one uses CinderBackupBackend {used.backend}; delete one of the two" if used and other else ""


def _service_up(state: BackupBackendState, projected: Condition) -> Condition:
    if not projected.is_true:
        return false(_SERVICE, "NotProjected", "the backup service does not run with this configuration")
    backup = find(state.conditions, "BackupReady")
    health = state.target.health if state.target else None
    if backup and backup.reason == "WaitingForBackup" and health and Verdict(health.verdict) is Verdict.WORKING:
        return true(_SERVICE, "ServiceUp")  # a change of the Cinder waits for its turn
    if backup is None or not backup.is_true:
        return false(_SERVICE, "BackupServiceDown", state.explanation())
    return true(_SERVICE, "ServiceUp", backup.message)
