"""The Reconciler, against the embedded API server."""

import contextlib
import json
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from tests.crashpoints import Fence, cached_context, every_crash_point, reconcile_until_stable
from tests.waiting import until

from moorage.apiserver.server import Server
from moorage.core.conditions import false, true
from moorage.core.meta import JsonObject, Key, owner_reference, ref_of
from moorage.core.outcome import Done, Failed, Outcome, Waiting
from moorage.core.reconcile_request import RECONCILE_AT, is_unacknowledged
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.errors import NotFound
from moorage.kube.resources import CONFIG_MAPS, CRDS, SECRETS
from moorage.runtime.context import ReconcileContext
from moorage.runtime.ownership import ForeignObject
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event, Report
from moorage.runtime.status import desired_status

from .conftest import find, served
from .widget import CONTROLLER, FINALIZER, KIND, WIDGETS, WidgetState, widget

KEY = Key("default", "w")


async def create_widget(client: Client, obj: JsonObject) -> JsonObject:
    return await client.create(WIDGETS, obj)


async def test_first_reconcile_writes_finalizer_child_and_status(client: Client) -> None:
    await create_widget(client, widget("w"))
    async with cached_context(client, [CONTROLLER]) as ctx:
        client.calls.clear()
        assert await Reconciler(CONTROLLER, ctx)(KEY) == Done()
        writes = {call: count for call, count in client.calls.items() if call[0] not in ("GET", "WATCH")}
        assert writes == {("PATCH", "widgets"): 1, ("PATCH", "configmaps"): 1, ("PATCH", "widgets/status"): 1}
    stored = await client.get(WIDGETS, KEY)
    assert stored["metadata"]["finalizers"] == [FINALIZER]
    assert stored["status"]["observedGeneration"] == 1
    assert stored["status"]["configMap"] == "w-child"
    assert stored["status"]["conditions"][0]["reason"] == "AllReady"


@pytest.mark.parametrize(("observed", "is_pending"), [(-1, False), (1, True)])
def test_only_an_edit_of_a_reconciled_object_is_pending(observed: int, is_pending: bool) -> None:
    report = Report((false("Ready", "NotAllReady"),))

    status = desired_status({"metadata": {}, "status": {"observedGeneration": observed}}, report, 2, "now")

    assert ("pending" in status["conditions"][0]["message"]) is is_pending


async def test_status_without_a_generation_is_not_observed(client: Client) -> None:
    """A previous operator may have written such a status."""
    created = await create_widget(client, widget("w"))
    assert created["status"] == {"observedGeneration": -1}

    foreign = {"status": {"observedGeneration": None, "configMap": "theirs"}}
    patched = await client.patch(WIDGETS, KEY, foreign, subresource="status")
    assert patched["status"] == {"observedGeneration": -1, "configMap": "theirs"}


async def test_second_reconcile_sends_no_request(client: Client) -> None:
    await create_widget(client, widget("w"))
    async with cached_context(client, [CONTROLLER]) as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(KEY)
        before = client.calls.total()
        assert await reconciler(KEY) == Done()
        assert client.calls.total() == before


async def test_request_during_a_reconcile_is_acknowledged_by_the_next(client: Client) -> None:
    async def observe(ctx: ReconcileContext, key: Key) -> WidgetState | None:
        await ctx.patch(WIDGETS, key, {"metadata": {"annotations": {RECONCILE_AT: "now"}}})
        return await CONTROLLER.observe(ctx, key)

    await create_widget(client, widget("w"))
    async with cached_context(client, [CONTROLLER]) as ctx:
        await Reconciler(replace(CONTROLLER, observe=observe), ctx)(KEY)
        assert is_unacknowledged(await client.get(WIDGETS, KEY))

        await Reconciler(CONTROLLER, ctx)(KEY)
        assert not is_unacknowledged(await client.get(WIDGETS, KEY))


async def test_deleted_object_is_still_observed(client: Client) -> None:
    """This lets a controller drop the object's metrics and other state."""
    calls: list[Key] = []

    async def observe(ctx: ReconcileContext, key: Key) -> WidgetState | None:
        calls.append(key)
        return await CONTROLLER.observe(ctx, key)

    async with cached_context(client, [CONTROLLER]) as ctx:
        reconciler = Reconciler(replace(CONTROLLER, observe=observe), ctx)
        before = client.calls.total()
        assert await reconciler(Key("default", "deleted")) == Done()
        assert (calls, client.calls.total()) == ([Key("default", "deleted")], before)


