"""When the operator expects a late request, and what it does until none can arrive."""

import asyncio
import socket
from contextlib import asynccontextmanager, suppress
from dataclasses import replace

import pytest
from aiohttp import web
from tests.takeovers import LEASE, TERMS, Timer, leader
from tests.waiting import until

from moorage.core.meta import Key
from moorage.http.client import Call, Calls, observe_unanswered_writes
from moorage.http.server import Listener
from moorage.kube.resources import CONFIG_MAPS, LEASES
from moorage.runtime.late_requests import AWAITING_LATE_REQUESTS, LATE_REQUEST_BOUND, LateRequests
from moorage.runtime.lease import Election

from .conftest import find
from .widget import CONTROLLER, WIDGETS, apply, widget

A, B = Key("default", "a"), Key("default", "b")
REMOTE = replace(CONTROLLER, forget_reads=lambda _ctx, _obj: None)


@asynccontextmanager
async def serving():
    """Yield the URL of a server that responds with the status in the path, or never for `/hang`."""
    closing = asyncio.Event()

    async def handle(request):
        if request.path == "/hang":
            await closing.wait()
            return web.Response()
        return web.Response(status=int(request.path[1:]))

    listener = Listener(handle)
    port = await listener.open("127.0.0.1", 0)
    try:
        yield f"http://127.0.0.1:{port}"
    finally:
        closing.set()
        await listener.close(1.0)


async def reason(client, name):
    return (await find(client, WIDGETS, name))["status"]["conditions"][0]["reason"]


async def test_last_comparison_comes_at_the_bound():
    timer = Timer()
    late = LateRequests(timer.sleep)
    compared = []
    late.expect(WIDGETS, [A], lambda key: compared.append((timer.seconds, key)))

    await timer.advance(89)
    assert late.may_arrive(WIDGETS, A)
    assert not late.may_arrive(WIDGETS, B)
    assert not late.may_arrive(CONFIG_MAPS, A)

    await timer.advance(1)
    assert compared == [(30, A), (60, A), (LATE_REQUEST_BOUND, A)]
    assert not late.may_arrive(WIDGETS, A)
    assert not await late.stop()


async def test_second_unanswered_request_extends_the_wait():
    timer = Timer()
    late = LateRequests(timer.sleep)
    late.expect(WIDGETS, [A, B], lambda _key: None)
    await timer.advance(50)
    late.expect(WIDGETS, [A], lambda _key: None)

    await timer.advance(89)
    assert (late.may_arrive(WIDGETS, A), late.may_arrive(WIDGETS, B)) == (True, False)
    await timer.advance(1)
    assert not late.may_arrive(WIDGETS, A)


async def test_stop_ends_the_comparisons_and_reports_them():
    timer = Timer()
    late = LateRequests(timer.sleep)
    compared = []
    late.expect(WIDGETS, [A], compared.append)

    assert await late.stop()
    assert not [task for task in asyncio.all_tasks() if task.get_name().startswith("late-requests")]
    await timer.advance(90)
    assert compared == []
    assert not late.may_arrive(WIDGETS, A)


@pytest.mark.parametrize(
    ("call", "may_be_late"),
    [
        (Call("PUT", "/hang"), True),
        (Call("POST", "/504"), True),
        (Call("POST", "/500"), False),
        (Call("DELETE", "/204"), False),
        (Call("GET", "/hang"), False),
        (Call("GET", "/504"), False),
        (Call("POST", "/hang", read_only=True), False),
    ],
    ids=str,
)
async def test_only_a_write_without_the_servers_response_may_be_late(call, may_be_late):
    reports = []
    async with serving() as url, Calls() as calls:
        with observe_unanswered_writes(lambda: reports.append(call)), suppress(TimeoutError):
            await calls.server(url).send(call, 0.05 if call.target == "/hang" else 30)
    assert bool(reports) == may_be_late


@pytest.mark.skipif(not hasattr(socket, "TCP_USER_TIMEOUT"), reason="needs Linux")
async def test_kernel_stops_resending_after_thirty_seconds():
    sockets = []

    def create(address):
        sockets.append(socket.socket(*address[:3]))
        return sockets[-1]

    async with serving() as url, Calls(socket_factory=create) as calls:
        await calls.server(url).send(Call("PUT", "/204"), 30)
        assert sockets[0].getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT) == 30_000


