"""The operator as a whole, on the embedded API server."""

import asyncio
import base64
import ssl
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import aiohttp
import pytest
from structlog.testing import capture_logs
from tests.crashpoints import Fence
from tests.kube.tcpproxy import tcp_proxy
from tests.waiting import until

from moorage.apiserver.server import Server
from moorage.core.backoff import Backoff
from moorage.core.errors import ExternalError
from moorage.core.meta import JsonObject, Key, key_of
from moorage.core.outcome import Done, Failed, Outcome, Waiting
from moorage.http.certificates import create_authority, issue
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.errors import Conflict, Invalid
from moorage.kube.resources import (
    CONFIG_MAPS,
    CORE_EVENTS,
    CRDS,
    LEASES,
    MUTATING_WEBHOOKS,
    SERVICES,
    VALIDATING_WEBHOOKS,
)
from moorage.kube.transport import Limits
from moorage.runtime.controller import Pace
from moorage.runtime.health import app
from moorage.runtime.lease import NotLeading, Terms
from moorage.runtime.operator import Leadership, Operator, Options, WebhookServing
from moorage.runtime.serving import Listener
from moorage.runtime.spec import ControllerSpec, Index, Report, Watch, by_index
from moorage.runtime.tasks import background
from moorage.runtime.webhook.server import Files

from .conftest import find, served
from .running import QUICK, running_operator
from .webhooks import ADMISSION, colored_widget, configuration, review, session_trusting, write_certificate
from .widget import CONTROLLER, KIND, WIDGETS, widget


async def ready(client: Client, name: str) -> bool:
    conditions = ((await client.get(WIDGETS, Key("default", name))).get("status") or {}).get("conditions") or []
    return any(item["status"] == "True" for item in conditions)


@pytest.mark.slow
async def test_many_objects_become_ready_and_are_deleted(client: Client) -> None:
    names = [f"w{number}" for number in range(20)]
    async with running_operator(client):
        await asyncio.gather(*(client.create(WIDGETS, widget(name)) for name in names))
        for name in names:
            await until(lambda: ready(client, name))  # noqa: B023
        await asyncio.gather(*(client.delete(WIDGETS, Key("default", name)) for name in names))
        await until(lambda: _none_left(client))
    assert not [obj for obj in (await client.list(CONFIG_MAPS)).items if obj["metadata"]["name"].endswith("-child")]


