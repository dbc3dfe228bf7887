"""The CinderBackend resource. The API server enforces its bounds and CEL rules even without the webhook."""

from typing import ClassVar, Final, Literal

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
from .service import GROUP, VERSION, VolumeServiceStatus

DEFAULT_MOUNT_OPTIONS: Final = "nfsvers=4.1,soft,timeo=30,retrans=2"
BackendType = Literal["NFS", "RBD"]
MATCHING_BLOCK: Final = Rule(
    "(self.type == 'NFS') == has(self.nfs) && (self.type == 'RBD') == has(self.rbd)",
    "set exactly the block that matches type: nfs for NFS, rbd for RBD",
)
OPTION_SIZES: Final = Rule(
    "self.all(k, size(k) <= 256 && size(self[k]) <= 1024)",
    "keys may have at most 256 characters and values at most 1024",
)


class CinderRef(Model):
    """A Cinder in the same namespace."""

    name: str = field(doc="Name of the Cinder. It need not exist yet.", min_length=1, example="cinder")


class Nfs(Model):
    """An NFS export. Its root must be writable by UID 42424."""

    server: str = field(
        doc="Host name or IPv4 address of the server. IPv6 is not supported.",
        min_length=1,
        pattern=r"^[A-Za-z0-9.-]+$",
        rules=(
            Rule(
                "!self.contains(':')", "must be a host name or an IPv4 address, without a port; IPv6 is not supported"
            ),
        ),
        example="nfs.example.com",
    )
    path: str = field(
        doc="Absolute path of the export, in printable ASCII without spaces or backslashes.",
        pattern=r"^/[!-~]*$",
        example="/volumes",
    )
    mount_options: str = field(
        DEFAULT_MOUNT_OPTIONS,
        doc="Comma-separated mount options. Keep `soft`: a hard mount blocks the service while the server is down.",
        pattern=r"^[^\n\r]*$",
    )

    @property
    def share(self) -> str:
        return f"{self.server}:{self.path}"

    def mounted_as(self, share: str, mount_options: str) -> Nfs:
        """Return a copy with the values of rendered files."""
        server, _, path = share.partition(":")
        return self.model_copy(update={"server": server, "path": path, "mount_options": mount_options})


class Rbd(CephPool):
    """A Ceph pool that stores volumes as RBD images. The pool and the user must already exist."""

    secret_uuid: str | None = field(
        None,
        doc="Lowercase UUID of the libvirt secret that holds the key on the hypervisors; default: the cluster's FSID."
        " Each Ceph user needs its own.",
        alias="secretUUID",
        pattern=r"^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$",
    )


class ImageVolumeCache(Model):
    """Keeps the first volume created from an image, and clones it for later requests."""

    enabled: bool = field(False, doc="Enables the cache. The Cinder must set `internalTenant`.")
    max_size_gb: int | None = field(
        None, doc="Total size of the cached volumes; default: unlimited.", alias="maxSizeGB", minimum=1, format="int32"
    )
    max_count: int | None = field(None, doc="Number of cached volumes; default: unlimited.", minimum=1, format="int32")


class VolumeType(Model):
    """A volume type that selects the backend."""

    name: str = field(
        doc="Name of the type, unique among the Cinder's backends. It starts with a letter or digit, and may also have"
        " dots, underscores, hyphens and inner spaces.",
        min_length=1,
        max_length=100,
        example="standard",
    )
    private: bool | None = field(
        None,
        doc="Whether only the projects with access may use it. Without this field, a new type is public, and a private"
        " one stays private.",
    )
    default: bool | None = field(
        None, doc="Whether a volume without a type gets this one. A Cinder can have one default, which must be public."
    )
    extra_specs: dict[str, str] | None = field(
        None, doc="The type's extra specs. Moorage adds `volume_backend_name`.", max_properties=32
    )


class CinderBackendSpec(Model):
    """Desired state of the backend."""

    cinder_ref: CinderRef = field(
        doc="The Cinder that serves this backend.",
        rules=(Rule("self == oldSelf", "cinderRef is immutable; create another backend instead"),),
    )
    type: BackendType = field(
        doc="The volume driver.", rules=(Rule("self == oldSelf", "type is immutable; create another backend instead"),)
    )
    nfs: Nfs | None = field(None, doc="The export; required for type NFS.")
    rbd: Rbd | None = field(None, doc="The pool; required for type RBD.")
    image_volume_cache: ImageVolumeCache | None = field(None, doc="The image-volume cache.")
    extra_options: dict[str, str] | None = field(
        None,
        doc="More options of the backend's section. Options that Moorage sets are refused.",
        max_properties=32,
        rules=(OPTION_SIZES,),
    )
    volume_types: tuple[VolumeType, ...] | None = field(
        None,
        doc="The backend's volume types. If all are private, it takes only volumes of types that name it. A removed"
        " type is closed, and deleted once it is unused.",
        max_items=32,
    )
    rules: ClassVar[tuple[Rule, ...]] = (MATCHING_BLOCK,)


class StorageLocation(Model):
    """A pool or an export."""

    pool: str | None = field(None, doc="Name of the pool.")
    monitors: tuple[str, ...] | None = field(None, doc="Addresses of the pool's monitors.")
    server: str | None = field(None, doc="The export's server.")
    path: str | None = field(None, doc="The export's path.")


class CinderBackendStatus(Model):
    """Observed state of the backend."""

    conditions: tuple[StoredCondition, ...] = conditions_field()
    health: HealthStatus | None = health_field()
    last_handled_reconcile_at: str | None = last_handled_field()
    findings: tuple[FindingStatus, ...] | None = findings_field()
    held_change: HeldChangeStatus | None = held_change_field()
    rejections: tuple[RejectionStatus, ...] | None = rejections_field()
    observed_generation: int | None = field(None, doc="The generation last reconciled.", format="int64")
    volume_service: VolumeServiceStatus | None = field(None, doc="The backend's cinder-volume service.")
    last_storage: StorageLocation | None = field(
        None, doc="The storage that the service used last. An edit is compared with it while the service is stopped."
    )
    waiting_for_moves_since: str | None = field(
        None, doc="When a restart of the service began to wait for running moves.", format="date-time"
    )


class CinderBackend(Resource):
    """A volume backend of a Cinder: an NFS export or a Ceph pool."""

    spec: CinderBackendSpec
    status: CinderBackendStatus = field(CinderBackendStatus(), doc="Observed state.", default_in_schema=False)


KIND: Final = Kind(
    group=GROUP,
    version=VERSION,
    kind="CinderBackend",
    plural="cinderbackends",
    short_names=("volbackend",),
    model=CinderBackend,
    doc="A volume backend of a Cinder: an NFS export or a Ceph pool.",
    columns=(
        Column("Ready", "string", ".status.conditions[?(@.type=='Ready')].status"),
        Column("Type", "string", ".spec.type"),
        Column("Cinder", "string", ".spec.cinderRef.name"),
        HEALTH_COLUMN,
        Column("Age", "date", ".metadata.creationTimestamp"),
        Column("Service", "string", ".status.conditions[?(@.type=='ServiceUp')].reason", priority=1),
        Column("Heartbeat", "integer", ".status.volumeService.heartbeatAgeSeconds", priority=1),
        Column("Volumes", "integer", ".status.volumeService.volumes", priority=1),
        Column("Free-GiB", "integer", ".status.volumeService.freeGiB", priority=1),
        Column("Total-GiB", "integer", ".status.volumeService.totalGiB", priority=1),
    ),
    categories=("moorage",),
)
