"""Liveness, readiness and metrics."""

from __future__ import annotations

from aiohttp import web
from prometheus_client import CONTENT_TYPE_LATEST, generate_latest

from moorage.delegation.context import Context
from moorage.delegation.metrics import REGISTRY

from .responses import json_response


async def liveness(_ctx: Context, _request: web.Request) -> web.Response:
    """Succeed while the process serves requests."""
    return json_response({"status": "ok"})


async def readiness(ctx: Context, _request: web.Request) -> web.Response:
    """Succeed while the store, the audit log and the trust bundle are usable. A Keystone outage does not count."""
    await ctx.rollback.check()
    await ctx.master_key.follow(ctx.store)
    await ctx.writability.check()
    ctx.bundles.check()
    return json_response({"status": "ok"})


async def metrics(ctx: Context, _request: web.Request) -> web.Response:
    """Prometheus metrics."""
    ctx.writability.update_metrics()
    return web.Response(body=generate_latest(REGISTRY), headers={"Content-Type": CONTENT_TYPE_LATEST})
