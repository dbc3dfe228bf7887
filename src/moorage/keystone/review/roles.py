"""Expand role assignments to people, inheriting projects and implied roles, as Keystone does for a token."""

from collections.abc import Callable, Iterator
from functools import cache
from typing import NamedTuple

from moorage.core.meta import JsonObject
from moorage.openstack.identity.access import SYSTEM, scope_in

from .facts import Facts
from .model import MAPPED, Person, Place, Row, Source


class NamedAssignment(NamedTuple):
    """An assignment by names, as a manifest would declare it. `kind` is that of the holder: group or user."""

    kind: str
    holder: str
    holder_domain: str
    role: str
    role_domain: str
    scope: Place
    inherited: bool


class Declaration(NamedTuple):
    """Where an assignment is declared, and when that entry ends."""

    place: str = ""
    expires_at: str = ""


type Locate = Callable[[NamedAssignment], Declaration]


def assigned_rows(facts: Facts, locate: Locate, date: str) -> Iterator[Row]:
    """Yield the roles of each user, and those of each group itself."""
    places = cache(facts.places_reached)
    roles = cache(facts.roles_in_token)

    for item in facts.assignments:
        scope = scope_in(item["scope"])
        target = facts.place(scope.kind, scope.id)
        assigned = facts.role(item["role"]["id"])
        named = _named(facts, item, target, inherited=scope.inherited)
        declared, entry_ends = locate(named) if named.holder else Declaration()  # without a name, nothing is known
        via = f"{named.holder}@{named.holder_domain}" if named.kind == "group" and named.holder else ""
        inherited_from = str(target) if scope.inherited else ""

        for person, source, membership_ends in _holders(facts, item):
            expires_at = min(filter(None, (entry_ends, membership_ends)), default="")
            row = Row(person, assigned, target, source, via, "", inherited_from, "", expires_at, declared, date)

            for role in roles(assigned.id):
                implied_by = "" if role == assigned else assigned.name
                yield from (row._replace(role=role, scope=place, implied_by=implied_by) for place in places(scope))
            if scope == SYSTEM and person.kind == "guest" and source is not Source.GROUP:
                yield from _on_every_scope(facts, row)


def _on_every_scope(facts: Facts, row: Row) -> Iterator[Row]:
    """Keystone adds a guest's system role to their token for any project or domain, but not its implied roles."""
    for kind, ids in (("project", facts.projects), ("domain", facts.domains)):
        yield from (row._replace(scope=facts.place(kind, id), inherited_from="system") for id in ids)


def _named(facts: Facts, item: JsonObject, target: Place, *, inherited: bool) -> NamedAssignment:
    if "user" in item:
        person = facts.person(item["user"]["id"])
        holder = ("user", person.name, person.domain)
    else:
        group = facts.groups.get(item["group"]["id"], {})
        holder = ("group", group.get("name", ""), facts.domain_name(group.get("domain_id") or ""))

    role = facts.roles.get(item["role"]["id"], {})
    role_domain = facts.domain_name(role.get("domain_id") or "")
    return NamedAssignment(*holder, role.get("name", ""), role_domain, target, inherited)


def _holders(facts: Facts, item: JsonObject) -> Iterator[tuple[Person, Source, str]]:
    """Yield each holder, how the assignment reaches them, and when that ends."""
    if "user" in item:
        yield facts.person(item["user"]["id"]), Source.DIRECT, ""
        return

    group = facts.group(item["group"]["id"])
    yield group, Source.MAPPED_GROUP if group.state == MAPPED else Source.GROUP, ""

    for member in facts.members.get(group.id, ()):
        yield facts.person(member.id), Source.MAPPED_GROUP if member.expires_at else Source.GROUP, member.expires_at
