"""A Memcached with several replicas is several caches, so Keystone's workers would miss each other's revocations."""

import contextlib

import pytest
from tests.crashpoints import Fence
from tests.e2e.cloud import condition
from tests.keystone.service import optional_apis as apis
from tests.keystone.service.harness import api_server, keystone_harness

from moorage.core.meta import Key
from moorage.keystone.service.in_effect.cache_replicas import several_replicas
from moorage.keystone.types.service import KIND
from moorage.openstack.external.kinds import MEMCACHED
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT
from moorage.render.ini import read_ini

CACHE = Key("cloud", "cache")
BY_REFERENCE = {"clusterRef": {"name": "cache"}, "servers": None}
SERVICE = "cache.cloud.svc:11211"
NOT_SHARED = ("False", "CacheNotShared")


@contextlib.asynccontextmanager
async def deployed(folder, replicas, spec):
    async with api_server(folder) as client, keystone_harness(client, "cloud", spec=spec) as env:
        await apis.install(client, [MEMCACHED])
        await apis.provide(client, MEMCACHED, CACHE, "Available", replicas=replicas)
        await env.drive()
        yield env


async def edit(env, kind, key, **spec):
    await env.client.patch(kind, key, {"spec": spec})
    await env.drive()


async def served_config(env):
    volumes = (await env.client.get(DEPLOYMENT, env.key))["spec"]["template"]["spec"]["volumes"]
    [name] = (volume["configMap"]["name"] for volume in volumes if volume["name"] == "config")
    return read_ini((await env.client.get(CONFIG_MAP, Key(env.namespace, name)))["data"]["keystone.conf"])


async def served_servers(env):
    return (await served_config(env))["cache"].get("memcache_servers")


@pytest.mark.parametrize(
    ("memcached", "is_several"),
    [
        ({}, False),
        ({"spec": {"replicas": 1}, "status": {"readyReplicas": 1}}, False),
        ({"spec": {"replicas": 2}, "status": {"readyReplicas": 1}}, True),
        ({"spec": {"replicas": 1}, "status": {"readyReplicas": 2}}, True),
        ({"spec": {"autoscaling": {"enabled": True, "maxReplicas": 2}}}, True),
        ({"spec": {"autoscaling": {"enabled": True, "maxReplicas": 1}}}, False),
        ({"spec": {"autoscaling": {"enabled": False, "maxReplicas": 2}}}, False),
    ],
)
def test_declared_running_and_autoscaled_replicas_count(memcached, is_several):
    assert bool(several_replicas(memcached)) == is_several


@pytest.mark.slow
async def test_scaling_the_cache_in_use_is_reported_and_blocks_no_edit(tmp_path):
    async with deployed(tmp_path, 1, {"cache": {"clusterRef": {"name": "cache"}}}) as env:
        assert (await env.conditions())["Ready"] == ("True", "AllReady")
        before = await env.client.get(DEPLOYMENT, env.key)

        await edit(env, MEMCACHED, CACHE, replicas=3)
        assert (await env.conditions())["CacheReady"] == NOT_SHARED
        assert "spec.cache.servers" in condition(await env.keystone(), "Ready")[2]
        assert (await env.client.get(DEPLOYMENT, env.key))["spec"] == before["spec"]

        await edit(env, KIND.resource, env.key, logging={"debug": True})
        assert (await served_config(env))["DEFAULT"]["debug"] == "true"
        assert await served_servers(env) == SERVICE

        await edit(env, KIND.resource, env.key, cache={"clusterRef": None, "servers": ["a:11211", "b:11211"]})
        assert await served_servers(env) == "a:11211,b:11211"
        assert (await env.conditions())["Ready"] == ("True", "AllReady")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("spec", "kept"),
    [
        ({"cache": {"clusterRef": {"name": "cache"}}}, None),
        ({}, None),
        ({"cache": {"servers": ["a:11211"]}}, "a:11211"),
    ],
    ids=["new", "without a cache", "with another cache"],
)
async def test_keystone_does_not_start_to_use_several_replicas(tmp_path, spec, kept):
    async with deployed(tmp_path, 3, spec) as env:
        await edit(env, KIND.resource, env.key, cache=BY_REFERENCE)
        assert (await env.conditions())["CacheReady"] == NOT_SHARED
        assert (await env.conditions())["KeystoneAPIReady"][0] == "True"
        assert await served_servers(env) == kept

        fence = Fence()
        await env.drive(fence)
        assert fence.writes == 0

        await edit(env, MEMCACHED, CACHE, replicas=1)
        assert await served_servers(env) == SERVICE
        assert (await env.conditions())["Ready"] == ("True", "AllReady")
