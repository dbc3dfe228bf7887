"""Planned writes to the child objects of a resource, and the helpers that perform them."""

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from moorage.core.meta import JsonObject, ResourceType, is_terminating, key_of
from moorage.kube.errors import AlreadyExists, BadRequest, Forbidden, Invalid, TooLarge

from .field_ownership import hand_over, take_over
from .ownership import ForeignObject, refuse_foreign
from .projection import ensure_bundle

if TYPE_CHECKING:
    from prometheus_client import Counter, Histogram

    from .context import ReconcileContext


REFUSED_WRITES: Final = (ForeignObject, Forbidden, Invalid, BadRequest, TooLarge)
"""Errors that an immediate retry cannot fix. Pass them to `refusal_for`."""


@dataclass(frozen=True, slots=True)
class Ensure:
    """Apply a child. Nothing is written if it already matches the manifest."""

    resource: ResourceType
    manifest: JsonObject = field(repr=False)


@dataclass(frozen=True, slots=True)
class Create:
    """Create a child that is never updated, such as a Job."""

    resource: ResourceType
    manifest: JsonObject = field(repr=False)


@dataclass(frozen=True, slots=True)
class Remove:
    """Delete exactly this object. With `Foreground` propagation, it stays visible until its pods are gone."""

    resource: ResourceType
    live: JsonObject = field(repr=False)
    propagation: str = "Background"


@dataclass(frozen=True, slots=True)
class HandOver:
    """Share `fields` with another field manager, so that they keep their values when we stop applying them."""

    resource: ResourceType
    live: JsonObject = field(repr=False)
    fields: JsonObject = field(repr=False)


@dataclass(frozen=True, slots=True)
class TakeOver:
    """Claim the fields that a previous operator set, so that the next Ensure removes those that it leaves out."""

    resource: ResourceType
    live: JsonObject = field(repr=False)


@dataclass(frozen=True, slots=True)
class Project:
    """Create an immutable, content-hashed child unless it exists."""

    resource: ResourceType
    manifest: JsonObject = field(repr=False)


@dataclass(frozen=True, slots=True)
class Prune:
    """Delete old generations of a bundle, keeping `current` and the `keep` newest others.

    Args:
        confidential: suffixes of sensitive data keys. A generation is deleted immediately if it has such a value that
            the current one does not.
    """

    resource: ResourceType
    base: str
    current: str
    keep: int
    confidential: tuple[str, ...] = ()


type ChildAction = Ensure | Project | Create | Remove | HandOver | TakeOver


@dataclass(frozen=True, slots=True)
class Refusal[Step: str]:
    step: Step
    reason: str
    message: str


def refusal_for[Step: str](
    step: Step, error: ForeignObject | Forbidden | Invalid | BadRequest | TooLarge
) -> Refusal[Step] | None:
    """Describe a refused write. Return None if the namespace is terminating, which is not a failure."""
    if isinstance(error, ForeignObject):
        return Refusal(step, "ForeignObject", str(error))
    return None if error.namespace_terminating else Refusal(step, "WriteRefused", error.message)


@dataclass(frozen=True, slots=True)
class StepResult[State, Step: str]:
    """The state after the last successful action of a step, and why the step stopped early, if it did."""

    state: State
    refusal: Refusal[Step] | None = None
    namespace_terminating: bool = False


async def apply_step[Step: str, Action, State](
    step: Step,
    actions: Iterable[Action],
    state: State,
    perform_action: Callable[[State, Action], Awaitable[State]],
    *,
    duration: Histogram,
    errors: Counter,
    terminating_is_refusal: bool = False,
) -> StepResult[State, Step]:
    """Perform actions in order until a write is refused. Conflicts and transport errors are raised.

    Args:
        duration: labelled by step.
        errors: counts refusals by step and reason.
        terminating_is_refusal: report a terminating namespace like any other refusal.
    """
    try:
        with duration.labels(step).time():
            for action in actions:
                state = await perform_action(state, action)
    except REFUSED_WRITES as error:
        refusal = refusal_for(step, error)
        if refusal is None and not terminating_is_refusal:
            return StepResult(state, namespace_terminating=True)
        refusal = refusal or Refusal(step, "WriteRefused", str(error))
        errors.labels(step, refusal.reason).inc()
        return StepResult(state, refusal)
    return StepResult(state)


async def ensure(ctx: ReconcileContext, action: Ensure) -> JsonObject:
    """Apply a child and return the live object, with `kind` set."""
    return {**await ctx.ensure(action.resource, action.manifest), "kind": action.resource.kind}


async def create_or_read(
    ctx: ReconcileContext, resource: ResourceType, manifest: JsonObject
) -> tuple[JsonObject, bool]:
    """Return the live object, with `kind` set, and whether this call created it.

    An existing object is never overwritten: an earlier reconcile may have created it and lost the response.
    The caller checks who owns it.
    """
    try:
        return {**await ctx.create(resource, manifest), "kind": resource.kind}, True
    except AlreadyExists:
        live = await ctx.refresh(resource, key_of(manifest))
        if live is None:
            raise
        return {**live, "kind": resource.kind}, False


async def remove(ctx: ReconcileContext, action: Remove) -> JsonObject | None:
    """Delete a child. Return it, with `kind` set, if finalizers still hold it."""
    resource = action.resource
    key = key_of(action.live)
    await ctx.delete(resource, action.live, propagation=action.propagation)
    live = await ctx.read(resource, key)
    return {**live, "kind": resource.kind} if live is not None and is_terminating(live) else None


async def create(ctx: ReconcileContext, action: Create) -> JsonObject:
    """Create a child, or return the existing one. Raises ForeignObject if that has another controller."""
    live, _ = await create_or_read(ctx, action.resource, action.manifest)
    refuse_foreign(action.resource, live, action.manifest)
    return live


async def perform(ctx: ReconcileContext, action: ChildAction) -> JsonObject | None:
    """Perform one write, and return the child if it exists afterwards."""
    match action:
        case Ensure():
            return await ensure(ctx, action)
        case Project():
            return await ensure_bundle(ctx, action.manifest)
        case Create():
            return await create(ctx, action)
        case Remove():
            return await remove(ctx, action)
        case HandOver():
            return await hand_over(ctx, action.resource, action.live, action.fields)
        case TakeOver():
            return await take_over(ctx, action.resource, action.live)
