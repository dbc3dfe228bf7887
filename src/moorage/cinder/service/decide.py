"""Choose the next step for a Cinder. The backend controller runs the volume services.

A new image is tested first.
An upgrade follows Cinder's rolling procedure: migrate the schema; replace the scheduler, the volume services, the
backup service and the API, in that order; then migrate the data and restart the services to unpin their RPC versions.
"""

from typing import Final

from moorage.cinder.service.in_effect.image import path_fault
from moorage.cinder.service.manifests.backup import BackupFiles, backup_deployment
from moorage.cinder.service.manifests.network import network_policy
from moorage.cinder.service.render import SharedObjects
from moorage.cinder.service.rules.backends import backends_projected, migration, orphans_removed, volume_services
from moorage.cinder.service.rules.backup import backup_job_names, missing_host_mount, monitor_fault, storage_hold
from moorage.cinder.service.rules.network import held_egress
from moorage.cinder.service.rules.verdict import CATALOG_ENTRY_MISSING, request_failure
from moorage.cinder.service.state import CinderState, Plan, RuleResult
from moorage.cinder.types.service import PROFILE
from moorage.cinder.workload.availability import has_ready_pod
from moorage.cinder.workload.baseline import annotation_of, baseline_of
from moorage.cinder.workload.names import BACKUP, SCHEDULER, VOLUME
from moorage.core import cron
from moorage.core.conditions import find
from moorage.core.edits import CHANGE_HELD_BACK, HeldChange
from moorage.core.meta import JsonObject, is_terminating, text_at
from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.core.secret_data import SecretFault
from moorage.openstack import releases
from moorage.openstack.config.lost_lines import lost_network_policy
from moorage.openstack.external.autoscaling import autoscaled
from moorage.openstack.external.rules import feature_problem, feature_rule, is_autoscaled, prerequisite
from moorage.openstack.kinds import CONFIG_MAP, CRON_JOB, DEPLOYMENT, JOB, NETWORK_POLICY, PDB, SECRET, SERVICE
from moorage.openstack.trial.run import leftover
from moorage.openstack.workloads import manifests as workloads
from moorage.openstack.workloads.jobs import RETRY_SECONDS, JobReasons, job_state
from moorage.openstack.workloads.manifests import HEALTHY_FOR, api_problem
from moorage.openstack.workloads.pods import API
from moorage.runtime.children import Ensure, Project, Prune, Remove
from moorage.runtime.failures.pod_failures import with_rollout_causes
from moorage.runtime.pipeline import NOT_APPLICABLE, Groups, Rule, Satisfied, next_decision
from moorage.runtime.projection import KEEP, replaced, rolled_out

from .manifests import control_plane
from .rules import adoption, image_trial, upgrade_pause
from .rules import connections as decide_trials
from .validation import invariants

_POLL: Final = 10.0


def supported(state: CinderState) -> RuleResult:
    """Repeat the checks that later rules rely on, in case the webhook was down."""
    found = [error.message for error in invariants.errors(state.declared.spec)]
    return Stalled("ConfigError", "; ".join(found)) if found else Satisfied("SecretsAvailable")


def config(state: CinderState) -> RuleResult:
    if not isinstance(state.rendered, SharedObjects):
        return state.rendered.outcome

    connect = state.is_moving or not adoption.database_check(state).required
    children = state.rendered.children(state.cinder, connect=connect)
    return state.once("Config", *children) or Satisfied("SecretsAvailable")


def declared_config(state: CinderState) -> RuleResult:
    """Report the lines that the configuration keeps. Other edits still apply."""
    held = state.rendered.held if isinstance(state.rendered, SharedObjects) else None
    return Waiting(CHANGE_HELD_BACK, held.message, after=HEALTHY_FOR) if held else NOT_APPLICABLE


def omitted_network_policy(state: CinderState) -> HeldChange | None:
    return lost_network_policy(state.cinder, state.cinder.spec.network_policy, state.owned(NETWORK_POLICY))


def declared_network(state: CinderState) -> RuleResult:
    held = omitted_network_policy(state)
    return Waiting(CHANGE_HELD_BACK, held.message, after=HEALTHY_FOR) if held else NOT_APPLICABLE


