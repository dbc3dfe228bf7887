"""A minimal kind and controller for runtime tests. A Widget owns one ConfigMap, which its finalizer deletes."""

from dataclasses import dataclass, replace
from typing import Any

from moorage.core import conditions
from moorage.core.meta import JsonObject, Key, Ref, is_terminating, owner_reference, ref_of
from moorage.core.outcome import Done, Outcome, Stalled, Waiting
from moorage.kube.resources import CONFIG_MAPS
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import ControllerSpec, Event, Finalized, Report, Watch, owned
from moorage.schema.kind import Kind
from moorage.schema.model import Model, Resource, StoredCondition, conditions_field, field

FINALIZER = "test.moorage.internal/widget"


class WidgetSpec(Model):
    text: str = field(doc="The ConfigMap's content.", max_length=300_000)
    color: str | None = field(None, doc="A color.")


class WidgetStatus(Model):
    observed_generation: int | None = field(None, doc="The last reconciled generation.")
    last_handled_reconcile_at: str | None = field(None, doc="The last handled request.")
    config_map: str | None = field(None, doc="Name of the child.")
    conditions: tuple[StoredCondition, ...] = conditions_field()


class Widget(Resource):
    spec: WidgetSpec = field(doc="Desired state.")
    status: WidgetStatus | None = field(None, doc="Observed state.")


KIND: Kind[Widget] = Kind("test.moorage.internal", "v1alpha1", "Widget", "widgets", Widget, "A widget.")


@dataclass(frozen=True)
class WidgetState:
    ref: Ref
    text: str
    terminating: bool
    child: JsonObject | None
    applied: bool = False


async def observe(ctx: ReconcileContext, key: Key) -> WidgetState | None:
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        return None
    child = ctx.cache.get(CONFIG_MAPS, Key(key.namespace, f"{key.name}-child"))
    return WidgetState(ref_of(obj), obj["spec"]["text"], is_terminating(obj), child)


def decide(state: WidgetState) -> str | Outcome | Finalized:
    if state.terminating:
        return "remove" if state.child else Finalized((Event("Normal", "Removed", "the child is gone"),))
    if state.text == "wait":
        return Waiting("Asked", "the text says wait", after=0.02)
    if state.text == "stall":
        return Stalled("Asked", "the text says stall")
    if state.text == "bug":
        raise ZeroDivisionError("the text says bug")
    if state.text == "endless":
        return "again"
    return Done() if state.applied else "apply"


async def apply(ctx: ReconcileContext, state: WidgetState, plan: str) -> WidgetState:
    if plan == "remove":
        assert state.child is not None
        await ctx.delete(CONFIG_MAPS, state.child)
        return replace(state, child=None)
    if plan == "again":
        return state
    child = await ctx.ensure(CONFIG_MAPS, manifest(state))
    return replace(state, child=child, applied=True)


def manifest(state: WidgetState) -> JsonObject:
    name = f"{state.ref.key.name}-child"
    meta = {"name": name, "namespace": state.ref.key.namespace, "ownerReferences": [owner_reference(state.ref)]}
    return {"metadata": meta, "data": {"text": state.text}}


def report(state: WidgetState, outcome: Outcome) -> Report:
    ready = conditions.true("Ready", "AllReady") if isinstance(outcome, Done) else conditions.false("Ready", "NotYet")
    name = None if state.child is None else state.child["metadata"]["name"]
    events = (Event("Normal", "Applied", "the child is there"),) if state.applied else ()
    return Report((ready,), {"configMap": name}, events)


CONTROLLER: ControllerSpec[WidgetState, str] = ControllerSpec(
    "widget", KIND, FINALIZER, observe, decide, apply, report, (Watch(CONFIG_MAPS, owned(KIND)),)
)


def widget(name: str, text: str = "hello", **meta: Any) -> JsonObject:
    """Build a Widget manifest."""
    return {
        "apiVersion": "test.moorage.internal/v1alpha1",
        "kind": "Widget",
        "metadata": {"name": name, "namespace": "default", **meta},
        "spec": {"text": text},
    }


WIDGETS = KIND.resource
