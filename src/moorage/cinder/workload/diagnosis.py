"""What the monitor and the pods of a volume or backup service report."""

from dataclasses import dataclass
from datetime import datetime
from typing import Final

from moorage.cinder.audit.snapshot import Service, Usage, VolumeType
from moorage.cinder.audit.volume import Volume
from moorage.schema.model import Model

DIAGNOSES: Final = (
    "ServiceStarting", "CephAuthenticationFailed", "CephMonitorsUnreachable", "CephPoolNotFound", "CephAccessDenied",
    "CephPoolFull", "CephOSDsUnreachable", "MountRefused", "NFSServerUnreachable", "ExportNotWritable", "ExportFull",
    "DatabaseUnavailable", "BrokerUnreachable", "BrokerLoginRefused", "HeartbeatStale",
    "ImageMissingDriverDependencies",
)  # fmt: skip
"""The reasons that the monitor reports."""


class AppliedTypes(Model):
    """The revision of `spec.volumeTypes` that the database has. It is empty if the backend never declared any."""

    revision: str
    read_at: datetime


class Inventory(Model):
    """The database's rows of one backend or, from the scheduler's monitor, of the whole Cinder."""

    services: list[Service]
    usage: dict[str, Usage]
    unsettled: list[Volume]
    types: tuple[VolumeType, ...] = ()
    applied_types: AppliedTypes | None = None


class Diagnosis(Model):
    """The report of a pod's monitor.

    Attributes:
        reason: empty while the service is up.
        held_back: the service has not started in this pod, because its storage has never worked.
        unmounted: the mount errors of the exports of other backends.
    """

    host: str
    reason: str = ""
    message: str = ""
    held_back: bool = False
    heartbeat_age: float | None = None
    volumes: int | None = None
    total_bytes: int | None = None
    free_bytes: int | None = None
    filesystem: str | None = None
    unmounted: str = ""
    inventory: Inventory | None = None


@dataclass(frozen=True, slots=True)
class PodReport:
    """What the pods of a service reveal.

    Args:
        running: the names of the pods that have not terminated.
        failure: the last output of a failed container, or why one cannot start.
        obstacle: another cause, such as a pod that has no node yet.
        volumes_left: the count that the removal Job's pod reported.
        waits_for: a message that names the previous pod, while that keeps its replacement from starting.
    """

    diagnosis: Diagnosis | None = None
    running: tuple[str, ...] = ()
    failure: str | None = None
    volumes_left: int | None = None
    obstacle: str | None = None
    waits_for: str | None = None
