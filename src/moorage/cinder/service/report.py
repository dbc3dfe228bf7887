"""Build a Cinder's conditions, status and events by evaluating the rules of `decide` again."""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from moorage.cinder.service.config import policy_defaults
from moorage.cinder.service.config.conf import overridden
from moorage.cinder.service.decide import GROUPS
from moorage.cinder.service.holds.backup_checks import held_backup_change
from moorage.cinder.service.holds.checks import held_change
from moorage.cinder.service.manifests.backup import BackupFiles
from moorage.cinder.service.render import SharedObjects
from moorage.cinder.service.rules.backends import MAX_LISTED
from moorage.cinder.service.rules.backup import backup_check
from moorage.cinder.service.rules.connections import database_tested
from moorage.cinder.service.state import CinderState
from moorage.cinder.service.validation.combinations import backup_export_warnings, migration_warnings
from moorage.cinder.types.service import MAX_VOLUME_SERVICES
from moorage.cinder.workload.concurrency import backup_warnings
from moorage.cinder.workload.diagnosis import DIAGNOSES
from moorage.cinder.workload.findings import summarize
from moorage.cinder.workload.storage_check import HELD_BACK, HOLD_REASONS
from moorage.core.conditions import Condition, false, find, true
from moorage.core.edits import CHANGE_HELD_BACK
from moorage.core.gate import rejections_after
from moorage.core.health import Check, health_status
from moorage.core.meta import JsonObject
from moorage.core.outcome import Outcome
from moorage.core.secret_data import SecretFault
from moorage.openstack.adoption.decide import REASON as EXISTING_DATABASE
from moorage.openstack.config import policy
from moorage.openstack.external import rules as features
from moorage.openstack.kinds import DEPLOYMENT
from moorage.openstack.trial.decide import REASONS as TRIAL_REASONS
from moorage.runtime.clusters.placement import ABANDONED, UNAVAILABLE
from moorage.runtime.pipeline import ready_condition, rule_conditions
from moorage.runtime.spec import Event, Report

from .rules import image_trial, upgrade_pause, verdict

_REFUSED: Final = ("ForeignObject", "WriteRefused")
_RELEASE_FAULTS: Final = (
    "ImageReleaseMismatch", "VersionParseError", "DowngradeNotSupported", "UpgradePathInvalid", "UpgradeTargetChanged",
)  # fmt: skip
_PHASES: Final = {
    "ExpandInProgress": "Expanding", "ExpandFailed": "Expanding", "UpgradeRollingUpdate": "RollingUpdate",
    "MigrateInProgress": "Migrating", "MigrateFailed": "Migrating", "UpgradeRestarting": "Restarting",
}  # fmt: skip
"""The upgrade phase that each reason of DatabaseReady stands for."""
EXTRA_CONFIG: Final = "ExtraConfigHealthy"
OPTIONAL: Final = {**features.REASONS, "MessagingReady": ("MessagingAvailable", "ClusterNotReady", "CRDNotInstalled")}
"""The conditions of optional features. They count towards Ready while they exist."""
REASONS: Final = {
    "SecretsReady": (
        "SecretsAvailable", "WaitingForDBCredentials", "WaitingForMessagingCredentials",
        "WaitingForServiceUserCredentials", "WaitingForDelegationCA", "ConfigError", *TRIAL_REASONS,
        *_REFUSED, *features.STORE_REASONS, UNAVAILABLE,
    ),
    "NetworkPolicyReady": ("NetworkPolicyReady", "NetworkPolicyNotRequired", CHANGE_HELD_BACK, *_REFUSED),
    "DatabaseReady": (
        "DatabaseSynced", "DBSyncInProgress", "DBSyncFailed", EXISTING_DATABASE, *_PHASES, *_RELEASE_FAULTS,
        *_REFUSED, *features.DATABASE_REASONS, *TRIAL_REASONS, image_trial.TESTING,
    ),
    "BootstrapReady": (
        "BootstrapComplete", "BootstrapNotRequired", "BootstrapInProgress", "BootstrapFailed", "CatalogEntryMissing",
        *_REFUSED,
    ),
    "SchedulerReady": ("SchedulerReady", "WaitingForScheduler", *_REFUSED),
    "DeploymentReady": ("DeploymentReady", "WaitingForDeployment", *_REFUSED),
    "CinderAPIReady": (
        "APIHealthy", "APIUnhealthy", "EndpointNotReady", "HealthCheckTimeout", "ConnectionFailed", "HealthCheckFailed",
    ),
    "BackendsReady": ("AllBackendsProjected", "NoBackends", "WaitingForBackends", *_REFUSED),
    "VolumeServicesReady": (
        "VolumeServicesReady", "NoVolumeServices", "WaitingForVolumeServices", "VolumeServiceDown",
        "ServiceRemoveInProgress", "ServiceRemoveJobFailed", "WriteRefused",
    ),
    "BackupReady": (
        "BackupReady", "BackupNotRequired", "WaitingForBackup", "ConfigError", CHANGE_HELD_BACK, *HOLD_REASONS,
        *(reason for reason in DIAGNOSES if reason != "ServiceStarting"), *_REFUSED,
    ),
    "DBPurgeReady": ("DBPurgeScheduled", "DBPurgeSuspended", "DBPurgeJobFailed", *_REFUSED),
    **OPTIONAL,
    EXTRA_CONFIG: ("NoOwnedKeysOverridden", "OwnedKeysOverridden", policy.INVALID_RULE, policy_defaults.OLD_POLICY),
    "Ready": ("AllReady", "NotAllReady"),
}  # fmt: skip
"""All reasons by condition type, for the generated reference."""
REQUIRED: Final = tuple(type_ for type_ in REASONS if type_ not in (*OPTIONAL, EXTRA_CONFIG, "Ready"))
"""The conditions that Ready aggregates, causes first."""
_WARNED: Final = (
    "ConfigError", "DBSyncFailed", "ExpandFailed", "MigrateFailed", "BootstrapFailed", "DBPurgeJobFailed",
    CHANGE_HELD_BACK, *HELD_BACK, EXISTING_DATABASE, *_RELEASE_FAULTS, *_REFUSED, policy_defaults.OLD_POLICY,
)  # fmt: skip
"""Reasons that need user action, and so emit a warning event when they appear."""
EVENTS: Final = (
    "DatabaseSynced", "UpgradeStarted", "UpgradeComplete", "CinderBackendSkipped", "VolumeServiceDown",
    "UnknownBackendOption", "SharedBackendStorage", "CephFileConflict", "MigrationDisabled", "MemoryLimitTooLow",
    "ServiceRemoved", "ServiceRemoveJobFailed", "VolumesLeftOnBackend", "ExtraConfigOwnedKeyOverride", *_WARNED,
    UNAVAILABLE, ABANDONED,
)  # fmt: skip
"""All event reasons, including those that the backend controller emits on the Cinder."""
_STEPS: Final = {
    "Config": "SecretsReady", "Prune": "SecretsReady", "Trial": "SecretsReady", "NetworkPolicy": "NetworkPolicyReady",
    "Bootstrap": "BootstrapReady", "Database": "DatabaseReady", "Scheduler": "SchedulerReady", "Backup": "BackupReady",
    "APIDeployment": "DeploymentReady", "Orphans": "VolumeServicesReady",
    "DBPurge": "DBPurgeReady", "Migration": "BackendsReady", "KeyCheck": "BackupReady", **features.CONDITIONS,
}  # fmt: skip


