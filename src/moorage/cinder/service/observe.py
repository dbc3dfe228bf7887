"""Read the state of a Cinder from the cache."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Final

from moorage.cinder import ceph, indices, metrics
from moorage.cinder.backend.manifests import mounted_secret
from moorage.cinder.scripts.monitors.stored_data import BACKUPS
from moorage.cinder.service.connections import queues
from moorage.cinder.service.connections.credentials import Secrets, secret_names
from moorage.cinder.service.health.api_probe import api_health, probe_api
from moorage.cinder.service.in_effect.backup_target import TargetInEffect, access_to, target_in_effect
from moorage.cinder.service.in_effect.image import TRIAL, Candidate, candidate_of
from moorage.cinder.service.manifests.backup import BackupFiles, backup_files, backup_secret
from moorage.cinder.service.render import render_shared
from moorage.cinder.service.rules.backup import backup_job_names
from moorage.cinder.service.state import CinderState
from moorage.cinder.service.storage.access import MountedFiles, storage_access
from moorage.cinder.service.storage.attached import AttachedBackend
from moorage.cinder.service.storage.backup_target import BackupTarget, backup_target
from moorage.cinder.service.storage.findings import CinderFindings, cinder_findings
from moorage.cinder.types.backend import KIND as BACKEND
from moorage.cinder.types.backup_backend import KIND as BACKUP_BACKEND
from moorage.cinder.types.service import KIND, Cinder, parse_cinder
from moorage.cinder.workload import empty_check, storage_check
from moorage.cinder.workload.baseline import baseline_of
from moorage.cinder.workload.failures import confidential_values, list_pods, pod_failures
from moorage.cinder.workload.health import pod_report
from moorage.cinder.workload.names import (
    BACKEND_LABEL,
    BACKUP,
    MIGRATION,
    SCHEDULER,
    backend_label,
    bounded,
    volume_deployment,
)
from moorage.cinder.workload.pods import TRANSPORT_SECRET
from moorage.core import conditions
from moorage.core.digest import json_digest
from moorage.core.holds import unless_forced, untested
from moorage.core.meta import JsonObject, Key, controlled_by, is_terminating, status_of, text_at
from moorage.core.secret_data import secret_data
from moorage.kube.errors import Forbidden
from moorage.openstack.adoption.job import SUFFIX as DB_CHECK
from moorage.openstack.adoption.job import findings
from moorage.openstack.database.connection import CONNECTION_SECRET
from moorage.openstack.external.clusters import messaging_feature
from moorage.openstack.external.feature import Feature
from moorage.openstack.external.observe import observe_features
from moorage.openstack.external.rules import common_features, referenced
from moorage.openstack.external.vertical_autoscaling import vertical_feature
from moorage.openstack.kinds import CONFIG_MAP, CRON_JOB, DEPLOYMENT, JOB, NETWORK_POLICY, SECRET
from moorage.openstack.trial.database_cluster import observe_cluster
from moorage.openstack.trial.decide import in_effect_suffix, trial_suffix
from moorage.openstack.trial.results import reported_results
from moorage.openstack.workloads import jobs
from moorage.runtime.children import Remove
from moorage.runtime.context import ReconcileContext
from moorage.runtime.failures.pod_failures import SERVING, job_name
from moorage.runtime.projection import rolled_out

from .in_effect import connections
from .manifests import control_plane

PURGE_JOBS: Final = "cinder/purge-jobs"
"""Jobs by the UID of their CronJob."""
_TRIALS: Final = tuple(f"-{trial_suffix(name)}" for name in connections.NAMES)
_SERVED: Final = tuple(f"-{in_effect_suffix(name)}" for name in connections.NAMES)
_CHILDREN: Final = (
    (SECRET, (f"-{CONNECTION_SECRET}", f"-{DB_CHECK}", f"-{MIGRATION}", *_SERVED, *_TRIALS)),
    (
        JOB,
        (
            f"-{DB_CHECK}",
            f"-{control_plane.DB_SYNC}",
            f"-{control_plane.DB_MIGRATE}",
            f"-{control_plane.BOOTSTRAP}",
            *_TRIALS,
        ),
    ),
    (JOB, (f"-{TRIAL}",)),
    (CRON_JOB, (f"-{control_plane.DB_PURGE}",)),
    (DEPLOYMENT, ("", f"-{SCHEDULER}", f"-{BACKUP}")),
    (NETWORK_POLICY, ("",)),
)
"""Name suffixes of the children that rules inspect."""
_COMPONENT: Final = "app.kubernetes.io/component"


async def observe(host_mounts: Mapping[str, str], ctx: ReconcileContext, key: Key) -> CinderState | None:
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        metrics.set_findings(KIND.kind, key, None)
        metrics.set_gauge(metrics.DB_PURGE_FAILED, key, None)
        return None

    cinder = parse_cinder(obj)
    reported = conditions.from_wire(status_of(obj).get("conditions"))
    features = common_features(cinder.instance, cinder.spec)
    features["Messaging"] = messaging_feature(cinder.spec.messaging.cluster_ref)

    # The API comes first, because it runs only what the scheduler has proven.
    names = (key.name, f"{key.name}-{SCHEDULER}", f"{key.name}-{BACKUP}")
    volume_deployments = ctx.cache.list(DEPLOYMENT, index=indices.BACKEND_CHILDREN, value=cinder.metadata.uid)
    deployments = [
        *filter(None, (ctx.cache.get(DEPLOYMENT, key._replace(name=name)) for name in names)),
        *volume_deployments,
    ]

    features["VPA"] = vertical_autoscalers(cinder, deployments)
    external = await observe_features(ctx, key.namespace, features.values(), reported)
    mariadb = referenced(external, features, "DatabaseCluster")
    cinder = cinder.resolved(mariadb, referenced(external, features, "Messaging"))

    stored = ctx.cache.list(BACKEND.resource, index=indices.BACKENDS_OF, value=str(key))
    backends = tuple(sorted(map(AttachedBackend, stored), key=lambda backend: backend.name))

    live = {
        (kind.kind, key.name + suffix): child
        for kind, suffixes in _CHILDREN
        for suffix in suffixes
        if (child := ctx.cache.get(kind, Key(key.namespace, key.name + suffix))) is not None
    }
    for name in backup_job_names(key.name):
        if check_job := ctx.cache.get(JOB, key._replace(name=name)):
            live[JOB.kind, name] = check_job

    candidate = _candidate(cinder, deployments, live)
    if candidate and candidate.fallback:
        cinder = candidate.fallback

    target = backup_target(
        cinder, ctx.cache.list(BACKUP_BACKEND.resource, index=indices.BACKUP_BACKENDS_OF, value=str(key))
    )
    migrates = bool(cinder.spec.volume.migrate_to)
    runs_backup = (DEPLOYMENT.kind, f"{key.name}-{BACKUP}") in live
    needs_files = target or runs_backup or migrates or candidate or cinder.spec.network_policy
    mounted = _mounted_files(ctx, cinder, backends) if needs_files else {}
    secrets = _secrets(ctx, cinder, target)

    transport = ctx.cache.get(SECRET, key._replace(name=f"{key.name}-{TRANSPORT_SECRET}"))
    deployed = any(controlled_by(item, cinder.metadata.uid) for item in deployments)
    observed = external._replace(live={**live, **external.live})
    cluster = await observe_cluster(ctx, cinder.instance, secrets, observed, deployed=deployed)
    features["DatabaseCluster"] = cluster.feature

    trials = connections.trials_of(
        cinder,
        secrets,
        live,
        deployed=deployed,
        queues_in_use=queues.in_use(deployments, transport),
        cluster_problem=cluster.problem,
        account=cluster.account,
    )
    in_effect = trials.applied_to(cinder)

    installed = _installed_release(in_effect, live)
    release = installed or cinder.spec.open_stack_release
    state = CinderState(
        cinder=in_effect,
        declared=cinder,
        trials=trials,
        now=ctx.now(),
        rendered=render_shared(
            in_effect, trials.credentials(), secrets, _policy(ctx, cinder), release, _config_in_effect(ctx, key, live)
        ),
        mounted=mounted,
        installed=installed,
        candidate=candidate,
        backends=backends,
        access=storage_access(backends, mounted) if migrates else None,
        backup_target=target,
        backup=backup_files(cinder, target, backends, mounted, secrets) if target else None,
        host_mounts=host_mounts if ctx.local or host_mounts else None,
        stored=reported,
        live=observed.live,
        features=features,
        unavailable=external.unavailable,
        volume_deployments=volume_deployments,
        orphans=tuple(_orphans(ctx, cinder, backends)),
        last_purge=_last_purge(ctx, live.get((CRON_JOB.kind, f"{key.name}-{control_plane.DB_PURGE}"))),
    )
    _measure(state)

    if deployment := state.owned(DEPLOYMENT, BACKUP):
        labels = cinder.instance.selector(BACKUP)
        pod = await pod_report(ctx, (KIND.resource, key), cinder.instance, deployment, key.name, labels)
        state = _with_target_in_effect(ctx, replace(state, backup_pod=pod), deployment, secrets)

    state = replace(state, health=await api_health(ctx, state))
    state = replace(state, probed=await probe_api(ctx, state), audit=await _audit(ctx, state))
    metrics.set_findings(KIND.kind, key, state.audit.findings)
    return await _with_pods(ctx, state, secrets) if _is_unsettled(state) else state


def vertical_autoscalers(cinder: Cinder, deployments: Iterable[JsonObject]) -> Feature:
    """Describe the autoscalers of those `deployments` that the Cinder owns."""
    blocks = cinder.spec.deployments
    settings = {
        item["metadata"]["name"]: blocks.get(text_at(item, "spec", "selector", "matchLabels", _COMPONENT))
        for item in deployments
        if controlled_by(item, cinder.metadata.uid) and not is_terminating(item)
    }
    return vertical_feature(cinder.instance, settings)


def _candidate(
    cinder: Cinder, deployments: Iterable[JsonObject], live: Mapping[tuple[str, str], JsonObject]
) -> Candidate | None:
    meta = cinder.metadata
    own_jobs = {name: job for (kind, name), job in live.items() if kind == JOB.kind and controlled_by(job, meta.uid)}
    return candidate_of(
        cinder,
        [item for item in deployments if controlled_by(item, meta.uid)],
        sync=own_jobs.get(f"{meta.name}-{control_plane.DB_SYNC}"),
        trial=own_jobs.get(f"{meta.name}-{TRIAL}"),
    )


async def _audit(ctx: ReconcileContext, state: CinderState) -> CinderFindings:
    cinder = state.cinder
    scheduler = state.owned(DEPLOYMENT, SCHEDULER)
    if scheduler is None or not rolled_out(scheduler):
        return CinderFindings()

    labels = cinder.instance.selector(SCHEDULER)
    report = await pod_report(ctx, (KIND.resource, cinder.key), cinder.instance, scheduler, state.name, labels)
    return cinder_findings(cinder, state.backends, report.diagnosis.inventory if report.diagnosis else None, state.now)


def _with_target_in_effect(
    ctx: ReconcileContext, state: CinderState, deployment: JsonObject, secrets: Secrets
) -> CinderState:
    """Keep the backup service's target, if it is changed or removed. The backends' keys reach the pod meanwhile."""
    declared = state.backup
    is_changed = isinstance(declared, BackupFiles) and backup_secret(deployment) != declared.bundle.name
    is_removed = declared is None and not is_terminating(deployment)
    if not (is_changed or is_removed):
        return state

    secret = ctx.cache.get(SECRET, Key(state.cinder.metadata.namespace, backup_secret(deployment)))
    if secret is None or not controlled_by(secret, state.uid):
        return state

    running = target_in_effect(state.backup_target, deployment, secret_data(secret))
    held = running and backup_files(
        state.cinder, running.target, state.backends, state.mounted, secrets, running.keyring
    )
    if running is None or not isinstance(held, BackupFiles):
        return state

    if isinstance(declared, BackupFiles):
        return _with_backup_change(state, declared, running, held, secrets)
    return _with_backup_removal(state, deployment, held)


def _with_backup_removal(state: CinderState, deployment: JsonObject, held: BackupFiles) -> CinderState:
    """Serve the removed target like a declared one, unless its removal is forced."""
    revision = empty_check.revision_of(deployment["metadata"]["uid"])
    if not unless_forced(untested(revision), state.cinder.metadata.annotations):
        return state

    removal = empty_check.Removal(
        owner=BACKUPS,
        job_name=empty_check.job_name(f"{state.name}-{BACKUP}"),
        labels=state.cinder.instance.selector(empty_check.EMPTY_CHECK),
        revision=revision,
        now=state.now,
        status=state.cinder.status,
    )
    return replace(state, backup_removal=removal, backup_target=held.target, backup=held, held_backup=held)


def _with_backup_change(
    state: CinderState, declared: BackupFiles, running: TargetInEffect, held: BackupFiles, secrets: Secrets
) -> CinderState:
    """Add the change of the backup target, if it needs a test."""
    target = declared.target
    resource = target.backend or state.cinder
    key_secret = secrets[target.pool.key_secret_ref.name] if target.pool else None
    key_version = text_at(key_secret, "metadata", "resourceVersion")
    new = access_to(target.storage, declared.bundle.name)
    keyring = declared.bundle.data.get(new.keyring)
    change = storage_check.StorageChange(
        path=target.path,
        owner=BACKUPS,
        new=new,
        running=access_to(running.target.storage, backup_secret(state.owned(DEPLOYMENT, BACKUP))),
        has_new_key=keyring is not None and not ceph.is_same_key(keyring, (running.keyring or "").encode()),
        revision=storage_check.revision_of(resource, key_version),
        now=state.now,
        host_mounts=state.host_mounts,
        status=state.cinder.status.backup_target or state.cinder.status,
        key_version=key_version,
    )
    if change.needs_test(state.backup_pod) and unless_forced(untested(change.revision), resource.metadata.annotations):
        return replace(state, backup_change=change, held_backup=held)
    return state


def _mounted_files(ctx: ReconcileContext, cinder: Cinder, backends: Iterable[AttachedBackend]) -> MountedFiles:
    """Read the Secret that each backend's Deployment mounts."""
    found = {}
    for backend in backends:
        name = volume_deployment(cinder.metadata.name, backend.name)
        deployment = ctx.cache.get(DEPLOYMENT, Key(cinder.metadata.namespace, name))
        secret = ctx.cache.get(SECRET, Key(cinder.metadata.namespace, mounted_secret(deployment) or ""))
        if secret is not None and controlled_by(secret, cinder.metadata.uid):
            found[backend.name] = secret_data(secret, only=("shares", "backend.conf", "ceph.conf", "keyring"))
    return found