async def test_restart_writes_nothing_and_repeats_no_event(client: Client) -> None:
    await create_widget(client, widget("w"))
    async with cached_context(client, [CONTROLLER]) as ctx:
        await Reconciler(CONTROLLER, ctx)(KEY)
    before, events = client.writes, list[Event]()
    async with cached_context(client, [CONTROLLER]) as ctx:
        await Reconciler(CONTROLLER, ctx, lambda _ref, event: events.append(event))(KEY)
    assert (client.writes, events) == (before, [])


async def test_unchanged_event_is_emitted_once(client: Client) -> None:
    await create_widget(client, widget("w"))
    events: list[Event] = []
    async with cached_context(client, [CONTROLLER]) as ctx:
        reconciler = Reconciler(CONTROLLER, ctx, lambda _ref, event: events.append(event))
        await reconciler(KEY)
        await reconciler(KEY)
    assert [event.reason for event in events] == ["Applied"]


async def test_child_drift_is_repaired_and_additions_are_kept(client: Client) -> None:
    await create_widget(client, widget("w"))
    async with cached_context(client, [CONTROLLER]) as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(KEY)
        await client.patch(CONFIG_MAPS, Key("default", "w-child"), {"data": {"text": "no", "more": "mine"}})
        drifted = (await client.get(CONFIG_MAPS, child := Key("default", "w-child")))["metadata"]["resourceVersion"]
        await until(lambda: ctx.cache.peek(CONFIG_MAPS, child)["metadata"]["resourceVersion"] == drifted)
        await reconciler(KEY)
    assert (await client.get(CONFIG_MAPS, Key("default", "w-child")))["data"] == {"text": "hello", "more": "mine"}


async def test_foreign_child_is_not_taken_over(client: Client) -> None:
    await client.create(CONFIG_MAPS, {"metadata": {"name": "w-child", "namespace": "default"}, "data": {"text": "x"}})
    await create_widget(client, widget("w"))
    async with cached_context(client, [CONTROLLER]) as ctx:
        with pytest.raises(Exception, match="ConfigMap default/w-child: it exists"):
            await Reconciler(CONTROLLER, ctx)(KEY)
    assert (await client.get(CONFIG_MAPS, Key("default", "w-child")))["data"] == {"text": "x"}


@pytest.mark.case("B78")
async def test_finalizer_removal_preserves_concurrent_changes(client: Client) -> None:
    await create_widget(client, widget("w", finalizers=["other/one", "other/two"]))
    async with cached_context(client, [CONTROLLER]) as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(KEY)
        await client.delete(WIDGETS, KEY)
        await until(lambda: ctx.cache.get(WIDGETS, KEY)["metadata"].get("deletionTimestamp"))  # type: ignore[index]
        stale = ctx.cache.get(WIDGETS, KEY)
        fresh = await client.get(WIDGETS, KEY)
        await client.patch(
            WIDGETS, KEY, {"metadata": {"finalizers": ["other/two", FINALIZER], "resourceVersion": _version(fresh)}}
        )
        await reconciler._without_finalizer(stale)  # type: ignore[arg-type]
        assert (await client.get(WIDGETS, KEY))["metadata"]["finalizers"] == ["other/two"]


def _version(obj: JsonObject) -> str:
    return str(obj["metadata"]["resourceVersion"])


@pytest.mark.case("B78")
async def test_terminating_object_gets_status_but_no_finalizer(client: Client) -> None:
    waiting = replace(CONTROLLER, decide=lambda state: Waiting("Asked", after=1))
    await create_widget(client, widget("w", finalizers=["other/one"]))
    await client.delete(WIDGETS, KEY)
    async with cached_context(client, [waiting]) as ctx:
        await Reconciler(waiting, ctx)(KEY)
    stored = await client.get(WIDGETS, KEY)
    assert stored["metadata"]["finalizers"] == ["other/one"]
    assert stored["status"]["conditions"][0]["reason"] == "NotYet"


