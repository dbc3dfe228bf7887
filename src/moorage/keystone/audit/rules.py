"""Read the rules of the mappings in a snapshot."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Final

from moorage.core.meta import JsonObject
from moorage.keystone.mapping.references import Reference, references_in
from moorage.keystone.mapping.rules import value_entries
from moorage.keystone.mapping.schema import fault

from .snapshot import Collection, GroupRef, Snapshot

_REQUEST_VARIABLE: Final = re.compile(
    r"HTTP_.*|REMOTE_(ADDR|HOST|PORT)|(REQUEST|QUERY|PATH|SCRIPT|SERVER|CONTENT)_[A-Z_]+"
)
"""Variables that a request has without any login. X-Forwarded-For can even set REMOTE_ADDR."""


@dataclass(frozen=True, slots=True)
class Rule:
    mapping: str
    number: int
    remote: list[JsonObject]
    local: list[JsonObject]

    @property
    def label(self) -> str:
        return f"mapping {self.mapping}, rules[{self.number}]"

    @property
    def sources(self) -> list[JsonObject]:
        """The remote entries that give the placeholders their values."""
        return value_entries(self.to_wire())

    @property
    def needs_no_login(self) -> bool:
        return all(is_from_request(entry["type"]) for entry in self.remote)

    @property
    def headers(self) -> list[str]:
        return sorted({entry["type"] for entry in self.remote if entry["type"].startswith("HTTP_")})

    def to_wire(self) -> JsonObject:
        return {"remote": self.remote, "local": self.local}

    def texts(self) -> Iterator[str]:
        """Yield the strings in which Keystone substitutes placeholders."""
        return _texts(self.local)

    def roles(self) -> set[str]:
        """Return the roles as written, including placeholders."""
        return {role["name"] for project in self._projects() for role in project["roles"]}

    def role_names(self) -> set[str]:
        return {role.name for role in self._named("role")}

    def domains(self) -> Iterator[JsonObject]:
        """Yield the domains that the rule names literally."""
        return (domain._asdict() for domain in self._named("domain"))

    def groups(self, snapshot: Snapshot) -> Iterator[GroupRef]:
        """Yield the groups that the rule names literally, unless their domain is unknown."""
        for group in self._named("group"):
            if group.domain is None:
                yield GroupRef(id=group.id)
            elif domain_id := snapshot.domain_id(group.domain._asdict()):
                yield GroupRef(name=group.name, domain_id=domain_id)

    def _named(self, kind: str) -> Iterator[Reference]:
        return (item for item in references_in(self.local) if item.kind == kind)

    def _projects(self) -> Iterator[JsonObject]:
        return (project for local in self.local for project in local.get("projects", ()))


def is_from_request(variable: str) -> bool:
    return bool(_REQUEST_VARIABLE.fullmatch(variable))


def rule_fault(rule: Any) -> str:
    """Return why the audit cannot read a rule, or ""."""
    return fault([rule], schema_3=True).removeprefix("rules[0]").lstrip(". ")


def rules_of(snapshot: Snapshot) -> Iterator[Rule]:
    """Yield every rule that the audit can read."""
    return _rules_in(snapshot, snapshot.mappings.items)


def rules_of_provider(snapshot: Snapshot, provider: str) -> Iterator[Rule]:
    protocols = snapshot.protocols.get(provider, Collection()).items.values()
    used = {protocol["mapping_id"] for protocol in protocols}
    return _rules_in(snapshot, sorted(used & snapshot.mappings.items.keys()))


def _rules_in(snapshot: Snapshot, mappings: Iterable[str]) -> Iterator[Rule]:
    for id in mappings:
        for number, rule in enumerate(snapshot.mappings.items[id]["rules"]):
            if not rule_fault(rule):
                yield Rule(id, number, rule["remote"], rule["local"])


def _texts(node: Any) -> Iterator[str]:
    if isinstance(node, str):
        yield node
    elif isinstance(node, dict | list):
        for child in node.values() if isinstance(node, dict) else node:
            yield from _texts(child)
