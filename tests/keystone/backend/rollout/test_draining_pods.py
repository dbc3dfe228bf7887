"""A backend is not Ready while a terminating pod without its configuration still gets connections."""

from datetime import UTC, datetime, timedelta

import pytest
from tests.keystone.backend.harness import KEY, KEYSTONE_KEY, NAMESPACE, conditions, harness
from tests.keystone.backend.waiting import settle

from moorage.core.meta import Key
from moorage.kube.resources import DEPLOYMENTS, PODS

POD = Key(NAMESPACE, "keystone-old")


@pytest.fixture
async def env(tmp_path):
    async with harness(tmp_path) as opened:
        await opened.backend()
        await settle(opened)
        yield opened


async def start_pod(env):
    template = (await env.client.get(DEPLOYMENTS, KEYSTONE_KEY))["spec"]["template"]
    metadata = {"name": POD.name, "namespace": NAMESPACE, "labels": template["metadata"]["labels"]}
    spec = template["spec"] | {"nodeName": "node", "terminationGracePeriodSeconds": 600}
    await env.client.create(PODS, {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    await env.client.patch(PODS, POD, {"status": {"phase": "Running"}}, subresource="status")


async def finish_rollout(env, ago=timedelta()):
    await env.client.patch(
        DEPLOYMENTS, KEYSTONE_KEY, {"spec": {"template": {"spec": {"terminationGracePeriodSeconds": 600}}}}
    )
    await env.rolled_out()
    at = f"{datetime.now(UTC) - ago:%Y-%m-%dT%H:%M:%SZ}"
    status = {"conditions": [{"type": "Progressing", "status": "True", "lastUpdateTime": at}]}
    await env.client.patch(DEPLOYMENTS, KEYSTONE_KEY, {"status": status}, subresource="status")
    await env.client.delete(PODS, POD)


async def projected(env):
    await settle(env)
    return conditions(await env.stored())["ConfigProjected"]


async def test_ready_waits_until_the_old_pod_has_stopped(env):
    await start_pod(env)
    await env.project(KEY.name)
    await finish_rollout(env)

    assert await projected(env) == "False/WaitingForRollout"

    await env.client.patch(PODS, POD, {"status": {"phase": "Succeeded"}}, subresource="status")

    assert await projected(env) == "True/ConfigProjected"


async def test_a_terminating_pod_with_the_same_files_does_not_count(env):
    await env.project(KEY.name)
    await start_pod(env)
    await finish_rollout(env)

    assert await projected(env) == "True/ConfigProjected"


async def test_a_pod_that_outlives_the_grace_period_does_not_count(env):
    await start_pod(env)
    await env.project(KEY.name)
    await finish_rollout(env, ago=timedelta(hours=1))

    assert await projected(env) == "True/ConfigProjected"
