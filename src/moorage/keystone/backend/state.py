"""The observed state of a backend, and the plans that change its domain."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, Final, TypeAlias

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.edits import HeldChange
from moorage.core.health import Check, Health
from moorage.keystone.types.backend import DOMAIN_READY, FINALIZER, DirectoryRejection, KeystoneIdentityBackend
from moorage.keystone.types.service import AdminLogin
from moorage.runtime.rules import Unknown
from moorage.runtime.spec import Event

from .external.state import ConfigPlan, DirectoryState, UserLookup
from .federation.desired import DesiredObjects, desired_objects_of
from .federation.state import FederationObjects, ObjectPlan
from .ldap.result import Impact as Impact
from .ldap.result import ProbeResult as ProbeResult
from .markers import Lineage
from .render import VARIANTS, Projection
from .render_inputs import Document
from .roles.desired import Assignment, assignments_of
from .roles.state import GroupLookup, RolePlan, Roles

if TYPE_CHECKING:
    from moorage.openstack.identity.client import Domain, Identity

DEFAULT_DOMAIN_ID: Final = "default"


@dataclass(frozen=True, slots=True)
class KeystoneFacts:
    """The state of a backend's Keystone.

    Args:
        sidecar: whether it declares a sidecar image.
        not_ready_message: the message of its Ready condition, if that is not True.
        skip_message: why it skips the current generation of this backend, if it does.
        domain_config: how LDAP settings reach an ExternalKeystone; empty for a Keystone.
        admin_login: the login to share, if it has a lockout policy.
    """

    name: str
    terminating: bool
    api_ready: bool
    api_message: str
    admin_user: str
    admin_secret: str
    sidecar: bool = True
    not_ready_message: str = ""
    bootstrapped_at: str = ""
    skip_message: str = ""
    image_tag: str = ""
    domain_config: str = ""
    admin_login: AdminLogin | None = None


@dataclass(frozen=True, slots=True)
class Lookup:
    """The domains found by an owned ID and by the desired name."""

    own: Domain | None
    named: Domain | None


@dataclass(frozen=True, slots=True)
class Mount:
    """The state of a backend's files in the Keystone Deployments.

    Args:
        exists: the Deployment exists.
        carries: it mounts a file of this backend, or a Secret that cannot be read.
        current: the mounted files are the desired ones.
        rolled_out: every replica runs the current template and is ready.
        replaced: every replica runs the current template, ready or not.
        draining: a terminating pod still serves with previous files.
        outdated: a federated backend's previous files have not been replaced yet.
    """

    exists: bool
    carries: bool
    current: bool
    rolled_out: bool
    replaced: bool = False
    draining: bool = False
    outdated: bool = False


@dataclass(frozen=True, slots=True)
class ConflictingBackend:
    """A conflicting backend that takes priority. `why` names the fields."""

    name: str
    why: str


@dataclass(frozen=True, slots=True)
class CreateDomain:
    """Create the domain with an ID that proves ownership."""

    name: str
    id: str
    description: str | None


@dataclass(frozen=True, slots=True)
class UpdateDomain:
    """Repair the drifted attributes in `changes`."""

    id: str
    changes: Mapping[str, str | bool]


@dataclass(frozen=True, slots=True)
class TagDomain:
    """Replace the domain's tags, to set or remove the marker."""

    id: str
    tags: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class DisableDomain:
    """Precedes deletion, because Keystone refuses to delete an enabled domain."""

    id: str


@dataclass(frozen=True, slots=True)
class DeleteDomain:
    id: str


DomainPlan: TypeAlias = CreateDomain | UpdateDomain | TagDomain | DisableDomain | DeleteDomain
Plan: TypeAlias = DomainPlan | ObjectPlan | ConfigPlan | RolePlan


@dataclass(frozen=True, slots=True)
class Failure:
    """A failed plan. `refused` means that the request is invalid, so a retry cannot succeed."""

    plan: Plan
    message: str
    refused: bool = False


@dataclass(frozen=True, slots=True)
class StatusDetails:
    """Informational status of a federated backend.

    Args:
        sp_metadata: name of the service provider metadata Secret, once it exists.
        sp_expiry: RFC 3339 expiry of the service provider certificate, if known.
        cautions: warnings about the mapping rules.
    """

    document: Document | None = None
    sp_metadata: str = ""
    sp_expiry: str = ""
    cautions: tuple[str, ...] = ()


