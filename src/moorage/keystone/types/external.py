"""The ExternalKeystone resource. Its CRD and reference are generated from these models."""

from typing import Final, Literal

from moorage.openstack.types import CABundleRef, PasswordRef, SecretRef
from moorage.schema.kind import Kind
from moorage.schema.model import Model, Resource, StoredCondition, conditions_field, field
from moorage.schema.rule import Column, Rule
from moorage.schema.status import HEALTH_COLUMN, HealthStatus, health_field, last_handled_field

from .backend import GROUP, VERSION
from .project_policy import ProjectPolicy
from .service import MAX_SKIPPED, SkippedBackend

FINALIZER: Final = f"{GROUP}/externalkeystone"
API_READY: Final = "APIReady"
KOLLA_STEPS: Final = (
    "run `moorage export FOLDER --layout kolla-native --out /etc/kolla`"
    " and `kolla-ansible reconfigure -i INVENTORY --tags keystone`"
)
DOMAINS_SUFFIX: Final = "-domains"
"""Name suffix of the Secret with the domain files."""
FEDERATION_SUFFIX: Final = "-federation"
"""Name suffix of the Secret with the web server's files."""


AuthMethod = Literal[
    "application_credential", "ec2credential", "external", "kerberos", "mapped", "oauth1", "openid", "password",
    "saml2", "token", "totp", "x509",
]  # fmt: skip
"""Keystone's built-in authentication methods. It does not start with a method that it cannot load."""


class AdminCredential(Model):
    """A password or an application credential of a user with the admin role."""

    rules = (
        Rule(
            "has(self.passwordSecretRef) != has(self.applicationCredentialSecretRef)",
            "exactly one of passwordSecretRef or applicationCredentialSecretRef must be set",
        ),
    )

    password_secret_ref: PasswordRef | None = field(
        None,
        doc="Secret with the user's password under the data key password, or the given key.",
        example={"name": "cloud-admin"},
    )
    application_credential_secret_ref: SecretRef | None = field(
        None,
        doc="Secret with an application credential under the fixed data keys id and secret. It has its own user and"
        " project, so the other fields do not apply.",
    )
    user_name: str = field("admin", doc="Name of the user.", min_length=1, max_length=255)
    domain_name: str = field("Default", doc="Domain of the user.", min_length=1, max_length=64)
    project_name: str = field("admin", doc="Project on which the user has the admin role.", min_length=1, max_length=64)
    project_domain_name: str | None = field(
        None, doc="Domain of the project; domainName when unset.", min_length=1, max_length=64
    )
    system_scope: bool | None = field(
        None, doc="Whether the user has the admin role on the system instead of on a project."
    )

    @property
    def secret_ref(self) -> SecretRef:
        """The credential's Secret. If the CRD's rule was bypassed and none is set, one that cannot exist."""
        return self.application_credential_secret_ref or self.password_secret_ref or SecretRef(name="")


class Spec(Model):
    """A Keystone that another tool deploys."""

    auth_url: str = field(
        alias="authURL",
        doc=(
            "Address of the Identity API, with or without /v3. Immutable, except with a state file;"
            " http needs a loopback address or allowCleartext."
        ),
        pattern=r"^https?://",
        max_length=512,
        example="https://cloud.example.org/identity/v3",
        rules=(Rule("self == oldSelf", "authURL is immutable"),),
    )
    allow_cleartext: bool | None = field(
        None, doc="Whether authURL may use http, which sends the administrator's password and tokens unencrypted."
    )
    ca_bundle_secret_ref: CABundleRef | None = field(
        None,
        doc="Secret with the CA bundle of that address under the data key ca.crt, or the given key. Only these CAs are"
        " then trusted, also for the services of the catalog that a KeystoneProject uses.",
    )
    admin_credential: AdminCredential = field(doc="The credential with which the operator calls the API.")
    public_endpoint: str | None = field(
        None,
        doc="Address under which browsers reach the Identity API; authURL when unset. Redirect URIs are built from it.",
        pattern=r"^https?://",
        max_length=512,
    )
    domain_config: Literal["Files", "API"] = field(
        "Files",
        doc="How LDAP settings reach Keystone. Files keeps them in the Secret <name>-domains, for you to install. API"
        " sends them to Keystone, which needs [identity] domain_configurations_from_database. Immutable.",
        rules=(Rule("self == oldSelf", "domainConfig is immutable"),),
    )
    ldap_ca_file: str | None = field(
        None,
        alias="ldapCAFile",
        doc="Path of a CA bundle on the Keystone hosts; required by LDAP backends that use TLS. A Keystone process"
        " trusts only the first bundle that it loads, so name the file that the cloud's other directories use.",
        pattern=r"^/[A-Za-z0-9_./@+-]+$",
        max_length=512,
    )
    auth_methods: tuple[AuthMethod, ...] | None = field(
        None,
        doc="The cloud's current [auth] methods, in their order. The generated keystone.conf then sets that option,"
        " with the federation protocols appended. When unset, it only names the methods for you to append.",
        min_items=1,
        max_items=64,
        list_type="atomic",
        example=["password", "token", "application_credential"],
    )
    deployed_by: Literal["kolla-ansible"] | None = field(
        None,
        doc="The tool that writes the OIDC backends' identity providers, mappings and protocols, from the files of"
        " moorage export --layout kolla-native. Moorage then only compares those objects, and manages domains, groups"
        " and roles. When unset, Moorage writes them itself.",
    )
    projects: ProjectPolicy | None = field(None, doc="What this Keystone's KeystoneProjects may declare.")


class Status(Model):
    """Observed state of the Keystone."""

    conditions: tuple[StoredCondition, ...] = conditions_field()
    health: HealthStatus | None = health_field()
    last_handled_reconcile_at: str | None = last_handled_field()
    observed_generation: int | None = field(None, doc="The generation last reconciled.", format="int64")
    rejected_credential: str | None = field(
        None, doc="Identifies the version of the password that Keystone rejected, so that it is not sent again."
    )
    skipped_backends: tuple[SkippedBackend, ...] = field(
        (),
        doc="Identity backends whose current settings are left out of the Secrets because of an error.",
        max_items=MAX_SKIPPED,
        default_in_schema=False,
        list_type="atomic",
    )


class ExternalKeystone(Resource):
    """An existing Keystone to which identity backends attach."""

    spec: Spec = field(doc="Desired state.")
    status: Status = field(Status(), doc="Observed state.", default_in_schema=False)

    @property
    def api_url(self) -> str:
        """The address that the operator calls, ending in `/v3`."""
        return f"{_without_version(self.spec.auth_url)}/v3"

    @property
    def public_base(self) -> str:
        """The public endpoint without `/v3`, from which redirect URIs and the entityID are built."""
        return _without_version(self.spec.public_endpoint or self.spec.auth_url)


def _without_version(url: str) -> str:
    return url.rstrip("/").removesuffix("/v3").rstrip("/")


KIND: Final = Kind(
    group=GROUP,
    version=VERSION,
    kind="ExternalKeystone",
    plural="externalkeystones",
    model=ExternalKeystone,
    doc="ExternalKeystone is a Keystone that another tool deploys. Identity backends attach to it through its API.",
    categories=("moorage",),
    columns=(
        Column("Ready", "string", ".status.conditions[?(@.type=='Ready')].status"),
        Column("URL", "string", ".spec.authURL"),
        Column("Reason", "string", ".status.conditions[?(@.type=='Ready')].reason"),
        HEALTH_COLUMN,
        Column("Age", "date", ".metadata.creationTimestamp"),
    ),
)
