"""Read the state of a CinderBackend. The cost does not depend on how many backends its Cinder has."""

import json
from collections.abc import Iterable, Mapping
from dataclasses import replace

from moorage.cinder import ceph, indices, metrics
from moorage.cinder.types.backend import KIND, CinderBackend
from moorage.cinder.types.service import KIND as CINDER
from moorage.cinder.types.service import Cinder, parse_cinder
from moorage.cinder.workload import empty_check, names, storage_check
from moorage.cinder.workload.availability import is_overdue
from moorage.cinder.workload.baseline import Baseline, baseline_of
from moorage.cinder.workload.diagnosis import Diagnosis, PodReport
from moorage.cinder.workload.failures import list_pods, observed_run, pod_failures
from moorage.cinder.workload.health import pod_report
from moorage.cinder.workload.storage_check import Access, StorageChange
from moorage.core import conditions
from moorage.core.holds import unless_forced, untested
from moorage.core.meta import JsonObject, Key, controlled_by, controller_of, status_of, text_at, value_at
from moorage.openstack.kinds import DEPLOYMENT, JOB, SECRET
from moorage.openstack.trial.run import Run
from moorage.render.bundle import Bundle
from moorage.runtime.context import ReconcileContext
from moorage.runtime.projection import rolled_out

from . import type_job
from .credentials import CREDENTIALS_READY, resolve_key
from .detach import guarded_removal
from .findings import backend_findings
from .manifests import labels, storage_of
from .render import option_faults, render_files
from .rollout import allowed_wait, desired_deployment
from .running_moves import has_running_move
from .state import BackendState, MoveWait
from .storage import backend_in_effect, deletion_hold


async def observe(host_mounts: Mapping[str, str], ctx: ReconcileContext, key: Key) -> BackendState | None:
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        metrics.forget_backend(key)
        return None
    backend = KIND.parse(obj)
    parent_key = indices.parent_key(obj)
    parent = ctx.cache.get(CINDER.resource, parent_key)
    if parent is None and backend.metadata.deletion_timestamp:
        parent = await ctx.refresh(CINDER.resource, parent_key)  # a stale cache must not skip the service removal
    state = BackendState(
        backend=backend,
        cinder=None,
        credentials=conditions.false(
            CREDENTIALS_READY, "WaitingForParent", f'Cinder "{parent_key.name}" does not exist'
        ),
        stored=conditions.from_wire(status_of(obj).get("conditions")),
        local=ctx.local,
        host_mounts=host_mounts if ctx.local or host_mounts else None,
    )
    if parent is not None:
        state = await _with_parent(ctx, state, parse_cinder(parent))
        state = replace(state, findings=backend_findings(state, ctx.now()))
    _measure(state)
    return state


async def _with_parent(ctx: ReconcileContext, state: BackendState, cinder: Cinder) -> BackendState:
    backend = state.backend
    namespace = cinder.metadata.namespace
    name = cinder.metadata.name
    volume_service = names.volume_deployment(name, state.name)
    children = f"{cinder.metadata.uid}/{names.bounded(state.name)}"

    state = replace(
        state,
        cinder=cinder,
        deployment=ctx.cache.get(DEPLOYMENT, Key(namespace, volume_service)),
        job=ctx.cache.get(JOB, Key(namespace, names.removal_job(name, state.name))),
        check=Run(ctx.cache.get(JOB, Key(namespace, storage_check.job_name(volume_service)))),
        type_job=ctx.cache.get(JOB, Key(namespace, type_job.job_name(name, state.name))),
        secrets=ctx.cache.list(SECRET, index=indices.BACKEND_CHILDREN, value=children),
    )

    state = replace(state, baseline=_baseline(ctx, cinder, state.active_deployment))
    if backend.metadata.deletion_timestamp:
        state = await _with_removal(ctx, state, cinder)
    if state.deleting:
        pods = PodReport() if state.owns(state.deployment) else await _remaining_pods(ctx, state, cinder)
        return replace(state, pods=pods)

    credentials, key = await resolve_key(ctx, backend)
    deployment = state.active_deployment
    mounted = state.mounted_files
    host = names.host(name, state.name)
    subject = (KIND.resource, backend.key)
    selector = labels(cinder, backend, names.VOLUME)
    state = replace(
        state,
        credentials=credentials,
        files=render_files(backend, key, mounted) if credentials.is_true else None,
        option_faults={} if mounted is None else option_faults(backend, mounted),
        overdue=is_overdue(deployment, ctx.now()),
        pods=await pod_report(ctx, subject, cinder.instance, deployment, host, selector) if deployment else PodReport(),
    )
    change = _storage_change(ctx, state, host)
    if change and unless_forced(untested(change.revision), backend.metadata.annotations):
        state = replace(state, storage_change=change, check=await observed_run(ctx, cinder.instance, state.check.job))
    elif change:
        state = replace(state, forced_fields=change.location_fields)

    state = replace(state, desired=desired_deployment(state), types=await _type_progress(ctx, state, cinder))
    return replace(state, move_wait=await _move_wait(ctx, state, cinder))


async def _type_progress(ctx: ReconcileContext, state: BackendState, cinder: Cinder) -> type_job.TypeProgress | None:
    """Return None unless the backend has types. After a restore of the resources, only the database may know of any."""
    diagnosis = state.pods.diagnosis
    applied = diagnosis.inventory.applied_types if diagnosis and diagnosis.inventory else None
    if not state.has_types and not (applied and applied.revision):
        return None

    run = await observed_run(ctx, cinder.instance, state.type_job)
    return type_job.type_progress(cinder, state.backend, state.baseline, run, applied, ctx.now())


