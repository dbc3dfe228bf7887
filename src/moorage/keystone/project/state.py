"""The observed state of a KeystoneProject, and the plans that change it."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final, NamedTuple

from moorage.core.conditions import Condition
from moorage.core.outcome import Failed, Stalled, Waiting
from moorage.keystone.connection.fault import Fault
from moorage.keystone.roles.expiry import Expiries
from moorage.keystone.roles.project_members import FileRole, file_roles
from moorage.keystone.types.project import Allowance, BackendGroup, DirectRole, KeystoneProject
from moorage.openstack.identity.projects import Project
from moorage.runtime.spec import Event

from .members import MemberRole, Standing, TrackedRole
from .membership.direct_roles import new_record
from .membership.state import Membership, WriteRoles
from .ownership import Claimant, is_adopted
from .services.classes import Classed
from .services.state import Contents, Services, SetQuota, SetTypeAccess

if TYPE_CHECKING:
    from .cloud import Cloud

BACKEND_NOT_FOUND: Final = "BackendNotFound"
PARENT_NOT_FOUND: Final = "ParentNotFound"


class RoleReport(NamedTuple):
    """Why one backend has not put the project's entries into effect, or None if it has.

    `login_fault` is the reason why the backend's own health is failing.
    """

    backend: str
    obstacle: Waiting | None
    has_entries: bool
    login_fault: str = ""


@dataclass(frozen=True, slots=True)
class CreateProject:
    fields: Mapping[str, object]


@dataclass(frozen=True, slots=True)
class UpdateProject:
    changes: Mapping[str, object]


@dataclass(frozen=True, slots=True)
class DeleteProject:
    pass


@dataclass(frozen=True, slots=True)
class RevokeRole:
    role: MemberRole


type Plan = CreateProject | UpdateProject | DeleteProject | RevokeRole | WriteRoles | SetQuota | SetTypeAccess


@dataclass(frozen=True)
class ProjectState:
    """What one reconcile knows.

    Args:
        unknown: why Keystone was not asked, or did not respond.
        found: the project that this resource owns or may adopt.
        refusal: why the project with the declared name is not this resource's.
        namesake: another project that has the declared name, so that this one cannot be renamed.
        enabled_children: the names of the projects that keep this one from being disabled.
        children: the names of all projects below it, if it is to be disabled or deleted.
        parent: None unless it matters.
        was_created: this reconcile has created the project.
        membership: None unless the roles on the project were read.
        tracked: the roles that the file has given, and that may exist.
        groups: the entries to record. One that has moved to a missing backend keeps its previous form.
        resource: has the limits and volume types that its class leaves it.
        class_reductions: what the project's first class would take away, or None while that is unknown.
        skips_services: the login cannot read them, so that only the class is checked.
        services: None unless they were read, which waits until Keystone has the project as declared.
        contents: None unless the project is ready to be deleted.
        failure: the result of a failed write to Keystone.
    """

    resource: KeystoneProject
    stored_conditions: tuple[Condition, ...] = ()
    cloud: Cloud | None = field(default=None, repr=False, compare=False)
    unknown: Fault | None = None
    domain_id: str = ""
    found: Project | None = None
    refusal: Stalled | Waiting | None = None
    claimant: Claimant = field(default_factory=Claimant)
    namesake: Project | None = None
    enabled_children: tuple[str, ...] = ()
    children: tuple[str, ...] = ()
    parent: Project | None = None
    parent_fault: Waiting | None = None
    was_created: bool = False
    expiries: Expiries = field(default_factory=Expiries)
    membership: Membership | None = None
    membership_error: str = ""
    roles: tuple[RoleReport, ...] = ()
    tracked: tuple[TrackedRole, ...] = ()
    revocation_error: str = ""
    groups: tuple[BackendGroup, ...] = ()
    classed: Classed = field(default_factory=lambda: Classed(Allowance()))
    class_reductions: tuple[str, ...] | None = None
    skips_services: bool = False
    services: Services | None = None
    contents: Contents | None = None
    failure: Failed | Waiting | None = None
    events: tuple[Event, ...] = ()

    @property
    def terminating(self) -> bool:
        return bool(self.resource.metadata.deletion_timestamp)

    @property
    def is_adopted(self) -> bool:
        return is_adopted(self.resource, self.found)

    @property
    def is_command(self) -> bool:
        return self.cloud is not None and self.cloud.ctx.is_command

    @property
    def direct_entries(self) -> list[FileRole]:
        """The roles that the project itself is to give now."""
        roles = () if self.terminating else file_roles(self.resource.spec)
        return [item for item in roles if not item.backend and item.key not in self.expiries.ended]

    @property
    def direct_records(self) -> tuple[DirectRole, ...]:
        """The stored record. Without one, any user of an existing project may have been offboarded."""
        applied = self.resource.applied
        if self.resource.status.project_id or self.found is None or self.was_created or applied.is_new:
            return applied.direct_roles or ()
        return tuple(new_record(item, is_withheld=True) for item in self.direct_entries if item.kind == "user")

    @property
    def claims_all_roles(self) -> bool:
        """A lost line keeps the ownership that is in effect."""
        declared = self.resource.spec.role_ownership
        is_kept = declared is None and bool(self.resource.applied.owns_roles)
        return (declared == "All" or is_kept) and not self.terminating

    @property
    def is_entering_class(self) -> bool:
        """Whether the project may have limits from before its first class, which that must not lower unnoticed."""
        recorded = self.resource.applied.allowance
        had_class = recorded is not None and recorded.quota_class is not None
        return bool(self.classed.name) and not (had_class or self.was_created or self.skips_services)

    @property
    def keeps_allowance(self) -> bool:
        """Whether limits and volume types stay as they are, and so does their record."""
        return self.classed.allowance is None or (self.is_entering_class and self.class_reductions != ())

    def roles_with(self, standing: Standing) -> list[TrackedRole]:
        return [item for item in self.tracked if item.standing is standing]

    @property
    def label(self) -> str:
        name = self.found.name if self.found else self.resource.project_name
        return f"project {name!r} of domain {self.resource.spec.domain_name!r}"

    def with_event(self, reason: str, message: str) -> ProjectState:
        return replace(self, events=(*self.events, Event("Normal", reason, message)))
