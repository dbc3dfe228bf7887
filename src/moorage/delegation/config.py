"""The service's INI configuration. Attribute docstrings are the source of the option reference."""

import re
from pathlib import Path
from typing import Annotated, Any, Final, Literal, NamedTuple, Self, get_args, get_origin
from urllib.parse import urlsplit

from pydantic import (
    AfterValidator,
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    IPvAnyNetwork,
    ValidationError,
    ValidationInfo,
    model_validator,
)

from moorage.core.errors import InputError
from moorage.core.secret import SecretText
from moorage.core.spelling import did_you_mean
from moorage.process.files import SMALL_FILE, FileTooLarge, read_failure, read_limited_text

from .config_file import read_sections
from .errors import describe
from .models import PRIVILEGED_ROLES, SERVICE_TYPE_PATTERN
from .spiffe.ids import TRUST_DOMAIN, parse_pattern

MAX_TOKEN_LIFETIME: Final = 3600
MAX_CLOCK_SKEW: Final = 60
DEFAULT_WORKLOAD_TOKEN_LIFETIME: Final = 3600
DEFAULT_AUDIT_RETENTION_DAYS: Final = 90
SPIFFE_ISSUER_NAME: Final = "spiffe"
_TRUST_SERVICE: Final = re.compile(rf"({SERVICE_TYPE_PATTERN}):([0-9a-f-]{{36}}):([!-~]{{1,255}})")


class Address(NamedTuple):
    host: str
    port: int


def _address(value: object) -> object:
    if not isinstance(value, str):
        return value
    host, _, port = value.rpartition(":")
    if not host or not port.isdecimal() or not 0 < int(port) < 65536:
        raise ValueError("must be HOST:PORT, such as 127.0.0.1:8443")
    return Address(host.strip("[]"), int(port))


class TrustService(NamedTuple):
    """The client and the Keystone user that `/services/{service_type}/v3` stands for."""

    service_type: str
    client_id: str
    trustee_user_id: str


def _trust_service(value: object) -> object:
    if not isinstance(value, str):
        return value
    if match := _TRUST_SERVICE.fullmatch(value):
        return TrustService(*match.groups())
    raise ValueError("must be SERVICE_TYPE:CLIENT_ID:USER_ID, with the IDs of the service's client and Keystone user")


def _url(value: str) -> str:
    parts = urlsplit(value)
    if "@" in value or parts.query or parts.fragment or not all("!" <= char <= "~" for char in value):
        raise ValueError("must not contain credentials, a query, a fragment or spaces")
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0:
        raise ValueError("must be an http:// or https:// URL")
    return value.rstrip("/")


def _https_url(value: str) -> str:
    """Keep a trailing slash, because an issuer is compared exactly."""
    if not _url(value).startswith("https://"):
        raise ValueError("must start with https://")
    return value


def _unprivileged(roles: tuple[str, ...]) -> tuple[str, ...]:
    if privileged := [name for name in roles if name.lower() in PRIVILEGED_ROLES]:
        raise ValueError(f"must not contain {privileged[0]}, which reaches beyond one project; remove it")
    return roles


def _split_names(value: object) -> object:
    if not isinstance(value, str):
        return value
    # Spaces do not separate names, because a role's name can contain them.
    return [name.strip() for name in re.split(r"[,\n]", value) if name.strip()]


def _resolve(path: Path, info: ValidationInfo) -> Path:
    return Path(info.context or ".") / path


def _existing(path: Path) -> Path:
    if not path.is_file():
        raise ValueError(f"{path} is not a file")
    return path


def _split(value: object) -> object:
    return value.replace(",", " ").split() if isinstance(value, str) else value


Url = Annotated[str, AfterValidator(_url)]
HttpsUrl = Annotated[str, AfterValidator(_https_url)]
ListenAddress = Annotated[Address, BeforeValidator(_address)]
LocalPath = Annotated[Path, AfterValidator(_resolve), Field(validate_default=True)]
File = Annotated[Path, AfterValidator(_resolve), AfterValidator(_existing)]
Rate = Annotated[int, Field(ge=1, le=100_000)]
Pattern = Annotated[str, AfterValidator(lambda text: str(parse_pattern(text)))]
_COMMA_SEPARATED: Final = BeforeValidator(_split)


class Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True, use_attribute_docstrings=True, hide_input_in_errors=True)


