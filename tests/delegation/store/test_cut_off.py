"""A node that has lost the store or Keystone lets its callers move to a healthy one."""

import asyncio
import time
from contextlib import AsyncExitStack, suppress

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone
from tests.fakes.etcd import FakeEtcd
from tests.real.ports import free_port
from tests.real.relay import Relay

from moorage.delegation import peers
from moorage.delegation.api import health
from moorage.delegation.config import Address
from moorage.delegation.errors import Unavailable
from moorage.delegation.store.base import Transaction, closing_store
from moorage.delegation.store.etcd import EtcdStore


@pytest.fixture
def etcd():
    return FakeEtcd()


@pytest.fixture
async def link(etcd):
    async with RawTestServer(etcd.handle) as server:
        relay = Relay(("127.0.0.1", server.port)).start()
        yield relay
        await asyncio.to_thread(relay.stop)


@pytest.fixture
async def nodes(tmp_path):
    """Two nodes that list each other, and themselves, as peers."""
    addresses = [f"127.0.0.1:{free_port()}" for _ in range(2)]
    async with AsyncExitStack() as stack:
        started = []
        for number, address in enumerate(addresses):
            listener = {"tcp_address": address, "peers": ", ".join(addresses)}
            node = running_service(
                STATIC_CLOUD, tmp_path / str(number), facts=StaticKeystone(), interface_metrics=listener
            )
            started.append(await stack.enter_async_context(node))
        yield started


@pytest.fixture(params=["the store", "Keystone"])
def lose(request, monkeypatch):
    """Make a dependency of a node fail, after `delay` seconds."""

    def lose(node, delay=0):
        async def fail(*_):
            await asyncio.sleep(delay)
            raise Unavailable(request.param, "cut off")

        target = node.ctx.store if request.param == "the store" else node.ctx.keystone.probe
        monkeypatch.setattr(target, "get", fail)

    return lose


async def statuses(nodes, path):
    return [(await node.request("GET", path)).status for node in nodes]


async def test_only_a_503_closes_the_connection(nodes, lose):
    lose(nodes[0])

    responses = [await nodes[0].request("GET", path) for path in ("/readyz/all", "/v4/service-grants")]

    assert [(each.status, each.headers.get("Connection")) for each in responses] == [(503, "close"), (403, None)]


async def test_a_node_is_unready_only_while_a_peer_is_healthy(nodes, lose):
    lose(nodes[0])
    assert await statuses(nodes, "/readyz/all") == [503, 200]
    assert await statuses(nodes, "/readyz/node") == [503, 200]

    lose(nodes[1])
    assert await statuses(nodes, "/readyz/all") == [503, 503]
    assert await statuses(nodes, "/readyz/node") == [200, 200]


async def test_a_silent_dependency_counts_as_lost(nodes, lose, monkeypatch):
    monkeypatch.setattr(health, "_DEPENDENCY_TIMEOUT", 0.1)
    lose(nodes[0], delay=60)

    async with asyncio.timeout(5):
        assert (await nodes[0].request("GET", "/readyz/all")).status == 503


async def test_plain_readiness_ignores_keystone(nodes, monkeypatch):
    monkeypatch.setattr(nodes[0].ctx.keystone.probe, "get", None)

    assert await statuses(nodes, "/readyz") == [200, 200]


async def test_a_peer_that_is_absent_slow_or_no_node_is_not_healthy(monkeypatch):
    async def respond(request):
        if request.path == "/elsewhere":
            return web.Response()
        if request.transport.get_extra_info("sockname")[1] == other.port:
            return web.Response(status=302, headers={"Location": "/elsewhere"})
        return await asyncio.Event().wait()

    monkeypatch.setattr(peers, "_TIMEOUT", 0.1)
    async with RawTestServer(respond) as other, RawTestServer(respond) as slow:
        addresses = [Address("127.0.0.1", port) for port in (free_port(), other.port, slow.port)]

        assert not await peers.has_healthy_peer([*addresses, Address("not..a.name", 1)])


@pytest.mark.slow
async def test_requests_fail_quickly_while_the_store_is_lost(link, new_options):
    async with closing_store(EtcdStore(new_options(*[f"http://{link.address}"] * 2, timeout=0.4))) as store:
        link.silence()
        with pytest.raises(Unavailable):
            await store.get("k")

        for request in (store.get("k"), store.commit(Transaction(writes={"k": b"v"}))):
            started = time.monotonic()
            with pytest.raises(Unavailable) as failure:
                await request
            assert time.monotonic() - started < 0.35
            assert link.address in failure.value.detail

        link.heal()
        async with asyncio.timeout(5):
            while not (entries := await try_read(store)):
                pass

    assert entries == [None]  # the refused write was never sent


async def try_read(store):
    with suppress(Unavailable):
        return await store.get("k")
    return None


async def test_one_failed_write_is_no_outage(etcd, link, new_options):
    async with closing_store(EtcdStore(new_options(f"http://{link.address}"))) as store:
        etcd.delays_next_write = True
        with pytest.raises(Unavailable):
            await store.commit(Transaction(writes={"k": b"v"}))

        link.silence()
        asyncio.get_running_loop().call_later(0.15, link.heal)

        assert await store.get("k") == [None]


async def test_the_first_request_after_a_refused_connection_waits_for_the_store(link, new_options):
    async with closing_store(EtcdStore(new_options(f"http://{link.address}"))) as store:
        await asyncio.to_thread(link.stop)
        with pytest.raises(Unavailable):
            await store.get("k")

        link.silence()
        link.start()
        asyncio.get_running_loop().call_later(0.15, link.heal)

        assert await store.get("k") == [None]
