"""Collect redacted diagnostics from a cluster and write them to an archive."""

import io
import json
import platform
import tarfile
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, NamedTuple

from moorage import __version__
from moorage.app.connection.selection import Named, read
from moorage.app.resources.status import nothing_declared, states
from moorage.app.resources.workload_labels import is_from_chart, labelled_owner
from moorage.app.systems import KINDS
from moorage.core.meta import JsonObject, Key, ResourceType, key_of, owners_of
from moorage.core.redaction import redacted, without_secrets
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.errors import ApiError

_OWNERS_FIRST: Final = (
    resources.DEPLOYMENTS,
    resources.REPLICA_SETS,
    resources.CRON_JOBS,
    resources.JOBS,
    resources.PODS,
    resources.SERVICES,
    resources.PVCS,
    resources.NETWORK_POLICIES,
    resources.CORE_EVENTS,
)


class Bundle(NamedTuple):
    """The files by name, the number of other objects by plural name, and a warning if no resource was found."""

    files: dict[str, str]
    left_out: dict[str, int]
    warning: str


def write_archive(out: Path, files: Mapping[str, str]) -> None:
    with tarfile.open(out, "w:gz") as archive:
        for name, text in sorted(files.items()):
            data = text.encode(errors="replace")
            entry = tarfile.TarInfo(f"moorage-support/{name}")
            entry.size, entry.mtime, entry.mode = len(data), int(time.time()), 0o600
            archive.addfile(entry, io.BytesIO(data))
    out.chmod(0o600)


async def collect(client: Client, namespace: str, *, named_pods: Sequence[Key] = ()) -> Bundle:
    """Collect Moorage's own objects and the named pods. A bundle is sent to others, so it has nothing else."""
    facts = {"moorage": __version__, "python": platform.python_version(), "system": platform.platform()}
    found = await states(client, namespace)
    files = {
        "versions.json": _text({**facts, "server": await client.raw("GET", "/version")}),
        "status.json": _text([state.to_wire() for state in found]),
    }

    further_pods = [await read(client, Named(resources.PODS, key)) for key in named_pods]
    ours = _Ownership({(state.kind, Key(state.namespace, state.name)) for state in found})
    ours.uids.update(pod["metadata"]["uid"] for pod in further_pods)
    left_out = {}

    for resource in (*(kind.resource for kind in KINDS), *_OWNERS_FIRST):
        try:
            listed = (await client.list(resource, namespace)).items
        except ApiError as error:
            files[f"objects/{resource.plural}.error"] = redacted(str(error))
            continue

        included = [item for item in listed if ours.claim(resource, item)]
        if others := len(listed) - len(included):
            left_out[resource.plural] = others

        if resource == resources.PODS:
            included = list({key_of(pod): pod for pod in (*included, *further_pods)}.values())
            files |= await _logs(client, included)
        files[f"objects/{resource.plural}.json"] = _text([_without_noise(item) for item in included])

    files["left-out.json"] = _text(left_out)
    return Bundle(files, left_out, "" if found else await nothing_declared(client, namespace))


@dataclass
class _Ownership:
    """The Moorage resources, and the UIDs of everything that has been found to belong to Moorage."""

    declared: set[tuple[str, Key]]
    uids: set[str] = field(default_factory=set)

    def claim(self, resource: ResourceType, obj: JsonObject) -> bool:
        """Return whether the object is ours, and remember it for its children and events."""
        is_ours = self._is_ours(resource, obj)
        if is_ours:
            self.uids.add(obj["metadata"]["uid"])
        return is_ours

    def _is_ours(self, resource: ResourceType, obj: JsonObject) -> bool:
        if resource == resources.CORE_EVENTS:
            subject = obj["involvedObject"]
            is_of_our_kind = any(_is_of_kind(subject, kind.resource) for kind in KINDS)  # also once it is deleted
            return is_of_our_kind or subject.get("uid") in self.uids
        if resource not in _OWNERS_FIRST or obj["metadata"]["uid"] in self.uids or is_from_chart(obj):
            return True
        if resource == resources.PVCS and labelled_owner(obj) in self.declared:  # retained data has no owner
            return True
        return any(owner["uid"] in self.uids for owner in owners_of(obj))


def _is_of_kind(reference: JsonObject, resource: ResourceType) -> bool:
    return (reference.get("apiVersion"), reference.get("kind")) == (resource.api_version, resource.kind)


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