class CertificateOptions(Section):
    cert_file: File | None = None
    """Certificate chain to present, in PEM."""
    key_file: File | None = None
    """Private key for `cert_file`."""

    @model_validator(mode="after")
    def _check_pair(self) -> Self:
        if (self.cert_file is None) != (self.key_file is None):
            raise ValueError("set both cert_file and key_file, or neither")
        return self


class OAuth2Options(Section):
    public_endpoint: Url
    """URL of the public listener. Token issuers start with it, so changing it invalidates issued tokens."""
    internal_endpoint: Url | None = None
    """URL of the mutual TLS listener. Set it together with `[spiffe]`."""
    token_endpoint_audiences: Annotated[tuple[Url, ...], _COMMA_SEPARATED] = ()
    """Base URLs accepted in a JWT-SVID's audience. Empty means the two endpoints above."""
    signing_algorithm: Literal["ES256"] = "ES256"
    """Algorithm of access tokens."""
    signing_key_rotation_days: Annotated[int, Field(ge=1)] = 90
    """Age at which a domain's signing key is rotated."""
    token_rate_limit_burst_size: Rate = 10
    """Token requests allowed at once for an unregistered SVID or a human grantee."""
    token_rate_limit_replenish_per_minute: Rate = 60
    """Sustained rate for the same callers."""


class DelegationOptions(Section):
    service_token_lifetime: Annotated[int, Field(ge=1, le=MAX_TOKEN_LIFETIME)] = 900
    """Lifetime of access tokens in seconds. Ceph's object gateway accepts a revoked token for this long."""
    allow_expired_window: Annotated[int, Field(ge=0, le=172_800)] = 86400
    """Seconds after its expiry for which a token is accepted together with a service token. 0 turns this off."""
    max_operation_lifetime_limit: Annotated[int, Field(ge=1)] = 86400
    """Upper bound of a client's `max_operation_lifetime`, in seconds."""
    max_grants_per_project: Annotated[int, Field(ge=1)] = 10_000
    """Stored grants per project, including disabled ones."""
    max_user_grants_per_grantor: Annotated[int, Field(ge=1)] = 50
    """Enabled grants that one user may give to other users."""
    allow_foreign_domain_target: bool = True
    """Allow delegation on a project outside the user's own domain."""
    grace_period: Annotated[int, Field(ge=0, le=30 * 86400)] = 3600
    """Seconds for which a grant is only paused after its user loses their roles, is disabled or is deleted, or its
    project is deleted. Requests are refused meanwhile. 0 disables the grant at once."""
    disable_on_grantor_disable: Literal["mark", "check_only"] = "mark"
    """`mark` disables a suspended user's grants after `grace_period`; `check_only` only pauses them."""
    app_cred_grantors: bool = True
    """Allow unrestricted application credentials to create grants."""
    cascade_app_cred: bool = True
    """Disable a grant once the application credential that created it is deleted. The default spares the grants that
    were created without this protection. Writing `true` covers them too."""
    human_grantees: bool = False
    """Allow grants to other users."""
    cross_domain_human_grantees: bool = False
    """Allow grants to users of other domains."""
    ec2_credentials: bool = False
    """Allow services to create EC2 credentials under a grant."""
    actor_labels: bool = True
    """Add labels such as `actor:workload` to each token's roles, for the APIs' policies. Keystone roles named `actor:*`
    are then never delegated."""
    audit_directory: LocalPath = Path("audit")
    """Directory of this node's audit log."""
    audit_mode: Literal["durable", "best_effort"] = "durable"
    """`best_effort` issues tokens without waiting for the audit log. Changes always wait for it."""
    audit_retention_days: Annotated[int, Field(ge=0, le=36500)] = DEFAULT_AUDIT_RETENTION_DAYS
    """Compress the audit files of past days, and delete them after this many days. Older backups can then no longer be
    restored safely. 0 leaves all files as they are. The default never shortens the time for which an existing
    audit directory keeps its files."""
    audit_stdout: bool = False
    """Also write each audit event to standard output, for a log collector."""
    purge_disabled_after_days: Annotated[int, Field(ge=1, le=36500)] = 30
    """Time after which a disabled grant is deleted."""
    sweep_batch_size: Annotated[int, Field(ge=0, le=1000)] = 20
    """Grants checked for a deleted user or project about every 45 seconds, by all nodes together. 0 turns this off."""
    resolver_spiffe_ids: Annotated[tuple[Pattern, ...], _COMMA_SEPARATED] = ()
    """SPIFFE IDs or patterns that may read any grant by ID."""

    def is_written(self, option: str) -> bool:
        return option in self.model_fields_set


