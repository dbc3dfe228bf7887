"""Collect redacted diagnostics from a cluster and write them to an archive."""

from __future__ import annotations

import io
import json
import platform
import tarfile
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from moorage import __version__
from moorage.app.resources.status import nothing_declared, states
from moorage.app.systems import KINDS
from moorage.core.meta import JsonObject, ResourceType, key_of
from moorage.core.redaction import redacted, without_secrets
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.errors import ApiError


def write_archive(out: Path, files: Mapping[str, str]) -> None:
    with tarfile.open(out, "w:gz") as archive:
        for name, text in sorted(files.items()):
            data = text.encode(errors="replace")
            entry = tarfile.TarInfo(f"moorage-support/{name}")
            entry.size, entry.mtime, entry.mode = len(data), int(time.time()), 0o600
            archive.addfile(entry, io.BytesIO(data))
    out.chmod(0o600)


async def collect(client: Client, namespace: str) -> tuple[dict[str, str], str]:
    """Return the files by name, and a warning if no resource was found."""
    facts = {"moorage": __version__, "python": platform.python_version(), "system": platform.platform()}
    found = await states(client, namespace)
    files = {
        "versions.json": _text({**facts, "server": await client.raw("GET", "/version")}),
        "status.json": _text([state.to_wire() for state in found]),
    }
    for resource in (*(kind.resource for kind in KINDS), *_collected()):
        try:
            listing = await client.list(resource, namespace)
        except ApiError as error:
            files[f"objects/{resource.plural}.error"] = redacted(str(error))
            continue
        files[f"objects/{resource.plural}.json"] = _text([_without_noise(item) for item in listing.items])
        if resource == resources.PODS:
            files |= await _logs(client, listing.items)
    return files, "" if found else await nothing_declared(client, namespace)


def _collected() -> tuple[ResourceType, ...]:
    return (
        resources.CORE_EVENTS,
        resources.DEPLOYMENTS,
        resources.REPLICA_SETS,
        resources.PODS,
        resources.JOBS,
        resources.CRON_JOBS,
        resources.SERVICES,
        resources.PVCS,
        resources.NETWORK_POLICIES,
    )


async def _logs(client: Client, pods: Sequence[JsonObject]) -> dict[str, str]:
    found: dict[str, str] = {}
    for pod in pods:
        key = key_of(pod)
        for container in (*(pod["spec"].get("initContainers") or ()), *pod["spec"]["containers"]):
            name = f"logs/{key.namespace}/{key.name}/{container['name']}.log"
            try:
                lines = [line async for line in client.logs(key, container=container["name"], tail=2000)]
                found[name] = redacted("\n".join(lines))
            except ApiError as error:
                found[name] = redacted(str(error))
    return found


def _without_noise(obj: JsonObject) -> JsonObject:
    meta = {name: value for name, value in obj["metadata"].items() if name != "managedFields"}
    notes = {k: v for k, v in (meta.get("annotations") or {}).items() if not k.endswith("last-applied-configuration")}
    meta.pop("annotations", None)
    return {**obj, "metadata": meta | ({"annotations": notes} if notes else {})}


def _text(value: Any) -> str:
    return json.dumps(without_secrets(value), ensure_ascii=False, indent=2, sort_keys=True)
