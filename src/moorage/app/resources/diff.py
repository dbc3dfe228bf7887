"""Compare manifests and their rendered files with the cluster, without revealing secrets."""

import difflib
from typing import Any, NamedTuple

import yaml

from moorage.app.connection.cluster import (
    FIELD_MANAGER,
    SERVER_METADATA,
    desired_state,
    resource_of,
    without_null_fields,
)
from moorage.app.offline.projected import digest, rendered
from moorage.app.systems import admissions_of
from moorage.core.masked_text import MASKED, masked_fields
from moorage.core.meta import JsonObject, ResourceType, key_of
from moorage.core.redaction import redacted_object
from moorage.core.secret_data import as_stored
from moorage.kube.client import Client
from moorage.kube.errors import BadRequest, Forbidden, Invalid, NotFound
from moorage.runtime.manifests.files import Manifest
from moorage.runtime.manifests.offline import Finding, kinds_in, lint, path_of

_LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


class Comparison(NamedTuple):
    """The diff, an error for each document that the server refuses, and the admission warnings."""

    lines: list[str]
    refused: list[str]
    warnings: list[Finding]


async def compare_manifests(client: Client, namespace: str, found: list[Manifest]) -> Comparison:
    lines: list[str] = []
    refused: list[str] = []
    warnings: list[Finding] = []
    accepted: list[Manifest] = []
    from_server: list[str] = []
    client.observe_warnings(from_server.append)
    before: list[JsonObject] = []
    after: list[JsonObject] = []

    for manifest in found:
        if masked := masked_fields(manifest.object):
            refused.append(f"{manifest.file}: document {manifest.document}: {masked[0]}: {MASKED}")
            continue

        resource = await resource_of(client, manifest.object["apiVersion"], manifest.kind)
        desired = desired_state(manifest.object, resource, namespace)
        from_server.clear()
        try:
            live, future = await _dry_run(client, resource, without_null_fields(desired, resource))
        except (BadRequest, Forbidden, Invalid) as error:
            refused.append(f"{manifest.file}: document {manifest.document}: {error}")
            continue

        lines += unified(_shown(live), _shown(future), f"{manifest.kind} {_where(desired)}")
        before += [live] if live else []
        after.append(future)
        accepted.append(manifest._replace(object=desired))
        place = (manifest.file, manifest.document, manifest.kind, *key_of(desired))
        warnings += [Finding(*place, "warning", path_of(text), "Warning", text) for text in from_server]

    # The server runs no admission in a namespace that does not exist yet, or before the webhooks are installed.
    offline = lint(accepted, before, admissions_of(kinds_in(after))).findings
    warnings += [finding for finding in offline if finding.severity == "warning"]

    old = await rendered(client, before)
    new = await rendered(client, after)
    for name in sorted(old.keys() | new.keys()):
        lines += unified(old.get(name), new.get(name), f"file {name}")

    return Comparison(lines, refused, list(dict.fromkeys(warnings)))


def _where(obj: JsonObject) -> str:
    meta = obj["metadata"]
    return f"{meta['namespace']}/{meta['name']}" if meta.get("namespace") else str(meta["name"])


async def _dry_run(client: Client, resource: ResourceType, desired: JsonObject) -> tuple[JsonObject | None, JsonObject]:
    try:
        live: JsonObject | None = await client.get(resource, key_of(desired))
    except NotFound:
        live = None
    try:
        future = await client.apply(resource, desired, force=True, dry_run=True, field_manager=FIELD_MANAGER)
    except NotFound:  # its namespace is among the files and does not exist yet
        future = desired
    return live, future


def _shown(obj: JsonObject | None) -> Any:
    if obj is None:
        return None
    meta = {name: value for name, value in obj["metadata"].items() if name not in SERVER_METADATA}
    notes = {k: v for k, v in (meta.get("annotations") or {}).items() if k != _LAST_APPLIED}
    meta.pop("annotations", None)
    if notes:
        meta["annotations"] = notes
    shown = {**{name: value for name, value in obj.items() if name != "status"}, "metadata": meta}
    if obj["kind"] == "Secret":
        shown["data"] = as_stored(shown)["data"]
        shown.pop("stringData", None)
    return redacted_object(shown, digest)


def unified(old: Any, new: Any, title: str) -> list[str]:

    def text(value: Any) -> list[str]:
        if value is None:
            return []
        return (value if isinstance(value, str) else yaml.safe_dump(value, sort_keys=True)).splitlines()

    return list(difflib.unified_diff(text(old), text(new), f"{title} (live)", f"{title} (after)", lineterm="", n=2))
