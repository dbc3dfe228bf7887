"""Spec blocks that the resources of all OpenStack services share."""

from typing import Any, ClassVar, Literal

from moorage.schema.model import Model, field
from moorage.schema.rule import Rule

DNS_SUBDOMAIN = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
MEMORY_CACHE = "dogpile.cache.memory"
DEFAULT_CACHE = "dogpile.cache.pymemcache"
Engine = Literal["MySQL", "PostgreSQL"]
Level = Literal["CRITICAL", "ERROR", "WARNING", "INFO", "DEBUG"]


class NameRef(Model):
    """A reference to an object in the same namespace."""

    name: str = field(doc="Name of the object.", min_length=1, max_length=253, pattern=DNS_SUBDOMAIN)


class SecretRef(Model):
    """A Secret in the namespace of the resource."""

    name: str = field(doc="Name of the Secret.", min_length=1, max_length=253, pattern=DNS_SUBDOMAIN)
    key: str | None = field(None, doc="Leave this unset: the data keys of this Secret are fixed.")


class CABundleRef(SecretRef):
    """A Secret with CA certificates, in the namespace of the resource."""

    key: str | None = field(None, doc="The data key that holds the CA bundle. Defaults to `ca.crt`.")


class PasswordRef(SecretRef):
    """A Secret with a password, in the namespace of the resource."""

    key: str | None = field(None, doc="The data key that holds the password. Defaults to `password`.")


class Image(Model):
    """A container image by tag or by digest."""

    repository: str = field(
        doc="Image without tag.",
        min_length=1,
        max_length=512,
        pattern=r"^[a-z0-9]+([._:/-][a-z0-9]+)*$",
        example="moorage/keystone",
    )
    tag: str | None = field(
        None,
        doc="Tag; for a Keystone, also the release that status.installedRelease shows.",
        pattern=r"^[a-zA-Z0-9_][a-zA-Z0-9._-]{0,127}$",
        example="30.0.0",
    )
    digest: str | None = field(
        None, doc="Digest; a Keystone's release is then not tracked.", pattern=r"^sha256:[a-f0-9]{64}$"
    )
    pull_policy: Literal["Always", "IfNotPresent", "Never"] | None = field(
        None, doc="imagePullPolicy of the containers that run the image; default: as in Kubernetes."
    )
    rules: ClassVar[tuple[Rule, ...]] = (
        Rule("has(self.tag) != has(self.digest)", "exactly one of tag or digest must be set"),
    )

    @property
    def reference(self) -> str:
        return f"{self.repository}@{self.digest}" if self.digest else f"{self.repository}:{self.tag}"


class Embedded(Model):
    """SQLite on a volume, limited to one replica. Suitable for a single machine, tests and small sites."""

    storage_size: str = field("1Gi", doc="Size of the volume claim.", max_length=32, example="1Gi")
    storage_class_name: str | None = field(None, doc="Storage class of the volume claim; default: the cluster's.")


class DatabaseTLS(Model):
    """TLS to the database."""

    mode: Literal["disabled", "prefer", "require", "verify-ca", "verify-full"] | None = field(
        None,
        doc="`require` encrypts, `verify-ca` also checks the certificate, and `verify-full` its name too."
        " Default: `verify-full` with a CA, and `require` without one.",
    )
    ca_bundle_secret_ref: CABundleRef | None = field(
        None, doc="Secret with `ca.crt`, or the given key; required to verify."
    )
    client_cert_secret_ref: SecretRef | None = field(
        None,
        doc="Secret with `tls.crt` and `tls.key`. With clusterRef, cert-manager issues one named `<name>-db-client`.",
    )

    @property
    def effective_mode(self) -> str:
        return self.mode or ("verify-full" if self.ca_bundle_secret_ref else "require")


_MODES = "[has(self.clusterRef), has(self.host), has(self.embedded)].filter(x, x).size() == 1"
_SAME_MODE = (
    "has(self.clusterRef) == has(oldSelf.clusterRef) && has(self.host) == has(oldSelf.host)"
    " && has(self.embedded) == has(oldSelf.embedded)"
)
_SAME_DATABASE = (
    "has(self.database) == has(oldSelf.database) && (!has(self.database) || self.database == oldSelf.database)"
)


