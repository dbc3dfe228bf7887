"""The terms of an access review. A report stores them, so a field's name and meaning cannot change."""

from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final, NamedTuple

from moorage.openstack.audit.findings import Gap

UNDECLARED: Final = "undeclared"
MAPPED: Final = "mapped"
UNLISTED: Final = "unlisted"
_GROUP_NOTES: Final = {
    MAPPED: "check its members at the identity provider",
    UNLISTED: "Keystone did not list all its members",
}


class Source(StrEnum):
    DIRECT = "direct"
    GROUP = "group"
    MAPPED_GROUP = "mapped-group"
    APPLICATION_CREDENTIAL = "application-credential"
    EC2_CREDENTIAL = "ec2-credential"
    TRUST = "trust"
    GRANT = "grant"


ASSIGNED: Final = (Source.DIRECT, Source.GROUP, Source.MAPPED_GROUP)
"""The sources of the roles in the token of a login."""
OWN_CREDENTIALS: Final = (Source.APPLICATION_CREDENTIAL, Source.EC2_CREDENTIAL)
"""These work only while their owner has a role on their project."""


class Person(NamedTuple):
    """A user, a group, or the service or workload that holds a grant.

    `kind` is "guest" for a user of single sign-on. `state` is empty, "disabled", "missing", or "unknown" if the user
    could not be read. A group is MAPPED or UNLISTED if it may have members who have no row.
    """

    id: str
    name: str = ""
    domain: str = ""
    kind: str = "user"
    state: str = ""
    can_log_in: bool = True
    contact: str = ""

    @property
    def is_group(self) -> bool:
        return self.kind == "group"

    def __str__(self) -> str:
        name = f"{self.name}@{self.domain}" if self.name and self.domain else self.name or self.id
        return f"group {name}" if self.is_group else name


class Place(NamedTuple):
    """A project, a domain or the system. `domain` is the name of a project's domain."""

    kind: str
    id: str
    name: str = ""
    domain: str = ""
    is_disabled: bool = False
    domain_id: str = ""

    def __str__(self) -> str:
        if self.kind == "system":
            return "system"
        return f"{self.kind} {self.name or self.id}" + (f"@{self.domain}" if self.domain else "")


class Role(NamedTuple):
    id: str
    name: str


OWNERS_ROLES: Final = Role("*", "(the owner's roles)")
"""An EC2 credential names no roles, and acts with all that its owner has on its project."""


class Row(NamedTuple):
    """One reason why a person has a role on a scope.

    Args:
        via: the group, or a description of the credential, trust or grant.
        credential: the ID of that credential, trust or grant.
        inherited_from, implied_by: the scope and the role of the assignment, if they differ from the row's.
        declared: the file and line that declare the assignment, UNDECLARED, or empty if no manifest was compared.
    """

    person: Person
    role: Role
    scope: Place
    source: Source
    via: str = ""
    credential: str = ""
    inherited_from: str = ""
    implied_by: str = ""
    expires_at: str = ""
    declared: str = ""
    first_seen: str = ""

    @property
    def access(self) -> tuple[str, ...]:
        """Identifies what the row allows. It survives a rename, and a move from one group to another."""
        return self.person.id, self.role.id, self.scope.kind, self.scope.id, self.credential

    @property
    def is_usable(self) -> bool:
        return self.person.can_log_in and not self.scope.is_disabled

    @property
    def is_admin(self) -> bool:
        return self.role.name.lower() == "admin"

    @property
    def order(self) -> tuple[object, ...]:
        """Administrators come first."""
        return not self.is_admin, str(self.person), str(self.scope), self.role.name, self.reason

    @property
    def reason(self) -> str:
        parts = [f"{self.source.replace('-', ' ')} {self.via}".rstrip()]
        if self.inherited_from:
            parts.append(f"inherited from {self.inherited_from}")
        if self.implied_by:
            parts.append(f"implied by {self.implied_by}")
        if self.expires_at:
            parts.append(f"until {self.expires_at}")
        return ", ".join(parts)

    @property
    def note(self) -> str:
        state = self.person.state
        marks = [_GROUP_NOTES.get(state, f"{state} user")] if state else []
        if self.person.state == "disabled" and self.person.can_log_in:
            marks.append("whom single sign-on still admits")
        if self.scope.is_disabled:
            marks.append(f"disabled {self.scope.kind}")
        return ", ".join(marks)


class Filters(NamedTuple):
    """The IDs that narrow a review. `domain` admits that domain and its projects."""

    project: str = ""
    domain: str = ""
    user: str = ""
    role: str = ""

    def admit(self, row: Row) -> bool:
        return self.admit_person(row.person) and self.admit_role(row.role) and self.admit_scope(row.scope)

    def admit_person(self, person: Person) -> bool:
        return self.user in ("", person.id)

    def admit_role(self, role: Role) -> bool:
        return role == OWNERS_ROLES or self.role in ("", role.id)

    def admit_scope(self, scope: Place) -> bool:
        project = scope.id if scope.kind == "project" else None
        domain = scope.id if scope.kind == "domain" else scope.domain_id
        return self.project in ("", project) and self.domain in ("", domain)


class Coverage(NamedTuple):
    """What a reader needs in order to rely on a report. One of release 0.9 has none of it.

    Args:
        cloud: its name in clouds.yaml.
        manifests: their paths, and `commit` their version. Both are empty if no declarations were checked.
        narrowed_to: the filters, by name.
    """

    cloud: str = ""
    time: str = ""
    login: str = ""
    version: str = ""
    manifests: str = ""
    commit: str = ""
    narrowed_to: str = ""


@dataclass(frozen=True, slots=True)
class Changes:
    """The differences from an earlier report.

    Args:
        unconfirmed: its rows that this review could not have seen.
        newly_seen: this review's rows that it could not have seen.
    """

    since: str
    gained: list[Row] = field(default_factory=list)
    lost: list[Row] = field(default_factory=list)
    unconfirmed: list[Row] = field(default_factory=list)
    newly_seen: list[Row] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Review:
    """Everyone's access at one time.

    Args:
        unread: the sources of which `gaps` may hide any row.
        groups: the roles of the groups themselves, whichever user is selected. It is None in a report of release 0.9.
            A saved report has only the groups that may hide members.
    """

    url: str
    date: str
    rows: list[Row]
    gaps: list[Gap] = field(default_factory=list)
    unread: frozenset[Source] = frozenset()
    filters: Filters = field(default_factory=Filters)
    changes: Changes | None = None
    groups: list[Row] | None = field(default_factory=list)
    coverage: Coverage = field(default_factory=Coverage)

    @property
    def has_failed_reads(self) -> bool:
        """Whether another run or login would see more. Other gaps are lasting limits of Keystone."""
        return any(gap.id in ("failed", "forbidden", "filtered") for gap in self.gaps)
