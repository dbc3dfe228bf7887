"""Describe the roles that new manifests add and remove, without a login."""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from moorage.app.review.declared import DeclaredRole, declared_roles
from moorage.core.meta import Key, text_at
from moorage.keystone.roles.assignments import Assignment
from moorage.keystone.types.project import KIND as PROJECT
from moorage.runtime.manifests.files import Manifest
from moorage.runtime.manifests.offline import RoleChange

from .repeated_roles import comparable


class _Role(NamedTuple):
    """It is the same role whether a backend or a project declares it."""

    backend: Key
    assignment: Assignment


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
    changes.sort(key=lambda pair: pair[1].assignment.role.lower() != "admin")
    return [RoleChange(change, str(role.assignment), role.backend.name, role.manifest.file) for change, role in changes]


def _identity(role: DeclaredRole, names: dict[Key, str]) -> _Role:
    """Use a project's new name, because a rename keeps its roles."""
    assignment = role.assignment
    if role.manifest.kind == PROJECT.kind and assignment.project and role.manifest.key in names:
        assignment = replace(assignment, project=replace(assignment.project, name=names[role.manifest.key]))
    return _Role(role.backend, comparable(assignment))
