"""Build a Keystone's conditions, status and events by evaluating the rules of `decide` again.

Conditions whose rules were not reached keep their stored value.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from moorage.core.conditions import Condition, false, find, true
from moorage.core.edits import CHANGE_HELD_BACK
from moorage.core.health import Verdict
from moorage.core.meta import JsonObject
from moorage.core.outcome import Failed, Outcome
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.service import MAX_CAUSE_LENGTH, MAX_SKIPPED
from moorage.openstack.adoption.decide import REASON as EXISTING_DATABASE
from moorage.openstack.config import policy
from moorage.openstack.external import rules as features
from moorage.openstack.kinds import DEPLOYMENT
from moorage.openstack.trial.decide import REASONS as TRIAL_REASONS
from moorage.runtime.clusters.placement import ABANDONED, UNAVAILABLE
from moorage.runtime.failures.pod_failures import SERVING
from moorage.runtime.pipeline import ready_condition, rule_conditions
from moorage.runtime.spec import Event, Report

from .config.catalogue import unknown_options
from .decide import GROUPS, MAX_LISTED
from .holds import held_change
from .in_effect.cache_replicas import NOT_SHARED
from .in_effect.probed_settings import PROBED_SETTINGS
from .rules import upgrade, upgrade_progress
from .rules.lost_keys import CREDENTIAL_KEYS_LOST
from .state import KeystoneState

REQUIRED: Final = (
    "SecretsReady", "FernetKeysReady", "CredentialKeysReady", "NetworkPolicyReady", "DatabaseReady",
    "DeploymentReady", "BootstrapReady", "KeystoneAPIReady", "TrustFlushReady", "IdentityBackendsReady",
)  # fmt: skip
"""The conditions that Ready aggregates, causes first."""
_PROBED: Final = {setting.condition: TRIAL_REASONS for setting in PROBED_SETTINGS}
OPTIONAL: Final = (*features.REASONS, "KeyBackupReady", "PasswordRotationReady", *_PROBED)
"""The conditions of optional features. They count towards Ready while they exist."""
EXTRA_CONFIG: Final = "ExtraConfigHealthy"
_KEYS: Final = ("Available", "Rotated", "Invalid")
REASONS: Final = {
    "SecretsReady": (
        "SecretsAvailable", "WaitingForDBCredentials", "WaitingForAdminCredentials", "ConfigError", "ForeignObject",
        "WriteRefused", *features.STORE_REASONS, UNAVAILABLE,
    ),
    "FernetKeysReady": ("GeneratingKeys", *(f"FernetKeys{word}" for word in _KEYS)),
    "CredentialKeysReady": (
        "GeneratingKeys", *(f"CredentialKeys{word}" for word in _KEYS), "MigratingCredentials",
        "CredentialMigrationFailed", CREDENTIAL_KEYS_LOST,
    ),
    "NetworkPolicyReady": ("NetworkPolicyReady", "NetworkPolicyNotRequired", CHANGE_HELD_BACK),
    "DatabaseReady": (
        "DatabaseSynced", "DBSyncInProgress", "DBSyncFailed", EXISTING_DATABASE, *upgrade.REASONS,
        *features.DATABASE_REASONS, *TRIAL_REASONS,
    ),
    "DeploymentReady": ("DeploymentReady", "WaitingForDeployment"),
    "BootstrapReady": ("BootstrapComplete", "BootstrapInProgress", "BootstrapFailed", "AdminSecretInvalid"),
    "KeystoneAPIReady": (
        "APIHealthy", "APIUnhealthy", "EndpointNotReady", "HealthCheckTimeout", "ConnectionFailed", "HealthCheckFailed",
        "DatabaseUnavailable", "NoReplicaReady",
    ),
    "TrustFlushReady": ("TrustFlushReady", "TrustFlushNotRequired"),
    "IdentityBackendsReady": (
        "IdentityBackendsNotRequired", "AllBackendsProjected", "WaitingForBackends", "WaitingForRollout",
    ),
    **features.REASONS,
    "CacheReady": (*features.REASONS["CacheReady"], NOT_SHARED, *TRIAL_REASONS),
    "KeyBackupReady": ("KeysBackedUp", "PushSecretNotSynced", *features.WRITE_REASONS),
    "PasswordRotationReady": (
        "PasswordRotationConfigured", "PasswordRotationPending", "PasswordNotRotatable", "PasswordNotRotated",
        "PushSecretNotSynced", *features.WRITE_REASONS,
    ),
    **_PROBED,
    EXTRA_CONFIG: ("ExtraConfigHealthy", "OwnedKeyOverridden", "UnknownOption", policy.INVALID_RULE),
    "Ready": ("AllReady", "NotAllReady"),
}  # fmt: skip
"""All reasons by condition type, for the generated reference."""
_WARNED: Final = frozenset(
    {"ConfigError", "FernetKeysInvalid", "CredentialKeysInvalid", "CredentialMigrationFailed", "DBSyncFailed",
     "BootstrapFailed", "AdminSecretInvalid", "ForeignObject", "WriteRefused", EXISTING_DATABASE,
     CREDENTIAL_KEYS_LOST, NOT_SHARED, "PasswordNotRotated", CHANGE_HELD_BACK, *upgrade.FAILURES}
)  # fmt: skip
"""Reasons that need user action, and so emit a warning event when they appear."""
EVENTS: Final = (
    "IdentityBackendSkipped", "FederationProxyImageMissing", "FederationMetadataStale", "SAMLEntityIDChanged",
    "SAMLKeyPairSwitched", "SAMLKeyPairLost", "OIDCPassphraseLost", "FernetKeysLost",
    "ExtraConfigOwnedKeyOverride", "FernetKeysRotated", "CredentialKeysRotated", "AdminPasswordRotated",
    *sorted(_WARNED),
    UNAVAILABLE, ABANDONED,
)  # fmt: skip
"""All event reasons, for the generated reference."""
_STEPS: Final = {
    "DBConnectionSecret": "SecretsReady", "FederationSecrets": "IdentityBackendsReady",
    "DirectoryTrial": "IdentityBackendsReady", "CachePause": "DeploymentReady",
    "SPMetadata": "IdentityBackendsReady", "SAMLWorkload": "DeploymentReady", "Config": "SecretsReady",
    "Prune": "SecretsReady", "FernetKeys": "FernetKeysReady", "CredentialKeys": "CredentialKeysReady",
    "NetworkPolicy": "NetworkPolicyReady", "Database": "DatabaseReady", "Deployment": "DeploymentReady",
    "Bootstrap": "BootstrapReady", "TrustFlush": "TrustFlushReady", "TakeOver": "FernetKeysReady",
    "PasswordRotation": "PasswordRotationReady", "Retention": "SecretsReady", **features.CONDITIONS,
}  # fmt: skip

LASTING_REASONS: Final = ("ChangeHeldBack", "DefaultDomainRefused", "DomainAlreadyExists", "DomainHasUsers")
"""The reasons that keep a backend from being projected until a user acts."""


def report(state: KeystoneState, outcome: Outcome) -> Report:
    if state.keystone.metadata.deletion_timestamp or state.namespace_terminating:
        return Report(conditions=state.stored, checks=())
    found = [*_parts(state, outcome), _extra_config(state)]
    ready = ready_condition(found, REQUIRED, OPTIONAL)
    reported = (*found, ready)
    return Report(
        conditions=reported,
        status=_status(state),
        events=tuple(_events(state, reported)),
        checks=state.checks,
        held=held_change(replace(state, reported=reported)),
    )


def _parts(state: KeystoneState, outcome: Outcome) -> list[Condition]:
    found = rule_conditions(GROUPS, state, lambda type_: _fallback(state, type_))
    if state.refusal is not None and isinstance(outcome, Failed):
        refused = _STEPS[state.refusal.step]
        found[refused] = false(refused, outcome.reason, outcome.message)
    return sorted(found.values(), key=lambda item: (*REQUIRED, *OPTIONAL).index(item.type))


def _fallback(state: KeystoneState, type_: str) -> Condition | None:
    """Fall back to the stored condition, but never report a healthy API while every pod is failing."""
    before = find(state.stored, type_)
    if type_ != "KeystoneAPIReady" or before is None or not (before.is_true or before.reason == "NoReplicaReady"):
        return before
    if ((state.child(DEPLOYMENT, state.name) or {}).get("status") or {}).get("readyReplicas"):
        return before if before.is_true else true(type_, "APIHealthy")
    detail = state.pod_failures.get(SERVING)
    return false(type_, "NoReplicaReady", f"no replica is ready; {detail}") if detail else before


def _extra_config(state: KeystoneState) -> Condition:
    """Report unparseable policy rules, and overridden and unknown options. This does not affect Ready."""
    if why := policy.unparseable_message(state.policy_rules):
        return false(EXTRA_CONFIG, policy.INVALID_RULE, why)

    overrides = state.desired.overridden
    unknown = unknown_options(state.keystone)
    if overrides:
        return false(EXTRA_CONFIG, "OwnedKeyOverridden", f"extraConfig overrides {', '.join(overrides)}")
    if unknown:
        return false(EXTRA_CONFIG, "UnknownOption", f"this Keystone does not know {', '.join(unknown)}")
    return true(EXTRA_CONFIG, "ExtraConfigHealthy")


def _status(state: KeystoneState) -> JsonObject:
    stored = state.keystone.status
    live = state.child(DEPLOYMENT, state.name)
    return {
        "endpoint": state.keystone.public_endpoint if live is not None else stored.endpoint,
        **({"publishedEndpoint": stored.published_endpoint} if stored.published_endpoint else {}),
        **upgrade_progress.status(state),
        "skippedBackends": _skipped(state) or None,
        "backendFault": _backend_fault(state),
        "adminLogin": state.admin_login.model_dump(by_alias=True) if state.admin_login else None,
    }


def _skipped(state: KeystoneState) -> list[JsonObject]:
    """Publish the reasons for the backend controller, which cannot see conflicts in TLS trust or total size."""
    generations = {item.name: item.generation for item in state.inputs.backends}
    return [
        {
            "name": excluded.name,
            "observedGeneration": generations[excluded.name],
            "message": excluded.why[:MAX_CAUSE_LENGTH],
        }
        for excluded in state.desired.excluded
        if excluded.fault
    ][:MAX_SKIPPED]


def _backend_events(state: KeystoneState) -> Iterator[Event]:
    """Emit each warning once, using the stored condition message to detect repeats."""
    before = find(state.stored, "IdentityBackendsReady")
    detail = before.message if before else ""
    for excluded in state.desired.excluded[:MAX_LISTED]:
        own = excluded.reason if excluded.reason in EVENTS else ""
        if (excluded.fault or own) and str(excluded) not in detail:
            result = "keeps its previous configuration" if excluded.held else "is skipped"
            yield Event(
                "Warning",
                own or "IdentityBackendSkipped",
                f"identity backend {excluded.name} {result}: {excluded.why}",
            )
    for text in state.desired.stale[:MAX_LISTED]:
        if text not in detail:
            yield Event("Warning", "FederationMetadataStale", text)


def _events(state: KeystoneState, reported: tuple[Condition, ...]) -> Iterator[Event]:
    yield from _backend_events(state)
    extra = find(reported, EXTRA_CONFIG)
    known = find(state.stored, EXTRA_CONFIG)
    if extra and extra.reason == "OwnedKeyOverridden" and (known is None or known.message != extra.message):
        yield Event("Warning", "ExtraConfigOwnedKeyOverride", extra.message)
    for item in reported:
        old = find(state.stored, item.type)
        if item.reason in _WARNED and (old is None or old.reason != item.reason):
            yield Event("Warning", item.reason, item.message)
    yield from state.events


def _backend_fault(state: KeystoneState) -> str | None:
    """Tell a Keystone that waits for a broken backend from one whose backends are still starting.

    A GitOps health check sees one object at a time, so the Keystone's own status must have the difference.
    """
    return next((fault[:MAX_CAUSE_LENGTH] for fault in _backend_faults(state)), None)


def _backend_faults(state: KeystoneState) -> Iterator[str]:
    for problem in state.inputs.unparseable:
        yield f"a backend cannot be parsed: {problem}"

    awaited = {excluded.name for excluded in state.desired.excluded}
    for item in sorted(state.inputs.backends, key=lambda item: item.name):
        if item.name in awaited and (reason := _lasting_reason(item.backend)):
            yield f"backend {item.name} reports {reason}"


def _lasting_reason(backend: KeystoneIdentityBackend) -> str | None:
    status = backend.status
    if status.observed_generation != backend.metadata.generation:
        return None  # the edit may be the fix

    if status.health and status.health.verdict == Verdict.FAILING.value:
        return status.health.reason
    if status.held_change and status.held_change.revision:
        return status.held_change.cause

    reasons = (item.reason for item in status.conditions if item.status == "False")
    return next((reason for reason in reasons if reason in LASTING_REASONS), None)
