"""The full baseline: a kopf operator that sends the requests that Moorage sends for an OIDC client.

In addition to the minimal operator's work, it probes the instance, looks for an existing client of the same name,
watches the credentials Secrets and writes a verdict together with Ready. A timer compares each client with a list that
all of them share, at Moorage's interval.

It omits the work that causes no request here, such as looking for conflicts between resources and scheduling rotations.
"""

import asyncio
import time
from dataclasses import dataclass, field
from datetime import datetime
from itertools import count
from typing import Any

import aiohttp
import kopf

from bench.harness.kopf_peers import health, require
from bench.pocketid.peer_shared import (
    GROUP,
    PLURAL,
    VERSION,
    create_client,
    desired_client,
    issue_secret,
    request,
    update,
)

RESYNC_SECONDS = 120.0
NAME_LOOKUP_SECONDS = 10.0
"""As in Moorage, a list shows that a name is free only if it is at most this old, and newer than the resource."""
PAGE_SIZE = 100


@dataclass
class ClientList:
    """Pocket-ID's clients by name. Concurrent handlers share one fetch."""

    by_name: dict[str, Any] = field(default_factory=dict)
    fetched_at: float = 0.0
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)

    async def find(self, name: str, *, fetched_after: float) -> dict[str, Any] | None:
        async with self.lock:
            if self.fetched_at < fetched_after:
                started = time.time()
                self.by_name = await _list_clients()
                self.fetched_at = started
        return self.by_name.get(name)


async def _list_clients() -> dict[str, Any]:
    by_name = {}
    for number in count(1):
        page = await request("GET", f"api/oidc/clients?pagination[page]={number}&pagination[limit]={PAGE_SIZE}")
        by_name |= {client["name"]: client for client in page["data"]}
        if number >= page["pagination"]["totalPages"]:
            break
    return by_name


clients = ClientList()


@kopf.timer(GROUP, VERSION, "pocketidinstances", interval=RESYNC_SECONDS)
async def probe_instance(status: Any, patch: kopf.Patch, **_: Any) -> None:
    try:
        await request("GET", "api/version/current")
        found = health("Server", "ServerResponds", "Pocket-ID accepts the API key", works=True)
    except aiohttp.ClientError as error:
        found = health("Server", "Unreachable", str(error), works=False)

    if found != status.get("health"):
        patch.status["health"] = found


@kopf.index(GROUP, VERSION, "pocketidinstances")
async def working_instances(namespace: str, name: str, status: Any, **_: Any) -> dict[str, str]:
    return {namespace: name} if status.get("health", {}).get("verdict") == "Working" else {}


@kopf.index("v1", "secrets", labels={"managed-by": "bench-peer"})
async def secrets_by_owner(name: str, meta: Any, **_: Any) -> dict[str, str]:
    return {owner["uid"]: name for owner in meta["ownerReferences"]}


@kopf.on.create(GROUP, VERSION, PLURAL)
async def create(spec: Any, meta: Any, body: Any, patch: kopf.Patch, **indices: Any) -> None:
    """Adopt or create the client, store its secret, and report both in one status patch."""
    require(indices["working_instances"], meta["namespace"], "an instance")

    created_at = datetime.fromisoformat(meta["creationTimestamp"]).timestamp()
    client = await clients.find(meta["name"], fetched_after=max(created_at, time.time() - NAME_LOOKUP_SECONDS))
    if client is None:
        client = await create_client(spec, meta, body)

    await issue_secret(spec, meta, body, patch, client["id"])
    patch.status["health"] = _health(exists=True)


@kopf.timer(GROUP, VERSION, PLURAL, interval=RESYNC_SECONDS, initial_delay=RESYNC_SECONDS)
async def resync(spec: Any, meta: Any, status: Any, body: Any, patch: kopf.Patch, **indices: Any) -> None:
    """Report a deleted client, restore a deleted Secret and revert changed settings."""
    if "clientID" not in status:
        return
    require(indices["working_instances"], meta["namespace"], "an instance")

    # A list that is a whole interval old could predate the client.
    client = await clients.find(meta["name"], fetched_after=time.time() - RESYNC_SECONDS / 2)
    found = _health(exists=client is not None)
    if found != status.get("health"):
        patch.status["health"] = found
    if client is None:
        return

    if meta["uid"] not in indices["secrets_by_owner"]:
        await issue_secret(spec, meta, body, patch, client["id"])
    if _has_drifted(client, desired_client(meta, spec)):
        await update(spec=spec, meta=meta, body=body, patch=patch)


def _has_drifted(client: dict[str, Any], desired: dict[str, Any]) -> bool:
    """Pocket-ID returns `credentials` in another form than it accepts."""
    return any(client[name] != value for name, value in desired.items() if name != "credentials")


def _health(*, exists: bool) -> dict[str, Any]:
    return health("Registration", "Reconciled" if exists else "ClientNotFound", "", works=exists)
