"""Time from an edit to Ready, CPU and memory with 250 and 2,500 OIDC clients on kube-apiserver, against minimal kopf.

Each size has a fresh kube-apiserver, and each operator its own namespace and fake Pocket-ID. Once all clients are
Ready, the benchmark edits five of them per second, as `edits.py` describes. Both operators update Pocket-ID, the
credentials Secret and the status. The edits continue for 120 s (times `--scale`), which includes one resync of every
client, which the kopf operator does not do.

At the larger size, Moorage then gets 20 s of edits from the moment a restarted operator begins to work. It gets another
20 s while a second Pocket-ID, whose 100 clients were all just edited, accepts connections and never responds.
"""

import asyncio
import os
import signal
import sys
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager

from tests.real.ports import free_port

from bench.harness import kopf_comparison, subprocesses
from bench.harness.kopf_comparison import MINIMAL, OURS, Setup
from bench.harness.plan import Plan, alternated
from bench.harness.servers import kube_apiserver
from bench.harness.table import Row, cost_row
from bench.pocketid import pocketid
from bench.pocketid.edits import CPU, EDITS_PER_SECOND, P95, UNITS, edit_clients, measure_edits, p95
from moorage.core.meta import Key, key_of
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

SIZES = (250, 2500)
HANGING_CLIENTS = 100
RESTARTED = "just after a restart"
HANGING = "while another instance hangs"
SIDES = (OURS, MINIMAL)
GOALS = {P95: 1.0, CPU: 1.3}
"""The highest ratios at the larger size."""
Samples = defaultdict[tuple[int, str, str], list[float]]
"""Each repetition's figure, by size, side and name."""


def measure(plan: Plan) -> list[Row]:
    """Run both operators at both sizes. The smaller size and the disturbances may get fewer repetitions."""
    small, large = (plan.count(size) for size in SIZES)
    samples: Samples = defaultdict(list)
    for repetition in range(plan.headline_repetitions):
        is_complete = repetition < plan.long_repetitions
        for count in alternated((small, large) if is_complete else (large,), repetition):
            for side, figures in _at_size(plan, count, repetition, disturbed=is_complete and count == large):
                rounded = {name: round(value, 1) for name, value in figures.items()}
                sys.stderr.write(f"  {count} clients, {side}: {rounded}\n")  # a repetition takes many minutes
                for name, value in figures.items():
                    samples[count, side, name].append(value)

    return _rows(samples, small, large)


def _rows(samples: Samples, small: int, large: int) -> list[Row]:
    rows = []
    for count in (small, large):
        for name, unit in UNITS.items():
            label = f"{count} OIDC clients on kube-apiserver: {name}"
            goal = GOALS.get(name) if count == large else None
            rows.append(cost_row(label, unit, samples[count, OURS, name], samples[count, MINIMAL, name], goal))

    at_small_size = samples[small, OURS, P95]
    quiet = samples[large, OURS, P95][: len(at_small_size)]
    label = f"{large} OIDC clients: {P95}"
    rows.append(cost_row(f"{label}, against {small} clients", "ms", quiet, at_small_size, 1.5))
    for phase in (RESTARTED, HANGING):
        rows.append(cost_row(f"{label} {phase}, against quiet", "ms", samples[large, OURS, phase], quiet, 2))
    return rows


def _at_size(plan: Plan, count: int, repetition: int, *, disturbed: bool) -> Iterator[tuple[str, dict[str, float]]]:
    folder = plan.folder / f"{count}-{repetition}"
    with kube_apiserver(plan, folder) as api:
        for side in alternated(SIDES, repetition):
            with pocketid.prepared_setup(api, folder / side, count, side) as setup:
                figures = _quiet(plan, setup, side)
                if disturbed and side == OURS:
                    figures |= _disturbed(plan, setup)
            yield side, figures


def _quiet(plan: Plan, setup: Setup, side: str) -> dict[str, float]:
    with kopf_comparison.operator(plan, pocketid.CLIENTS, setup, side) as process:
        asyncio.run(kopf_comparison.converge(pocketid.CLIENTS, setup, side))
        time.sleep(kopf_comparison.SETTLE_SECONDS)
        return measure_edits(setup, side, process.pid, plan.count(120 * EDITS_PER_SECOND))


def _disturbed(plan: Plan, setup: Setup) -> dict[str, float]:
    edits = plan.count(20 * EDITS_PER_SECOND)
    with kopf_comparison.operator(plan, pocketid.CLIENTS, setup, OURS):
        restarted = asyncio.run(edit_clients(setup, OURS, edits, "restarted"))
        with _hanging_instance(setup):
            hanging = asyncio.run(edit_clients(setup, OURS, edits, "hanging"))
    return {RESTARTED: p95(restarted), HANGING: p95(hanging)}


@contextmanager
def _hanging_instance(setup: Setup) -> Iterator[None]:
    """Register clients with a second fake, suspend its process, and edit them all."""
    port = free_port()
    folder = setup.folder / "hanging"
    folder.mkdir()
    ready = folder / "ready"

    with subprocesses.serving(
        "pocketid.pocketid_fake", {"port": port, "ready": str(ready)}, folder, ready=ready
    ) as fake:
        keys = asyncio.run(_register(setup, f"http://127.0.0.1:{port}"))
        os.kill(fake.pid, signal.SIGSTOP)
        try:
            asyncio.run(_edit_all(setup, keys))
            yield
        finally:
            os.kill(fake.pid, signal.SIGCONT)


async def _register(setup: Setup, url: str) -> list[Key]:
    labels = {"server": "hanging"}
    metadata = {"name": "hanging", "namespace": OURS, "labels": labels}
    external = {"url": url, "apiKeySecretRef": {"name": "key", "key": "token"}}

    keys = []
    async with Client(load_kubeconfig(str(setup.api.kubeconfig))) as client, asyncio.timeout(300):
        await client.create(INSTANCE.resource, {"metadata": metadata, "spec": {"external": external}})
        for number in range(HANGING_CLIENTS):
            obj = pocketid.build_client(OURS, f"hanging-{number}")
            obj["spec"]["instanceSelector"] = {"matchLabels": labels}
            keys.append(key_of(await client.create(KIND.resource, obj)))

        for key in keys:
            while not kopf_comparison.is_ready(await client.get(KIND.resource, key)):  # noqa: ASYNC110  remote state
                await asyncio.sleep(0.2)
    return keys


async def _edit_all(setup: Setup, keys: list[Key]) -> None:
    async with Client(load_kubeconfig(str(setup.api.kubeconfig))) as client:
        for key in keys:
            await client.patch(KIND.resource, key, {"spec": {"callbackUrls": ["https://example.org/edited"]}})
