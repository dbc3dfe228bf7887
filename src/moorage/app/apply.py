"""Validate manifests, then write them with server-side apply."""

from __future__ import annotations

import json
from collections.abc import AsyncIterator, Sequence
from typing import Any, Final, NamedTuple

from moorage.app.cluster import FIELD_MANAGER, Located, locate
from moorage.app.lint import lint_manifests
from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject, is_terminating
from moorage.core.secret_data import as_stored
from moorage.kube.client import Client
from moorage.kube.errors import BadRequest, Conflict, Forbidden, Invalid, NotFound
from moorage.kube.resources import CRDS, NAMESPACES, SECRETS
from moorage.runtime.field_ownership import union
from moorage.runtime.manifests import Manifest
from moorage.runtime.offline import kinds_in

_CLIENT_SIDE_MANAGER: Final = "kubectl-client-side-apply"
_LAST_APPLIED: Final = "kubectl.kubernetes.io/last-applied-configuration"
_FIRST: Final = ("Namespace", CRDS.kind, "ServiceAccount", "Secret", "ConfigMap")
_CONFLICT_RETRIES: Final = 5


class Applied(NamedTuple):
    """`outcome` is created, configured or unchanged."""

    label: str
    outcome: str
    warnings: tuple[str, ...]


class InvalidManifestsError(RefusedError):
    """Validation failed before anything was written."""

    def __init__(self, problems: Sequence[str]) -> None:
        self.problems = problems
        super().__init__("nothing was applied", "", "Correct the errors above")


async def apply_manifests(
    client: Client, namespace: str, found: Sequence[Manifest], *, dry_run: bool, only_namespace: bool
) -> AsyncIterator[Applied]:
    """Apply Namespaces and Secrets first, and the rest in order. Raises InvalidManifestsError before the first write."""
    ordered = sorted(found, key=lambda item: _FIRST.index(item.kind) if item.kind in _FIRST else len(_FIRST))
    items = await locate(client, namespace, ordered, only_namespace=only_namespace)
    offline_warnings = await _validate(client, items)
    from_server: list[str] = []
    client.observe_warnings(from_server.append)
    for item in items:
        live = await _live(client, item)
        from_server.clear()
        try:
            outcome = await _apply(client, item, live, dry_run=dry_run)
        except (BadRequest, Forbidden, Invalid) as error:
            raise RefusedError(item.place, str(error), "" if dry_run else "Later documents were not applied") from error
        warnings = [*from_server, *offline_warnings.get((item.manifest.kind, item.manifest.key), ())]
        if live and is_terminating(live):
            warnings.append("it is being deleted; apply it again when the deletion has finished")
        yield Applied(item.label, outcome, tuple(dict.fromkeys(warnings)))


async def _validate(client: Client, items: Sequence[Located]) -> dict[tuple[str, Any], list[str]]:
    """Return the warnings for each object, or raise InvalidManifestsError.

    Moorage's kinds are checked offline. A server-side dry run sees neither a new namespace nor the earlier documents.
    """
    stored = [obj for item in items if item.resource and item.key.name and (obj := await _live(client, item))]
    result = lint_manifests([item.manifest for item in items], stored)
    problems: list[str] = []
    warnings: dict[tuple[str, Any], list[str]] = {}
    for finding in result.findings:
        if finding.severity == "error":
            where = f"{finding.file}: document {finding.document}: {finding.kind} {finding.namespace}/{finding.name}"
            problems.append(f"{where}: {finding.message}")
        else:
            warnings.setdefault((finding.kind, (finding.namespace, finding.name)), []).append(finding.message)
    if not problems:
        problems = await _server_problems(client, items)
    if problems:
        raise InvalidManifestsError(problems)
    return warnings


