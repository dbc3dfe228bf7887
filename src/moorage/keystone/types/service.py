"""The Keystone resource. The API server enforces its bounds and CEL rules even without the webhook."""

from typing import ClassVar, Final, Literal

from moorage.core.meta import JsonObject
from moorage.keystone import addresses
from moorage.openstack.external.addresses import resolve_cache, resolve_database
from moorage.openstack.profile import ServiceInstance, ServiceProfile
from moorage.openstack.releases import major_of_tag
from moorage.openstack.types import (
    Autoscaling,
    Cache,
    Database,
    Deployment,
    Gateway,
    Image,
    Jobs,
    Logging,
    Middleware,
    NameRef,
    NetworkPolicy,
    Plugin,
    PodDisruptionBudget,
    PolicyOverrides,
    Resources,
    SecretRef,
    SecretStoreRef,
    Uwsgi,
)
from moorage.runtime.retention import Retention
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

from .project_policy import ProjectPolicy

GROUP: Final = "keystone.openstack.c5c3.io"
VERSION: Final = "v1alpha1"
PROFILE: Final = ServiceProfile(
    name="keystone",
    port=addresses.PORT,
    uid=42424,
    wsgi_module="keystone.wsgi.api:application",
    health_path="/v3",
    db_sync=("db_sync",),
    preload_module="keystone.server.wsgi",
    major_of_2023_1=23,
    base_mib=25,
    worker_mib=65,
    preload_mib=50,
    database_check_path="/v3/OS-FEDERATION/identity_providers/moorage-health-check/protocols/mapped/auth",
    write_check_path="/v3/system/groups/moorage-health-check/roles/",
    oldest_table="project",
)
PUBLIC_ENDPOINT_READY: Final = "PublicEndpointReady"
"""This condition exists only while it is False."""
MAX_SKIPPED: Final = 200
MAX_CAUSE_LENGTH: Final = 1024
"""Limits on `status.skippedBackends`, which keep the status small enough to store."""

_ONE_REPLICA = (
    "!has(self.database.embedded) || !has(self.deployment) || !has(self.deployment.replicas)"
    " || self.deployment.replicas == 1"
)
_SAME_CLUSTER = (
    "has(self.targetClusterRef) == has(oldSelf.targetClusterRef)"
    " && (!has(self.targetClusterRef) || self.targetClusterRef.name == oldSelf.targetClusterRef.name)"
)


class KeyRepository(Model):
    """A key repository and its rotation."""

    rotation_schedule: str = field("0 0 * * 0", doc="Cron schedule of the rotation, UTC.", min_length=1, max_length=128)
    max_active_keys: int = field(3, doc="Number of keys to keep.", minimum=3, maximum=64, format="int32")
    suspend: bool = field(False, doc="Suspends rotation.")


class Bootstrap(Model):
    """The initial administrator, region and endpoints."""

    admin_user: str = field(
        "admin",
        doc="Name of the administrator.",
        min_length=1,
        max_length=64,
        rules=(Rule("self == oldSelf", "adminUser is immutable"),),
    )
    admin_password_secret_ref: SecretRef = field(doc="Secret with `password`. Its key is fixed.")
    region: str = field(
        "RegionOne",
        doc="Region of the endpoints.",
        min_length=1,
        max_length=255,
        rules=(Rule("self == oldSelf", "region is immutable"),),
    )
    public_endpoint: str | None = field(
        None,
        doc="URL under which clients reach Keystone; default: the gateway's, or else the Service's."
        " On one machine, a new Keystone's catalog has its published port instead.",
        max_length=512,
        pattern="^https?://",
    )
    internal_endpoint: str | None = field(
        None,
        doc="URL of the catalog's internal endpoint, which other services use; default: the Service's.",
        max_length=512,
        pattern="^https?://",
    )
    admin_endpoint: str | None = field(
        None,
        doc="URL of the catalog's admin endpoint; default: the internal one.",
        max_length=512,
        pattern="^https?://",
    )


class PasswordRotation(Model):
    """Rotation of the administrator's password."""

    enabled: bool = field(False, doc="Rotate the password.")
    schedule: str = field("0 0 1 * *", doc="Cron schedule, UTC.", min_length=1, max_length=128)
    suspend: bool = field(False, doc="Suspends rotation.")
    password_length: int = field(32, doc="Length of a new password.", minimum=24, maximum=128, format="int32")


class TrustFlush(Model):
    """The CronJob that removes expired trusts."""

    schedule: str = field("0 * * * *", doc="Cron schedule, UTC.", min_length=1, max_length=128)
    suspend: bool = field(False, doc="Suspends the CronJob.")
    args: tuple[str, ...] | None = field(None, doc="More arguments of `keystone-manage trust_flush`.", max_items=32)