class OsTrustOptions(Section):
    services: Annotated[tuple[Annotated[TrustService, BeforeValidator(_trust_service)], ...], _COMMA_SEPARATED] = ()
    """Services whose trusts become grants, each as `SERVICE_TYPE:CLIENT_ID:USER_ID`. At `/services/SERVICE_TYPE/v3`,
    a request for a trust with the trustee `USER_ID` creates a grant for the client `CLIENT_ID`."""

    @model_validator(mode="after")
    def _check_unique(self) -> Self:
        if len({service.service_type for service in self.services}) < len(self.services):
            raise ValueError("services must list each service type only once")
        return self


class WorkloadOptions(Section):
    max_roles: Annotated[tuple[str, ...], BeforeValidator(_split_names), AfterValidator(_unprivileged)] = ()
    """Names of the roles that a workload may hold, such as `member, reader`. Setting it turns grants to workloads on.
    It also limits existing grants and tokens, and cannot contain `admin` or `service`."""
    uploaded_keys: bool = True
    """Allow grants that carry their issuer's public keys, as those of Kubernetes clusters do. Whoever has such a
    private key has a lasting credential. Turning this off also pauses the existing grants of this kind."""
    max_grant_lifetime: Annotated[int, Field(ge=60, le=10**10)] | None = None
    """Longest lifetime of a new grant to a workload, in seconds."""
    login_rate_limit_burst_size: Rate = 200
    """Logins allowed at once for all workloads of one project, on each node."""
    login_rate_limit_replenish_per_minute: Rate = 600
    """Sustained rate for the same logins."""

    @property
    def enabled(self) -> bool:
        return bool(self.max_roles)

    @property
    def warning(self) -> str | None:
        if self.enabled and "reader" not in map(str.lower, self.max_roles):
            return "workloads.max_roles: lacks reader, which most APIs need to show anything. List implied roles too"
        return None


class IssuerPreset(NamedTuple):
    url: str
    jwks_path: str
    numeric_claims: tuple[str, ...]


ISSUER_PRESETS: Final = {
    "github": IssuerPreset(
        "https://token.actions.githubusercontent.com", "/.well-known/jwks", ("repository_id", "repository_owner_id")
    ),
    "gitlab": IssuerPreset("https://gitlab.com", "/oauth/discovery/keys", ("project_id", "namespace_id")),
}


class WorkloadIssuer(Section):
    """An issuer whose keys the service fetches. Users name it as `NAME` in their grants."""

    preset: Literal["github", "gitlab"] | None = None
    """Supplies `url` and `jwks_uri`. Every grant must then name the numeric IDs of a repository and of its owner, and a
    new one also a branch or tag, unless it sets `any_ref`."""
    url: HttpsUrl
    """The `iss` of its tokens. A preset supplies it, so then set it only for a server of your own."""
    jwks_uri: HttpsUrl
    """URL of its public keys, unless a preset supplies it. `HTTPS_PROXY` applies, and redirects are not followed."""
    ca_file: File | None = None
    """CA certificates for `jwks_uri`, instead of the system's."""
    max_token_lifetime: Annotated[int, Field(ge=1, le=86400)] = DEFAULT_WORKLOAD_TOKEN_LIFETIME
    """Longest accepted lifetime of its tokens, in seconds. GitLab's last as long as the job's timeout."""
    required_claims: Annotated[tuple[str, ...], _COMMA_SEPARATED] = ()
    """Claims that every grant must name, in addition to those of the preset."""
    uploaded_keys: bool = False
    """Keep accepting grants that carry their own keys for this URL, as before it was listed. Set it until their users
    have granted again without keys, or if other clusters share the URL. Such grants need no required claims."""

    @model_validator(mode="before")
    @classmethod
    def _apply_preset(cls, options: dict[str, Any]) -> dict[str, Any]:
        """Fill in the defaults from the issuer's preset.

        A public service gets its preset even if it is listed by its URL, because its names change owners.
        """
        by_url = (
            name for name, preset in ISSUER_PRESETS.items() if f"{options.get('url')}/".startswith(f"{preset.url}/")
        )
        name = options.get("preset") or next(by_url, None)
        if name not in ISSUER_PRESETS:
            return options

        preset = ISSUER_PRESETS[name]
        url = options.get("url", preset.url)
        return {"preset": name, "url": url, "jwks_uri": url.rstrip("/") + preset.jwks_path} | options

    @property
    def numeric_claims(self) -> tuple[str, ...]:
        return ISSUER_PRESETS[self.preset].numeric_claims if self.preset else ()


