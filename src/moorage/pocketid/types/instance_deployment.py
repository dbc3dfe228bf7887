"""Instance spec fields for a deployed server."""

from dataclasses import dataclass
from typing import Annotated, Any, Final, Literal

from pydantic import BeforeValidator

from moorage.schema.model import Model, field
from moorage.schema.rule import Rule

from .references import Claim, SecretName
from .value_sources import ValueSource


@dataclass(frozen=True, slots=True)
class Env:
    """Maps the annotated field to an environment variable. A list becomes JSON, unless it has a `separator`.

    `since` is the first version that reads the variable, if some supported version does not.
    """

    name: str
    separator: str = ""
    since: tuple[int, ...] = ()


V2_19: Final = (2, 19)
V3: Final = (3, 0)
V3_1: Final = (3, 1)
V3_6: Final = (3, 6)


def _string_or(noun: str, *others: type) -> BeforeValidator:
    """Build a validator that reports one error for any other type, instead of one for each alternative."""

    def checked(value: Any) -> Any:
        if value is not None and not isinstance(value, (str, *others)):
            raise ValueError(f"must be a quoted string or {noun}")
        return value

    return BeforeValidator(checked)


STRING_OR_OBJECT: Final = _string_or("an object", dict, Model)
STRING_OR_LIST: Final = _string_or("a list", list, tuple)


class Sensitive(Model):
    """A value, inline or from a source such as a Secret; exactly one of the two."""

    rules = (Rule("has(self.value) != has(self.valueFrom)", "exactly one of value and valueFrom must be set"),)

    value: str | None = field(None, doc="Inline value. Prefer a Secret.", min_length=1, max_length=4096)
    value_from: ValueSource | None = field(None, doc="Where the value is kept.")


class EncryptionKey(Model):
    """The server's encryption key. Set exactly one of value, valueFrom and generate."""

    rules = (
        Rule(
            "(has(self.value) ? 1 : 0) + (has(self.valueFrom) ? 1 :"
            " 0) + (has(self.generate) && self.generate ? 1 : 0) == 1",
            "exactly one of value and valueFrom must be set, or generate in their place",
        ),
        Rule(
            "!has(self.value) || self.value.size() >= 16", "must have at least 16 characters", field_path=".value"
        ),  # not minLength, whose error would print the key
    )

    value: str | None = field(None, doc="Inline key of at least 16 characters. Prefer a Secret.", max_length=4096)
    value_from: ValueSource | None = field(None, doc="Where the key is kept.")
    generate: bool | None = field(
        None, doc="Generates a key once and stores it in the Secret named in the status. Back up that Secret."
    )


class Volume(Model):
    """A volume of the server."""

    enabled: bool = field(True, doc="Whether data outlives the pod.")
    existing_claim: str | None = field(
        None, doc="Name of an existing PersistentVolumeClaim.", min_length=1, max_length=253
    )
    storage_class: str | None = field(None, doc="Storage class of the volume.", max_length=253)
    size: int | str = field("1Gi", doc="Size of the volume, as a quantity or in bytes.", min_length=1, max_length=64)
    access_modes: tuple[str, ...] = field(
        ("ReadWriteOnce",), doc="Access modes of the volume.", max_items=8, list_type="atomic"
    )
    path: str = field("/app/data", doc="Where the volume is mounted.", min_length=1, max_length=1024)
    sub_path: str | None = field(None, doc="Folder of the volume that is mounted.", max_length=1024)


class Cache(Volume):
    """The volume with files that the server can download or generate again."""

    enabled: bool = field(False, doc="Whether the cache outlives the pod.")
    path: Annotated[str, Env("CACHE_PATH", since=V3)] = field(
        "/app/cache", doc="Where the volume is mounted.", min_length=1, max_length=1024
    )


class Persistence(Volume):
    """The volume with the server's data."""

    cache: Cache | None = field(None, doc="Cache volume; an emptyDir by default. Needs Pocket-ID 3.")
    extra_volume_mounts: tuple[dict[str, Any], ...] | None = field(
        None, doc="Additional mounts, as in a container.", max_items=64, list_type="atomic"
    )


