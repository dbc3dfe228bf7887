"""The observed state of a Keystone during one reconcile."""

from __future__ import annotations

import base64
import binascii
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import TYPE_CHECKING, Final, Literal

from moorage.core.conditions import Condition
from moorage.core.meta import JsonObject, Key, ResourceType, controlled_by, is_terminating
from moorage.keystone.backend.render_inputs import Materials
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.service import Keystone

if TYPE_CHECKING:
    from .federation.projection import Federation
    from .render import Wanted

SECRET: Final = ResourceType("", "v1", "Secret", "secrets")
CONFIG_MAP: Final = ResourceType("", "v1", "ConfigMap", "configmaps")
SERVICE: Final = ResourceType("", "v1", "Service", "services")
POD: Final = ResourceType("", "v1", "Pod", "pods")
PVC: Final = ResourceType("", "v1", "PersistentVolumeClaim", "persistentvolumeclaims")
DEPLOYMENT: Final = ResourceType("apps", "v1", "Deployment", "deployments")
JOB: Final = ResourceType("batch", "v1", "Job", "jobs")
CRON_JOB: Final = ResourceType("batch", "v1", "CronJob", "cronjobs")
PDB: Final = ResourceType("policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets")
NETWORK_POLICY: Final = ResourceType("networking.k8s.io", "v1", "NetworkPolicy", "networkpolicies")
OWNED: Final = (SECRET, CONFIG_MAP, SERVICE, PVC, DEPLOYMENT, JOB, CRON_JOB, PDB, NETWORK_POLICY)
"""The kinds of children. They are defined here because modules without I/O must not import `moorage.kube`."""


class SecretFault(ValueError):
    """An unusable Secret. `missing` means that the user has not provided the value yet."""

    def __init__(self, text: str, *, missing: bool = False) -> None:
        super().__init__(text)
        self.missing = missing


def secret_text(secret: JsonObject | None, name: str, key: str) -> str:
    """Return a single line of text, without the trailing newline that `--from-file` often leaves.

    Raises:
        SecretFault: the value is missing, empty or not a single line of text.
    """
    if secret is None:
        raise SecretFault(f'Secret "{name}" does not exist', missing=True)
    try:
        raw = base64.b64decode((secret.get("data") or {}).get(key) or "").decode()
    except (binascii.Error, UnicodeDecodeError):
        raise SecretFault(f'Secret "{name}", key "{key}": not UTF-8 text') from None
    text = raw.rstrip("\r\n")
    if not text:
        raise SecretFault(f'Secret "{name}" has no "{key}", or an empty one', missing=True)
    if any(ord(char) < 32 or ord(char) == 127 for char in text):
        raise SecretFault(f'Secret "{name}", key "{key}": holds a control character')
    return text


@dataclass(frozen=True, slots=True)
class Attached:
    """A backend that references this Keystone, with its render inputs."""

    backend: KeystoneIdentityBackend
    materials: Materials = field(default_factory=Materials, repr=False)
    mounted: bool = False
    """Whether the Deployment has a file for its domain. Unlike `projected`, this stays true during a rollout."""
    held: Mapping[str, bytes] | None = field(default=None, repr=False)
    """The mounted files to keep while an LDAP change is held back. `backend.spec` then describes these files."""
    recovered: bool = False
    """Whether the spec was rebuilt from the mounted files because the stored backend cannot be parsed."""

    @property
    def name(self) -> str:
        return self.backend.metadata.name

    @property
    def domain(self) -> str:
        return self.backend.spec.domain.name

    @property
    def terminating(self) -> bool:
        return bool(self.backend.metadata.deletion_timestamp)

    @property
    def projected(self) -> bool:
        """Whether the backend last reported that every replica runs its configuration."""
        return any(c.type == "ConfigProjected" and c.status == "True" for c in self.backend.status.conditions)

    @property
    def domain_ready(self) -> bool:
        if self.recovered:
            return True
        return any(c.type == "DomainReady" and c.status == "True" for c in self.backend.status.conditions)