class Database(Model):
    """The service's database: an external server, or SQLite on a volume."""

    cluster_ref: NameRef | None = field(
        None, doc="A MariaDB of mariadb-operator, in which the database and an account for the service are created."
    )
    host: str | None = field(
        None, doc="Host name or address of the server.", min_length=1, max_length=253, pattern=r"^[a-zA-Z0-9._:-]+$"
    )
    embedded: Embedded | None = field(None, doc="SQLite on a volume, for Keystone only; needs exactly one replica.")
    engine: Engine = field("MySQL", doc="Kind of server at host. Cinder needs MySQL.")
    port: int | None = field(
        None, doc="TCP port; default 3306, or 5432 for PostgreSQL.", minimum=1, maximum=65535, format="int32"
    )
    database: str | None = field(
        None, doc="Name of the database; required with host.", min_length=1, max_length=64, pattern=r"^[A-Za-z0-9_]+$"
    )
    secret_ref: SecretRef | None = field(
        None, doc="Secret with `username` and `password`; only `password` for a static clusterRef user."
    )
    credentials_mode: Literal["Static", "Dynamic"] | None = field(
        None, doc="With Dynamic, no user is created, because the Secret holds one that is issued elsewhere."
    )
    tls: DatabaseTLS | None = field(None, doc="TLS to the database.")
    replicas: int = field(3, doc="Used by an outer control plane only.", minimum=1, format="int32")
    storage_size: str = field("100Gi", doc="Used by an outer control plane only.", max_length=32)
    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(_MODES, "exactly one of clusterRef, host or embedded must be set"),
        Rule(_SAME_MODE, "the database mode is immutable; to move, create another resource on a copy of the data"),
        Rule(_SAME_DATABASE, "database is immutable", field_path=".database"),
        Rule("has(self.embedded) || has(self.database)", "database is required unless embedded is set"),
        Rule("has(self.embedded) || has(self.secretRef)", "secretRef is required unless embedded is set"),
        Rule(
            "!has(self.credentialsMode) || self.credentialsMode != 'Dynamic' || has(self.clusterRef)",
            "credentialsMode Dynamic requires clusterRef",
            field_path=".credentialsMode",
        ),
    )

    @property
    def active_tls(self) -> DatabaseTLS | None:
        return self.tls if self.tls is not None and self.tls.mode != "disabled" and self.embedded is None else None

    @property
    def effective_port(self) -> int:
        return self.port or (5432 if self.engine == "PostgreSQL" else 3306)


class Cache(Model):
    """The shared cache. Without it, nothing is cached between requests."""

    cluster_ref: NameRef | None = field(None, doc="A Memcached of memcached-operator.")
    servers: tuple[str, ...] | None = field(
        None, doc="memcached servers as host:port.", min_items=1, max_items=32, example=("memcached:11211",)
    )
    backend: str = field(
        DEFAULT_CACHE,
        doc=f"oslo.cache backend. {MEMORY_CACHE} needs no server and is local to each worker.",
        min_length=1,
        max_length=128,
        pattern=r"^[A-Za-z0-9_.]+$",
    )
    replicas: int = field(3, doc="Used by an outer control plane only.", minimum=1, format="int32")
    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(
            f"self.backend == '{MEMORY_CACHE}' ? !has(self.clusterRef) && !has(self.servers)"
            " : has(self.clusterRef) != has(self.servers)",
            f"exactly one of clusterRef or servers must be set (none with backend {MEMORY_CACHE})",
        ),
    )


class Resources(Model):
    """Compute resources of the service's container."""

    requests: dict[str, Any] | None = field(None, doc="Requested quantities by resource name.", map_type="granular")
    limits: dict[str, Any] | None = field(None, doc="Maximum quantities by resource name.", map_type="granular")


class Toleration(Model):
    """A node taint that the pods tolerate, as in a pod spec."""

    key: str | None = field(None, doc="Key of the taint; empty matches all, with operator Exists.", max_length=317)
    operator: Literal["Equal", "Exists"] | None = field(None, doc="How the value is compared; default Equal.")
    value: str | None = field(None, doc="Value of the taint; empty with operator Exists.", max_length=63)
    effect: Literal["", "NoSchedule", "PreferNoSchedule", "NoExecute"] | None = field(
        None, doc="Effect of the taint; empty matches all."
    )
    toleration_seconds: int | None = field(
        None, doc="Seconds that a pod stays on a node with a NoExecute taint; default: forever.", format="int64"
    )


class Affinity(Model):
    """Scheduling constraints, as in a pod spec."""

    node_affinity: dict[str, Any] | None = field(None, doc="A core/v1 NodeAffinity.")
    pod_affinity: dict[str, Any] | None = field(None, doc="A core/v1 PodAffinity.")
    pod_anti_affinity: dict[str, Any] | None = field(
        None, doc="A core/v1 PodAntiAffinity. Jobs do not inherit it, so they can run when every node has a replica."
    )


class VerticalAutoscaling(Model):
    """A VerticalPodAutoscaler that sets the requests of a Deployment's containers, and leaves their limits."""

    update_mode: Literal["Off", "Initial", "Recreate", "Auto"] = field(
        doc='`"Off"` only recommends, `Initial` sizes new pods, and `Recreate` and `Auto` also evict running ones.'
    )
    min_replicas: int | None = field(
        None, doc="No pod is evicted while fewer run; the autoscaler's default is 2.", minimum=1, format="int32"
    )
    min_allowed: dict[str, Any] | None = field(
        None, doc="The lowest `cpu` and `memory` to request.", map_type="granular"
    )
    max_allowed: dict[str, Any] | None = field(
        None, doc="The highest `cpu` and `memory` to request.", map_type="granular"
    )


