"""Collect the entries of a backend's KeystoneProjects, and refuse those that would harm the backend."""

from collections.abc import Callable, Iterator
from typing import Final

from moorage.core.meta import JsonObject, key_of
from moorage.keystone.backend.reconcile.state import BackendState
from moorage.keystone.connection.reference import keystone_key, keystone_type
from moorage.keystone.mapping.references import references_in
from moorage.keystone.mapping.rules import keystone_rules
from moorage.keystone.roles.allowed_roles import AllowedRoles
from moorage.keystone.roles.assignments import Assignment, group_names
from moorage.keystone.roles.project_roles import BY_BACKEND, WAITING_FOR_BACKEND, ProjectRoles, backend_id, roles_for
from moorage.keystone.roles.record import recorded_groups
from moorage.keystone.roles.state import GROUP_NOT_FOUND, ROLE_REFUSED, Obstacle, Projects
from moorage.keystone.types.backend import KeystoneIdentityBackend, ProjectRolesStatus
from moorage.keystone.types.project import KIND as PROJECT
from moorage.runtime.spec import Caches

_MAX_LOCAL_GROUP_NAME: Final = 64
"""The width of the column in Keystone's database."""


def projects_of(cache: Caches, obj: JsonObject, backend: KeystoneIdentityBackend) -> Projects:
    name = backend.metadata.name
    stored = cache.list(PROJECT.resource, index=BY_BACKEND, value=backend_id(obj, name))
    if not stored:
        return Projects()

    entries = tuple(roles_for(project, name) for project in sorted(stored, key=key_of))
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


def group_check(backend: KeystoneIdentityBackend) -> Callable[[str], Obstacle | None]:
    """Return a function that explains why a project cannot name a group of this backend, or returns None."""
    spec = backend.spec
    label = f"backend {backend.metadata.name}"
    if spec.ldap is not None:
        no_tree = Obstacle(GROUP_NOT_FOUND, f"{label} finds no groups until it declares spec.ldap.groups")
        return lambda _name: None if spec.ldap and spec.ldap.groups else no_tree

    mapped = {*group_names(spec), *mapped_names(backend)}
    maps_any_name = _maps_any_name(backend)

    def check(name: str) -> Obstacle | None:
        if name in mapped:
            return None
        if not maps_any_name:
            why = f"no mapping rule of {label} leads to group {name!r}. Correct the name, or add it to a rule"
            return Obstacle("GroupNotMapped", why)
        if len(name) > _MAX_LOCAL_GROUP_NAME:
            why = f"Keystone cannot create group {name!r}, whose name has over {_MAX_LOCAL_GROUP_NAME} characters"
            return Obstacle(GROUP_NOT_FOUND, why)
        return None

    return check


def mapped_names(backend: KeystoneIdentityBackend) -> Iterator[str]:
    """Yield the domain's groups that the rules name: literally, by ID, or in the whitelist of a claim."""
    own_domain = (backend.spec.domain.name, backend.status.domain_id)
    names = {group.id: group.name for group in recorded_groups(backend)}

    for rule in keystone_rules(backend.spec.mappings):
        yield from (name for remote in rule["remote"] for name in remote.get("whitelist", ()))
        for group in (item for item in references_in(rule["local"]) if item.kind == "group"):
            if group.id in names:
                yield names[group.id]
            elif group.domain and group.domain.label in own_domain:
                yield group.name


def _maps_any_name(backend: KeystoneIdentityBackend) -> bool:
    """Whether a rule takes the names of groups from a claim, without a list of the literal names that it accepts."""
    for rule in keystone_rules(backend.spec.mappings):
        targets = (local.get("groups") or local.get("group", {}).get("name", "") for local in rule["local"])
        has_list = any("whitelist" in remote and not remote.get("regex") for remote in rule["remote"])
        if not has_list and any("{" in target for target in targets):
            return True
    return False
