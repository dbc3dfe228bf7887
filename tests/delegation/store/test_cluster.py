"""Three service nodes with a real Keystone. Each uses only its own etcd member, so failover cannot hide a stale read."""

import asyncio
import time
from collections import Counter
from contextlib import AsyncExitStack

import pytest
from tests.delegation.harness import running_service
from tests.real.etcd_cluster import etcd_cluster

from moorage.delegation.grants.repository import ALL_GRANTS
from moorage.delegation.store.base import delete_expired

pytestmark = [pytest.mark.e2e, pytest.mark.conformance]

ISSUED, REPLAYED, UNKNOWN_GRANT = (200, None), (401, "invalid_client"), (400, "invalid_grant")
UNAVAILABLE = (503, "temporarily_unavailable")


@pytest.fixture
async def cluster(tmp_path):
    async with etcd_cluster(tmp_path / "etcd") as running:
        yield running


@pytest.fixture
async def nodes(cluster, cloud, proxy, tmp_path):
    shared = {
        "keystone": {"auth_url": proxy.url},
        "oauth2": {"token_endpoint_audiences": "https://delegation.test", "token_rate_limit_burst_size": 1000},
    }
    async with AsyncExitStack() as stack:
        nodes, client_ids = {}, {}
        for member in cluster.members:
            storage = {"backend": "etcd", "endpoints": member.url, "timeout": 5}
            node = await stack.enter_async_context(running_service(cloud, tmp_path, storage=storage, **shared))
            node.client_ids, nodes[member] = client_ids, node
        assert (await node.register()).status == (await node.register("magnum", jwt=True)).status == 201
        yield nodes


async def redeem_on(nodes, grant, **options):
    return [response.error for response in await asyncio.gather(*(node.redeem(grant, **options) for node in nodes))]


async def split(cluster, nodes):
    """Return the leader, its node, and the other nodes."""
    leader = await cluster.leader()
    return leader, nodes[leader], [node for member, node in nodes.items() if member is not leader]


async def wait_for_majority(cluster, lost):
    await asyncio.gather(*(member.wait() for member in cluster.members if member is not lost))


@pytest.mark.case("T39")
@pytest.mark.case("T42")
@pytest.mark.case("T43")
@pytest.mark.parametrize("fault", ["kill", "partition"])
async def test_losing_the_leader_allows_no_replay_and_no_deleted_grant(cluster, nodes, proxy, alice, fault):
    leader, minority, majority = await split(cluster, nodes)
    everyone = [minority, *majority]
    grant, doomed = await minority.grant(alice, "magnum"), await minority.grant(alice)
    assert await redeem_on(everyone, doomed) == [ISSUED] * 3
    used = minority.assertion("magnum")
    assert Counter(await redeem_on(everyone * 4, grant, assertion=used)) == {ISSUED: 1, REPLAYED: 11}

    # Every node reads the doomed grant and then waits for Keystone until the grant has been deleted.
    arrived, deleted = asyncio.Barrier(4), asyncio.Event()

    async def hold():
        await arrived.wait()
        await deleted.wait()

    proxy.hooks["role_assignments"] = hold
    slow = asyncio.create_task(redeem_on(everyone, doomed))
    await arrived.wait()
    proxy.hooks.clear()

    assertions = [minority.assertion("magnum") for _ in range(20)]
    racing = asyncio.gather(*(redeem_on(everyone, grant, assertion=text) for text in assertions))
    while len(await minority.ctx.store.scan("assertion/", limit=2)) < 2:
        pass  # until the first of these writes is committed
    if fault == "kill":
        leader.process.child.kill()
    else:
        cluster.isolate(leader)
    await wait_for_majority(cluster, leader)
    assert (await majority[0].delete(doomed, token=alice.token)).status == 204
    deleted.set()
    assert await slow == await redeem_on(everyone, doomed) == [UNAVAILABLE, UNKNOWN_GRANT, UNKNOWN_GRANT]

    during = minority.assertion("magnum")
    assert sorted(await redeem_on(everyone, grant, assertion=during)) == [ISSUED, REPLAYED, UNAVAILABLE]
    raced = await racing
    cluster.heal()
    await leader.wait()

    assert await redeem_on(everyone, doomed) == [UNKNOWN_GRANT] * 3
    for text in (used, during):
        assert await redeem_on(everyone, grant, assertion=text) == [REPLAYED] * 3
    repeated = await asyncio.gather(*(redeem_on(everyone, grant, assertion=text) for text in assertions))
    for first, second in zip(raced, repeated, strict=True):
        assert {*first, *second} <= {ISSUED, REPLAYED, UNAVAILABLE}
        assert (first + second).count(ISSUED) <= 1
    assert (await minority.redeem(grant, assertion=minority.assertion("magnum"))).error == ISSUED


@pytest.mark.case("T44")
async def test_an_expired_assertion_is_remembered_while_clock_skew_would_admit_it(nodes, alice):
    first, second, _ = nodes.values()
    grant, now = await first.grant(alice, "magnum"), int(time.time())
    text = first.assertion("magnum", iat=now - 100, exp=now - 1)
    assert (await first.redeem(grant, assertion=text)).error == ISSUED
    await delete_expired(second.ctx.store, now + 60)
    assert await redeem_on(nodes.values(), grant, assertion=text) == [REPLAYED] * 3


@pytest.mark.acceptance
@pytest.mark.case("T83")
@pytest.mark.case("T84")
async def test_quotas_hold_across_nodes_and_a_crash(cluster, nodes, alice):
    leader, minority, majority = await split(cluster, nodes)
    everyone = [minority, *majority]
    await minority.set_policy(max_grants_per_project=2)
    first = await minority.grant(alice)
    responses = await asyncio.gather(*(node.create_grant(alice) for node in everyone * 34))
    assert Counter(response.error for response in responses) == {(201, None): 1, (429, "quota_exceeded"): 101}

    await minority.set_policy(max_grants_per_project=100)
    changes = [*(node.create_grant(alice) for node in everyone * 4), majority[0].delete(first, token=alice.token)]
    tasks = [asyncio.create_task(change) for change in changes]
    await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    leader.process.child.kill()
    responses = await asyncio.gather(*tasks)
    await wait_for_majority(cluster, leader)

    stored = {entry.key: entry.value async for entry in majority[0].ctx.store.snapshot()}
    count = sum(key.startswith(ALL_GRANTS) for key in stored)
    assert [int(value) for key, value in stored.items() if key.startswith("grant-count/")] == [count, count]
    assert {response.status for response in responses} <= {201, 204, 503}
    assert all(ALL_GRANTS + each["service_grant"]["id"] in stored for each in responses if each.status == 201)
