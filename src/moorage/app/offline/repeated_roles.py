"""Find the roles that both a KeystoneProject and a backend's `spec.groups` declare.

Such a role lasts as long as either entry does. That lets it move without a gap, and defeats a removal from one file.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence

from moorage.app.review.declared import DeclaredRole, declared_roles
from moorage.core.meta import text_at
from moorage.keystone.connection.reference import is_external
from moorage.keystone.roles.assignments import Assignment, Project
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.project import KIND as PROJECT
from moorage.openstack.identity.names import folded
from moorage.runtime.manifests.files import Manifest
from moorage.runtime.manifests.lines import line_of


def comparable(item: Assignment) -> Assignment:
    """Return the assignment with names that are equal if Keystone takes them for equal."""
    project = Project(folded(item.project.domain), folded(item.project.name)) if item.project else None
    return Assignment(
        folded(item.group),
        folded(item.role),
        project,
        folded(item.domain),
        item.system,
        item.inherited,
        folded(item.role_domain),
    )


def identity_of(role: DeclaredRole) -> Hashable:
    """Identify a role in its cloud. Backends that share a domain also share its groups."""
    obj = role.manifest.object
    keystone = (role.backend.namespace, is_external(obj), text_at(obj, "spec", "keystoneRef", "name"))
    return keystone, role.kind, folded(role.holder_domain) or role.backend, comparable(role.assignment)


def repeated_roles(manifests: Sequence[Manifest]) -> Iterator[tuple[DeclaredRole, DeclaredRole]]:
    """Yield a project's entry with each entry of a backend for the same role."""
    roles = list(declared_roles(manifests))

    of_backends = defaultdict(list)
    for role in _of_kind(roles, BACKEND.kind):
        of_backends[identity_of(role)].append(role)

    for role in _of_kind(roles, PROJECT.kind):
        yield from ((role, other) for other in of_backends[identity_of(role)])


def _of_kind(roles: Iterable[DeclaredRole], kind: str) -> Iterator[DeclaredRole]:
    return (role for role in roles if role.manifest.kind == kind)


def place_of(role: DeclaredRole) -> str:
    """Name the file and the line of an entry, or its path if the file cannot be read again."""
    item = role.manifest
    line = line_of(item.file, item.document, role.path)
    return f"{item.file}:{line}" if line else f"{role.path} of {item.place}"
