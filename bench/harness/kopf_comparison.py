"""Compare Moorage with two kopf operators: a minimal one, and a full one that also does Moorage's checks.

The result is Ready objects per CPU-second of the operator process. The sides run in turn, each with fresh servers.
Objects are created while the operator runs. CPU time counts from before the first is created until all are Ready and
the operator is idle, as `idle.py` defines it. A run fails if a side left out any of its work.
"""

import asyncio
import json
import shlex
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tests.real.process import Command, Process

from bench.harness import subprocesses
from bench.harness.idle import cpu_when_idle
from bench.harness.machine import cpu_seconds
from bench.harness.plan import Plan, alternated
from bench.harness.servers import ApiServer
from bench.harness.table import Row, lead_row, paired, spread
from moorage.core.meta import JsonObject
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.errors import AlreadyExists, ApiError, Expired
from moorage.kube.resources import CORE_EVENTS, CRDS, SECRETS
from moorage.schema.kind import Kind

DEFAULT_PEER = f"{shlex.quote(sys.executable)} -m kopf run --quiet --namespace {{namespace}} {{file}}"
OURS = "ours"
MINIMAL = "minimal"
FULL = "full"
SIDES = (MINIMAL, OURS, FULL)
"""Each side's name is also its namespace. Moorage runs between its peers, so that both pairs are close in time."""
WORKING = "verdict Working"
SETTLE_SECONDS = 2.0
SIZES = (400, 1000)
UNIT = "/CPU-s"
GOAL_AGAINST_FULL = 1.5


@dataclass(frozen=True)
class Comparison:
    """The objects to create and the operators that reconcile them.

    Attributes:
        controllers: space-separated modules for Moorage to run, each with a CONTROLLER.
        peers: the file that kopf runs, by side.
        build: builds an object from a side's name and an eight-digit number.
        plural: the name of the objects in the table.
        resync: the seconds after which Moorage and the full peer first resync.
        work: the results that every side must produce for each object.
        checks: the further results that Moorage and the full peer must produce for each object.
    """

    kind: Kind[Any]
    controllers: str
    peers: Mapping[str, Path]
    build: Callable[[str, str], JsonObject]
    plural: str
    resync: float
    work: tuple[str, ...]
    checks: tuple[str, ...]


@dataclass(frozen=True)
class Setup:
    """The setup of one run. `remote_work` counts the results in Keystone or Pocket-ID, by name."""

    api: ApiServer
    count: int
    folder: Path
    environment: Mapping[str, str] = field(default_factory=dict)
    remote_work: Callable[[], Mapping[str, int]] = dict


Prepare = Callable[[Path, int, str], AbstractContextManager[Setup]]
"""Starts the servers in a directory, for a number of objects and a side."""


def rows(plan: Plan, comparison: Comparison, prepare: Prepare) -> list[Row]:
    """Compare with the minimal peer at both sizes, and with the full peer at the larger one."""
    small, large = (plan.count(size) for size in SIZES)

    def label(count: int) -> str:
        return f"{count} {comparison.plural} Ready, per CPU-second of the operator"

    def rates(count: int, runs: Mapping[str, int]) -> dict[str, list[float]]:
        found: dict[str, list[float]] = {side: [] for side in runs}
        for round_ in range(max(runs.values())):
            for side in alternated([side for side in SIDES if round_ < runs.get(side, 0)], round_):
                with prepare(plan.folder / f"{count}-{side}-{round_}", count, side) as setup:
                    found[side].append(run(plan, comparison, setup, side))
        return found

    if plan.without_kopf:
        rate = spread(rates(large, {OURS: plan.headline_repetitions})[OURS], UNIT)
        return [Row(label(large), str(rate), "-", "-", "-", None, {OURS: rate})]

    pairs = dict.fromkeys((OURS, MINIMAL), plan.close_repetitions)
    at_small = rates(small, pairs)
    at_large = rates(large, pairs | {FULL: plan.headline_repetitions})
    return [
        lead_row(f"{label(small)}, against minimal kopf", UNIT, at_small[OURS], at_small[MINIMAL]),
        lead_row(f"{label(large)}, against minimal kopf", UNIT, at_large[OURS], at_large[MINIMAL]),
        _against_full(f"{label(large)}, against full kopf", at_large[OURS], at_large[FULL]),
    ]


def _against_full(label: str, ours: list[float], full: list[float]) -> Row:
    ratio = paired(ours[: len(full)], full)
    raw = {"ratio": ratio, FULL: spread(full, UNIT)}
    return Row(
        label, *ratio.sides(UNIT), str(ratio), f">= {GOAL_AGAINST_FULL} x", ratio.at_least(GOAL_AGAINST_FULL), raw
    )


