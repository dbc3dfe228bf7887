"""Describe the changes of KeystoneProjects that the writes of a plan do not show."""

from collections.abc import Iterator
from typing import Final

from moorage.core.listing import join_limited
from moorage.core.meta import Key, is_terminating, key_of, text_at
from moorage.keystone.project.preview import deletion_effect, is_only_released
from moorage.keystone.roles.assignments import Assignment
from moorage.keystone.roles.project_roles import roles_for
from moorage.keystone.types.project import KIND as PROJECT
from moorage.openstack.identity.access import scope_in
from moorage.openstack.identity.errors import IdentityError

from .assignments import title_of
from .overlay import Overlay
from .resources import Resources

_ROLES_SHOWN: Final = 20


def roles_of_projects(resources: Resources, backend: Key) -> set[Assignment]:
    """Return the roles that projects ask of a backend, in the form that its own `spec.groups` would give them."""
    declared = (item for obj in resources.projects for item in roles_for(obj, backend.name).assignments)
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
            listing = f"openstack role assignment list --names --project {id}"
            yield f"{name}: these roles stay: {join_limited(roles, _ROLES_SHOWN)}. See `{listing}`"


def _roles_on(project: str, cloud: Overlay) -> list[str]:
    listed = cloud.get("/role_assignments", {"scope.project.id": project})["role_assignments"]
    return sorted(title_of(item, cloud.by_id) for item in listed if scope_in(item["scope"]).id == project)
