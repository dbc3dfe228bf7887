"""No reconcile acts on a cache that is older than its term. A relay in front of the API server makes the faults."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from urllib.parse import urlsplit

import pytest
from structlog.testing import capture_logs
from tests.real.relay import Relay
from tests.takeovers import LEASE, leader, replica
from tests.waiting import until

from moorage.core.backoff import Backoff
from moorage.core.meta import Key
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden
from moorage.kube.resources import CONFIG_MAPS, CRDS, LEASES
from moorage.kube.watch import WatchTiming
from moorage.runtime.clusters.client import TargetClient
from moorage.runtime.lease import Terms
from moorage.runtime.reflector import Reflector
from moorage.runtime.tasks import background

from .conftest import find, served
from .widget import CONTROLLER, FINALIZER, KIND, WIDGETS, observe, widget

pytestmark = pytest.mark.slow
NEVER = Backoff(base=600, cap=600)


@pytest.fixture
def relay(client):
    address = urlsplit(client.connection.server)
    started = Relay((address.hostname, address.port)).start()
    yield started
    started.stop()


def through(relay, client):
    return replace(client.connection, server=f"https://{relay.address}")


def recording(seen):
    """Return a controller that appends the name and text of each Widget that it observes."""

    async def record(ctx, key):
        state = await observe(ctx, key)
        if state is not None:
            seen.append((key.name, state.text))
        return state

    return replace(CONTROLLER, observe=record)


@asynccontextmanager
async def foreign_term(client):
    """Hold the Lease, as another replica does."""
    lease = {"metadata": {"name": LEASE.name, "namespace": LEASE.namespace}, "spec": {"holderIdentity": "other"}}
    await client.apply(LEASES, lease)
    yield
    await client.patch(LEASES, LEASE, {"spec": {"holderIdentity": ""}})


async def grant(client):
    """Create Widgets that have their finalizer, because adding it would reveal a stale cache."""
    for name in ("edited", "deleted"):
        await client.create(WIDGETS, widget(name, "admin", finalizers=[FINALIZER]))


async def revoke(client):
    await client.patch(WIDGETS, Key("default", "edited"), {"spec": {"text": "reader"}})
    await client.patch(WIDGETS, Key("default", "deleted"), {"metadata": {"finalizers": None}})
    await client.delete(WIDGETS, Key("default", "deleted"))


def cached_text(started, name):
    return (started.operator.cache.get(WIDGETS, Key("default", name)) or {}).get("spec", {}).get("text")


async def test_standby_does_not_apply_what_it_missed_the_removal_of(client, relay):
    seen = []
    async with Client(through(relay, client)) as far, AsyncExitStack() as stack:
        async with foreign_term(client):
            standby = await stack.enter_async_context(replica(far, [recording(seen)]))
            await grant(client)
            await until(lambda: cached_text(standby, "deleted"))

            relay.strand_idle()
            await revoke(client)
            assert cached_text(standby, "edited") == "admin"

        await until(lambda: seen and standby.is_idle())
    assert set(seen) == {("edited", "reader")}


async def test_former_leader_forgets_its_previous_term(client, relay):
    seen = []
    async with Client(through(relay, client)) as far, leader(far, [recording(seen)]) as former:
        await grant(client)
        await until(lambda: find(client, CONFIG_MAPS, "deleted-child"))
        first_sessions = former.operator.ctx.http

        async with foreign_term(client):
            await until(lambda: not former.leads())
            relay.strand_idle()
            await revoke(client)
            seen.clear()

        await until(lambda: seen and former.is_idle())
        assert set(seen) == {("edited", "reader")}
        assert former.operator.ctx.http is not first_sessions, "the controllers' caches of other servers hang on it"


async def test_cache_that_was_empty_is_filled_before_the_term(client):
    """The CRD was missing, and the reflector waits for its next attempt."""
    await client.delete(CRDS, Key("", KIND.crd()["metadata"]["name"]))
    await until(lambda: is_gone(client))

    async with AsyncExitStack() as stack:
        async with foreign_term(client):
            standby = await stack.enter_async_context(replica(client, [CONTROLLER]))
            standby.operator.cache.reflector(WIDGETS).backoff = NEVER
            lists = client.calls["GET", "widgets"]
            await until(lambda: client.calls["GET", "widgets"] > lists)
            await client.create(CRDS, KIND.crd())
            await until(lambda: served(client))
            await grant(client)

        await until(standby.leads)
        assert cached_text(standby, "edited") == "admin"


async def is_gone(client):
    return not await served(client)


async def test_objects_of_a_deleted_crd_leave_the_cache(client, relay):
    await client.create(WIDGETS, widget("w"))
    async with Client(through(relay, client)) as far:
        reflector = Reflector(far, WIDGETS)
        async with background(reflector.run(), "reflector"):
            await until(lambda: far.calls["WATCH", "widgets"])
            relay.silence()
            await client.delete(CRDS, Key("", KIND.crd()["metadata"]["name"]))
            await until(lambda: is_gone(client))

            relay.strand()
            far.close_idle_connections()
            assert await reflector.relist()
            assert len(reflector) == 0


async def refused(_scope):
    raise Forbidden(403, "Forbidden", "no")
    yield


async def test_reflector_keeps_trying_after_a_failed_relist(client, monkeypatch):
    failures = []
    reflector = Reflector(client, WIDGETS)
    reflector.backoff = Backoff(base=0.001, cap=0.001)
    reflector.on_failure = failures.append

    async with background(reflector.run(), "reflector") as running:
        await reflector.synced.wait()
        monkeypatch.setattr(client, "pages", refused)
        assert not await reflector.relist()

        await until(lambda: len(failures) > 3 or running.done())
        assert not running.done()


async def test_new_list_avoids_connections_that_died_while_idle(client, relay):
    rarely = Terms(duration=600, deadline=400, retry=100)
    async with (
        Client(through(relay, client)) as far,
        foreign_term(client),
        replica(far, [CONTROLLER], rarely) as standby,
    ):
        responses = {"code": "200", "method": "GET", "host": relay.address}
        await until(lambda: standby.metric("rest_client_requests_total", **responses) == 5)  # 2 lists, 2 watches, Lease
        await asyncio.gather(*(far.get(LEASES, LEASE) for _ in range(5)))
        relay.strand()

        async with asyncio.timeout(10):
            assert await standby.operator._relist()


async def test_replica_whose_list_fails_lets_another_lead(client, monkeypatch):
    seen = []
    await grant(client)
    async with Client(client.connection) as broken, AsyncExitStack() as stack:
        async with foreign_term(client):
            failing = await stack.enter_async_context(replica(broken, [recording(seen)]))
            monkeypatch.setattr(broken, "pages", refused)

        with capture_logs() as logs:
            await until(lambda: any("configmaps" in entry.get("resources", ()) for entry in logs))
        assert failing.metric("moorage_watch_failures_total", resource="configmaps", cause="error")

        async with leader(client, [CONTROLLER]):
            assert failing.metric("leader_election_master_status", name=LEASE.name) == 0
    assert seen == []


async def test_term_that_ends_during_the_list_starts_no_controller(client, monkeypatch):
    listing = asyncio.Event()

    async def hanging(_scope):
        listing.set()
        await asyncio.Future()
        yield

    async with AsyncExitStack() as stack:
        async with foreign_term(client):
            standby = await stack.enter_async_context(replica(client, [CONTROLLER]))
            monkeypatch.setattr(client, "pages", hanging)

        await listing.wait()
        async with foreign_term(client):
            await until(lambda: standby.operator.ctx.client.time_left() < 0)
            assert not standby.operator.controllers
            monkeypatch.undo()

        await until(standby.leads)


async def test_list_that_began_before_the_request_does_not_count(client, monkeypatch):
    pages = client.pages
    first_response = asyncio.Event()

    async def slow_first_list(scope):
        monkeypatch.undo()
        found = [page async for page in pages(scope)]
        await first_response.wait()
        for page in found:
            yield page

    monkeypatch.setattr(client, "pages", slow_first_list)
    reflector = Reflector(client, WIDGETS)
    async with background(reflector.run(), "reflector"):
        await until(lambda: client.calls["GET", "widgets"])
        await grant(client)

        first_response.set()
        assert await reflector.relist()
        assert len(reflector) == 2


async def test_standby_whose_lease_connection_died_takes_over(client, relay):
    """The client would wait a minute for a response on each of its connections."""
    terms = Terms(duration=60, deadline=3, retry=0.02)
    async with Client(through(relay, client)) as far, AsyncExitStack() as stack:
        async with foreign_term(client):
            standby = await stack.enter_async_context(replica(far, [CONTROLLER], terms))
            await asyncio.gather(*(far.get(LEASES, LEASE) for _ in range(30)))
            relay.strand()

        await until(standby.leads)


async def test_silent_watch_is_reported_and_replaced(client, relay):
    timing = WatchTiming(silence=0.5)
    async with Client(through(relay, client), watch_timing=timing) as far, leader(far, [CONTROLLER]) as started:
        with capture_logs() as logs:
            relay.strand_idle()
            await client.create(WIDGETS, widget("w"))
            await until(lambda: find(client, CONFIG_MAPS, "w-child"))

        labels = {"resource": WIDGETS.group_resource, "cause": "silent"}
        await until(lambda: started.metric("moorage_watch_failures_total", **labels))
    assert any(entry["event"] == "cannot watch" for entry in logs)


async def test_watch_that_the_server_ends_is_not_silent(client):
    async with Client(client.connection, watch_timing=WatchTiming(lifetime=1)) as short:
        failures = []
        reflector = Reflector(short, WIDGETS)
        reflector.on_failure = failures.append
        async with background(reflector.run(), "reflector"):
            await until(lambda: short.calls["WATCH", "widgets"] > 1)
    assert failures == []


def test_silence_is_noticed_within_a_minute():
    timing = WatchTiming()
    assert timing.lifetime * 1.25 < timing.silence < 60


async def test_silent_watch_of_a_target_cluster_discards_its_caches(client, relay):
    client.watch_timing = WatchTiming(silence=0.2)
    lost = asyncio.Event()
    target = TargetClient(through(relay, client), client, own_groups=(), may_own=lambda _: True, lost=lost.set)

    async with target, background(Reflector(target, CONFIG_MAPS).run(), "reflector"):
        await until(lost.is_set)
