"""The KeystoneIdentityBackend resource. Its CRD and reference are generated from these models."""

from typing import Annotated, Any, Final, Literal, NamedTuple

from moorage.core import edits
from moorage.openstack.types import SecretRef
from moorage.schema.kind import Kind
from moorage.schema.model import Model, Resource, StoredCondition, conditions_field, field
from moorage.schema.rule import Column, Rule
from moorage.schema.status import (
    HEALTH_COLUMN,
    HealthStatus,
    HeldChangeStatus,
    RejectionStatus,
    health_field,
    held_change_field,
    last_handled_field,
    rejections_field,
)

from .expiry import Expiry, expiries_field, next_expiry_field
from .federation import MAX_GROUPS, FederationGroup, MappingRule, Oidc, Saml

GROUP: Final = "keystone.openstack.c5c3.io"
VERSION: Final = "v1alpha1"
FINALIZER: Final = f"{GROUP}/identitybackend"
READY: Final = "Ready"
DOMAIN_READY: Final = "DomainReady"
CONFIG_PROJECTED: Final = "ConfigProjected"
DIRECTORY_REACHABLE: Final = "DirectoryReachable"
FEDERATION_OBJECTS_READY: Final = "FederationObjectsReady"
MAPPINGS_READY: Final = "MappingsReady"
ROLES_READY: Final = "RolesReady"
ADOPT: Final = "moorage.internal/adopt-federation-objects"
"""Set this annotation to "true" to take over an existing identity provider, mapping or protocol."""
ADOPT_CONFIG: Final = "moorage.internal/adopt-domain-config"
"""Set this annotation to "true" to take over the LDAP configuration in an ExternalKeystone's database."""
ROLLOVER: Final = "moorage.internal/saml-sp-rollover"
"""Annotation of a SAML backend. `stage` publishes the next key pair, `switch` activates it, and removal discards it."""
CHANGE_HELD_BACK: Final = edits.CHANGE_HELD_BACK
STAGE: Final = "stage"
SWITCH: Final = "switch"

OnDelete = Literal["Delete", "Release", "Restore"]


class Option(NamedTuple):
    """Marks a field that is rendered as this `[ldap]` option."""

    name: str
    reserved: bool = True
    """False if a release has accepted the option in `extraOptions`, where it must keep working."""


def immutable_reference(fix: str) -> tuple[Rule, ...]:
    return (
        Rule("self.name == oldSelf.name", f"keystoneRef is immutable: {fix}"),
        Rule(
            "(has(self.kind) && self.kind == 'ExternalKeystone') == (has(oldSelf.kind) &&"
            " oldSelf.kind == 'ExternalKeystone')",
            f"keystoneRef.kind is immutable: {fix}",
        ),
    )


class KeystoneRef(Model):
    """A Keystone or an ExternalKeystone in the same namespace."""

    rules = immutable_reference("delete and recreate the backend instead")

    name: str = field(doc="Name of the Keystone in the same namespace.", min_length=1, example="keystone")
    kind: Literal["Keystone", "ExternalKeystone"] | None = field(
        None, doc="Keystone (the default) is deployed by the operator. ExternalKeystone exists already."
    )

    @property
    def is_external(self) -> bool:
        return self.kind == "ExternalKeystone"

    @property
    def label(self) -> str:
        """The kind and name, for messages."""
        return f"{self.kind or 'Keystone'} {self.name}"


class Domain(Model):
    """The Keystone domain that a backend provides."""

    name: str = field(
        doc="Name of the domain, unique per Keystone without regard to case. Immutable; never the Default domain.",
        min_length=1,
        max_length=64,
        pattern=r"^[A-Za-z0-9][A-Za-z0-9_.-]*$",
        example="corp",
        rules=(
            Rule("self == oldSelf", "domain.name is immutable"),
            Rule(
                "self.lowerAscii() != 'default'",
                "the Default domain hosts the service users and must never be backed by an external identity backend",
            ),
        ),
    )
    mode: Literal["Manage", "Adopt"] = field(
        "Manage",
        doc="Manage creates the domain and repairs its drift; Adopt attaches to an existing domain and never changes"
        " it, except for an ownership tag with domainConfig API. Immutable.",
        rules=(Rule("self == oldSelf", "domain.mode is immutable"),),
    )
    deletion_policy: Literal["Retain", "Delete"] = field(
        "Retain",
        doc="What happens to a managed domain when this resource is deleted: Retain leaves it, Delete disables and then"
        " deletes it. Adopted domains are always retained. For OIDC and SAML, Retain also keeps the identity provider"
        " and its locked users, and Delete deletes them.",
    )
    description: str | None = field(None, doc="Description of the domain, set in Manage mode.", max_length=1024)

    @property
    def is_deleted_with_backend(self) -> bool:
        return self.mode == "Manage" and self.deletion_policy == "Delete"


