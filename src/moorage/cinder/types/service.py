"""The Cinder resource. The API server enforces its bounds and CEL rules even without the webhook."""

from typing import Annotated, ClassVar, Final, Literal

from moorage.core.cluster_domain import service_host
from moorage.core.meta import JsonObject, status_of, text_at
from moorage.openstack.external.addresses import resolve_cache, resolve_database
from moorage.openstack.profile import ServiceInstance, ServiceProfile
from moorage.openstack.types import (
    Autoscaling,
    Cache,
    Database,
    Deployment,
    Gateway,
    Image,
    Jobs,
    Logging,
    NameRef,
    NetworkPolicy,
    PodDisruptionBudget,
    PolicyOverrides,
    Resources,
    SecretStoreRef,
    Uwsgi,
)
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

from .ceph import CephPool
from .findings import FindingStatus, findings_field

GROUP: Final = "cinder.openstack.c5c3.io"
VERSION: Final = "v1alpha1"
PROFILE: Final = ServiceProfile(
    name="cinder",
    port=8776,
    uid=42424,
    wsgi_module="run_api:application",
    health_path="/healthcheck",
    db_sync=("db", "sync"),
    major_of_2023_1=22,
    base_mib=5,
    worker_mib=120,
    oldest_table="volumes",
)
MAX_VOLUME_SERVICES: Final = 1000
"""Limit on `status.volumeServices`, which keeps the status small enough to store."""
DEFAULT_MOVE_WAIT_SECONDS: Final = 3600

Phase = Literal["Pending", "Projected", "Skipped", "Detaching", "RemovingService"]
DETACHING_PHASES: Final = ("Detaching", "RemovingService")
QueueType = Literal["Quorum", "Classic"]
BROKER_HOST: Final = r"^([A-Za-z0-9][A-Za-z0-9.-]*|\[[0-9A-Fa-f:]+\])(:[0-9]{1,5})?$"
BrokerHost = Annotated[str, field(doc="A broker's address.", max_length=259, pattern=BROKER_HOST)]
_BASE_URL: Final = r"^https?://[^?]+$"
_KEYSTONE_ID: Final = r"^([0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})$"
_SAME_CLUSTER: Final = (
    "has(self.targetClusterRef) == has(oldSelf.targetClusterRef)"
    " && (!has(self.targetClusterRef) || self.targetClusterRef.name == oldSelf.targetClusterRef.name)"
)
_SINGLE_PROCESS: Final = (
    Rule(
        "!has(self.replicas) || self.replicas == 1",
        "must be 1, because two processes cannot share one service identity",
        field_path=".replicas",
    ),
)


class KeyRef(NameRef):
    """A Secret in the same namespace."""

    key: str | None = field(
        None, doc="The data key, if not the default one.", max_length=253, pattern=r"^[-._a-zA-Z0-9]*$"
    )


class MessagingTLS(Model):
    """TLS to the broker."""

    ca_bundle_secret_ref: KeyRef | None = field(None, doc="Secret with `ca.crt`; default: the image's trusted CAs.")


class Messaging(Model):
    """The RabbitMQ broker through which the Cinder services communicate."""

    cluster_ref: NameRef | None = field(None, doc="A RabbitmqCluster of the RabbitMQ Cluster Operator.")
    hosts: tuple[BrokerHost, ...] | None = field(
        None,
        doc="Brokers as `host` or `host:port`; the default port is 5672, or 5671 with TLS.",
        min_items=1,
        max_items=16,
        example=["rabbitmq.openstack.svc"],
    )
    vhost: str = field("/", doc="The virtual host.", min_length=1, max_length=255)
    secret_ref: KeyRef | None = field(
        None,
        doc="Secret with `username` and `password`; default: the cluster's default user. Without clusterRef and hosts,"
        " a Secret with a whole `rabbit://` URL in `transport_url`.",
    )
    queue_type: QueueType | None = field(
        None, doc="Default: the type in use, and Quorum for a new Cinder. A change needs an empty virtual host."
    )
    tls: MessagingTLS | None = field(None, doc="Connect with TLS.")
    rules: ClassVar[tuple[Rule, ...]] = (
        Rule("!has(self.clusterRef) || !has(self.hosts)", "only one of clusterRef or hosts may be set"),
        Rule("!has(self.hosts) || has(self.secretRef)", "secretRef is required with hosts"),
        Rule(
            "has(self.clusterRef) || has(self.hosts) || has(self.secretRef)",
            "set clusterRef, hosts, or a secretRef with a transport URL",
        ),
    )

    def resolved(self, namespace: str, cluster: JsonObject | None = None) -> Messaging:
        """Fill in the address and the Secret of a `clusterRef`. The RabbitmqCluster names that Secret in its status."""
        if self.cluster_ref is None:
            return self

        name = self.cluster_ref.name
        secret = self.secret_ref or KeyRef(name=text_at(cluster, "status", "binding", "name") or f"{name}-default-user")
        return self.model_copy(update={"hosts": (f"{name}.{namespace}.svc",), "secret_ref": secret})