def network(state: CinderState) -> RuleResult:
    if "NetworkPolicy" in state.done and state.cinder.spec.network_policy is not None:
        return Satisfied("NetworkPolicyReady")  # building the policy again would read every backend
    # Without its Secret, the brokers of a transport URL are known only from the running pods.
    baseline = (
        state.baseline if isinstance(state.rendered, SharedObjects) else baseline_of(_deployment(state, SCHEDULER))
    )
    held = held_egress(state) if state.cinder.spec.network_policy else None
    if desired := network_policy(
        state.cinder, state.backends, state.backup_target, baseline.brokers if baseline else (), held
    ):
        return Plan("NetworkPolicy", (Ensure(NETWORK_POLICY, desired),))
    live = None if omitted_network_policy(state) else state.owned(NETWORK_POLICY)
    return (live and state.once("NetworkPolicy", Remove(NETWORK_POLICY, live))) or Satisfied("NetworkPolicyNotRequired")


def registered(state: CinderState) -> RuleResult:
    job = decide_trials.bootstrap_job(state)
    if job is None:
        return Satisfied("BootstrapNotRequired")
    reasons = JobReasons("BootstrapInProgress", "BootstrapFailed", _POLL)
    return state.job_step("Bootstrap", job, reasons) or _register_again(state) or Satisfied("BootstrapComplete")


def _register_again(state: CinderState) -> Plan | Waiting | None:
    """Repeat the completed Job if the catalog has lost its entry.

    That happens at most once a minute, because the probe may predate the Job, or the Job may not be the repair.
    """
    fault = next((check for check in state.probed if check.reason == CATALOG_ENTRY_MISSING), None)
    job = state.owned(JOB, control_plane.BOOTSTRAP)
    if fault is None or job is None:
        return None

    completed = cron.moment(text_at(job, "status", "completionTime"))
    delay = RETRY_SECONDS - (state.now - completed).total_seconds() if completed else 0.0
    if delay > 0:
        return Waiting(fault.reason, fault.message, after=delay)
    return Plan("Bootstrap", (Remove(JOB, job, "Foreground"),))


def release_fault(state: CinderState) -> Stalled | None:
    """Return why the declared release must not touch the database."""
    spec = state.cinder.spec
    status = state.cinder.status
    target = spec.open_stack_release
    tagged = releases.release_of_tag(PROFILE, spec.image.tag)
    if tagged not in (None, target):
        message = f"image tag {spec.image.tag} is release {tagged}, but spec.openStackRelease is {target}"
        return Stalled("ImageReleaseMismatch", message)
    started = status.target_release if status.upgrade_phase in ("RollingUpdate", "Migrating") else None
    if started not in (None, target) and state.installed not in (started, target):
        message = f"the database is already at {started}; set spec.openStackRelease back to finish that upgrade"
        return Stalled("UpgradeTargetChanged", message)
    fault = path_fault(state.cinder, state.installed, status.target_release, status.upgrade_phase)
    return Stalled(*fault) if fault else None


def schema(state: CinderState) -> RuleResult:
    if fault := release_fault(state):
        return fault
    if state.candidate and not state.candidate.fallback:
        return migration_blocker(state) or image_trial.next_step(state, state.candidate)

    reasons = ("ExpandInProgress", "ExpandFailed") if state.upgrading else ("DBSyncInProgress", "DBSyncFailed")
    job = control_plane.db_sync(state.cinder, state.baseline)
    step = state.job_step("Database", job, JobReasons(*reasons, _POLL))
    if isinstance(step, Plan):
        return migration_blocker(state) or step
    return step or Satisfied("DatabaseSynced")


def migration_blocker(state: CinderState) -> Waiting | None:
    """Return what a new image's database migration must wait for, or None.

    A new image's migration needs a healthy cluster, and must not reach the server that the user is leaving.
    """
    running = baseline_of(_deployment(state, SCHEDULER))
    if running is not None and running.image.reference == state.cinder.spec.image.reference:
        return None

    problem = feature_problem(state, "DatabaseCluster")
    if problem is None and state.is_moving:
        return Waiting("WaitingForDatabase", "the new image waits for the move to the declared database", after=_POLL)
    return problem


def _serves_no_database(state: CinderState) -> bool:
    return state.trials.database.in_effect is None


