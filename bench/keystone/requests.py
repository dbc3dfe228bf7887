"""Requests per backend until it is Ready, and in a steady-state reconcile, counted against a stub Keystone."""

import asyncio
from collections import Counter
from collections.abc import Mapping

from tests.keystone.backend.harness import NAMESPACE, Harness, conditions, harness

from bench.harness.plan import Plan
from bench.harness.table import Row, Spread, spread
from moorage.core.meta import Key
from moorage.core.outcome import Done
from moorage.keystone.backend.controller import CONTROLLER
from moorage.runtime.context import ReconcileContext
from moorage.runtime.reconciler import Reconciler

CHILDREN = 0
"""A KeystoneIdentityBackend owns no objects, because its files belong to the Keystone."""


def measure(plan: Plan) -> list[Row]:
    """Count requests during convergence and in the steady state."""
    return asyncio.run(_measure(plan))


async def _measure(plan: Plan) -> list[Row]:
    names = [f"backend-{number}" for number in range(plan.count(20))]
    async with harness(plan.folder) as env:
        for name in names:
            await env.backend(name, domain=name)
        await env.attach(*names)
        async with env.context() as ctx:
            first = await _converge(env, ctx, names)
        async with env.context() as ctx:
            return [_convergence_row(first, names), *await _steady(env, ctx, names)]


async def _converge(env: Harness, ctx: ReconcileContext, names: list[str]) -> Counter[str]:
    """Count API server requests until all backends are Ready, excluding the cache's lists and watches."""
    reconcile = Reconciler(CONTROLLER, ctx)
    env.client.calls.clear()
    for name in names:
        await reconcile(Key(NAMESPACE, name))
    writes = _writes(env)
    for name in names:
        if conditions(await env.stored(name)).get("Ready") != "True/AllReady":
            raise RuntimeError(f"{name} is not Ready: {await env.stored(name)}")
    return writes


def _writes(env: Harness) -> Counter[str]:
    calls = env.client.calls.items()
    return Counter(
        {f"{method} {resource}": n for (method, resource), n in calls if method not in ("GET", "LIST", "WATCH")}
    )


def _convergence_row(first: Mapping[str, int], names: list[str]) -> Row:
    count = len(names)
    status = sum(n for resource, n in first.items() if resource.endswith("/status")) / count
    others = sum(n for resource, n in first.items() if not resource.endswith("/status")) / count
    raw: dict[str, Spread] = {resource: spread([n / count]) for resource, n in first.items()}
    ours = f"{others:g} finalizer, {CHILDREN} children, {status:g} status"
    return Row(
        "API requests for each converged backend",
        ours,
        "-",
        f"{others + status:g}",
        "children + 1 status (+ 1 finalizer)",
        others <= 1 + CHILDREN and status <= 1,
        raw,
    )


async def _steady(env: Harness, ctx: ReconcileContext, names: list[str]) -> list[Row]:
    """Reconcile every backend as a newly started process would, then count the requests of a second reconcile."""
    reconcile = Reconciler(CONTROLLER, ctx)
    for name in names:
        await reconcile(Key(NAMESPACE, name))
    logins = env.stub.count()["login"]
    env.client.calls.clear()
    max_requests, keystone_writes = 0, 0
    for name in names:
        env.stub.requests.clear()
        outcome = await reconcile(Key(NAMESPACE, name))
        if not isinstance(outcome, Done):
            raise RuntimeError(f"{name}: {outcome}")
        max_requests = max(max_requests, len(env.stub.requests))
        keystone_writes += len(env.stub.writes())
    writes = sum(_writes(env).values())
    reads = sum(n for (method, _), n in env.client.calls.items() if method != "WATCH")
    return [
        Row(
            "second reconcile: writes to the API server",
            str(writes),
            "-",
            str(writes),
            "0",
            writes == 0,
            {"writes": spread([writes])},
        ),
        Row(
            "second reconcile: any request to the API server",
            str(reads),
            "-",
            str(reads),
            "-",
            None,
            {"requests": spread([reads])},
        ),
        Row(
            "second reconcile: Keystone calls that write",
            str(keystone_writes),
            "-",
            str(keystone_writes),
            "0",
            keystone_writes == 0,
            {"calls": spread([keystone_writes])},
        ),
        Row(
            "Keystone requests in a steady reconcile, at most",
            str(max_requests),
            "-",
            str(max_requests),
            "<= 8",
            max_requests <= 8,
            {"requests": spread([max_requests])},
        ),
        Row(
            f"Keystone logins for {len(names)} or more reconciles",
            str(logins),
            "-",
            str(logins),
            "<= 1 per reconcile",
            logins <= len(names),
            {},
        ),
    ]
