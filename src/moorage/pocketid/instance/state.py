"""Observed state and plans for an instance. Fields that may contain keys are excluded from `repr`."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from enum import Enum
from typing import Literal

from moorage.core.meta import JsonObject, controlled_by, is_terminating
from moorage.core.secret import SecretText
from moorage.pocketid.rest.models import Api, Client, Group, User
from moorage.pocketid.rest.version import Version
from moorage.pocketid.types.instance import PocketIDInstance
from moorage.runtime.children import Ensure, Refusal, Remove
from moorage.runtime.spec import Event

Step = Literal["EncryptionKey", "APIKey", "Settings", "Volume", "Cache", "Service", "Workload", "Route"]
"""The parts of a deployed server, in creation order."""


@dataclass(frozen=True, slots=True)
class CreateEncryptionKey:
    """Create the encryption key Secret without overwriting one. A key is generated if `key` is None."""

    key: SecretText | None = None


@dataclass(frozen=True, slots=True)
class GenerateApiKey:
    """Generate an API key. `live` is the existing Secret, if its key is unusable."""

    live: JsonObject | None = field(default=None, repr=False)


@dataclass(frozen=True, slots=True)
class WriteChild:
    """Apply or delete the child that belongs to a step."""

    step: Step
    action: Ensure | Remove


@dataclass(frozen=True, slots=True)
class SetKeyFinalizer:
    """Add or remove the finalizer on a user-supplied API key Secret."""

    secret: JsonObject = field(repr=False)
    held: bool


@dataclass(frozen=True, slots=True)
class RetainClaim:
    """Remove the instance's controller reference from a volume claim."""

    claim: JsonObject = field(repr=False)


Plan = CreateEncryptionKey | GenerateApiKey | WriteChild | SetKeyFinalizer | RetainClaim


class FailureKind(Enum):
    UNREACHABLE = "Unreachable"
    """No response, or a server error. It may be transient."""
    REFUSED = "APIClientError"
    """The request was rejected and needs user action."""
    FORBIDDEN = "NotAdministrator"
    """The credential is valid but may not manage clients."""


@dataclass(frozen=True, slots=True)
class ProbeFailure:
    """`after` is the server's requested delay in seconds, or 0."""

    failure: FailureKind
    message: str
    after: float = 0.0


ProbeResult = Version | ProbeFailure

type Live = Mapping[tuple[str, str], JsonObject]
"""Objects by kind and name."""


@dataclass(frozen=True, slots=True)
class WorkloadState:
    """The Kubernetes objects of a deployed server.

    Args:
        image: the desired image, or empty if none is configured.
        live: objects with a child's name, including foreign ones.
        sources: referenced Secrets that exist, by name.
        failure: the message of a failing pod.
        done: steps already applied in this reconcile.
        namespace_terminating: whether the namespace is terminating.
        controlled_claims: volume claims that garbage collection would delete with the instance.
        missing_inputs: an error message for each Secret or ConfigMap without which a new pod could not start.
        image_id: the image that the kubelet pulled for a moving tag.
    """

    image: str
    live: Live = field(default_factory=dict, repr=False)
    sources: Mapping[str, JsonObject] = field(default_factory=dict, repr=False)
    failure: str = ""
    done: frozenset[Step] = frozenset()
    refusal: Refusal[Step] | None = None
    namespace_terminating: bool = False
    events: tuple[Event, ...] = ()
    missing_inputs: tuple[str, ...] = ()
    controlled_claims: tuple[JsonObject, ...] = field(default=(), repr=False)
    image_id: str = ""

    def child(self, kind: str, name: str) -> JsonObject | None:
        return self.live.get((kind, name))

    def after(self, step: Step, kind: str, name: str, result: JsonObject | None) -> WorkloadState:
        """Mark a step as done and record the resulting object, or None if it was deleted."""
        live = {key: obj for key, obj in self.live.items() if key != (kind, name)}
        if result is not None:
            live[kind, name] = result
        return replace(self, live=live, done=self.done | {step})


@dataclass(frozen=True, slots=True)
class Dependents:
    """Resources bound to a terminating instance, as `Kind namespace/name`."""

    deleting: tuple[str, ...] = ()
    active: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class KeySecrets:
    """User-supplied API key Secrets.

    Args:
        own: the Secret that this external instance references.
        shared: whether another instance also references it.
        unused: Secrets that have the finalizer but are no longer referenced.
        refused: whether adding the finalizer was forbidden. The instance works without it.
    """

    own: JsonObject | None = field(default=None, repr=False)
    shared: bool = False
    unused: tuple[JsonObject, ...] = field(default=(), repr=False)
    refused: bool = False


@dataclass(frozen=True, slots=True)
class Inventory:
    """The objects on a server. A list that could not be read is None."""

    apis: tuple[Api, ...] | None = None
    clients: tuple[Client, ...] | None = None
    groups: tuple[Group, ...] | None = None
    users: tuple[User, ...] | None = None


@dataclass(frozen=True, slots=True)
class InstanceState:
    """State of one reconcile.

    Args:
        fault: why no REST client could be built.
        probe: None if the server was not contacted.
        deployed: None for an external server, or with `missing_right`.
        inherited_namespaces, namespace_warning: those that are allowed although the spec omits `allowedNamespaces`.
        has_users: whether a deployed server has a user, or None if that is unknown.
        tls_secret: the Secret whose certificate the deployed workload serves.
        missing_right: why the operator cannot read the children of a deployed server.
        inventory: read only while an upgrade to version 3 is pending.
    """

    instance: PocketIDInstance
    url: str
    fault: str
    probe: ProbeResult | None
    resync: float
    now: datetime
    deployed: WorkloadState | None = None
    bound: Dependents = Dependents()
    keys: KeySecrets = KeySecrets()
    size_warning: str = ""
    issuer_warning: str = ""
    scope_warning: str = ""
    inherited_namespaces: tuple[str, ...] = ()
    namespace_warning: str = ""
    has_users: bool | None = None
    tls_secret: str | None = None
    missing_right: str = ""
    inventory: Inventory = field(default=Inventory(), repr=False)

    @property
    def server_is_gone(self) -> bool:
        if self.deployed is None:
            return False
        live = self.deployed.child(self.instance.spec.deployment_type, self.instance.metadata.name)
        return live is None or is_terminating(live)

    def owns(self, live: JsonObject) -> bool:
        return controlled_by(live, self.instance.metadata.uid)
