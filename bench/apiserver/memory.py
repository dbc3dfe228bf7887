"""Resident memory of `moorage up` when idle, and with 20,000 objects compared with kube-apiserver holding as many."""

import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.real.process import Command

from bench.harness import subprocesses
from bench.harness.machine import cpu_seconds, rss_mib
from bench.harness.plan import Plan
from bench.harness.servers import ApiServer, config_maps, create_namespace, kube_apiserver
from bench.harness.table import Row, format_number, spread
from bench.harness.target import from_kubeconfig

IDLE_MIB = 150


def measure(plan: Plan) -> list[Row]:
    """Measure each figure once, because memory use is stable."""
    count = plan.count(20_000)
    with moorage_up(plan.folder / "up") as embedded:
        idle = _idle_rss(embedded)
        full = _rss_with_objects(embedded, count)
    with kube_apiserver(plan, plan.folder / "peer") as reference:
        peer_idle, peer_full, etcd = (0.0, 0.0, 0.0)
        if reference.processes:
            peer_idle = _idle_rss(reference)
            peer_full, etcd = _rss_with_objects(reference, count), rss_mib(reference.processes[0].pid)
    raw_idle = {"ours": spread([idle], "MiB"), "kube-apiserver, without controllers": spread([peer_idle], "MiB")}
    raw_full = {
        "ours": spread([full], "MiB"),
        "kube-apiserver": spread([peer_full], "MiB"),
        "its etcd": spread([etcd], "MiB"),
    }
    label = f"RSS of `moorage up` with {count} objects"
    ratio = f"{full / peer_full:.2f} x (plus etcd: {format_number(etcd)} MiB)" if peer_full else "-"
    return [
        Row(
            "RSS of `moorage up`, idle",
            _mib(idle),
            _mib(peer_idle),
            _mib(idle),
            f"< {IDLE_MIB} MiB",
            idle < IDLE_MIB,
            raw_idle,
        ),
        Row(
            label,
            _mib(full),
            _mib(peer_full),
            ratio,
            "< kube-apiserver",
            full < peer_full if peer_full else None,
            raw_full,
        ),
    ]


def _mib(value: float) -> str:
    return f"{format_number(value)} MiB"


@contextmanager
def moorage_up(folder: Path) -> Iterator[ApiServer]:
    """Run `moorage up` and yield it with all of its processes."""
    folder.mkdir(parents=True)
    kubeconfig = folder / "data" / "kubeconfig"
    argv = [sys.executable, "-m", "moorage.cli", "up", "--data", str(folder / "data")]
    process = Command("up", argv, folder, subprocesses.ENVIRONMENT).start()
    try:
        process.wait_until(lambda: "kubeconfig:" in process.tail())
        api = ApiServer("ours", from_kubeconfig(kubeconfig), kubeconfig, (process,))
        create_namespace(api)
        yield api
    finally:
        process.stop()


def _apiserver_pid(api: ApiServer) -> int:
    """Return the PID of the API server, which is the last process."""
    return api.processes[-1].pid


def _idle_rss(api: ApiServer) -> float:
    """Return the RSS once the process is idle, or after half a minute."""
    pid = _apiserver_pid(api)
    for _ in range(30):
        before = cpu_seconds(pid)
        time.sleep(1.0)
        if cpu_seconds(pid) - before < 0.1:
            break
    return rss_mib(pid)


def _rss_with_objects(api: ApiServer, count: int) -> float:
    run = subprocesses.run("harness.load", config_maps(api, "m", count=count))
    if run["done"] != count:
        raise RuntimeError(f"{api.name}: {run['failed']} creates refused: {run['first_error']}")
    return _idle_rss(api)
