"""The plans and actions of the Keystone controller. Their reprs omit manifests, which may contain secrets."""

from dataclasses import dataclass, field
from typing import Literal

from moorage.core.meta import JsonObject
from moorage.openstack.external.rules import FeatureStep
from moorage.runtime.children import ChildAction, Prune
from moorage.runtime.retention import PatchOwner

from .keys.repository import Keys

Step = Literal[
    "DBConnectionSecret", "FederationSecrets", "SPMetadata", "Config", "FernetKeys", "CredentialKeys", "NetworkPolicy",
    "Database", "Deployment", "SAMLWorkload", "Prune", "Bootstrap", "TrustFlush", "TakeOver",
    "PasswordRotation", "Retention", "DirectoryTrial", "CachePause", FeatureStep,
]  # fmt: skip
"""The values of the `sub_reconciler` metric label."""


@dataclass(frozen=True, slots=True)
class GenerateKeys:
    """Create a repository with two new keys, after stopping the backup of the previous one."""

    name: str


@dataclass(frozen=True, slots=True)
class StageKeys:
    """Write the keys of the next rotation to `<name>-rotation`."""

    name: str
    max_keys: int
    repository: JsonObject = field(repr=False)


@dataclass(frozen=True, slots=True)
class CommitKeys:
    """Replace the repository, guarded by its resourceVersion, then remove the staging Secret."""

    repository: JsonObject = field(repr=False)
    staging: JsonObject = field(repr=False)
    keys: Keys = field(repr=False)


@dataclass(frozen=True, slots=True)
class GeneratePassphrase:
    """Create the Secret with the passphrase that encrypts sidecar sessions."""

    name: str


@dataclass(frozen=True, slots=True)
class GeneratePair:
    """Create a Secret with a new SAML key pair."""

    name: str


@dataclass(frozen=True, slots=True)
class SwitchPair:
    """Replace the active key pair, guarded by its resourceVersion, then remove the staging Secret."""

    present: JsonObject = field(repr=False)
    staged: JsonObject = field(repr=False)


@dataclass(frozen=True, slots=True)
class RotatePassword:
    """Write a new password to `secret`, guarded by its resourceVersion, or else create the Secret that is pushed."""

    secret: JsonObject | None = field(repr=False)
    length: int


@dataclass(frozen=True, slots=True)
class StoreResult:
    """Add a Job's result to its Secret, unless the request in it has changed meanwhile."""

    secret: JsonObject = field(repr=False)
    key: str
    result: str


@dataclass(frozen=True, slots=True)
class Warn:
    """Emit a warning event about the preceding actions."""

    reason: str
    message: str


type Action = (
    ChildAction
    | PatchOwner
    | RotatePassword
    | Prune
    | GenerateKeys
    | StageKeys
    | CommitKeys
    | GeneratePassphrase
    | GeneratePair
    | SwitchPair
    | StoreResult
    | Warn
)


@dataclass(frozen=True, slots=True)
class Plan:
    """The ordered actions of one step."""

    step: Step
    actions: tuple[Action, ...]
