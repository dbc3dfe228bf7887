"""Time from an edit to Ready, CPU and memory with 250 and 2,500 OIDC clients on kube-apiserver, against minimal kopf.

Each size has a fresh kube-apiserver, and each operator its own namespace and fake Pocket-ID. Once all clients are
Ready, the benchmark changes the callback URL of a random client five times per second, without waiting for earlier
edits. An edit lasts from sending the patch until a watch shows Ready for the new generation. Both operators update
Pocket-ID, the credentials Secret and the status. The edits continue for 120 s (times `--scale`), which
includes one resync of every client, which the kopf operator does not do. CPU is the operator's share of one core
during the edits, and RSS is its peak.

At the larger size, Moorage then gets 20 s of edits from the moment a restarted operator begins to work. It gets another
20 s while a second Pocket-ID, whose 100 clients were all just edited, accepts connections and never responds.
"""

from __future__ import annotations

import asyncio
import os
import random
import signal
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from tests.real.ports import free_port

from bench.harness import kopf_comparison, subprocesses
from bench.harness.kopf_comparison import MINIMAL, OURS, Setup
from bench.harness.machine import cpu_seconds, rss_mib
from bench.harness.plan import Plan, alternated
from bench.harness.servers import kube_apiserver
from bench.harness.table import Row, paired, spread
from bench.pocketid import pocketid
from moorage.core.meta import Key, key_of
from moorage.kube.client import Client, follow
from moorage.kube.config import load_kubeconfig
from moorage.kube.watch import scope
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

SIZES = (250, 2500)
EDITS_PER_SECOND = 5
HANGING_CLIENTS = 100
P50 = "edit to Ready, p50"
P95 = "edit to Ready, p95"
FIGURES = {P50: "ms", P95: "ms", "operator CPU": "%", "operator RSS": "MiB"}
RESTARTED = "just after a restart"
HANGING = "while another instance hangs"
SIDES = (OURS, MINIMAL)


@dataclass(frozen=True)
class Edit:
    sent: float
    url: str


def measure(plan: Plan) -> list[Row]:
    """Run both operators at both sizes."""
    small, large = (plan.count(size) for size in SIZES)
    samples: defaultdict[tuple[int, str, str], list[float]] = defaultdict(list)
    for repetition in range(plan.long_repetitions):
        for count in alternated((small, large), repetition):
            for side, figures in _at_size(plan, count, repetition, disturbed=count == large):
                rounded = {name: round(value, 1) for name, value in figures.items()}
                sys.stderr.write(f"  {count} clients, {side}: {rounded}\n")  # a repetition takes many minutes
                for name, value in figures.items():
                    samples[count, side, name].append(value)

    rows = []
    for count in (small, large):
        for name, unit in FIGURES.items():
            label = f"{count} OIDC clients on kube-apiserver: {name}"
            goal = 1 if (count, name) == (large, P95) else None
            rows.append(_row(label, unit, samples[count, OURS, name], samples[count, MINIMAL, name], goal))

    quiet = samples[large, OURS, P95]
    label = f"{large} OIDC clients: {P95}"
    rows.append(_row(f"{label}, against {small} clients", "ms", quiet, samples[small, OURS, P95], 1.5))
    for phase in (RESTARTED, HANGING):
        rows.append(_row(f"{label} {phase}, against quiet", "ms", samples[large, OURS, phase], quiet, 2))
    return rows


def _row(label: str, unit: str, ours: list[float], baseline: list[float], goal: float | None) -> Row:
    ratio = paired(ours, baseline)
    met = None if goal is None else ratio.at_most(goal)
    return Row(
        label, *ratio.sides(unit), str(ratio), f"<= {goal} x" if goal else "-", met, {"ours": spread(ours, unit)}
    )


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

        cpu = cpu_seconds(process.pid)
        started = time.monotonic()
        latencies = asyncio.run(_edit(setup, side, plan.count(120 * EDITS_PER_SECOND), "quiet"))
        share = (cpu_seconds(process.pid) - cpu) / (time.monotonic() - started) * 100

        figures = (statistics.median(latencies), _p95(latencies), share, rss_mib(process.pid, peak=True))
        return dict(zip(FIGURES, figures, strict=True))


def _disturbed(plan: Plan, setup: Setup) -> dict[str, float]:
    edits = plan.count(20 * EDITS_PER_SECOND)
    with kopf_comparison.operator(plan, pocketid.CLIENTS, setup, OURS):
        restarted = asyncio.run(_edit(setup, OURS, edits, "restarted"))
        with _hanging_instance(setup):
            hanging = asyncio.run(_edit(setup, OURS, edits, "hanging"))
    return {RESTARTED: _p95(restarted), HANGING: _p95(hanging)}


def _p95(latencies: list[float]) -> float:
    return statistics.quantiles(latencies, n=20, method="inclusive")[-1]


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


async def _edit(setup: Setup, side: str, edits: int, phase: str) -> list[float]:
    """Return each edit's time to Ready in milliseconds."""
    names = [pocketid.build_client(side, f"{number:08d}")["metadata"]["name"] for number in range(setup.count)]
    random.Random(phase).shuffle(names)
    pending: dict[str, Edit] = {}
    latencies: list[float] = []

    async def watch(client: Client, since: str) -> None:
        async for event in follow(client, scope(KIND.resource, side), since):
            obj, status = event.object, event.object.get("status") or {}
            edit = pending.get(obj["metadata"].get("name", ""))
            if edit is None or obj["spec"]["callbackUrls"] != [edit.url]:
                continue
            if status.get("observedGeneration") == obj["metadata"]["generation"] and kopf_comparison.is_ready(obj):
                latencies.append((time.monotonic() - pending.pop(obj["metadata"]["name"]).sent) * 1000)
                if len(latencies) == edits:
                    return

    async with Client(load_kubeconfig(str(setup.api.kubeconfig))) as client:
        since = (await client.list(KIND.resource, side, fields=f"metadata.name={names[0]}")).resource_version
        async with asyncio.timeout(edits / EDITS_PER_SECOND + 120), asyncio.TaskGroup() as tasks:
            tasks.create_task(watch(client, since))
            for number in range(edits):
                name = names[number % len(names)]
                if name in pending:
                    raise RuntimeError(f"{side}: {name} is not Ready after its previous edit")
                edit = pending[name] = Edit(time.monotonic(), f"https://{name}.example.org/{phase}-{number}")
                tasks.create_task(client.patch(KIND.resource, Key(side, name), {"spec": {"callbackUrls": [edit.url]}}))
                await asyncio.sleep(1 / EDITS_PER_SECOND)
    return latencies
