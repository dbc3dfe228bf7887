"""Describe the roles that new manifests add and remove, without a login."""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from moorage.app.review.declared import DeclaredRole, declared_roles
from moorage.core.meta import Key, text_at
from moorage.keystone.roles.assignments import Assignment
from moorage.keystone.roles.expiry import NEVER, end_of
from moorage.keystone.roles.project_members import FileRole
from moorage.keystone.types.project import KIND as PROJECT
from moorage.openstack.identity.names import folded
from moorage.runtime.manifests.files import Manifest
from moorage.runtime.manifests.offline import RoleChange

from .repeated_roles import comparable


class _Role(NamedTuple):
    """It is the same role whether a backend or a project declares it."""

    backend: Key
    assignment: Assignment
    holder: tuple[str, str]


def role_changes(given: Sequence[Manifest], stored: Sequence[Manifest]) -> list[RoleChange]:
    """Return the changes, with those of the role admin first."""
    projects = (item for item in given if item.kind == PROJECT.kind)
    names = {item.key: text_at(item.object, "spec", "name") or item.key.name for item in projects}
    before = {_identity(role, names): role for role in declared_roles(stored)}
    after = {_identity(role, names): role for role in declared_roles(given)}

    changes = [
        (change, role)
        for change, roles, others in (("removed", before, after), ("added", after, before))
        for identity, role in roles.items()
        if identity not in others
    ]
    changes += [
        ("changed", role)
        for identity, role in after.items()
        if identity in before and role.assignment.expires_at not in (None, before[identity].assignment.expires_at)
    ]
    changes.sort(key=lambda pair: pair[1].assignment.role.lower() != "admin")
    return [RoleChange(change, _text(role), role.backend.name, role.manifest.file) for change, role in changes]


def _text(role: DeclaredRole) -> str:
    item = role.assignment
    text = str(item)
    if not role.backend.name:
        text = f"{FileRole(role.kind, item.group, item.role, domain=role.holder_domain)} on {item.project}"

    if item.expires_at == NEVER:
        return f"{text}, without an end"
    return f"{text}, until {end_of(item.expires_at)}" if item.expires_at else text


def _identity(role: DeclaredRole, names: dict[Key, str]) -> _Role:
    """Use a project's new name, because a rename keeps its roles."""
    assignment = role.assignment
    if role.manifest.kind == PROJECT.kind and assignment.project and role.manifest.key in names:
        assignment = replace(assignment, project=replace(assignment.project, name=names[role.manifest.key]))

    domain = "" if role.backend.name else folded(role.holder_domain)
    return _Role(role.backend, comparable(assignment), (role.kind, domain))
