"""Ready backends per CPU-second of the operator process, compared with a minimal and a full kopf operator.

Each run starts an embedded API server and a stub Keystone in separate processes. The Keystone controller's work
(projection and rollout) is prepared in advance, so one reconcile makes a backend Ready. The directory refuses
connections, so a probe is one connection attempt, and the verdict comes from a user lookup through Keystone.

Every side adds a finalizer, creates the domain, writes the status and emits an Event. Moorage and the full peer also
check the rollout, probe the directory, look up a user and their groups, and report the results.

See harness/kopf_comparison.py for the measurement, and profiles/operators.md for the profile.
"""

import asyncio
import base64
import random
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from bench.harness import kopf_comparison, subprocesses
from bench.harness.kopf_comparison import FULL, MINIMAL, WORKING, Comparison, Setup
from bench.harness.plan import Plan
from bench.harness.servers import embedded_server
from bench.harness.table import Row
from moorage.core.meta import JsonObject, Key
from moorage.keystone import SYSTEM
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import DEPLOYMENTS, NAMESPACES, SECRETS, SERVICES

try:
    from moorage.keystone.backend_settings.render import Projected, RenderInputs, project
except ModuleNotFoundError:  # the baseline is release 0.9.0
    from moorage.keystone.backend.render import Projected, RenderInputs, project


def measure(plan: Plan) -> list[Row]:
    """Compare the three operators."""
    bind = {"username": b"cn=svc,dc=corp", "password": b"bind-password"}
    return kopf_comparison.rows(plan, BACKENDS, partial(prepared, comparison=BACKENDS, bind=bind))


@contextmanager
def prepared(folder: Path, count: int, side: str, comparison: Comparison, bind: dict[str, bytes]) -> Iterator[Setup]:
    """Start the servers, with a Keystone that already mounts the backends' files. `bind` is their Secret's data."""
    block = f"127.{random.randint(64, 95)}.{random.randint(0, 255)}"
    address = f"{block}.10"
    ready = folder / "keystone-ready"
    spec = {"address": address, "port": 5000, "ready": str(ready)}
    with (
        embedded_server(folder, cidr=f"{block}.0/24") as api,
        subprocesses.serving("keystone.stub_keystone", spec, folder, ready=ready) as keystone,
    ):
        environment = {"BENCH_KEYSTONE": f"http://{address}:5000/v3"}
        setup = Setup(api, count, folder, environment, partial(subprocesses.stats, keystone, ready))
        asyncio.run(_prepare(setup, side, address, comparison, bind))
        yield setup


def backend(side: str, number: str) -> JsonObject:
    """Build a backend whose directory refuses connections at once."""
    ldap = {
        "url": "ldap://127.0.0.1:1",
        "bindCredentialsSecretRef": {"name": "bind"},
        "suffix": "dc=corp",
        "users": {"treeDN": "ou=people,dc=corp"},
    }
    name = f"{side}-{number}"
    return {
        "apiVersion": BACKEND.resource.api_version,
        "kind": BACKEND.kind,
        "metadata": {"name": name, "namespace": side},
        "spec": {"keystoneRef": {"name": "keystone"}, "domain": {"name": name}, "type": "LDAP", "ldap": ldap},
    }


async def _prepare(setup: Setup, side: str, address: str, comparison: Comparison, bind: dict[str, bytes]) -> None:
    async with Client(load_kubeconfig(str(setup.api.kubeconfig))) as client:
        await kopf_comparison.install_crds(client, *SYSTEM.kinds)
        await client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": side}})
        await _create_keystone(client, side, address)
        await _create_secret(client, side, "bind", bind)
        backends = [comparison.build(side, f"{number:08d}") for number in range(setup.count)]
        await _create_deployment(client, side, backends, bind)


async def _create_keystone(client: Client, side: str, address: str) -> None:
    """Create the state that the Keystone controller would have produced, with its API up."""
    meta = {"name": "keystone", "namespace": side}
    ports = [{"port": 5000}]
    await client.create(SERVICES, {"metadata": meta, "spec": {"clusterIP": address, "ports": ports}})
    await _create_secret(client, side, "admin", {"password": b"admin-password"})
    spec = {
        "image": {"repository": "moorage/keystone", "tag": "30.0.0"},
        "deployment": {"replicas": 1},
        "database": {"embedded": {}},
        "bootstrap": {"adminPasswordSecretRef": {"name": "admin"}},
    }
    await client.create(KEYSTONE.resource, {"metadata": meta, "spec": spec})
    now = {"lastTransitionTime": "2026-01-01T00:00:00Z", "reason": "APIHealthy", "message": ""}
    status = {"conditions": [{"type": "KeystoneAPIReady", "status": "True", **now}]}
    await client.patch(KEYSTONE.resource, Key(side, "keystone"), {"status": status}, subresource="status")


async def _create_secret(client: Client, side: str, name: str, data: dict[str, bytes]) -> None:
    encoded = {key: base64.b64encode(value).decode() for key, value in data.items()}
    await client.create(SECRETS, {"metadata": {"name": name, "namespace": side}, "data": encoded})


async def _create_deployment(client: Client, side: str, backends: list[JsonObject], bind: dict[str, bytes]) -> None:
    """Create a rolled-out Deployment that mounts every backend's files."""
    files: dict[str, bytes] = {}
    for item in backends:
        result = project(BACKEND.parse(item), RenderInputs({"bind": bind}))
        assert isinstance(result, Projected), result
        files |= result.files
    await _create_secret(client, side, "keystone-domains", files)
    labels = {"app": "keystone"}
    pod = {
        "containers": [{"name": "keystone", "image": "moorage/keystone:30.0.0"}],
        "volumes": [{"name": "domains", "secret": {"secretName": "keystone-domains"}}],
    }
    spec = {
        "replicas": 1,
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": pod},
    }
    deployment = await client.create(DEPLOYMENTS, {"metadata": {"name": "keystone", "namespace": side}, "spec": spec})
    counts = {"replicas": 1, "updatedReplicas": 1, "readyReplicas": 1}
    status = {"observedGeneration": deployment["metadata"]["generation"], **counts}
    await client.patch(DEPLOYMENTS, Key(side, "keystone"), {"status": status}, subresource="status")


BACKENDS = Comparison(
    kind=BACKEND,
    controllers="moorage.keystone.backend.controller",
    peers={MINIMAL: Path(__file__).with_name("peer_kopf.py"), FULL: Path(__file__).with_name("peer_kopf_full.py")},
    build=backend,
    plural="backends",
    resync=60.0,
    work=("finalizer", "domain", "Ready", "Event DomainCreated"),
    checks=("Event DirectoryProbeFailed", "user lookup", "group lookup", WORKING),
)
