"""Collect the entries of a backend's KeystoneProjects, and refuse those that would harm the backend."""

from datetime import datetime

from moorage.core.meta import JsonObject, key_of
from moorage.keystone.backend.reconcile.state import BackendState
from moorage.keystone.connection.reference import keystone_key, keystone_type
from moorage.keystone.roles.allowed_roles import AllowedRoles
from moorage.keystone.roles.assignments import Assignment
from moorage.keystone.roles.backend_groups import group_check
from moorage.keystone.roles.project_roles import BY_BACKEND, WAITING_FOR_BACKEND, ProjectRoles, backend_id, roles_for
from moorage.keystone.roles.record import recorded_groups
from moorage.keystone.roles.state import ROLE_REFUSED, Obstacle, Projects
from moorage.keystone.types.backend import KeystoneIdentityBackend, ProjectRolesStatus
from moorage.keystone.types.project import KIND as PROJECT
from moorage.runtime.spec import Caches


def projects_of(cache: Caches, obj: JsonObject, backend: KeystoneIdentityBackend, now: datetime) -> Projects:
    name = backend.metadata.name
    stored = cache.list(PROJECT.resource, index=BY_BACKEND, value=backend_id(obj, name))
    if not stored:
        return Projects()

    entries = tuple(roles_for(project, name, now) for project in sorted(stored, key=key_of))
    bound = [item for project in entries if project.project_id for item in project.assignments]

    why_unusable = group_check(backend)
    refused = {item: obstacle for item in bound if (obstacle := why_unusable(item.group))}

    paused = Obstacle(WAITING_FOR_BACKEND, "no role is granted while the project is paused")
    refused |= {item: paused for project in entries if project.is_paused for item in project.assignments}

    allowed = AllowedRoles.of(cache.get(keystone_type(obj), keystone_key(obj)))
    withdrawn = _withdrawn(backend, bound, allowed)
    label = backend.spec.keystone_ref.label
    refused |= {item: Obstacle(ROLE_REFUSED, allowed.refusal(item.role, label)) for item in withdrawn}

    return Projects(entries, refused, tuple(item for item in bound if item not in refused), withdrawn, allowed)


def _withdrawn(
    backend: KeystoneIdentityBackend, declared: list[Assignment], allowed: AllowedRoles
) -> frozenset[Assignment]:
    """Return the entries that were granted with the owner's consent, and have lost it."""
    unconsented = {
        (group.name.casefold(), grant.role, grant.project_id)
        for group in recorded_groups(backend)
        for grant in group.grants
        if grant.consented and not allowed.allows(grant.role)
    }
    return frozenset(item for item in declared if unconsented and item.alias in unconsented)


def edited_projects(state: BackendState) -> list[ProjectRoles]:
    """Return the projects whose entries have changed since the last report, or that `moorage reconcile` has named."""
    reports = state.in_effect.status.projects or {}
    bound = (project for project in state.projects.entries if project.project_id)
    return [item for item in bound if item.name not in reports or reports[item.name].revision != item.revision]


def unreported_projects(state: BackendState) -> list[ProjectRoles]:
    """Return the projects whose current entries have no verdict yet."""
    return [project for project in state.projects.entries if project.project_id and not stored_verdict(state, project)]


def stored_verdict(state: BackendState, project: ProjectRoles) -> ProjectRolesStatus | None:
    stored = (state.in_effect.status.projects or {}).get(project.name)
    is_verdict = stored is not None and stored.revision == project.revision and stored.reason != WAITING_FOR_BACKEND
    return stored if is_verdict else None


def edited_groups(state: BackendState) -> set[str]:
    return {assignment.group for project in edited_projects(state) for assignment in project.assignments}
