"""Derive the role assignments that a KeystoneProject asks of a backend.

The project's controller binds the resource to a project's ID. The backend's controller grants and revokes the roles,
and reports on them in `status.projects`. Both identify the entries by one revision.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from pydantic import TypeAdapter, ValidationError

from moorage.core import conditions
from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject, annotations_of, is_terminating, key_of, status_of, text_at, value_at
from moorage.core.pause import PAUSED, is_paused
from moorage.core.reconcile_request import RECONCILE_AT
from moorage.keystone.connection.reference import API_NOT_READY, NO_CREDENTIAL, NO_KEYSTONE, keystone_id
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.project import PROJECT_READY, ProjectGroup

from .assignments import Assignment, Project, group_names

BY_BACKEND: Final = "project-by-backend"
"""Index of projects by `backend_id`, for each backend that they name or that may still have their roles."""

WAITING_FOR_BACKEND: Final = "WaitingForBackend"
REQUEST_FAILED: Final = "RequestFailed"
UNDECIDED: Final = (NO_KEYSTONE, API_NOT_READY, NO_CREDENTIAL, "IdentityAPIError")
"""The reasons of ProjectReady that say nothing about the project."""
ALREADY_EXISTS: Final = "ProjectAlreadyExists"
OTHER_INSTALLATION: Final = "OwnedByAnotherInstallation"

_GROUPS: Final = TypeAdapter(tuple[ProjectGroup, ...])


@dataclass(frozen=True, slots=True)
class ProjectRoles:
    """The entries of one KeystoneProject for one backend. `project_id` is empty until the project exists.

    The roles of a paused project stay, but none is granted, because its record may be older than a removal.
    """

    name: str
    project_id: str
    revision: str
    assignments: tuple[Assignment, ...]
    is_paused: bool = False


def backend_id(owner: JsonObject, backend: str) -> str:
    """Identify a backend together with the Keystone of `owner`, so that no project uses another Keystone's."""
    return f"{keystone_id(owner)}/{backend}"


def backends_of(project: JsonObject) -> list[str]:
    declared = (group.backend_ref.name for group in groups_of(project))
    return sorted({*declared, *_applied(project).get("backends", ())})


def _applied(project: JsonObject) -> JsonObject:
    return status_of(project).get("applied") or {}


def groups_of(project: JsonObject) -> tuple[ProjectGroup, ...]:
    """Return the groups that are to have roles. A paused or unreadable project keeps those that it had."""
    if is_paused(project):
        return _applied_groups(project) if text_at(project, "status", "projectID") else declared_groups(project)
    if is_terminating(project):
        return ()

    return (*declared_groups(project), *moved_entries(project).values())


def declared_groups(project: JsonObject) -> tuple[ProjectGroup, ...]:
    try:
        return _GROUPS.validate_python(value_at(project, "spec", "groups") or ())
    except ValidationError:
        return _applied_groups(project)


def _applied_groups(project: JsonObject) -> tuple[ProjectGroup, ...]:
    return _GROUPS.validate_python(_applied(project).get("groups", ()))


def moved_entries(project: JsonObject) -> dict[ProjectGroup, ProjectGroup]:
    """Map each entry whose `backendRef` was edited to the previous entry, with only the roles that both have.

    The new name may be a typo. So the previous entry counts until the project's controller has found that backend,
    and has recorded the new entry.
    """
    declared = {(group.backend_ref.name, group.name): group for group in declared_groups(project)}
    applied = {(group.backend_ref.name, group.name): group for group in _applied_groups(project)}
    added = [group for key, group in declared.items() if key not in applied]
    removed = {group.name: group for key, group in applied.items() if key not in declared}

    moved = {}
    for group in added:
        previous = removed.get(group.name)
        if previous and (roles := tuple(role for role in previous.roles if role in group.roles)):
            moved[group] = previous.model_copy(update={"roles": roles})
    return moved


def roles_for(project: JsonObject, backend: str) -> ProjectRoles:
    name = key_of(project).name
    id = text_at(project, "status", "projectID")
    target = Project(text_at(project, "spec", "domainName"), text_at(project, "spec", "name") or name)

    groups = groups_of(project) if id or _is_undecided(project) else ()
    pairs = sorted(
        {(group.name, role) for group in groups if group.backend_ref.name == backend for role in group.roles}
    )
    assignments = tuple(Assignment(group, role, target, source=name, project_id=id) for group, role in pairs)

    inputs = [id, target.name, pairs, annotations_of(project).get(RECONCILE_AT)]
    revision = json_digest([*inputs, PAUSED] if is_paused(project) else inputs)[:12]
    return ProjectRoles(name, id, revision, assignments, is_paused(project))


def _is_undecided(project: JsonObject) -> bool:
    """Whether the project may yet be adopted or reclaimed, as after a lost status. Its roles stay meanwhile."""
    ready = conditions.find(conditions.from_wire(status_of(project).get("conditions")), PROJECT_READY)
    return ready is None or ready.reason in (*UNDECIDED, OTHER_INSTALLATION, ALREADY_EXISTS)


def groups_in_use(backend: KeystoneIdentityBackend) -> list[str]:
    """Return the names of the declared groups, and of those that have roles through a project."""
    status = backend.status
    own = group_names(backend.spec)
    if not (status.projects and status.applied):
        return own

    previous: Iterable[JsonObject] = (status.accepted.settings.get("groups") or ()) if status.accepted else ()
    removed = {group["name"] for group in previous}
    of_projects = (group.name for group in status.applied.groups if group.grants and group.name not in removed)
    return [*dict.fromkeys((*own, *of_projects))]
