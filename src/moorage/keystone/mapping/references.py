"""Find the objects that a mapping rule names literally, and explain what happens if one does not exist."""

from collections.abc import Iterable, Iterator
from typing import Literal, NamedTuple

from moorage.core.meta import JsonObject


class Reference(NamedTuple):
    """An object, by its ID or its name. A project without a domain is in that of the identity provider."""

    kind: Literal["domain", "group", "project", "role"]
    id: str = ""
    name: str = ""
    domain: Reference | None = None

    @property
    def label(self) -> str:
        return self.id or self.name

    @property
    def is_required(self) -> bool:
        """Whether logins fail without it. Keystone skips an unknown group name, and creates a project."""
        return self.kind in ("domain", "role") or bool(self.id)

    @property
    def absence(self) -> str:
        if self.kind == "domain":
            return f"there is no domain {self.label}"
        if self.kind == "role":
            return f"there is no role {self.name}, so matching logins fail"
        if self.kind == "project":
            return f"there is no project {self.name}, so logins create an empty one"
        if self.domain is None:
            return f"no group has the ID {self.id}, so matching logins fail"
        return f"domain {self.domain.label} has no group {self.name}, so users lack its roles"


def references_in(entries: Iterable[JsonObject]) -> Iterator[Reference]:
    """Read a rule's local entries. A name with a placeholder is known only at a login, so it is left out."""
    for local in entries:
        for found in _references(local):
            if _is_literal(found.label) and (found.domain is None or _is_literal(found.domain.label)):
                yield found


def _references(local: JsonObject) -> Iterator[Reference]:
    yield _domain_of(local.get("user", {}))

    if group := local.get("group"):
        yield _domain_of(group)
        yield Reference("group", id=group.get("id", ""))
        yield Reference("group", name=group.get("name", ""), domain=_domain_of(group))

    yield from (Reference("group", id=id) for id in _listed(local.get("group_ids", "")))
    if "groups" in local:
        yield _domain_of(local)
        yield from (Reference("group", name=name, domain=_domain_of(local)) for name in _listed(local["groups"]))

    for project in local.get("projects", ()):
        yield _domain_of(project)
        yield Reference("project", name=project["name"], domain=_domain_of(project) if "domain" in project else None)
        yield from (Reference("role", name=role["name"]) for role in project["roles"])


def _domain_of(part: JsonObject) -> Reference:
    domain = part.get("domain", {})
    return Reference("domain", domain.get("id", ""), domain.get("name", ""))


def _is_literal(text: str) -> bool:
    return text != "" and "{" not in text


def _listed(text: str) -> list[str]:
    """Split a literal list. Keystone also accepts JSON and Python lists here, which are not checked."""
    return text.split(";") if _is_literal(text) and not text.startswith(("[", "JSON:")) else []
