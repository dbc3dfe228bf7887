"""The KeystoneProject resource. Its CRD and reference are generated from these models."""

from typing import Any, Final, Literal

from moorage.schema.kind import Kind
from moorage.schema.model import Model, Resource, StoredCondition, conditions_field, field
from moorage.schema.rule import Column, Rule
from moorage.schema.status import (
    HEALTH_COLUMN,
    HealthStatus,
    HeldChangeStatus,
    health_field,
    held_change_field,
    last_handled_field,
)

from .backend import GROUP, VERSION, KeystoneRef, immutable_reference
from .expiry import Expiry, expires_at_field, expiries_field, next_expiry_field

FINALIZER: Final = f"{GROUP}/project"
PROJECT_READY: Final = "ProjectReady"
QUOTAS_READY: Final = "QuotasReady"
VOLUME_TYPES_READY: Final = "VolumeTypesReady"
MAX_NAME_LENGTH: Final = 64
MAX_GROUPS: Final = 100
MAX_USERS: Final = 1000
MAX_ROLES: Final = 16
MAX_TAGS: Final = 64
MAX_VOLUME_TYPES: Final = 100

Service = Literal["volume", "compute", "network"]


class ProjectKeystoneRef(KeystoneRef):
    """A Keystone or an ExternalKeystone in the same namespace."""

    rules = immutable_reference("a project cannot move. Remove this resource, and then add one for the other Keystone")


class BackendRef(Model):
    """A KeystoneIdentityBackend in the same namespace."""

    name: str = field(
        doc="Name of the backend. It need not exist yet.", min_length=1, max_length=253, example="university"
    )


def _roles_field(holder: str) -> Any:
    return field(
        doc=f"Roles of {holder}, or [] for none. A role that is not known to stay in a project must be in the"
        " Keystone's spec.projects.allowedRoles.",
        max_items=MAX_ROLES,
        list_type="set",
        example=["member"],
    )


class ProjectGroup(Model):
    """A group of an identity backend or of Keystone's own database, and its roles on this project."""

    rules = (
        Rule(
            "has(self.backendRef) != has(self.domainName)",
            "set backendRef for a backend's group, or domainName for a group in Keystone's own database",
        ),
    )

    backend_ref: BackendRef | None = field(
        None, doc="The backend that has the group. It must belong to the same Keystone."
    )
    domain_name: str | None = field(
        None, doc="The domain of an existing group that belongs to no backend.", min_length=1, max_length=64
    )
    name: str = field(
        doc="Name of the group. An OIDC or SAML backend creates it if one of its mapping rules can lead to it.",
        min_length=1,
        max_length=128,
        example="optics",
    )
    roles: tuple[str, ...] = _roles_field("the group's members")
    expires_at: str | None = expires_at_field()


class ProjectUser(Model):
    """An existing user, and their roles on this project. Moorage never creates, changes or deletes the account."""

    name: str = field(doc="Name of the user.", min_length=1, max_length=255, example="deploy-optics")
    domain_name: str = field(doc="Name of the user's domain.", min_length=1, max_length=64, example="Default")
    roles: tuple[str, ...] = _roles_field("the user")
    expires_at: str | None = expires_at_field()


class Quotas(Model):
    """Limits by service. Only listed keys are managed, removing a key never raises its limit, and -1 is unlimited."""

    volume: dict[str, int] | None = field(
        None,
        doc="Cinder's limits, such as gigabytes, volumes, or gigabytes_TYPE for one volume type.",
        max_properties=320,
        example={"gigabytes": 500},
    )
    compute: dict[str, int] | None = field(
        None, doc="Nova's limits, such as cores, instances, or ram in MiB.", max_properties=32, example={"cores": 64}
    )
    network: dict[str, int] | None = field(
        None, doc="Neutron's limits, such as floatingip or router.", max_properties=64, example={"floatingip": 2}
    )

    @property
    def by_service(self) -> dict[Service, dict[str, int]]:
        return {"volume": self.volume or {}, "compute": self.compute or {}, "network": self.network or {}}