def report(state: CinderState, _outcome: Outcome) -> Report:
    if state.cinder.metadata.deletion_timestamp or state.namespace_terminating:
        return Report(conditions=state.stored, checks=())
    found = rule_conditions(GROUPS, state, partial(find, state.stored))
    if refusal := state.refusal:
        found[_STEPS[refusal.step]] = false(_STEPS[refusal.step], refusal.reason, refusal.message)
    parts = [found[type_] for type_ in (*REQUIRED, *OPTIONAL) if type_ in found]
    reported = (*parts, _extra_config(state), ready_condition(parts, REQUIRED, tuple(OPTIONAL)))
    status = _status(state, _schema_condition(state, found.get("DatabaseReady")))
    events = (*_condition_events(state, reported), *_events(state, status))
    held = held_change(replace(state, database_ready=found.get("DatabaseReady")))
    return Report(reported, status, events, (*verdict.checks(state), *_own_backup(state)), held)


def _schema_condition(state: CinderState, database: Condition | None) -> Condition | None:
    """Return the DatabaseReady condition as it would be without a pending database trial.

    An upgrade goes on with the database in effect during a trial, whose reason hides the phase in DatabaseReady.
    """
    if not state.trials.database.is_pending:
        return database

    groups = [[rule for rule in group if rule.check is not database_tested] for group in GROUPS]
    return rule_conditions(groups, state, partial(find, state.stored)).get("DatabaseReady")


def _own_backup(state: CinderState) -> Iterator[Check]:
    """Yield the check of the backup service, if the Cinder itself declares the target.

    A CinderBackupBackend has its own verdict, so only the target in `spec.backup` counts for the Cinder.
    """
    if state.cinder.spec.backup_target and (check := backup_check(state)):
        yield replace(check, name=f"Backup{check.name}", message=f"backups: {check.message}")


def _extra_config(state: CinderState) -> Condition:
    rules = policy.rendered_rules(state.rendered.config.data) if isinstance(state.rendered, SharedObjects) else {}
    if why := policy.unparseable_message(rules):
        return false(EXTRA_CONFIG, policy.INVALID_RULE, why)
    if isinstance(state.rendered, SharedObjects) and state.rendered.keeps_old_policy:
        return false(EXTRA_CONFIG, policy_defaults.OLD_POLICY, policy_defaults.ADVICE)
    if found := overridden(state.cinder):
        return false(EXTRA_CONFIG, "OwnedKeysOverridden", f"extraConfig overrides {', '.join(found)}")
    return true(EXTRA_CONFIG, "NoOwnedKeysOverridden")