class Metrics(Model):
    """The server's own metrics."""

    enabled: bool = field(False, doc="Enables the metrics endpoint.")
    port: int = field(9464, doc="Metrics port.", minimum=1, maximum=65535, format="int32")


class Route(Model):
    """An HTTPRoute of the Gateway API."""

    enabled: bool = field(False, doc="Whether to create the route.")
    parent_refs: tuple[dict[str, Any], ...] | None = field(None, doc="Gateways.", max_items=32, list_type="atomic")
    hostnames: tuple[str, ...] | None = field(
        None, doc="Hostnames; default: the host of appUrl.", max_items=16, list_type="atomic"
    )
    name: str | None = field(
        None, doc="Name of the route; default: that of the instance.", min_length=1, max_length=253
    )
    labels: dict[str, str] | None = field(None, doc="Labels of the route.", max_properties=64)
    annotations: dict[str, str] | None = field(None, doc="Annotations of the route.", max_properties=64)
    template: dict[str, Any] | None = field(
        None,
        doc="Fields of an HTTPRouteSpec, whose rules follow the default rule. Anything under metadata or spec is merged"
        " into the route instead.",
    )


class Tls(Model):
    """TLS termination in the server."""

    secret_ref: SecretName = field(doc="Secret with tls.crt and tls.key.")


class S3(Model):
    """Files in an object store."""

    rules = (
        Rule(
            "has(self.accessKeyID) != has(self.accessKeyId)",
            "exactly one of accessKeyID and accessKeyId must be set",
            field_path=".accessKeyID",
        ),
    )

    bucket: Annotated[str, Env("S3_BUCKET")] = field(doc="Bucket.", min_length=1, max_length=255)
    region: Annotated[str | None, Env("S3_REGION")] = field(None, doc="Region.", max_length=255)
    endpoint: Annotated[str | None, Env("S3_ENDPOINT")] = field(None, doc="Address of the store.", max_length=2048)
    access_key_id: Annotated[Sensitive | None, Env("S3_ACCESS_KEY_ID")] = field(
        None, alias="accessKeyID", doc="ID of the access key."
    )
    access_key_id_alias: Annotated[Sensitive | None, Env("S3_ACCESS_KEY_ID")] = field(
        None, alias="accessKeyId", doc="The name that pocket-id-operator uses for accessKeyID."
    )
    secret_access_key: Annotated[Sensitive, Env("S3_SECRET_ACCESS_KEY")] = field(doc="Secret access key.")
    force_path_style: Annotated[bool, Env("S3_FORCE_PATH_STYLE")] = field(
        False, doc="Puts the bucket in the URL path instead of the hostname."
    )
    disable_default_integrity_checks: Annotated[bool, Env("S3_DISABLE_DEFAULT_INTEGRITY_CHECKS")] = field(
        False, doc="Whether checksums are left out, for stores that refuse them."
    )


class Smtp(Model):
    """The mail server."""

    host: Annotated[str, Env("SMTP_HOST")] = field(doc="Host.", min_length=1, max_length=253)
    port: Annotated[int, Env("SMTP_PORT")] = field(587, doc="Port.", minimum=1, maximum=65535, format="int32")
    from_: Annotated[str, Env("SMTP_FROM")] = field(alias="from", doc="Sender.", min_length=1, max_length=320)
    user: Annotated[str | None, Env("SMTP_USER")] = field(None, doc="Name to log in with.", max_length=320)
    password: Annotated[Sensitive | None, Env("SMTP_PASSWORD")] = field(None, doc="Password to log in with.")
    tls: Annotated[Literal["none", "starttls", "tls"], Env("SMTP_TLS")] = field(
        "starttls",
        doc="How the connection is secured: starttls by default, tls for port 465, or none.",
        default_in_schema=False,
    )
    skip_cert_verify: Annotated[bool, Env("SMTP_SKIP_CERT_VERIFY")] = field(
        False, doc="Skips certificate verification."
    )


