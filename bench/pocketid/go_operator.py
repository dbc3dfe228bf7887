"""Time until 1,000 OIDC clients are Ready, time from an edit to Ready, CPU and memory, against an operator in Go.

The peer, tools/go/peer-operator, uses controller-runtime and does the work of the full kopf operator. It runs twice:
with the library's default of one worker, and with as many workers as Moorage has.

Each run has a fresh kube-apiserver and fake Pocket-ID. The clients are created over eight connections while the operator
runs. The time counts from the first create until a watch shows all of them Ready, and CPU time until the operator is
idle. The benchmark then edits five clients per second for 20 s, as `edits.py` describes. All of this precedes the first
resync. A run fails if a side left out any of its work.
"""

import asyncio
import time
from collections import defaultdict
from contextlib import AbstractContextManager
from typing import Final

from tests.real.etcd import built
from tests.real.process import Process
from tools.testbeds.conformance import SERVERS

from bench.harness import kopf_comparison
from bench.harness.kopf_comparison import OURS, Setup
from bench.harness.machine import cpu_seconds
from bench.harness.plan import Plan, alternated
from bench.harness.servers import kube_apiserver
from bench.harness.table import Row, cost_row
from bench.pocketid import edits
from bench.pocketid.pocketid import CLIENTS, prepared_setup
from moorage.runtime.controller import Pace

DEFAULTS: Final = "go"
CONCURRENT: Final = "go-concurrent"
SIDES: Final = (DEFAULTS, OURS, CONCURRENT)
WORKERS: Final = Pace().workers
PEERS: Final = {DEFAULTS: "controller-runtime", CONCURRENT: f"controller-runtime with {WORKERS} workers"}

ALL_READY: Final = "time until all are Ready"
CPU_TIME: Final = "CPU time until all are Ready"
UNITS: Final = {ALL_READY: "s", CPU_TIME: "s", **edits.UNITS}
GOALS: Final = {(DEFAULTS, ALL_READY): 1.0, (DEFAULTS, edits.P50): 1.0, (CONCURRENT, ALL_READY): 1.0}
EDIT_SECONDS: Final = 20


def measure(plan: Plan) -> list[Row]:
    """Run Moorage between the two configurations of the peer."""
    count = plan.count(1000)
    samples: defaultdict[tuple[str, str], list[float]] = defaultdict(list)
    for repetition in range(plan.headline_repetitions):
        for side in alternated(SIDES, repetition):
            folder = plan.folder / f"{side}-{repetition}"
            with kube_apiserver(plan, folder) as api, prepared_setup(api, folder / "fake", count, side) as setup:
                for name, value in _run(plan, setup, side).items():
                    samples[side, name].append(value)

    rows = []
    for side, peer in PEERS.items():
        for name, unit in UNITS.items():
            label = f"{count} OIDC clients against {peer}: {name}"
            rows.append(cost_row(label, unit, samples[OURS, name], samples[side, name], GOALS.get((side, name))))
    return rows


def _run(plan: Plan, setup: Setup, side: str) -> dict[str, float]:
    with _operator(plan, setup, side) as process:
        kopf_comparison.wait_until_idle(process.pid)

        cpu = cpu_seconds(process.pid)
        started = time.monotonic()
        asyncio.run(kopf_comparison.converge(CLIENTS, setup, side))
        figures = {ALL_READY: time.monotonic() - started}

        kopf_comparison.wait_until_idle(process.pid)
        figures[CPU_TIME] = cpu_seconds(process.pid) - cpu

        done = kopf_comparison.work_done(CLIENTS, setup, side)
        kopf_comparison.verify(side, done, CLIENTS.work + CLIENTS.checks, setup.count)

        count = plan.count(EDIT_SECONDS * edits.EDITS_PER_SECOND)
        return figures | edits.measure_edits(setup, side, process.pid, count)


def _operator(plan: Plan, setup: Setup, side: str) -> AbstractContextManager[Process]:
    if side == OURS:
        return kopf_comparison.operator(plan, CLIENTS, setup, side)

    program = built(SERVERS["peer-operator"].bin / "peer-operator")
    workers = str(WORKERS) if side == CONCURRENT else ""
    return kopf_comparison.peer([str(program)], setup, side, BENCH_WORKERS=workers)