class LdapUsers(Model):
    """Location and attributes of users. Unset fields keep Keystone's defaults."""

    tree_dn: Annotated[str, Option("user_tree_dn")] = field(
        alias="treeDN", doc="Base DN of the users.", min_length=1, max_length=512, example="ou=people,dc=example,dc=org"
    )
    filter: Annotated[str | None, Option("user_filter")] = field(None, doc="LDAP filter for users.", max_length=1024)
    object_class: Annotated[str | None, Option("user_objectclass")] = field(
        None, doc="Object class of users; Keystone's default is inetOrgPerson.", max_length=256
    )
    id_attribute: Annotated[str | None, Option("user_id_attribute")] = field(
        None,
        doc="Attribute that identifies a user; Keystone's default is cn. Required if nameAttribute is not cn."
        " A change is held back until forced.",
        max_length=256,
    )
    name_attribute: Annotated[str | None, Option("user_name_attribute")] = field(
        None, doc="Attribute with the login name; Keystone's default is sn.", max_length=256
    )
    mail_attribute: Annotated[str | None, Option("user_mail_attribute")] = field(
        None, doc="Attribute with the mail address; Keystone's default is mail.", max_length=256
    )


class LdapGroups(Model):
    """Location and attributes of groups. Without this block, no group options are rendered."""

    tree_dn: Annotated[str, Option("group_tree_dn")] = field(
        alias="treeDN", doc="Base DN of the groups.", min_length=1, max_length=512
    )
    filter: Annotated[str | None, Option("group_filter")] = field(None, doc="LDAP filter for groups.", max_length=1024)
    object_class: Annotated[str | None, Option("group_objectclass")] = field(
        None, doc="Object class of groups; Keystone's default is groupOfNames.", max_length=256
    )
    id_attribute: Annotated[str | None, Option("group_id_attribute")] = field(
        None,
        doc="Attribute that identifies a group; Keystone's default is cn. Required if nameAttribute is not cn."
        " A change is held back until forced.",
        max_length=256,
    )
    name_attribute: Annotated[str | None, Option("group_name_attribute")] = field(
        None, doc="Attribute with the group's name; Keystone's default is ou.", max_length=256
    )
    member_attribute: Annotated[str | None, Option("group_member_attribute")] = field(
        None, doc="Attribute that lists the members; Keystone's default is member.", max_length=256
    )


class LdapTls(Model):
    """Verification of the directory's certificate, for ldaps:// and STARTTLS."""

    ca_bundle_secret_ref: SecretRef = field(doc="Secret with the CA bundle under the fixed data key ca.crt.")


class LdapPool(Model):
    """Keystone's pool of connections to the directory."""

    enabled: Annotated[bool, Option("use_pool")] = field(
        False, doc="Whether connections are pooled.", default_in_schema=False
    )
    size: Annotated[int | None, Option("pool_size")] = field(
        None, doc="Connections kept; Keystone's default is 10.", minimum=1, format="int32"
    )


class Ldap(Model):
    """Connection settings, layout and attributes of a directory."""

    url: Annotated[str, Option("url")] = field(
        doc="Address of the directory, ldap:// or ldaps://; several may be separated by commas.",
        pattern=r"^ldaps?://",
        max_length=512,
        example="ldaps://ldap.example.org:636",
    )
    bind_credentials_secret_ref: SecretRef = field(
        doc="Secret with the bind DN and password under the fixed data keys username and password. Anonymous binds are"
        " not supported."
    )
    suffix: Annotated[str, Option("suffix")] = field(
        doc="Base DN of the directory.", min_length=1, max_length=512, example="dc=example,dc=org"
    )
    users: LdapUsers = field(doc="Layout and attributes of users.")
    groups: LdapGroups | None = field(None, doc="Layout and attributes of groups.")
    read_only: bool = field(
        True, doc="Prevents Keystone from creating, changing or deleting users and groups in the directory."
    )
    tls: LdapTls | None = field(
        None, doc="Verification of the directory's certificate. With an ldap:// address, it turns STARTTLS on."
    )
    pool: LdapPool | None = field(None, doc="Keystone's pool of connections to the directory.")


