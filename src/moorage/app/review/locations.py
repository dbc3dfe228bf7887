"""Find the file and line that declare each assignment of a review."""

from collections.abc import Sequence
from typing import Final

from moorage.core.meta import text_at
from moorage.keystone.importing.result import resource_name
from moorage.keystone.review.model import UNDECLARED, Place
from moorage.keystone.review.roles import Declaration, NamedAssignment
from moorage.keystone.roles.expiry import end_of
from moorage.runtime.manifests.files import Manifest
from moorage.runtime.manifests.lines import line_of

from .declared import DeclaredRole, declared_roles

type _Names = tuple[str, ...]
"""The fields of a NamedAssignment, with the kind, name and domain of its scope."""
_BOOTSTRAP_SCOPES: Final = (("project", "admin", "Default"), ("system", "", ""))


class Locations:
    def __init__(self, manifests: Sequence[Manifest]) -> None:
        self._has_manifests = bool(manifests)
        self._places: dict[_Names, Declaration] = {}

        for role in declared_roles(manifests):
            self._add(_declared_names(role), role.manifest, role.path, end_of(role.assignment.expires_at))

        self._teams = {
            _folded(
                text_at(item.object, "spec", "domainName"), text_at(item.object, "spec", "name") or item.key.name
            ): item.key.name
            for item in manifests
            if item.kind == "KeystoneProject"
        }

        for keystone in (item for item in manifests if item.kind == "Keystone"):
            user = text_at(keystone.object, "spec", "bootstrap", "adminUser") or "admin"
            for scope in _BOOTSTRAP_SCOPES:
                self._add(_folded("user", user, "Default", "admin", "", *scope, "False"), keystone, "spec.bootstrap")

    def _add(self, names: _Names, manifest: Manifest, path: str, expires_at: str = "") -> None:
        line = line_of(manifest.file, manifest.document, path)
        self._places.setdefault(names, Declaration(f"{manifest.file}:{line}" if line else manifest.file, expires_at))

    def team_of(self, project: Place) -> str:
        """Return the name of the resource that declares a project, or ""."""
        name = self._teams.get(_folded(project.domain, project.name), "")
        return name and resource_name(name)

    def __call__(self, item: NamedAssignment) -> Declaration:
        if not self._has_manifests:
            return Declaration()

        scope = item.scope
        rest = (item.role, item.role_domain, scope.kind, scope.name, scope.domain, str(item.inherited))
        with_backend, without_backend = (
            _folded(item.kind, item.holder, domain, *rest) for domain in (item.holder_domain, "")
        )
        return self._places.get(with_backend) or self._places.get(without_backend, Declaration(UNDECLARED))


def _declared_names(role: DeclaredRole) -> _Names:
    item = role.assignment
    if item.system:
        scope = ("system", "", "")
    elif item.project:
        scope = ("project", item.project.name, item.project.domain)
    else:
        scope = ("domain", item.domain or role.holder_domain, "")
    return _folded(role.kind, item.group, role.holder_domain, item.role, item.role_domain, *scope, str(item.inherited))


def _folded(*names: str) -> _Names:
    """Names ignore case, as they do in MySQL and in directories."""
    return tuple(map(str.casefold, names))