@pytest.mark.case("B78")
async def test_object_deleted_during_reconcile_is_done(client: Client) -> None:
    async def observe(ctx: Any, key: Key) -> WidgetState | None:
        state = await CONTROLLER.observe(ctx, key)
        if state is not None:
            await client.patch(WIDGETS, key, {"metadata": {"finalizers": None}})
            await client.delete(WIDGETS, key)
        return state

    controller = replace(CONTROLLER, observe=observe)
    await create_widget(client, widget("w"))
    async with cached_context(client, [controller]) as ctx:
        assert await Reconciler(controller, ctx)(KEY) == Done()
    with pytest.raises(NotFound):
        await client.get(WIDGETS, KEY)


@pytest.mark.case("B78")
async def test_recreated_object_does_not_get_its_predecessors_status(client: Client) -> None:
    async def observe(ctx: Any, key: Key) -> WidgetState | None:
        state = await CONTROLLER.observe(ctx, key)
        await client.patch(WIDGETS, key, {"metadata": {"finalizers": None}})
        await client.delete(WIDGETS, key)
        await client.create(WIDGETS, widget("w", "another"))
        return state

    controller = replace(CONTROLLER, observe=observe, decide=lambda state: Done())
    await create_widget(client, widget("w"))
    async with cached_context(client, [controller]) as ctx:
        with contextlib.suppress(Exception):
            await Reconciler(controller, ctx)(KEY)
    assert (await client.get(WIDGETS, KEY))["status"] == {"observedGeneration": -1}


async def test_deletion_removes_child_and_finalizer(client: Client) -> None:
    await create_widget(client, widget("w"))
    events: list[Event] = []
    async with cached_context(client, [CONTROLLER]) as ctx:
        reconciler = Reconciler(CONTROLLER, ctx, lambda _ref, event: events.append(event))
        await reconciler(KEY)
        await client.delete(WIDGETS, KEY)
        await until(lambda: ctx.cache.get(WIDGETS, KEY)["metadata"].get("deletionTimestamp"))  # type: ignore[index]
        await reconciler(KEY)
    assert await find(client, WIDGETS, "w") is None
    assert await find(client, CONFIG_MAPS, "w-child") is None
    assert events[-1].reason == "Removed"


async def test_endless_reconcile_fails_with_too_many_steps(client: Client) -> None:
    await create_widget(client, widget("w", "endless"))
    async with cached_context(client, [CONTROLLER]) as ctx:
        outcome = await Reconciler(CONTROLLER, ctx)(KEY)
    assert isinstance(outcome, Failed)
    assert outcome.reason == "TooManySteps"


async def test_none_in_a_report_removes_the_status_field(client: Client) -> None:
    controller = replace(CONTROLLER, report=lambda state, outcome: Report((), {"configMap": None}))
    await create_widget(client, widget("w"))
    async with cached_context(client, [controller]) as ctx:
        await reconcile_until_stable(controller, ctx, KEY)
    assert "configMap" not in (await client.get(WIDGETS, KEY))["status"]


@pytest.mark.case("B77")
async def test_annotations_and_status_hold_no_object_content(client: Client) -> None:
    text = "metadata-of-an-identity-provider " * 2000
    await create_widget(client, widget("w", text))
    secret = {"metadata": {"name": "s", "namespace": "default"}, "stringData": {"password": "hunter2-hunter2"}}
    async with cached_context(client, [CONTROLLER]) as ctx:
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
        await ctx.ensure(SECRETS, secret)
    for rt in (WIDGETS, CONFIG_MAPS, SECRETS):
        for obj in (await client.list(rt)).items:
            noted = json.dumps(obj["metadata"].get("annotations", {})) + json.dumps(obj.get("status", {}))
            assert "identity-provider" not in noted
            assert "hunter2" not in noted
            assert len(noted) < 2000


@pytest.mark.case("B77")
async def test_changed_secret_value_is_applied(client: Client) -> None:
    """The digest annotation covers only key names, so values are compared with the live object."""

    def secret(**data: str) -> JsonObject:
        return {"kind": "Secret", "metadata": {"name": "s", "namespace": "default"}, "data": data}

    controller = replace(CONTROLLER, watches=(replace(CONTROLLER.watches[0], resource=SECRETS),))
    async with cached_context(client, [controller]) as ctx:
        await ctx.ensure(SECRETS, secret(a="YQ==", b="Yg=="))
        await ctx.ensure(SECRETS, secret(a="Yg==", b="Yg=="))
        assert (await client.get(SECRETS, Key("default", "s")))["data"] == {"a": "Yg==", "b": "Yg=="}
        await ctx.ensure(SECRETS, secret(a="Yg=="))
        before = client.writes
        await ctx.ensure(SECRETS, secret(a="Yg=="))
        assert client.writes == before
    assert (await client.get(SECRETS, Key("default", "s")))["data"] == {"a": "Yg=="}


