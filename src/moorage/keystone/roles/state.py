"""The observed groups and role assignments of a backend and its projects."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from moorage.core.health import Check
from moorage.keystone.types.backend import AppliedGrant, ExtraGrant
from moorage.openstack.identity.access import SYSTEM, Grant, Scope

from .allowed_roles import AllowedRoles
from .assignments import Assignment, Project, place_of
from .project_roles import ProjectRoles

_NO_EXTRAS: Final = ExtraGrant(role="", role_id="")


class Entry(NamedTuple):
    """One recorded assignment. `group_id` is empty until the group exists, and `project_domain` unless it was read."""

    group: str
    group_id: str
    item: AppliedGrant
    project_domain: str = ""

    @property
    def scope(self) -> Scope:
        """The scope of the assignment. Its ID is empty for the backend's own domain."""
        item = self.item
        extra = item if isinstance(item, ExtraGrant) else _NO_EXTRAS
        if extra.system:
            return SYSTEM
        if item.project_id:
            return Scope("project", item.project_id, bool(extra.inherited))
        return Scope("domain", extra.domain_id or "", bool(extra.inherited))

    @property
    def key(self) -> tuple[str, str, str]:
        """A key that is equal for entries that are the same assignment in Keystone."""
        scope = self.scope
        return self.group_id or self.group, self.item.role_id, f"{scope.kind}:{scope.id}:{scope.inherited}"

    @property
    def names(self) -> tuple[str, str, str]:
        extra = self.item if isinstance(self.item, ExtraGrant) else _NO_EXTRAS
        place = place_of(self.item.project, extra.domain, system=extra.system, inherited=extra.inherited)
        return self.group.casefold(), self.item.role, place

    @property
    def aliases(self) -> tuple[tuple[str, str, str], ...]:
        """The values of `Assignment.alias` that stand for this entry."""
        if not self.item.project_id or self.scope.inherited:
            return (self.names,)
        return self.names, (self.group.casefold(), self.item.role, self.item.project_id)

    def __str__(self) -> str:
        suffix = f" of domain {self.project_domain!r}" if self.project_domain else ""
        return f"role {self.item.role!r} of group {self.group!r} on {self.names[2]}{suffix}"


GROUP_NOT_FOUND: Final = "GroupNotFound"
ROLE_REFUSED: Final = "RoleRefused"


class Obstacle(NamedTuple):
    """Why an entry of a KeystoneProject is not granted. That project reports it, and the backend stays Ready."""

    reason: str
    message: str


def role_obstacle(name: str, id: str | None, cloud_wide: Collection[str]) -> Obstacle | None:
    """Check a role that a KeystoneProject gives. `cloud_wide` are the IDs of those that none may give."""
    if not id:
        return Obstacle("RoleNotFound", f"Keystone has no role {name!r}. Correct the name, or create it")
    if id in cloud_wide:
        why = f"role {name!r} is or implies a role that reaches beyond the project, such as admin"
        return Obstacle(ROLE_REFUSED, f"{why}. Only a backend's spec.groups can give it")
    return None


@dataclass(frozen=True, slots=True)
class Projects:
    """The KeystoneProjects that name a backend.

    Args:
        refused: the entries that are not even looked up.
        requested: the others, if their project exists.
        withdrawn: the refused entries whose role the cloud's owner no longer allows. They count as undeclared.
    """

    entries: tuple[ProjectRoles, ...] = ()
    refused: Mapping[Assignment, Obstacle] = field(default_factory=dict)
    requested: tuple[Assignment, ...] = ()
    withdrawn: frozenset[Assignment] = frozenset()
    allowed: AllowedRoles = field(default_factory=AllowedRoles)

    @property
    def revisions(self) -> tuple[str, ...]:
        return (*(project.revision for project in self.entries), *self.allowed.listed)

    @property
    def scopes(self) -> set[Scope]:
        return {Scope("project", project.project_id) for project in self.entries}


class Demotion(NamedTuple):
    """A declared assignment that takes the place of a higher role of the same group."""

    assignment: Assignment
    old: Grant
    new: Grant


