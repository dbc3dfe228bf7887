"""The PocketIDInstance resource: an external server (`external`) or a deployed one (`encryptionKey`)."""

from typing import Annotated, Any, Final, Literal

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

from . import instance_deployment as deployed
from .instance_deployment import V3, V3_6, Env
from .references import (
    AGE_COLUMN,
    ALLOWED_NAMESPACE,
    CATEGORIES,
    DURATION,
    GROUP,
    NAMESPACE,
    READY_COLUMN,
    REASON_COLUMN,
    VERSION,
    SecretKey,
    inherited_namespaces_field,
    namespaces,
    observed_generation_field,
)

KEY_HASH: Final = f"{GROUP}/static-api-key-hash"
"""Pod annotation that changes with the API key."""
SETTINGS_HASH: Final = f"{GROUP}/settings-hash"
"""Pod annotation that changes with the referenced Secrets."""
FINALIZER: Final = f"{GROUP}/instance-finalizer"
KEY_FINALIZER: Final = f"{GROUP}/api-key-finalizer"
"""Keeps a user-supplied API key Secret while deletions need it."""
DOWNGRADE: Final = f"{GROUP}/allow-downgrade"
"""Instance annotation; "true" allows an older server version."""
KEY_SUFFIX: Final = "-static-api-key"
KEY_TOKEN: Final = "token"  # noqa: S105 - name of a data key
PORT: Final = 1411
SETTINGS_BLOCKS: Final = ("smtp", "email_notifications", "ldap", "user_management", "webauthn", "cimd_url_allowlist")
"""Spec fields that version 2 reads only while its admin page settings are disabled."""
_URL: Final = r"^https?://"


class ClientId(Model):
    """A client's ID, inline or from a Secret."""

    rules = (Rule("has(self.value) != has(self.valueFrom)", "exactly one of value and valueFrom must be set"),)

    value: str | None = field(None, doc="The ID.", min_length=1, max_length=128)
    value_from: SecretKey | None = field(None, doc="Key of a Secret in the namespace of the instance.")


class ClientCredentials(Model):
    """A confidential client with client access to Pocket-ID's built-in API."""

    client_id: ClientId = field(alias="clientID", doc="The client's ID.")
    client_secret_ref: SecretKey = field(doc="Key of a Secret in the namespace of the instance that holds its secret.")


class External(Model):
    """An existing server."""

    rules = (
        Rule(
            "has(self.apiKeySecretRef) != has(self.clientCredentials)",
            "exactly one of apiKeySecretRef and clientCredentials must be set",
        ),
    )

    url: str = field(doc="Address of the server.", pattern=_URL, max_length=2048, example="https://id.example.org")
    api_url: str | None = field(
        None,
        doc="Address to which the operator sends its requests and the API key, such as a Service. Default: url. Client"
        " Secrets and login links never contain it.",
        pattern=_URL,
        max_length=2048,
    )
    api_key_secret_ref: SecretKey | None = field(
        None, doc="Key of a Secret in the namespace of the instance that holds an API key."
    )
    client_credentials: ClientCredentials | None = field(
        None, doc="A client as which the operator authenticates, in place of an API key; needs Pocket-ID 3.0."
    )


class ClientRotation(Model):
    """How often clients of the instance rotate their secrets."""

    min_spacing: str | None = field(
        None,
        doc="Minimum time between scheduled rotations across all clients; a duration in Go syntax.",
        max_length=64,
        example="4h",
        rules=(
            Rule(
                f"self.matches('{DURATION}') && duration(self) > duration('0s')",
                "must be a duration in Go syntax, such as 30m or 4h, greater than zero",
            ),
        ),
    )