def scheduler(state: CinderState) -> RuleResult:
    if plan := state.once("Scheduler", Ensure(DEPLOYMENT, control_plane.scheduler(state.cinder, state.baseline))):
        return plan
    expected = f"pods become ready once they are logged in to the broker at {', '.join(state.baseline.brokers)}"
    return _rollout(state, SCHEDULER, "WaitingForScheduler", expected) or Satisfied("SchedulerReady")


def backup(state: CinderState) -> RuleResult:
    files = state.backup
    cinder = state.cinder
    is_empty = state.backup_removal and isinstance(files, BackupFiles) and not storage_hold(state, files)
    if files is None or is_empty:
        live = state.owned(DEPLOYMENT, BACKUP)
        stop = live and not is_terminating(live) and state.once("Backup", Remove(DEPLOYMENT, live, "Foreground"))
        return stop or Satisfied("BackupNotRequired")

    if isinstance(files, SecretFault):
        return Waiting("WaitingForBackup", str(files), after=15)
    if isinstance(files, Stalled):
        return files

    if paused := _while_paused(state, BACKUP):
        state = paused
        cinder = paused.cinder
    elif waits_for := _rollout_waits_for(state, BACKUP):
        return Waiting("WaitingForBackup", f"the change is rolled out to {waits_for} first", after=_POLL)
    if state.backup_removal is None and (refusal := missing_host_mount(state, files)):
        return refusal

    hold = storage_hold(state, files)
    used = (state.held_backup if hold else None) or files
    secrets = [
        item.bundle.secret(cinder.metadata.namespace, cinder.ref, cinder.instance.labels) for item in (files, used)
    ]
    deployment = backup_deployment(cinder, state.baseline, used, state.host_mounts)

    if plan := state.once("Backup", *(Project(SECRET, item) for item in secrets), Ensure(DEPLOYMENT, deployment)):
        return plan
    if hold and hold.writes and (plan := state.once("KeyCheck", *hold.writes)):
        return plan

    held = hold and Waiting(hold.reason, hold.message, after=_POLL)
    return _backup_fault(state) or held or Satisfied("BackupReady", "; ".join(files.conflicts[:5]))


def _backup_fault(state: CinderState) -> Waiting | None:
    if fault := monitor_fault(state):
        return Waiting(fault.reason, fault.message, after=_POLL)
    if state.backup_pod.waits_for:
        return Waiting("WaitingForBackup", state.backup_pod.waits_for, after=_POLL)
    return _rollout(state, BACKUP, "WaitingForBackup", "the pod becomes ready after its first heartbeats")


def api(state: CinderState) -> RuleResult:
    if paused := _while_paused(state, API):
        state = paused
    elif waits_for := _rollout_waits_for(state, API):
        return Waiting("WaitingForDeployment", f"the change is rolled out to {waits_for} first", after=_POLL)
    cinder = state.cinder
    deployment = control_plane.api(state.cinder, state.baseline)
    rollout = (
        autoscaled(deployment, state.owned(DEPLOYMENT)) if is_autoscaled(state) else [Ensure(DEPLOYMENT, deployment)]
    )
    service = Ensure(SERVICE, workloads.service(cinder.instance))
    plan = state.once("APIDeployment", service, *rollout, Ensure(PDB, control_plane.disruption_budget(cinder)))
    return plan or _rollout(state, API, "WaitingForDeployment") or Satisfied("DeploymentReady")


def data_migrated(state: CinderState) -> RuleResult:
    """Finish an upgrade. The next reconcile sees the completed Job, and records the release as installed."""
    if not state.upgrading:
        return _remove_abandoned_migration(state) or _restart(state) or Satisfied("DatabaseSynced")
    if waits_for := _outdated(state, None):
        return Waiting("UpgradeRollingUpdate", _upgrade_progress(state, f"replacing {waits_for}"), after=_POLL)

    job = control_plane.db_migrate(state.cinder, state.baseline)
    step = state.job_step("Database", job, JobReasons("MigrateInProgress", "MigrateFailed", _POLL))
    if isinstance(step, Plan):
        return feature_problem(state, "DatabaseCluster") or step
    return step or Waiting("MigrateInProgress", "the data migration has completed", after=1)


def _remove_abandoned_migration(state: CinderState) -> Plan | None:
    """Plan the removal of the migration Job of an unfinished upgrade.

    The next attempt at that upgrade would take the Job for its own, and skip its phases.
    """
    job = state.owned(JOB, control_plane.DB_MIGRATE)
    if job is None or is_terminating(job) or state.cinder.status.target_release in (None, state.installed):
        return None
    return Plan("Database", (Remove(JOB, job),))