class PasswordRef(NameRef):
    """A password in a Secret in the same namespace."""

    key: str = field("password", doc="The data key.", min_length=1, max_length=253, pattern=r"^[-._a-zA-Z0-9]+$")


class ServiceUser(Model):
    """The Keystone account with which Cinder validates tokens, and calls Nova and Glance."""

    username: str = field("cinder", doc="Name of the user.", min_length=1, max_length=255)
    project_name: str = field("service", doc="Name of the user's project.", min_length=1, max_length=64)
    user_domain_name: str = field("Default", doc="Domain of the user.", min_length=1, max_length=64)
    project_domain_name: str = field("Default", doc="Domain of the project.", min_length=1, max_length=64)
    secret_ref: PasswordRef = field(doc="The user's password.")


class Bootstrap(Model):
    """Registers the service user and the catalog entry in Keystone."""

    admin_user: str = field(
        "admin", doc="An administrator of project `admin` in domain `Default`.", min_length=1, max_length=255
    )
    admin_password_secret_ref: PasswordRef = field(doc="The administrator's password.")
    public_endpoint: str | None = field(
        None,
        doc="URL under which clients reach Cinder, ending in /v3; default: the gateway's, or else the internal one.",
        max_length=512,
        pattern="^https?://",
    )


class Barbican(Model):
    """The Barbican service."""

    endpoint: str = field(doc="URL under which the pods reach Barbican.", max_length=512, pattern="^https?://")


class KeyManager(Model):
    """The service that stores the keys of encrypted volumes."""

    type: Literal["Barbican"] = field("Barbican", doc="Kind of key manager.")
    barbican: Barbican = field(doc="The Barbican service.")


class InternalTenant(Model):
    """The project and user that own the volumes of the image-volume cache."""

    project_id: str = field(doc="ID of the project.", alias="projectID", pattern=_KEYSTONE_ID)
    user_id: str = field(doc="ID of the user.", alias="userID", pattern=_KEYSTONE_ID)


class Api(Model):
    """The API pods."""

    deployment: Deployment | None = field(None, doc="Default: 3 replicas, which request 512Mi and are limited to 1Gi.")
    uwsgi: Uwsgi = field(Uwsgi(), doc="The uWSGI server.")


class Scheduler(Model):
    """The scheduler pods."""

    deployment: Deployment | None = field(None, doc="Default: 1 replica, which requests 512Mi and is limited to 1Gi.")


class ImageConversion(Model):
    """A volume for the Glance images that a backend downloads, converts or uploads. Each pod gets its own claim."""

    size_gib: int = field(
        doc="Size of the claim. Allow twice the largest image's virtual size for each copy that runs at once.",
        alias="sizeGiB",
        minimum=1,
        maximum=65536,
        format="int32",
        example=200,
    )
    storage_class_name: str | None = field(
        None,
        doc="Default: the cluster's default class. It must not depend on this Cinder.",
        min_length=1,
        max_length=253,
        pattern=r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$",
    )


