"""List the roles that manifests declare, by names. No login is needed."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple

from pydantic import ValidationError

from moorage.core.meta import Key
from moorage.keystone.roles.assignments import Assignment, Project, assignments_with_paths
from moorage.keystone.roles.project_members import file_roles
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.project import KIND as PROJECT
from moorage.openstack.identity.access import HolderKind
from moorage.runtime.manifests.files import Manifest


class DeclaredRole(NamedTuple):
    """One role of a manifest.

    Args:
        assignment: has the name of the holder as its `group`, also for a user.
        backend: has no name if a project grants the role by itself.
        holder_domain: is empty if the group's backend is not among the manifests.
        path: leads to the entry.
    """

    assignment: Assignment
    backend: Key
    holder_domain: str
    manifest: Manifest
    path: str
    kind: HolderKind = "group"


def declared_roles(manifests: Sequence[Manifest]) -> Iterator[DeclaredRole]:
    """Leave out the manifests that do not fit their kind, which `lint` reports."""
    domains: dict[Key, str] = {}
    for item in _of_kind(manifests, BACKEND.kind):
        with suppress(ValidationError):
            spec = BACKEND.parse(item.object).spec
            domains[item.key] = spec.domain.name
            for assignment, path in assignments_with_paths(spec):
                yield DeclaredRole(assignment, item.key, spec.domain.name, item, path)

    for item in _of_kind(manifests, PROJECT.kind):
        with suppress(ValidationError):
            project = PROJECT.parse(item.object)
            target = Project(project.spec.domain_name, project.project_name)
            for role in file_roles(project.spec):
                backend = item.key._replace(name=role.backend)
                assignment = Assignment(role.name, role.role, target, expires_at=role.expires_at)
                domain = role.domain or domains.get(backend, "")
                yield DeclaredRole(assignment, backend, domain, item, role.role_path, role.kind)


def _of_kind(manifests: Iterable[Manifest], kind: str) -> Iterator[Manifest]:
    return (item for item in manifests if item.kind == kind)
