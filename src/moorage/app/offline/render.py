"""Render manifests of all systems offline and write the result to a directory."""

from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

from moorage import cinder, keystone
from moorage.app.offline.lint import admit_files
from moorage.app.offline.output_folder import replace_files
from moorage.app.offline.projected import documents
from moorage.cinder.offline import render as render_cinder
from moorage.core.meta import JsonObject, Key, key_of
from moorage.keystone.offline import render as render_keystone
from moorage.pocketid import offline
from moorage.pocketid.settings import settings
from moorage.runtime.install import to_yaml
from moorage.runtime.manifests.files import Note
from moorage.runtime.manifests.offline import Finding


class RenderSummary(NamedTuple):
    children: int
    files: list[str]
    refused: list[Finding]
    skipped: list[tuple[str, Key, str]]
    """Kind, name and reason."""
    remote: list[JsonObject]
    """Valid resources that only manage objects on another server."""
    warnings: list[Finding]
    notes: list[Note]


def render_files(paths: Sequence[str], out: Path, document: Sequence[str]) -> RenderSummary:
    fetched = documents(document)
    found = admit_files(paths)
    refused = [finding for finding in found.findings if finding.severity == "error"]
    rendered = render_keystone(found.admitted, found.others, fetched) + render_cinder(found.admitted, found.others)

    secrets = [obj for obj in found.others if obj["kind"] == "Secret"]
    deployed = [obj for obj in found.admitted if offline.deployed(obj)]
    servers = [offline.children(obj, secrets, settings().image, datetime.now(UTC)) for obj in deployed]
    children = [*rendered.children, *(child for server in servers for child in server.children)]

    skips = [(s.kind, s.key, s.why) for s in rendered.skipped]
    skips += [
        (obj["kind"], key_of(obj), server.why) for obj, server in zip(deployed, servers, strict=True) if server.why
    ]

    files = {f"{namespace}/files/{base}/{key}": data for (namespace, base, key), data in rendered.files.items()}
    names = sorted(files)
    for child in children:
        meta = child["metadata"]
        files[f"{meta['namespace']}/{child['kind'].lower()}/{meta['name']}.yaml"] = to_yaml([child]).encode()

    edited = [
        Note(str(path), "is no longer rendered, but was edited and is kept") for path in replace_files(out, files)
    ]

    rendered_kinds = {*keystone.SYSTEM.folders, *cinder.SYSTEM.folders}
    remote = [obj for obj in found.admitted if obj["kind"] not in rendered_kinds and obj not in deployed]
    warnings = [finding for finding in found.findings if finding.severity == "warning"]
    return RenderSummary(len(children), names, refused, skips, remote, warnings, [*found.notes, *edited])