class Volume(Model):
    """The cinder-volume pods, one for each backend."""

    deployment: Deployment | None = field(
        None, doc="Always 1 replica with the Recreate strategy. Default grace period: 60 s.", rules=_SINGLE_PROCESS
    )
    sidecar_resources: Resources | None = field(
        None,
        doc=(
            "Of the monitor and mount sidecars, also in the backup and scheduler pods."
            " Default: requests 10m and 64Mi, limits 250m and 256Mi."
        ),
    )
    image_conversion: ImageConversion | None = field(
        None, doc="Disk space for image conversion. Default: the node's disk, which one-machine mode always uses."
    )
    migrate_to: tuple[Literal["NFS", "RBD"], ...] | None = field(
        None,
        doc="The types of backend to which volumes can move. Every volume pod gets the keys or exports of all backends"
        " of these types, and for NFS a privileged sidecar. `[]` turns off the warning that volumes cannot move.",
        max_items=2,
        list_type="set",
        example=["NFS", "RBD"],
    )
    move_wait_seconds: int | None = field(
        None,
        doc="How long a change waits for running moves before it restarts a volume service; 0 turns the wait off."
        f" Default: {DEFAULT_MOVE_WAIT_SECONDS}.",
        minimum=0,
        maximum=86400,
        format="int32",
    )
    heartbeat_stale_seconds: int = field(
        180,
        doc="Restart a service that sends no heartbeat for this long while its storage, database and broker work.",
        minimum=60,
        maximum=3600,
        format="int32",
    )

    @property
    def migrates_to_rbd(self) -> bool:
        return "RBD" in (self.migrate_to or ())


class Backup(Model):
    """The cinder-backup pod. It runs with a target: this block's pool, or a CinderBackupBackend."""

    enabled: bool = field(False, doc="Stores backups in the pool `ceph`. Leave it off to use a CinderBackupBackend.")
    driver: Literal["ceph"] = field("ceph", doc="The backup driver.")
    ceph: CephPool | None = field(None, doc="The pool that stores the backups; required when enabled.")
    deployment: Deployment | None = field(
        None, doc="Always 1 replica with the Recreate strategy. Default grace period: 60 s.", rules=_SINGLE_PROCESS
    )
    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(
            "!has(self.enabled) || !self.enabled || has(self.ceph)",
            "ceph is required when enabled",
        ),
    )


class DbPurge(Model):
    """The CronJob that removes the rows of deleted resources."""

    retention_days: int = field(30, doc="Days to keep deleted rows.", minimum=1, maximum=10000, format="int32")
    schedule: str = field("1 0 * * *", doc="Cron schedule, UTC.", min_length=1, max_length=128)
    suspend: bool = field(False, doc="Suspends the CronJob.")


class Delegation(Model):
    """The delegation service whose tokens the API accepts. Keystone's tokens never depend on it."""

    public_endpoint: str = field(
        doc="The service's `[oauth2] public_endpoint`, which its tokens name as their issuer.",
        max_length=512,
        pattern=_BASE_URL,
        example="https://delegation.example.com",
    )
    endpoint: str | None = field(
        None, doc="URL under which the pods reach it; default: publicEndpoint.", max_length=512, pattern=_BASE_URL
    )
    ca_bundle_secret_ref: KeyRef | None = field(None, doc="Secret with `ca.crt`; default: the public CAs.")

    @property
    def url(self) -> str:
        return self.endpoint or self.public_endpoint


