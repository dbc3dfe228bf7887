"""Check and list the changes of KeystoneProjects that involve more than one resource, or that a reviewer must see."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final

from pydantic import ValidationError

from moorage.apiserver.patch import merge_patch
from moorage.app.review.declared import declared_roles
from moorage.core.meta import Key, text_at
from moorage.keystone.project.edits import replacement_warnings
from moorage.keystone.roles.assignments import lost_roles_warnings
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.project import KIND as PROJECT
from moorage.keystone.types.project import KeystoneProject, Quotas
from moorage.runtime.manifests.files import Manifest, Note
from moorage.runtime.manifests.offline import Finding, SettingChange

from .repeated_roles import place_of, repeated_roles

_LOST_LIMIT: Final = "the limit stays if it is below the cloud's default, and otherwise returns to that default"
_LOST_SUSPENSION: Final = "the project stays disabled until you write true"
_RENAME: Final = "each clouds.yaml with the old name stops working"
_ADOPTED_RENAME: Final = f"{_RENAME}, and if the status is lost, an existing project of the new name is adopted"


def repetition_notes(given: Sequence[Manifest]) -> Iterator[Note]:
    for own, other in repeated_roles(given):
        why = f"{own.assignment} is also declared by backend {other.backend.name}, at {place_of(other)}"
        fix = "Delete it there once this file is applied"
        yield Note(own.manifest.file, f"{PROJECT.kind} {own.manifest.key.name}: {why}. {fix}")


def outlasting_roles(given: Sequence[Manifest], stored: Sequence[Manifest], *, prune: bool) -> Iterator[Finding]:
    """Refuse to remove a role from a project while a backend declares it, because the access would not end."""
    remaining = given if prune else (*stored, *given)
    backends = [*{item.key: item for item in remaining if item.kind == BACKEND.kind}.values()]
    old, new = ({item.key: item for item in items if item.kind == PROJECT.kind} for items in (stored, given))
    unreadable = new.keys() - _projects(given).keys()

    # A backend may name a renamed project by its old or by its new name.
    before = [item for key, item in old.items() if key not in unreadable]
    before += [_with_name_of(new[item.key], item) for item in before if item.key in new]
    after = [*new.values(), *(_with_name_of(old[key], item) for key, item in new.items() if key in old)]

    known = {(other.backend, other.path) for _, other in repeated_roles([*backends, *after])}
    for own, other in repeated_roles([*backends, *before]):
        if (other.backend, other.path) not in known:
            known.add((other.backend, other.path))
            why = (
                f"spec.groups: {own.assignment} would not end, because backend {other.backend.name} also declares it,"
                f" at {place_of(other)}. Delete it there too"
            )
            yield Finding.at(new.get(own.manifest.key, own.manifest), "error", "spec.groups", "RoleRemains", why)


def _with_name_of(named: Manifest, item: Manifest) -> Manifest:
    name = text_at(named.object, "spec", "name") or named.key.name
    return item._replace(object=merge_patch(item.object, {"spec": {"name": name}}))


def without_moved_roles(
    findings: Sequence[Finding], given: Sequence[Manifest], stored: Sequence[Manifest]
) -> list[Finding]:
    """Drop a backend's warnings about lost roles if projects declare those roles. Admission sees no project."""
    of_projects = list(declared_roles([item for item in given if item.kind == PROJECT.kind]))
    old = {item.key: item.object for item in stored if item.kind == BACKEND.kind}

    needless: set[tuple[Key, str]] = set()
    for item in (item for item in given if item.kind == BACKEND.kind and item.key in old):
        with suppress(ValidationError):
            specs = BACKEND.parse(old[item.key]).spec, BACKEND.parse(item.object).spec
            moved = {role.assignment for role in of_projects if role.backend == item.key}
            texts = set(lost_roles_warnings(*specs)) - set(lost_roles_warnings(*specs, moved))
            needless.update((item.key, text) for text in texts)

    return [item for item in findings if (Key(item.namespace, item.name), item.message) not in needless]


def replaced_projects(given: Sequence[Manifest], stored: Sequence[Manifest]) -> Iterator[Finding]:
    before = _projects(stored)
    after = _projects(given)
    removed = [project for key, (_, project) in before.items() if key not in after]

    for key, (item, project) in after.items():
        for warning in () if key in before else replacement_warnings(project, removed):
            yield Finding.at(item, "warning", "metadata.name", "Warning", warning)


def setting_changes(given: Sequence[Manifest], stored: Sequence[Manifest]) -> Iterator[SettingChange]:
    """Compare all but the roles. A removed project is left out, because it keeps its quotas and volume types."""
    stored_projects = _projects(stored)

    for key, (item, project) in _projects(given).items():
        after = _settings(project)
        before = _settings(stored_projects[key][1]) if key in stored_projects else {"name": project.project_name}

        for field in before | after:
            old, new = before.get(field), after.get(field)
            if old != new:
                effect = _effect(project, field, old, new)
                yield SettingChange(key.name, f"spec.{field}", old, new, effect, item.file)


def _settings(project: KeystoneProject) -> dict[str, object]:
    spec = project.spec
    settings: dict[str, object] = {"name": project.project_name, "enabled": spec.enabled}
    settings |= {"parent": spec.parent, "tags": sorted(spec.tags or ()) or None, "roleOwnership": spec.role_ownership}
    settings["quotaClass"] = spec.quota_class
    settings["deletionPolicy"] = None if spec.deletion_policy == "Retain" else spec.deletion_policy
    for service, limits in (spec.quotas or Quotas()).by_service.items():
        settings |= {f"quotas.{service}[{key}]": limit for key, limit in limits.items()}
    return settings | {"volumeTypes": sorted(spec.volume_types or ()) or None}


def _effect(project: KeystoneProject, field: str, old: object, new: object) -> str:
    if field == "name":
        return _ADOPTED_RENAME if project.spec.mode == "Adopt" else _RENAME
    if field == "enabled" and new is False:
        return "nobody can use the project"
    if field == "enabled" and (old, new) == (False, None):
        return _LOST_SUSPENSION
    if field == "deletionPolicy" and new == "Delete":
        return "removing the file then deletes the project, once it is empty"
    if field == "parent" and new and project.spec.mode != "Adopt":
        return "a new project gets the roles that are inherited from there"
    if field.startswith("quotas.") and new is None:
        return _LOST_LIMIT
    return "that is unlimited" if new == -1 else ""


def _projects(manifests: Sequence[Manifest]) -> dict[Key, tuple[Manifest, KeystoneProject]]:
    """Leave out the manifests that do not fit their kind, which admission reports."""
    projects = {}
    for item in (item for item in manifests if item.kind == PROJECT.kind):
        with suppress(ValidationError):
            projects[item.key] = item, PROJECT.parse(item.object)
    return projects