@dataclass(frozen=True, slots=True)
class Comparison:
    """All roles of the domain's groups, compared with the spec.

    Args:
        unassigned: the undeclared assignments that someone else made.
        protected: why each of some undeclared assignments must stay.
        gap: why there may be more undeclared assignments.
        user_roles: describes the direct roles of the domain's users, if there are any.
        unresolved: the assignments of groups that Keystone cannot find, and that may be the domain's.
        is_provisional: someone else's assignment is spared for now, and a later comparison may find it revocable.
    """

    unassigned: tuple[Entry, ...] = ()
    protected: Mapping[Grant, str] = field(default_factory=dict)
    gap: str = ""
    user_roles: str = ""
    unresolved: tuple[Entry, ...] = ()
    is_provisional: bool = False

    @property
    def is_clean(self) -> bool:
        return not (self.unassigned or self.unresolved or self.protected or self.gap)


@dataclass(frozen=True, slots=True)
class Roles:
    """What Keystone has of the declared groups and assignments. It is empty if they were not looked up.

    Args:
        groups: IDs by name, in the backend's domain.
        resolved: declared assignments as IDs. The group is empty until it exists.
        missing: the projects of `spec.groups` that do not exist, and descriptions of such roles and domains.
        grants: the existing grants among `resolved`, and possibly others.
        revoked: recorded grants that are known to be gone.
        comparison: None unless the backend is to own all roles, and Keystone was asked for them.
        protected: without a comparison, why each of some adopted assignments stays although it is no longer declared.
        renamed: the current name of each missing project that the record knows by its ID.
        obstacles: why entries of KeystoneProjects are not resolved.
        cloud_wide: the entries of KeystoneProjects whose role reaches beyond a project. They count as undeclared.
        keep_only: why some resolved entries of KeystoneProjects are not granted unless they exist already.
        confirmed: the unresolved entries of KeystoneProjects whose recorded grant exists.
        failed: the error of each request that failed for a KeystoneProject in this reconcile.
    """

    groups: Mapping[str, str] = field(default_factory=dict)
    resolved: Mapping[Assignment, Grant] = field(default_factory=dict, repr=False)
    missing: tuple[Project | str, ...] = ()
    grants: frozenset[Grant] = frozenset()
    revoked: frozenset[Grant] = frozenset()
    comparison: Comparison | None = None
    protected: Mapping[Grant, str] = field(default_factory=dict)
    renamed: Mapping[Project, str] = field(default_factory=dict, repr=False)
    obstacles: Mapping[Assignment, Obstacle] = field(default_factory=dict, repr=False)
    cloud_wide: frozenset[Assignment] = field(default=frozenset(), repr=False)
    keep_only: Mapping[Assignment, Obstacle] = field(default_factory=dict, repr=False)
    confirmed: frozenset[Assignment] = field(default=frozenset(), repr=False)
    demotions: tuple[Demotion, ...] = field(default=(), repr=False)
    failed: Mapping[Grant, str] = field(default_factory=dict, repr=False)

    @property
    def pending_demotions(self) -> list[Demotion]:
        return [item for item in self.demotions if item.new not in self.grants]

    def refusing(self, obstacles: Mapping[Assignment, Obstacle]) -> Roles:
        resolved = {item: grant for item, grant in self.resolved.items() if item not in obstacles}
        return replace(self, resolved=resolved, obstacles={**self.obstacles, **obstacles})

    def with_groups(self, ids: Mapping[str, str]) -> Roles:
        """Add groups and fill in their IDs in the resolved assignments."""
        resolved = {
            assignment: replace(grant, holder=ids.get(assignment.group, grant.holder))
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
        failed: the error of each name whose lookup failed, although Keystone can use the directory.
        error: why the search failed.
        backoff: the earlier failure after which Keystone is not asked again yet.
        members: whether Keystone finds a member of the groups, if that was checked.
    """

    done: bool = False
    ambiguous: tuple[str, ...] = ()
    unresolvable: frozenset[Assignment] = frozenset()
    failed: Mapping[str, str] = field(default_factory=dict)
    error: str = ""
    backoff: str = ""
    members: Check | None = None