def _secrets(ctx: ReconcileContext, cinder: Cinder, target: BackupTarget | None) -> Secrets:
    names = {*secret_names(cinder.spec), *([target.pool.key_secret_ref.name] if target and target.pool else [])}
    return {name: ctx.cache.get(SECRET, Key(cinder.metadata.namespace, name)) for name in names}


def _policy(ctx: ReconcileContext, cinder: Cinder) -> JsonObject | None:
    ref = cinder.spec.policy_overrides.config_map_ref if cinder.spec.policy_overrides else None
    return ctx.cache.get(CONFIG_MAP, Key(cinder.metadata.namespace, ref.name)) if ref else None


def _config_in_effect(ctx: ReconcileContext, key: Key, live: Mapping[tuple[str, str], JsonObject]) -> Mapping[str, str]:
    baseline = baseline_of(live.get((DEPLOYMENT.kind, f"{key.name}-{SCHEDULER}")))
    config = ctx.cache.get(CONFIG_MAP, Key(key.namespace, baseline.config)) if baseline else None
    return (config or {}).get("data") or {}


def _installed_release(cinder: Cinder, live: Mapping[tuple[str, str], JsonObject]) -> str | None:
    """Return the installed release, or None if there is none yet.

    A release is installed as soon as its last Job is complete, even if the status does not say so yet.
    """
    job = live.get((JOB.kind, f"{cinder.metadata.name}-{control_plane.DB_MIGRATE}"))
    if (
        job is not None
        and controlled_by(job, cinder.metadata.uid)
        and jobs.job_state(job) == "complete"
        and jobs.input_hash(job) == json_digest(control_plane.migration_inputs(cinder))
        and cinder.status.target_release == cinder.spec.open_stack_release
    ):
        return cinder.spec.open_stack_release
    return cinder.status.installed_release


