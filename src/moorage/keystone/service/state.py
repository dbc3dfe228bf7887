"""The observed state of a Keystone during one reconcile."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime

from moorage.core.conditions import Condition
from moorage.core.health import Check
from moorage.core.meta import JsonObject, Key, ResourceType, controlled_by, owners_of
from moorage.core.outcome import Stalled, Waiting
from moorage.keystone.types.service import AdminLogin, Keystone
from moorage.openstack.adoption.job import Findings
from moorage.openstack.config.policy import rendered_rules
from moorage.openstack.external.feature import Feature, Observed
from moorage.openstack.external.rules import FeatureStep
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT, JOB
from moorage.openstack.scripts.access_change import AccessChange
from moorage.openstack.trial.database import is_move
from moorage.openstack.trial.results import Results
from moorage.openstack.workloads.jobs import JobReasons, next_step
from moorage.render.bundle import Bundle
from moorage.runtime.children import Create, Refusal, Remove
from moorage.runtime.spec import Event

from .config.cache_backend import PAUSE_SUFFIX
from .plan import Plan, Step
from .render import DesiredState, Inputs


@dataclass(frozen=True, slots=True)
class KeystoneState:
    """The inputs, desired state, live children and progress of one reconcile.

    Args:
        reported: the conditions that this reconcile reports. They are set last, for the checks in `holds`.
        live: objects that have a child's name, owned or not, by (kind, name).
        done: the steps already applied in this reconcile.
        refusal: a refused write, which ends the reconcile.
        namespace_terminating: the namespace is terminating, so nothing can be created.
        pod_failures: messages by Job name, or under `SERVING` for the API pods.
        database_findings: what starting on the declared database would overwrite, as its check reported.
        pods: the pods that have not finished, including those of Jobs. Listed only while a rule needs them.
        rolling_out: the Deployments that had not rolled out when `pods` was listed. Even if one finishes during this
            reconcile, the list may still show its old pods as not terminating.
        unavailable: why an optional API that a feature needs cannot be used.
    """

    inputs: Inputs
    desired: DesiredState
    now: datetime
    stored: tuple[Condition, ...] = ()
    reported: tuple[Condition, ...] = ()
    live: Mapping[tuple[str, str], JsonObject] = field(default_factory=dict, repr=False)
    done: frozenset[Step] = frozenset()
    health: Check | None = None
    refusal: Refusal[Step] | None = None
    events: tuple[Event, ...] = ()
    namespace_terminating: bool = False
    pod_failures: Mapping[str, str] = field(default_factory=dict)
    trial_changes: Mapping[str, AccessChange] = field(default_factory=dict)
    trial_results: Mapping[str, Results] = field(default_factory=dict)
    database_findings: Findings | None = None
    pods: tuple[JsonObject, ...] = field(default=(), repr=False)
    rolling_out: frozenset[str] = frozenset()
    features: Mapping[FeatureStep, Feature] = field(default_factory=dict, repr=False)
    unavailable: Mapping[ResourceType, str] = field(default_factory=dict)
    checks: tuple[Check, ...] = ()
    admin_login: AdminLogin | None = None

    @property
    def observed(self) -> Observed:
        return Observed(self.live, self.unavailable)

    @property
    def uid(self) -> str:
        return self.inputs.keystone.metadata.uid

    @property
    def keystone(self) -> Keystone:
        return self.inputs.keystone

    @property
    def key(self) -> Key:
        return self.inputs.keystone.key

    @property
    def policy_rules(self) -> Mapping[str, str]:
        config = self.desired.config
        return rendered_rules(config.data) if isinstance(config, Bundle) else {}

    @property
    def name(self) -> str:
        return self.inputs.keystone.metadata.name

    @property
    def forwards_saml(self) -> bool:
        """Whether the API pods are to forward SAML requests to a Deployment of their own."""
        return self.desired.sidecar is not None and self.desired.sidecar.forwards_saml

    @property
    def cache_pause(self) -> JsonObject | None:
        return self.child(CONFIG_MAP, f"{self.name}-{PAUSE_SUFFIX}")

    @property
    def was_deployed(self) -> bool:
        """Whether this Keystone has ever had API pods, and so has had data and keys."""
        deployment = self.child(DEPLOYMENT, self.name)
        has_pods = deployment is not None and self.owns(deployment)
        return has_pods or self.keystone.status.endpoint is not None

    @property
    def is_moving(self) -> bool:
        """Whether another database server is declared than the one in use."""
        trial = self.inputs.database_trial
        return trial is not None and is_move(trial)

    def child(self, kind: ResourceType, name: str) -> JsonObject | None:
        return self.live.get((kind.kind, name))

    def owns(self, obj: JsonObject) -> bool:
        return controlled_by(obj, self.inputs.keystone.metadata.uid)

    def has_other_controller(self, secret: JsonObject) -> bool:
        """Whether another object controls the Secret.

        A Secret that the user supplies has no controller, and is accepted.
        """
        return any(owner.get("controller") for owner in owners_of(secret)) and not self.owns(secret)

    def job_step(self, step: Step, job: JsonObject, reasons: JobReasons) -> Plan | Waiting | Stalled | None:
        """Return what remains to be done for a Job, or None once it has completed."""
        name = job["metadata"]["name"]
        result = next_step(job, self.child(JOB, name), reasons, self.now, self.pod_failures.get(name))
        return Plan(step, (result,)) if isinstance(result, Create | Remove) else result

    def after(self, step: Step, written: Mapping[tuple[str, str], JsonObject | None]) -> KeystoneState:
        """Mark a step done and record its writes. None stands for a deleted object."""
        live = {**self.live, **{key: obj for key, obj in written.items() if obj is not None}}
        for key, obj in written.items():
            if obj is None:
                live.pop(key, None)
        return replace(self, live=live, done=self.done | {step})


def mounted(deployment: JsonObject | None, volume: str) -> str | None:
    """Return the name of the Secret behind a pod volume, if any."""
    if deployment is None:
        return None
    for item in deployment["spec"]["template"]["spec"].get("volumes") or ():
        if item["name"] == volume:
            name: str = item["secret"]["secretName"]
            return name
    return None