def _restart(state: CinderState) -> Waiting | None:
    """Return a wait until the services have restarted after an upgrade and the API works, or else None.

    An upgrade is complete once the services work without their pinned RPC versions.
    """
    if state.cinder.status.target_release != state.cinder.spec.open_stack_release:
        return None

    if waits_for := _outdated(state, None):
        message = _upgrade_progress(state, f"restarting {waits_for} to use the release's RPC versions")
        return Waiting("UpgradeRestarting", message, after=_POLL)
    if failure := request_failure(state):
        return Waiting("UpgradeRestarting", f"waiting for the API: {failure.message}", after=_POLL)
    return None


def _upgrade_progress(state: CinderState, message: str) -> str:
    if paused := upgrade_pause.paused_upgrade(state):
        return paused.message

    for component in (SCHEDULER, API):
        message = with_rollout_causes(message, _deployment(state, component), state.pod_failures.get(component))
    return message


def healthy(state: CinderState) -> RuleResult:
    if not has_ready_pod(state.owned(DEPLOYMENT)):
        return Waiting("EndpointNotReady", "no API pod is ready", after=_POLL)
    if problem := api_problem(state.health, find(state.stored, "CinderAPIReady")):
        return problem
    if failure := request_failure(state):
        return Waiting("APIUnhealthy", failure.message, after=_POLL)
    return Satisfied("APIHealthy")


def purge(state: CinderState) -> RuleResult:
    if plan := state.once("DBPurge", Ensure(CRON_JOB, control_plane.db_purge(state.cinder, state.baseline))):
        return plan
    if state.cinder.spec.db_purge.suspend:
        return Satisfied("DBPurgeSuspended")
    if state.last_purge is not None and job_state(state.last_purge) == "failed":
        name = state.last_purge["metadata"]["name"]
        cause = state.pod_failures.get(name, "see its log")
        return Waiting("DBPurgeJobFailed", f'Job "{name}" failed: {cause}. The next successful run clears this')
    return Satisfied("DBPurgeScheduled")


def _remove_check_job(state: CinderState) -> Plan | None:
    pending = zip(backup_job_names(state.name), (state.backup_change, state.backup_removal), strict=True)
    unneeded = (state.live.get((JOB.kind, name)) for name, change in pending if change is None)
    actions = [action for job in unneeded for action in leftover(JOB, job, state.uid)]
    return state.once("KeyCheck", *actions) if actions else None


def _prune(state: CinderState) -> Plan | None:
    """Delete old configurations once no pod can need them."""
    if not isinstance(state.rendered, SharedObjects) or _outdated(state, None):
        return None
    actions = [
        Prune(CONFIG_MAP, item.base, item.name, KEEP) for item in (state.rendered.config, state.rendered.scripts)
    ]
    if state.backup is None or (isinstance(state.backup, BackupFiles) and state.runs_backup(state.backup)):
        current = state.backup.bundle.name if state.backup else ""
        actions.append(Prune(SECRET, f"{state.name}-{BACKUP}", current, 0))  # they hold the keys of detached backends
    return state.once("Prune", *actions)


def _deployment(state: CinderState, component: str) -> JsonObject | None:
    return state.owned(DEPLOYMENT, "" if component == API else component)


def _rollout(state: CinderState, component: str, reason: str, expected: str | None = None) -> Waiting | None:
    live = _deployment(state, component)
    if rolled_out(live):
        return None
    cause = state.pod_failures.get(component, expected)
    replicas = live["spec"]["replicas"] if live else 0
    return Waiting(reason, workloads.rollout_progress(live, replicas, cause), after=_POLL)


def _while_paused(state: CinderState, component: str) -> CinderState | None:
    """Return the state with the component's running image if a paused rollout holds it back, or else None.

    A pause holds back only the image, because another edit may remove access.
    """
    running = baseline_of(_deployment(state, component))
    if running is None or not upgrade_pause.paused_upgrade(state):
        return None

    is_behind_pause = not _outdated(state, VOLUME) and _outdated(state, component)
    return state.with_image(running.image) if is_behind_pause else None


