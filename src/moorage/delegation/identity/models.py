"""The parts of Keystone's responses that decisions depend on. A missing field is an error unless Keystone omits it."""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Annotated, Any

from pydantic import AfterValidator, Field, StrictBool, field_validator

from moorage.delegation.models import Record

Timestamp = Annotated[datetime, AfterValidator(lambda value: value if value.tzinfo else value.replace(tzinfo=UTC))]
type Roles = Mapping[str, str]
"""Role names by ID."""
type ImpliedRoles = Mapping[str, frozenset[str]]
"""The IDs that each role ID directly implies."""
type RoleSources = Mapping[str, set[str | None]]
"""By role ID, the groups through which a user has the role. None stands for a direct assignment."""


def is_complete(listing: Mapping[str, Any]) -> bool:
    return not (listing.get("truncated") or (listing.get("links") or {}).get("next"))


class Reference(Record):
    id: str


class Named(Reference):
    name: str


class Role(Named):
    domain_id: str | None = None


class Domain(Named):
    enabled: StrictBool


class User(Named):
    enabled: StrictBool = True
    """Keystone omits it for a directory user without the attribute, and treats that user as enabled."""
    domain_id: str
    federated: tuple[Any, ...] = ()
    """One entry per identity provider. Keystone omits it for other users."""

    @field_validator("enabled", mode="before")
    @classmethod
    def _read_directory_value(cls, value: object) -> object:
        """Convert a directory's text or number to a boolean.

        Older releases pass on the directory's own text or number, and let in any that is not empty or zero.
        """
        if isinstance(value, str):
            # They let in "FALSE" too, which the directory cannot have meant.
            return value.lower() not in ("", "false")
        return bool(value) if isinstance(value, int) else value


class Project(Named):
    enabled: StrictBool
    domain_id: str


class ApplicationCredential(Reference):
    project_id: str | None
    expires_at: Timestamp | None


class AssignedProject(Reference):
    name: str | None = None
    domain: Reference | None = None


class AssignmentScope(Record):
    project: AssignedProject


class AssignmentLinks(Record):
    membership: str = ""


class RoleAssignment(Record):
    role: Named
    user: Reference
    scope: AssignmentScope
    links: AssignmentLinks = AssignmentLinks()

    @property
    def group_id(self) -> str | None:
        """The ID of the group that the assignment comes from, if any.

        An effective assignment names its group only in the membership link.
        """
        match = re.search(r"/groups/([^/]+)/users/[^/]+$", self.links.membership)
        return match[1] if match else None


def role_sources(assignments: Iterable[RoleAssignment]) -> RoleSources:
    sources = defaultdict(set)
    for assignment in assignments:
        sources[assignment.role.id].add(assignment.group_id)
    return dict(sources)


class Membership(Reference):
    """A group of a user. Keystone lists it twice if the user is both a permanent and a mapped member."""

    membership_expires_at: Timestamp | None


class RoleInference(Record):
    prior_role: Reference
    implies: list[Reference]


class Service(Reference):
    type: str
    name: str | None = None
    enabled: bool


class Endpoint(Reference):
    service_id: str
    interface: str
    region_id: str | None
    url: str
    enabled: bool


class RevocationEvent(Record):
    issued_before: Timestamp
    audit_id: str | None = None
    audit_chain_id: str | None = None
    user_id: str | None = None
    project_id: str | None = None
    domain_id: str | None = None
    role_id: str | None = None
    domain_scope_id: str | None = None
    trust_id: str | None = Field(None, alias="OS-TRUST:trust_id")
    consumer_id: str | None = Field(None, alias="OS-OAUTH1:consumer_id")
    access_token_id: str | None = Field(None, alias="OS-OAUTH1:access_token_id")


class InDomain(Named):
    domain: Named


class TokenCredential(Reference):
    restricted: StrictBool
    access_rules: list[Any] | None = None


class KeystoneToken(Record):
    user: InDomain
    methods: list[str]
    audit_ids: Annotated[list[str], Field(min_length=1)]
    issued_at: Timestamp
    expires_at: Timestamp
    roles: tuple[Named, ...] = ()
    project: InDomain | None = None
    is_domain: bool = False
    domain: Named | None = None
    system: dict[str, bool] | None = None
    application_credential: TokenCredential | None = None
    trust: Any = Field(None, alias="OS-TRUST:trust")
    oauth1: Any = Field(None, alias="OS-OAUTH1")
    oauth2_credential: Any = None


@dataclass(frozen=True, slots=True)
class UserOnProject:
    """Whose authority is delegated, and where."""

    user_id: str
    user_domain_id: str
    project_id: str
    project_domain_id: str


@dataclass(frozen=True, slots=True)
class Access:
    """A user's current access to a project. None means that Keystone says the object does not exist."""

    user: User | None
    user_domain: Domain | None
    project: Project | None
    project_domain: Domain | None
    roles: Roles
    sources: RoleSources = field(default_factory=dict)

    @property
    def enabled(self) -> bool:
        return all(item and item.enabled for item in (self.user, self.user_domain, self.project, self.project_domain))