class Spec(Model):
    """One server."""

    rules = (
        Rule(
            "has(self.external) != has(self.encryptionKey)",
            "exactly one of external (a server that runs already) and encryptionKey (a server to deploy) must be set",
        ),
        Rule(
            "has(self.external) == has(oldSelf.external)",
            "external cannot be added or removed: delete and recreate the instance instead",
            field_path=".external",
        ),
        Rule(
            "!has(self.s3) || !has(self.fileBackend) || self.fileBackend == 's3'",
            "fileBackend must be s3 or absent when s3 is set",
            field_path=".fileBackend",
        ),
        Rule(
            "!has(self.fileBackend) || self.fileBackend != 's3' || has(self.s3)",
            "fileBackend s3 needs s3",
            field_path=".s3",
        ),
    )

    external: External | None = field(
        None, doc="An existing server. The operator does not change its deployment or configuration."
    )
    encryption_key: deployed.EncryptionKey | None = field(
        None, doc="Encryption key. Setting it makes the operator deploy the server."
    )
    deletion_policy: Literal["Delete", "Retain"] = field(
        "Retain",
        doc="What happens to a deployed server's volume and encryption key when this resource is deleted: Retain"
        " keeps them for an instance of the same name, Delete deletes them.",
    )
    allowed_namespaces: tuple[Annotated[str, ALLOWED_NAMESPACE], ...] | None = namespaces(
        'Other namespaces that may use the instance, or "*" for all. Default: those in adminNamespaces.'
    )
    admin_namespaces: tuple[Annotated[str, NAMESPACE], ...] | None = namespaces(
        "Other namespaces that may create administrators, adopt existing objects, and grant groups access to"
        " clients in other namespaces. Anyone who can write PocketIDUsers there has full control of the"
        " server. Default: none."
    )
    client_rotation: ClientRotation | None = field(
        None, alias="OIDCClientRotation", doc="How often clients rotate their secrets."
    )
    app_url: Annotated[str | None, Env("APP_URL")] = field(
        None, doc="Address that browsers use; issuer of the tokens.", pattern=_URL, max_length=2048
    )
    internal_app_url: Annotated[str | None, Env("INTERNAL_APP_URL")] = field(
        None, doc="Address that applications use for tokens and keys.", pattern=_URL, max_length=2048
    )
    previous_app_url: Annotated[str | None, Env("PREVIOUS_APP_URL", since=V3_6)] = field(
        None,
        doc="The former appUrl, whose passkeys keep working during a move to another domain. Needs Pocket-ID 3.6.",
        pattern=r"^https://[^/:]+/?$",
        max_length=2048,
    )
    replicas: int | None = field(None, doc="Number of pods. Only 1 is supported.", format="int32")
    update_strategy: Literal["Recreate", "RollingUpdate"] | None = field(
        None, doc="How the pod is replaced. Only Recreate is supported."
    )
    deployment_type: Literal["Deployment", "StatefulSet"] = field(
        "Deployment",
        doc="Workload of a deployed server. Immutable.",
        rules=(Rule("self == oldSelf", "deploymentType is immutable"),),
    )
    image: str | None = field(
        None,
        doc=(
            "Image of the server, with a tag that names its version. Default: the operator's POCKET_ID_IMAGE, which"
            " starts only on empty storage and never upgrades a server to a newer minor version."
        ),
        min_length=1,
        max_length=512,
    )
    database_url: Annotated[deployed.Sensitive | None, Env("DB_CONNECTION_STRING")] = field(
        None, doc="Database; default: SQLite in the server's data."
    )
    file_backend: Annotated[Literal["filesystem", "s3", "database"] | None, Env("FILE_BACKEND")] = field(
        None, doc="Where files are kept; s3 when s3 is set, else filesystem."
    )
    s3: deployed.S3 | None = field(None, doc="Files in an object store.")
    env: tuple[dict[str, Any], ...] | None = field(
        None,
        doc="Additional container environment variables. They override generated ones.",
        max_items=256,
        list_type="atomic",
    )
    persistence: deployed.Persistence | None = field(None, doc="Data volume; 1Gi by default.")
    resources: dict[str, Any] | None = field(
        None,
        doc="Requests and limits, as in a container. Default: 50m and 64Mi, limited to 1 and 512Mi; `{}` sets none.",
    )
    pod_security_context: dict[str, Any] | None = field(
        None,
        doc=(
            "Pod security context, merged over the defaults: non-root, IDs 1000 and the RuntimeDefault seccomp profile."
        ),
    )
    container_security_context: dict[str, Any] | None = field(
        None,
        doc=(
            "Container security context, merged over the defaults:"
            " no privilege escalation, no capabilities and a read-only root file system."
        ),
    )
    host_users: bool = field(True, doc="Whether the pod shares the host's user namespace.")
    labels: dict[str, str] | None = field(None, doc="Labels for the deployed objects.", max_properties=64)
    annotations: dict[str, str] | None = field(None, doc="Annotations for the deployed objects.", max_properties=64)
    pod_template: dict[str, Any] | None = field(None, doc="Additional fields of the pod template, merged into it.")
    service_template: dict[str, Any] | None = field(
        None,
        doc="Fields of a ServiceSpec; the selector and the ports http and metrics stay the operator's. Anything under"
        " metadata or spec is merged into the Service instead.",
    )
    startup_probe: dict[str, Any] | None = field(None, doc="Overrides the default startup probe.")
    readiness_probe: dict[str, Any] | None = field(None, doc="Overrides the default readiness probe.")
    liveness_probe: dict[str, Any] | None = field(None, doc="Overrides the default liveness probe.")
    metrics: deployed.Metrics | None = field(None, doc="The server's own metrics.")
    route: deployed.Route | None = field(None, doc="An HTTPRoute.")
    tls: deployed.Tls | None = field(None, doc="TLS termination in the server.")
    smtp: deployed.Smtp | None = field(None, doc="The mail server.")
    email_notifications: deployed.EmailNotifications | None = field(None, doc="Email notification settings.")
    ldap: deployed.Ldap | None = field(None, doc="A directory.")
    logging: deployed.Logging | None = field(None, doc="Logging settings.")
    tracing: deployed.Tracing | None = field(None, doc="Traces.")
    ui: deployed.Ui | None = field(None, doc="User interface settings.")
    ui_config_disabled: bool | None = field(
        None, doc="The name that pocket-id-operator 1.x uses for ui.configDisabled."
    )
    allow_insecure_callback_urls: Annotated[bool | None, Env("ALLOW_INSECURE_CALLBACK_URLS")] = field(
        None, doc="Allows plain HTTP callbacks outside loopback. Default: false on Pocket-ID 3, and true on 2."
    )
    device_login_enabled: Annotated[bool | None, Env("DEVICE_LOGIN_ENABLED", since=V3)] = field(
        None, doc="Whether users may sign in with another device; default: true. Needs Pocket-ID 3."
    )
    enabled_features: Annotated[tuple[str, ...] | None, Env("ENABLED_FEATURES", since=V3)] = field(
        None, doc="Features that the admin page shows. Needs Pocket-ID 3.", max_items=64, list_type="atomic"
    )
    audit_log_stream: deployed.AuditLogStream | None = field(None, doc="Forwards the audit log. Needs Pocket-ID 3.")
    trusted_platform: Annotated[str | None, Env("TRUSTED_PLATFORM")] = field(
        None, doc="Header with the client's address, such as CF-Connecting-IP. Any sender is trusted.", max_length=256
    )
    user_management: deployed.UserManagement | None = field(None, doc="Account and sign-up settings.")
    webauthn: dict[str, str | bool | tuple[str, ...]] | None = field(
        None,
        doc="Passkey settings: userVerification (required or preferred), allowSyncedPasskeys (a boolean) and"
        " authenticatorAttachment (any, platform or cross-platform). Pocket-ID 3 adds attestation (none,"
        " verified, l1, l2 or l3), allowedFrameAncestors (a list of origins), fidoMdsUrl and fidoCmdsUrl."
        " Any other key sets the variable WEBAUTHN_<KEY>.",
        max_properties=32,
    )
    outbound_allowed_hosts: deployed.OutboundAllowedHosts | None = field(
        None,
        doc="Addresses that the server may connect to besides public ones, for each feature."
        " An entry is private, loopback, none, an IP address, a CIDR,"
        " a host name, or a pattern such as *.example.org. Needs Pocket-ID 2.19.",
    )
    geoip: deployed.Geoip | None = field(None, doc="IP geolocation for the audit log.")
    audit_log_retention_days: Annotated[int | None, Env("AUDIT_LOG_RETENTION_DAYS")] = field(
        None, doc="Days that the audit log is kept.", minimum=1, format="int64"
    )
    analytics_disabled: Annotated[bool, Env("ANALYTICS_DISABLED")] = field(False, doc="Disables usage analytics.")
    version_check_disabled: Annotated[bool, Env("VERSION_CHECK_DISABLED")] = field(
        False, doc="Disables the check for new versions."
    )
    rate_limiting_disabled: Annotated[bool, Env("DISABLE_RATE_LIMITING")] = field(False, doc="Disables rate limiting.")
    local_ipv6_ranges: Annotated[
        str | tuple[str, ...] | None, Env("LOCAL_IPV6_RANGES", ","), deployed.STRING_OR_LIST
    ] = field(
        None,
        alias="localIPv6Ranges",
        doc="IPv6 networks that count as local: a list, or a string with commas.",
        max_length=1024,
    )
    trusted_proxies: Annotated[str | deployed.TrustedProxies | None, Env("TRUST_PROXY"), deployed.STRING_OR_OBJECT] = (
        field(
            None,
            doc='Trusted proxies: an object with enabled and cidrs, or a string with "true", "false" or addresses and'
            " networks separated by commas. Default: none.",
            max_length=1024,
        )
    )
    timezone: Annotated[str | None, Env("TZ")] = field(None, doc="Time zone of the server.", max_length=64)
    cimd_url_allowlist: Annotated[tuple[str, ...] | None, Env("CIMD_URL_ALLOWLIST")] = field(
        None,
        doc="Allowed URLs of client metadata documents; wildcards are supported.",
        max_items=256,
        list_type="atomic",
    )

    @property
    def declares_settings(self) -> bool:
        """Whether the spec has settings that would otherwise come from the server's admin page."""
        return any(getattr(self, name) is not None for name in ("ui", *SETTINGS_BLOCKS))

    @property
    def stated_config_disabled(self) -> bool | None:
        """Whether the spec disables the admin page's settings, under either name. None if it does not say."""
        if self.ui is not None and "config_disabled" in self.ui.model_fields_set:
            return self.ui.config_disabled
        return self.ui_config_disabled

    @property
    def volume(self) -> deployed.Persistence:
        return self.persistence or deployed.Persistence()

    @property
    def cache(self) -> deployed.Cache:
        return self.volume.cache or deployed.Cache()


