"""Admission reviews per second over TLS, with 32 connections and 200 sibling backends in the cache.

The webhook server is an operator with no controllers. It and the embedded API server run in separate processes. The
baseline is a recorded figure: the peer's Go webhook, which lists siblings from the API server for each review, handled
980 reviews/s on two such cores. Its p99 was not recorded.
"""

import asyncio
import json
import uuid
from typing import Any

from tests.real.certificates import Authority
from tests.real.ports import free_port

from bench.harness import subprocesses
from bench.harness.kopf_comparison import OURS, install_crds
from bench.harness.machine import cpu_seconds
from bench.harness.plan import Plan
from bench.harness.servers import ApiServer, create_namespace, embedded_server
from bench.harness.table import Row, Spread, format_number, spread
from bench.harness.target import Target
from bench.keystone.converge import backend
from moorage.keystone import SYSTEM
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig

PEER_RATE = 980.0
SIBLINGS = 200
CONNECTIONS = 32


def measure(plan: Plan) -> list[Row]:
    """Measure validating and defaulting reviews."""
    folder, port = plan.folder, free_port()
    authority = Authority()
    certificate, key = authority.issue(folder, "server")
    certificate.rename(folder / "tls.crt")
    key.rename(folder / "tls.key")
    (folder / "ca.crt").write_bytes(authority.pem)
    target = Target("127.0.0.1", port, authority=str(folder / "ca.crt"))
    with embedded_server(folder / "api") as api:
        asyncio.run(_create_siblings(api))
        spec = {
            "kubeconfig": str(api.kubeconfig),
            "bind": f"127.0.0.1:{port}",
            "certificates": str(folder),
            "siblings": SIBLINGS,
            "ready": str(folder / "ready"),
        }
        with subprocesses.serving("keystone.webhooks", spec, folder, ready=folder / "ready") as process:
            return [_row(plan, target, process.pid, mode) for mode in ("validate", "mutate")]


def _row(plan: Plan, target: Target, pid: int, mode: str) -> Row:
    runs = []
    for round_ in range(-1, plan.repetitions):
        before = cpu_seconds(pid)
        run = subprocesses.run("harness.load", _load_spec(target, mode, plan.seconds if round_ >= 0 else 1.0))
        if run["failed"]:
            raise RuntimeError(run["first_error"])
        if round_ >= 0:
            runs.append(
                run | {"rate": run["done"] / run["seconds"], "by_cpu": run["done"] / (cpu_seconds(pid) - before)}
            )
    rate, p99 = spread([run["rate"] for run in runs]), spread([run["p99"] for run in runs], "ms")
    raw: dict[str, Spread] = {
        "reviews/s": rate,
        "p50": spread([run["p50"] for run in runs], "ms"),
        "p99": p99,
        "reviews/CPU-s of the server": spread([run["by_cpu"] for run in runs]),
    }
    has_goal = mode == "validate"
    return Row(
        f"reviews over TLS ({mode}), {CONNECTIONS} connections, {SIBLINGS} siblings",
        f"{rate}/s, p99 {p99}",
        f"{format_number(PEER_RATE)}/s (recorded)",
        f"{format_number(rate.median / PEER_RATE)} x",
        ">= 3 x" if has_goal else "-",
        rate.median >= 3 * PEER_RATE if has_goal else None,
        raw,
    )


def _load_spec(target: Target, mode: str, seconds: float) -> dict[str, Any]:
    admission = next(item for item in SYSTEM.admissions if item.kind is BACKEND)
    rt = BACKEND.resource
    obj = backend(OURS, "@@@@@@@@")
    if mode == "validate":
        obj = admission.default(json.loads(json.dumps(obj)))
    request = {
        "uid": str(uuid.uuid4()),
        "kind": {"group": rt.group, "version": rt.version, "kind": rt.kind},
        "resource": {"group": rt.group, "version": rt.version, "resource": rt.plural},
        "name": obj["metadata"]["name"],
        "namespace": OURS,
        "operation": "CREATE",
        "userInfo": {"username": "admin", "groups": ["system:masters"]},
        "object": obj,
        "oldObject": None,
        "dryRun": False,
    }
    review = {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request}
    path = admission.validate_path if mode == "validate" else admission.mutate_path
    amount = {"connections": CONNECTIONS, "seconds": seconds, "first": 50_000_000}
    return {"target": target.to_json(), "path": path, "body": json.dumps(review), **amount}


async def _create_siblings(api: ApiServer) -> None:
    """Create the CRDs and 200 backends in one namespace."""
    async with Client(load_kubeconfig(str(api.kubeconfig))) as client:
        await install_crds(client, KEYSTONE, BACKEND)
        await asyncio.to_thread(create_namespace, api, OURS)
        for number in range(SIBLINGS):
            await client.create(BACKEND.resource, backend(OURS, f"{number:08d}"))