class SpiffeOptions(Section):
    """Services identify themselves with SVIDs. Leave the section out if only users and workloads get grants."""

    trust_domain: Annotated[str, Field(pattern=f"^{TRUST_DOMAIN.pattern}$")]
    """The only trust domain whose SVIDs are accepted."""
    bundle_file: File | None = None
    """Trust bundle in SPIFFE format, or PEM for X.509-SVIDs only. Reloaded when it changes."""
    bundle_endpoint: Url | None = None
    """HTTPS URL of a SPIFFE bundle endpoint."""
    bundle_profile: Literal["https_web", "https_spiffe"] = "https_web"
    """How the bundle endpoint is authenticated."""
    bundle_endpoint_ca_file: File | None = None
    """CA certificates for `https_web`, or the initial trust bundle for `https_spiffe`."""
    bundle_endpoint_spiffe_id: Pattern | None = None
    """SPIFFE ID of the bundle endpoint, for `https_spiffe`."""
    workload_api_socket: str | None = None
    """Workload API address, such as `unix:///run/spire/agent.sock`."""
    bundle_max_stale: Annotated[int, Field(ge=1)] = 3600
    """Seconds for which the last good bundle is used while its source fails."""
    assertion_max_lifetime: Annotated[int, Field(ge=1, le=300)] = 300
    """Longest accepted lifetime of a JWT-SVID, in seconds."""
    clock_skew: Annotated[int, Field(ge=0, le=MAX_CLOCK_SKEW)] = 60
    """Tolerated clock difference, in seconds."""
    assertion_jti: Literal["required", "hash_fallback"] = "required"
    """`hash_fallback` accepts a JWT-SVID without `jti` once, identified by its content."""
    assertion_single_audience: bool = False
    """Refuse JWT-SVIDs that have more than one audience."""

    @model_validator(mode="after")
    def _check_source(self) -> Self:
        if sum(map(bool, (self.bundle_file, self.bundle_endpoint, self.workload_api_socket))) != 1:
            raise ValueError("set exactly one of bundle_file, bundle_endpoint and workload_api_socket")
        if self.bundle_endpoint and not self.bundle_endpoint.startswith("https://"):
            raise ValueError("bundle_endpoint must start with https://")
        pinned = self.bundle_endpoint_ca_file and self.bundle_endpoint_spiffe_id
        if self.bundle_profile == "https_spiffe" and not pinned:
            raise ValueError("https_spiffe needs bundle_endpoint_ca_file and bundle_endpoint_spiffe_id")
        return self


class PublicInterface(CertificateOptions):
    tcp_address: ListenAddress = Address("127.0.0.1", 8443)
    """Listener for users. Without `cert_file` it serves plain HTTP and belongs behind a TLS proxy."""
    max_connections: Annotated[int, Field(ge=1)] = 1000
    """Open connections, but at most half of the process's limit of open files. At the limit, idle ones are closed."""
    max_anonymous_keystone_requests: Rate = 2
    """Requests in flight to Keystone for callers whose token it has not accepted recently, including logins."""


class InternalInterface(CertificateOptions):
    tcp_address: ListenAddress = Address("127.0.0.1", 8444)
    """Mutual TLS listener for services. Without `cert_file` it presents its own SVID from the Workload API."""


class MetricsInterface(Section):
    tcp_address: ListenAddress | None = None
    """Listener for `/metrics`, `/healthz` and the `/readyz` checks."""
    peers: Annotated[tuple[ListenAddress, ...], _COMMA_SEPARATED] = ()
    """This listener of the other nodes, as HOST:PORT. A name may stand for several nodes, including this one. A node
    that has lost the store or Keystone, or whose clock is wrong, fails `/readyz/node` if another node can serve
    in its place."""


