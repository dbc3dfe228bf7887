"""Describe the changes of KeystoneProjects that the writes of a plan do not show."""

from collections.abc import Iterator

from moorage.core.meta import Key, is_terminating, key_of, text_at
from moorage.core.timestamps import utc_now
from moorage.keystone.project.preview import deletion_effect, is_only_released
from moorage.keystone.roles.assignments import Assignment
from moorage.keystone.roles.project_roles import roles_for
from moorage.keystone.types.project import KIND as PROJECT
from moorage.openstack.identity.access import any_grant_in
from moorage.openstack.identity.errors import IdentityError

from .assignments import title_of
from .overlay import Overlay
from .resources import Resources


def roles_of_projects(resources: Resources, backend: Key) -> set[Assignment]:
    """Return the roles that projects ask of a backend, in the form that its own `spec.groups` would give them."""
    declared = (item for obj in resources.projects for item in roles_for(obj, backend.name, utc_now()).assignments)
    return {Assignment(item.group, item.role, item.project) for item in declared}


def release_warnings(resources: Resources, cloud: Overlay) -> Iterator[str]:
    """Name each adopted project that loses its resource, and the roles on it that the planned writes leave."""
    for obj in resources.projects:
        if not (is_terminating(obj) and is_only_released(obj)):
            continue

        name = f"{PROJECT.kind} {key_of(obj)}"
        yield f"{name}: will only be released, which {deletion_effect(obj)}"

        id = text_at(obj, "status", "projectID")
        try:
            roles = _roles_on(id, cloud) if id else []
        except IdentityError as error:
            yield f"{name}: its project may have other roles, which cannot be read: {error}"
            continue

        if roles:
            yield f"{name}: to end all access to it, apply enabled: false first, or revoke the roles that stay"
            yield from (f"{name}: {role}" for role in roles)


def _roles_on(id: str, cloud: Overlay) -> list[str]:
    """Describe each role that reaches a project, including those that it inherits."""
    project = cloud.by_id("project", id)
    scopes = [("project", id)]
    while (parent := project.get("parent_id")) not in (None, project.get("domain_id")):
        scopes.append(("project", parent))
        project = cloud.by_id("project", parent)
    scopes.append(("domain", project.get("domain_id", "")))

    roles = []
    for kind, scope in scopes:
        for item in cloud.get("/role_assignments", {f"scope.{kind}.id": scope})["role_assignments"]:
            grant = any_grant_in(item)
            if grant.scope.id == scope == id:
                roles.append(f"{title_of(item, cloud.by_id)} stays. To revoke it: {grant.removal_command}")
            elif grant.scope.id == scope and grant.scope.inherited:
                roles.append(f"{title_of(item, cloud.by_id)} stays, and reaches this project too")
    return sorted(roles)