@dataclass(frozen=True, slots=True)
class Inputs:
    """Everything from which the children are rendered.

    Args:
        passphrase: the Secret that encrypts sidecar sessions.
        pair: the Secret with the generated SAML key pair.
        staged: the Secret with the next key pair.
        running: the deployed sidecar image, if any.
        unparseable: each backend that cannot be parsed, with its invalid fields.
        held_federation: the mounted proxy configuration, if one of those backends depends on it.
    """

    keystone: Keystone
    database: JsonObject | None = field(default=None, repr=False)
    admin: JsonObject | None = field(default=None, repr=False)
    policy: JsonObject | None = None
    backends: tuple[Attached, ...] = ()
    passphrase: JsonObject | None = field(default=None, repr=False)
    pair: JsonObject | None = field(default=None, repr=False)
    staged: JsonObject | None = field(default=None, repr=False)
    running: str = ""
    unparseable: tuple[str, ...] = ()
    held_federation: Federation | None = None


@dataclass(frozen=True, slots=True)
class Health:
    """A health check result, with the reason and message for KeystoneAPIReady."""

    ok: bool
    reason: str
    message: str
    at: datetime


Step = Literal[
    "DBConnectionSecret", "FederationSecrets", "SPMetadata", "Config", "FernetKeys", "CredentialKeys", "NetworkPolicy",
    "Database", "Deployment", "SAMLWorkload", "Prune", "HealthCheck", "Bootstrap", "TrustFlush",
]  # fmt: skip
"""The values of the `sub_reconciler` metric label."""


@dataclass(frozen=True, slots=True)
class Refusal:
    step: Step
    reason: str
    message: str


@dataclass(frozen=True, slots=True)
class Note:
    reason: str
    message: str
    warning: bool = False


@dataclass(frozen=True, slots=True)
class KeystoneState:
    """The inputs, desired state, live children and progress of one reconcile.

    Args:
        live: objects that have a child's name, owned or not, by (kind, name).
        done: the steps already applied in this reconcile.
        refusal: a refused write, which ends the reconcile.
        namespace_ends: the namespace is terminating, so nothing can be created.
        pod_failures: messages by Job name, or under `SERVING` for the API pods.
    """

    inputs: Inputs
    wanted: Wanted
    now: datetime
    stored: tuple[Condition, ...] = ()
    live: Mapping[tuple[str, str], JsonObject] = field(default_factory=dict, repr=False)
    done: frozenset[Step] = frozenset()
    health: Health | None = None
    refusal: Refusal | None = None
    notes: tuple[Note, ...] = ()
    namespace_ends: bool = False
    troubles: Mapping[str, str] = field(default_factory=dict)

    @property
    def keystone(self) -> Keystone:
        return self.inputs.keystone

    @property
    def key(self) -> Key:
        return self.inputs.keystone.key

    @property
    def name(self) -> str:
        return self.inputs.keystone.metadata.name

    def child(self, kind: ResourceType, name: str) -> JsonObject | None:
        return self.live.get((kind.kind, name))

    def owns(self, obj: JsonObject) -> bool:
        return controlled_by(obj, self.inputs.keystone.metadata.uid)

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


JobState = Literal["absent", "ending", "running", "complete", "failed"]


def job_state(job: JsonObject | None) -> JobState:
    if job is None:
        return "absent"
    if is_terminating(job):
        return "ending"
    found = {c["type"] for c in (job.get("status") or {}).get("conditions") or () if c["status"] == "True"}
    if "Complete" in found:
        return "complete"
    return "failed" if "Failed" in found else "running"


def failed_since(job: JsonObject) -> datetime | None:
    """Return the time at which a Job finally failed, if its status has one."""
    for condition in job["status"].get("conditions") or ():
        if condition["type"] == "Failed" and condition.get("lastTransitionTime"):
            return datetime.fromisoformat(condition["lastTransitionTime"].replace("Z", "+00:00"))
    return None
