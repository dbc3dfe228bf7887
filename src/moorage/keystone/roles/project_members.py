"""List the roles that a KeystoneProject's file gives, one for each holder and role."""

from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import NamedTuple

from moorage.keystone.types.project import KeystoneProject, ProjectGroup, ProjectUser, Spec
from moorage.openstack.identity.access import HolderKind

from .expiry import Expiries, Term, expiries_of, key_of_role


class FileRole(NamedTuple):
    """A backend grants it if `backend` is set, and otherwise the project does. `path` leads to the entry."""

    kind: HolderKind
    name: str
    role: str
    backend: str = ""
    domain: str = ""
    expires_at: str | None = None
    path: str = ""
    position: int = 0

    @property
    def key(self) -> str:
        return key_of_role("backend" if self.backend else self.kind, self.backend or self.domain, self.name, self.role)

    @property
    def role_path(self) -> str:
        return f"{self.path}.roles[{self.position}]"

    @property
    def holder(self) -> str:
        return f"{self.kind} {self.name!r}" + (f" of domain {self.domain!r}" if self.domain else "")

    @property
    def term(self) -> Term:
        return Term(self.key, self.expires_at, self, self.path)

    def __str__(self) -> str:
        return f"role {self.role!r} of {self.holder}"


def roles_in(groups: Iterable[ProjectGroup] | None, users: Iterable[ProjectUser] | None = None) -> Iterator[FileRole]:
    for index, group in enumerate(groups or ()):
        backend = group.backend_ref.name if group.backend_ref else ""
        domain = "" if backend else group.domain_name or ""
        for position, role in enumerate(group.roles):
            path = f"spec.groups[{index}]"
            yield FileRole("group", group.name, role, backend, domain, group.expires_at, path, position)

    for index, user in enumerate(users or ()):
        for position, role in enumerate(user.roles):
            path = f"spec.users[{index}]"
            yield FileRole("user", user.name, role, "", user.domain_name, user.expires_at, path, position)


def file_roles(spec: Spec) -> list[FileRole]:
    return [*roles_in(spec.groups, spec.users)]


def project_expiries(project: KeystoneProject, now: datetime) -> Expiries:
    return expiries_of((item.term for item in file_roles(project.spec)), project.status.expiries, now)
