"""Derive a backend's declared role assignments from its spec."""

from __future__ import annotations

from dataclasses import dataclass

from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import FederationGroup


@dataclass(frozen=True, slots=True)
class Project:
    domain: str
    name: str

    def __str__(self) -> str:
        return f"project {self.name!r} of domain {self.domain!r}"


@dataclass(frozen=True, slots=True)
class Assignment:
    """A group's declared role assignment, by names. Without a project, it applies to the backend's domain."""

    group: str
    role: str
    project: Project | None = None

    @property
    def names(self) -> tuple[str, str, str]:
        return self.group.casefold(), self.role, self.project.name if self.project else ""

    def __str__(self) -> str:
        return f"role {self.role!r} of group {self.group!r} on {self.project or 'the domain'}"


def group_names(spec: Spec) -> list[str]:
    return [group.name for group in spec.groups or ()]


def assignments_of(spec: Spec) -> tuple[Assignment, ...]:
    found = []
    for group in spec.groups or ():
        for item in group.role_assignments or ():
            project = Project(item.project.domain_name or spec.domain.name, item.project.name) if item.project else None
            found.append(Assignment(group.name, item.role, project))

    return tuple(dict.fromkeys(found))


def narrowed_groups(accepted: Spec, declared: Spec) -> tuple[FederationGroup, ...] | None:
    """Return the accepted groups, with the declared roles if the edit only removes some."""
    if not set(assignments_of(declared)) < set(assignments_of(accepted)):
        return accepted.groups

    roles = {group.name: group.role_assignments for group in declared.groups or ()}
    return tuple(item.model_copy(update={"role_assignments": roles.get(item.name)}) for item in accepted.groups or ())
