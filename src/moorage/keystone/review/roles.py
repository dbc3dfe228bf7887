"""Expand role assignments to people, inheriting projects and implied roles, as Keystone does for a token."""

from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import cache
from typing import NamedTuple

from moorage.core.meta import JsonObject
from moorage.openstack.identity.access import Scope, scope_in

from .facts import Facts
from .model import Place, Role, Row, Source


class GroupRole(NamedTuple):
    """A group's assignment by names, as a manifest would declare it."""

    group: str
    group_domain: str
    role: str
    role_domain: str
    scope: Place
    inherited: bool


type Locate = Callable[[GroupRole | None], str]
"""Returns where an assignment is declared. None stands for a user's own."""


def place_of(facts: Facts, kind: str, id: str) -> Place:
    if kind == "system":
        return Place(kind, id)

    item = facts.projects.get(id) or facts.domains.get(id, {})  # a domain is also a project
    domain_id = item.get("domain_id") or ""
    is_enabled = item.get("enabled", True) and facts.domains.get(domain_id, {}).get("enabled", True)
    return Place(kind, id, item.get("name", ""), facts.domain_name(domain_id), is_disabled=not is_enabled)


def role_of(facts: Facts, id: str) -> Role:
    return Role(id, facts.roles.get(id, {}).get("name") or id)


def roles_in_token(facts: Facts, id: str) -> list[Role]:
    """Return a role and all that it implies. A domain's own roles never reach a token."""
    found = [id]
    for prior in found:
        found += [implied for implied in facts.implied.get(prior, ()) if implied not in found]
    return [role_of(facts, id) for id in found if not facts.roles.get(id, {}).get("domain_id")]


def assigned_rows(facts: Facts, locate: Locate, date: str) -> Iterator[Row]:
    children = defaultdict(list)
    for project in facts.projects.values():
        children[project.get("parent_id") or project["domain_id"]].append(project["id"])

    @cache
    def places(scope: Scope) -> list[Place]:
        if not scope.inherited:
            return [place_of(facts, scope.kind, scope.id)]

        below = [*children[scope.id]]
        for id in below:
            below += children[id]
        return [place_of(facts, "project", id) for id in below]

    roles = cache(lambda id: roles_in_token(facts, id))

    for item in facts.assignments:
        scope = scope_in(item["scope"])
        target = place_of(facts, scope.kind, scope.id)
        assigned = role_of(facts, item["role"]["id"])
        group_role = _group_role(facts, item, target, inherited=scope.inherited)
        declared = locate(group_role)
        inherited_from = str(target) if scope.inherited else ""

        for user, source, expires_at in _holders(facts, item):
            person = facts.person(user)
            via = f"{group_role.group}@{group_role.group_domain}" if group_role else ""
            for role in roles(assigned.id):
                implied_by = "" if role == assigned else assigned.name
                for place in places(scope):
                    yield Row(
                        person, role, place, source, via, "", inherited_from, implied_by, expires_at, declared, date
                    )


def _group_role(facts: Facts, item: JsonObject, target: Place, *, inherited: bool) -> GroupRole | None:
    if "group" not in item:
        return None

    group = facts.groups.get(item["group"]["id"], {})
    role = facts.roles.get(item["role"]["id"], {})
    group_domain, role_domain = (facts.domain_name(obj.get("domain_id") or "") for obj in (group, role))
    return GroupRole(group.get("name", ""), group_domain, role.get("name", ""), role_domain, target, inherited)


def _holders(facts: Facts, item: JsonObject) -> Iterator[tuple[str, Source, str]]:
    """Yield each user's ID, how the assignment reaches them, and when that ends."""
    if "user" in item:
        yield item["user"]["id"], Source.DIRECT, ""
        return

    for member in facts.members.get(item["group"]["id"], ()):
        yield member.id, Source.MAPPED_GROUP if member.expires_at else Source.GROUP, member.expires_at