class Spec(Model):
    """One external identity backend, attached to one Keystone."""

    rules = (
        Rule(
            "(self.type == 'LDAP') == has(self.ldap)",
            "exactly one backend block matching spec.type is required:"
            " type LDAP requires spec.ldap, other types forbid it",
        ),
        Rule("(self.type == 'OIDC') == has(self.oidc)", "type OIDC requires spec.oidc, other types forbid it"),
        Rule("(self.type == 'SAML') == has(self.saml)", "type SAML requires spec.saml, other types forbid it"),
        Rule(
            "self.type != 'LDAP' || !has(self.mappings)",
            "mappings are only supported on federation backends (type OIDC or SAML)",
        ),
        Rule(
            "self.type != 'LDAP' || !has(self.mappingSchemaVersion)",
            "mappingSchemaVersion is only supported on federation backends (type OIDC or SAML)",
        ),
        Rule("self.type == 'LDAP' || !has(self.extraOptions)", "extraOptions are only supported on type LDAP"),
    )

    keystone_ref: KeystoneRef = field(
        doc="The Keystone that this backend attaches to. Immutable; it need not exist yet."
    )
    domain: Domain = field(doc="The Keystone domain that this backend provides.")
    type: Literal["LDAP", "OIDC", "SAML"] = field(
        doc="Driver of the backend. Immutable.", rules=(Rule("self == oldSelf", "type is immutable"),)
    )
    ldap: Ldap | None = field(None, doc="Directory; required when type is LDAP, else forbidden.")
    oidc: Oidc | None = field(None, doc="OpenID Connect provider; required when type is OIDC, else forbidden.")
    saml: Saml | None = field(None, doc="SAML 2.0 identity provider; required when type is SAML, else forbidden.")
    mappings: tuple[MappingRule, ...] | None = field(
        None,
        doc=(
            "Keystone mapping rules of a federation backend. A rule can name any user and group:"
            " anyone who can edit this field controls who can log in."
        ),
        max_items=1000,
        list_type="atomic",
    )
    mapping_schema_version: Literal["1.0", "2.0", "3.0"] | None = field(
        None,
        doc="Schema version of the mapping, in quotes. With 3.0, which needs Keystone 29, each login removes the user's"
        " direct project roles that the rules do not grant, even those assigned by hand. The default is 3.0 if a"
        " rule gives roles through projects. Otherwise an adopted mapping keeps its version, and 3.0 stays once it is"
        " in use.",
    )
    groups: tuple[FederationGroup, ...] | None = field(
        None,
        doc="Groups of this domain and their roles. For LDAP they are groups of the directory, and are never created."
        " For OIDC and SAML they are local groups that mapping rules target, and are created if missing.",
        max_items=MAX_GROUPS,
        list_type="atomic",
    )
    role_ownership: Literal["Assigned", "All"] | None = field(
        None,
        doc="Which undeclared roles of this domain's groups are revoked. Assigned, the default: those that this backend"
        " assigned. All: every one. Setting All is held back while it would revoke any.",
    )
    extra_options: dict[str, str] | None = field(
        None,
        doc="Further options of the [ldap] section by their bare name. Options that a typed field renders are refused.",
        max_properties=32,
        example={"page_size": "1000"},
        rules=(
            Rule(
                "self.all(k, k.size() <= 256 && self[k].size() <= 1024)",
                "an option name may have at most 256 characters, a value at most 1024",
            ),
        ),
    )
    on_delete: OnDelete | None = field(
        None,
        doc="What happens to the LDAP configuration or identity provider when this resource is deleted."
        " Delete stops its logins and, if you state it, deletes an identity provider with its users."
        " Release leaves the settings in effect."
        " Restore first returns to the settings saved at adoption. Release and Restore need an ExternalKeystone,"
        " where Release is the default for adopted settings. Otherwise logins stop, and domain.deletionPolicy decides"
        " whether federated users are deleted.",
    )


class AppliedProvider(Model):
    """An identity provider with its mapping and protocols."""

    name: str = field(doc="Id of the identity provider.", max_length=64)
    mapping: str = field(doc="Id of its mapping.", max_length=128)
    protocols: tuple[str, ...] = field((), doc="Ids of its protocols.", list_type="atomic")
    other_protocols: tuple[str, ...] | None = field(
        None,
        doc="Protocols that this backend never declared. They keep the provider from being deleted.",
        list_type="atomic",
    )


