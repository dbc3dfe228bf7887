"""Ask Keystone for a user, their groups and their roles, as its administrator."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from moorage.core.meta import JsonObject, text_at
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.directory import is_mapped_id
from moorage.openstack.identity.errors import IdentityError, NotConnected, ServerFailed, Unreachable
from moorage.openstack.identity.requests import quoted

from .facts import Access, Assignment, KeystoneUser, NoAnswer, Project

_OUTER_GROUPS: Final = 20
"""Keystone searches the directory for each one."""


async def read_keystone_user(
    identity: Identity, domain_name: str, name: str, project: str, outer_groups: Sequence[str]
) -> KeystoneUser | NoAnswer:
    try:
        domain = await identity.domain_named(domain_name)
    except IdentityError as error:
        return NoAnswer(str(error))
    if domain is None or not domain.enabled:
        return KeystoneUser(domain_enabled=domain.enabled if domain else None)

    try:
        users = await identity.first_page("/users", "users", {"domain_id": domain.id, "name": name})
    except IdentityError as error:
        return _failed_lookup(error)
    user = next((item for item in users if is_mapped_id(str(item.get("id")))), None)
    if user is None:
        return KeystoneUser(domain_enabled=True)
    if not user.get("enabled", True):
        return KeystoneUser(domain_enabled=True, enabled=False)

    access: Access | NoAnswer
    try:
        access = await read_access(identity, domain.id, str(user["id"]), project, outer_groups)
    except IdentityError as error:
        access = _failed_lookup(error)
    return KeystoneUser(domain_enabled=True, enabled=True, access=access)


def _failed_lookup(error: IdentityError) -> NoAnswer:
    """Describe a failed user lookup, and whether the failure also breaks logins.

    Keystone has just responded to another request, so if it never completes this one, the directory search is the
    cause.
    """
    is_dropped = isinstance(error, Unreachable) and not isinstance(error, NotConnected)
    return NoAnswer(str(error), breaks_logins=isinstance(error, ServerFailed) or is_dropped)


async def read_access(identity: Identity, domain: str, user: str, project: str, outer_groups: Sequence[str]) -> Access:
    memberships = await identity.first_page(f"/users/{quoted(user)}/groups", "groups", {})
    names = {str(item.get("id")): str(item.get("name")) for item in memberships}
    groups = list(names.values())
    assignments = await read_assignments(identity, {"user.id": user, "effective": "true"}, names)
    projects = await projects_named(identity, project)

    outer = []
    for group in [name for name in outer_groups if name not in groups][:_OUTER_GROUPS]:
        for id in await identity.access.directory_groups(domain, group):
            outer += [(group, item) for item in await read_assignments(identity, {"group.id": id})]
    return Access(tuple(groups), tuple(assignments), projects, tuple(outer))


async def projects_named(identity: Identity, name: str) -> tuple[Project, ...]:
    found = await identity.pages("/projects", "projects", {"name": name}) if name else []
    return tuple(Project(str(item.get("id")), bool(item.get("enabled", True))) for item in found)


async def read_assignments(
    identity: Identity, query: dict[str, str], group_names: Mapping[str, str] | None = None
) -> list[Assignment]:
    found = await identity.pages("/role_assignments", "role_assignments", query | {"include_names": "true"})
    read = _assignment if "effective" in query else _declared_assignment
    return [replace(read(item), source=_source(item, group_names or {})) for item in found]


def _source(item: JsonObject, group_names: Mapping[str, str]) -> str:
    """Describe how the user gets a role: directly or through a group, and whether it is inherited.

    An effective assignment names its group only in a link.
    """
    group = text_at(item, "group", "name")
    if link := re.search(r"/groups/(.+)/users/", text_at(item, "links", "membership")):
        group = group_names.get(link[1], link[1])

    source = f"through group {group}" if group else "assigned directly"
    return f"{source}, inherited" if text_at(item, "scope", "OS-INHERIT:inherited_to") else source


def _declared_assignment(item: JsonObject) -> Assignment:
    """Convert a role assignment as Keystone stores it, without expanding inheritance.

    An inherited assignment applies only below the scope that it names.
    """
    assignment = _assignment(item)
    scope = item.get("scope") or {}
    if not scope.get("OS-INHERIT:inherited_to"):
        return assignment

    root = scope.get("project") or scope.get("domain") or {}
    return Assignment(assignment.role, f"the projects below {assignment.scope}", inherited_from=str(root.get("id")))


def _assignment(item: JsonObject) -> Assignment:
    role = str((item.get("role") or {}).get("name"))
    scope = item.get("scope") or {}
    if project := scope.get("project"):
        domain = (project.get("domain") or {}).get("name")
        return Assignment(role, f"project {project.get('name')} of domain {domain}", str(project.get("id")))
    if domain := scope.get("domain"):
        return Assignment(role, f"domain {domain.get('name')}")
    return Assignment(role, "the system")
