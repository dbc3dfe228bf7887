"""The code that both kopf operators for backends share. Importing it registers their common handlers."""

import os
from pathlib import Path
from typing import Any

import aiohttp
import kopf

from bench.harness.kopf_peers import conditions, configure

GROUP, VERSION, PLURAL = "keystone.openstack.c5c3.io", "v1alpha1", "keystoneidentitybackends"
LOGIN = {
    "auth": {
        "identity": {
            "methods": ["password"],
            "password": {"user": {"name": "admin", "domain": {"name": "Default"}, "password": "admin-password"}},
        },
        "scope": {"project": {"name": "admin", "domain": {"name": "Default"}}},
    }
}
shared: dict[str, Any] = {}


@kopf.on.startup()
async def start(settings: kopf.OperatorSettings, **_: Any) -> None:
    """Configure kopf and log in."""
    configure(settings)

    session = shared["session"] = aiohttp.ClientSession(os.environ["BENCH_KEYSTONE"].rstrip("/") + "/")
    async with session.post("auth/tokens", json=LOGIN) as response:
        shared["token"] = response.headers["X-Subject-Token"]
    Path(os.environ["BENCH_READY"]).write_text("{}")  # noqa: ASYNC240  once, before any work


@kopf.on.cleanup()
async def stop(**_: Any) -> None:
    """Close the session."""
    await shared["session"].close()


async def request(method: str, path: str, **options: Any) -> Any:
    headers = {"X-Auth-Token": shared["token"]}
    async with shared["session"].request(method, path, headers=headers, **options) as response:
        response.raise_for_status()
        return await response.json()


async def create_domain(spec: Any, meta: Any, body: Any) -> dict[str, Any]:
    desired = {"name": spec["domain"]["name"], "enabled": True, "explicit_domain_id": meta["uid"].replace("-", "")}
    domain = (await request("POST", "domains", json={"domain": desired}))["domain"]

    message = f"created domain {domain['name']!r} (id {domain['id']})"
    kopf.event(body, type="Normal", reason="DomainCreated", message=message)
    return domain


def report(meta: Any, patch: kopf.Patch, domain: Any, probe_error: str = "") -> None:
    probe_reason = "AddressUnreachable" if probe_error else "DirectoryAnswers"
    patch.status["observedGeneration"] = meta["generation"]
    patch.status["domainID"] = domain["id"]
    patch.status["conditions"] = conditions(
        meta,
        ("DomainReady", True, "DomainProvisioned", f"domain {domain['name']!r} exists"),
        ("ConfigProjected", True, "ConfigProjected", "every replica runs this backend's configuration"),
        ("DirectoryReachable", not probe_error, probe_reason, probe_error or "the directory answers"),
        ("Ready", True, "AllReady", ""),
    )


@kopf.on.delete(GROUP, VERSION, PLURAL)
async def delete(**_: Any) -> None:
    """Exists so that kopf adds its finalizer. The benchmark deletes nothing."""