@pytest.mark.slow
async def test_create_and_delete_recover_from_every_crash_point(tmp_path: Path) -> None:
    count = 0

    @contextlib.asynccontextmanager
    async def fresh() -> AsyncIterator[Client]:
        nonlocal count
        count += 1
        server = Server(tmp_path / str(count))
        await server.start()
        try:
            server.kubeconfig(tmp_path / f"{count}.kubeconfig")
            async with Client(load_kubeconfig(tmp_path / f"{count}.kubeconfig")) as client:
                await client.create(CRDS, KIND.crd())
                await until(lambda: served(client))
                await client.create(WIDGETS, widget("w"))
                yield client
        finally:
            await server.stop()

    async def attach_and_detach(client: Client, fence: Fence) -> None:
        async with cached_context(client, [CONTROLLER], fence) as ctx:
            if ctx.cache.get(WIDGETS, KEY) is None:
                return
            await reconcile_until_stable(CONTROLLER, ctx, KEY)
            with contextlib.suppress(NotFound):
                await client.delete(WIDGETS, KEY)
            await until(lambda: _is_terminating_or_gone(ctx.cache.get(WIDGETS, KEY)))
            await reconcile_until_stable(CONTROLLER, ctx, KEY)

    async def state(client: Client) -> Any:
        return await find(client, WIDGETS, "w"), await find(client, CONFIG_MAPS, "w-child")

    assert await every_crash_point(fresh, attach_and_detach, state) == 5


def _is_terminating_or_gone(obj: JsonObject | None) -> bool:
    return obj is None or bool(obj["metadata"].get("deletionTimestamp"))


def freeze_cache(ctx: ReconcileContext) -> None:
    """Drop all watch events, to simulate a stale cache."""
    for rt in (WIDGETS, CONFIG_MAPS):
        ctx.cache.reflector(rt)._take = lambda _event: None  # type: ignore[method-assign]


@pytest.mark.case("B78")
async def test_stale_cache_loses_neither_foreign_finalizers_nor_status(client: Client) -> None:
    await create_widget(client, widget("w"))
    async with cached_context(client, [CONTROLLER]) as ctx:
        freeze_cache(ctx)
        await client.patch(WIDGETS, KEY, {"metadata": {"finalizers": ["other/one"]}})
        reconciler = Reconciler(CONTROLLER, ctx)

        async def observe(ctx: ReconcileContext, key: Key) -> WidgetState | None:
            await client.patch(WIDGETS, key, {"metadata": {"labels": {"a": "b"}}})
            return await CONTROLLER.observe(ctx, key)

        reconciler.spec = replace(CONTROLLER, observe=observe)
        await reconciler(KEY)
    stored = await client.get(WIDGETS, KEY)
    assert stored["metadata"]["finalizers"] == ["other/one", FINALIZER]
    assert stored["metadata"]["labels"] == {"a": "b"}
    assert stored["status"]["conditions"][0]["reason"] == "AllReady"


@pytest.mark.case("B78")
async def test_stale_cache_adds_no_finalizer_to_a_terminating_object(client: Client) -> None:
    await create_widget(client, widget("w", finalizers=["other/one"]))
    async with cached_context(client, [CONTROLLER]) as ctx:
        freeze_cache(ctx)
        await client.delete(WIDGETS, KEY)
        await Reconciler(CONTROLLER, ctx)(KEY)
    assert (await client.get(WIDGETS, KEY))["metadata"]["finalizers"] == ["other/one"]


async def test_deleted_object_in_a_stale_cache_is_done(client: Client) -> None:
    await create_widget(client, widget("w"))
    async with cached_context(client, [CONTROLLER]) as ctx:
        freeze_cache(ctx)
        await client.delete(WIDGETS, KEY)
        assert await Reconciler(CONTROLLER, ctx)(KEY) == Done()
    assert await find(client, CONFIG_MAPS, "w-child") is None


