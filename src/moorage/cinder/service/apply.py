"""Apply a Cinder's plan and record the results in the state."""

from dataclasses import replace
from functools import partial

from moorage.cinder import metrics
from moorage.cinder.service.state import Action, CinderState, Plan
from moorage.cinder.workload.diagnosis import PodReport
from moorage.cinder.workload.names import BACKUP
from moorage.core.meta import JsonObject, key_of
from moorage.openstack.kinds import DEPLOYMENT
from moorage.runtime import children
from moorage.runtime.children import HandOver, Prune, Remove, TakeOver
from moorage.runtime.context import ReconcileContext
from moorage.runtime.projection import prune


async def apply(ctx: ReconcileContext, state: CinderState, plan: Plan) -> CinderState:
    """Apply a plan. A refused write is recorded in the state, while conflicts and transport errors are raised."""
    result = await children.apply_step(
        plan.step, plan.actions, state, partial(_perform, ctx), duration=metrics.DURATION, errors=metrics.ERRORS
    )
    state = result.state
    if result.namespace_terminating:
        return replace(state, namespace_terminating=True)
    if result.refusal is not None:
        return replace(state, refusal=result.refusal)
    return replace(state, done=state.done | {plan.step})


async def _perform(ctx: ReconcileContext, state: CinderState, action: Action) -> CinderState:
    if isinstance(action, Prune):
        await prune(ctx, action.resource, action.base, action.current or None, owner=state.cinder.ref, keep=action.keep)
        return state
    target = action.live if isinstance(action, Remove | HandOver | TakeOver) else action.manifest
    key = (action.resource.kind, key_of(target).name)
    live = {name: child for name, child in state.live.items() if name != key}
    if (child := await children.perform(ctx, action)) is not None:
        live[key] = child
    if key == (DEPLOYMENT.kind, f"{state.name}-{BACKUP}") and _spec(child) != _spec(state.live.get(key)):
        state = replace(state, backup_pod=PodReport())  # it was about the previous pod
    return replace(state, live=live)


def _spec(child: JsonObject | None) -> object:
    return (child or {}).get("spec")
