"""Crash a scenario after each of its writes, and check that a restart always reaches the same final state.

A test supplies functions that create a fresh environment, run it to convergence and read its state:

    writes = await every_crash_point(fresh, drive, state)
    assert writes == 7

`drive(env, fence)` runs reconciles or an Operator on `env.client.fenced(fence)`. Servers other than the API server are
fenced through the controller context's `http`. After the last allowed write, every further write raises Killed, which
no handler catches, and the run is abandoned. The second run starts with no in-memory state.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager
from typing import Any

from aiohttp.abc import AbstractResolver
from tests.real.prepared_apiserver import cache_source

from moorage.core.addresses import Network
from moorage.core.meta import Key
from moorage.core.outcome import Outcome
from moorage.http.sessions import Sessions
from moorage.kube.client import Client
from moorage.runtime.clusters.placement import is_built_in
from moorage.runtime.context import Caches, ReconcileContext
from moorage.runtime.lazy_cache import LazyReflector, NotLoaded
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.reflector import Reflector
from moorage.runtime.spec import ControllerSpec, Event


class Killed(BaseException):
    """A simulated crash. It is not an Exception, so that no handler catches it."""


class Fence:
    """Allows `allowed` writes, and then simulates a crash. With None, it only counts writes."""

    def __init__(self, allowed: int | None = None) -> None:
        self.allowed, self.writes = allowed, 0
        self.killed = asyncio.Event()

    def __call__(self) -> None:
        if self.allowed is not None and self.writes >= self.allowed:
            self.killed.set()
            raise Killed(f"after {self.writes} writes")
        self.writes += 1


type Drive[Env] = Callable[[Env, Fence], Awaitable[None]]


async def every_crash_point[Env](
    fresh: Callable[[], AbstractAsyncContextManager[Env]],
    drive: Callable[[Env, Fence], Awaitable[None]],
    state: Callable[[Env], Awaitable[Any]],
) -> int:
    """Assert that the final state is the same after a crash at any write, and return the number of writes."""
    fence = Fence()
    async with fresh() as env:
        await drive(env, fence)
        expected = await state(env)
        again = Fence()
        await drive(env, again)
        assert again.writes == 0, f"reconciling the unchanged state made {again.writes} writes"
    for allowed in range(fence.writes):
        async with fresh() as env:
            await _run_until_crash(drive, env, Fence(allowed))
            await drive(env, Fence())
            found = await state(env)
        assert found == expected, (
            f"killed after write {allowed} of {fence.writes}, the next start reached another state"
        )
    return fence.writes


async def _run_until_crash[Env](drive: Callable[[Env, Fence], Awaitable[None]], env: Env, fence: Fence) -> None:
    run = asyncio.ensure_future(drive(env, fence))
    crash = asyncio.ensure_future(fence.killed.wait())
    await asyncio.wait({run, crash}, return_when=asyncio.FIRST_COMPLETED)
    run.cancel()
    crash.cancel()
    await asyncio.gather(run, crash, return_exceptions=True)
    if not fence.killed.is_set():
        run.result()  # show the scenario's own error, if it had one
        raise AssertionError("the scenario ended before its crash point")


@contextlib.asynccontextmanager
async def cached_context(
    client: Client,
    controllers: Sequence[ControllerSpec[Any, Any]],
    fence: Callable[[], None] = lambda: None,
    *,
    resolver: AbstractResolver | None = None,
    allowed: tuple[Network, ...] = (),
) -> AsyncIterator[ReconcileContext]:
    """A context with synced reflectors for all watched kinds. No controllers run, so tests reconcile explicitly."""
    types = {controller.kind.resource for controller in controllers}
    types |= {watch.resource for controller in controllers for watch in controller.watches}
    types |= {index.resource for controller in controllers for index in controller.indices}
    groups = {controller.kind.group for controller in controllers}
    sources = {rt: cache_source(client, rt) for rt in types}
    reflectors = {
        rt: LazyReflector(source, rt, own_groups=groups) if is_built_in(rt.group) else Reflector(source, rt)
        for rt, source in sources.items()
    }
    for controller in controllers:
        for index in controller.indices:
            reflectors[index.resource].add_index(index.name, index.values)
    tasks = [asyncio.create_task(item.run()) for item in reflectors.values()]
    try:
        for item in reflectors.values():
            await item.synced.wait()
        async with Sessions(fence=fence, resolver=resolver, allowed=allowed) as http:
            yield ReconcileContext(client.fenced(fence), Caches(reflectors), http, leading=fence)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


async def reconcile_until_stable(
    controller: ControllerSpec[Any, Any],
    ctx: ReconcileContext,
    key: Key,
    *,
    most: int = 20,
    events: list[Event] | None = None,
) -> Outcome:
    """Reconcile one object until a reconcile makes no writes, and return the last outcome."""
    reconcile = Reconciler(controller, ctx, lambda _ref, event: None if events is None else events.append(event))
    for _ in range(most):
        before = ctx.client.writes
        outcome = await reconcile(key)
        if ctx.client.writes == before:
            return outcome
    raise AssertionError(f"{key} still writes after {most} reconciles")


async def observed(spec: ControllerSpec[Any, Any], ctx: ReconcileContext, key: Key) -> Any:
    """Run only the observe phase, loading objects as the reconciler does."""
    while True:
        try:
            return await spec.observe(ctx, key)
        except NotLoaded as missing:
            await missing.reflector.load(missing.keys)
