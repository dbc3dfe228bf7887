"""The full baseline: a kopf operator that sends the requests that Moorage sends for a backend.

In addition to the minimal operator's work, it checks in kopf's indices that Keystone is up and mounts the backend's
file. It probes the directory, asks Keystone for a user and their groups, and writes the verdict together with Ready.
A timer repeats the checks at Moorage's intervals, and writes only a change.

It omits the work that causes no request here, such as rendering the file to compare it, and looking for conflicts
between backends. Its probe never binds, because the benchmark's directory refuses connections.
"""

import asyncio
from http import HTTPStatus
from typing import Any
from urllib.parse import urlsplit

import aiohttp
import kopf

from bench.harness.kopf_peers import RETRY_SECONDS, health, is_true, require
from bench.keystone.peer_shared import GROUP, PLURAL, VERSION, create_domain, report, request

RESYNC_SECONDS = 60.0
RESYNCS_PER_LOOKUP = 2
CONNECT_SECONDS = 5.0


@kopf.index(GROUP, VERSION, "keystones")
async def ready_keystones(name: str, status: Any, **_: Any) -> dict[str, bool]:
    return {name: True} if is_true(status, "KeystoneAPIReady") else {}


@kopf.index("apps", "v1", "deployments")
async def mounted_secrets(name: str, spec: Any, meta: Any, status: Any, **_: Any) -> dict[str, str]:
    """Index the Secret of domain files that each rolled-out Deployment mounts."""
    is_current = status.get("observedGeneration") == meta["generation"]
    if not is_current or not status.get("updatedReplicas") == status.get("readyReplicas") == spec["replicas"]:
        return {}

    volumes = {volume["name"]: volume for volume in spec["template"]["spec"]["volumes"]}
    return {name: volumes["domains"]["secret"]["secretName"]}


@kopf.index("v1", "secrets")
async def secret_keys(name: str, body: Any, **_: Any) -> dict[str, set[str]]:
    return {name: set(body.get("data", ()))}


@kopf.on.create(GROUP, VERSION, PLURAL)
async def create(spec: Any, meta: Any, body: Any, patch: kopf.Patch, **indices: Any) -> None:
    """Create the domain, check that it works, and report both in one status patch."""
    _require_rollout(spec, indices)
    probe_error = await _probe(spec["ldap"]["url"])
    domain = await create_domain(spec, meta, body)

    _report_probe(body, patch, domain, probe_error)
    patch.status["health"] = await _look_up_user(domain["id"])


@kopf.timer(GROUP, VERSION, PLURAL, interval=RESYNC_SECONDS, initial_delay=RESYNC_SECONDS)
async def resync(spec: Any, memo: kopf.Memo, status: Any, body: Any, patch: kopf.Patch, **indices: Any) -> None:
    """Restore a deleted domain, and repeat the checks."""
    if "domainID" not in status:
        return
    _require_rollout(spec, indices)

    try:
        domain = (await request("GET", f"domains/{status['domainID']}"))["domain"]
    except aiohttp.ClientResponseError as error:
        if error.status != HTTPStatus.NOT_FOUND:
            raise
        domain = await create_domain(spec, body["metadata"], body)

    probe_error = await _probe(spec["ldap"]["url"])
    is_reachable = not probe_error
    if is_reachable != is_true(status, "DirectoryReachable"):
        _report_probe(body, patch, domain, probe_error)

    memo["resyncs"] = memo.get("resyncs", 0) + 1
    if memo["resyncs"] % RESYNCS_PER_LOOKUP == 0:
        found = await _look_up_user(domain["id"])
        if found != status.get("health"):
            patch.status["health"] = found


def _require_rollout(spec: Any, indices: dict[str, Any]) -> None:
    keystone = spec["keystoneRef"]["name"]
    require(indices["ready_keystones"], keystone, "Keystone's API")
    require(indices["secret_keys"], spec["ldap"]["bindCredentialsSecretRef"]["name"], "the bind Secret")

    mounted = require(indices["mounted_secrets"], keystone, "a rollout")
    files = require(indices["secret_keys"], mounted, "the domain files")
    if f"keystone.{spec['domain']['name']}.conf" not in files:
        raise kopf.TemporaryError("Keystone does not mount the backend's file yet", delay=RETRY_SECONDS)


async def _probe(url: str) -> str:
    """Return the reason why the directory accepts no connection, or ""."""
    address = urlsplit(url)
    try:
        async with asyncio.timeout(CONNECT_SECONDS):
            _, writer = await asyncio.open_connection(address.hostname, address.port)
    except OSError as error:
        return f"{url}: {error.strerror or 'timed out'}"

    writer.close()
    return ""


def _report_probe(body: Any, patch: kopf.Patch, domain: Any, probe_error: str) -> None:
    report(body["metadata"], patch, domain, probe_error)
    if probe_error:
        kopf.event(body, type="Warning", reason="DirectoryProbeFailed", message=probe_error)


async def _look_up_user(domain_id: str) -> dict[str, Any]:
    """Return the backend's health."""
    try:
        users = (await request("GET", "users", params={"domain_id": domain_id, "name": "moorage-probe"}))["users"]
        if not users:
            return health("KeystoneLookup", "NoUserFound", "Keystone finds no directory user", works=False)
        await request("GET", f"users/{users[0]['id']}/groups")
    except aiohttp.ClientError as error:
        return health("KeystoneLookup", "LookupFailed", str(error), works=False)

    return health("KeystoneLookup", "UserFound", "Keystone finds a directory user", works=True)