def run(plan: Plan, comparison: Comparison, setup: Setup, side: str) -> float:
    """Return one side's Ready objects per CPU-second."""
    with operator(plan, comparison, setup, side) as process:
        resync_at = time.monotonic() + comparison.resync
        wait_until_idle(process.pid)

        before = cpu_seconds(process.pid)
        asyncio.run(converge(comparison, setup, side))
        used = cpu_when_idle(process.pid, resync_at=resync_at) - before

        # An operator may finish queued work when it stops, which must not count as done.
        done = work_done(comparison, setup, side)

    # A run without kopf may measure a release that had no health checks.
    needs_checks = side != MINIMAL and not plan.without_kopf
    verify(side, done, comparison.work + comparison.checks if needs_checks else comparison.work, setup.count)
    return setup.count / used


def work_done(comparison: Comparison, setup: Setup, side: str) -> dict[str, int]:
    """Count the objects for which the servers have each result."""
    return {**asyncio.run(_stored_work(comparison, setup, side)), **setup.remote_work()}


def verify(side: str, done: Mapping[str, int], required: Iterable[str], count: int) -> None:
    """Raise an error unless each required result exists for every object."""

    def needed(name: str) -> int:
        """A peer drops an Event that it cannot post, as when its generated name is taken."""
        may_be_dropped = side != OURS and name.startswith("Event ")
        return count - count // 100 if may_be_dropped else count

    missing = [f"{name} ({done.get(name, 0)} of {count})" for name in required if done.get(name, 0) < needed(name)]
    if missing:
        raise RuntimeError(f"{side}: the operator left out work: {', '.join(missing)}")


async def _stored_work(comparison: Comparison, setup: Setup, side: str) -> Counter[str]:
    """Count the objects for which the API server has each result."""
    async with Client(load_kubeconfig(str(setup.api.kubeconfig))) as client:
        objects = await client.list(comparison.kind.resource, side)
        secrets = await client.list(SECRETS, side)
        events = await client.list(CORE_EVENTS, side)

    emitted = {(event["reason"], event["involvedObject"]["uid"]) for event in events.items}
    done = Counter(f"Event {reason}" for reason, _ in emitted)

    owners = {owner["uid"] for secret in secrets.items for owner in secret["metadata"].get("ownerReferences", ())}
    for obj in objects.items:
        done["Ready"] += is_ready(obj)
        done["finalizer"] += bool(obj["metadata"].get("finalizers"))
        done["Secret"] += obj["metadata"]["uid"] in owners
        done[WORKING] += obj["status"].get("health", {}).get("verdict") == "Working"
    return done


@contextmanager
def operator(plan: Plan, comparison: Comparison, setup: Setup, side: str) -> Iterator[Process]:
    """Run one side's operator for the duration of the block."""
    if side != OURS:
        command = (plan.peer_command or DEFAULT_PEER).format(namespace=side, file=comparison.peers[side])
        with peer(shlex.split(command), setup, side) as process:
            yield process
        return

    ready = setup.folder / f"{side}-ready"
    kubeconfig = str(setup.api.kubeconfig)
    spec = {"kubeconfig": kubeconfig, "namespace": side, "ready": str(ready), "controllers": comparison.controllers}
    with subprocesses.serving(
        "harness.operator", spec, setup.folder, ready=ready, environment=setup.environment
    ) as process:
        yield process


@contextmanager
def peer(argv: list[str], setup: Setup, side: str, **variables: str) -> Iterator[Process]:
    """Run another operator for the duration of the block, with further environment variables."""
    ready = setup.folder / f"{side}-ready"
    variables |= {"KUBECONFIG": str(setup.api.kubeconfig), "BENCH_NAMESPACE": side, "BENCH_READY": str(ready)}
    environment = subprocesses.ENVIRONMENT | dict(setup.environment) | variables

    process = Command(side, argv, setup.folder, environment).start()
    try:
        process.wait_until(ready.exists)
        yield process
    finally:
        process.stop()


def wait_until_idle(pid: int) -> None:
    """Wait for the end of a process's start-up, when it uses almost no CPU for a second."""
    while True:
        before = cpu_seconds(pid)
        time.sleep(1.0)
        if cpu_seconds(pid) - before < 0.03:
            return


async def converge(comparison: Comparison, setup: Setup, side: str) -> None:
    """Create the objects and wait until all are Ready."""
    waiting = {comparison.build(side, f"{number:08d}")["metadata"]["name"] for number in range(setup.count)}
    async with Client(load_kubeconfig(str(setup.api.kubeconfig))) as client:
        creating = asyncio.create_task(
            asyncio.to_thread(subprocesses.run, "harness.load", _load_spec(comparison, setup, side))
        )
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
                except ApiError:  # while a CRD is being established, its 404 looks like a proxy's
                    await asyncio.sleep(0.02)