class EmailNotifications(Model):
    """Email notification settings."""

    login_notification: Annotated[bool, Env("EMAIL_LOGIN_NOTIFICATION_ENABLED")] = field(
        False, doc="A login from a new device."
    )
    login_notification_mode: Annotated[
        Literal["disabled", "always", "ipAndUserAgent", "browserRecognition"] | None,
        Env("EMAIL_LOGIN_NOTIFICATION_MODE", since=V2_19),
    ] = field(None, doc="Which logins are reported. It takes priority over loginNotification. Needs Pocket-ID 2.19.")
    one_time_access_as_admin: Annotated[bool, Env("EMAIL_ONE_TIME_ACCESS_AS_ADMIN_ENABLED")] = field(
        False, doc="A login code that an administrator sends."
    )
    one_time_access_as_unauthenticated: Annotated[bool, Env("EMAIL_ONE_TIME_ACCESS_AS_UNAUTHENTICATED_ENABLED")] = (
        field(False, doc="A login code that users ask for themselves.")
    )
    api_key_expiration: Annotated[bool, Env("EMAIL_API_KEY_EXPIRATION_ENABLED")] = field(
        False, doc="An API key that expires soon."
    )
    verification: Annotated[bool, Env("EMAIL_VERIFICATION_ENABLED")] = field(
        False, doc="Verification of the email address."
    )
    verification_mode: Annotated[
        Literal["disabled", "optional", "required"] | None, Env("EMAIL_VERIFICATION", since=V2_19)
    ] = field(
        None, doc="Whether users must verify their address. It takes priority over verification. Needs Pocket-ID 2.19."
    )
    login_codes: Annotated[Literal["disabled", "enabled", "optIn"] | None, Env("EMAIL_LOGIN_CODES", since=V3)] = field(
        None, doc="Login codes by email. It takes priority over oneTimeAccessAsUnauthenticated. Needs Pocket-ID 3."
    )
    login_codes_for_admins: Annotated[bool | None, Env("EMAIL_LOGIN_CODES_FOR_ADMINS", since=V3)] = field(
        None, doc="Whether administrators get such codes too; default: false. Needs Pocket-ID 3."
    )


def _hosts(feature: str, default: str) -> Any:
    return field(None, doc=f"For {feature}. Default: {default}.", min_items=1, max_items=256, list_type="atomic")


class OutboundAllowedHosts(Model):
    """Addresses that the server may connect to besides public ones."""

    client_logo: Annotated[tuple[str, ...] | None, Env("OUTBOUND_ALLOWED_HOSTS_CLIENT_LOGO", ",", V2_19)] = _hosts(
        "the logos of clients", "none"
    )
    client_metadata: Annotated[tuple[str, ...] | None, Env("OUTBOUND_ALLOWED_HOSTS_CLIENT_METADATA", ",", V2_19)] = (
        _hosts("client metadata documents", "none")
    )
    ldap_picture: Annotated[tuple[str, ...] | None, Env("OUTBOUND_ALLOWED_HOSTS_LDAP_PICTURE", ",", V2_19)] = _hosts(
        "profile pictures that the directory gives as URLs", "none"
    )
    scim: Annotated[tuple[str, ...] | None, Env("OUTBOUND_ALLOWED_HOSTS_SCIM", ",", V2_19)] = _hosts(
        "SCIM endpoints", "private and loopback"
    )
    backchannel_logout: Annotated[
        tuple[str, ...] | None, Env("OUTBOUND_ALLOWED_HOSTS_BACKCHANNEL_LOGOUT", ",", V2_19)
    ] = _hosts("back-channel logout URLs", "private and loopback")
    federated_jwks: Annotated[tuple[str, ...] | None, Env("OUTBOUND_ALLOWED_HOSTS_FEDERATED_JWKS", ",", V2_19)] = (
        _hosts("the keys of federated identities", "private and loopback")
    )
    application_image: Annotated[tuple[str, ...] | None, Env("OUTBOUND_ALLOWED_HOSTS_APPLICATION_IMAGE", ",", V3_1)] = (
        _hosts("images given as URLs on the admin page, since Pocket-ID 3.1", "none")
    )