class Spec(Model):
    """One project, with its members, quotas and volume types."""

    keystone_ref: ProjectKeystoneRef = field(doc="The Keystone that has the project. Immutable; it need not exist yet.")
    domain_name: str = field(
        doc="Name of the project's domain. Immutable; it need not exist yet.",
        min_length=1,
        max_length=64,
        example="university",
        rules=(Rule("self == oldSelf", "domainName is immutable, because Keystone cannot move a project"),),
    )
    name: str | None = field(
        None,
        doc="Name of the project; metadata.name when unset. An edit renames the project, and keeps its ID.",
        min_length=1,
        max_length=MAX_NAME_LENGTH,
    )
    parent: str | None = field(
        None,
        doc="Name of the parent project, in the same domain. To create a project below it, the Keystone's"
        " spec.projects.allowedParents must list it. Keystone cannot move a project.",
        min_length=1,
        max_length=MAX_NAME_LENGTH,
    )
    tags: tuple[str, ...] | None = field(
        None,
        doc="Tags of the project. A removed one is deleted, and those that the file never listed stay.",
        max_items=MAX_TAGS,
        list_type="set",
    )
    description: str | None = field(None, doc="Description of the project; unmanaged when unset.", max_length=1024)
    mode: Literal["Manage", "Adopt"] = field(
        "Manage",
        doc="Manage creates the project. Adopt takes over an existing one. Unless Moorage created that, the deletion"
        " of this resource leaves it enabled.",
    )
    enabled: bool | None = field(
        None,
        doc="False suspends the team, and true undoes that. When unset, a new project is enabled, and a disabled one"
        " stays disabled.",
    )
    deletion_policy: Literal["Retain", "Delete"] = field(
        "Retain",
        doc="What happens to a created project when this resource is deleted. Its declared roles always end. Retain"
        " disables and keeps it. Delete also deletes it, once it is empty.",
    )
    groups: tuple[ProjectGroup, ...] | None = field(
        None, doc="The groups that have roles on this project.", max_items=MAX_GROUPS, list_type="atomic"
    )
    users: tuple[ProjectUser, ...] | None = field(
        None, doc="The single users that have roles on this project.", max_items=MAX_USERS, list_type="atomic"
    )
    role_ownership: Literal["Assigned", "All"] | None = field(
        None,
        doc="Assigned only reports the roles that no file gives, and All revokes them. When unset, the value in effect"
        " stays, which is Assigned at first.",
    )
    quota_class: str | None = field(
        None,
        doc="One of the Keystone's spec.projects.quotaClasses; its default class when unset.",
        min_length=1,
        max_length=253,
    )
    quotas: Quotas | None = field(
        None, doc="The project's limits, which apply in every region. With a class, they can only lower it."
    )
    volume_types: tuple[str, ...] | None = field(
        None,
        doc="Names of the private volume types that the project may use. It keeps its volumes of a removed type."
        " With a class, they must be among its types, and are all of those when unset.",
        max_items=MAX_VOLUME_TYPES,
        list_type="set",
    )


class BackendGroup(Model):
    """A backend's group, with the roles that the file gives it now."""

    backend_ref: BackendRef = field(doc="The backend that has the group.")
    name: str = field(doc="Name of the group.", min_length=1, max_length=128)
    roles: tuple[str, ...] = field(doc="Names of the roles.", list_type="atomic")


class DirectRole(Model):
    """One role of a user, or of a group without a backend."""

    kind: Literal["user", "group"] = field(doc="The kind of holder.")
    name: str = field(doc="Name of the holder.")
    domain: str = field(doc="Name of the holder's domain.")
    role: str = field(doc="Name of the role.")
    id: str | None = field(None, doc="Id of the holder, once it is found.")
    role_id: str | None = field(None, alias="roleID", doc="Id of the role.")
    state: Literal["Pending", "Granted", "Withheld"] = field(
        doc="Pending is about to be granted. Withheld is not granted until someone confirms it."
    )
    confirmations: int | None = field(None, doc="How often it was confirmed, so that no force works twice.")
    consented: bool | None = field(None, doc="Whether it rests on the Keystone's spec.projects.allowedRoles.")
    kept_for: str | None = field(None, doc="The entry that has replaced this one, and names something missing.")


