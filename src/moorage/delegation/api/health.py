"""Liveness, readiness and metrics."""

import asyncio
from collections.abc import Awaitable
from contextlib import suppress
from typing import Final

from aiohttp import web
from prometheus_client import CONTENT_TYPE_LATEST, generate_latest

from moorage.delegation.context import Context
from moorage.delegation.errors import Unavailable
from moorage.delegation.metrics import REGISTRY
from moorage.delegation.peers import has_healthy_peer

from .responses import json_response

_STORE_TIMEOUT: Final = 1
"""Seconds. A store that hangs must not make the probe time out."""
_DEPENDENCY_TIMEOUT: Final = 2
"""Seconds. Longer than a peer may take, so that a dependency that is slow for every node removes none of them."""


async def liveness(_ctx: Context, _request: web.Request) -> web.Response:
    """Succeed while the process serves requests."""
    return json_response({"status": "ok"})


async def readiness(ctx: Context, _request: web.Request) -> web.Response:
    """Succeed while the store, the audit log, the trust bundle and the clock are usable, even if Keystone is down."""
    ctx.keystone.clock.check()
    await ctx.rollback.check()
    await ctx.master_key.follow(ctx.store)
    await ctx.writability.check()
    if ctx.bundles:
        ctx.bundles.check()
    return json_response({"status": "ok"})


async def full_readiness(ctx: Context, request: web.Request) -> web.Response:
    """Like `/readyz`, but also require Keystone, and fail if either it or the store takes more than two seconds."""
    await asyncio.gather(_in_time("the store", readiness(ctx, request)), _in_time("Keystone", ctx.keystone.probe.get()))
    return json_response({"status": "ok"})


async def node_readiness(ctx: Context, request: web.Request) -> web.Response:
    """Fail for the node's own faults. One that all nodes can share counts only while a peer passes `/readyz/all`."""
    await asyncio.gather(_check_own_faults(ctx), _compare_with_peers(ctx, request))
    return json_response({"status": "ok"})


async def _compare_with_peers(ctx: Context, request: web.Request) -> None:
    if peers := ctx.config.interface_metrics.peers:
        try:
            await full_readiness(ctx, request)
        except Unavailable:
            # Without a better node, this one has to stay, because it may still pass Keystone's own tokens.
            if await has_healthy_peer(peers):
                raise


async def _in_time(dependency: str, check: Awaitable[object]) -> None:
    try:
        async with asyncio.timeout(_DEPENDENCY_TIMEOUT):
            await check
    except TimeoutError:
        raise Unavailable(dependency, f"no response within {_DEPENDENCY_TIMEOUT} seconds") from None


async def _check_own_faults(ctx: Context) -> None:
    await ctx.writability.check_disks()
    if ctx.bundles:
        ctx.bundles.check()
    try:
        with suppress(TimeoutError):
            async with asyncio.timeout(_STORE_TIMEOUT):
                await ctx.master_key.follow(ctx.store)
    except Unavailable as error:
        if error.dependency != "the store":
            raise


async def metrics(ctx: Context, _request: web.Request) -> web.Response:
    """Prometheus metrics."""
    ctx.writability.update_metrics()
    return web.Response(body=generate_latest(REGISTRY), headers={"Content-Type": CONTENT_TYPE_LATEST})