class LdapAttributes(Model):
    """LDAP attribute names. Unset fields use the server's defaults."""

    user_unique_identifier: Annotated[str | None, Env("LDAP_ATTRIBUTE_USER_UNIQUE_IDENTIFIER")] = field(
        None, doc="Identifies a user.", max_length=256
    )
    user_username: Annotated[str | None, Env("LDAP_ATTRIBUTE_USER_USERNAME")] = field(
        None, doc="Login name.", max_length=256
    )
    user_email: Annotated[str | None, Env("LDAP_ATTRIBUTE_USER_EMAIL")] = field(
        None, doc="Mail address.", max_length=256
    )
    user_first_name: Annotated[str | None, Env("LDAP_ATTRIBUTE_USER_FIRST_NAME")] = field(
        None, doc="First name.", max_length=256
    )
    user_last_name: Annotated[str | None, Env("LDAP_ATTRIBUTE_USER_LAST_NAME")] = field(
        None, doc="Last name.", max_length=256
    )
    user_display_name: Annotated[str | None, Env("LDAP_ATTRIBUTE_USER_DISPLAY_NAME")] = field(
        None, doc="Display name.", max_length=256
    )
    user_profile_picture: Annotated[str | None, Env("LDAP_ATTRIBUTE_USER_PROFILE_PICTURE")] = field(
        None, doc="Picture.", max_length=256
    )
    user_language: Annotated[str | None, Env("LDAP_ATTRIBUTE_USER_LANGUAGE", since=V3)] = field(
        None, doc="Language. Needs Pocket-ID 3.", max_length=256
    )
    group_member: Annotated[str | None, Env("LDAP_ATTRIBUTE_GROUP_MEMBER")] = field(
        None, doc="Members of a group.", max_length=256
    )
    group_unique_identifier: Annotated[str | None, Env("LDAP_ATTRIBUTE_GROUP_UNIQUE_IDENTIFIER")] = field(
        None, doc="Identifies a group.", max_length=256
    )
    group_name: Annotated[str | None, Env("LDAP_ATTRIBUTE_GROUP_NAME")] = field(
        None, doc="Name of a group.", max_length=256
    )


class Ldap(Model):
    """A directory from which users and groups are synchronised."""

    enabled: Annotated[bool, Env("LDAP_ENABLED")] = field(True, doc="Enables LDAP synchronization.")
    url: Annotated[str, Env("LDAP_URL")] = field(doc="Address of the directory.", pattern=r"^ldaps?://", max_length=512)
    bind_dn: Annotated[str, Env("LDAP_BIND_DN")] = field(
        alias="bindDN", doc="DN to bind with.", min_length=1, max_length=512
    )
    bind_password: Annotated[Sensitive, Env("LDAP_BIND_PASSWORD")] = field(doc="Password to bind with.")
    base: Annotated[str, Env("LDAP_BASE")] = field(doc="Base DN.", min_length=1, max_length=512)
    user_search_filter: Annotated[str | None, Env("LDAP_USER_SEARCH_FILTER")] = field(
        None, doc="User search filter.", max_length=1024
    )
    user_group_search_filter: Annotated[str | None, Env("LDAP_USER_GROUP_SEARCH_FILTER")] = field(
        None, doc="Group search filter.", max_length=1024
    )
    admin_group_name: Annotated[str | None, Env("LDAP_ADMIN_GROUP_NAME")] = field(
        None, doc="Group whose members administer Pocket-ID.", max_length=256
    )
    skip_cert_verify: Annotated[bool, Env("LDAP_SKIP_CERT_VERIFY")] = field(
        False, doc="Skips certificate verification."
    )
    soft_delete_users: Annotated[bool, Env("LDAP_SOFT_DELETE_USERS")] = field(
        True, doc="Whether users that left the directory are disabled rather than deleted."
    )
    allow_profile_picture_override: Annotated[bool | None, Env("LDAP_ALLOW_PROFILE_PICTURE_OVERRIDE", since=V3)] = (
        field(None, doc="Whether users may replace their picture. Needs Pocket-ID 3.")
    )
    attributes: LdapAttributes | None = field(None, doc="Attributes of the directory.")
    attribute_mapping: LdapAttributes | None = field(
        None, doc="The name that pocket-id-operator uses for attributes. It takes priority where both set a value."
    )