def _orphans(ctx: ReconcileContext, cinder: Cinder, backends: Iterable[AttachedBackend]) -> Iterable[Remove]:
    labels = {bounded(backend.name) for backend in backends}
    for kind in indices.BACKEND_CHILD_KINDS:
        for child in ctx.cache.list(kind, index=indices.BACKEND_CHILDREN, value=cinder.metadata.uid):
            if backend_label(child) not in labels and not is_terminating(child):
                yield Remove(kind, child, "Background" if kind == SECRET else "Foreground")


def _last_purge(ctx: ReconcileContext, cron_job: JsonObject | None) -> JsonObject | None:
    runs = ctx.cache.list(JOB, index=PURGE_JOBS, value=cron_job["metadata"]["uid"]) if cron_job else ()
    finished = (job for job in runs if jobs.job_state(job) in ("complete", "failed"))
    return max(finished, key=lambda job: str(job["metadata"]["creationTimestamp"]), default=None)


def _is_unsettled(state: CinderState) -> bool:
    """Whether a Job or rollout is unfinished. Pods are listed only then."""
    return jobs.job_state(state.last_purge) == "failed" or any(
        (kind == JOB.kind and jobs.job_state(child) in ("running", "failed"))
        or (kind == DEPLOYMENT.kind and not rolled_out(child))
        for (kind, _), child in state.live.items()
    )