class CinderSpec(Model):
    """Desired state of the Cinder."""

    open_stack_release: str = field(
        doc="The image's OpenStack release. Raising it starts an upgrade.", pattern=r"^\d{4}\.[12]$", example="2026.2"
    )
    image: Image = field(doc="Image of Cinder.")
    database: Database = field(doc="A MySQL or MariaDB database.")
    messaging: Messaging = field(doc="The RabbitMQ broker.")
    cache: Cache | None = field(None, doc="memcached for validated tokens; without it each worker caches its own.")
    keystone_endpoint: str = field(
        doc="URL under which the pods reach Keystone. Required.",
        required_in_schema=False,
        max_length=512,
        pattern="^https?://",
        example="http://keystone.openstack.svc.cluster.local:5000/v3",
    )
    keystone_public_endpoint: str | None = field(
        None,
        doc="URL under which clients reach Keystone; default: keystoneEndpoint.",
        max_length=512,
        pattern="^https?://",
    )
    service_user: ServiceUser = field(doc="Cinder's account in Keystone. Required.", required_in_schema=False)
    region: str | None = field(None, doc="Region of the catalog entries.", min_length=1, max_length=255)
    bootstrap: Bootstrap | None = field(None, doc="Registers the service user and the catalog entry in Keystone.")
    glance_endpoint: str | None = field(
        None,
        doc="URL under which the pods reach Glance; default: its internal endpoint in the catalog.",
        max_length=512,
        pattern="^https?://",
    )
    key_manager: KeyManager | None = field(None, doc="Stores the keys of encrypted volumes.")
    delegation: Delegation | None = field(None, doc="Accepts delegated tokens. The image must contain moorage-auth.")
    internal_tenant: InternalTenant | None = field(None, doc="Owner of the image-volume cache.")
    api: Api = field(Api(), doc="The API pods.")
    scheduler: Scheduler = field(Scheduler(), doc="The scheduler pods.")
    volume: Volume = field(Volume(), doc="The cinder-volume pods.")
    backup: Backup = field(Backup(), doc="The backup service. A CinderBackupBackend can declare its target instead.")
    jobs: Jobs | None = field(None, doc="How Jobs run. Pull secrets and unset fields come from `scheduler.deployment`.")
    db_purge: DbPurge = field(DbPurge(), doc="Removal of the rows of deleted resources.")
    gateway: Gateway | None = field(None, doc="An HTTPRoute for the API. Its host name is the default public endpoint.")
    autoscaling: Autoscaling | None = field(None, doc="A HorizontalPodAutoscaler for the API pods.")
    pod_disruption_budget: PodDisruptionBudget | None = field(
        None, doc="The budget of the API pods. Default: minAvailable 1, or maxUnavailable 1 for a single replica."
    )
    secret_store_ref: SecretStoreRef | None = field(
        None, doc="A store of External Secrets Operator, whose outage is reported."
    )
    network_policy: NetworkPolicy | None = field(None, doc="A NetworkPolicy for the pods.")
    logging: Logging = field(Logging(), doc="Logging settings.")
    policy_overrides: PolicyOverrides | None = field(None, doc="Rules that override Cinder's policy.")
    extra_config: dict[str, dict[str, str]] | None = field(
        None, doc="Options of cinder.conf by section; they override what the operator sets.", max_properties=64
    )
    disabled_patches: tuple[str, ...] | None = field(
        None,
        doc="Names of Moorage's run-time patches of Cinder to turn off. A change restarts all services.",
        max_items=64,
        list_type="set",
        example=["free-clone-sources"],
    )
    target_cluster_ref: NameRef | None = field(None, doc="A registered cluster that runs the pods; default: this one.")
    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(
            "!has(self.database.embedded) && self.database.engine == 'MySQL'",
            "Cinder needs a MySQL or MariaDB server; set host",
            field_path=".database",
        ),
        Rule(
            "has(self.keystoneEndpoint)",
            "is required, because without Keystone anyone who reaches the API could read and delete every volume;"
            " set it and serviceUser",
            field_path=".keystoneEndpoint",
        ),
        Rule(
            "has(self.serviceUser)", "is required, because Cinder validates tokens with it", field_path=".serviceUser"
        ),
        Rule(_SAME_CLUSTER, "targetClusterRef is immutable"),
    )

    @property
    def deployments(self) -> dict[str, Deployment | None]:
        return {name: getattr(self, name).deployment for name in ("api", "scheduler", "volume", "backup")}

    @property
    def replicas(self) -> int:
        """The declared number of API pods."""
        return (self.api.deployment.replicas if self.api.deployment else None) or 3

    @property
    def min_replicas(self) -> int:
        """The lowest number of API pods, also under autoscaling."""
        return (self.autoscaling.min_replicas if self.autoscaling else None) or self.replicas

    @property
    def backup_target(self) -> CephPool | None:
        """The pool that stores backups, if the `backup` block is enabled."""
        return self.backup.ceph if self.backup.enabled else None


class VolumeServiceStatus(Model):
    """The state of one backend's cinder-volume service."""

    backend: str = field(doc="Name of the CinderBackend.")
    host: str = field(doc="The service's host in Cinder's registry, `<cinder>@<backend>`.")
    phase: Phase = field(doc="How far the backend is attached or detached.")
    ready: bool = field(doc="Whether the service sends heartbeats and reaches its storage.")
    reason: str | None = field(None, doc="Why the service is not ready.")
    message: str | None = field(None, doc="Details of the reason.")
    deployment: str | None = field(None, doc="Name of the Deployment.")
    projection_secret: str | None = field(None, doc="The Secret with the configuration that the Deployment mounts.")
    heartbeat_age_seconds: int | None = field(
        None, doc="Age of the last heartbeat, rounded down to 0, 30, 60, 120, 240 and so on.", format="int64"
    )
    volumes: int | None = field(None, doc="Number of volumes on the backend.", format="int64")
    total_gib: int | None = field(None, doc="Capacity of the pool or export.", alias="totalGiB", format="int64")
    free_gib: int | None = field(None, doc="Unused capacity.", alias="freeGiB", format="int64")


