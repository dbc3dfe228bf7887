"""The observed groups and role assignments of a backend, and the plans that change the assignments."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, TypeAlias

from moorage.keystone.backend.assignments import Assignment
from moorage.keystone.backend.plan import Plan

if TYPE_CHECKING:
    from moorage.openstack.identity.access import Grant

    from .record import Entry


@dataclass(frozen=True, slots=True)
class Comparison:
    """All roles of the domain's groups, compared with the spec.

    Args:
        unassigned: the undeclared assignments that someone else made.
        protected: why each of some undeclared assignments must stay.
        gap: why there may be more undeclared assignments.
        user_roles: describes the direct roles of the domain's users, if there are any.
    """

    unassigned: tuple[Entry, ...] = ()
    protected: Mapping[Grant, str] = field(default_factory=dict)
    gap: str = ""
    user_roles: str = ""

    @property
    def is_clean(self) -> bool:
        return not (self.unassigned or self.protected or self.gap)


@dataclass(frozen=True, slots=True)
class Roles:
    """What Keystone has of the declared groups and assignments. It is empty if they were not looked up.

    Args:
        groups: IDs by name, in the backend's domain.
        resolved: declared assignments as IDs. The group is empty until it exists.
        missing: descriptions of the roles, projects and domains that do not exist.
        grants: the existing grants among `resolved`, and possibly others.
        revoked: recorded grants that are known to be gone.
        comparison: None unless the backend is to own all roles, and Keystone was asked for them.
    """

    groups: Mapping[str, str] = field(default_factory=dict)
    resolved: Mapping[Assignment, Grant] = field(default_factory=dict, repr=False)
    missing: tuple[str, ...] = ()
    grants: frozenset[Grant] = frozenset()
    revoked: frozenset[Grant] = frozenset()
    comparison: Comparison | None = None

    def with_groups(self, ids: Mapping[str, str]) -> Roles:
        """Add groups and fill in their IDs in the resolved assignments."""
        resolved = {
            assignment: replace(grant, group=ids.get(assignment.group, grant.group))
            for assignment, grant in self.resolved.items()
        }
        return replace(self, groups={**self.groups, **ids}, resolved=resolved)


@dataclass(frozen=True, slots=True)
class GroupLookup:
    """How the search for an LDAP backend's groups went.

    Args:
        done: Keystone responded for every declared group.
        ambiguous: the names that several groups of the directory have.
        unresolvable: the assignments that name something which the settings in effect do not find.
        error: why the search failed.
        backoff: the earlier failure after which Keystone is not asked again yet.
    """

    done: bool = False
    ambiguous: tuple[str, ...] = ()
    unresolvable: frozenset[Assignment] = frozenset()
    error: str = ""
    backoff: str = ""


@dataclass(frozen=True, slots=True)
class GrantRoles(Plan):
    grants: tuple[Grant, ...]


@dataclass(frozen=True, slots=True)
class RevokeRoles(Plan):
    """Revoke grants, each paired with a description for the event."""

    grants: tuple[tuple[Grant, str], ...]


RolePlan: TypeAlias = GrantRoles | RevokeRoles