class Member(Model):
    """A group that has roles on the project, as its backend has recorded them."""

    backend: str = field(doc="Name of the backend.")
    domain: str = field(doc="Name of the group's domain.")
    name: str = field(doc="Name of the group.")
    id: str = field(doc="Id of the group.")
    roles: dict[str, str] = field(doc="The ID of each role, by its name.")


class Allowance(Model):
    """The limits and volume types that a project's file and its class give it together."""

    quota_class: str | None = field(None, doc="Name of the class.")
    quotas: Quotas | None = field(None, doc="The limits.")
    volume_types: tuple[str, ...] | None = field(None, doc="Names of the volume types.", list_type="atomic")


class Applied(Model):
    """Settings that may be in effect. Each is recorded before it is written, and dropped once it is undone."""

    groups: tuple[BackendGroup, ...] | None = field(
        None, doc="The groups at the last reconcile. They stay while the resource is paused.", list_type="atomic"
    )
    backends: tuple[str, ...] | None = field(None, doc="The backends that may have granted roles.", list_type="atomic")
    members: tuple[Member, ...] | None = field(
        None, doc="The roles that must end once they leave the file, even without their backend.", list_type="atomic"
    )
    direct_roles: tuple[DirectRole, ...] | None = field(
        None, doc="The roles that the project grants and revokes without a backend.", list_type="atomic"
    )
    known_roles: tuple[str, ...] | None = field(
        None,
        doc="Digests of the undeclared roles that existed at the first comparison, or that someone has accepted.",
        list_type="atomic",
    )
    owns_roles: bool | None = field(None, doc="Whether roleOwnership All is enforced.")
    is_new: bool | None = field(None, doc="True while the project is being created, so no user has lost a role yet.")
    tags: tuple[str, ...] | None = field(None, doc="The managed tags.", list_type="atomic")
    quotas: tuple[str, ...] | None = field(None, doc="The managed limits, as SERVICE.KEY.", list_type="atomic")
    volume_types: tuple[str, ...] | None = field(None, doc="The managed volume types.", list_type="atomic")
    allowance: Allowance | None = field(None, doc="What was last declared. A reader's plan compares with it.")


class Status(Model):
    """Observed state of the project."""

    conditions: tuple[StoredCondition, ...] = conditions_field()
    health: HealthStatus | None = health_field()
    last_handled_reconcile_at: str | None = last_handled_field()
    held_change: HeldChangeStatus | None = held_change_field()
    observed_generation: int | None = field(None, doc="The generation last reconciled.", format="int64")
    project_id: str | None = field(None, alias="projectID", doc="Id of the project that was created or adopted.")
    adopted: bool | None = field(None, doc="Whether the project was adopted. An edit of spec.mode does not change it.")
    installation: str | None = field(None, doc="The installation that the tags of a created project name.")
    applied: Applied | None = field(None, doc="The settings that a removal must undo.")
    expiries: dict[str, Expiry] | None = expiries_field()
    next_expiry: str | None = next_expiry_field()


class KeystoneProject(Resource):
    """One project of a Keystone."""

    spec: Spec = field(doc="Desired state.")
    status: Status = field(Status(), doc="Observed state.", default_in_schema=False)

    @property
    def project_name(self) -> str:
        return self.spec.name or self.metadata.name

    @property
    def is_adopted(self) -> bool:
        """Whether the recorded project was adopted or, until there is one, whether one is to be."""
        return bool(self.status.adopted) if self.status.project_id else self.spec.mode == "Adopt"

    @property
    def applied(self) -> Applied:
        return self.status.applied or Applied()


KIND: Final = Kind(
    group=GROUP,
    version=VERSION,
    kind="KeystoneProject",
    plural="keystoneprojects",
    short_names=("osproject",),
    model=KeystoneProject,
    doc="KeystoneProject is one team's project, with the roles of its members, its quotas and its volume types.",
    categories=("moorage",),
    columns=(
        Column("Ready", "string", ".status.conditions[?(@.type=='Ready')].status"),
        Column("Domain", "string", ".spec.domainName"),
        Column("Keystone", "string", ".spec.keystoneRef.name"),
        Column("Reason", "string", ".status.conditions[?(@.status=='False')].reason"),
        HEALTH_COLUMN,
        Column("Age", "date", ".metadata.creationTimestamp"),
        Column("ID", "string", ".status.projectID", priority=1),
    ),
)