async def _server_problems(client: Client, items: Sequence[Located]) -> list[str]:
    problems = []
    new_namespaces = {item.key.name for item in items if item.resource == NAMESPACES}
    for item in items:
        if item.resource is None:
            problems.append(f"{item.place}: the server does not serve this kind. Install its CRD first")
            continue
        if not item.key.name:
            problems.append(f"{item.place}: metadata.name is required")
            continue
        try:
            await client.apply(item.resource, _body(item), dry_run=True, field_manager=FIELD_MANAGER)
        except NotFound:
            if item.key.namespace not in new_namespaces:
                problems.append(
                    f"{item.place}: namespace {item.key.namespace} does not exist. Add its Namespace to the manifests"
                )
        except (BadRequest, Forbidden, Invalid) as error:
            if not kinds_in([item.manifest.object]):
                problems.append(f"{item.place}: {error}")
    return problems


async def _live(client: Client, item: Located) -> JsonObject | None:
    assert item.resource
    try:
        return await client.get(item.resource, item.key)
    except NotFound:
        return None


def _body(item: Located) -> JsonObject:
    """Send `stringData` as `data`. The server does not track the former, so a removed key would stay."""
    obj = item.manifest.object
    if item.resource != SECRETS:
        return obj
    return {name: value for name, value in obj.items() if name != "stringData"} | {"data": as_stored(obj)["data"]}


async def _apply(client: Client, item: Located, live: JsonObject | None, *, dry_run: bool) -> str:
    assert item.resource
    if live and not dry_run:
        await _adopt_client_side_fields(client, item, live)
    try:
        after = await client.apply(item.resource, _body(item), dry_run=dry_run, field_manager=FIELD_MANAGER)
    except NotFound:
        if dry_run:  # its namespace is among the manifests
            return "created"
        raise
    if live is None:
        return "created"
    if dry_run and _client_side_entries(live) and _drops_fields(_last_applied(live), item.manifest.object):
        return "configured"
    return "unchanged" if _content(live) == _content(after) else "configured"


def _client_side_entries(live: JsonObject) -> list[JsonObject]:
    entries = live["metadata"].get("managedFields") or ()
    return [entry for entry in entries if entry.get("manager") == _CLIENT_SIDE_MANAGER and not entry.get("subresource")]


async def _adopt_client_side_fields(client: Client, item: Located, live: JsonObject) -> None:
    """Take over the fields that a plain `kubectl apply` set, so that removing one from the manifest removes it."""
    assert item.resource
    for retries_left in reversed(range(_CONFLICT_RETRIES)):
        adopted = _client_side_entries(live)
        if not adopted:
            return
        ours = {"manager": FIELD_MANAGER, "operation": "Apply"}
        fields: JsonObject = {}
        entries = []
        for entry in live["metadata"]["managedFields"]:
            if entry in adopted or (ours.items() <= entry.items() and not entry.get("subresource")):
                fields = union(fields, entry.get("fieldsV1") or {})
            else:
                entries.append(entry)
        entries.append({**ours, "apiVersion": item.resource.api_version, "fieldsType": "FieldsV1", "fieldsV1": fields})
        metadata = {"resourceVersion": live["metadata"]["resourceVersion"], "managedFields": entries}
        try:
            await client.patch(item.resource, item.key, {"metadata": metadata})
        except Conflict:
            if not retries_left:
                raise
            live = await client.get(item.resource, item.key)
        else:
            return


def _last_applied(live: JsonObject) -> Any:
    try:
        return json.loads((live["metadata"].get("annotations") or {}).get(_LAST_APPLIED, "{}"))
    except ValueError:
        return {}


def _drops_fields(old: Any, new: Any) -> bool:
    if isinstance(old, list) and isinstance(new, list):
        return len(old) > len(new) or any(map(_drops_fields, old, new))
    if isinstance(old, dict) and isinstance(new, dict):
        return any(_drops_fields(value, new[name]) if name in new else value != {} for name, value in old.items())
    return False


def _content(obj: JsonObject) -> JsonObject:
    """The parts that a manifest sets. A controller may change the others at any time."""
    meta = obj["metadata"]
    annotations = {name: value for name, value in (meta.get("annotations") or {}).items() if name != _LAST_APPLIED}
    rest = {name: value for name, value in obj.items() if name != "status"}
    return rest | {"metadata": [meta.get("labels") or {}, annotations, meta.get("ownerReferences") or []]}
