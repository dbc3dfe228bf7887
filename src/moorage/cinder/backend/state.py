"""The observed state of a CinderBackend during one reconcile, and the plans that change it."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final, Literal

from moorage.cinder.types.backend import CinderBackend
from moorage.cinder.types.service import GROUP, Cinder
from moorage.cinder.workload.baseline import Baseline
from moorage.cinder.workload.diagnosis import PodReport
from moorage.cinder.workload.empty_check import Removal
from moorage.cinder.workload.storage_check import StorageChange
from moorage.core.conditions import Condition, find
from moorage.core.meta import JsonObject, controlled_by, is_terminating
from moorage.core.secret_data import secret_data
from moorage.openstack.audit.findings import Finding
from moorage.openstack.trial.run import Run
from moorage.render.bundle import Bundle
from moorage.runtime.children import Create, Ensure, Project, Refusal, Remove
from moorage.runtime.spec import Event

from .manifests import mounted_secret
from .render import Unrenderable
from .type_job import TYPES_READY, TypeProgress

CONFIG_PROJECTED: Final = "ConfigProjected"
FINALIZER: Final = f"{GROUP}/service-remove"
FORCE_RELEASE: Final = f"{GROUP}/force-release"
"""Set to "true" on a backend to delete it without removing its service from the registry."""

Step = Literal[
    "StopVolumeService", "SweepSecrets", "KeyCheck", "VolumeService", "ServiceRemove", "RecordRemoval", "Release",
    "EmptyCheck", "VolumeTypes",
]  # fmt: skip
"""The values of the `sub_reconciler` metric label."""


@dataclass(frozen=True, slots=True)
class RecordRemoval:
    """Annotate the Cinder with the UID of a finished removal Job, then count and report that Job once."""

    job: JsonObject = field(repr=False)
    events: tuple[Event, ...]


@dataclass(frozen=True, slots=True)
class ForgetRemoval:
    """Remove that annotation."""


type Action = Ensure | Project | Create | Remove | RecordRemoval | ForgetRemoval


@dataclass(frozen=True, slots=True)
class Plan:
    step: Step
    actions: tuple[Action, ...]


@dataclass(frozen=True, slots=True)
class MoveWait:
    """A restart that waits for running moves. `revision` is the value of the annotation that ends the wait."""

    since: datetime
    deadline: datetime
    revision: str


@dataclass(frozen=True, slots=True)
class BackendState:
    """The inputs, live children and progress of one reconcile.

    Args:
        credentials: the CredentialsReady condition.
        files: the rendered files, or None while the credentials are not ready.
        option_faults: the expected value of each option that is held back, by field path.
        overdue: the service has been unavailable for longer than a start takes.
        forced_fields: the fields of a forced edit that may lead to other storage.
        baseline: the image and configuration to run, or None until the Cinder has deployed its scheduler.
        host_mounts: the host's directory of each NFS export, in one-machine mode.
        storage_change: the new storage settings or key, while they need a test before the service gets them.
        removal: the backend's deletion, while it waits for the backend to be empty.
        types: the progress of the volume types, or None if the backend has never declared any.
        deployment, job, check, empty_check, type_job: the objects with these children's names, owned or not.
        desired: the Deployment to run. It is built once, because that is a large part of a reconcile's CPU time.
        secrets: every generation of the projection Secret.
        done: the steps already applied in this reconcile.
    """

    backend: CinderBackend
    cinder: Cinder | None
    credentials: Condition
    stored: tuple[Condition, ...] = ()
    files: Bundle | Unrenderable | None = field(default=None, repr=False)
    option_faults: Mapping[str, str] = field(default_factory=dict)
    overdue: bool = False
    forced_fields: tuple[str, ...] = ()
    baseline: Baseline | None = None
    local: bool = False
    host_mounts: Mapping[str, str] | None = None
    deployment: JsonObject | None = field(default=None, repr=False)
    job: JsonObject | None = field(default=None, repr=False)
    desired: JsonObject | None = field(default=None, repr=False)
    check: Run = field(default_factory=Run)
    storage_change: StorageChange | None = None
    removal: Removal | None = None
    empty_check: Run = field(default_factory=Run)
    type_job: JsonObject | None = field(default=None, repr=False)
    types: TypeProgress | None = None
    move_wait: MoveWait | None = None
    secrets: tuple[JsonObject, ...] = field(default=(), repr=False)
    pods: PodReport = field(default_factory=PodReport)
    findings: Sequence[Finding] | None = None
    done: frozenset[Step] = frozenset()
    events: tuple[Event, ...] = ()
    refusal: Refusal[Step] | None = None

    @property
    def name(self) -> str:
        return self.backend.metadata.name

    @property
    def deleting(self) -> bool:
        """Whether the backend is being detached. One whose deletion waits is served like any other."""
        return bool(self.backend.metadata.deletion_timestamp) and self.removal is None

    @property
    def has_types(self) -> bool:
        """Whether the backend declares volume types, or may have done so before."""
        was_reported = find(self.stored, TYPES_READY) is not None
        return bool(self.backend.spec.volume_types) or was_reported or self.owns(self.type_job)

    def owns(self, child: JsonObject | None) -> bool:
        return child is not None and self.cinder is not None and controlled_by(child, self.cinder.metadata.uid)

    @property
    def active_deployment(self) -> JsonObject | None:
        """The Deployment, if it is ours and not being deleted."""
        live = self.deployment
        return live if live is not None and self.owns(live) and not is_terminating(live) else None

    @property
    def mounted_secret(self) -> str | None:
        return mounted_secret(self.active_deployment)

    @property
    def mounted_files(self) -> Mapping[str, bytes] | None:
        """The files of the volume service, or None if there is no service."""
        if self.active_deployment is None:
            return None
        return next((secret_data(item) for item in self.secrets if item["metadata"]["name"] == self.mounted_secret), {})

    def once(self, step: Step, *actions: Action) -> Plan | None:
        """Plan a step, unless it has no actions or this reconcile has applied it."""
        return Plan(step, actions) if actions and step not in self.done else None