def _status(state: CinderState, database: Condition | None) -> JsonObject:
    # Unready services first, so that a truncated list still shows them.
    services = sorted((backend.service for backend in state.backends), key=lambda service: service["ready"])
    return {
        "endpoint": state.cinder.public_endpoint if state.owned(DEPLOYMENT) else None,
        "findings": summarize(state.audit.findings),
        "backends": sum(not backend.deleting for backend in state.backends),
        "volumeServices": sorted(services[:MAX_VOLUME_SERVICES], key=lambda service: service["backend"]) or None,
        "backupTarget": _backup_target(state),
        "upgradeRequires": upgrade_pause.required_services(state) or None,
        **_release_status(state, database),
    }


def _backup_target(state: CinderState) -> JsonObject | None:
    """Report on the CinderBackupBackend in use, whose own controller derives its conditions from this."""
    backend = state.backup_target.backend if state.backup_target else None
    files = state.backup
    if backend is None:
        return None

    meta = backend.metadata
    found: JsonObject = {"backend": meta.name, "uid": meta.uid, "generation": meta.generation}
    if check := backup_check(state):
        found["health"] = health_status([check], {}, changed=True, next_command="")
    if held := held_backup_change(state):
        found["heldChange"] = held.to_wire()

    before = state.cinder.status.backup_target
    stored = before.to_wire().get("rejections", ()) if before else ()
    if rejections := rejections_after(stored, held, is_ready=held is None):
        found["rejections"] = rejections

    if isinstance(files, SecretFault):
        return {**found, "phase": "WaitingForCredentials", "message": str(files)}
    projected = isinstance(files, BackupFiles) and state.runs_backup(files)
    return {**found, "phase": "Projected" if projected else "Pending"}


def _release_status(state: CinderState, database: Condition | None) -> JsonObject:
    """Return the fields that change. A refused or blocked release changes none."""
    is_stored = database is find(state.stored, "DatabaseReady")
    if database is None or is_stored or not isinstance(state.rendered, SharedObjects):
        return {}
    release = state.cinder.spec.open_stack_release
    if database.is_true:
        return {"installedRelease": release, "targetRelease": None, "upgradePhase": None}
    if database.reason in _PHASES:
        return {"installedRelease": state.installed, "targetRelease": release, "upgradePhase": _PHASES[database.reason]}
    return {}


def _condition_events(state: CinderState, reported: tuple[Condition, ...]) -> Iterator[Event]:
    for item in reported:
        old = find(state.stored, item.type)
        if old is not None and old.reason == item.reason:
            continue
        if item.reason in _WARNED:
            yield Event("Warning", item.reason, item.message)
        elif item.reason == "OwnedKeysOverridden":
            yield Event("Warning", "ExtraConfigOwnedKeyOverride", item.message)
        elif item.reason == "DatabaseSynced":
            yield Event("Normal", item.reason, "the database schema is up to date")


def _events(state: CinderState, status: JsonObject) -> Iterator[Event]:
    before = state.cinder.status
    if status.get("targetRelease") not in (None, before.target_release):
        yield Event("Normal", "UpgradeStarted", f"upgrading from {state.installed} to {status['targetRelease']}")
    if before.target_release and status.get("installedRelease") == before.target_release and not status["upgradePhase"]:
        yield Event("Normal", "UpgradeComplete", f"release {status['installedRelease']} is installed")

    if isinstance(state.backup, BackupFiles):
        yield from (Event("Warning", "CephFileConflict", text) for text in state.backup.conflicts[:MAX_LISTED])
    volume = state.cinder.spec.volume
    if state.access is not None and volume.migrates_to_rbd:
        conflicts = state.access.conflict_messages("cannot come from NFS or another Ceph cluster")
        yield from (Event("Warning", "CephFileConflict", text) for text in conflicts[:MAX_LISTED])

    attached = [backend.stored for backend in state.backends if not backend.deleting]
    yield from (Event("Warning", "MigrationDisabled", text) for text in migration_warnings(volume.migrate_to, attached))
    if (target := state.backup_target) and target.nfs and target.backend:
        shared = backup_export_warnings(target.nfs.server, target.nfs.path, attached)
        yield from (Event("Warning", "SharedBackendStorage", text, target.backend.ref) for text in shared)
    if target:
        too_low = backup_warnings(state.cinder, target.all_options)
        yield from (Event("Warning", "MemoryLimitTooLow", text) for text in too_low)

    users: dict[str, list[str]] = {}
    for backend in state.backends:
        if backend.projected:
            users.setdefault(backend.storage, []).append(backend.name)
    for storage, names in [item for item in users.items() if len(item[1]) > 1][:MAX_LISTED]:
        message = (
            f"backends {', '.join(names[:MAX_LISTED])} all use {storage},"
            " so the scheduler counts its capacity more than once"
        )
        yield Event("Warning", "SharedBackendStorage", message)
