"""Find the file and line that declare each assignment of a review."""

from collections.abc import Sequence

from moorage.keystone.review.model import UNDECLARED
from moorage.keystone.review.roles import GroupRole
from moorage.runtime.manifests.files import Manifest
from moorage.runtime.manifests.lines import line_of

from .declared import DeclaredRole, declared_roles

type _Names = tuple[str, ...]
"""A group and its domain, a role and its domain, a scope's kind, name and domain, and whether the role is inherited."""


class Locations:
    def __init__(self, manifests: Sequence[Manifest]) -> None:
        self._has_manifests = bool(manifests)
        self._places: dict[_Names, str] = {}

        for role in declared_roles(manifests):
            file = role.manifest.file
            line = line_of(file, role.manifest.document, role.path)
            self._places.setdefault(_declared_names(role), f"{file}:{line}" if line else file)

    def __call__(self, role: GroupRole | None) -> str:
        if not self._has_manifests:
            return ""
        if role is None:
            return UNDECLARED

        scope = role.scope
        rest = (role.role, role.role_domain, scope.kind, scope.name, scope.domain, str(role.inherited))
        with_backend, without_backend = (_folded(role.group, domain, *rest) for domain in (role.group_domain, ""))
        return self._places.get(with_backend) or self._places.get(without_backend, UNDECLARED)


def _declared_names(role: DeclaredRole) -> _Names:
    item = role.assignment
    if item.system:
        scope = ("system", "", "")
    elif item.project:
        scope = ("project", item.project.name, item.project.domain)
    else:
        scope = ("domain", item.domain or role.group_domain, "")
    return _folded(item.group, role.group_domain, item.role, item.role_domain, *scope, str(item.inherited))


def _folded(*names: str) -> _Names:
    """Names ignore case, as they do in MySQL and in directories."""
    return tuple(map(str.casefold, names))