@dataclass(frozen=True)
class BackendState:
    """The state of one reconcile. Only `observe.recheck_deletion` reads the backend again.

    Args:
        declared: the backend as it is stored.
        served: the backend with the settings that this reconcile puts into effect. A hold substitutes the previous
            ones, except that an LDAP backend keeps its files instead if the cause is a fault or the directory.
        held: the first reason why the declared settings are not rolled out.
        desired: the files to project, or why there are none.
        admin_fault: why the admin password is unavailable, if it is.
        lookup: None if Keystone was not queried.
        objects: None if Keystone was not queried or the backend is not federated.
        login_check: a deployed Keystone's lookup of a user and their groups, if the probe expects it to fail.
        directory, served_directory: the probes of the declared LDAP settings, and of those in the served file.
        lookup_check: a deployed Keystone's latest lookup with the served LDAP settings.
        group_lookup: None unless this is an LDAP backend with declared groups or recorded role assignments.
        provider: the probe results of a federated backend's served endpoints.
        conflicting: the backends that are served instead of this one.
        successors: the backends that adopt the domain of this terminating backend.
        deletion_age: seconds since deletion was requested.
        identity: the Keystone client, for `apply` only.
        external: an LDAP backend's configuration in its ExternalKeystone, if that was queried.
        other_kind_exists: the referenced Keystone is missing, and an ExternalKeystone has its name.
        web_server_fault: why an ExternalKeystone cannot serve a federated backend's logins.
        awaits_file_release: the ExternalKeystone has yet to record that this released backend's files stay.
        lineage: the tag by which a successor recognizes the domain; None in mode Adopt.
    """

    declared: KeystoneIdentityBackend
    served: KeystoneIdentityBackend
    keystone: KeystoneFacts | None
    desired: Projection
    mount: Mount
    admin_fault: str = ""
    lookup: Lookup | Unknown | None = None
    objects: FederationObjects | None = None
    roles: Roles = field(default_factory=Roles)
    login_check: UserLookup | None = None
    group_lookup: GroupLookup | None = None
    details: StatusDetails = StatusDetails()
    directory: ProbeResult | None = None
    served_directory: ProbeResult | None = None
    lookup_check: Check | None = None
    rejection: DirectoryRejection | None = None
    held: HeldChange | None = None
    provider: tuple[Check, ...] = ()
    keystone_health: Health = field(default_factory=Health)
    conflicting: tuple[ConflictingBackend, ...] = ()
    successors: tuple[str, ...] = ()
    deletion_age: float = 0.0
    events: tuple[Event, ...] = ()
    failure: Failure | None = None
    identity: Identity | None = field(default=None, repr=False, compare=False)
    external: DirectoryState | None = None
    other_kind_exists: bool = False
    web_server_fault: str = ""
    awaits_file_release: bool = False
    lineage: Lineage | None = None

    @property
    def stores_config(self) -> bool:
        """Whether this is an LDAP backend whose settings go to Keystone's database."""
        return self.served.spec.type == "LDAP" and self.keystone is not None and self.keystone.domain_config == "API"

    @property
    def awaits_first_file(self) -> bool:
        """Whether this LDAP backend has published no file yet for a domain that it did not create."""
        if self.stores_config or self.terminating or self.served.status.domain_id:
            return False
        return self.domain_id != domain_id_of(self.served.metadata.uid)

    @property
    def is_external(self) -> bool:
        return self.served.spec.keystone_ref.is_external

    @property
    def name(self) -> str:
        return self.served.metadata.name

    @property
    def domain_name(self) -> str:
        return self.served.spec.domain.name

    @property
    def adopts(self) -> bool:
        return self.served.spec.domain.mode == "Adopt"

    @property
    def inherits_domain(self) -> bool:
        """Whether this backend manages a domain that an earlier one created."""
        return not self.adopts and self.domain_id != domain_id_of(self.served.metadata.uid)

    @property
    def deletes_domain(self) -> bool:
        return not self.adopts and self.served.spec.domain.deletion_policy == "Delete"

    @property
    def terminating(self) -> bool:
        return bool(self.served.metadata.deletion_timestamp)

    @property
    def edited_during_deletion(self) -> bool:
        """Whether the spec was edited during deletion, so that the policy may have been Delete before.

        DomainReady predates the deletion, which itself adds one generation.
        """
        ready = self.stored(DOMAIN_READY)
        edited = ready is not None and self.served.metadata.generation > ready.observed_generation + 1
        return edited and not self.adopts and bool(self.served.status.domain_id)

    @property
    def holds_finalizer(self) -> bool:
        return FINALIZER in self.served.metadata.finalizers

    @cached_property
    def desired_objects(self) -> DesiredObjects | None:
        """The desired federation objects, or None if the backend is not federated."""
        return desired_objects_of(self.served, self.objects)

    @cached_property
    def assignments(self) -> tuple[Assignment, ...]:
        return assignments_of(self.served.spec)

    @property
    def file(self) -> str:
        """The file that represents this backend in messages."""
        return VARIANTS[self.served.spec.type].main_file(self.served)

    @property
    def domain_id(self) -> str:
        """The domain's ID, or "" until an adopted domain is found."""
        if self.found is not None:
            return self.found.id
        return "" if self.adopts else domain_id_of(self.served.metadata.uid)

    @property
    def found(self) -> Domain | None:
        """The backend's domain, or None if it is missing or Keystone was not queried."""
        if not isinstance(self.lookup, Lookup):
            return None
        return self.lookup.named if self.adopts else self.lookup.own

    @property
    def lost(self) -> bool:
        """Whether an LDAP backend's managed domain was deleted or renamed."""
        missing = isinstance(self.lookup, Lookup) and (self.found is None or self.found.name != self.domain_name)
        return missing and not self.adopts and self.desired_objects is None and bool(self.served.status.domain_id)

    @property
    def renewed(self) -> bool:
        """Whether an LDAP backend's domain was recreated and the status has not counted that yet."""
        status = self.served.status
        if self.found is None or self.desired_objects is not None or not status.domain_id:
            return False
        return bool(status.domain_lost) or self.found.id != status.domain_id

    @property
    def keystone_problem(self) -> str:
        """A message suffix that explains why the Keystone is not Ready, or ""."""
        keystone = self.keystone
        return (
            f"; Keystone {keystone.name} is not Ready: {keystone.not_ready_message}"
            if keystone and keystone.not_ready_message
            else ""
        )

    def held_for(self, *causes: str) -> HeldChange | None:
        return self.held if self.held and self.held.cause in causes else None

    @property
    def holds_spec(self) -> bool:
        """Whether a hold substituted the previous settings."""
        return self.served is not self.declared

    @property
    def holds_rules(self) -> bool:
        """Whether an edit of the mappings or groups is held back."""
        served = self.served.spec
        declared = self.declared.spec
        names = ("mappings", "mapping_schema_version", "groups")
        return any(getattr(served, name) != getattr(declared, name) for name in names)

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
            for item in self.served.status.conditions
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