class AppliedGrant(Model):
    """A group's role assignment on a project or, if none is set, on this backend's domain."""

    role: str = field(doc="Name of the role.")
    role_id: str = field(alias="roleID", doc="Id of the role.")
    project: str | None = field(None, doc="Name of the project.")
    project_id: str | None = field(None, alias="projectID", doc="Id of the project.")
    adopted: bool | None = field(None, doc="Whether the assignment existed before it was declared.")
    consented: bool | None = field(None, doc="Whether it rests on the Keystone's spec.projects.allowedRoles.")


class ExtraGrant(AppliedGrant):
    """One of a group's extraRoleAssignments."""

    domain: str | None = field(None, doc="Name of the domain, if it is not this backend's.")
    domain_id: str | None = field(None, alias="domainID", doc="Id of that domain.")
    system: bool | None = field(None, doc="Whether it is on the system.")
    inherited: bool | None = field(None, doc="Whether it applies to the projects below its target.")


class AppliedGroup(Model):
    """A group that this backend declares or previously declared."""

    name: str = field(doc="Name of the group in this backend's domain.")
    id: str | None = field(None, doc="Id of the group, once it exists.")
    grants: tuple[AppliedGrant, ...] = field(
        (), doc="Role assignments that this backend revokes when they are removed.", list_type="atomic"
    )
    preexisting: tuple[AppliedGrant, ...] | None = field(
        None,
        doc="Role assignments that were declared but never adopted. Declare them again to adopt them.",
        list_type="atomic",
    )
    extra_grants: tuple[ExtraGrant, ...] | None = field(
        None, doc="Like grants, for extraRoleAssignments.", list_type="atomic"
    )
    extra_preexisting: tuple[ExtraGrant, ...] | None = field(
        None, doc="Like preexisting, for extraRoleAssignments.", list_type="atomic"
    )


class Applied(Model):
    """This backend's objects in Keystone. Each is recorded before it is created and removed after it is deleted."""

    identity_providers: tuple[AppliedProvider, ...] = field(
        (), doc="Identity providers; more than one while a rename is under way.", list_type="atomic"
    )
    groups: tuple[AppliedGroup, ...] = field((), doc="Groups and their role assignments.", list_type="atomic")


class ProjectRolesStatus(Model):
    """The state of the roles that one KeystoneProject declares for this backend's groups."""

    revision: str = field(doc="Identifies the entries that this describes.")
    reason: str | None = field(None, doc="Why they are not in effect. Absent if they are.")
    message: str | None = field(None, doc="The cause and the fix, in words.")
    unresolved: dict[str, str] | None = field(
        None, doc="The entries that name something missing, each with the assignment that stays in its place, if any."
    )


class MetadataStatus(Model):
    """The provider metadata in use."""

    fetched_at: str | None = field(None, doc="When it was fetched; absent for a declared one.", format="date-time")
    valid_until: str | None = field(
        None, doc="When it, or its last signing certificate, expires; absent if unspecified.", format="date-time"
    )
    stale: bool = field(
        False, doc="Whether a newer fetch failed, so that the last good one is in use.", default_in_schema=False
    )


class ServiceProviderStatus(Model):
    """The SAML service provider certificate."""

    certificate_not_after: str = field(doc="When the certificate expires.", format="date-time")


class DirectoryRejection(Model):
    """A conclusive probe result against the declared LDAP settings."""

    revision: str = field(doc="Identifies the versions of the spec and Secrets that were tested.")
    reason: str = field(doc="Reason that the test reported.")
    message: str = field(doc="Message that the test reported.")
    impact: int = field(
        doc=(
            "1: Keystone would find no groups. 2: it would find no users. 3: the connection, bind or user search fails."
        ),
        minimum=1,
        maximum=3,
        format="int32",
    )
    failed_binds: int | None = field(None, doc="Number of consecutive rejected binds.", format="int32")
    retry_at: str | None = field(None, doc="Earliest time of the next bind attempt.", format="date-time")
    probe_at: str | None = field(None, doc="Value of the moorage.internal/probe-at annotation at the last attempt.")


