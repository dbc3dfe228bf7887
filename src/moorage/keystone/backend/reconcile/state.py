"""The observed state of a backend."""

from abc import ABC, abstractmethod
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property
from typing import TYPE_CHECKING, ClassVar, Final

from moorage.core import conditions, holds
from moorage.core.conditions import Condition
from moorage.core.edits import HeldChange
from moorage.core.health import Health
from moorage.keystone.backend_settings.markers import Lineage
from moorage.keystone.backend_settings.render import VARIANTS, Projection
from moorage.keystone.delivery.records.mount import Delivery, Mount
from moorage.keystone.delivery.records.proposal import Proposal
from moorage.keystone.roles.assignments import Assignment, assignments_of, group_names, terms_of
from moorage.keystone.roles.expiry import Expiries, expiries_of, key_of_role
from moorage.keystone.roles.project_members import FileRole
from moorage.keystone.roles.record import recorded_groups
from moorage.keystone.roles.state import Entry, Obstacle, Projects, Roles
from moorage.keystone.types.backend import DOMAIN_READY, FINALIZER, AppliedGroup, KeystoneIdentityBackend
from moorage.keystone.types.external import DOMAINS_SUFFIX, FEDERATION_SUFFIX
from moorage.runtime.rules import Unknown
from moorage.runtime.spec import Event

from .plan import Failure

if TYPE_CHECKING:
    from moorage.openstack.identity.client import Domain, Identity
    from moorage.openstack.identity.federation_models import IdentityProvider

DEFAULT_DOMAIN_ID: Final = "default"
STUCK_SECONDS: Final = 300.0
"""Seconds after which a stuck deletion explains how to force it. Longer than a Keystone restart."""


@dataclass(frozen=True, slots=True)
class KeystoneFacts:
    """The state of a backend's Keystone.

    Args:
        sidecar: whether it declares a sidecar image.
        not_ready_message: the message of its Ready condition, if that is not True.
        skip_message: why it skips the current generation of this backend, if it does.
    """

    name: str
    terminating: bool
    api_ready: bool
    api_message: str
    sidecar: bool = True
    not_ready_message: str = ""
    skip_message: str = ""
    image_tag: str = ""
    is_command: bool = False
    deployed_by: str | None = None


@dataclass(frozen=True, slots=True)
class Lookup:
    """The domains found by an owned ID and by the desired name."""

    own: Domain | None
    named: Domain | None


@dataclass(frozen=True, slots=True)
class ConflictingBackend:
    """A conflicting backend that takes priority. `why` names the fields."""

    name: str
    why: str