@pytest.mark.parametrize(
    ("ending", "expected"), [("released", False), ("released with unanswered writes", True), ("expired", True)]
)
async def test_successor_learns_whether_to_expect_late_requests(client, ending, expected):
    now = [0]
    first, second, third = (Election(client, LEASE, name, TERMS, clock=lambda: now[0]) for name in "123")
    assert await first.attempt()
    assert not first.has_late_requests

    first.has_late_requests = ending == "released with unanswered writes"
    if ending == "expired":
        await second.attempt()
        now[0] += TERMS.duration
    else:
        await first.release()

    assert await second.attempt()
    assert second.has_late_requests == expected

    second.has_late_requests = False
    await second.release()
    assert await third.attempt()
    assert not third.has_late_requests


async def test_term_does_not_continue_after_another_replica_has_led(client):
    """The process was frozen just before a renewal, and the Lease is free again."""
    election = Election(client, LEASE, "first", TERMS)
    await election.acquire()
    await client.patch(LEASES, LEASE, {"spec": {"holderIdentity": ""}})

    holding = asyncio.create_task(election.hold())
    await until(holding.done)
    assert not election.leading

    await election.acquire()
    assert election.leading


async def crashed_leader(client):
    lease = {"holderIdentity": "crashed", "leaseDurationSeconds": 1}
    await client.create(LEASES, {"metadata": {"name": LEASE.name, "namespace": LEASE.namespace}, "spec": lease})


@pytest.mark.slow
async def test_deletion_after_a_crash_finishes_at_the_bound(client):
    await client.create(WIDGETS, widget("old"))
    await crashed_leader(client)

    async with leader(client, [REMOTE]) as started:
        await client.create(WIDGETS, widget("new"))
        for name in ("old", "new"):
            await until(lambda name=name: find(client, CONFIG_MAPS, f"{name}-child"))
            await client.delete(WIDGETS, Key("default", name))
        await until(lambda: is_deleted(client, "new"))
        await until(lambda: waits(client, "old"))
        assert await find(client, CONFIG_MAPS, "old-child") is None

        await started.pass_time(89)
        assert await waits(client, "old")

    async with leader(client, [REMOTE]) as successor:
        await successor.pass_time(89)
        assert await waits(client, "old"), "a stop does not shorten the wait"

        await successor.pass_time(1)
        assert await is_deleted(client, "old")


@pytest.mark.slow
async def test_kind_without_a_remote_server_does_not_wait(client):
    await client.create(WIDGETS, widget("old"))
    await crashed_leader(client)

    async with leader(client, [CONTROLLER]):
        await until(lambda: find(client, CONFIG_MAPS, "old-child"))
        await client.delete(WIDGETS, Key("default", "old"))
        await until(lambda: is_deleted(client, "old"))


async def test_unanswered_write_delays_only_its_own_resource(client):
    async with serving() as url:

        async def remove_remotely(ctx, state, plan):
            if plan == "remove":
                await ctx.http.calls.server(url).send(Call("DELETE", f"/{state.text}"), 30)
            return await apply(ctx, state, plan)

        async with leader(client, [replace(REMOTE, apply=remove_remotely)]) as started:
            for status in ("504", "204"):
                await client.create(WIDGETS, widget(f"w{status}", status))
                await until(lambda status=status: find(client, CONFIG_MAPS, f"w{status}-child"))
                await client.delete(WIDGETS, Key("default", f"w{status}"))

            await until(lambda: is_deleted(client, "w204"))
            await until(lambda: waits(client, "w504"))
            await started.pass_time(90)
            assert await is_deleted(client, "w504")


async def test_cleanup_that_began_before_the_bound_is_repeated(client):
    """The late request may have arrived between its read and the bound."""
    cleanups = []

    async def remove_slowly(ctx, state, plan):
        if plan == "remove":
            cleanups.append(plan)
            await started.timer.advance(90)
            if len(cleanups) == 1:
                return replace(state, child=None)  # as if a late request had recreated it
        return await apply(ctx, state, plan)

    async with leader(client, [replace(REMOTE, apply=remove_slowly)]) as started:
        await client.create(WIDGETS, widget("a"))
        await until(lambda: find(client, CONFIG_MAPS, "a-child"))
        started.operator.controllers["widget"].expect_late_requests([A])

        await client.delete(WIDGETS, A)
        await until(lambda: is_deleted(client, "a"))
    assert len(cleanups) == 2


async def is_deleted(client, name):
    return await find(client, WIDGETS, name) is None


async def waits(client, name):
    return await reason(client, name) == AWAITING_LATE_REQUESTS