class Logging(Model):
    """Logging settings."""

    level: Annotated[Literal["debug", "info", "warn", "error"], Env("LOG_LEVEL")] = field(
        "info", doc="Minimum log level."
    )
    json_: Annotated[bool, Env("LOG_JSON")] = field(False, alias="json", doc="Whether lines are JSON.")
    query_args: Annotated[bool, Env("LOG_QUERY_ARGS")] = field(
        False, doc="Whether the query of a request is logged; it may hold codes."
    )


class Tracing(Model):
    """Traces."""

    endpoint: str | None = field(
        None,
        doc="Address of an OTLP collector. With a path it is used as is; without one, /v1/traces is appended.",
        min_length=1,
        max_length=2048,
    )


class TrustedProxies(Model):
    """Proxies whose X-Forwarded headers the server believes."""

    enabled: bool = field(False, doc="Whether any proxy is trusted.", default_in_schema=False)
    cidrs: tuple[str, ...] | None = field(None, doc="Trusted addresses and networks; default: all.", max_items=1024)


class AuditLogStream(Model):
    """A collector of the audit log, such as a SIEM."""

    url: Annotated[Sensitive, Env("AUDIT_LOG_STREAM_URL", since=V3)] = field(doc="Address of the collector.")
    key: Annotated[Sensitive | None, Env("AUDIT_LOG_STREAM_KEY")] = field(None, doc="Credential for the collector.")
    auth_header: Annotated[str | None, Env("AUDIT_LOG_STREAM_AUTH_HEADER")] = field(
        None, doc="Header that carries the key; default: Authorization.", max_length=256
    )
    format: Annotated[Literal["ndjson", "json"] | None, Env("AUDIT_LOG_STREAM_FORMAT")] = field(
        None, doc="Format of a batch; default: ndjson."
    )


class Asset(Model):
    """A file in the server's container, for example from persistence.extraVolumeMounts."""

    file_path: str = field(doc="Absolute path of the file.", pattern="^/.", max_length=1024)


class Assets(Model):
    """Files that replace the server's images and font."""

    logo_light: Annotated[Asset | None, Env("LOGO_LIGHT_PATH", since=V3_1)] = field(None, doc="Logo in light mode.")
    logo_dark: Annotated[Asset | None, Env("LOGO_DARK_PATH", since=V3_1)] = field(None, doc="Logo in dark mode.")
    email_logo: Annotated[Asset | None, Env("EMAIL_LOGO_PATH", since=V3_1)] = field(None, doc="Logo in emails.")
    square_logo: Annotated[Asset | None, Env("SQUARE_LOGO_PATH", since=V3_6)] = field(None, doc="Icon, since 3.6.")
    favicon: Annotated[Asset | None, Env("FAVICON_PATH", since=V3_1)] = field(None, doc="Icon in browser tabs.")
    font: Annotated[Asset | None, Env("FONT_PATH", since=V3_1)] = field(None, doc="Font of titles.")
    background_image: Annotated[Asset | None, Env("BACKGROUND_IMAGE_PATH", since=V3_1)] = field(None, doc="Background.")
    default_profile_picture: Annotated[Asset | None, Env("DEFAULT_PROFILE_PICTURE_PATH", since=V3_1)] = field(
        None, doc="Picture of users who have none."
    )


