"""The operator's CPU time while nothing changes, compared with release 0.4.0, which had no health verdicts.

Both sources run at the same time, each with its own servers, so that the machine's noise affects both. The LDAP backends
use a real OpenLDAP over TLS, and the OIDC backends a simulated provider over TLS. Both have a stub Keystone, and are
measured for one probe interval. The other two workloads are the steady states of the benchmarks `cinder` and `pocketid`.
"""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path

from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp

from bench.cinder import cinder
from bench.harness import commits, kopf_comparison, subprocesses
from bench.harness.machine import cpu_seconds
from bench.harness.plan import Plan
from bench.harness.servers import ApiServer
from bench.harness.table import Row, paired
from bench.keystone import converge, sign_on
from bench.pocketid import pocketid
from moorage.core.meta import JsonObject

BASELINE = "681f8c6"
MAX_GROWTH = 1.1
PROBE_INTERVAL = 120.0


def measure(plan: Plan) -> list[Row]:
    roots = {"ours": subprocesses.ROOT, "baseline": commits.extract(BASELINE, plan.folder / "checkout")}

    rows = []
    for index, (label, (_, full_count)) in enumerate(WORKLOADS.items()):
        count = plan.count(full_count)
        pairs = []
        for round_ in range(plan.long_repetitions):
            runs = [
                _start(root, label, plan.folder / f"{side}-{index}-{round_}", count) for side, root in roots.items()
            ]
            pairs.append([subprocesses.result(run) for run in runs])

        ratio = paired(*zip(*pairs, strict=True))
        title = f"steady CPU with {count} {label}, against 0.4.0"
        met = ratio.at_most(MAX_GROWTH)
        rows.append(Row(title, *ratio.sides("%"), str(ratio), f"<= {MAX_GROWTH} x", met, {"ratio": ratio}))
    return rows


def _start(root: Path, label: str, folder: Path, count: int) -> subprocess.Popen[str]:
    argv = subprocesses.argv("runtime.steady", {"label": label, "folder": str(folder), "count": count})
    return subprocess.Popen(argv, cwd=subprocesses.ROOT, env=commits.using(root), stdout=subprocess.PIPE, text=True)


def _ldap_backends(folder: Path, count: int) -> float:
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
            converge.prepared(folder, count, comparison, bind) as setup,
            kopf_comparison.operator(Plan(folder), comparison, setup, "ours") as operator,
        ):
            asyncio.run(kopf_comparison.converge(comparison, setup, "ours"))
            return _share_of_a_core(operator.pid, setup.api)


def _share_of_a_core(pid: int, api: ApiServer) -> float:
    time.sleep(PROBE_INTERVAL / 4)  # so that the window holds each backend's second probe

    cpu = cpu_seconds(pid)
    revision = api.stats()["revision"]
    time.sleep(PROBE_INTERVAL)

    if api.stats()["revision"] != revision:
        raise RuntimeError("a steady reconcile wrote to the API server")
    return 100 * (cpu_seconds(pid) - cpu) / PROBE_INTERVAL


def _oidc_backends(folder: Path, count: int) -> float:
    async def run() -> float:
        async with sign_on.ready_backends(folder, count) as (pid, api):
            return await asyncio.to_thread(_share_of_a_core, pid, api)

    return asyncio.run(run())


def _cinder_backends(folder: Path, count: int) -> float:
    seconds = cinder.run_once(folder, count).steady_cpu * count / 1000
    return 100 * seconds / cinder.STEADY_SECONDS


def _oidc_clients(folder: Path, count: int) -> float:
    rows = pocketid.steady(Plan(folder), count)
    return next(row.raw["share of a core"].median for row in rows if "share of a core" in row.raw)


WORKLOADS = {
    "LDAP backends": (_ldap_backends, 100),
    "OIDC backends": (_oidc_backends, 20),
    "Cinder backends": (_cinder_backends, 100),
    "OIDC clients": (_oidc_clients, 1000),
}
"""Each function returns the operator's share of a core, in percent."""


if __name__ == "__main__":
    spec = json.loads(sys.argv[1])
    workload, _ = WORKLOADS[spec["label"]]
    sys.stdout.write(json.dumps(workload(Path(spec["folder"]), spec["count"])))
