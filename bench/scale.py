"""Time from an edit to Ready, CPU and memory with 250 and 2,500 OIDC clients on kube-apiserver, compared with kopf.

Each size has a fresh kube-apiserver, and each operator its own namespace and fake Pocket-ID. Once all clients are
Ready, the benchmark changes the callback URL of a random client five times per second, without waiting for earlier
edits. An edit lasts from sending the patch until a watch shows Ready for the new generation. Both operators update
Pocket-ID, the credentials Secret and the status. The edits continue for 120 s (times `--scale`), which
includes one resync of every client, which the kopf operator does not do. CPU is the operator's share of one core
during the edits, and RSS is its peak.
"""

from __future__ import annotations

import asyncio
import random
import statistics
import time
from dataclasses import dataclass

from bench import kopf_comparison, pocketid
from bench.kopf_comparison import SIDES, Setup
from bench.machine import cpu_seconds, rss_mib
from bench.plan import Plan
from bench.servers import kube_apiserver
from bench.table import Row, format_number, spread
from moorage.core.meta import Key
from moorage.kube.client import Client, follow
from moorage.kube.config import load_kubeconfig
from moorage.kube.watch import scope
from moorage.pocketid.types.oidcclient import KIND

SIZES = (250, 2500)
EDITS_PER_SECOND = 5
GOAL = 1.5
FIGURES = {"edit to Ready, p50": "ms", "edit to Ready, p95": "ms", "operator CPU": "%", "operator RSS": "MiB"}


@dataclass(frozen=True)
class Edit:
    sent: float
    url: str


def measure(plan: Plan) -> list[Row]:
    """Run both operators at both sizes."""
    small, large = (plan.count(size) for size in SIZES)
    results = {count: _at_size(plan, count) for count in (small, large)}
    rows = [
        _row(f"{count} OIDC clients on kube-apiserver: {name}", unit, *(results[count][side][name] for side in SIDES))
        for count in results
        for name, unit in FIGURES.items()
    ]
    ours, theirs = (
        results[large][side]["edit to Ready, p95"] / results[small][side]["edit to Ready, p95"] for side in SIDES
    )
    label, growth = f"edit to Ready, p95 at {large} clients against {small}", f"{format_number(ours)} x"
    return [*rows, Row(label, growth, f"{format_number(theirs)} x", growth, f"<= {GOAL} x", ours <= GOAL)]


def _row(label: str, unit: str, ours: float, theirs: float) -> Row:
    ratio = f"{format_number(ours / theirs)} x" if theirs else "-"
    return Row(label, str(spread([ours], unit)), str(spread([theirs], unit)), ratio, "-", None)


def _at_size(plan: Plan, count: int) -> dict[str, dict[str, float]]:
    folder, results = plan.folder / str(count), {}
    with kube_apiserver(plan, folder) as api:
        for side in SIDES:
            with pocketid.prepared_setup(api, folder / side, count, side) as setup:
                results[side] = _run(plan, setup, side)
    return results


def _run(plan: Plan, setup: Setup, side: str) -> dict[str, float]:
    with kopf_comparison.operator(plan, pocketid.CLIENTS, setup, side) as process:
        asyncio.run(kopf_comparison.converge(pocketid.CLIENTS, setup, side))
        time.sleep(kopf_comparison.SETTLE_SECONDS)
        cpu, started = cpu_seconds(process.pid), time.monotonic()
        latencies = asyncio.run(_edit(setup, side, plan.count(120 * EDITS_PER_SECOND)))
        share = (cpu_seconds(process.pid) - cpu) / (time.monotonic() - started) * 100
        p95 = statistics.quantiles(latencies, n=20, method="inclusive")[-1]
        figures = (statistics.median(latencies), p95, share, rss_mib(process.pid, peak=True))
        return dict(zip(FIGURES, figures, strict=True))


async def _edit(setup: Setup, side: str, edits: int) -> list[float]:
    """Return each edit's time to Ready in milliseconds."""
    names = [pocketid.build_client(side, f"{number:08d}")["metadata"]["name"] for number in range(setup.count)]
    random.Random(0).shuffle(names)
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
                edit = pending[name] = Edit(time.monotonic(), f"https://{name}.example.org/callback-{number}")
                tasks.create_task(client.patch(KIND.resource, Key(side, name), {"spec": {"callbackUrls": [edit.url]}}))
                await asyncio.sleep(1 / EDITS_PER_SECOND)
    return latencies
