"""Memory that 5,000 unrelated Secrets of 50 kB add to `moorage run`, with all controllers, on kube-apiserver.

Every second Secret repeats its contents in the annotation that `kubectl apply` writes. Each figure is the operator's
peak RSS minus its peak on the empty cluster: after it watched the Secrets being created, after a restart of
kube-apiserver made it list them again, and after its own restart.
"""

import asyncio
import base64
import json
import os
import signal
import sys
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.real.ports import free_port
from tests.real.process import Command, Process

from bench.harness import kopf_comparison, subprocesses
from bench.harness.machine import rss_mib
from bench.harness.plan import Plan
from bench.harness.servers import NAMESPACE, ApiServer, create_namespace, kube_apiserver
from bench.harness.table import Row, format_number, spread
from moorage.app.systems import KINDS
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import SECRETS

SIZE = 50_000
GOAL_MIB = 30


def measure(plan: Plan) -> list[Row]:
    """Measure each figure once, because memory use is stable."""
    count, peaks = plan.count(5000), {}
    with kube_apiserver(plan, plan.folder / "peer") as api:
        asyncio.run(_install(api))
        with _operator(api, plan.folder / "first") as process:
            empty = _peak(process)
            _create(api, count)
            peaks["created while it runs"] = _peak(process)
            if api.processes:
                create_namespace(api, "later")  # a watch at the store's latest revision could be resumed
                with _restarted(api.processes[-1], plan.folder / "peer"):
                    process.wait_until(lambda: _has_relisted(process), limit=120)
                    peaks["after a relist"] = _peak(process)
                    peaks["at its start"] = _peak_at_start(api, plan.folder / "second")
            else:
                peaks["at its start"] = _peak_at_start(api, plan.folder / "second")
    return [_row(f"operator RSS added by {count} unrelated Secrets, {when}", peaks[when], empty) for when in peaks]


def _row(label: str, peak: float, empty: float) -> Row:
    added = peak - empty
    figures = (f"{format_number(peak)} MiB", f"{format_number(empty)} MiB (no Secrets)", f"{format_number(added)} MiB")
    return Row(label, *figures, f"< {GOAL_MIB} MiB", added < GOAL_MIB, {"added": spread([added], "MiB")})


async def _install(api: ApiServer) -> None:
    async with Client(load_kubeconfig(str(api.kubeconfig))) as client:
        await kopf_comparison.install_crds(client, *KINDS)


@contextmanager
def _operator(api: ApiServer, folder: Path) -> Iterator[Process]:
    folder.mkdir()
    address = f"127.0.0.1:{free_port()}"
    argv = [sys.executable, "-m", "moorage.cli", "run", "--no-webhooks", "--no-leader-elect"]
    argv += ["--kubeconfig", str(api.kubeconfig), "--health-bind", address, "--metrics-bind", address]
    process = Command("operator", argv, folder, subprocesses.ENVIRONMENT).start()
    try:
        process.wait_until(lambda: _is_ready(address), limit=120)
        yield process
    finally:
        process.stop()


def _is_ready(address: str) -> bool:
    try:
        urllib.request.urlopen(f"http://{address}/readyz", timeout=5).close()
    except OSError:
        return False
    return True


def _peak(process: Process) -> float:
    for _ in range(3):  # one quiet second may be a wait for the API server
        kopf_comparison.wait_until_idle(process.pid)
    return rss_mib(process.pid, peak=True)


def _peak_at_start(api: ApiServer, folder: Path) -> float:
    with _operator(api, folder) as process:
        return _peak(process)


def _create(api: ApiServer, count: int) -> None:
    data = {"payload": base64.b64encode(os.urandom(SIZE)).decode()}
    applied = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps({"data": data})}
    numbers = iter(range(count))

    async def create(client: Client) -> None:
        for number in numbers:
            meta = {"name": f"unrelated-{number}", "namespace": NAMESPACE, "annotations": applied if number % 2 else {}}
            await client.create(SECRETS, {"metadata": meta, "data": data})

    async def create_all() -> None:
        async with Client(load_kubeconfig(str(api.kubeconfig))) as client:
            await asyncio.gather(*(create(client) for _ in range(8)))

    asyncio.run(create_all())


@contextmanager
def _restarted(server: Process, folder: Path) -> Iterator[None]:
    """Restart kube-apiserver, which then refuses to resume a watch at an earlier revision."""
    argv = Path(f"/proc/{server.pid}/cmdline").read_text().split("\0")[:-1]
    os.kill(server.pid, signal.SIGKILL)
    server.stop()
    restarted = Command("kube-apiserver-restarted", argv, folder).start()
    try:
        yield
    finally:
        restarted.stop()


def _has_relisted(operator: Process) -> bool:
    return any("listing again" in line and "secrets" in line for line in operator.tail(10_000).splitlines())
