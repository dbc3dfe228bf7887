"""`moorage up` waits until a Keystone's status describes the new run."""

import asyncio
from unittest.mock import AsyncMock, patch

import pytest
from tests.crashpoints import Fence, cached_context
from tests.keystone.service.harness import LoopbackResolver, api_server, keystone_harness, until_cached

from moorage.app.machine import recovery
from moorage.app.resources.status import state_of
from moorage.http.errors import ConnectError
from moorage.http.sessions import Sessions
from moorage.keystone.service import observe
from moorage.keystone.service.controller import build_controller
from moorage.keystone.types.service import KIND
from moorage.runtime.controller import Controller
from moorage.runtime.metrics import Metrics
from moorage.runtime.workload_http import DirectHttp

pytestmark = pytest.mark.slow


@pytest.fixture
async def env(tmp_path):
    async with api_server(tmp_path) as client, keystone_harness(client, "site") as env:
        yield env


@pytest.fixture
async def controller(env):
    """A new run's controller, not started yet, for a Keystone that was Ready."""
    await env.drive()

    spec = build_controller()
    async with cached_context(env.client, [spec], Fence()) as ctx:
        await ctx.http.close()
        async with Sessions(resolver=LoopbackResolver(env.stub.port)) as ctx.http:
            controller = Controller(spec, ctx, Metrics(), record_event=lambda *_: None)
            yield controller
            await controller.stop(0)
            ctx.probes.stop()


async def test_ready_does_not_count_while_a_reconcile_from_the_outage_runs(env, controller, monkeypatch):
    probing, probed = asyncio.Event(), asyncio.Event()
    with_checks = observe.with_checks

    async def slow_checks(*arguments):
        probing.set()
        await probed.wait()
        return await with_checks(*arguments)

    monkeypatch.setattr(observe, "with_checks", slow_checks)
    expected = await recovery.expected_resources(env.client)
    with patch.object(DirectHttp, "get", AsyncMock(side_effect=ConnectError("refused"))):
        controller.start()
        await probing.wait()

    # The pod serves by now, and the status is still that of the previous run.
    assert state_of(await env.keystone()).succeeds
    with patch.object(recovery, "_TIMEOUT", 0.5):
        assert await recovery.await_working(env.client, [controller], expected) == ["Keystone site/keystone"]

    probed.set()
    ctx, kind = controller.ctx, KIND.resource
    await until_cached(ctx, kind, lambda: state_of(ctx.cache.get(kind, env.key)).reason == "ConnectionFailed")

    controller.queue.add(env.key)  # as the Deployment's new status does
    assert await recovery.await_working(env.client, [controller], expected) == []
    assert state_of(await env.keystone()).succeeds


async def test_pending_verdict_is_waited_for(env):
    async def changes(*_):
        for reason in ("ProbePending", "AllChecksPassed", "NeverRead"):
            patched = {"status": {"health": {"verdict": "Unknown", "reason": reason}}}
            yield await env.client.patch(KIND.resource, env.key, patched, subresource="status")

    await env.drive()
    expected = await recovery.expected_resources(env.client)

    with patch.object(recovery, "changes", changes):
        assert await recovery.await_working(env.client, [], expected) == []

    assert state_of(await env.keystone()).health.reason == "AllChecksPassed"


async def test_interrupted_rollout_is_waited_for(env):
    await env.drive()
    env.pods_ready = False
    await env.client.patch(KIND.resource, env.key, {"spec": {"extraConfig": {"token": {"expiration": "1800"}}}})
    await env.drive()

    assert not state_of(await env.keystone()).ready
    assert await recovery.expected_resources(env.client) == {("Keystone", env.key)}


async def test_keystone_that_failed_before_is_not_waited_for(env):
    env.jobs_fail = True
    await env.drive()

    assert not await recovery.expected_resources(env.client)
