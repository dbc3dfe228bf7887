"""Apply a backend's plan and record the results in the state."""

from dataclasses import replace
from functools import partial
from typing import Final

from moorage.cinder import metrics
from moorage.cinder.types.service import KIND as CINDER
from moorage.cinder.workload.diagnosis import PodReport
from moorage.cinder.workload.empty_check import EMPTY_CHECK
from moorage.cinder.workload.names import removal_annotation, removal_job
from moorage.core.conditions import false
from moorage.openstack.kinds import DEPLOYMENT, JOB
from moorage.openstack.trial.run import Run
from moorage.openstack.workloads import jobs
from moorage.runtime import children
from moorage.runtime.context import ReconcileContext

from .state import Action, BackendState, ForgetRemoval, Plan, RecordRemoval
from .type_job import FAILED, TYPES_READY, VOLUME_TYPES, TypeProgress

_COMPONENT: Final = "app.kubernetes.io/component"


async def apply(ctx: ReconcileContext, state: BackendState, plan: Plan) -> BackendState:
    """Apply a plan. A refused write is recorded in the state, while conflicts and transport errors are raised."""
    # In a terminating namespace, the Cinder is deleted next, and that releases the backend.
    result = await children.apply_step(
        plan.step,
        plan.actions,
        state,
        partial(_perform, ctx),
        duration=metrics.DURATION,
        errors=metrics.ERRORS,
        terminating_is_refusal=True,
    )
    state = result.state
    if result.refusal is not None and plan.step == "KeyCheck" and state.storage_change is not None:
        # The service is unaffected, so this only explains why it keeps its settings.
        state = replace(state, storage_change=replace(state.storage_change, refusal=result.refusal.message))
    elif result.refusal is not None and plan.step == "EmptyCheck" and state.removal is not None:
        state = replace(state, removal=replace(state.removal, refusal=result.refusal.message))
    elif result.refusal is not None and plan.step == "VolumeTypes":
        state = replace(state, types=TypeProgress(false(TYPES_READY, FAILED, result.refusal.message)))
    elif result.refusal is not None:
        return replace(state, refusal=result.refusal)
    return replace(state, done=state.done | {plan.step})


async def _perform(ctx: ReconcileContext, state: BackendState, action: Action) -> BackendState:
    if isinstance(action, ForgetRemoval):
        await _annotate_cinder(ctx, state, None)
        return state

    if isinstance(action, RecordRemoval):
        await _annotate_cinder(ctx, state, action.job["metadata"]["uid"])
        _count_removal(state, action)
        return replace(state, events=(*state.events, *action.events))

    child = await children.perform(ctx, action)
    if action.resource == DEPLOYMENT:
        changed = (child or {}).get("spec") != (state.deployment or {}).get("spec")
        return replace(state, deployment=child, pods=PodReport() if changed else state.pods)

    if action.resource != JOB:
        return state
    target = action.live if isinstance(action, children.Remove) else action.manifest
    if target["metadata"]["name"] == removal_job(state.backend.spec.cinder_ref.name, state.name):
        return replace(state, job=child)
    if target["metadata"]["labels"].get(_COMPONENT) == VOLUME_TYPES:
        return replace(state, type_job=child)
    if target["metadata"]["labels"].get(_COMPONENT) == EMPTY_CHECK:
        return replace(state, empty_check=Run(child))
    return replace(state, check=Run(child))


async def _annotate_cinder(ctx: ReconcileContext, state: BackendState, job_uid: str | None) -> None:
    assert state.cinder is not None
    patch = {"metadata": {"annotations": {removal_annotation(state.name): job_uid}}}
    await ctx.patch(CINDER.resource, state.cinder.key, patch)


def _count_removal(state: BackendState, action: RecordRemoval) -> None:
    cinder = (state.backend.spec.cinder_ref.name, state.backend.metadata.namespace)
    metrics.SERVICE_REMOVALS.labels(*cinder, "success" if jobs.job_state(action.job) == "complete" else "failure").inc()
    if (seconds := jobs.duration(action.job)) is not None:
        metrics.SERVICE_REMOVAL_DURATION.labels(*cinder).observe(seconds)
