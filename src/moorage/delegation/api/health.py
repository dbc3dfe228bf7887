"""Liveness, readiness and metrics."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Final

from aiohttp import web
from prometheus_client import CONTENT_TYPE_LATEST, generate_latest

from moorage.delegation.context import Context
from moorage.delegation.errors import Unavailable
from moorage.delegation.metrics import REGISTRY

from .responses import json_response

_STORE_TIMEOUT: Final = 1
"""Seconds. A store that hangs must not make the probe time out."""


async def liveness(_ctx: Context, _request: web.Request) -> web.Response:
    """Succeed while the process serves requests."""
    return json_response({"status": "ok"})


async def readiness(ctx: Context, _request: web.Request) -> web.Response:
    """Succeed while the store, the audit log and the trust bundle are usable. A Keystone outage does not count."""
    await ctx.rollback.check()
    await ctx.master_key.follow(ctx.store)
    await ctx.writability.check()
    if ctx.bundles:
        ctx.bundles.check()
    return json_response({"status": "ok"})


async def node_readiness(ctx: Context, _request: web.Request) -> web.Response:
    """Like `/readyz`, but ignore the store, which fails for all nodes at once. Keystone's tokens do not need it."""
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
    return json_response({"status": "ok"})


async def metrics(ctx: Context, _request: web.Request) -> web.Response:
    """Prometheus metrics."""
    ctx.writability.update_metrics()
    return web.Response(body=generate_latest(REGISTRY), headers={"Content-Type": CONTENT_TYPE_LATEST})