class Federation(Model):
    """Settings shared by federated backends."""

    proxy_image: Image | None = field(None, doc="Image of the federation sidecar; there is no default.")
    proxy_resources: Resources | None = field(
        None, doc="Resources of the federation sidecar. Default: requests 25m and 64Mi, limits 1 and 256Mi."
    )
    trusted_dashboards: tuple[str, ...] | None = field(
        None, doc="Dashboards that may receive a token by websso, each a URL.", max_items=64
    )


class KeystoneSpec(Model):
    """Desired state of the Keystone."""

    image: Image = field(doc="Image of Keystone.")
    database: Database = field(doc="Where Keystone keeps its data.")
    cache: Cache | None = field(None, doc="The shared cache; without it nothing is cached between requests.")
    deployment: Deployment | None = field(None, doc="How the API pods run.")
    jobs: Jobs | None = field(None, doc="How Jobs run. Pull secrets and unset fields come from `deployment`.")
    fernet: KeyRepository = field(KeyRepository(), doc="Keys that encrypt tokens.")
    credential_keys: KeyRepository = field(KeyRepository(), doc="Keys that encrypt stored credentials.")
    bootstrap: Bootstrap = field(doc="The first administrator, region and endpoints.")
    federation: Federation | None = field(None, doc="Settings shared by federated backends.")
    projects: ProjectPolicy | None = field(None, doc="What this Keystone's KeystoneProjects may declare.")
    gateway: Gateway | None = field(None, doc="An HTTPRoute for the API. Its host name is the default public endpoint.")
    network_policy: NetworkPolicy | None = field(None, doc="A NetworkPolicy for the pods.")
    autoscaling: Autoscaling | None = field(None, doc="A HorizontalPodAutoscaler for the API pods.")
    pod_disruption_budget: PodDisruptionBudget | None = field(
        None, doc="The budget of the API pods. Default: minAvailable 1, or maxUnavailable 1 for a single replica."
    )
    uwsgi: Uwsgi = field(Uwsgi(), doc="The uWSGI server.")
    logging: Logging = field(Logging(), doc="Logging settings.")
    extra_config: dict[str, dict[str, str]] | None = field(
        None, doc="Options of keystone.conf by section; they override everything the operator sets.", max_properties=64
    )
    plugins: tuple[Plugin, ...] | None = field(None, doc="Plugins of the image.", max_items=32)
    middleware: tuple[Middleware, ...] | None = field(
        None, doc="WSGI filters in api-paste.ini, which stock Keystone 30 does not read.", max_items=32
    )
    policy_overrides: PolicyOverrides | None = field(None, doc="Rules that override Keystone's policy.")
    password_rotation: PasswordRotation | None = field(None, doc="Rotation of the administrator's password.")
    trust_flush: TrustFlush | None = field(None, doc="Removal of expired trusts; the webhook fills it in.")
    secret_store_ref: SecretStoreRef | None = field(
        None, doc="A store of External Secrets Operator, to which the keys are backed up."
    )
    target_cluster_ref: NameRef | None = field(
        None,
        doc="Registered cluster that runs the pods and holds the referenced Secrets. Immutable. Default: this cluster.",
    )
    deletion_policy: Literal["Retain", "Delete"] = field(
        "Retain",
        doc="What happens to the keys and an embedded database when this resource is deleted: Retain keeps them for a"
        " Keystone of the same name, Delete deletes them. A database on a server is always kept.",
    )
    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(_ONE_REPLICA, "an embedded database needs exactly one replica", field_path=".deployment"),
        Rule(
            "!has(self.database.embedded) || !has(self.autoscaling)",
            "an embedded database cannot be scaled",
            field_path=".autoscaling",
        ),
        Rule(_SAME_CLUSTER, "targetClusterRef is immutable"),
    )

    @property
    def pods(self) -> Deployment:
        """The deployment block, or its defaults."""
        return self.deployment or Deployment()

    @property
    def replicas(self) -> int:
        return self.pods.replicas or (1 if self.database.embedded is not None else 3)

    @property
    def replica_range(self) -> tuple[int, int]:
        """The fewest and the most API pods."""
        scaling = self.autoscaling
        return (scaling.min_replicas or self.replicas, scaling.max_replicas) if scaling else (self.replicas,) * 2


class SkippedBackend(Model):
    """An identity backend that is skipped until it or a conflicting backend is fixed."""

    name: str = field(doc="Name of the KeystoneIdentityBackend.")
    observed_generation: int = field(doc="The backend generation that was evaluated.", format="int64")
    message: str = field(doc="Why the backend is skipped.", max_length=MAX_CAUSE_LENGTH)


class AdminLogin(Model):
    """The administrator's login that the controllers share."""

    revision: str = field(doc="Changes with each bootstrap and each `moorage reconcile`, which permit a new attempt.")
    secret_version: str = field(doc="The resourceVersion of the bootstrap Secret whose password is set in Keystone.")
    rejected: bool = field(doc="Whether Keystone rejected this revision, so that it is not sent again.")


