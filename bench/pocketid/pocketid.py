"""Ready OIDC clients per CPU-second of the operator, and the cost per minute of clients that are already Ready.

The baseline is a kopf operator that makes the same calls. A fake Pocket-ID (tests/fakes/pocketid) and the API server
run in separate processes. Logos are disabled because they would add a call and a download per client on both sides.
Each client takes one POST to create it, another for its first secret and one read. In Kubernetes it takes a finalizer,
a Secret, one status write and two Events.

The steady-state minute starts 75 s after the last client is Ready, so that it includes every client's resync (they were
created together and resync every 120 s). It reports the operator's CPU time, the requests logged by the fake and the
revisions added to the API server's store.

See profiles/operators.md for the profile.
"""

from __future__ import annotations

import asyncio
import base64
import json
import time
import urllib.request
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.fakes.pocketid import API_KEY
from tests.real.ports import free_port

from bench.harness import kopf_comparison, subprocesses
from bench.harness.kopf_comparison import SIDES, Comparison, Setup
from bench.harness.machine import cpu_seconds
from bench.harness.plan import Plan
from bench.harness.servers import ApiServer, create_namespace, embedded_server
from bench.harness.table import Row, format_number, spread
from moorage.core.meta import JsonObject, Key
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import SECRETS
from moorage.pocketid import KINDS
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND as CLIENT

STEADY_CLIENTS = 500
WAIT_SECONDS = 75.0
"""Between the last client becoming Ready and the measured minute."""
MINUTE = 60.0
PAGE_SIZE = 100


def measure(plan: Plan) -> list[Row]:
    """Run the comparison, then measure the steady-state minute."""
    return [
        kopf_comparison.row(plan, CLIENTS, plan.count(1000), _repetition),
        *steady(plan, plan.count(STEADY_CLIENTS)),
    ]


def _repetition(plan: Plan, folder: Path, count: int, order: tuple[str, ...]) -> dict[str, float]:
    rates = {}
    for side in order:  # one fake per side, so neither lists the other's clients
        with _setup(folder / side, count, side) as setup:
            rates[side] = kopf_comparison.run(plan, CLIENTS, setup, side)
    return rates


def steady(plan: Plan, count: int) -> list[Row]:
    side = SIDES[0]
    with (
        _setup(plan.folder / "steady", count, side) as setup,
        kopf_comparison.operator(plan, CLIENTS, setup, side) as process,
    ):
        asyncio.run(kopf_comparison.converge(CLIENTS, setup, side))
        initial_requests = _journal(setup)
        time.sleep(WAIT_SECONDS)
        _clear_journal(setup)
        cpu, revision = cpu_seconds(process.pid), setup.api.stats()["revision"]
        time.sleep(MINUTE)
        share = (cpu_seconds(process.pid) - cpu) / MINUTE * 100
        writes, steady_requests = setup.api.stats()["revision"] - revision, _journal(setup)
    pages = -(-count // PAGE_SIZE)
    per_client = (
        sum(
            calls
            for (method, path), calls in initial_requests.items()
            if path != "/api/oidc/clients" or method == "POST"
        )
        / count
    )
    request_count = sum(steady_requests.values())
    cpu_share, label = spread([share], "%"), f"{count} Ready clients, one minute that includes their resync"
    return [
        Row("Pocket-ID requests for each client until it is Ready", format_number(per_client), "", format_number(per_client), "<= 3",
            per_client < 3.05, {"requests": spread([per_client])}),
        Row(f"{label}: CPU", str(cpu_share), "", str(cpu_share), "< 2 %", share < 2, {"share of a core": cpu_share}),
        Row(f"{label}: requests to Pocket-ID", format_number(request_count), "", f"{request_count} for {pages} pages and the version",
            f"<= {pages + 1}", request_count <= pages + 1, {"requests": spread([request_count])}),
        Row(f"{label}: writes to the API server", format_number(writes), "", format_number(writes), "0", writes == 0,
            {"writes": spread([writes])}),
    ]  # fmt: skip


# --- initial state


@contextmanager
def _setup(folder: Path, count: int, side: str) -> Iterator[Setup]:
    """Start an empty fake, and an API server with the CRDs and an instance."""
    with embedded_server(folder) as api, prepared_setup(api, folder / "fake", count, side) as setup:
        yield setup


@contextmanager
def prepared_setup(api: ApiServer, folder: Path, count: int, side: str) -> Iterator[Setup]:
    """Start an empty fake, and create the CRDs and an instance in the side's namespace."""
    port = free_port()
    folder.mkdir(parents=True)
    ready = folder / "fake-ready"
    url = f"http://127.0.0.1:{port}"
    with subprocesses.serving("pocketid.pocketid_fake", {"port": port, "ready": str(ready)}, folder, ready=ready):
        environment = {"BENCH_POCKETID": url, "BENCH_API_KEY": API_KEY, "AUTOGENERATE_LOGOS": "false"}
        setup = Setup(api, count, folder, environment)
        create_namespace(api, side)
        asyncio.run(_prepare(setup, side))
        yield setup


async def _prepare(setup: Setup, side: str) -> None:
    url = setup.environment["BENCH_POCKETID"]
    async with Client(load_kubeconfig(str(setup.api.kubeconfig))) as client:
        await kopf_comparison.install_crds(client, *KINDS)
        key = {"name": "key", "namespace": side}
        await client.create(SECRETS, {"metadata": key, "data": {"token": base64.b64encode(API_KEY.encode()).decode()}})
        spec = {"external": {"url": url, "apiKeySecretRef": {"name": "key", "key": "token"}}}
        await client.create(INSTANCE.resource, {"metadata": {"name": "pocketid", "namespace": side}, "spec": spec})
        now = {"lastTransitionTime": "2026-01-01T00:00:00Z", "reason": "Ready", "message": ""}
        status = {"url": url, "version": "2.14.0", "conditions": [{"type": "Ready", "status": "True", **now}]}
        await client.patch(INSTANCE.resource, Key(side, "pocketid"), {"status": status}, subresource="status")


def build_client(side: str, number: str) -> JsonObject:
    """Build a client with only the required fields."""
    name = f"{side}-{number}"
    return {
        "apiVersion": CLIENT.resource.api_version,
        "kind": CLIENT.kind,
        "metadata": {"name": name, "namespace": side},
        "spec": {"callbackUrls": [f"https://{name}.example.org/callback"]},
    }


CLIENTS = Comparison(
    CLIENT,
    "moorage.pocketid.instance.controller moorage.pocketid.oidcclient.controller",
    Path(__file__).with_name("peer_kopf_pocketid.py"),
    build_client,
    "OIDC clients",
    1.3,
)


# --- the fake's journal


def _journal(setup: Setup) -> Counter[tuple[str, str]]:
    """Count requests by method and route."""
    with urllib.request.urlopen(f"{setup.environment['BENCH_POCKETID']}/_fake/journal") as response:
        entries: list[dict[str, Any]] = json.load(response)["entries"]
    return Counter((entry["method"], entry["route"]) for entry in entries)


def _clear_journal(setup: Setup) -> None:
    url = f"{setup.environment['BENCH_POCKETID']}/_fake/journal"
    urllib.request.urlopen(urllib.request.Request(url, method="DELETE")).close()