@dataclass(frozen=True)
class BackendState(ABC):
    """What one reconcile knows about any backend. Only `observe.recheck_deletion` reads the backend again.

    Args:
        declared: the backend as it is stored.
        in_effect: the backend with the settings that this reconcile puts into effect. A hold substitutes the previous
            ones, except that an LDAP backend keeps its files instead if the cause is a fault or the directory.
        held: the first reason why the declared settings are not rolled out.
        desired: the files to project, or why there are none.
        admin_fault: why the admin password is unavailable, if it is.
        lookup: None if Keystone was not queried.
        conflicting: the backends that are served instead of this one.
        successors: the backends that adopt the domain of this terminating backend.
        deletion_age: seconds since deletion was requested.
        identity: the Keystone client, for `apply` only.
        other_kind_exists: the referenced Keystone is missing, and an ExternalKeystone has its name.
        awaits_file_release: the ExternalKeystone has yet to record that this released backend's files stay.
        lineage: the tag by which a successor recognizes the domain; None in mode Adopt.
        expects_late_request: an unanswered request may still grant a role, so a revoked one stays recorded.
        proposal: what the gate hands to the Keystone's controller, if that delivers files for this backend.
    """

    declared: KeystoneIdentityBackend
    in_effect: KeystoneIdentityBackend
    keystone: KeystoneFacts | None
    desired: Projection
    mount: Mount
    delivery: Delivery
    now: datetime
    admin_fault: str = ""
    lookup: Lookup | Unknown | None = None
    roles: Roles = field(default_factory=Roles)
    held: HeldChange | None = None
    keystone_health: Health = field(default_factory=Health)
    conflicting: tuple[ConflictingBackend, ...] = ()
    successors: tuple[str, ...] = ()
    deletion_age: float = 0.0
    events: tuple[Event, ...] = ()
    failure: Failure | None = None
    identity: Identity | None = field(default=None, repr=False, compare=False)
    other_kind_exists: bool = False
    awaits_file_release: bool = False
    lineage: Lineage | None = None
    expects_late_request: bool = False
    proposal: Proposal | None = None
    projects: Projects = field(default_factory=Projects, repr=False)

    creates_groups: ClassVar[bool]
    teardown_failure: ClassVar[str]
    """The reason that reports a failed deletion."""

    @property
    @abstractmethod
    def marked_object(self) -> Domain | IdentityProvider | None:
        """The object whose marker covers the backend's login settings."""

    @property
    @abstractmethod
    def deleted_objects(self) -> str:
        """The objects that a deletion removes from Keystone, for messages."""

    @property
    @abstractmethod
    def recovery_hint(self) -> str:
        """Advice on how to finish a deletion that is stuck."""

    @abstractmethod
    def names_missing_object(self, assignment: Assignment) -> bool:
        """Whether Keystone has shown that the group, role or project of a declared assignment does not exist."""

    @property
    @abstractmethod
    def has_read_roles(self) -> bool:
        """Whether `roles` shows what Keystone has."""

    @property
    def role_delay(self) -> str:
        """Why no role is changed now, if the conditions may not show it."""
        return ""

    def group_obstacle(self, assignment: Assignment) -> Obstacle | None:  # noqa: ARG002
        """Explain why Keystone has no usable group for a project's entry. A backend that creates groups has one."""
        return None

    def objects_to_change(self) -> Iterator[tuple[str, Domain | IdentityProvider | None]]:
        """Yield the objects that must not have another backend's marker, each after its label."""
        writes_to_domain = self.stores_config or not self.adopts
        if writes_to_domain and isinstance(self.lookup, Lookup):
            yield f"domain {self.domain_name!r}", self.found or self.lookup.named

    @property
    def is_command(self) -> bool:
        return self.keystone is not None and self.keystone.is_command

    @property
    def files_source(self) -> str:
        """Where the owner of an ExternalKeystone finds the files to install."""
        suffix = DOMAINS_SUFFIX if self.in_effect.spec.ldap else FEDERATION_SUFFIX
        return "the folder of --out" if self.is_command else f"Secret {self.in_effect.spec.keystone_ref.name}{suffix}"

    @property
    def why_not_queried(self) -> str:
        if isinstance(self.lookup, Unknown):
            return self.lookup.message
        return self.keystone.api_message if self.keystone else "it does not exist"

    def finalizer_hint(self, left: str = "everything as it is in Keystone") -> str:
        if self.is_command:  # a state file cannot be edited
            return "Once that is fixed, run the command again"
        return f"Remove finalizer {FINALIZER} by hand to leave {left}"

    @property
    def stores_config(self) -> bool:
        return self.delivery is Delivery.STORED

    @property
    def publishes_files(self) -> bool:
        return self.delivery is Delivery.PUBLISHED

    @property
    def is_external(self) -> bool:
        return self.delivery is not Delivery.MOUNTED

    @property
    def name(self) -> str:
        return self.in_effect.metadata.name

    @property
    def domain_name(self) -> str:
        return self.in_effect.spec.domain.name

    @property
    def adopts(self) -> bool:
        return self.in_effect.spec.domain.mode == "Adopt"

    @property
    def inherits_domain(self) -> bool:
        """Whether this backend manages a domain that an earlier one created."""
        return not self.adopts and self.domain_id != domain_id_of(self.in_effect.metadata.uid)

    @property
    def deletes_domain(self) -> bool:
        return self.in_effect.spec.domain.is_deleted_with_backend

    @property
    def terminating(self) -> bool:
        return bool(self.in_effect.metadata.deletion_timestamp)

    @property
    def edited_during_deletion(self) -> bool:
        """Whether the spec was edited during deletion, so that the policy may have been Delete before.

        DomainReady predates the deletion, which itself adds one generation.
        """
        ready = self.stored(DOMAIN_READY)
        edited = ready is not None and self.in_effect.metadata.generation > ready.observed_generation + 1
        return edited and not self.adopts and bool(self.in_effect.status.domain_id)

    @property
    def holds_finalizer(self) -> bool:
        return FINALIZER in self.in_effect.metadata.finalizers

    @cached_property
    def expiries(self) -> Expiries:
        """While an edit is held, its earlier times count at once, and its later ones wait."""
        specs = (self.declared.spec, self.in_effect.spec) if self.holds_spec else (self.declared.spec,)
        return expiries_of((term for spec in specs for term in terms_of(spec)), self.declared.status.expiries, self.now)

    def has_expired(self, entry: Entry) -> bool:
        """Whether a recorded assignment that is no longer declared has reached its `expiresAt`."""
        names = key_of_role(*entry.names)
        if any(key.startswith(names) for key in self.expiries.ended):
            return True

        key = FileRole("group", entry.group, entry.item.role, self.name).key
        return any(key in item.ended for item in self.projects.entries if item.project_id == entry.item.project_id)

    @cached_property
    def own_assignments(self) -> tuple[Assignment, ...]:
        ended = self.expiries.ended
        return tuple(item for item in assignments_of(self.in_effect.spec) if not (ended and item.expiry_key in ended))

    @cached_property
    def assignments(self) -> tuple[Assignment, ...]:
        """The backend's own assignments, and then those of its KeystoneProjects."""
        of_projects = (item for project in self.projects.entries for item in project.assignments)
        return (*self.own_assignments, *of_projects)

    @cached_property
    def requested_assignments(self) -> tuple[Assignment, ...]:
        """The assignments to look up and grant."""
        return (*self.own_assignments, *self.projects.requested)

    @cached_property
    def group_names(self) -> list[str]:
        """The groups of `requested_assignments`, and those of `spec.groups` that have no role."""
        return [*dict.fromkeys((*group_names(self.in_effect.spec), *(item.group for item in self.projects.requested)))]

    @property
    def file(self) -> str:
        """The file that represents this backend in messages."""
        return VARIANTS[self.in_effect.spec.type].main_file(self.in_effect)

    @property
    def domain_id(self) -> str:
        """The domain's ID, or "" until an adopted domain is found."""
        if self.found is not None:
            return self.found.id
        return "" if self.adopts else domain_id_of(self.in_effect.metadata.uid)

    @property
    def last_domain_id(self) -> str:
        return self.domain_id or self.in_effect.status.domain_id or ""

    @property
    def recorded_groups(self) -> tuple[AppliedGroup, ...]:
        return recorded_groups(self.in_effect)

    @property
    def found(self) -> Domain | None:
        """The backend's domain, or None if it is missing or Keystone was not queried."""
        if not isinstance(self.lookup, Lookup):
            return None
        return self.lookup.named if self.adopts else self.lookup.own

    @property
    def keystone_problem(self) -> str:
        """A message suffix that explains why the Keystone is not Ready, or ""."""
        keystone = self.keystone
        return (
            f"; Keystone {keystone.name} is not Ready: {keystone.not_ready_message}"
            if keystone and keystone.not_ready_message
            else ""
        )

    def unless_forced(self, objection: HeldChange | None) -> HeldChange | None:
        return holds.unless_forced(objection, self.declared.metadata.annotations)

    def held_for(self, *causes: str) -> HeldChange | None:
        return self.held if self.held and self.held.cause in causes else None

    @property
    def holds_spec(self) -> bool:
        """Whether a hold substituted the previous settings."""
        return self.in_effect is not self.declared

    @property
    def holds_rules(self) -> bool:
        """Whether an edit of the mappings or groups is held back."""
        in_effect = self.in_effect.spec
        declared = self.declared.spec
        names = ("mappings", "mapping_schema_version", "groups")
        return any(getattr(in_effect, name) != getattr(declared, name) for name in names)

    def stored(self, type_: str) -> Condition | None:
        return conditions.find(self.stored_conditions, type_)

    @cached_property
    def stored_conditions(self) -> tuple[Condition, ...]:
        return tuple(
            Condition(
                item.type,
                item.status,
                item.reason,
                item.message,
                item.observed_generation or 0,
                item.last_transition_time,
            )
            for item in self.in_effect.status.conditions
        )

    def events_with(self, *events: Event) -> tuple[Event, ...]:
        return (*self.events, *events)


def domain_id_of(uid: str) -> str:
    """Derive a managed domain's ID from the backend's UID."""
    return uid.replace("-", "").lower()


def own_ids(backend: KeystoneIdentityBackend) -> tuple[str, ...]:
    """Return the domain IDs that prove ownership in Manage mode: the recorded and the derived one."""
    ids = (backend.status.domain_id or "", domain_id_of(backend.metadata.uid))
    return tuple(dict.fromkeys(item for item in ids if item))
