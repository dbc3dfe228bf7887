"""What a review has read from a cloud, and the roles and projects that follow from one assignment."""

from collections import defaultdict
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from moorage.core.meta import JsonObject
from moorage.keystone.access import accounts
from moorage.openstack.identity.access import Scope

from .model import Person, Place, Role


class Member(NamedTuple):
    """`expires_at` is set if a mapping rule has put the user into the group."""

    id: str
    expires_at: str = ""


@dataclass
class Facts:
    """Keystone's objects by ID. `implied` has the IDs of the roles that each role implies directly."""

    domains: dict[str, JsonObject] = field(default_factory=dict)
    projects: dict[str, JsonObject] = field(default_factory=dict)
    roles: dict[str, JsonObject] = field(default_factory=dict)
    implied: dict[str, list[str]] = field(default_factory=dict)
    assignments: list[JsonObject] = field(default_factory=list)
    groups: dict[str, JsonObject] = field(default_factory=dict)
    members: dict[str, list[Member]] = field(default_factory=lambda: defaultdict(list))
    group_states: dict[str, str] = field(default_factory=dict)
    """MAPPED or UNLISTED, for each group that may have more than its `members`."""
    people: dict[str, Person] = field(default_factory=dict)
    _places: dict[tuple[str, str], Place] = field(default_factory=dict, init=False)

    def domain_name(self, id: str) -> str:
        return str(self.domains.get(id, {}).get("name", id))

    def add_person(self, account: accounts.Account) -> None:
        """Keep the first description of each user."""
        is_domain_enabled = self.domains.get(account.domain_id, {}).get("enabled", True)
        if account.source is accounts.Source.MISSING:
            state = "missing"
        else:
            state = "" if account.enabled and is_domain_enabled else "disabled"

        kind = "guest" if account.source is accounts.Source.FEDERATED else "user"
        can_log_in = account.can_log_in and is_domain_enabled
        domain = self.domain_name(account.domain_id)
        person = Person(account.id, account.name, domain, kind, state, can_log_in, account.email or account.description)
        self.people.setdefault(account.id, person)

    def person(self, id: str) -> Person:
        return self.people.get(id) or Person(id, state="unknown")

    def group(self, id: str) -> Person:
        item = self.groups.get(id, {})
        domain = self.domain_name(item.get("domain_id") or "")
        return Person(id, item.get("name", ""), domain, "group", self.group_states.get(id, ""))

    def place(self, kind: str, id: str) -> Place:
        if (kind, id) not in self._places:
            item = self.projects.get(id) or self.domains.get(id, {})  # a domain is also a project
            domain_id = item.get("domain_id") or ""
            is_enabled = item.get("enabled", True) and self.domains.get(domain_id, {}).get("enabled", True)
            name, domain = item.get("name", ""), self.domain_name(domain_id)
            self._places[kind, id] = Place(kind, id, name, domain, not is_enabled, domain_id)
        return self._places[kind, id]

    def places_reached(self, scope: Scope) -> list[Place]:
        """An inherited assignment reaches all projects below its target, but not the target itself."""
        if not scope.inherited:
            return [self.place(scope.kind, scope.id)]

        below = [*self._children[scope.id]]
        for id in below:
            below += self._children[id]
        return [self.place("project", id) for id in below]

    @cached_property
    def _children(self) -> dict[str, list[str]]:
        children = defaultdict(list)
        for project in self.projects.values():
            children[project.get("parent_id") or project["domain_id"]].append(project["id"])
        return children

    def role(self, id: str) -> Role:
        return Role(id, self.roles.get(id, {}).get("name") or id)

    def roles_in_token(self, id: str) -> list[Role]:
        """Return a role and all that it implies. A domain's own roles never reach a token."""
        found = [id]
        for prior in found:
            found += [implied for implied in self.implied.get(prior, ()) if implied not in found]
        return [self.role(id) for id in found if not self.roles.get(id, {}).get("domain_id")]