class Ui(Model):
    """User interface settings."""

    app_name: Annotated[str | None, Env("APP_NAME")] = field(
        None, doc="Name of the application, up to 30 characters.", max_length=50
    )
    accent_color: Annotated[str | None, Env("ACCENT_COLOR")] = field(
        None, doc="Colour of buttons. appearance takes priority.", max_length=64
    )
    appearance: Annotated[dict[str, Any] | None, Env("APPEARANCE", since=V3)] = field(
        None, doc="Layout and colours, such as layout and primary. Needs Pocket-ID 3."
    )
    assets: Assets | None = field(None, doc="Images and font. Needs Pocket-ID 3.1.")
    icon_library_url: Annotated[str | None, Env("ICON_LIBRARY_URL", since=(2, 18))] = field(
        None, doc="Icons that the admin page offers, or disabled. Needs Pocket-ID 2.18.", max_length=2048
    )
    home_page_url: Annotated[str | None, Env("HOME_PAGE_URL")] = field(
        None, doc="Where users land after a login.", max_length=2048
    )
    disable_animations: Annotated[bool, Env("DISABLE_ANIMATIONS")] = field(
        False, doc="Disables animations in Pocket-ID 2."
    )
    session_duration: Annotated[int | None, Env("SESSION_DURATION")] = field(
        None, doc="Session length in minutes. userManagement.sessionDuration takes priority.", minimum=1, format="int64"
    )
    config_disabled: Annotated[bool, Env("UI_CONFIG_DISABLED")] = field(
        True,
        doc="Disables the settings page, so that settings come only from this resource; default: true.",
        default_in_schema=False,
    )


class UserManagement(Model):
    """Account and sign-up settings."""

    emails_verified: Annotated[bool, Env("EMAILS_VERIFIED")] = field(
        False, doc="Whether email addresses count as verified; default: false.", default_in_schema=False
    )
    require_user_email: Annotated[bool, Env("REQUIRE_USER_EMAIL")] = field(
        True, doc="Whether every user needs an email address; default: true.", default_in_schema=False
    )
    allow_own_account_edit: Annotated[bool, Env("ALLOW_OWN_ACCOUNT_EDIT")] = field(
        True, doc="Whether users may change their own data; default: true.", default_in_schema=False
    )
    allow_user_signups: Annotated[Literal["disabled", "withToken", "open"], Env("ALLOW_USER_SIGNUPS")] = field(
        "disabled", doc="Who may sign up; default: disabled.", default_in_schema=False
    )
    session_duration: Annotated[int | None, Env("SESSION_DURATION")] = field(
        None, doc="Minutes that a session lasts; default: 60.", minimum=1, maximum=43200, format="int64"
    )
    signup_default_custom_claims: Annotated[
        str | tuple[Claim, ...] | None, Env("SIGNUP_DEFAULT_CUSTOM_CLAIMS"), STRING_OR_LIST
    ] = field(
        None, doc="Claims given to new users: a list of key and value, or a string with it as JSON.", max_length=65536
    )
    signup_default_user_group_ids: Annotated[tuple[str, ...] | None, Env("SIGNUP_DEFAULT_USER_GROUP_IDS")] = field(
        None, doc="IDs of the groups that new users join.", max_items=256, list_type="atomic"
    )


class Geoip(Model):
    """IP geolocation for the audit log."""

    maxmind_license_key: Annotated[Sensitive | None, Env("MAXMIND_LICENSE_KEY")] = field(
        None, doc="MaxMind license key."
    )
    cloudflare_location_headers: Annotated[bool | None, Env("CLOUDFLARE_LOCATION_HEADERS", since=(2, 17))] = field(
        None, doc="Trusts Cloudflare's location headers instead of a database. Needs Pocket-ID 2.17."
    )
    db_path: Annotated[str | None, Env("GEOLITE_DB_PATH")] = field(None, doc="File of the database.", max_length=1024)
    db_url: Annotated[str | Sensitive | None, Env("GEOLITE_DB_URL"), STRING_OR_OBJECT] = field(
        None, doc="Address of the database: a string, or an object with value or valueFrom.", max_length=2048
    )