class DisabledAccounts(Model):
    """How the directory marks disabled accounts. Any user_enabled_* option in extraOptions takes precedence."""

    attribute: str | None = field(None, doc="The attribute: userAccountControl, nsAccountLock or enabled.")
    permanent_lock: bool | None = field(None, doc="Whether the server has OpenLDAP's pwdAccountLockedTime.")
    would_exclude: tuple[str, ...] | None = field(
        None,
        doc="Disabled service accounts and last administrators. While there are any, every user counts as enabled.",
        list_type="atomic",
    )


class LookupFailure(Model):
    """An ExternalKeystone's failure to find a directory user."""

    inputs: str = field(doc="Identifies the settings that were checked. A change ends the backoff.")
    reason: str = field(doc="Reason of the condition ConfigProjected.")
    message: str = field(doc="Keystone's error, if any.")
    attempts: int = field(doc="Number of consecutive failures.", format="int32")
    retry_at: str = field(doc="Earliest time of the next attempt.", format="date-time")
    rewrite: bool | None = field(None, doc="Whether the settings are sent once more, to repair the stored password.")


class Leaver(Model):
    """A user who loses access through the published domain file."""

    name: str = field(doc="The login name.")
    group: str | None = field(None, doc="The group that they lose; absent if they lose their login.")


class InstalledFile(Model):
    """What is known about the domain file on an ExternalKeystone's hosts."""

    search: dict[str, str] = field(doc="The last search options whose removals of access Keystone has shown.")
    published: str | None = field(None, doc="Identifies the search options for which leavers were sought.")
    leavers: tuple[Leaver, ...] | None = field(
        None, doc="Users who keep their access until the published file is installed.", list_type="atomic"
    )


class DomainConfigStatus(Model):
    """The LDAP configuration in an ExternalKeystone."""

    domain_id: str | None = field(
        None, alias="domainID", doc="The domain whose stored configuration belongs to this backend."
    )
    revision: str | None = field(None, doc="Identifies the settings that were last stored.")
    writing: bool | None = field(None, doc="True while settings are tried in a temporary domain and then stored.")
    verified: bool | None = field(None, doc="Whether Keystone has ever found a directory user.")
    failure: LookupFailure | None = field(None, doc="The last failure. Preserves its backoff across restarts.")
    installed: InstalledFile | None = field(None, doc="With domainConfig Files, whether a removal is still to install.")


class ReplacedSearch(Model):
    """The LDAP search settings from before the last rollout."""

    digest: str = field(doc="Identifies those settings.")
    until: str = field(doc="Until this time, a return to them is a revert, which may omit lines to remove access.")


class Accepted(Model):
    """The last settings that were not held back. They stay in effect while an edit is."""

    settings: dict[str, Any] = field(doc="The spec without keystoneRef, domain and type.")
    id_sources: tuple[str, ...] = field(
        (),
        doc="The claims or the group attribute that IDs come from. Kept while mappings or ldap.groups is empty.",
        list_type="atomic",
        default_in_schema=False,
    )
    start_tls: bool | None = field(None, alias="startTLS", doc="Whether spec.ldap.tls has turned STARTTLS on.")
    replaced_search: ReplacedSearch | None = field(None, doc="Lets a revert of the last LDAP edit roll out.")
    replaced_conditions: tuple[str, ...] | None = field(
        None,
        doc="Identifies the conditions of mapping rules that stay beside their replacements until a hold ends.",
        list_type="atomic",
    )


class Approval(Model):
    """Settings that Keystone's files are rendered from."""

    settings: dict[str, Any] | None = field(
        None, doc="The spec without keystoneRef, domain, type and groups. Absent if status.accepted has the same."
    )
    revision: str | None = field(
        None, doc="Identifies the Secrets and files that have passed their test. Absent until they have."
    )
    replaces: str | None = field(None, doc="Identifies the LDAP files that they were compared with.")
    keeps: tuple[str, ...] | None = field(
        None,
        doc="The inputs that stay as they are in effect: credential, certificates or document.",
        list_type="atomic",
    )


class AdoptedProvider(Model):
    """An identity provider as it was when it was adopted."""

    name: str = field(doc="Id of the identity provider.")
    protocol: str = field(doc="Id of the declared protocol.")
    mapping: str | None = field(None, doc="Id of that protocol's mapping; absent if the protocol did not exist.")
    remote_id_attribute: str | None = field(None, alias="remoteIDAttribute", doc="That protocol's remote ID attribute.")
    remote_ids: tuple[str, ...] = field(
        (), alias="remoteIDs", doc="All remote IDs of the provider.", list_type="atomic"
    )
    declared_remote_id: str = field(alias="declaredRemoteID", doc="The issuer or entity ID that the backend declared.")
    later_remote_ids: tuple[str, ...] | None = field(
        None, alias="laterRemoteIDs", doc="Remote IDs that edits of the backend have added since.", list_type="atomic"
    )


