"""The baseline: a small kopf operator that makes the same writes as Moorage and no unnecessary reads.

It adds kopf's finalizer (by having a deletion handler), creates the domain over HTTP, patches the status once with the
same conditions and emits one Event. It does less work than Moorage: it gets one token, checks nothing before creating
and probes no directory.

    BENCH_KEYSTONE=http://ADDRESS:5000/v3 kopf run --namespace NAMESPACE bench/keystone/peer_kopf.py
"""

from __future__ import annotations

import logging
import os
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import aiohttp
import kopf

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
    """Turn off work that Moorage does not do either: progress annotations and log lines posted as Events."""
    settings.persistence.finalizer = "moorage.internal/bench-peer"
    settings.persistence.progress_storage = kopf.AnnotationsProgressStorage()
    settings.posting.loggers = False
    # Without a limit, kopf sends 2,000 requests at once.
    settings.queueing.worker_limit, settings.queueing.idle_timeout = 64, 0.2
    settings.posting.worker_limit, settings.posting.idle_timeout = 16, 0.2
    logging.getLogger("kopf.objects").setLevel(logging.WARNING)
    session = shared["session"] = aiohttp.ClientSession(os.environ["BENCH_KEYSTONE"].rstrip("/") + "/")
    async with session.post("auth/tokens", json=LOGIN) as response:
        shared["token"] = response.headers["X-Subject-Token"]
    Path(os.environ["BENCH_READY"]).write_text("{}")  # noqa: ASYNC240  once, before any work


@kopf.on.cleanup()
async def stop(**_: Any) -> None:
    """Close the session."""
    await shared["session"].close()


@kopf.on.create(GROUP, VERSION, PLURAL)
async def create(spec: Any, meta: Any, body: Any, patch: kopf.Patch, **_: Any) -> None:
    """Create the domain and report it in the status."""
    domain = {"name": spec["domain"]["name"], "enabled": True, "explicit_domain_id": meta["uid"].replace("-", "")}
    headers = {"X-Auth-Token": shared["token"]}
    async with shared["session"].post("domains", json={"domain": domain}, headers=headers) as response:
        response.raise_for_status()
        created = (await response.json())["domain"]
    now, generation = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ"), meta["generation"]
    patch.status["observedGeneration"] = generation
    patch.status["domainID"] = created["id"]
    patch.status["conditions"] = [
        {
            "type": type_,
            "status": "True",
            "reason": reason,
            "message": message,
            "observedGeneration": generation,
            "lastTransitionTime": now,
        }
        for type_, reason, message in (
            ("DomainReady", "DomainProvisioned", f"domain {created['name']!r} exists"),
            ("ConfigProjected", "ConfigProjected", "every replica runs this backend's configuration"),
            ("DirectoryReachable", "DirectoryAnswers", "the directory answers"),
            ("Ready", "AllReady", ""),
        )
    ]
    kopf.event(
        body, type="Normal", reason="DomainCreated", message=f"created domain {created['name']!r} (id {created['id']})"
    )


@kopf.on.delete(GROUP, VERSION, PLURAL)
async def delete(**_: Any) -> None:
    """Exists so that kopf adds its finalizer. The benchmark deletes nothing."""
