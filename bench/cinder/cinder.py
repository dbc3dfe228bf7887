"""The operator's writes, CPU time and memory with 50 and 500 Cinder backends, half NFS and half RBD, with migration on.

The operator runs both Cinder controllers against the embedded API server, each in its own process. The benchmark acts as
the kubelet: it completes Jobs and rollouts, and responds for the API and for the monitor in each volume pod. Attaching
counts CPU time from the first create until the Cinder lists every service as ready. The steady state is the next 30
seconds, in which each backend is reconciled and its monitor polled twice. Writes are read from the server's audit log.
"""

import asyncio
import json
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from bench.cinder import cinder_cluster
from bench.cinder.cinder_cluster import CINDER_KEY
from bench.harness import kopf_comparison, subprocesses
from bench.harness.machine import cpu_seconds, rss_mib
from bench.harness.plan import Plan
from bench.harness.servers import NAMESPACE, embedded_server
from bench.harness.table import Row, format_number, paired, spread
from moorage.app.wait.watch import until
from moorage.cinder import SYSTEM
from moorage.cinder.types.backend import KIND as BACKEND
from moorage.cinder.types.service import KIND as CINDER
from moorage.core import conditions
from moorage.core.meta import Key
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig

STEADY_SECONDS = 30.0
MAX_GROWTH = 1.15
MAX_RSS_MIB = 200
_CONTROLLERS = "moorage.cinder.service.controller moorage.cinder.backend.controller"


@dataclass(frozen=True)
class Run:
    """The results of one run. CPU times are milliseconds per backend, and writes are counted by resource."""

    attach_cpu: float
    steady_cpu: float
    steady_polls: int
    steady_writes: Counter[str]
    edit_writes: Counter[str]
    rss: float


def measure(plan: Plan) -> list[Row]:
    """Run both sizes in turn, each on a fresh server and operator."""
    few, many = plan.count(50), plan.count(500)
    rounds = range(plan.long_repetitions)
    pairs = [(run_once(plan.folder / f"few-{n}", few), run_once(plan.folder / f"many-{n}", many)) for n in rounds]
    small, large = [pair[0] for pair in pairs], [pair[1] for pair in pairs]
    deployments = spread([run.edit_writes["deployments"] for run in small])
    edit = {name: spread([run.edit_writes[name] for run in small]) for name in sorted(small[0].edit_writes)}
    writes = spread([run.steady_writes.total() for run in (*small, *large)])
    most = max(writes.samples)
    polls = spread([run.steady_polls for run in large])
    rss = spread([run.rss for run in large], "MiB")

    def growth(phase: str, figure: Callable[[Run], float]) -> Row:
        low, high = spread([figure(run) for run in small], "ms"), spread([figure(run) for run in large], "ms")
        ratio = paired(high.samples, low.samples)
        label = f"operator CPU per Cinder backend, {phase}, at {many} backends against {few}"
        raw = {"ratio": ratio, f"{many} backends": high, f"{few} backends": low}
        return Row(label, *ratio.sides("ms"), str(ratio), f"<= {MAX_GROWTH} x", ratio.at_most(MAX_GROWTH), raw)

    return [
        Row(
            f"editing one of {few} Cinder backends: Deployments written",
            str(deployments),
            "-",
            str(deployments),
            "1",
            set(deployments.samples) == {1},
            edit,
        ),
        Row(
            "steady Cinder reconciles: writes to the API server",
            format_number(most),
            "-",
            format_number(most),
            "0",
            most == 0,
            {"writes": writes, f"monitor polls at {many}": polls},
        ),
        growth("attaching", lambda run: run.attach_cpu),
        growth(f"{STEADY_SECONDS:.0f} steady seconds", lambda run: run.steady_cpu),
        Row(
            f"peak RSS of the operator with {many} Cinder backends",
            str(rss),
            "-",
            str(rss),
            f"< {MAX_RSS_MIB} MiB",
            max(rss.samples) < MAX_RSS_MIB,
            {"RSS": rss},
        ),
    ]


def run_once(folder: Path, count: int) -> Run:
    with embedded_server(folder, cidr=cinder_cluster.service_network()) as api:
        return asyncio.run(_attach_and_edit(folder, api.kubeconfig, count))


async def _attach_and_edit(folder: Path, kubeconfig: Path, count: int) -> Run:
    ready = folder / "operator-ready"
    spec = {"kubeconfig": str(kubeconfig), "namespace": NAMESPACE, "ready": str(ready), "controllers": _CONTROLLERS}
    audit_log = folder / "data" / "audit.log"
    async with Client(load_kubeconfig(str(kubeconfig))) as client, asyncio.timeout(600):
        await kopf_comparison.install_crds(client, *SYSTEM.kinds)
        async with cinder_cluster.kubelet(client) as monitors:
            with subprocesses.serving("harness.operator", spec, folder, ready=ready) as operator:
                await cinder_cluster.create_cinder(client)
                await _until_ready(client, 0)
                await asyncio.to_thread(kopf_comparison.wait_until_idle, operator.pid)
                start = cpu_seconds(operator.pid)
                for number in range(count):
                    await client.create(BACKEND.resource, cinder_cluster.backend(number))
                await _until_ready(client, count)
                await asyncio.sleep(kopf_comparison.SETTLE_SECONDS)
                attached, offset, polls = cpu_seconds(operator.pid), audit_log.stat().st_size, monitors.total()

                await asyncio.sleep(STEADY_SECONDS)
                steady, steady_writes = cpu_seconds(operator.pid), _writes(audit_log, offset)
                steady_polls = monitors.total() - polls
                if steady_polls < count:
                    raise RuntimeError(f"only {steady_polls} of {count} backends were reconciled in the steady state")

                offset = audit_log.stat().st_size
                await _edit(client)
                await _until_ready(client, count)
                return Run(
                    attach_cpu=1000 * (attached - start) / count,
                    steady_cpu=1000 * (steady - attached) / count,
                    steady_polls=steady_polls,
                    steady_writes=steady_writes,
                    edit_writes=_writes(audit_log, offset),
                    rss=rss_mib(operator.pid, peak=True),
                )


async def _edit(client: Client) -> None:
    key = Key(NAMESPACE, cinder_cluster.backend(0)["metadata"]["name"])
    edited = await client.patch(BACKEND.resource, key, {"spec": {"extraOptions": {"reserved_percentage": "5"}}})
    async for obj in until(client, BACKEND.resource, key):
        status = (obj or {}).get("status") or {}
        if status.get("observedGeneration") == edited["metadata"]["generation"] and status["volumeService"]["ready"]:
            break
    await asyncio.sleep(kopf_comparison.SETTLE_SECONDS)


async def _until_ready(client: Client, count: int) -> None:
    async for cinder in until(client, CINDER.resource, CINDER_KEY):
        services = ((cinder or {}).get("status") or {}).get("volumeServices") or ()
        if (
            cinder
            and conditions.is_ready(cinder)
            and sum("volumes" in item for item in services if item["ready"]) == count
        ):
            return


def _writes(audit_log: Path, offset: int) -> Counter[str]:
    """Count writes by resource, without those of the benchmark's kubelet."""
    writes: Counter[str] = Counter()
    for entry in map(json.loads, audit_log.read_bytes()[offset:].splitlines()):
        parts = entry["path"].split(f"/namespaces/{NAMESPACE}/")[-1].split("/")
        name = "/".join(parts[::2])  # the resource and subresource, without the object's name
        if entry["verb"] not in ("get", "list", "watch") and name not in cinder_cluster.OWN_WRITES:
            writes[name] += 1
    return writes