class Jobs(Model):
    """Settings of the pods of all Jobs and CronJobs. An empty value turns off the inherited one."""

    resources: Resources | None = field(None, doc="Resources of each container.")
    priority_class_name: str | None = field(
        None, doc="Priority class of the pods.", max_length=253, pattern=f"^$|{DNS_SUBDOMAIN}"
    )
    node_selector: dict[str, str] | None = field(None, doc="Labels that a node must have.", max_properties=64)
    tolerations: tuple[Toleration, ...] | None = field(None, doc="Node taints that the pods tolerate.", max_items=64)
    affinity: Affinity | None = field(None, doc="Node and pod affinity.")


class Deployment(Model):
    """Settings of a Deployment and its pods."""

    replicas: int | None = field(
        None,
        doc="Number of pods; default 3 for an API, and 1 with an embedded database or for other components.",
        minimum=1,
        format="int32",
    )
    resources: Resources | None = field(
        None,
        doc="Default for Keystone: requests 100m and 256Mi, limits 500m and 512Mi. Cinder's pods get twice the memory.",
    )
    termination_grace_period_seconds: int | None = field(
        None,
        doc="Seconds that a pod may take to stop; default 30, or 60 for Cinder's volume and backup pods.",
        minimum=10,
        format="int64",
    )
    pre_stop_sleep_seconds: int | None = field(
        None,
        doc="Seconds that a stopping pod still serves while endpoints drain; default 5.",
        minimum=0,
        format="int64",
    )
    strategy: dict[str, Any] | None = field(
        None,
        doc=(
            "apps/v1 DeploymentStrategy;"
            " default RollingUpdate with maxUnavailable 0 and maxSurge 1, unless Recreate is required."
        ),
    )
    topology_spread_constraints: tuple[dict[str, Any], ...] | None = field(
        None, doc="By default, replicas prefer different nodes and zones. An empty list turns that off.", max_items=16
    )
    priority_class_name: str | None = field(
        None, doc="Priority class of the pods.", max_length=253, pattern=f"^$|{DNS_SUBDOMAIN}"
    )
    image_pull_secrets: tuple[NameRef, ...] | None = field(
        None, doc="Secrets with registry credentials for all images of the pods.", max_items=16
    )
    node_selector: dict[str, str] | None = field(None, doc="Labels that a node must have.", max_properties=64)
    tolerations: tuple[Toleration, ...] | None = field(None, doc="Node taints that the pods tolerate.", max_items=64)
    affinity: Affinity | None = field(None, doc="Node and pod affinity.")
    vertical_autoscaling: VerticalAutoscaling | None = field(None, doc="A VerticalPodAutoscaler for the pods.")
    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(
            "(has(self.preStopSleepSeconds) ? self.preStopSleepSeconds : 5) <"
            " (has(self.terminationGracePeriodSeconds) ? self.terminationGracePeriodSeconds : 30)",
            "preStopSleepSeconds must be less than terminationGracePeriodSeconds",
            field_path=".preStopSleepSeconds",
        ),
    )

    @property
    def grace(self) -> int:
        return self.termination_grace_period_seconds or 30

    @property
    def pre_stop(self) -> int:
        return 5 if self.pre_stop_sleep_seconds is None else self.pre_stop_sleep_seconds


class Uwsgi(Model):
    """The uWSGI server that runs the API."""

    processes: int = field(2, doc="Worker processes of a pod.", minimum=1, maximum=256, format="int32")
    threads: int = field(1, doc="Threads of a worker.", minimum=1, maximum=256, format="int32")
    http_keep_alive: bool = field(
        True, doc="Has no effect: each connection closes after one response, since an idle one would hold a worker."
    )
    http_keep_alive_timeout: int | None = field(
        None,
        doc="Has no effect, because no connection stays idle.",
        minimum=1,
        maximum=3600,
        format="int32",
    )
    harakiri: int | None = field(
        None,
        doc="Seconds after which a worker with a hanging request is killed; default 60.",
        minimum=1,
        format="int32",
    )
    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(
            "!has(self.httpKeepAliveTimeout) || self.httpKeepAlive",
            "httpKeepAliveTimeout requires httpKeepAlive",
            field_path=".httpKeepAliveTimeout",
        ),
    )


class Logging(Model):
    """Logging to standard error."""

    format: Literal["text", "json"] = field("text", doc="Log format.")
    level: Level = field("INFO", doc="Minimum log level.")
    debug: bool = field(False, doc="oslo.log debug mode; shows more of each request.")
    per_logger_levels: dict[str, Level] | None = field(None, doc="Levels by logger name.", max_properties=64)