class KeystoneOptions(Section):
    auth_url: Annotated[Url, AfterValidator(lambda url: f"{url.removesuffix('/v3')}/v3")]
    """URL of Keystone."""
    username: str
    """Name of the service account."""
    password_file: File
    """File that contains its password. Read again before each login."""
    user_domain_name: str = "Default"
    """Domain of the service account."""
    project_name: str | None = None
    """Project to scope to. Without one, the account uses system scope."""
    project_domain_name: str = "Default"
    """Domain of that project."""
    ca_file: File | None = None
    """CA certificates for Keystone, instead of the system's."""
    timeout: Annotated[float, Field(gt=0, le=60)] = 5
    """Seconds allowed per request."""


class StorageOptions(CertificateOptions):
    backend: Literal["sqlite", "etcd"] = "sqlite"
    """SQLite serves one node; etcd serves several."""
    master_key_file: File
    """Keys that encrypt stored secrets and sign the audit log, the same on every node. Each line holds 32 random bytes
    in base64, the newest last."""
    path: LocalPath = Path("delegation.db")
    """The SQLite database."""
    endpoints: Annotated[tuple[Url, ...], _COMMA_SEPARATED] = ()
    """Client URLs of the etcd members."""
    prefix: str = "/moorage/delegation/"
    """Prefix of all etcd keys."""
    ca_file: File | None = None
    """CA certificates for etcd."""
    timeout: Annotated[float, Field(gt=0, le=60)] = 3
    """Seconds allowed per etcd request."""

    @model_validator(mode="after")
    def _check_endpoints(self) -> Self:
        if (self.backend == "etcd") != bool(self.endpoints):
            raise ValueError("set both backend = etcd and endpoints, or neither")
        return self


class PolicyOptions(Section):
    file: File | None = None
    """oslo.policy overrides, read at start-up."""
    opa_url: Url | None = None
    """URL of an Open Policy Agent that decides instead of oslo.policy."""

    @model_validator(mode="after")
    def _check_engine(self) -> Self:
        if self.file and self.opa_url:
            raise ValueError("set either file or opa_url")
        return self


class NotificationOptions(Section):
    transport_url_file: File | None = None
    """File that contains the URL of Keystone's RabbitMQ. Without it, grants are checked only when they are used."""
    ca_file: File | None = None
    """CA certificates for RabbitMQ. Setting it turns TLS on."""
    exchange: str = "keystone"
    """Keystone's `control_exchange`."""
    topic: str = "notifications"
    """Keystone's notification topic."""
    queue: str = "moorage-delegation"
    """Queue shared by the nodes of this service."""


class IpRateLimitOptions(Section):
    enabled: bool = False
    """Limit requests to the public listener per client address."""
    burst_size: Rate = 100
    """Requests allowed at once."""
    replenish_rate_per_second: Rate = 10
    """Sustained rate."""
    trusted_proxies: Annotated[tuple[IPvAnyNetwork, ...], _COMMA_SEPARATED] = ()
    """Networks whose `X-Forwarded-For` header is believed."""


