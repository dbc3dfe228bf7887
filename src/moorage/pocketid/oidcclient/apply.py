"""Dispatch a client's plans, and record errors against the part that failed."""

from dataclasses import replace
from typing import Final

from moorage.kube.errors import ApiError, Conflict
from moorage.pocketid.lifecycle.client_factory import server_cache
from moorage.pocketid.rest.errors import Forbidden, InvalidResponse, PocketIDError, RateLimited, Refused, Unauthorized
from moorage.runtime.context import ReconcileContext

from . import metrics
from .credentials import apply as apply_secret
from .credentials.secrets import Generate
from .features import apply as apply_features
from .plans import (
    EDITS,
    ChangeSecrets,
    DeleteClient,
    FetchClient,
    FindAtInstance,
    LeaveInstance,
    LockRotation,
    Plan,
)
from .registration import apply as apply_client
from .state import ClientState

PERMANENT: Final = (Refused, Forbidden, Unauthorized, InvalidResponse)
"""Errors that an immediate retry would repeat. They wait for the resync."""


async def apply(ctx: ReconcileContext, state: ClientState, plan: Plan) -> ClientState:
    if not isinstance(plan, FetchClient | FindAtInstance | LockRotation):
        ctx.wrote()
    state = replace(state, done=(*state.done, plan))
    try:
        if _needs_administration_check(state, plan):
            state = await _with_administration_checked(state)
            if state.is_administrative:
                return state
        return await _perform(ctx, state, plan)
    except PocketIDError as error:
        if state.remote is not None and not isinstance(error, (RateLimited, Refused)):
            server_cache(ctx, state.remote.url).clients.expire()
        if isinstance(plan, ChangeSecrets) and isinstance(plan.step, Generate):
            metrics.rotated(state.key, plan.step.trigger, "error")
        return state.with_failure(plan, _error_message(state, plan, error), _retry_after(error, state))
    except Conflict:
        raise
    except ApiError as error:
        if plan.part is not plan.part.SECRET:
            raise
        return state.with_failure(plan, str(error), None)


def _needs_administration_check(state: ClientState, plan: Plan) -> bool:
    """Whether an untrusted namespace is about to edit a client. A withdrawn one only removes access."""
    is_exempt = state.binding.trusted or state.binding.withdrawn or state.created
    return isinstance(plan, EDITS) and not is_exempt and state.is_administrative is None


async def _with_administration_checked(state: ClientState) -> ClientState:
    """Ask only before an edit, so that an unchanged client costs no request."""
    assert state.remote is not None
    assert state.found is not None
    return replace(state, is_administrative=await state.remote.may_use_built_in_api(state.found.id))


def _error_message(state: ClientState, plan: Plan, error: PocketIDError) -> str:
    """Add the instance and a remedy if the error blocks a deletion."""
    match plan:
        case FindAtInstance(instance) | LeaveInstance(instance):
            at = instance
        case DeleteClient() if state.instance is not None:
            at = state.instance.key
        case _:
            return str(error)
    return f"PocketIDInstance {at}: {error}; set deletionPolicy to Retain to leave the client in Pocket-ID"


def _retry_after(error: PocketIDError, state: ClientState) -> float | None:
    """Return seconds to wait, or None for the queue's backoff."""
    if isinstance(error, RateLimited):
        return error.wait
    return state.settings.resync if isinstance(error, PERMANENT) else None


async def _perform(ctx: ReconcileContext, state: ClientState, plan: Plan) -> ClientState:
    if isinstance(plan, apply_client.ClientPlan):
        return await apply_client.perform(ctx, state, plan)
    if isinstance(plan, apply_secret.SecretPlan):
        return await apply_secret.perform(ctx, state, plan)
    return await apply_features.perform(ctx, state, plan)
