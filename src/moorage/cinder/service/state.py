"""The observed state of a Cinder during one reconcile, and the plans that change it."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Literal

from moorage.cinder.service.in_effect.connections import Trials
from moorage.cinder.service.in_effect.image import Candidate, images_in_effect
from moorage.cinder.service.manifests.backup import BackupFiles, backup_secret
from moorage.cinder.service.render import SharedObjects, Unrendered
from moorage.cinder.service.storage.access import MountedFiles, StorageAccess
from moorage.cinder.service.storage.attached import AttachedBackend
from moorage.cinder.service.storage.backup_target import BackupTarget
from moorage.cinder.service.storage.findings import CinderFindings
from moorage.cinder.types.service import Cinder
from moorage.cinder.workload.baseline import Baseline
from moorage.cinder.workload.diagnosis import PodReport
from moorage.cinder.workload.empty_check import Removal
from moorage.cinder.workload.names import BACKUP, SCHEDULER
from moorage.cinder.workload.storage_check import StorageChange
from moorage.core.conditions import Condition
from moorage.core.health import Check
from moorage.core.meta import JsonObject, ResourceType, controlled_by
from moorage.core.outcome import Outcome, Stalled, Waiting
from moorage.core.secret_data import SecretFault
from moorage.openstack.adoption.job import Findings
from moorage.openstack.external.feature import Feature, Observed
from moorage.openstack.external.rules import FeatureStep
from moorage.openstack.kinds import DEPLOYMENT, JOB
from moorage.openstack.trial.database import is_move
from moorage.openstack.trial.results import Results
from moorage.openstack.trial.run import Run
from moorage.openstack.types import Image
from moorage.openstack.workloads.jobs import JobReasons, next_step
from moorage.runtime.children import ChildAction, Create, Prune, Refusal, Remove
from moorage.runtime.pipeline import Satisfied

Step = Literal[
    "Config", "NetworkPolicy", "Bootstrap", "Database", "Scheduler", "Backup", "APIDeployment", "Orphans", "Prune",
    "DBPurge", "Migration", "KeyCheck", "Trial", FeatureStep,
]  # fmt: skip
"""The values of the `sub_reconciler` metric label."""

type Action = ChildAction | Prune


@dataclass(frozen=True, slots=True)
class Plan:
    step: Step
    actions: tuple[Action, ...]


type RuleResult = Satisfied | Plan | Outcome


@dataclass(frozen=True, slots=True)
class CinderState:
    """The inputs, live children and progress of one reconcile.

    Args:
        cinder: has the database, broker and service user in effect, while `declared` ones await their trial.
        mounted: the files of the volume services, if anything needs them.
        installed: the release to which the data was last migrated.
        candidate: the declared image, until it has passed its trial. Its fallback, if any, stands in for `declared`.
        access: the keys and exports of all backends, if migration is on.
        backup_change: the backup target's new settings or key, while they need a test before the service gets them.
        backup_removal: the removal of the backup target, unless it is forced. `backup` then has the running files.
        held_backup: the files of the backup service until then.
        host_mounts: the host's directory of each NFS export, in one-machine mode.
        live: objects that have a child's name, owned or not, by (kind, name).
        volume_deployments: the Deployments of the backends.
        orphans: children of backends that no longer exist.
        last_purge: the newest finished purge Job.
        pod_failures: messages by Job name or component.
        database_findings: what starting on the declared database would change, as its check reported.
        database_ready: the new DatabaseReady condition, once the report has evaluated the rules.
        probed: the latest results of the API's probes.
        done: the steps already applied in this reconcile.
        namespace_terminating: the namespace is terminating, so nothing can be created.
    """

    cinder: Cinder
    declared: Cinder
    trials: Trials
    now: datetime
    rendered: SharedObjects | Unrendered
    installed: str | None = None
    candidate: Candidate | None = None
    backends: tuple[AttachedBackend, ...] = ()
    mounted: MountedFiles = field(default_factory=dict, repr=False)
    access: StorageAccess | None = None
    backup_target: BackupTarget | None = None
    backup: BackupFiles | SecretFault | Stalled | None = None
    backup_change: StorageChange | None = None
    backup_removal: Removal | None = None
    held_backup: BackupFiles | None = None
    backup_pod: PodReport = field(default_factory=PodReport)
    host_mounts: Mapping[str, str] | None = None
    stored: tuple[Condition, ...] = ()
    live: Mapping[tuple[str, str], JsonObject] = field(default_factory=dict, repr=False)
    volume_deployments: tuple[JsonObject, ...] = field(default=(), repr=False)
    orphans: tuple[Remove, ...] = ()
    last_purge: JsonObject | None = field(default=None, repr=False)
    pod_failures: Mapping[str, str] = field(default_factory=dict)
    trial_results: Mapping[str, Results] = field(default_factory=dict)
    database_findings: Findings | None = None
    database_ready: Condition | None = None
    health: Check | None = None
    probed: tuple[Check, ...] = ()
    audit: CinderFindings = field(default_factory=CinderFindings)
    done: frozenset[Step] = frozenset()
    refusal: Refusal[Step] | None = None
    namespace_terminating: bool = False
    features: Mapping[FeatureStep, Feature] = field(default_factory=dict, repr=False)
    unavailable: Mapping[ResourceType, str] = field(default_factory=dict)

    @property
    def observed(self) -> Observed:
        return Observed(self.live, self.unavailable)

    @property
    def uid(self) -> str:
        return self.cinder.metadata.uid

    @property
    def name(self) -> str:
        return self.cinder.metadata.name

    @property
    def baseline(self) -> Baseline:
        """The rendered baseline. It is available to the rules after `config`."""
        assert isinstance(self.rendered, SharedObjects)
        return self.rendered.baseline

    @property
    def upgrading(self) -> bool:
        return self.installed not in (None, self.cinder.spec.open_stack_release)

    @property
    def is_changing_image(self) -> bool:
        """Whether an upgrade is unfinished, or a service has another image of the same release."""
        own = filter(None, (self.owned(DEPLOYMENT, suffix) for suffix in ("", SCHEDULER, BACKUP)))
        others = images_in_effect([*own, *self.volume_deployments]).keys() - {self.cinder.spec.image.reference}
        return bool(others or self.upgrading or self.cinder.status.target_release)

    @property
    def is_moving(self) -> bool:
        """Whether another database server is declared than the one in use."""
        return is_move(self.trials.database)

    def with_image(self, image: Image) -> CinderState:
        """The state from which to build a workload with another image. Available to the rules after `config`."""
        assert isinstance(self.rendered, SharedObjects)
        spec = self.cinder.spec.model_copy(update={"image": image})
        rendered = replace(self.rendered, baseline=self.baseline.model_copy(update={"image": image}))
        return replace(self, cinder=self.cinder.model_copy(update={"spec": spec}), rendered=rendered)

    def child(self, kind: ResourceType, suffix: str = "") -> JsonObject | None:
        return self.live.get((kind.kind, f"{self.name}-{suffix}" if suffix else self.name))

    def owned(self, kind: ResourceType, suffix: str = "") -> JsonObject | None:
        live = self.child(kind, suffix)
        return live if live is not None and controlled_by(live, self.cinder.metadata.uid) else None

    def once(self, step: Step, *actions: Action) -> Plan | None:
        """Plan a step unless this reconcile has applied it. Its actions write only what differs."""
        return None if step in self.done else Plan(step, actions)

    def runs_backup(self, files: BackupFiles) -> bool:
        """Whether the backup Deployment mounts these files."""
        return backup_secret(self.owned(DEPLOYMENT, BACKUP)) == files.bundle.name

    def run_of(self, job_name: str) -> Run:
        return Run(self.live.get((JOB.kind, job_name)), self.pod_failures.get(job_name), self.trial_results)

    def job_step(self, step: Step, job: JsonObject, reasons: JobReasons) -> Plan | Waiting | Stalled | None:
        """Return what remains to be done for a Job, or None once it has completed."""
        name = job["metadata"]["name"]
        result = next_step(job, self.live.get((JOB.kind, name)), reasons, self.now, self.pod_failures.get(name))
        return Plan(step, (result,)) if isinstance(result, Create | Remove) else result
