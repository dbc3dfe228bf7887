"""Build each project's file, with a free name and the parts that admission accepts."""

import os
from collections.abc import Sequence
from copy import deepcopy
from pathlib import Path

from moorage.app.offline.lint import lint_manifests
from moorage.core.meta import JsonObject
from moorage.keystone.connection.reference import KEYSTONES
from moorage.keystone.importing.projects import Draft, Part
from moorage.keystone.importing.result import ascii_name, resource_name
from moorage.keystone.types.project import KIND
from moorage.openstack.identity.names import folded
from moorage.runtime.manifests.files import Manifest

from .folder import Folder
from .read import Found


def build_files(found: Found, folder: Folder, out: Path) -> tuple[dict[str, JsonObject], list[str]]:
    """Return the manifest of each file by its name, and the lines to report."""
    files = {}
    lines = [*found.skipped]
    taken = set(folder.taken)
    places = set()

    # A project whose name is a valid resource name has the first choice.
    for draft in sorted(found.drafts, key=lambda item: resource_name(item.project.name) != item.project.name):
        name = _free_name(draft, taken, out)
        manifest = _bare_manifest(draft, name, folder)

        place = (folded(draft.domain), folded(draft.project.name))
        why = "its name differs only in case or accents from another project's; rename it" if place in places else ""
        if why := why or _refusal(manifest):
            lines.append(f"skipped {draft}: {why}")
            continue

        taken.add(name)
        places.add(place)
        files[_file_name(name)] = _with_accepted_parts(manifest, draft)
        lines += [f"{_file_name(name)}: {note}" for note in draft.notes]

    return files, [*lines, *found.unread]


def _file_name(name: str) -> str:
    return f"project-{name}.yaml"


def _free_name(draft: Draft, taken: set[str], out: Path) -> str:
    name = resource_name(draft.project.name)
    for choice in (name, resource_name(f"{draft.domain}-{name}")) if ascii_name(draft.project.name) else ():
        if choice not in taken and not os.path.lexists(out / _file_name(choice)):
            return choice
    return resource_name(f"{name[:30]}-{draft.project.id}")


def _bare_manifest(draft: Draft, name: str, folder: Folder) -> JsonObject:
    project = draft.project
    reference = {"name": folder.keystone.name} | ({} if folder.kind == KEYSTONES.kind else {"kind": folder.kind})

    spec: JsonObject = {"keystoneRef": reference, "domainName": draft.domain, "mode": "Adopt"}
    if name != project.name:
        spec["name"] = project.name
    if not project.enabled:
        spec["enabled"] = False

    metadata = {"name": name, "namespace": folder.keystone.namespace}
    return {"apiVersion": KIND.resource.api_version, "kind": KIND.kind, "metadata": metadata, "spec": spec}


def _with_accepted_parts(manifest: JsonObject, draft: Draft) -> JsonObject:
    """Add all parts. If admission refuses the result, add them one at a time and leave out those that it refuses."""
    description = draft.project.description
    parts = [Part("the description", ("description",), description), *draft.parts] if description else draft.parts

    complete = _with_parts(manifest, parts)
    if not _refusal(complete):
        return complete

    for part in parts:
        extended = _with_parts(manifest, [part])
        if why := _refusal(extended):
            draft.leave_out(part.label, why)
        else:
            manifest = extended
    return manifest


def _with_parts(manifest: JsonObject, parts: Sequence[Part]) -> JsonObject:
    result = deepcopy(manifest)
    for part in parts:
        *parents, field = part.path
        target = result["spec"]
        for parent in parents:
            target = target.setdefault(parent, {})
        target[field] = [*target.get(field, ()), *part.value] if isinstance(part.value, list) else part.value
    return result


def _refusal(manifest: JsonObject) -> str:
    findings = lint_manifests([Manifest("", 1, manifest)], ()).findings
    return next((item.message for item in findings if item.severity == "error"), "")
