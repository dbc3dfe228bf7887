"""Edit OIDC clients at a steady rate, and measure the time until each is Ready again.

An edit changes the callback URL of a random client, without waiting for earlier edits. It lasts from sending the patch
until a watch shows Ready for the new generation.
"""

import asyncio
import random
import statistics
import time
from dataclasses import dataclass
from typing import Final

from bench.harness import kopf_comparison
from bench.harness.kopf_comparison import Setup
from bench.harness.machine import cpu_seconds, rss_mib
from bench.pocketid import pocketid
from moorage.core.meta import Key
from moorage.kube.client import Client, follow
from moorage.kube.config import load_kubeconfig
from moorage.kube.watch import scope
from moorage.pocketid.types.oidcclient import KIND

EDITS_PER_SECOND: Final = 5
P50: Final = "edit to Ready, p50"
P95: Final = "edit to Ready, p95"
CPU: Final = "operator CPU"
RSS: Final = "operator RSS"
UNITS: Final = {P50: "ms", P95: "ms", CPU: "%", RSS: "MiB"}


@dataclass(frozen=True)
class Edit:
    sent: float
    url: str


def measure_edits(setup: Setup, side: str, pid: int, edits: int) -> dict[str, float]:
    """Return the figures of UNITS. CPU is the operator's share of one core during the edits, and RSS is its peak."""
    cpu = cpu_seconds(pid)
    started = time.monotonic()
    latencies = asyncio.run(edit_clients(setup, side, edits, "quiet"))
    share = (cpu_seconds(pid) - cpu) / (time.monotonic() - started) * 100

    return {P50: statistics.median(latencies), P95: p95(latencies), CPU: share, RSS: rss_mib(pid, peak=True)}


def p95(latencies: list[float]) -> float:
    return statistics.quantiles(latencies, n=20, method="inclusive")[-1]


async def edit_clients(setup: Setup, side: str, edits: int, phase: str) -> list[float]:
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