async def _with_removal(ctx: ReconcileContext, state: BackendState, cinder: Cinder) -> BackendState:
    """Add the deletion, if it has to wait."""
    name = empty_check.job_name(names.volume_deployment(cinder.metadata.name, state.name))
    run = await observed_run(ctx, cinder.instance, ctx.cache.get(JOB, cinder.key._replace(name=name)))

    state = replace(state, empty_check=run, removal=guarded_removal(state, cinder, ctx.now()))
    return state if deletion_hold(state) else replace(state, removal=None)


async def _move_wait(ctx: ReconcileContext, state: BackendState, cinder: Cinder) -> MoveWait | None:
    wait = allowed_wait(state, storage_check.revision_of(state.backend, _key_version(ctx, state.backend)), ctx.now())
    if wait is None:
        return None

    is_moving = await has_running_move(ctx, cinder, state.name)
    if is_moving is None:
        is_moving = state.backend.status.waiting_for_moves_since is not None
    return wait if is_moving else None


def _key_version(ctx: ReconcileContext, backend: CinderBackend) -> str:
    rbd = backend.spec.rbd
    key_secret = ctx.cache.get(SECRET, backend.key._replace(name=rbd.key_secret_ref.name)) if rbd else None
    return text_at(key_secret, "metadata", "resourceVersion")


def _storage_change(ctx: ReconcileContext, state: BackendState, host: str) -> StorageChange | None:
    """Return the change that needs a test, if any."""
    backend = state.backend
    files = state.files
    mounted = state.mounted_secret
    if not isinstance(files, Bundle) or mounted == files.name:
        return None

    if running := state.mounted_files:
        previous = Access(storage_of(backend_in_effect(state)), mounted or "")
    elif last := backend.status.last_storage:
        location = {name: value for name, value in last if value is not None}
        previous = Access(storage_of(backend).model_copy(update=location), "")
    else:
        return None

    keyring = files.data.get("keyring", b"")
    change = StorageChange(
        path="spec.rbd" if backend.spec.rbd else "spec.nfs",
        owner=host,
        new=Access(storage_of(backend), files.name),
        running=previous,
        has_new_key=bool(running and not ceph.is_same_key(keyring, running.get("keyring", b""))),
        revision=storage_check.revision_of(backend, _key_version(ctx, backend)),
        now=ctx.now(),
        host_mounts=state.host_mounts,
        status=backend.status,
        key_version=_key_version(ctx, backend),
    )
    return change if change.needs_test(state.pods) else None


def _baseline(ctx: ReconcileContext, cinder: Cinder, deployment: JsonObject | None) -> Baseline | None:
    """Follow the scheduler, but keep a running service as it is until the scheduler's rollout has succeeded."""
    scheduler = ctx.cache.get(DEPLOYMENT, Key(cinder.metadata.namespace, f"{cinder.metadata.name}-{names.SCHEDULER}"))
    if scheduler is not None and not controlled_by(scheduler, cinder.metadata.uid):
        scheduler = None
    offered = baseline_of(scheduler)
    running = baseline_of(deployment)
    return (offered or running) if rolled_out(scheduler) else (running or offered)


async def _remaining_pods(ctx: ReconcileContext, state: BackendState, cinder: Cinder) -> PodReport:
    """Read the volume pods that outlived their Deployment, and the result of the removal Job."""
    pods = await list_pods(ctx, cinder.instance, {names.BACKEND_LABEL: names.bounded(state.name)})
    of_job = [pod for pod in pods if state.job is not None and controlled_by(pod, state.job["metadata"]["uid"])]
    running = (
        pod["metadata"]["name"]
        for pod in pods
        if text_at(pod, "status", "phase") not in ("Succeeded", "Failed")
        and ((owner := controller_of(pod)) is None or owner.kind != JOB.kind)
    )
    failure = next(iter((await pod_failures(ctx, cinder.instance, of_job, filter(None, [state.job]))).values()), None)
    return PodReport(running=tuple(sorted(running)), failure=failure, volumes_left=_volumes_left(of_job))


def _volumes_left(pods: Iterable[JsonObject]) -> int | None:
    for pod in pods:
        for container in status_of(pod).get("containerStatuses") or ():
            try:
                count = value_at(json.loads(text_at(container, "state", "terminated", "message")), "volumes")
            except ValueError:
                continue
            if isinstance(count, int):
                return count
    return None


def _measure(state: BackendState) -> None:
    key = state.backend.key
    diagnosis = state.pods.diagnosis or Diagnosis(host="")
    up = rolled_out(state.active_deployment) and not diagnosis.reason
    metrics.set_gauge(metrics.BACKEND_UP, key, None if state.deleting else up)
    metrics.set_gauge(metrics.BACKEND_DETACHING, key, 1 if state.backend.metadata.deletion_timestamp else None)
    metrics.set_gauge(metrics.HEARTBEAT_AGE, key, diagnosis.heartbeat_age)
    metrics.set_gauge(metrics.CAPACITY, key, diagnosis.total_bytes)
    metrics.set_gauge(metrics.FREE, key, diagnosis.free_bytes)
    metrics.set_gauge(metrics.VOLUMES, key, diagnosis.volumes)
    metrics.set_findings(KIND.kind, key, state.findings)
