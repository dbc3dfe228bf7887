"""A stored object that does not fit its model gets a condition, and nothing is deleted."""

from dataclasses import replace
from typing import Literal

from tests.crashpoints import cached_context

from moorage.core.meta import Key
from moorage.core.outcome import Failed, Stalled
from moorage.kube.client import Client
from moorage.runtime.context import ReconcileContext
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event, Index
from moorage.schema.model import Model, Resource, field

from .widget import CONTROLLER, FINALIZER, KIND, WIDGETS, WidgetState, widget

KEY = Key("default", "w")


class StrictSpec(Model):
    text: Literal["hello"] = field(doc="Stricter than the installed CRD.")


class StrictWidget(Resource):
    spec: StrictSpec = field(doc="Desired state.")


STRICT = replace(KIND, model=StrictWidget)


async def observe(ctx: ReconcileContext, key: Key) -> WidgetState | None:
    for obj in ctx.cache.list(WIDGETS):
        STRICT.parse(obj)
    return await CONTROLLER.observe(ctx, key)


async def reconcile(client: Client, events: list[Event]) -> object:
    controller = replace(CONTROLLER, kind=STRICT, observe=observe)
    async with cached_context(client, [controller]) as ctx:
        return await Reconciler(controller, ctx, lambda _ref, event: events.append(event))(KEY)


async def test_the_field_is_reported_and_deletion_waits_for_the_repair(client: Client) -> None:
    events: list[Event] = []
    await client.create(WIDGETS, widget("w", "a-password"))
    assert isinstance(await reconcile(client, events), Stalled)
    (ready,) = (await client.get(WIDGETS, KEY))["status"]["conditions"]
    assert (ready["status"], ready["reason"]) == ("False", "InvalidStoredObject")
    assert ready["message"].startswith("spec.text")
    assert "a-password" not in ready["message"]
    writes = client.writes
    await reconcile(client, events)
    assert (client.writes, [event.reason for event in events]) == (writes, ["InvalidStoredObject"])
    await client.delete(WIDGETS, KEY)
    await reconcile(client, events)
    assert (await client.get(WIDGETS, KEY))["metadata"]["finalizers"] == [FINALIZER]
    await client.patch(WIDGETS, KEY, {"spec": {"text": "hello"}})
    await reconcile(client, events)
    assert not (await client.list(WIDGETS)).items


async def test_an_unparseable_dependency_causes_an_event_and_a_retry(client: Client) -> None:
    events: list[Event] = []
    await client.create(WIDGETS, widget("w"))
    await client.create(WIDGETS, widget("other", "a-password"))
    assert isinstance(await reconcile(client, events), Failed)
    assert [event.reason for event in events] == ["InvalidStoredObject"]
    assert "a-password" not in events[0].message


def test_an_index_skips_an_unparseable_object() -> None:
    index = Index(WIDGETS, "text", lambda obj: [STRICT.parse(obj).spec.text])
    assert list(index.values(widget("w", "a-password"))) == []
