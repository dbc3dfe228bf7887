"""Derive the role assignments that a KeystoneProject asks of a backend.

The project's controller binds the resource to a project's ID. The backend's controller grants and revokes the roles,
and reports on them in `status.projects`. Both identify the entries by one revision.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from pydantic import TypeAdapter, ValidationError

from moorage.core import conditions
from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject, annotations_of, is_terminating, key_of, status_of, text_at, value_at
from moorage.core.pause import PAUSED, is_paused
from moorage.core.reconcile_request import RECONCILE_AT
from moorage.keystone.connection.reference import API_NOT_READY, NO_CREDENTIAL, NO_KEYSTONE, keystone_id
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.expiry import Expiry
from moorage.keystone.types.project import PROJECT_READY, BackendGroup, BackendRef, ProjectGroup
from moorage.openstack.identity.access import Grant, Scope

from .assignments import Assignment, Project, group_names
from .expiry import expiries_of
from .project_members import FileRole, roles_in

BY_BACKEND: Final = "project-by-backend"
"""Index of projects by `backend_id`, for each backend that they name or that may still have their roles."""

WAITING_FOR_BACKEND: Final = "WaitingForBackend"
REQUEST_FAILED: Final = "RequestFailed"
UNDECIDED: Final = (NO_KEYSTONE, API_NOT_READY, NO_CREDENTIAL, "IdentityAPIError")
"""The reasons of ProjectReady that say nothing about the project."""
ALREADY_EXISTS: Final = "ProjectAlreadyExists"
OTHER_INSTALLATION: Final = "OwnedByAnotherInstallation"

_GROUPS: Final = TypeAdapter(tuple[ProjectGroup, ...])
_APPLIED_GROUPS: Final = TypeAdapter(tuple[BackendGroup, ...])
_EXPIRIES: Final = TypeAdapter(dict[str, Expiry])


@dataclass(frozen=True, slots=True)
class ProjectRoles:
    """The entries of one KeystoneProject for one backend. `project_id` is empty until the project exists.

    The roles of a paused project stay, but none is granted, because its record may be older than a removal.
    `ended` has the `FileRole.key` of each expired role.
    """

    name: str
    project_id: str
    revision: str
    assignments: tuple[Assignment, ...]
    is_paused: bool = False
    ended: frozenset[str] = frozenset()


def backend_id(owner: JsonObject, backend: str) -> str:
    """Identify a backend together with the Keystone of `owner`, so that no project uses another Keystone's."""
    return f"{keystone_id(owner)}/{backend}"


def backends_of(project: JsonObject) -> list[str]:
    declared = (group.backend_ref.name for group in groups_of(project, frozenset()))
    return sorted({*declared, *_applied(project).get("backends", ())})


def _applied(project: JsonObject) -> JsonObject:
    return status_of(project).get("applied") or {}


def direct_grants(project: JsonObject) -> Iterator[Grant]:
    """Yield the recorded roles that a project gives without a backend."""
    scope = Scope("project", text_at(project, "status", "projectID"))
    for item in _applied(project).get("directRoles", ()):
        yield Grant(item.get("id", ""), item.get("roleID", ""), scope, item["kind"])


def ended_roles(project: JsonObject, now: datetime) -> frozenset[str]:
    """Return the keys of the expired roles of backends' groups. Nothing ends while the project is paused."""
    if is_paused(project):
        return frozenset()

    stored = _EXPIRIES.validate_python(status_of(project).get("expiries") or {})
    terms = (item.term for item in _written_roles(project) if stored or item.expires_at)
    return expiries_of(terms, stored, now).ended


def groups_of(project: JsonObject, ended: frozenset[str]) -> tuple[BackendGroup, ...]:
    """Return the groups that are to have roles. A paused or unreadable project keeps those that it had."""
    if is_paused(project):
        return _applied_groups(project) if text_at(project, "status", "projectID") else declared_groups(project, ended)
    if is_terminating(project):
        return ()

    return (*declared_groups(project, ended), *moved_entries(project, ended).values())


def declared_groups(project: JsonObject, ended: frozenset[str]) -> tuple[BackendGroup, ...]:
    """Return each backend's group once, without its `ended` roles."""
    roles = defaultdict(list)
    for item in _written_roles(project):
        if item.backend and not (ended and item.key in ended):
            roles[item.backend, item.name].append(item.role)

    return tuple(
        BackendGroup(backend_ref=BackendRef(name=backend), name=name, roles=tuple(names))
        for (backend, name), names in roles.items()
    )


def _written_roles(project: JsonObject) -> Iterable[FileRole]:
    try:
        return roles_in(_GROUPS.validate_python(value_at(project, "spec", "groups") or ()))
    except ValidationError:
        return roles_in(_GROUPS.validate_python(_applied(project).get("groups", ())))


def _applied_groups(project: JsonObject) -> tuple[BackendGroup, ...]:
    return _APPLIED_GROUPS.validate_python(_applied(project).get("groups", ()))


def moved_entries(project: JsonObject, ended: frozenset[str] = frozenset()) -> dict[BackendGroup, BackendGroup]:
    """Map each entry whose `backendRef` was edited to the previous entry, with only the roles that both have.

    The new name may be a typo. So the previous entry counts until the project's controller has found that backend,
    and has recorded the new entry.
    """
    declared = {(group.backend_ref.name, group.name): group for group in declared_groups(project, ended)}
    applied = {(group.backend_ref.name, group.name): group for group in _applied_groups(project)}
    added = [group for key, group in declared.items() if key not in applied]
    removed = {group.name: group for key, group in applied.items() if key not in declared}

    moved = {}
    for group in added:
        previous = removed.get(group.name)
        if previous is None:
            continue

        shared = (FileRole("group", group.name, role, previous.backend_ref.name) for role in previous.roles)
        if roles := tuple(item.role for item in shared if item.role in group.roles and item.key not in ended):
            moved[group] = previous.model_copy(update={"roles": roles})
    return moved


def roles_for(project: JsonObject, backend: str, now: datetime) -> ProjectRoles:
    name = key_of(project).name
    id = text_at(project, "status", "projectID")
    target = Project(text_at(project, "spec", "domainName"), text_at(project, "spec", "name") or name)

    ended = ended_roles(project, now)
    groups = groups_of(project, ended) if id or _is_undecided(project) else ()
    pairs = sorted(
        {(group.name, role) for group in groups if group.backend_ref.name == backend for role in group.roles}
    )
    assignments = tuple(Assignment(group, role, target, source=name, project_id=id) for group, role in pairs)

    inputs = [id, target.name, pairs, annotations_of(project).get(RECONCILE_AT)]
    revision = json_digest([*inputs, PAUSED] if is_paused(project) else inputs)[:12]
    return ProjectRoles(name, id, revision, assignments, is_paused(project), ended)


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