class Status(Model):
    """Observed state, written only by the controller."""

    conditions: tuple[StoredCondition, ...] = conditions_field()
    health: HealthStatus | None = health_field()
    last_handled_reconcile_at: str | None = last_handled_field()
    held_change: HeldChangeStatus | None = held_change_field()
    observed_generation: int | None = observed_generation_field()
    url: str | None = field(None, doc="Address at which the operator reaches the server.")
    version: str | None = field(None, doc="Version of the server.")
    static_api_key_secret_name: str | None = field(
        None, alias="staticApiKeySecretName", doc="Secret with the key that the operator uses."
    )
    tls_secret_name: str | None = field(None, doc="Secret with the certificate that a deployed server presents.")
    encryption_key_secret_name: str | None = field(
        None, doc="Secret with the key that the data of a deployed server is encrypted with."
    )
    inherited_settings: tuple[str, ...] | None = field(
        None,
        doc="Behavior kept from pocket-id-operator. AdminPage: settings come from the admin page until the spec"
        " declares any. AdminPageDefaults: it supplies those that the spec omits, until uiConfigDisabled is set."
        " LDAPSoftDelete: users who leave the directory are disabled,"
        " unless spec.env sets LDAP_SOFT_DELETE_USERS. PrivateProxies: proxies in private networks are trusted"
        " while the route is enabled and trustedProxies is unset. AllAddresses:"
        " the server also listens on localhost. runAsUser=N, runAsGroup=N, fsGroup=N:"
        " the pod keeps these IDs unless podSecurityContext sets them.",
        list_type="atomic",
    )
    inherited_namespaces: tuple[str, ...] | None = inherited_namespaces_field()
    route_name: str | None = field(None, doc="The HTTPRoute of a deployed server.")
    last_rotated_client_secret: str | None = field(
        None, doc="When any client last rotated its secret on schedule.", format="date-time"
    )


class PocketIDInstance(Resource):
    """One Pocket-ID server."""

    spec: Spec = field(doc="Desired state.")
    status: Status = field(Status(), doc="Observed state.", default_in_schema=False)


KIND: Final = Kind(
    group=GROUP,
    version=VERSION,
    kind="PocketIDInstance",
    plural="pocketidinstances",
    model=PocketIDInstance,
    doc="PocketIDInstance is an external Pocket-ID server, or one that the operator deploys.",
    short_names=("pidinstance",),
    categories=CATEGORIES,
    columns=(
        READY_COLUMN,
        Column("URL", "string", ".status.url"),
        Column("Version", "string", ".status.version"),
        REASON_COLUMN,
        HEALTH_COLUMN,
        AGE_COLUMN,
    ),
)