class Config(Section):
    oauth2: OAuth2Options
    keystone: KeystoneOptions
    spiffe: SpiffeOptions | None = None
    storage: StorageOptions
    delegation: DelegationOptions
    os_trust: OsTrustOptions = OsTrustOptions()
    workloads: WorkloadOptions = WorkloadOptions()
    workload_issuer: dict[Annotated[str, Field(pattern=f"^{SERVICE_TYPE_PATTERN}$")], WorkloadIssuer] = {}
    interface_public: PublicInterface
    interface_internal: InternalInterface
    interface_metrics: MetricsInterface
    policy: PolicyOptions
    notifications: NotificationOptions
    rate_limit_global_ip: IpRateLimitOptions

    @model_validator(mode="after")
    def _check_internal_listener(self) -> Self:
        if self.spiffe is None:
            if self.oauth2.internal_endpoint or self.interface_internal.cert_file or self.os_trust.services:
                raise ValueError(
                    "spiffe.trust_domain: required with oauth2.internal_endpoint, interface_internal.cert_file or"
                    " os_trust.services"
                )
        elif not self.oauth2.internal_endpoint:
            raise ValueError("oauth2.internal_endpoint: required with [spiffe]")
        elif not (self.interface_internal.cert_file or self.spiffe.workload_api_socket):
            raise ValueError("interface_internal.cert_file: required unless spiffe.workload_api_socket is set")
        return self

    @model_validator(mode="after")
    def _check_workload_issuers(self) -> Self:
        if SPIFFE_ISSUER_NAME in self.workload_issuer:
            raise ValueError(f"workload_issuer.{SPIFFE_ISSUER_NAME}: this name stands for JWT-SVIDs; choose another")
        for name, issuer in self.workload_issuer.items():
            if self.listed_issuer(issuer.url) is not issuer:
                raise ValueError(f"workload_issuer.{name}.url: another section has this issuer; list it once")
        return self

    @property
    def clock_skew(self) -> int:
        return self.spiffe.clock_skew if self.spiffe else MAX_CLOCK_SKEW

    def listed_issuer(self, url: str) -> WorkloadIssuer | None:
        return next((issuer for issuer in self.workload_issuer.values() if issuer.url == url), None)

    def issuer(self, domain_id: str) -> str:
        return f"{self.oauth2.public_endpoint}/v4/oauth2/{domain_id}"

    def token_urls(self, domain_id: str) -> list[str]:
        """The audiences that a JWT-SVID may name at a domain's token endpoint."""
        return [f"{url}/oauth2/{domain_id}/token" for url in self.api_urls()]

    def api_urls(self) -> list[str]:
        """The audiences that a JWT-SVID may name at the other endpoints."""
        bases = self.oauth2.token_endpoint_audiences or (self.oauth2.public_endpoint, self.oauth2.internal_endpoint)
        return [f"{base}/v4" for base in bases if base]


def section_models() -> dict[str, Any]:
    """Return each section's class by its name in the file. A name that ends in `.NAME` can be repeated."""
    models = {}
    for name, field in Config.model_fields.items():
        candidates: tuple[Any, ...] = (field.annotation, *get_args(field.annotation))
        model = next(item for item in candidates if get_origin(item) is None and issubclass(item, Section))
        models[f"{name}.NAME" if get_origin(field.annotation) is dict else name] = model
    return models


def load_config(path: Path) -> Config:
    """Read a configuration file. Paths in it are relative to the file, and an empty value means unset."""
    try:
        return Config.model_validate(_sections(path), context=path.absolute().parent)
    except ValidationError as error:
        raise InputError(str(path), describe(error), _suggestion(error)) from None


def _sections(path: Path) -> dict[str, dict[str, Any]]:
    """Read the options of a configuration file by section.

    A missing section is empty, so that an error names the option that it needs.
    """
    sections: dict[str, dict[str, Any]] = {name: {} for name in Config.model_fields if name != "spiffe"}

    for name, options in read_sections(path).items():
        group, _, member = name.partition(".")
        if group == "workload_issuer":
            if not member:
                raise InputError(str(path), f"[{name}] needs a name", "Write it like [workload_issuer.gitlab]")
            sections[group][member] = options
        elif name == "DEFAULT" and options:
            fix = _home_of(next(iter(options))) or "Move each option to its own section, or remove it"
            raise InputError(str(path), "DEFAULT: no option belongs in this section", fix)
        elif options:
            sections[name] = options

    return sections


def _suggestion(error: ValidationError) -> str:
    """Name what the first unknown section or option probably stands for."""
    models = section_models()
    for item in error.errors(include_input=False):
        if item["type"] != "extra_forbidden":
            continue

        *section, name = map(str, item["loc"])
        if not section:
            hint = did_you_mean(name, models)
        else:
            model = models.get(section[0]) or models[f"{section[0]}.NAME"]
            hint = did_you_mean(name, model.model_fields) or _home_of(name)
        if hint:
            return hint[0].upper() + hint[1:]

    return ""


def _home_of(option: str) -> str:
    homes = [f"[{name}]" for name, model in section_models().items() if option in model.model_fields]
    return f"Move {option} to {' or '.join(homes)}" if homes else ""


def read_secret(path: Path, option: str) -> SecretText:
    """Read the one-line secret in the file that `option` names."""
    try:
        text = read_limited_text(path, SMALL_FILE).rstrip("\n")
    except FileTooLarge as error:
        raise InputError(option, read_failure(error), f"Check that {path} is the right file") from None
    except OSError, UnicodeDecodeError:
        raise InputError(option, f"cannot read {path} as UTF-8 text", "Check the file and its permissions") from None
    if not text:
        raise InputError(option, f"{path} is empty", "Write the secret to it")
    return SecretText(text)