async def test_stale_cache_does_not_repeat_a_finished_cleanup(client: Client) -> None:
    await create_widget(client, widget("w", finalizers=[FINALIZER]))
    await client.delete(WIDGETS, KEY)
    decide = Mock(wraps=CONTROLLER.decide)

    async with cached_context(client, [CONTROLLER]) as ctx:
        freeze_cache(ctx)
        reconciler = Reconciler(replace(CONTROLLER, decide=decide), ctx)
        await reconciler(KEY)
        assert await find(client, WIDGETS, "w") is None

        await reconciler(KEY)

    assert decide.call_count == 1


async def test_stale_cache_updates_an_owned_child_but_not_a_foreign_one(client: Client) -> None:
    """A child that is missing from the cache is applied without force."""
    await create_widget(client, widget("w"))
    async with cached_context(client, [CONTROLLER]) as ctx:
        freeze_cache(ctx)
        child = {"metadata": {"name": "w-child", "namespace": "default"}, "data": {"text": "theirs"}}
        await client.create(CONFIG_MAPS, child)
        other = Client.__new__(Client)
        other.__dict__.update(ctx.client.__dict__)
        other.field_manager = "somebody"
        with pytest.raises(ForeignObject):
            await Reconciler(CONTROLLER, replace_client(ctx, other))(KEY)
        assert (await client.get(CONFIG_MAPS, Key("default", "w-child")))["data"] == {"text": "theirs"}
        await client.delete(CONFIG_MAPS, Key("default", "w-child"))
        await client.create(CONFIG_MAPS, {**child, "metadata": {**child["metadata"], **_owned(ctx)}})
        assert await Reconciler(CONTROLLER, replace_client(ctx, other))(KEY) == Done()
    assert (await client.get(CONFIG_MAPS, Key("default", "w-child")))["data"] == {"text": "hello"}


def replace_client(ctx: ReconcileContext, client: Client) -> ReconcileContext:
    ctx.client = client
    return ctx


def _owned(ctx: ReconcileContext) -> JsonObject:
    obj = ctx.cache.get(WIDGETS, KEY)
    assert obj is not None
    return {"ownerReferences": [owner_reference(ref_of(obj))]}


async def test_status_field_unknown_to_the_crd_warns_once(client: Client) -> None:
    """This happens when the operator is upgraded without its CRDs."""

    def report(state: WidgetState, outcome: Outcome) -> Report:
        return replace(CONTROLLER.report(state, outcome), status={"configMap": "known", "newer": "x", "unset": None})

    await create_widget(client, widget("w"))
    events = list[Event]()
    async with cached_context(client, [CONTROLLER]) as ctx:
        reconciler = Reconciler(replace(CONTROLLER, report=report), ctx, lambda _ref, event: events.append(event))
        await reconciler(KEY)
        await reconciler(KEY)
    (warning,) = (event for event in events if event.reason == "CRDOutdated")
    assert warning.message.startswith(f"the API server dropped status.newer: CRD widgets.{KIND.group} is older")


@pytest.mark.parametrize("is_ready", [False, True])
async def test_unready_resource_names_an_outdated_crd_while_it_drops_a_field(client: Client, is_ready: bool) -> None:
    status = {"newer": "x"}

    def report(_state: WidgetState, _outcome: Outcome) -> Report:
        rolled_out = true("RolledOut", "Done") if is_ready else false("RolledOut", "Wait", "soon")
        ready = true("Ready", "Done") if is_ready else false("Ready", "Wait", "RolledOut: soon")
        return Report((rolled_out, false("Other", "Unrelated", "no cause"), ready), status)

    async def naming_the_field() -> set[str]:
        await reconciler(KEY)
        await reconciler(KEY)
        stored = (await client.get(WIDGETS, KEY))["status"]["conditions"]
        return {item["type"] for item in stored if "status.newer" in item["message"]}

    await create_widget(client, widget("w"))
    async with cached_context(client, [CONTROLLER]) as ctx:
        reconciler = Reconciler(replace(CONTROLLER, report=report), ctx)
        assert await naming_the_field() == (set() if is_ready else {"Ready", "RolledOut"})

        status.clear()
        assert await naming_the_field() == set()