class Plugin(Model):
    """A plugin in the image that has its own configuration section."""

    name: str = field(doc="Display name.", min_length=1, max_length=64)
    config_section: str = field(
        doc="Section of the service's configuration file.", min_length=1, max_length=64, pattern=r"^[A-Za-z0-9_.-]+$"
    )
    config: dict[str, str] | None = field(None, doc="Options of that section.", max_properties=64)


class Middleware(Model):
    """A WSGI filter in api-paste.ini."""

    name: str = field(doc="Name of the filter.", min_length=1, max_length=64, pattern=r"^[A-Za-z0-9_-]+$")
    filter_factory: str = field(
        doc="Python path of the factory, `module:function`.",
        min_length=1,
        max_length=256,
        pattern=r"^[A-Za-z0-9_.]+:[A-Za-z0-9_.]+$",
    )
    position: Literal["before", "after"] = field("before", doc="Before the built-in filters, or after them.")
    config: dict[str, str] | None = field(None, doc="Options of the filter.", max_properties=64)


class PolicyOverrides(Model):
    """Rules that override the service's default policy."""

    rules_: dict[str, str] | None = field(None, doc="Rules by name.", alias="rules", max_properties=512)
    config_map_ref: NameRef | None = field(
        None, doc="ConfigMap with `policy.yaml`; a rule given inline wins over one of the file."
    )


class SecretStoreRef(Model):
    """A store of External Secrets Operator."""

    kind: Literal["ClusterSecretStore", "SecretStore"] = field("ClusterSecretStore", doc="Kind of the store.")
    name: str = field(doc="Name of the store.", min_length=1, max_length=253)


class ParentRef(Model):
    """The Gateway that the route attaches to."""

    name: str = field(doc="Name of the Gateway.", min_length=1, max_length=253)
    namespace: str | None = field(None, doc="Namespace of the Gateway.", max_length=63)
    section_name: str | None = field(None, doc="Listener of the Gateway.", max_length=253)


class Gateway(Model):
    """An HTTPRoute for the API."""

    parent_ref: ParentRef = field(doc="The Gateway.")
    hostname: str = field(doc="Host name of the route.", min_length=1, max_length=253)
    path: str | None = field(
        None, doc="Path prefix of the route: `/` (the default) or `/v3`. The route strips no prefix.", max_length=512
    )
    annotations: dict[str, str] | None = field(None, doc="Annotations of the HTTPRoute.")


class Peer(Model):
    """Namespaces and pods that may connect."""

    namespace_selector: dict[str, Any] | None = field(None, doc="Namespaces, a label selector.")
    pod_selector: dict[str, Any] | None = field(None, doc="Pods, a label selector.")


class NetworkPolicy(Model):
    """A NetworkPolicy for all pods of the service."""

    ingress: tuple[Peer, ...] = field(doc="Peers that may connect to the API.", min_items=1, max_items=64)
    additional_egress: tuple[dict[str, Any], ...] | None = field(
        None, doc="More networking.k8s.io/v1 egress rules.", max_items=64
    )


class Autoscaling(Model):
    """A HorizontalPodAutoscaler for the API pods."""

    min_replicas: int | None = field(
        None, doc="Minimum number of pods; default: the replicas.", minimum=1, format="int32"
    )
    max_replicas: int = field(doc="Maximum number of pods.", minimum=1, format="int32")
    target_cpu_utilization: int | None = field(
        None, doc="Percent of the requested CPU.", alias="targetCPUUtilization", minimum=1, format="int32"
    )
    target_memory_utilization: int | None = field(
        None, doc="Percent of the requested memory.", minimum=1, format="int32"
    )
    behavior: dict[str, Any] | None = field(None, doc="An autoscaling/v2 HorizontalPodAutoscalerBehavior.")
    rules: ClassVar[tuple[Rule, ...]] = (
        Rule("has(self.targetCPUUtilization) || has(self.targetMemoryUtilization)", "at least one target must be set"),
        Rule(
            "!has(self.minReplicas) || self.minReplicas <= self.maxReplicas",
            "minReplicas must not exceed maxReplicas",
            field_path=".minReplicas",
        ),
    )


class PodDisruptionBudget(Model):
    """How many API pods a node drain may evict at once. Pods that are not ready can always be evicted."""

    min_available: int | str | None = field(
        None, doc='Pods that must stay available, as a number or a percentage such as "50%". Must allow an eviction.'
    )
    max_unavailable: int | str | None = field(
        None, doc='Pods that may be unavailable, as a number or a percentage such as "25%". Must not be zero.'
    )
    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(
            "has(self.minAvailable) != has(self.maxUnavailable)",
            "exactly one of minAvailable or maxUnavailable must be set",
        ),
    )
