"""Track the roles that a project's file has given, until Keystone no longer has them.

A backend revokes a role that leaves the file. But the backend may be released or gone, or may declare that role itself.
So the project keeps its own record of the IDs.
"""

from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from enum import Enum, auto
from itertools import groupby
from typing import NamedTuple

from moorage.core.meta import JsonObject, is_terminating, status_of, text_at
from moorage.keystone.roles.assignments import assignments_with_paths, terms_of
from moorage.keystone.roles.expiry import expiries_of
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.project import BackendGroup, KeystoneProject, Member
from moorage.openstack.identity.access import Grant, Scope
from moorage.openstack.identity.names import folded


class MemberRole(NamedTuple):
    backend: str
    domain: str
    group: str
    group_id: str
    role: str
    role_id: str

    def grant_on(self, project: str) -> Grant:
        return Grant(self.group_id, self.role_id, Scope("project", project))

    def __str__(self) -> str:
        return f"role {self.role!r} of group {self.group!r}"


class Standing(Enum):
    DECLARED = auto()
    """The file gives the role."""
    ENDING = auto()
    """It has left the file, and its backend is about to revoke it."""
    DECLARED_BY_BACKEND = auto()
    """It has left the file, and stays because of the backend's `spec.groups`."""
    UNTRACKED = auto()
    """It has left the file, and no backend would revoke it. It ends only if the project's controller revokes it."""


class TrackedRole(NamedTuple):
    """`line` names the backend and the field that declare the role, if they do."""

    role: MemberRole
    standing: Standing
    line: str = ""


def tracked_roles(
    resource: KeystoneProject, declared: Iterable[BackendGroup], backends: Mapping[str, JsonObject], now: datetime
) -> tuple[TrackedRole, ...]:
    """Return the recorded roles, and the new ones that a backend has recorded.

    Args:
        declared: the entries that are to have roles.
        backends: those of the project's Keystone that its entries or its record name.
    """
    entries = _entries(declared)
    recorded = {role for name, obj in backends.items() for role in _recorded_by(name, obj, resource)}
    given = entries | _entries(resource.applied.groups or ())
    known = {role for role in recorded if _entry_of(role) in given}.union(_stored(resource))

    # An entry may have moved to another backend of the same domain, or be spelt differently now.
    still_given = {(role.group_id, role.role_id) for role in recorded if _entry_of(role) in entries}
    serving = {name: obj for name, obj in backends.items() if not is_terminating(obj)}
    domains = {name: _domain_of(obj) for name, obj in serving.items()}
    awaited = {(domains.get(backend), group, role) for backend, group, role in entries}
    recorded_entries = set(map(_entry_of, recorded))

    tracked = []
    for role in sorted(known):
        is_replaced = role not in recorded and _entry_of(role) in recorded_entries  # its name leads to another ID
        if _entry_of(role) in entries and not is_replaced:
            tracked.append(TrackedRole(role, Standing.DECLARED))
        elif (role.group_id, role.role_id) in still_given:
            continue
        elif not is_replaced and (role.domain, *_entry_of(role)[1:]) in awaited:
            tracked.append(TrackedRole(role, Standing.DECLARED))
        elif line := _declaring_line(role, resource, serving, now):
            tracked.append(TrackedRole(role, Standing.DECLARED_BY_BACKEND, line))
        elif role in recorded and role.backend in serving:
            tracked.append(TrackedRole(role, Standing.ENDING))
        else:
            tracked.append(TrackedRole(role, Standing.UNTRACKED))
    return tuple(tracked)


def _entries(groups: Iterable[BackendGroup]) -> set[tuple[str, str, str]]:
    return {(group.backend_ref.name, folded(group.name), folded(role)) for group in groups for role in group.roles}


def _entry_of(role: MemberRole) -> tuple[str, str, str]:
    return role.backend, folded(role.group), folded(role.role)


def _domain_of(backend: JsonObject) -> str:
    return text_at(backend, "spec", "domain", "name")


def _stored(resource: KeystoneProject) -> Iterator[MemberRole]:
    for member in resource.applied.members or ():
        for role, role_id in member.roles.items():
            yield MemberRole(member.backend, member.domain, member.name, member.id, role, role_id)


def _recorded_by(name: str, backend: JsonObject, resource: KeystoneProject) -> Iterator[MemberRole]:
    """Read the raw status, because parsing thousands of assignments for each project would be too slow."""
    project = resource.status.project_id
    for group in (status_of(backend).get("applied") or {}).get("groups") or ():
        for grant in group.get("grants") or ():
            if project and grant.get("projectID") == project and group.get("id"):
                yield MemberRole(name, _domain_of(backend), group["name"], group["id"], grant["role"], grant["roleID"])


def without_records(backend: JsonObject) -> KeystoneIdentityBackend:
    """Parse a backend's spec and end dates. The rest of its status may have thousands of assignments."""
    return BACKEND.parse(backend | {"status": {"expiries": status_of(backend).get("expiries")}})


def _declaring_line(
    role: MemberRole, resource: KeystoneProject, backends: Mapping[str, JsonObject], now: datetime
) -> str:
    wanted = (role.domain, role.group, role.role, resource.spec.domain_name, resource.project_name)

    for name, obj in backends.items():
        backend = without_records(obj)
        spec = backend.spec
        ended = expiries_of(terms_of(spec), backend.status.expiries, now).ended
        for item, path in assignments_with_paths(spec):
            if item.project is None or item.inherited or item.role_domain or item.expiry_key in ended:
                continue

            names = (spec.domain.name, item.group, item.role, item.project.domain, item.project.name)
            if [*map(folded, names)] == [*map(folded, wanted)]:
                return f"{path} of backend {name}"
    return ""


def members_after(tracked: Iterable[TrackedRole]) -> tuple[Member, ...]:
    """Build `status.applied.members`."""
    by_group = groupby(sorted(item.role for item in tracked), key=lambda role: role[:4])
    return tuple(
        Member(backend=backend, domain=domain, name=name, id=id, roles={role.role: role.role_id for role in roles})
        for (backend, domain, name, id), roles in by_group
    )
