"""The CinderBackupBackend resource. The API server enforces its bounds and CEL rules even without the webhook."""

from typing import ClassVar, Final, Literal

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

from .backend import MATCHING_BLOCK, OPTION_SIZES, BackendType, CinderRef, Nfs
from .ceph import CephPool
from .service import GROUP, VERSION

_DOC: Final = "The place where a Cinder stores its backups: an NFS export or a Ceph pool."


class CinderBackupBackendSpec(Model):
    """Desired state of the backup target."""

    cinder_ref: CinderRef = field(
        doc="The Cinder whose backups are stored here. A Cinder has one target.",
        rules=(Rule("self == oldSelf", "cinderRef is immutable; create another backup backend instead"),),
    )
    type: BackendType = field(
        doc="The backup driver.",
        rules=(Rule("self == oldSelf", "type is immutable, because only the same driver can restore a backup"),),
    )
    nfs: Nfs | None = field(None, doc="The export; required for type NFS.")
    rbd: CephPool | None = field(None, doc="The pool; required for type RBD.")
    file_size: int = field(
        50 * 2**20,
        doc="For NFS, the size in bytes of the files that hold a backup. Larger files let fewer backups run at once.",
        minimum=2**20,
        format="int64",
        rules=(Rule("self % 32768 == 0", "must be a multiple of 32768, such as 52428800"),),
    )
    compression: Literal["none", "zlib", "bz2", "zstd"] = field("zlib", doc="For NFS, how the files are compressed.")
    extra_options: dict[str, str] | None = field(
        None,
        doc="More options of the backup service's `[DEFAULT]` section. Options that Moorage sets are refused.",
        max_properties=32,
        rules=(OPTION_SIZES,),
    )
    rules: ClassVar[tuple[Rule, ...]] = (MATCHING_BLOCK,)


class CinderBackupBackendStatus(Model):
    """Observed state of the backup target."""

    conditions: tuple[StoredCondition, ...] = conditions_field()
    health: HealthStatus | None = health_field()
    last_handled_reconcile_at: str | None = last_handled_field()
    held_change: HeldChangeStatus | None = held_change_field()
    observed_generation: int | None = field(None, doc="The generation last reconciled.", format="int64")


class CinderBackupBackend(Resource):
    """The place where a Cinder stores its backups: an NFS export or a Ceph pool."""

    spec: CinderBackupBackendSpec
    status: CinderBackupBackendStatus = field(
        CinderBackupBackendStatus(), doc="Observed state.", default_in_schema=False
    )


KIND: Final = Kind(
    group=GROUP,
    version=VERSION,
    kind="CinderBackupBackend",
    plural="cinderbackupbackends",
    short_names=("backupbackend",),
    model=CinderBackupBackend,
    doc=_DOC,
    columns=(
        Column("Ready", "string", ".status.conditions[?(@.type=='Ready')].status"),
        Column("Type", "string", ".spec.type"),
        Column("Cinder", "string", ".spec.cinderRef.name"),
        HEALTH_COLUMN,
        Column("Age", "date", ".metadata.creationTimestamp"),
    ),
    categories=("moorage",),
)