async def _with_pods(ctx: ReconcileContext, state: CinderState, secrets: Secrets) -> CinderState:
    """Add failure messages by Job name and by component, if the operator may list pods."""
    try:
        pods = await list_pods(ctx, state.cinder.instance, {}, f"!{BACKEND_LABEL}")
    except Forbidden:
        return state
    values = [value for secret in secrets.values() for value in confidential_values(secret)]
    live_jobs = [child for (kind, _), child in state.live.items() if kind == JOB.kind]
    live_jobs += filter(None, [state.last_purge])
    found = await pod_failures(ctx, state.cinder.instance, [pod for pod in pods if job_name(pod)], live_jobs, values)
    components: dict[str, list[JsonObject]] = {}
    for pod in pods:
        if not job_name(pod):
            components.setdefault(pod["metadata"]["labels"].get(_COMPONENT, ""), []).append(pod)
    for component, members in components.items():
        if message := (await pod_failures(ctx, state.cinder.instance, members, (), values)).get(SERVING):
            found[component] = message

    report = findings(state.child(JOB, DB_CHECK), pods)
    return replace(state, pod_failures=found, trial_results=reported_results(pods), database_findings=report)


def _measure(state: CinderState) -> None:
    key = state.cinder.key
    metrics.set_gauge(metrics.DB_PURGE_FAILED, key, jobs.job_state(state.last_purge) == "failed")
    job = state.owned(JOB, control_plane.DB_SYNC)
    before = conditions.find(state.stored, "DatabaseReady")
    if job is None or before is None or before.reason not in ("DBSyncInProgress", "ExpandInProgress"):
        return
    if result := {"complete": "success", "failed": "failure"}.get(jobs.job_state(job)):
        metrics.DB_SYNCS.labels(key.name, key.namespace, result).inc()
    if (seconds := jobs.duration(job)) is not None:
        metrics.DB_SYNC_DURATION.labels(key.name, key.namespace).observe(seconds)
