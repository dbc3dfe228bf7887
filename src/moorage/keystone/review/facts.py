"""Read a cloud's role assignments, and the people whom they reach. No directory is listed."""

from collections import defaultdict
from dataclasses import dataclass, field
from typing import NamedTuple

from moorage.core.meta import JsonObject
from moorage.keystone.audit.canary import PROVIDERS
from moorage.keystone.mapping.direct_roles import role_holders
from moorage.keystone.offboarding.reader import recording
from moorage.openstack.audit.findings import Gap
from moorage.openstack.identity.all_assignments import read_all_assignments
from moorage.openstack.identity.requests import quoted

from .model import Person, Source
from .reading import Reading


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
    people: dict[str, Person] = field(default_factory=dict)

    def domain_name(self, id: str) -> str:
        return str(self.domains.get(id, {}).get("name", id))

    def add_person(self, id: str, user: JsonObject, kind: str = "user") -> None:
        """Keep the first description. `user` is empty for a missing one."""
        if not user:
            self.people.setdefault(id, Person(id, state="missing"))
            return

        domain = self.domains.get(user.get("domain_id", ""), {})
        is_enabled = user.get("enabled", True) and domain.get("enabled", True)
        name, domain_name = str(user.get("name") or ""), self.domain_name(user.get("domain_id", ""))
        self.people.setdefault(id, Person(id, name, domain_name, kind, "" if is_enabled else "disabled"))

    def person(self, id: str) -> Person:
        return self.people.get(id) or Person(id, state="unknown")


def read_facts(reading: Reading) -> Facts:
    facts = Facts()
    with reading.of(*Source):
        reading.expect_system_scope("role assignments and users")
        _read_structure(reading, facts)
    with reading.of(Source.MAPPED_GROUP):
        _read_guests(reading, facts)
    with reading.of(Source.GROUP):
        _read_groups(reading, facts)

    read_people(reading, facts, {item["user"]["id"] for item in facts.assignments if "user" in item})
    return facts


def read_people(reading: Reading, facts: Facts, ids: set[str]) -> None:
    users = reading.each("user", sorted(ids - facts.people.keys()), lambda id: reading.find("user", id))
    for id, user in users.items():
        facts.add_person(id, user)


def _read_structure(reading: Reading, facts: Facts) -> None:
    facts.domains, facts.projects, facts.roles = (
        {item["id"]: item for item in reading.items(name, f"/{name}")} for name in ("domains", "projects", "roles")
    )
    for rule in reading.items("implied roles", "/role_inferences"):
        facts.implied[rule["prior_role"]["id"]] = [role["id"] for role in rule["implies"]]

    with recording(reading.gaps, "role assignments"):
        facts.assignments = read_all_assignments(reading.api.get)

    # The list of roles leaves out those of a domain.
    used = {item["role"]["id"] for item in facts.assignments}.union(*facts.implied.values())
    facts.roles |= reading.each("role", sorted(used - facts.roles.keys()), lambda id: reading.find("role", id))


def _read_groups(reading: Reading, facts: Facts) -> None:
    def read(id: str) -> tuple[JsonObject, list[JsonObject]]:
        group = reading.find("group", id)
        return group, reading.whole_list(f"/groups/{quoted(id)}/users") if group else []

    ids = sorted({item["group"]["id"] for item in facts.assignments if "group" in item})
    for id, (group, users) in reading.each("group", ids, read).items():
        facts.groups[id] = group
        for user in users:
            facts.members[id].append(Member(user["id"]))
            facts.add_person(user["id"], user)


def _read_guests(reading: Reading, facts: Facts) -> None:
    """Keystone leaves mapped members out of a group's list, and shows them only in each guest's own."""
    for provider in reading.items("identity providers", PROVIDERS):
        name = f"identity provider {provider['id']}"
        listed = reading.items(f"users of {name}", "/users", {"idp_id": provider["id"]})

        holders = role_holders(listed, facts.assignments)
        aliases = {user["id"] for user in holders.values()}
        guests = holders | {user["id"]: user for user in listed if user["id"] not in aliases}
        for id, user in guests.items():
            facts.add_person(id, user, "guest")

        groups = reading.each(
            "guest", [*guests], lambda id: reading.whole_list(f"/users/{quoted(id)}/groups"), is_proven=True
        )
        mapped = [(id, group) for id, found in groups.items() for group in found if group.get("membership_expires_at")]
        for id, group in mapped:
            facts.members[group["id"]].append(Member(id, str(group["membership_expires_at"])))
            facts.groups[group["id"]] = group

        if guests and not mapped and not provider.get("authorization_ttl"):
            why = "Keystone stores them only if the provider has an authorization_ttl"
            reading.gaps.append(Gap("unsupported", f"the mapped groups of the users of {name}", why))
