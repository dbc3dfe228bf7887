"""Ready OIDC clients per CPU-second of the operator, compared with a minimal and a full kopf operator.

A fake Pocket-ID (tests/fakes/pocketid) and the API server run in separate processes. Logos are disabled because they
would add a call and a download per client on every side. Each client takes one POST to create it, another for its first
secret and one read. In Kubernetes it takes a finalizer, a Secret, one status write and two Events. Moorage and the full
peer also probe the instance, list the existing clients, watch the Secrets and write a verdict.

See harness/kopf_comparison.py for the measurement, and profiles/operators.md for the profile.
"""

import asyncio
import base64
import json
import urllib.request
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.fakes.pocketid import API_KEY
from tests.real.ports import free_port

from bench.harness import kopf_comparison, subprocesses
from bench.harness.kopf_comparison import FULL, MINIMAL, WORKING, Comparison, Setup
from bench.harness.plan import Plan
from bench.harness.servers import ApiServer, create_namespace, embedded_server
from bench.harness.table import Row
from moorage.core.meta import JsonObject, Key
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import SECRETS
from moorage.pocketid import SYSTEM
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND as CLIENT


def measure(plan: Plan) -> list[Row]:
    """Compare the three operators."""
    return kopf_comparison.rows(plan, CLIENTS, prepared)


# --- initial state


@contextmanager
def prepared(folder: Path, count: int, side: str) -> Iterator[Setup]:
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
        setup = Setup(api, count, folder, environment, lambda: _work(url, count))
        create_namespace(api, side)
        asyncio.run(_prepare(setup, side))
        yield setup


async def _prepare(setup: Setup, side: str) -> None:
    url = setup.environment["BENCH_POCKETID"]
    async with Client(load_kubeconfig(str(setup.api.kubeconfig))) as client:
        await kopf_comparison.install_crds(client, *SYSTEM.kinds)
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
    kind=CLIENT,
    controllers="moorage.pocketid.instance.controller moorage.pocketid.oidcclient.controller",
    peers={MINIMAL: Path(__file__).with_name("peer_kopf.py"), FULL: Path(__file__).with_name("peer_kopf_full.py")},
    build=build_client,
    plural="OIDC clients",
    resync=120.0,
    work=("finalizer", "client", "client secret", "Secret", "Ready", "Event ClientCreated", "Event SecretCreated"),
    checks=("instance probe", "name lookup", WORKING),
)


# --- the fake's journal


def _work(url: str, count: int) -> dict[str, int]:
    """Count the operator's work. One probe or one list serves all `count` clients."""
    requests = journal(url)
    return {
        "client": requests["POST", "clients"],
        "client secret": sum(
            requests[method, route] for method, route in requests if method == "POST" and route.endswith("/secrets")
        ),
        "instance probe": count if requests["GET", "version/current"] else 0,
        "name lookup": count if requests["GET", "clients"] else 0,
    }


def journal(url: str) -> Counter[tuple[str, str]]:
    """Count requests by method and route."""
    with urllib.request.urlopen(f"{url}/_fake/journal") as response:
        entries: list[dict[str, Any]] = json.load(response)["entries"]
    return Counter((entry["method"], entry["route"]) for entry in entries)


def clear_journal(url: str) -> None:
    urllib.request.urlopen(urllib.request.Request(f"{url}/_fake/journal", method="DELETE")).close()