class BackupTargetStatus(Model):
    """The CinderBackupBackend that the backup service uses."""

    backend: str = field(doc="Its name.")
    uid: str = field(doc="Its UID.")
    generation: int = field(doc="The generation that the phase refers to.", format="int64")
    phase: Literal["WaitingForCredentials", "Pending", "Projected"] = field(doc="How far it is applied.")
    message: str | None = field(None, doc="Why its key cannot be used.")
    health: HealthStatus | None = field(None, doc="Whether the backup service works. Absent while there is none.")
    held_change: HeldChangeStatus | None = held_change_field()
    rejections: tuple[RejectionStatus, ...] | None = rejections_field()


class CinderStatus(Model):
    """Observed state of the Cinder."""

    conditions: tuple[StoredCondition, ...] = conditions_field()
    health: HealthStatus | None = health_field()
    last_handled_reconcile_at: str | None = last_handled_field()
    findings: tuple[FindingStatus, ...] | None = findings_field()
    held_change: HeldChangeStatus | None = held_change_field()
    rejections: tuple[RejectionStatus, ...] | None = rejections_field()
    observed_generation: int | None = field(None, doc="The generation last reconciled.", format="int64")
    endpoint: str | None = field(None, doc="URL of the Block Storage API.")
    installed_release: str | None = field(None, doc="The release to which the data was last migrated.")
    target_release: str | None = field(None, doc="The release of an upgrade in progress.")
    upgrade_phase: str | None = field(
        None, doc="Phase of an upgrade: Expanding, RollingUpdate, Migrating, then Restarting."
    )
    upgrade_requires: tuple[str, ...] = field(
        (), doc="The volume and backup Deployments that must work for an upgrade to continue.", default_in_schema=False
    )
    backends: int | None = field(None, doc="Number of attached backends.", format="int32")
    backup_target: BackupTargetStatus | None = field(None, doc="The CinderBackupBackend in use.")
    volume_services: tuple[VolumeServiceStatus, ...] = field(
        (), doc="The volume service of each backend.", max_items=MAX_VOLUME_SERVICES, default_in_schema=False
    )


class Cinder(Resource):
    """An OpenStack Block Storage service: database schema, API, scheduler and backup service."""

    spec: CinderSpec
    status: CinderStatus = field(CinderStatus(), doc="Observed state.", default_in_schema=False)

    @property
    def instance(self) -> ServiceInstance:
        return ServiceInstance(PROFILE, self.ref, self.spec.image, self.spec.database, self.spec.jobs)

    def resolved(self, mariadb: JsonObject | None = None, rabbitmq: JsonObject | None = None) -> Cinder:
        """Return a copy in which each `clusterRef` has its address."""
        spec = self.spec
        namespace = self.metadata.namespace
        resolved = {
            "database": resolve_database(spec.database, namespace, mariadb),
            "cache": resolve_cache(spec.cache, namespace),
            "messaging": spec.messaging.resolved(namespace, rabbitmq),
        }
        return self.model_copy(update={"spec": spec.model_copy(update=resolved)})

    @property
    def internal_endpoint(self) -> str:
        return f"http://{service_host(self.metadata.name, self.metadata.namespace)}:{PROFILE.port}/v3"

    @property
    def public_endpoint(self) -> str:
        routed = f"https://{self.spec.gateway.hostname}/v3" if self.spec.gateway else None
        return (
            (self.spec.bootstrap.public_endpoint if self.spec.bootstrap else None) or routed or self.internal_endpoint
        )


KIND: Final = Kind(
    group=GROUP,
    version=VERSION,
    kind="Cinder",
    plural="cinders",
    model=Cinder,
    doc="An OpenStack Block Storage service: database schema, API, scheduler and backup service.",
    columns=(
        Column("Ready", "string", ".status.conditions[?(@.type=='Ready')].status"),
        Column("Release", "string", ".status.installedRelease"),
        Column("Backends", "integer", ".status.backends"),
        HEALTH_COLUMN,
        Column("Age", "date", ".metadata.creationTimestamp"),
    ),
    categories=("moorage",),
)


def parse_cinder(obj: JsonObject) -> Cinder:
    """Parse a Cinder without its list of volume services, which no controller reads and which may be long."""
    return KIND.parse({**obj, "status": {**status_of(obj), "volumeServices": ()}})
