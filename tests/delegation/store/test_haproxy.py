"""The documented HAProxy configuration in front of two nodes, on three etcd members and a real Keystone."""

import asyncio
from contextlib import ExitStack, suppress
from functools import partial

import pytest
from tests.delegation.harness import running_service
from tests.delegation.store.pool import Pool
from tests.real.etcd_cluster import etcd_cluster
from tests.real.process import poll

from moorage.delegation.audit.checkpoint import ChangeId
from moorage.delegation.audit.rollback import LAST_CHANGE_KEY
from moorage.delegation.errors import Unavailable
from moorage.delegation.store.base import Transaction

pytestmark = pytest.mark.acceptance
QUOTA = 2 << 20


async def lose_quorum(cluster, _store):
    for member in cluster.members[1:]:
        await member.stop()


async def fill(_cluster, store):
    with suppress(Unavailable):
        for _ in range(200):
            await store.commit(Transaction(writes={"filler": bytes(QUOTA // 8)}))


async def roll_back(_cluster, store):
    """Lose the record of the latest change, as an older snapshot does."""
    [last] = await store.get(LAST_CHANGE_KEY)
    await store.commit(Transaction(writes={LAST_CHANGE_KEY: None, ChangeId.parse(last.value.decode()).key: None}))


@pytest.mark.parametrize("fault", [lose_quorum, fill, roll_back])
async def test_keystones_tokens_pass_without_the_store(cloud, alice, tmp_path, fault):
    async with etcd_cluster(tmp_path / "etcd", f"--quota-backend-bytes={QUOTA}") as cluster:
        storage = {"backend": "etcd", "endpoints": ",".join(member.url for member in cluster.members)}
        async with running_service(cloud, tmp_path / "setup", storage=storage) as service:
            await service.register(jwt=True)
            grant = await service.grant(alice)

            with ExitStack() as stack:
                pool = Pool(tmp_path, cloud, stack)
                redeem = partial(pool.redeem, service, grant)
                await asyncio.to_thread(pool.start, service.directory, storage)
                assert await asyncio.to_thread(redeem) == 200

                await fault(cluster, service.ctx.store)
                await asyncio.to_thread(pool.assert_survives_outage, redeem)

                if fault is lose_quorum:
                    cluster.heal()
                    await asyncio.to_thread(poll, lambda: redeem() == 200, what="tokens are issued again", interval=0.3)