class Adoption(Model):
    """Settings that an ExternalKeystone had before this backend."""

    provider: AdoptedProvider | None = field(None, doc="The identity provider of an OIDC or SAML backend.")
    original: dict[str, Any] | None = field(
        None,
        doc="The LDAP configuration without its password, or the mapping's rules and schema version,"
        " in the format of Keystone's API.",
    )


class Status(Model):
    """Observed state of the backend."""

    conditions: tuple[StoredCondition, ...] = conditions_field()
    health: HealthStatus | None = health_field()
    last_handled_reconcile_at: str | None = last_handled_field()
    held_change: HeldChangeStatus | None = held_change_field()
    rejections: tuple[RejectionStatus, ...] | None = rejections_field()
    observed_generation: int | None = field(None, doc="The generation last reconciled.", format="int64")
    domain_id: str | None = field(
        None, alias="domainID", doc="Id of the domain that was created (Manage) or found (Adopt)."
    )
    domain_lost: bool | None = field(
        None,
        doc="True from when the managed domain of an LDAP backend was found missing or renamed until it exists again.",
    )
    domain_renewals: int | None = field(
        None,
        doc=(
            "How often the domain of an LDAP backend was recreated or had its name restored."
            " Each renewal restarts the Keystone pods."
        ),
        format="int64",
    )
    directory_rejection: DirectoryRejection | None = field(
        None,
        doc="Why the declared LDAP settings do not work. Preserves a hold and its backoff across operator restarts.",
    )
    disabled_accounts: DisabledAccounts | None = field(None, doc="How the directory marks disabled accounts.")
    domain_config: DomainConfigStatus | None = field(None, doc="State of an LDAP backend of an ExternalKeystone.")
    adoption: Adoption | None = field(None, doc="Present if the backend adopts settings that were already in use.")
    accepted: Accepted | None = field(None, doc="The settings from which Keystone has derived user and group IDs.")
    approved: Approval | None = field(None, doc="The settings to roll out. No other edit reaches Keystone's files.")
    fallback: Approval | None = field(None, doc="The OIDC or SAML settings to use while the approved ones cannot be.")
    saml_sp_metadata_secret_name: str | None = field(
        None, alias="samlSPMetadataSecretName", doc="Secret with the service provider's SAML metadata."
    )
    applied: Applied | None = field(None, doc="Names and IDs of this backend's objects in Keystone.")
    projects: dict[str, ProjectRolesStatus] | None = field(
        None, doc="The roles that KeystoneProjects declare, by resource name. Each project reports its own."
    )
    record_version: int | None = field(
        None, doc="Counts the changes of the records. It shows whether their copy in a Secret is newer.", format="int64"
    )
    expiries: dict[str, Expiry] | None = expiries_field()
    next_expiry: str | None = next_expiry_field()
    owns_roles: bool | None = field(None, doc="Whether roleOwnership All is enforced.")
    metadata: MetadataStatus | None = field(None, doc="The identity provider's metadata document.")
    service_provider: ServiceProviderStatus | None = field(None, doc="State of the SAML service provider.")


class KeystoneIdentityBackend(Resource):
    """One external identity backend of a Keystone."""

    spec: Spec = field(doc="Desired state.")
    status: Status = field(Status(), doc="Observed state.", default_in_schema=False)


KIND: Final = Kind(
    group=GROUP,
    version=VERSION,
    kind="KeystoneIdentityBackend",
    plural="keystoneidentitybackends",
    short_names=("idbackend",),
    model=KeystoneIdentityBackend,
    doc="KeystoneIdentityBackend attaches one external identity backend (LDAP, OIDC or SAML) to a Keystone.",
    categories=("moorage",),
    columns=(
        Column("Ready", "string", ".status.conditions[?(@.type=='Ready')].status"),
        Column("Domain", "string", ".spec.domain.name"),
        Column("Keystone", "string", ".spec.keystoneRef.name"),
        Column("Type", "string", ".spec.type"),
        Column("Reason", "string", ".status.conditions[?(@.status=='False')].reason"),
        HEALTH_COLUMN,
        Column("Age", "date", ".metadata.creationTimestamp"),
    ),
)
