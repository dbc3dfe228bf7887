"""Context managers for the API servers being compared: Moorage's, and kube-apiserver with an etcd that syncs to disk."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from tests.real.kubernetes import kubernetes, write_kubeconfig
from tests.real.process import Process

from bench.harness import subprocesses
from bench.harness.machine import cpu_seconds
from bench.harness.plan import Plan
from bench.harness.subprocesses import serving
from bench.harness.target import Target, from_kubeconfig

NAMESPACE = "bench"


@dataclass(frozen=True)
class ApiServer:
    """An API server. `processes` is empty if the benchmark did not start it."""

    name: str
    target: Target
    kubeconfig: Path
    processes: tuple[Process, ...] = ()
    ready: Path = field(default_factory=Path)

    def cpu(self) -> float:
        """Return the CPU seconds that its processes have used."""
        return sum(cpu_seconds(process.pid) for process in self.processes)

    def stats(self) -> dict[str, Any]:
        """Return the embedded server's commit count and revision."""
        return subprocesses.stats(self.processes[0], self.ready)


@contextmanager
def embedded_server(folder: Path, **options: Any) -> Iterator[ApiServer]:
    """Run the embedded API server with its data in `folder`. `options` are passed to `serve.py`."""
    folder.mkdir(parents=True, exist_ok=True)
    ready, kubeconfig = folder / "ready", folder / "kubeconfig"
    spec = {"data": str(folder / "data"), "kubeconfig": str(kubeconfig), "ready": str(ready), **options}
    with serving("harness.serve", spec, folder, ready=ready) as process:
        api = ApiServer("ours", from_kubeconfig(kubeconfig), kubeconfig, (process,), ready)
        create_namespace(api)
        yield api


@contextmanager
def kube_apiserver(plan: Plan, folder: Path) -> Iterator[ApiServer]:
    """Run kube-apiserver and etcd, or use the server at `plan.peer_url`."""
    folder.mkdir(parents=True, exist_ok=True)
    if plan.peer_url:
        url = urlsplit(plan.peer_url)
        kubeconfig = write_kubeconfig(folder / "kubeconfig", plan.peer_url, plan.peer_token)
        api = ApiServer("peer", Target(url.hostname or "", url.port or 443, token=plan.peer_token), kubeconfig)
        create_namespace(api)
        yield api
        return
    with kubernetes(folder, controllers="", fsync=True) as cluster:
        api = ApiServer("peer", from_kubeconfig(cluster.kubeconfig), cluster.kubeconfig, cluster.processes)
        create_namespace(api)
        yield api


def create_namespace(api: ApiServer, name: str = NAMESPACE) -> None:
    """Ensure that the namespace to write to exists."""
    body = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
    spec = {
        "target": api.target.to_json(),
        "path": "/api/v1/namespaces",
        "body": json.dumps(body),
        "connections": 1,
        "count": 1,
    }
    result = subprocesses.run("harness.load", spec)
    if result["failed"] and " 409 " not in result["first_error"]:
        raise RuntimeError(result["first_error"])


def config_maps(api: ApiServer, prefix: str, **amount: Any) -> dict[str, Any]:
    """Return load generator settings for creating 1 KB ConfigMaps."""
    body = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": f"{prefix}-@@@@@@@@", "namespace": NAMESPACE},
        "data": {"payload": "x" * 1024},
    }
    path = f"/api/v1/namespaces/{NAMESPACE}/configmaps"
    return {"target": api.target.to_json(), "path": path, "body": json.dumps(body), "connections": 64, **amount}
