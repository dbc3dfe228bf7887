"""A rollout ends between a reconcile's list of pods and its decisions. The list then shows no terminating pod."""

from unittest.mock import patch

import pytest
from tests.keystone.service.harness import api_server, keystone_harness

from moorage.core.meta import Key
from moorage.keystone.service import observe
from moorage.keystone.types.service import KIND, PROFILE
from moorage.openstack.kinds import CONFIG_MAP, JOB, POD

pytestmark = pytest.mark.slow

OLD = {"image": {"repository": "moorage/keystone", "tag": "29.0.0"}, "cache": {"servers": ["cache.test:11211"]}}


@pytest.fixture
async def env(tmp_path):
    async with api_server(tmp_path) as client, keystone_harness(client, "cloud", spec=OLD) as opened:
        await opened.drive()
        yield opened


async def names(env, kind):
    return {item["metadata"]["name"] for item in (await env.client.list(kind, env.namespace)).items}


async def roll_out_during_a_reconcile(env, spec):
    """Leave the old pod terminating. The check of the API follows the list of pods, and can take seconds."""
    containers = [{"name": "keystone", "image": "moorage/keystone:29.0.0"}]
    metadata = {"name": "old", "labels": PROFILE.selector("keystone", "api")}
    await env.put(POD, {"metadata": metadata, "spec": {"nodeName": "node", "containers": containers}})

    env.pods_ready = False
    await env.client.patch(KIND.resource, env.key, {"spec": spec})
    await env.drive()

    check_api = observe.api_health

    async def finish_rollout(ctx, state):
        if not env.pods_ready:
            env.pods_ready = True
            await env.client.delete(POD, Key(env.namespace, "old"))
            await env.node(ctx)
        return await check_api(ctx, state)

    with patch.object(observe, "api_health", finish_rollout):
        await env.drive()


async def test_cache_stays_paused_while_the_old_pod_drains(env):
    await roll_out_during_a_reconcile(env, {"cache": None})

    assert "keystone-cache-pause" in await names(env, CONFIG_MAP)


async def test_schema_is_not_contracted_while_the_old_pod_drains(env):
    await roll_out_during_a_reconcile(env, {"image": {"tag": "30.0.0"}})

    assert await names(env, JOB) & {"keystone-db-expand", "keystone-db-contract"} == {"keystone-db-expand"}