class KeystoneStatus(Model):
    """Observed state of the Keystone."""

    conditions: tuple[StoredCondition, ...] = conditions_field()
    health: HealthStatus | None = health_field()
    last_handled_reconcile_at: str | None = last_handled_field()
    held_change: HeldChangeStatus | None = held_change_field()
    rejections: tuple[RejectionStatus, ...] | None = rejections_field()
    observed_generation: int | None = field(None, doc="The generation last reconciled.", format="int64")
    endpoint: str | None = field(None, doc="URL of the Identity API.")
    published_endpoint: str | None = field(
        None, doc="URL of one machine's published port, which the catalog has unless the spec names a public URL."
    )
    installed_release: str | None = field(None, doc="Image tag of the installed release. Older releases are refused.")
    target_release: str | None = field(None, doc="Release that is being rolled out.")
    upgrade_phase: str | None = field(None, doc="Phase of an upgrade: Expanding, RollingUpdate or Contracting.")
    admin_login: AdminLogin | None = field(
        None, doc="The operator's login as the administrator. It is set only with `lockout_failure_attempts`."
    )
    backend_fault: str | None = field(
        None, doc="Names a backend with a lasting fault that keeps the Keystone from being Ready."
    )
    skipped_backends: tuple[SkippedBackend, ...] = field(
        (),
        doc="Identity backends that are skipped or held back because of an error, excluding pending ones.",
        max_items=MAX_SKIPPED,
        default_in_schema=False,
    )


class Keystone(Resource):
    """An OpenStack Identity service: database schema, keys, configuration, API pods, administrator."""

    spec: KeystoneSpec
    status: KeystoneStatus = field(KeystoneStatus(), doc="Observed state.", default_in_schema=False)

    @property
    def instance(self) -> ServiceInstance:
        return ServiceInstance(PROFILE, self.ref, self.spec.image, self.spec.database, self.spec.jobs)

    @property
    def major_version(self) -> int | None:
        """Keystone's version, if the image tag is like `30.0.0` or `2026.2`."""
        return major_of_tag(PROFILE, self.spec.image.tag)

    def resolved(self, mariadb: JsonObject | None = None) -> Keystone:
        """Return a copy in which each `clusterRef` has its address."""
        namespace = self.metadata.namespace
        return self.with_spec(
            database=resolve_database(self.spec.database, namespace, mariadb),
            cache=resolve_cache(self.spec.cache, namespace),
        )

    def with_spec(self, **fields: object) -> Keystone:
        return self.model_copy(update={"spec": self.spec.model_copy(update=fields)})

    def with_endpoint_in_effect(self) -> Keystone:
        """Return a copy that declares the public endpoint in the status."""
        bootstrap = self.spec.bootstrap.model_copy(update={"public_endpoint": self.status.endpoint})
        return self.with_spec(bootstrap=bootstrap)

    @property
    def base_in_effect(self) -> str:
        """The `public_base` in effect, which is the previous one while a change is tested or held back."""
        is_held = any(item.type == PUBLIC_ENDPOINT_READY for item in self.status.conditions)
        return (self.with_endpoint_in_effect() if is_held else self).public_base

    @property
    def internal_endpoint(self) -> str:
        return addresses.internal_endpoint(self.metadata.name, self.metadata.namespace)

    @property
    def public_endpoint(self) -> str:
        routed = f"https://{self.spec.gateway.hostname}/v3" if self.spec.gateway else None
        return self.spec.bootstrap.public_endpoint or routed or self.internal_endpoint

    @property
    def catalog_endpoints(self) -> dict[str, str]:
        """The URLs to publish, by interface. The operator's own requests go to the Service regardless."""
        declared = self.spec.bootstrap
        internal = declared.internal_endpoint or self.internal_endpoint

        public = self.public_endpoint
        if not (declared.public_endpoint or self.spec.gateway):
            public = self.status.published_endpoint or public
        return {"admin": declared.admin_endpoint or internal, "internal": internal, "public": public}

    @property
    def retention(self) -> Retention:
        return Retention(self.ref, self.instance.labels, delete=self.spec.deletion_policy == "Delete")

    @property
    def public_base(self) -> str:
        """The public endpoint without `/v3`, from which redirect URIs and the entityID are built."""
        return self.public_endpoint.rstrip("/").removesuffix("/v3").rstrip("/")


KIND: Final = Kind(
    group=GROUP,
    version=VERSION,
    kind="Keystone",
    plural="keystones",
    model=Keystone,
    doc="An OpenStack Identity service: database schema, keys, configuration, API pods, administrator.",
    columns=(
        Column("Ready", "string", ".status.conditions[?(@.type=='Ready')].status"),
        Column("Endpoint", "string", ".status.endpoint"),
        Column("Release", "string", ".status.installedRelease"),
        HEALTH_COLUMN,
        Column("Age", "date", ".metadata.creationTimestamp"),
    ),
    categories=("moorage",),
)
