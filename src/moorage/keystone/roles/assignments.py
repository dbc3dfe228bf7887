"""Derive a backend's declared role assignments from its spec."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass, field

from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import ExtraRoleAssignment, FederationGroup, ProjectScope, RoleAssignment

from .expiry import Term, key_of_role


@dataclass(frozen=True, slots=True)
class Project:
    domain: str
    name: str

    def __str__(self) -> str:
        return f"project {self.name!r} of domain {self.domain!r}"


@dataclass(frozen=True, slots=True)
class Assignment:
    """A group's declared role assignment, by names. Without a target, it applies to the backend's domain.

    `source` names the KeystoneProject that declares it, if the backend does not. `project_id` is then that resource's
    project, and is empty until the project exists.
    """

    group: str
    role: str
    project: Project | None = None
    domain: str = ""
    system: bool = False
    inherited: bool = False
    role_domain: str = ""
    is_extra: bool = field(default=False, compare=False)
    source: str = ""
    project_id: str = ""
    expires_at: str | None = field(default=None, compare=False)

    @property
    def expiry_key(self) -> str:
        """Identifies the assignment in its backend's `status.expiries`. It starts with the key of `names`."""
        return key_of_role(*self.names, self.project.domain if self.project else "", self.role_domain)

    @property
    def alias(self) -> tuple[str, str, str]:
        """Identifies the recorded assignments that this stands for while it is unresolved. An ID survives a rename."""
        return (self.group.casefold(), self.role, self.project_id) if self.project_id else self.names

    @property
    def names(self) -> tuple[str, str, str]:
        project = self.project.name if self.project else None
        place = place_of(project, self.domain, system=self.system, inherited=self.inherited)
        return self.group.casefold(), self.role, place

    def __str__(self) -> str:
        suffix = f" of domain {self.project.domain!r}" if self.project else ""
        return f"role {self.role!r} of group {self.group!r} on {self.names[2]}{suffix}"


def place_of(project: str | None, domain: str | None, *, system: bool | None, inherited: bool | None) -> str:
    if system:
        return "the system"

    target = f"domain {domain!r}" if domain else "the domain"
    target = f"project {project!r}" if project else target
    return f"the projects below {target}" if inherited else target


def group_names(spec: Spec) -> list[str]:
    return [group.name for group in spec.groups or ()]


def assignments_of(spec: Spec) -> tuple[Assignment, ...]:
    return tuple(dict.fromkeys(assignment for assignment, _ in assignments_with_paths(spec)))


def assignments_with_paths(spec: Spec) -> Iterator[tuple[Assignment, str]]:
    home = spec.domain.name
    for index, group in enumerate(spec.groups or ()):
        for position, plain in enumerate(group.role_assignments or ()):
            yield _plain(group.name, plain, home), f"spec.groups[{index}].roleAssignments[{position}]"

        for position, extra in enumerate(group.extra_role_assignments or ()):
            if extra.has_one_scope:  # an entry that bypassed admission must not be read as one for the backend's domain
                yield _extra(group.name, extra, home), f"spec.groups[{index}].extraRoleAssignments[{position}]"


def terms_of(spec: Spec) -> Iterator[Term]:
    return (Term(item.expiry_key, item.expires_at, item, path) for item, path in assignments_with_paths(spec))


def _project(scope: ProjectScope | None, home: str) -> Project | None:
    return Project(scope.domain_name or home, scope.name) if scope else None


def _plain(group: str, item: RoleAssignment, home: str) -> Assignment:
    return Assignment(group, item.role, _project(item.project, home), expires_at=item.expires_at)


def _extra(group: str, item: ExtraRoleAssignment, home: str) -> Assignment:
    return Assignment(
        group,
        item.role,
        _project(item.project, home),
        domain="" if item.domain_name == home else item.domain_name or "",
        system=bool(item.system),
        inherited=bool(item.inherited),
        role_domain=item.role_domain or "",
        is_extra=True,
        expires_at=item.expires_at,
    )


def lost_roles_warnings(old: Spec, new: Spec, moved: Collection[Assignment] = ()) -> Iterator[str]:
    """Warn about an edit that drops a list of roles.

    An empty list is deliberate, while a missing one may be a lost line. The `moved` roles are not lost, because
    projects declare them.
    """
    had_roles = {item.group for item in assignments_of(old) if item not in moved}
    without_lists = {
        group.name: index
        for index, group in enumerate(new.groups or ())
        if group.role_assignments is None and group.extra_role_assignments is None
    }

    if assignments_of(new):
        for name in sorted(had_roles & without_lists.keys()):
            yield (
                f"spec.groups[{without_lists[name]}]: has no role left, so the members of {name!r} lose its access;"
                " if you mean that, write roleAssignments: []"
            )
    elif had_roles and (new.groups is None or without_lists):
        yield "spec.groups: no role is left, so all members lose their access; if you mean that, write groups: []"


def narrowed_groups(accepted: Spec, declared: Spec) -> tuple[FederationGroup, ...] | None:
    """Return the accepted groups without the removed roles. A role stays if an added one may be its replacement."""
    before = set(assignments_of(accepted))
    after = set(assignments_of(declared))
    if after and after.isdisjoint(before):  # every role is replaced, perhaps for another provider's groups
        return accepted.groups

    revoked = {old for old in before - after if all(differences(old.names, new.names) > 1 for new in after - before)}
    if not revoked:
        return accepted.groups
    return tuple(_without(group, revoked, accepted.domain.name) for group in accepted.groups or ())


def _without(group: FederationGroup, revoked: set[Assignment], home: str) -> FederationGroup:
    roles = tuple(item for item in group.role_assignments or () if _plain(group.name, item, home) not in revoked)
    extra = tuple(item for item in group.extra_role_assignments or () if _extra(group.name, item, home) not in revoked)
    return group.model_copy(update={"role_assignments": roles or None, "extra_role_assignments": extra or None})


def differences(one: tuple[str, str, str], other: tuple[str, str, str]) -> int:
    """Count in how many of group, role and target two assignments differ."""
    return sum(old != new for old, new in zip(one, other, strict=True))
