"""Relate users' direct role assignments to the `projects` of mapping rules.

Keystone records neither who made an assignment nor a user's claims, so a rule is only ever a possible source.
"""

import re
import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from glob import escape
from hashlib import sha256
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject

from .rules import PROJECTS_JSON

_TEMPLATE_PART: Final = re.compile(r"\{\{|\}\}|(?P<placeholder>\{[^{}]*\})|.", re.DOTALL)


class Named(NamedTuple):
    """The name is empty if it is unknown."""

    name: str
    id: str

    def __str__(self) -> str:
        return self.name or self.id


class DirectRole(NamedTuple):
    """A role of a user, not of a group. `scope` is project, domain or system, and `domain` is that of a project."""

    user: Named
    role: Named
    scope: str
    target: Named
    domain: Named
    inherited: bool

    def __str__(self) -> str:
        where = "the system" if self.scope == "system" else f"{self.scope} {self.target}"
        return f"{'inherited ' if self.inherited else ''}role {self.role} of user {self.user} on {where}"

    @property
    def removal(self) -> str:
        """The command that removes it."""
        options = ["--user", self.user.id, f"--{self.scope}", self.target.id]
        if self.inherited:
            options.append("--inherited")
        return shlex.join(["openstack", "role", "remove", *options, self.role.id])


def direct_role(assignment: JsonObject, known: Mapping[str, JsonObject]) -> DirectRole:
    """Parse a user's item of `GET /role_assignments`. Names that it lacks come from the `known` objects, by ID."""

    def named(item: JsonObject) -> Named:
        return Named(item.get("name") or known.get(item["id"], {}).get("name") or "", item["id"])

    scope = next((name for name in ("project", "domain") if name in assignment["scope"]), "system")
    target: JsonObject = {"id": "all"} if scope == "system" else assignment["scope"][scope]
    domain = target.get("domain") or {"id": known.get(target["id"], {}).get("domain_id") or ""}

    return DirectRole(
        user=named(assignment["user"]),
        role=named(assignment["role"]),
        scope=scope,
        target=named(target),
        domain=named(domain),
        inherited="OS-INHERIT:inherited_to" in assignment["scope"],
    )


def possible_sources(rules: Sequence[JsonObject], held: DirectRole) -> Iterator[JsonObject]:
    """Yield the rules that could grant the role, each reduced to that grant. They come from `with_project_domains`."""
    if held.scope != "project" or held.inherited:
        return

    for rule in rules:
        for local in rule["local"]:
            yield from ({"remote": rule["remote"], "local": [grant]} for grant in _grants(local, held))


def _grants(local: JsonObject, held: DirectRole) -> Iterator[JsonObject]:
    if PROJECTS_JSON in local:
        yield {PROJECTS_JSON: local[PROJECTS_JSON]}

    for project in local.get("projects", ()):
        if can_become(project["name"], held.target.name) and can_name(project["domain"], held.domain):
            roles = (role for role in project["roles"] if can_become(role["name"], held.role.name))
            yield from ({"projects": [{"name": project["name"], "roles": [role]}]} for role in roles)


def user_queries(
    provider: str, domain_id: str, rules: Sequence[JsonObject], domains: Mapping[str, JsonObject]
) -> list[dict[str, str]]:
    """Return the queries of `GET /users` that find a provider's users, whatever their protocol.

    The last finds them all, unless Keystone has domain-specific drivers and the token is for a project.
    """
    references = [{"id": domain_id}, *_user_domains(rules)]
    ids = [id for id, item in domains.items() if any(can_name(ref, Named(item["name"], id)) for ref in references)]
    return [*({"idp_id": provider, "domain_id": id} for id in ids), {"idp_id": provider}]


def role_holders(users: Sequence[JsonObject], assignments: Sequence[JsonObject]) -> dict[str, JsonObject]:
    """Return the listed users who have assignments, by their real IDs."""
    return by_real_id(users, {item["user"]["id"] for item in assignments if "user" in item})


def by_real_id(users: Sequence[JsonObject], ids: Iterable[str]) -> dict[str, JsonObject]:
    """Return the listed users who have one of these IDs.

    In a domain with a directory, Keystone lists a federated user under a hash of their ID, as it does directory users.
    """
    listed = {user["id"]: user for user in users}
    domains = {user.get("domain_id") for user in users}

    found: dict[str, JsonObject] = {}
    for id in ids:
        hashes = (sha256(f"{domain}user{id}".encode()).hexdigest() for domain in domains)
        for alias in listed.keys() & {id, *hashes}:
            found[id] = listed[alias]
    return found


def _user_domains(rules: Sequence[JsonObject]) -> Iterator[JsonObject]:
    """Yield the domains in which the rules create users, besides that of the identity provider."""
    for rule in rules:
        for user in (local["user"] for local in rule["local"] if "user" in local):
            domain = user.get("domain") or rule["local"][-1].get("domain")
            if domain and user.get("type") != "local":
                yield domain


def can_name(reference: JsonObject, domain: Named) -> bool:
    if "id" in reference:
        return can_become(reference["id"], domain.id)
    return can_become(reference.get("name", ""), domain.name)


def can_become(template: str, value: str) -> bool:
    """Whether a template can produce this value.

    A placeholder stands for any text. Names ignore case, as they do in MySQL.
    """
    pattern = _TEMPLATE_PART.sub(lambda part: "*" if part["placeholder"] else escape(part[0][0]), template)
    return bool(value) and fnmatchcase(value.lower(), pattern.lower())
