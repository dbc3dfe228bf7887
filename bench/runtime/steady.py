"""The operator's CPU time and memory while nothing changes, alone or compared with the commit of `--against`.

Two sources run at the same time, each with its own servers, so that the machine's noise affects both. The four
workloads also run at the same time, because they mostly wait.

The LDAP backends use a real OpenLDAP over TLS, and the OIDC backends a simulated provider over TLS. Both have a stub
Keystone, and are measured for one probe interval. The other two workloads are the steady states of the benchmarks
`cinder` and `resync`. Memory is the RSS at the end, or its peak for Cinder.
"""

import asyncio
import json
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from itertools import product
from pathlib import Path
from typing import NamedTuple

from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp

from bench.cinder import cinder
from bench.harness import commits, kopf_comparison, subprocesses
from bench.harness.machine import cpu_seconds, rss_mib
from bench.harness.plan import Plan
from bench.harness.servers import ApiServer
from bench.harness.table import Row, paired
from bench.keystone import converge, sign_on
from bench.pocketid import resync
from moorage.core.meta import JsonObject

MAX_GROWTH = 1.1
PROBE_INTERVAL = 120.0


class Usage(NamedTuple):
    """The operator's share of a core in percent, and its resident memory in MiB."""

    cpu: float
    rss: float


def measure(plan: Plan) -> list[Row]:
    counts = {label: plan.count(full_count) for label, (_, full_count) in WORKLOADS.items()}
    found = _round([subprocesses.ROOT], counts, plan.folder)

    rows = []
    for (label, _), usage in found.items():
        result = f"{usage.cpu:.1f}% of a core, {usage.rss:.0f} MiB"
        rows.append(Row(f"steady CPU and memory with {counts[label]} {label}", result, "-", result, "-", None))
    return rows


def compare(plan: Plan, commit: str, pairs: int) -> list[Row]:
    """Compare the working tree with a commit."""
    roots = (subprocesses.ROOT, commits.extract(commit, plan.folder / "checkout"))
    for root in roots:
        commits.compile_sources(root)

    counts = {label: plan.count(full_count) for label, (_, full_count) in WORKLOADS.items()}
    rounds = [_round(roots, counts, plan.folder / f"round-{number}") for number in range(pairs)]

    rows = []
    for label, count in counts.items():
        ours, baseline = ([found[label, root] for found in rounds] for root in roots)
        rows += _rows(f"{count} {label}, against {commit}", ours, baseline)
    return rows


def _round(roots: Sequence[Path], counts: Mapping[str, int], folder: Path) -> dict[tuple[str, Path], Usage]:
    with ExitStack() as stack:  # after a failure, it waits for the other runs to stop their servers
        runs = {
            (label, root): stack.enter_context(_start(root, label, folder / str(index), counts[label]))
            for index, (label, root) in enumerate(product(counts, roots))
        }
        return {key: Usage(*subprocesses.result(run)) for key, run in runs.items()}


def _rows(workload: str, ours: Sequence[Usage], baseline: Sequence[Usage]) -> list[Row]:
    cpu = paired([run.cpu for run in ours], [run.cpu for run in baseline])
    rss = paired([run.rss for run in ours], [run.rss for run in baseline])
    met = cpu.at_most(MAX_GROWTH)
    return [
        Row(f"steady CPU with {workload}", *cpu.sides("%"), str(cpu), f"<= {MAX_GROWTH} x", met, {"ratio": cpu}),
        Row(f"RSS with {workload}", *rss.sides("MiB"), str(rss), "-", None, {"ratio": rss}),
    ]


def _start(root: Path, label: str, folder: Path, count: int) -> subprocess.Popen[str]:
    argv = subprocesses.argv("runtime.steady", {"label": label, "folder": str(folder), "count": count})
    return subprocess.Popen(argv, cwd=subprocesses.ROOT, env=commits.using(root), stdout=subprocess.PIPE, text=True)


def _ldap_backends(folder: Path, count: int) -> Usage:
    with corp(folder / "slapd", users=50) as directory:

        def backend(side: str, number: str) -> JsonObject:
            built = converge.backend(side, number)
            users = {"treeDN": f"ou=people,{CORP}", "nameAttribute": "uid", "idAttribute": "uid"}
            tls = {"caBundleSecretRef": {"name": "bind"}}
            built["spec"]["ldap"] |= {"url": directory.tls_url, "users": users, "tls": tls}
            return built

        comparison = replace(converge.BACKENDS, build=backend)
        bind = {"username": CORP_READER.encode(), "password": CORP_PASSWORD.encode(), "ca.crt": directory.authority.pem}
        with (
            converge.prepared(folder, count, "ours", comparison, bind) as setup,
            kopf_comparison.operator(Plan(folder), comparison, setup, "ours") as operator,
        ):
            asyncio.run(kopf_comparison.converge(comparison, setup, "ours"))
            return _usage(operator.pid, setup.api)


def _usage(pid: int, api: ApiServer) -> Usage:
    time.sleep(PROBE_INTERVAL / 4)  # so that the window holds each backend's second probe

    cpu = cpu_seconds(pid)
    revision = api.stats()["revision"]
    time.sleep(PROBE_INTERVAL)

    if api.stats()["revision"] != revision:
        raise RuntimeError("a steady reconcile wrote to the API server")
    return Usage(100 * (cpu_seconds(pid) - cpu) / PROBE_INTERVAL, rss_mib(pid))


def _oidc_backends(folder: Path, count: int) -> Usage:
    async def run() -> Usage:
        async with sign_on.ready_backends(folder, count) as (pid, api):
            return await asyncio.to_thread(_usage, pid, api)

    return asyncio.run(run())


def _cinder_backends(folder: Path, count: int) -> Usage:
    run = cinder.run_once(folder, count)
    seconds = run.steady_cpu * count / 1000
    return Usage(100 * seconds / cinder.STEADY_SECONDS, run.rss)


def _oidc_clients(folder: Path, count: int) -> Usage:
    figures = next(row.raw for row in resync.steady(Plan(folder), count) if "RSS" in row.raw)
    return Usage(figures["share of a core"].median, figures["RSS"].median)


WORKLOADS = {
    "LDAP backends": (_ldap_backends, 100),
    "OIDC backends": (_oidc_backends, 20),
    "Cinder backends": (_cinder_backends, 100),
    "OIDC clients": (_oidc_clients, 1000),
}
"""Each workload's function, and its number of objects at full scale."""


if __name__ == "__main__":
    spec = json.loads(sys.argv[1])
    workload, _ = WORKLOADS[spec["label"]]
    sys.stdout.write(json.dumps(workload(Path(spec["folder"]), spec["count"])))