async def test_workers_survive_an_error_outside_the_reconcile(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("moorage.runtime.controller.Controller._follow", Mock(side_effect=ValueError("bug")))
    with capture_logs() as lines:
        async with running_operator(client, options=Options(pace=Pace(workers=1))):
            for name in ("first", "second"):
                await client.create(WIDGETS, widget(name))
                await until(lambda: ready(client, name))  # noqa: B023
    assert ("widget-0", "bug") in [(line.get("task"), line.get("error")) for line in lines]


async def _none_left(client: Client) -> bool:
    return not (await client.list(WIDGETS)).items


async def test_convergence_writes_only_finalizer_child_and_status(client: Client) -> None:
    async with running_operator(client) as operator:
        await client.create(WIDGETS, widget("w"))
        await until(lambda: ready(client, "w"))
        await until(lambda: not operator.controllers["widget"].queue.working())
    writes = {call: count for call, count in client.calls.items() if call[0] not in ("GET", "WATCH")}
    assert writes.pop(("POST", "events")) == 1
    assert writes == {
        ("POST", "widgets"): 1,
        ("PATCH", "widgets"): 1,
        ("PATCH", "configmaps"): 1,
        ("PATCH", "widgets/status"): 1,
    }


async def test_deleted_child_is_recreated(client: Client) -> None:
    async with running_operator(client):
        await client.create(WIDGETS, widget("w"))
        await until(lambda: ready(client, "w"))
        await client.delete(CONFIG_MAPS, Key("default", "w-child"))
        await until(lambda: find(client, CONFIG_MAPS, "w-child"))


async def test_secondary_watch_enqueues_only_referring_objects(client: Client) -> None:
    reconciled: list[str] = []

    async def observe(ctx: Any, key: Key) -> str | None:
        reconciled.append(key.name)
        return key.name

    def decide(_state: str) -> Outcome:
        return Done()

    async def apply(_ctx: Any, state: str, _plan: Any) -> str:
        return state

    index = Index(WIDGETS, "by-color", lambda obj: [obj["spec"].get("color", "")])
    watch = Watch(CONFIG_MAPS, by_index(WIDGETS, "by-color", lambda obj: str(obj["metadata"]["name"])))
    controller: ControllerSpec[str, Any] = replace(
        CONTROLLER,
        observe=observe,
        decide=decide,
        apply=apply,
        report=_empty_report,
        watches=(watch,),
        indices=(index,),
    )
    for name, color in (("a", "red"), ("b", "blue")):
        obj = widget(name)
        obj["spec"]["color"] = color
        await client.create(WIDGETS, obj)
    async with running_operator(client, [controller]) as operator:
        await until(lambda: {"a", "b"} <= set(reconciled))
        await until(lambda: not operator.controllers["widget"].queue.working())
        reconciled.clear()
        await client.create(CONFIG_MAPS, {"metadata": {"name": "red", "namespace": "default"}})
        await until(lambda: reconciled)
        assert set(reconciled) == {"a"}


def _empty_report(_state: Any, _outcome: Outcome) -> Any:
    return Report()


async def test_exception_backs_off_only_its_own_object(client: Client) -> None:
    async with running_operator(client) as operator:
        await client.create(WIDGETS, widget("bad", "bug"))
        await client.create(WIDGETS, widget("good"))
        await until(lambda: ready(client, "good"))
        await until(lambda: operator.controllers["widget"].queue.failures(Key("default", "bad")) >= 3)
        text = operator.metrics.text().decode()
        assert 'controller_runtime_reconcile_errors_total{controller="widget"}' in text
        assert 'workqueue_retries_total{name="widget"}' in text
        assert "conditions" not in ((await client.get(WIDGETS, Key("default", "bad"))).get("status") or {})


@pytest.mark.slow
async def test_waiting_outcome_is_requeued_after_its_delay(client: Client) -> None:
    async with running_operator(client) as operator:
        await client.create(WIDGETS, widget("w", "wait"))
        await until(lambda: 'result="requeue_after"} 3' in operator.metrics.text().decode())


async def test_resync_reconciles_without_events(client: Client) -> None:
    await client.create(WIDGETS, widget("w", "stall"))
    async with running_operator(client, options=Options(pace=replace(QUICK, resync=0.05))) as operator:
        await until(lambda: _successes(operator) >= 5)


@pytest.mark.parametrize(("poll", "is_resynced"), [(60.0, False), (3600.0, True)])
async def test_resync_skips_an_object_that_polls_often_enough(
    client: Client, monkeypatch: pytest.MonkeyPatch, poll: float, *, is_resynced: bool
) -> None:
    polling = replace(CONTROLLER, decide=lambda state: Done(after=poll if state.text == "poll" else None))
    await client.create(WIDGETS, widget("polls", "poll"))
    await client.create(WIDGETS, widget("waits"))

    async with running_operator(client, [polling], Options(pace=replace(QUICK, resync=600.0))) as operator:
        await until(lambda: ready(client, "polls"))
        await until(lambda: ready(client, "waits"))
        controller = operator.controllers["widget"]
        await until(lambda: not controller.queue.working())

        add_after = Mock()
        monkeypatch.setattr(controller.queue, "add_after", add_after)
        controller.resync_now()

    resynced = {call.args[0].name for call in add_after.call_args_list}
    assert resynced == ({"polls", "waits"} if is_resynced else {"waits"})


async def test_own_write_enqueues_only_the_other_watchers(client: Client) -> None:
    shared = Key("default", "shared")
    both = [Key("default", "writer"), Key("default", "reader")]
    spec = replace(CONTROLLER, watches=(Watch(CONFIG_MAPS, lambda obj, _: both if key_of(obj) == shared else ()),))

    async with running_operator(client, [spec]) as operator:
        controller = operator.controllers["widget"]
        controller.queue.add_after = add_after = Mock()
        write = controller.ctx.create(CONFIG_MAPS, {"metadata": {"name": "shared", "namespace": "default"}})
        await controller.ctx.own_write((CONFIG_MAPS, shared), (WIDGETS, both[0]), write)

    assert {call.args[0] for call in add_after.call_args_list} == {both[1]}


def _successes(operator: Operator) -> float:
    metric = operator.metrics.reconciles.labels("widget", "success")
    return float(metric._value.get())


def leading(name: str, quick: bool = True) -> Options:
    terms = Terms(duration=3.0, deadline=2.0, retry=0.1) if quick else Terms()
    return Options(pace=QUICK, leadership=Leadership(Key("default", "moorage"), name, terms), grace=5)


@pytest.mark.slow
async def test_follower_takes_over_after_a_graceful_stop(client: Client) -> None:
    # Use production timings. On a busy machine a short lease can expire before it is released.
    async with running_operator(client, options=leading("first", quick=False)):
        follower, stop = Operator([CONTROLLER], client, leading("second", quick=False)), asyncio.Event()
        task = asyncio.create_task(follower.run(stop))
        await client.create(WIDGETS, widget("w"))
        await until(lambda: ready(client, "w"))
        assert not follower.working.is_set()
        assert b'leader_election_master_status{name="moorage"} 0.0' in follower.metrics.text()
    await client.create(WIDGETS, widget("x"))
    await until(lambda: ready(client, "x"))
    assert follower.working.is_set()
    stop.set()
    await task
    assert (await client.get(LEASES, Key("default", "moorage")))["spec"].get("holderIdentity", "") == ""


@pytest.mark.case("B76")
async def test_next_operator_finishes_the_work_of_a_killed_one(client: Client) -> None:
    fence = Fence(1)
    await client.create(WIDGETS, widget("w"))
    doomed = asyncio.create_task(Operator([CONTROLLER], client.fenced(fence), Options(pace=QUICK)).run(asyncio.Event()))
    await fence.killed.wait()
    doomed.cancel()
    await asyncio.gather(doomed, return_exceptions=True)
    assert await find(client, CONFIG_MAPS, "w-child") is None
    async with running_operator(client):
        await until(lambda: ready(client, "w"))


@pytest.mark.slow
async def test_partitioned_leader_stops_before_another_starts(client: Client) -> None:
    host, port = client.connection.server.removeprefix("https://").rsplit(":", 1)
    async with tcp_proxy(host, int(port)) as proxy:
        connection = replace(client.connection, server=f"https://127.0.0.1:{proxy.port}")
        async with Client(connection, limits=Limits(timeout=0.5)) as far:
            first, second = (
                Operator([CONTROLLER], far, leading("first")),
                Operator([CONTROLLER], client, leading("second")),
            )
            stop = asyncio.Event()
            one = asyncio.create_task(first.run(stop))
            await until(first.working.is_set)
            two = asyncio.create_task(second.run(stop))
            proxy.silence()
            await until(second.working.is_set)
            with pytest.raises(NotLeading):  # once the second leads, the first cannot write
                first.ctx.leading()
            await until(lambda: not first.working.is_set())  # and its controllers stop
            await client.create(WIDGETS, widget("w"))
            await until(lambda: ready(client, "w"))
            proxy.resume()
            with pytest.raises(NotLeading):
                await first.ctx.create(CONFIG_MAPS, {"metadata": {"name": "late", "namespace": "default"}})
            stop.set()
            await asyncio.gather(one, two)
    assert await find(client, CONFIG_MAPS, "late") is None


async def test_stop_lets_a_running_reconcile_finish(client: Client) -> None:
    began, go = asyncio.Event(), asyncio.Event()

    async def observe(ctx: Any, key: Key) -> Any:
        began.set()
        await go.wait()
        return await CONTROLLER.observe(ctx, key)

    slow = replace(CONTROLLER, observe=observe)
    await client.create(WIDGETS, widget("w"))
    operator, stop = Operator([slow], client, Options(pace=QUICK)), asyncio.Event()
    task = asyncio.create_task(operator.run(stop))
    await began.wait()
    stop.set()
    asyncio.get_running_loop().call_later(0.05, go.set)
    await task
    assert await ready(client, "w")


async def test_health_endpoints_and_controller_runtime_metrics_are_served(client: Client) -> None:
    options = Options(pace=QUICK, health_bind="127.0.0.1:0", metrics_bind="127.0.0.1:0")
    operator = Operator([CONTROLLER], client, options)
    [listener] = operator._listeners()
    await listener.start()
    base = f"http://127.0.0.1:{listener.port}"
    async with aiohttp.ClientSession() as session:
        assert await _get(session, f"{base}/healthz") == (200, "ok\n")
        status, text = await _get(session, f"{base}/readyz")
        assert status == 500
        assert "widgets.test.moorage.internal" in text
        assert (await _get(session, f"{base}/metrics"))[0] == 200
        assert (await _get(session, f"{base}/nothing"))[0] == 404
    await listener.stop()
    async with running_operator(client) as working:
        text = working.metrics.text().decode()
    for name in (
        "controller_runtime_reconcile_total", "controller_runtime_reconcile_errors_total",
        "controller_runtime_reconcile_time_seconds", "controller_runtime_active_workers",
        "controller_runtime_max_concurrent_reconciles", "workqueue_depth", "workqueue_adds_total",
        "workqueue_queue_duration_seconds", "workqueue_work_duration_seconds", "workqueue_retries_total",
        "workqueue_unfinished_work_seconds", "workqueue_longest_running_processor_seconds", "rest_client_requests_total",
        "leader_election_master_status",
    ):  # fmt: skip
        assert f"# TYPE {name} " in text, name


async def _get(session: aiohttp.ClientSession, url: str) -> tuple[int, str]:
    async with session.get(url) as response:
        return response.status, await response.text()


async def test_service_names_resolve_in_local_mode(client: Client) -> None:
    created: JsonObject = await client.create(
        SERVICES, {"metadata": {"name": "keystone", "namespace": "default"}, "spec": {"ports": [{"port": 5000}]}}
    )
    try:
        async with running_operator(client, options=Options(pace=QUICK, local=True)) as operator:
            await until(lambda: operator._cluster_ip("default", "keystone"))
            assert operator._cluster_ip("default", "keystone") == created["spec"]["clusterIP"]
            assert operator._cluster_ip("default", "other") is None
    finally:
        await client.delete(SERVICES, Key("default", "keystone"))


async def test_reconcile_events_are_written_once(client: Client) -> None:
    for _ in range(2):
        async with running_operator(client):
            await client.create(WIDGETS, widget("w"))
            await until(lambda: ready(client, "w"))
            await client.delete(WIDGETS, Key("default", "w"))
            await until(lambda: _none_left(client))
    events = [obj for obj in (await client.list(CORE_EVENTS, "default")).items if obj["involvedObject"]["name"] == "w"]
    assert sorted(obj["reason"] for obj in events) == ["Applied", "Applied", "Removed", "Removed"]
    assert {obj["count"] for obj in events} == {1}


@pytest.mark.slow
@pytest.mark.case("B76")
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")  # sockets of the server that was stopped
async def test_operator_survives_an_api_server_restart(tmp_path: Path) -> None:
    server = Server(tmp_path / "data")
    await server.start()
    server.kubeconfig(tmp_path / "kubeconfig")
    connection = load_kubeconfig(tmp_path / "kubeconfig")
    port = int(connection.server.rsplit(":", 1)[1])
    async with Client(connection) as client:
        await client.create(CRDS, KIND.crd())
        await until(lambda: served(client))
        async with running_operator(client):
            await asyncio.gather(*(client.create(WIDGETS, widget(f"before-{number}")) for number in range(10)))
            await server.stop()
            server = Server(tmp_path / "data", port=port)
            await server.start()
            await client.create(WIDGETS, widget("after"))
            for name in ("after", *(f"before-{number}" for number in range(10))):
                await until(lambda: ready(client, name))  # noqa: B023
    await server.stop()


async def test_embedded_server_calls_webhooks_in_process(tmp_path: Path) -> None:
    operators: list[Operator] = []

    async def handle(path: str, body: JsonObject) -> JsonObject:
        return await operators[0].handlers()[path](body)

    paths = (ADMISSION.mutate_path, ADMISSION.validate_path)
    server = Server(tmp_path / "data", in_process={path: partial(handle, path) for path in paths})
    await server.start()
    server.kubeconfig(tmp_path / "kubeconfig")
    async with Client(load_kubeconfig(tmp_path / "kubeconfig")) as client:
        await client.create(CRDS, KIND.crd())
        await until(lambda: served(client))
        async with running_operator(client, options=Options(pace=QUICK, admissions=[ADMISSION])) as operator:
            operators.append(operator)
            for rt, path in ((MUTATING_WEBHOOKS, paths[0]), (VALIDATING_WEBHOOKS, paths[1])):
                await client.create(rt, _in_process(path))
            first = widget("first")
            first["spec"]["color"] = "red"
            await client.create(WIDGETS, first)
            await until(lambda: operator.siblings(WIDGETS, "default"))
            second = widget("second", "bad")
            second["spec"]["color"] = "red"
            with pytest.raises(Invalid) as refused:
                await client.create(WIDGETS, second)
            assert [cause["field"] for cause in refused.value.causes] == ["spec.text", "spec.color"]
            assert (await client.create(WIDGETS, widget("third")))["spec"]["color"] == "grey"
    await server.stop()


async def test_siblings_are_looked_up_by_shared_value(client: Client) -> None:
    by_color = replace(ADMISSION, meets=lambda obj: [obj["spec"]["color"]] if "color" in obj["spec"] else [])
    async with running_operator(client, options=Options(pace=QUICK, admissions=[by_color])) as operator:
        for name, color in (("rose", "red"), ("brick", "red"), ("sky", "blue")):
            await client.create(WIDGETS, colored_widget(name, color=color))
        await client.create(WIDGETS, widget("glass"))
        await until(lambda: len(operator.siblings(WIDGETS, "default")) == 4)

        def sibling_names(*values: str, namespace: str = "default") -> list[str]:
            return sorted(obj["metadata"]["name"] for obj in operator.siblings(WIDGETS, namespace, values))

        assert sibling_names("red") == ["brick", "rose"]
        assert sibling_names("red", "blue") == ["brick", "rose", "sky"]
        assert sibling_names() == sibling_names("red", namespace="elsewhere") == []
        await client.patch(WIDGETS, Key("default", "brick"), {"spec": {"color": "blue"}})
        await until(lambda: sibling_names("blue") == ["brick", "sky"])
        assert sibling_names("red") == ["rose"]


def _in_process(path: str) -> JsonObject:
    service = {"namespace": "moorage-system", "name": "moorage-webhook", "path": path}
    rule = {
        "apiGroups": [KIND.group],
        "apiVersions": ["*"],
        "operations": ["CREATE", "UPDATE"],
        "resources": ["widgets"],
    }
    hook = {
        "name": "w.moorage.internal", "rules": [rule], "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "clientConfig": {"service": service},
    }  # fmt: skip
    return {"metadata": {"name": "moorage"}, "webhooks": [hook]}


async def test_failure_counts_as_error_and_conflict_as_requeue(client: Client) -> None:
    outcomes: list[Outcome | Exception] = [Failed("Down", "the other server is down"), Conflict(409, "Conflict", "old")]

    def decide(_state: Any) -> Outcome:
        found = outcomes.pop(0) if outcomes else Done()
        if isinstance(found, Exception):
            raise found
        return found

    await client.create(WIDGETS, widget("w"))
    async with running_operator(client, [replace(CONTROLLER, decide=decide)]) as operator:
        await until(lambda: _successes(operator) == 1)
        text = operator.metrics.text().decode()
    assert 'controller_runtime_reconcile_total{controller="widget",result="error"} 1.0' in text
    assert 'controller_runtime_reconcile_total{controller="widget",result="requeue"} 1.0' in text


async def test_immediate_requeue_loop_does_not_starve_other_objects(client: Client) -> None:
    reconciled: list[Key] = []

    async def counted(ctx: Any, key: Key) -> Any:
        reconciled.append(key)
        return await CONTROLLER.observe(ctx, key)

    controller = replace(
        CONTROLLER,
        observe=counted,
        decide=lambda state: (
            Waiting("Soon", "at once", after=0.0) if "spins" in str(reconciled[-1]) else CONTROLLER.decide(state)
        ),
    )
    await client.create(WIDGETS, widget("spins"))
    await client.create(WIDGETS, widget("w"))
    async with running_operator(
        client, [controller], Options(pace=Pace(workers=1, backoff=Backoff(base=3600, cap=3600)))
    ):
        await until(lambda: ready(client, "w"))
    assert 1 <= reconciled.count(Key("default", "spins")) <= 4


async def test_webhooks_become_ready_when_the_certificate_appears(client: Client, tmp_path: Path) -> None:
    serving = WebhookServing("127.0.0.1:0", Files(tmp_path / "tls"), period=0.02)
    options = Options(pace=QUICK, admissions=[ADMISSION], webhooks=serving)
    async with running_operator(client, options=options) as operator:
        assert operator._webhooks_ready() == "no certificate yet"
        authority = create_authority("test", datetime.now(UTC))
        write_certificate(tmp_path / "tls", issue(authority, ["localhost"], datetime.now(UTC)))
        await until(lambda: not operator._webhooks_ready())
        assert operator._admission is not None
        url = f"https://localhost:{operator._admission.listener.port}{ADMISSION.validate_path}"
        async with (
            session_trusting(authority) as session,
            session.post(url, json=review(colored_widget("w", "bad"))) as response,
        ):
            assert not (await response.json())["response"]["allowed"]
        assert "controller_runtime_webhook_requests_total" in operator.metrics.text().decode()


async def test_a_replica_is_not_ready_until_the_api_server_trusts_its_certificate(client, tmp_path):
    now = datetime.now(UTC)
    authority, former = create_authority("test", now), create_authority("test", now)
    write_certificate(tmp_path / "tls", issue(authority, ["localhost"], now))

    async def register(trusted):
        registered = configuration(VALIDATING_WEBHOOKS.kind, "moorage")
        for hook in registered["webhooks"]:
            hook["clientConfig"]["caBundle"] = base64.b64encode(trusted.certificate.encode()).decode()
        await client.apply(VALIDATING_WEBHOOKS, registered)

    await register(former)
    serving = WebhookServing("127.0.0.1:0", Files(tmp_path / "tls"), period=0.02)
    async with running_operator(client, options=Options(admissions=[ADMISSION], webhooks=serving)) as operator:
        await until(lambda: "caBundle" in operator._webhooks_ready())
        await register(authority)
        await until(lambda: not operator._webhooks_ready())
    await client.delete(VALIDATING_WEBHOOKS, Key("", "moorage"))


async def test_a_stopped_replica_releases_its_lease_and_serves_webhooks_during_the_delay(client, tmp_path):
    authority = create_authority("test", datetime.now(UTC))
    write_certificate(tmp_path / "tls", issue(authority, ["localhost"], datetime.now(UTC)))
    serving = WebhookServing("127.0.0.1:0", Files(tmp_path / "tls"))
    options = replace(leading("first", quick=False), admissions=[ADMISSION], webhooks=serving, shutdown_delay=3600)
    operator, stop = Operator([CONTROLLER], client, options), asyncio.Event()

    async def released():
        return not (await client.get(LEASES, Key("default", "moorage")))["spec"]["holderIdentity"]

    connector = aiohttp.TCPConnector(ssl=ssl.create_default_context(cadata=authority.certificate))
    async with (
        background(operator.run(stop), "operator", endless=False) as task,
        aiohttp.ClientSession(connector=connector) as session,
    ):
        await until(lambda: operator.working.is_set() and not operator._webhooks_ready())
        url = f"https://localhost:{operator._admission.listener.port}{ADMISSION.validate_path}"

        async def ask():
            async with session.post(url, json=review(colored_widget("w"))) as response:
                return (await response.json())["response"]["allowed"], response.headers.get("Connection")

        assert await ask() == (True, None)
        stop.set()
        await until(released)
        assert [await ask(), await ask()] == [(True, "close")] * 2  # the kept-alive connection, then a new one
        assert operator._webhooks_ready() == "shutting down"
        assert not task.done()


async def test_port_in_use_raises_an_external_error(client: Client) -> None:
    listener = Listener(app(ready={}), "127.0.0.1:0")
    await listener.start()
    taken = Options(health_bind=f"127.0.0.1:{listener.port}")
    with pytest.raises(ExternalError, match="cannot listen"):
        await Operator([CONTROLLER], client, taken).run(asyncio.Event())
    await listener.stop()


async def test_context_can_enqueue_a_key(client: Client) -> None:
    reconciled: list[Key] = []

    async def counted(ctx: Any, key: Key) -> Any:
        reconciled.append(key)
        return await CONTROLLER.observe(ctx, key)

    async with running_operator(client, [replace(CONTROLLER, observe=counted)]) as operator:
        operator.ctx.enqueue(CONFIG_MAPS, Key("default", "nobody-works-on-this"))
        operator.ctx.enqueue(WIDGETS, Key("default", "gone"))
        operator.ctx.enqueue(WIDGETS, Key("default", "later"), 3600.0)
        await client.create(WIDGETS, widget("w"))
        await until(lambda: ready(client, "w"))
        await until(lambda: operator.controllers[CONTROLLER.name].queue.working() == {})
        before = len(reconciled)
        operator.ctx.for_reconcile(lambda: None).enqueue(WIDGETS, Key("default", "w"))
        await until(lambda: len(reconciled) > before)
    operator.ctx.enqueue(WIDGETS, Key("default", "w"))


async def test_stop_before_cache_sync_starts_no_reconcile(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    """A reconcile would treat objects that are not listed yet as absent."""
    created = await client.create(WIDGETS, widget("w"))
    operator, stop = Operator([CONTROLLER], client), asyncio.Event()
    monkeypatch.setattr(operator.cache.reflector(CONFIG_MAPS), "run", asyncio.Event().wait)
    task = asyncio.create_task(operator.run(stop))
    await operator.cache.reflector(WIDGETS).synced.wait()
    stop.set()
    await task
    assert await client.get(WIDGETS, Key("default", "w")) == created


async def test_unresponsive_server_delays_stop_only_until_the_lease_expires(
    client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    options = Options(leadership=Leadership(Key("default", "moorage")))
    async with asyncio.timeout(30), running_operator(client, options=options) as operator:
        monkeypatch.setattr(client, "get", lambda *_: asyncio.Event().wait())
        monkeypatch.setattr(operator._election, "left", lambda: 0.0)


@pytest.mark.slow
async def test_edit_made_while_no_operator_ran_precedes_the_first_list(client: Client) -> None:
    names = [f"w{number}" for number in range(6)]
    async with running_operator(client):
        for name in names:
            await client.create(WIDGETS, widget(name))
            await until(partial(ready, client, name))
    await client.create(WIDGETS, widget("z"))

    reconciled = []

    async def counted(ctx, key):
        reconciled.append(key.name)
        return await CONTROLLER.observe(ctx, key)

    async with running_operator(client, [replace(CONTROLLER, observe=counted)], options=Options(pace=Pace(workers=1))):
        await until(lambda: set(reconciled) == {*names, "z"})

    assert reconciled[0] == "z"


async def test_hanging_server_does_not_block_another(client: Client) -> None:
    hanging = set()
    recovered = asyncio.Event()

    async def observe(ctx, key):
        if key.name.startswith("hangs"):
            hanging.add(key)
            await recovered.wait()
        return await CONTROLLER.observe(ctx, key)

    for number in range(12):
        await client.create(WIDGETS, widget(f"hangs-{number}"))

    spec = replace(CONTROLLER, observe=observe, server=lambda obj, _: obj["metadata"]["name"].partition("-")[0])
    async with running_operator(client, [spec], options=Options(pace=Pace(workers=4))):
        await until(lambda: hanging)
        await client.create(WIDGETS, widget("works"))
        await until(partial(ready, client, "works"))

        recovered.set()
        await until(partial(ready, client, "hangs-11"))


async def test_reconciles_without_requests_let_the_event_loop_run(client: Client) -> None:
    order = []

    async def observe(_ctx, key):
        if not order:
            asyncio.get_running_loop().call_soon(order.append, "watch event")
        order.append(key.name)

    spec = replace(CONTROLLER, observe=observe)
    async with running_operator(client, [spec], options=Options(pace=Pace(workers=1))) as operator:
        for number in range(20):
            operator.ctx.enqueue(WIDGETS, Key("default", str(number)))
        await until(lambda: len(order) == 21)

    assert order.index("watch event") == 1


async def test_edit_precedes_an_event_that_concerns_many_objects(client: Client) -> None:
    reconciled = []
    many = [Key("default", str(number)) for number in range(200)]

    async def observe(ctx, key):
        if not reconciled:
            ctx.enqueue(WIDGETS, Key("default", "edited"))
        reconciled.append(key.name)

    watch = Watch(CONFIG_MAPS, lambda obj, _: many if obj["metadata"]["name"] == "shared" else ())
    spec = replace(CONTROLLER, observe=observe, watches=(watch,))
    async with running_operator(client, [spec], options=Options(pace=Pace(workers=1))):
        await client.create(CONFIG_MAPS, {"metadata": {"name": "shared", "namespace": "default"}})
        await until(lambda: len(reconciled) > len(many))

    assert reconciled.index("edited") == 1
