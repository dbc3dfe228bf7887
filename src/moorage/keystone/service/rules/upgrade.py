"""Rules that migrate the schema: in one step for a new database, or in two around the rollout of a new image.

Keystone's third step, `db_sync --migrate`, has done nothing since Yoga.
"""

from typing import Final

from moorage.core.meta import JsonObject, is_terminating, status_of
from moorage.core.outcome import Stalled, Waiting
from moorage.keystone.service.manifests import children
from moorage.keystone.service.plan import Plan
from moorage.keystone.service.state import KeystoneState
from moorage.openstack.kinds import DEPLOYMENT, JOB
from moorage.openstack.workloads.jobs import JobReasons
from moorage.runtime.children import Remove
from moorage.runtime.failures.pod_failures import SERVING, with_rollout_causes
from moorage.runtime.pipeline import NOT_APPLICABLE, Satisfied

from . import connections, upgrade_progress
from .upgrade_progress import CONTRACT, EXPAND, SCHEMA_JOBS, SYNC

FAILURES: Final = ("ExpandFailed", "ContractFailed", "DowngradeNotSupported", "UpgradePathInvalid")
"""Reasons that need user action."""
REASONS: Final = ("ExpandInProgress", "UpgradeRollingUpdate", "ContractInProgress", *FAILURES)
_SYNCED: Final = Satisfied("DatabaseSynced")
_POD_POLL: Final = 3.0
"""Seconds between checks for old pods, which are not watched."""


def schema(state: KeystoneState) -> Satisfied | Plan | Waiting | Stalled:
    """Make the schema usable for the declared image. No workload changes until then."""
    if fault := upgrade_progress.fault(state):
        return Stalled(fault[0], f"spec.image.tag: {fault[1]}")
    if upgrade_progress.current_job(state, CONTRACT):
        return _SYNCED
    keystone = state.keystone
    config = state.desired.mounts.config
    if upgrade_progress.phase(state) is None:
        job = children.db_sync(keystone, config)
        return state.job_step("Database", job, JobReasons("DBSyncInProgress", "DBSyncFailed", 30)) or _SYNCED

    job = children.db_phase(keystone, config, "expand")
    return _migrate(state, job, JobReasons("ExpandInProgress", "ExpandFailed", 30))


def contracted(state: KeystoneState) -> Satisfied | Plan | Waiting | Stalled:
    """Contract the schema once no old pod remains. This blocks nothing, because the new pods do not need it."""
    if schema(state) != _SYNCED:
        return NOT_APPLICABLE
    phase = upgrade_progress.phase(state)
    if phase == "RollingUpdate":
        message = f"the schema is expanded, and will be contracted once {upgrade_progress.contract_waits_for(state)}"
        message = with_rollout_causes(message, state.child(DEPLOYMENT, state.name), state.pod_failures.get(SERVING))
        return Waiting("UpgradeRollingUpdate", message, after=_POD_POLL)
    if phase is None:
        return _remove_other_jobs(state, CONTRACT if upgrade_progress.current_job(state, CONTRACT) else SYNC) or _SYNCED
    if upgrade_progress.current_job(state, CONTRACT) and (plan := _remove_other_jobs(state, CONTRACT, EXPAND)):
        return plan
    job = children.db_phase(state.keystone, state.desired.mounts.config, "contract")
    return _migrate(state, job, JobReasons("ContractInProgress", "ContractFailed", 30))


def _migrate(state: KeystoneState, job: JsonObject, reasons: JobReasons) -> Satisfied | Plan | Waiting | Stalled:
    """Advance a migration Job.

    Only the start of a migration waits for the database.
    """
    step = state.job_step("Database", job, reasons)
    if isinstance(step, Plan):
        return connections.migration_blocker(state) or step
    return step or _SYNCED


def _remove_other_jobs(state: KeystoneState, *kept: str) -> Plan | None:
    """Remove outdated records, but let a running migration finish: MySQL cannot roll back schema changes."""
    found = [upgrade_progress.owned(state, JOB, suffix) for suffix in SCHEMA_JOBS if suffix not in kept]
    idle = [job for job in found if job and not is_terminating(job) and not status_of(job).get("ready")]
    return Plan("Database", tuple(Remove(JOB, job) for job in idle)) if idle else None