def _rollout_waits_for(state: CinderState, component: str) -> str:
    """Name the service that must run the new baseline before this component gets it, or return "".

    The scheduler tries each new baseline first, because the API would become ready even with a broken one.
    """
    if state.upgrading:
        return _outdated(state, component)

    live = _deployment(state, component)
    running = baseline_of(live)
    if running and running.image.reference != state.baseline.image.reference:
        # A backup service without usable files is not replaced. Within one release, the API can go ahead of it.
        return _outdated(state, component if isinstance(state.backup, BackupFiles) else BACKUP)

    changes = live is not None and annotation_of(live) != state.baseline.annotation
    return _outdated(state, VOLUME) if changes else ""


def _outdated(state: CinderState, before: str | None) -> str:
    """Name the first service, ahead of component `before` in upgrade order, that does not run the current baseline.

    Volume and backup services need to work only if they did before the image changed.
    """
    awaited = upgrade_pause.awaited(state)

    def is_settled(live: JsonObject | None) -> bool:
        return replaced(live) and text_at(live, "metadata", "name") not in awaited

    current = state.baseline.annotation
    stages = (
        (SCHEDULER, "the scheduler", [_deployment(state, SCHEDULER)], rolled_out),
        (VOLUME, "the volume services", state.volume_deployments, is_settled),
        (BACKUP, "the backup service", filter(None, [_deployment(state, BACKUP)]), is_settled),
        (API, "the API", [_deployment(state, API)], rolled_out),
    )
    for component, description, deployments, finished in stages:
        if component == before:
            break
        if not all(annotation_of(live) == current and finished(live) for live in deployments):
            return description
    return ""


GROUPS: Final[Groups[CinderState, Plan]] = (
    (
        Rule("BackendsReady", migration, blocking=False),
        Rule("BackendsReady", backends_projected, blocking=False),
        Rule("VolumeServicesReady", orphans_removed, blocking=False),
        Rule("VolumeServicesReady", volume_services, blocking=False),
        Rule("SecretsReady", supported),
    ),
    (
        feature_rule("SecretStore", Plan),
        prerequisite("DatabaseCluster", Plan, _serves_no_database),
        prerequisite("DatabaseCertificate", Plan, _serves_no_database),
        feature_rule("DatabaseCertificate", Plan),
        prerequisite("DatabaseTLS", Plan, _serves_no_database),
        feature_rule("DatabaseTLS", Plan),
        feature_rule("Cache", Plan),
        feature_rule("Messaging", Plan),
    ),
    (Rule("NetworkPolicyReady", network), Rule("SecretsReady", config)),
    (
        Rule("NetworkPolicyReady", declared_network, blocking=False),
        Rule("SecretsReady", declared_config, blocking=False),
        Rule("SecretsReady", decide_trials.database_secret, blocking=False),
        Rule("SecretsReady", decide_trials.broker_tested, blocking=False),
        Rule("SecretsReady", decide_trials.identity_tested, blocking=False),
        Rule("DatabaseReady", decide_trials.database_tested, blocking=False),
        Rule("DatabaseReady", adoption.checked),
    ),
    (
        Rule("DatabaseReady", image_trial.retried, blocking=False),
        Rule("DatabaseReady", schema),
        Rule("BootstrapReady", registered, blocking=False),
    ),
    (
        Rule("SchedulerReady", scheduler, blocking=False),
        Rule("BackupReady", backup, blocking=False),
        Rule("DeploymentReady", api, blocking=False),
        Rule("DatabaseReady", data_migrated, blocking=False),
        feature_rule("DatabaseCluster", Plan),
        Rule("CinderAPIReady", healthy, blocking=False),
        Rule("DBPurgeReady", purge, blocking=False),
        feature_rule("HTTPRoute", Plan),
        feature_rule("HPA", Plan),
        feature_rule("VPA", Plan),
    ),
)


def decide(state: CinderState) -> Plan | Outcome:
    if state.cinder.metadata.deletion_timestamp or state.namespace_terminating:
        return Done()  # garbage collection deletes the children
    if state.refusal is not None:
        return Failed(state.refusal.reason, state.refusal.message)
    decision = next_decision(GROUPS, state, lambda _: HEALTHY_FOR)
    return decision if isinstance(decision, Plan) else _remove_check_job(state) or _prune(state) or decision
