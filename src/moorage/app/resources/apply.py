"""Validate manifests, then write them with server-side apply."""

from collections.abc import AsyncIterator, Sequence
from operator import attrgetter
from typing import Any, Final, NamedTuple

from moorage.app.connection.cluster import FIELD_MANAGER, Located, locate, without_null_fields
from moorage.app.connection.selection import Named
from moorage.app.offline.lint import lint_manifests
from moorage.app.resources.apply_ownership import prepare, removes_fields
from moorage.console.bulk import bulk
from moorage.console.progress import tracked
from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject, is_terminating
from moorage.core.secret_data import as_stored
from moorage.kube.client import Client
from moorage.kube.errors import BadRequest, Forbidden, Invalid, NotFound
from moorage.kube.resources import CRDS, NAMESPACES, SECRETS
from moorage.runtime.field_ownership import LAST_APPLIED
from moorage.runtime.manifests.files import Manifest
from moorage.runtime.manifests.offline import kinds_in
from moorage.schema.review import BlockedHostWarning

_FIRST: Final = ("Namespace", CRDS.kind, "ServiceAccount", "Secret", "ConfigMap")


class Applied(NamedTuple):
    """`outcome` is created, configured or unchanged."""

    label: str
    outcome: str
    warnings: tuple[str, ...]
    named: Named


class InvalidManifestsError(RefusedError):
    """Validation failed before anything was written."""

    def __init__(self, problems: Sequence[str]) -> None:
        self.problems = problems
        super().__init__("nothing was applied", "", "Correct the errors above")


async def apply_manifests(
    client: Client, namespace: str, found: Sequence[Manifest], *, dry_run: bool, only_namespace: bool
) -> AsyncIterator[Applied]:
    """Apply Namespaces and Secrets first, and the rest in order.

    Raises InvalidManifestsError before the first write. A later failure is raised once every object has been tried.
    """
    ordered = sorted(found, key=lambda item: _FIRST.index(item.kind) if item.kind in _FIRST else len(_FIRST))
    items = await locate(client, namespace, ordered, only_namespace=only_namespace)
    offline_warnings = await _validate(client, items)

    from_server: list[str] = []
    client.observe_warnings(from_server.append)

    async def apply_one(item: Located) -> Applied:
        live = await _live(client, item)
        from_server.clear()
        try:
            outcome = await _apply(client, item, live, dry_run=dry_run)
        except NotFound:
            if not dry_run:
                raise
            outcome = "created"  # its namespace is among the manifests
        except (BadRequest, Forbidden, Invalid) as error:
            raise RefusedError(item.place, str(error)) from error

        warnings = [*from_server, *offline_warnings.get((item.manifest.kind, item.manifest.key), ())]
        if live and is_terminating(live):
            warnings.append("it is being deleted; apply it again when the deletion has finished")

        assert item.resource
        return Applied(item.label, outcome, tuple(dict.fromkeys(warnings)), Named(item.resource, item.key))

    with bulk(f"objects {'would not be' if dry_run else 'were not'} applied") as batch:
        for item in batch.each(items, attrgetter("place")):
            with batch.attempt():
                yield await apply_one(item)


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
        elif not isinstance(finding.message, BlockedHostWarning):  # only the operator knows its allowed networks
            warnings.setdefault((finding.kind, (finding.namespace, finding.name)), []).append(finding.message)
    if not problems:
        problems = await _server_problems(client, items)
    if problems:
        raise InvalidManifestsError(problems)
    return warnings


async def _server_problems(client: Client, items: Sequence[Located]) -> list[str]:
    """Dry-run each object. A refusal of one of Moorage's kinds counts unless earlier writes could resolve it."""
    problems = []
    earlier_change = False
    new_namespaces = {item.key.name for item in items if item.resource == NAMESPACES}

    for item in tracked("validating", items):
        if item.resource is None:
            problems.append(f"{item.place}: the server does not serve this kind. Install its CRD first")
            continue
        if not item.key.name:
            problems.append(f"{item.place}: metadata.name is required")
            continue

        is_ours = bool(kinds_in([item.manifest.object]))
        live = await _live(client, item)
        try:
            outcome = await _apply(client, item, live, dry_run=True)
            earlier_change |= is_ours and outcome != "unchanged"
        except NotFound:
            if item.key.namespace not in new_namespaces:
                problems.append(
                    f"{item.place}: namespace {item.key.namespace} does not exist. Add its Namespace to the manifests"
                )
        except (BadRequest, Forbidden, Invalid) as error:
            if not (is_ours and earlier_change):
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
    assert item.resource
    obj = item.manifest.object
    if item.resource != SECRETS:
        return without_null_fields(obj, item.resource)
    return {name: value for name, value in obj.items() if name != "stringData"} | {"data": as_stored(obj)["data"]}


async def _apply(client: Client, item: Located, live: JsonObject | None, *, dry_run: bool) -> str:
    assert item.resource
    if live and not dry_run:
        await prepare(client, item.resource, live, item.manifest.object)
    elif live and removes_fields(live, item.manifest.object):
        return "configured"
    after = await client.apply(item.resource, _body(item), dry_run=dry_run, field_manager=FIELD_MANAGER)
    if live is None:
        return "created"
    return "unchanged" if _content(live) == _content(after) else "configured"


def _content(obj: JsonObject) -> JsonObject:
    """The parts that a manifest sets. A controller may change the others at any time."""
    meta = obj["metadata"]
    annotations = {name: value for name, value in (meta.get("annotations") or {}).items() if name != LAST_APPLIED}
    rest = {name: value for name, value in obj.items() if name != "status"}
    return rest | {"metadata": [meta.get("labels") or {}, annotations, meta.get("ownerReferences") or []]}
