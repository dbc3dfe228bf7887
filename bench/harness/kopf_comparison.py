"""Compare Moorage with an equivalent kopf operator by running them in turn against the same servers.

The result is Ready objects per CPU-second of the operator process. Objects are created while the operator runs. CPU
time counts from before the first is created until two seconds after the last is Ready.
"""

from __future__ import annotations

import asyncio
import json
import shlex
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tests.real.process import Command, Process

from bench.harness import subprocesses
from bench.harness.machine import cpu_seconds
from bench.harness.plan import Plan, alternated
from bench.harness.servers import ApiServer
from bench.harness.table import Row, paired, spread
from moorage.core.meta import JsonObject
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.errors import AlreadyExists, Expired, NotFound
from moorage.kube.resources import CRDS
from moorage.schema.kind import Kind

DEFAULT_PEER = f"{shlex.quote(sys.executable)} -m kopf run --quiet --namespace {{namespace}} {{file}}"
SIDES = ("ours", "peer")
"""Moorage and kopf. Each side's name is also its namespace."""
SETTLE_SECONDS = 2.0


@dataclass(frozen=True)
class Comparison:
    """The objects to create and the operators that reconcile them.

    Attributes:
        controllers: space-separated modules for Moorage to run, each with a CONTROLLER.
        peer: the file that kopf runs.
        build: builds an object from a side's name and an eight-digit number.
        plural: the name of the objects in the table.
        goal: the target ratio against kopf.
    """

    kind: Kind[Any]
    controllers: str
    peer: Path
    build: Callable[[str, str], JsonObject]
    plural: str
    goal: float


@dataclass(frozen=True)
class Setup:
    """The setup of one repetition: API server, object count, directory and the operators' environment."""

    api: ApiServer
    count: int
    folder: Path
    environment: Mapping[str, str] = field(default_factory=dict)


Repetition = Callable[[Plan, Path, int, tuple[str, ...]], dict[str, float]]
"""Starts the servers in a directory, runs the sides in the given order and returns each one's Ready per CPU-second."""


def row(plan: Plan, comparison: Comparison, count: int, repetition: Repetition) -> Row:
    """Report the median of the paired runs."""
    rates: dict[str, list[float]] = {side: [] for side in SIDES}
    for round_ in range(plan.long_repetitions):
        found = repetition(plan, plan.folder / f"round-{round_}", count, tuple(alternated(SIDES, round_)))
        for side in SIDES:
            rates[side].append(found[side])
    ratio = paired(rates["ours"], rates["peer"])
    raw = {"ratio": ratio} | {f"{side} Ready/CPU-s": spread(rates[side]) for side in SIDES}
    label = f"{count} {comparison.plural} Ready, per CPU-second of the operator"
    return Row(
        label, *ratio.sides("/CPU-s"), str(ratio), f">= {comparison.goal} x", ratio.at_least(comparison.goal), raw
    )


def run(plan: Plan, comparison: Comparison, setup: Setup, side: str) -> float:
    """Return one side's Ready objects per CPU-second."""
    with operator(plan, comparison, setup, side) as process:
        wait_until_idle(process.pid)
        before = cpu_seconds(process.pid)
        asyncio.run(converge(comparison, setup, side))
        time.sleep(SETTLE_SECONDS)
        return setup.count / (cpu_seconds(process.pid) - before)


@contextmanager
def operator(plan: Plan, comparison: Comparison, setup: Setup, side: str) -> Iterator[Process]:
    """Run one side's operator for the duration of the block."""
    ready = setup.folder / f"{side}-ready"
    kubeconfig = str(setup.api.kubeconfig)
    if side == "ours":
        spec = {"kubeconfig": kubeconfig, "namespace": side, "ready": str(ready), "controllers": comparison.controllers}
        with subprocesses.serving(
            "harness.operator", spec, setup.folder, ready=ready, environment=setup.environment
        ) as process:
            yield process
        return
    command = (plan.peer_command or DEFAULT_PEER).format(namespace=side, file=comparison.peer)
    variables = {"KUBECONFIG": kubeconfig, "BENCH_READY": str(ready)}
    process = Command(
        "kopf", shlex.split(command), setup.folder, subprocesses.ENVIRONMENT | dict(setup.environment) | variables
    ).start()
    try:
        process.wait_until(ready.exists)
        yield process
    finally:
        process.stop()


def wait_until_idle(pid: int) -> None:
    """Wait until the process uses almost no CPU for a second."""
    while True:
        before = cpu_seconds(pid)
        time.sleep(1.0)
        if cpu_seconds(pid) - before < 0.03:
            return


async def converge(comparison: Comparison, setup: Setup, side: str) -> None:
    """Create the objects and wait until all are Ready."""
    waiting = {comparison.build(side, f"{number:08d}")["metadata"]["name"] for number in range(setup.count)}
    async with Client(load_kubeconfig(str(setup.api.kubeconfig))) as client:
        creating = asyncio.create_task(asyncio.to_thread(subprocesses.run, "harness.load", _load_spec(comparison, setup, side)))
        async with asyncio.timeout(600):
            while waiting:  # a busy kube-apiserver closes a watch that falls behind
                await _watch_until_ready(client, comparison.kind, side, waiting)
        result = await creating

    if result["failed"]:
        raise RuntimeError(f"{side}: cannot create the {comparison.plural}; {result['first_error']}")


async def _watch_until_ready(client: Client, kind: Kind[Any], namespace: str, waiting: set[str]) -> None:
    """Remove the names of Ready objects from `waiting`, until it is empty or the watch ends."""
    listed = await client.list(kind.resource, namespace)
    waiting -= {obj["metadata"]["name"] for obj in listed.items if is_ready(obj)}
    if not waiting:
        return

    with suppress(Expired):
        async for event in client.watch(kind.resource, namespace, since=listed.resource_version):
            if is_ready(event.object):
                waiting.discard(event.object["metadata"]["name"])
            if not waiting:
                return


def _load_spec(comparison: Comparison, setup: Setup, side: str) -> dict[str, Any]:
    rt = comparison.kind.resource
    body = json.dumps(comparison.build(side, "@@@@@@@@"))
    target = setup.api.target.to_json()
    return {"target": target, "path": rt.path(side), "body": body, "connections": 8, "count": setup.count}


def is_ready(obj: JsonObject) -> bool:
    conditions = (obj.get("status") or {}).get("conditions") or ()
    return any(item["type"] == "Ready" and item["status"] == "True" for item in conditions)


async def install_crds(client: Client, *kinds: Kind[Any]) -> None:
    """Install the CRDs and wait until they are served."""
    for kind in kinds:
        with suppress(AlreadyExists):
            await client.create(CRDS, kind.crd())
    async with asyncio.timeout(30):
        for kind in kinds:
            while True:
                try:
                    await client.list(kind.resource)
                    break
                except NotFound:
                    await asyncio.sleep(0.02)
