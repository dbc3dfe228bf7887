"""Rules for ConfigProjected: every replica runs exactly the declared configuration."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from moorage.core.outcome import Outcome, Waiting
from moorage.keystone.types.backend import CONFIG_PROJECTED, FEDERATION_OBJECTS_READY
from moorage.runtime.rules import Unknown

from .adoption.decide import SAVING
from .external import decide as external
from .external.state import UNUSABLE
from .holds import causes
from .render import Fault
from .rule import OBJECT_POLL, POLL, Rule, RuleResult, evaluate
from .state import BackendState


def declared_settings_are_served(state: BackendState) -> RuleResult:
    return causes.outcome_of(state.held_for(*causes.EDITS, *causes.FAULTS), after=POLL)


def configuration_renders(state: BackendState) -> RuleResult:
    """Skip a backend that cannot be rendered. The Secret watch triggers a retry."""
    return Waiting("WaitingForProjection", state.desired.message) if isinstance(state.desired, Fault) else None


def sidecar_is_declared(state: BackendState) -> RuleResult:
    """A federated backend cannot be projected without the sidecar image."""
    if state.desired_objects is None or state.keystone is None or state.keystone.sidecar:
        return None
    message = (
        f"spec.federation.proxyImage of Keystone {state.keystone.name} is not set,"
        f" and there is no sidecar without it{_still_enabled(state)}"
    )
    return Waiting("WaitingForProjection", message, after=POLL)


def _still_enabled(state: BackendState) -> str:
    """Explain that the identity provider could not be disabled. The sidecar denies its paths meanwhile."""
    enabled = state.stored(FEDERATION_OBJECTS_READY)
    if state.mount.carries or enabled is None or not enabled.is_true or not isinstance(state.lookup, Unknown):
        return ""
    return f"; the identity provider is still enabled, because Keystone cannot be queried: {state.lookup.message}"


def has_no_conflicts(state: BackendState) -> RuleResult:
    if state.mount.current or not state.conflicting:
        return None
    names = ", ".join(conflict.name for conflict in state.conflicting)
    why = "; ".join(conflict.why for conflict in state.conflicting[:3])
    message = f"backend {names} takes priority and is served: {why}. Change this backend, or delete one of them"
    return Waiting("WaitingForProjection", message, after=POLL)


def keystone_accepts_backend(state: BackendState) -> RuleResult:
    """Relay why the Keystone controller skipped this backend. The message may be one reconcile old."""
    if state.mount.carries or state.keystone is None or not state.keystone.skip_message:
        return None
    detail = f"{state.served.spec.keystone_ref.label} last reported: {state.keystone.skip_message}"
    if state.is_external:
        return Waiting("WaitingForProjection", f"its files are not published; {detail}", after=POLL)
    return Waiting("WaitingForProjection", f"{state.file} is not mounted; {detail}{_still_enabled(state)}", after=POLL)


def change_is_accepted(state: BackendState) -> RuleResult:
    """An LDAP change waits for its probe, and is held back if it would break the mounted configuration."""
    return causes.outcome_of(state.held_for(*causes.DIRECTORY), after=POLL)


def configuration_is_mounted(state: BackendState) -> RuleResult:
    if state.mount.current:
        return None
    message = (
        f"the Keystone Deployment mounts an older {state.file}"
        if state.mount.carries
        else f"{state.file} is not mounted yet{_still_enabled(state)}"
    )
    return Waiting("WaitingForProjection", message, after=POLL)


def domain_is_known_to_the_pods(state: BackendState) -> RuleResult:
    """Keystone binds a file to a domain ID once per process, and ignores the file if the domain is missing then."""
    if not (state.lost or state.renewed or state.served.status.domain_lost):
        return None
    message = f"domain {state.domain_name!r} was deleted or renamed in Keystone; the pods roll once it exists again"
    return Waiting("WaitingForRollout", message, after=POLL)


_NOT_REPLACED: Final = "replicas of the previous template still serve"
_DRAIN_POLL: Final = 2.0


def _not_ready(state: BackendState) -> str:
    """Mention the directory only if its probe failed."""
    silent = state.directory is not None and state.directory.status == "False" and not state.directory.responds
    hint = " (one may wait for the directory: see condition DirectoryReachable)" if silent else ""
    return f"every replica has this configuration, but not all are ready{hint}{state.keystone_problem}"


def every_replica_runs_it(state: BackendState) -> RuleResult:
    """A pending rollout counts as not projected, even if the backend was Ready."""
    if state.mount.draining:
        return Waiting("WaitingForRollout", _NOT_REPLACED, after=_DRAIN_POLL)
    if state.mount.rolled_out:
        return None
    return Waiting("WaitingForRollout", _not_ready(state) if state.mount.replaced else _NOT_REPLACED, after=POLL)


def keystone_can_use_the_directory(state: BackendState) -> RuleResult:
    """A failure stands until a probe or Keystone contradicts it, also while the operator restarts."""
    probe = state.directory
    if probe is None or not (probe.may_fail_logins or probe.reason == "ProbePending"):
        return None

    check = state.login_check
    if check is not None:
        message = external.with_likely_cause(check.detail, probe)
        return Waiting(UNUSABLE, message, after=OBJECT_POLL) if check.result == UNUSABLE else None

    before = state.stored(CONFIG_PROJECTED)
    return Waiting(UNUSABLE, before.message, after=POLL) if before and before.reason == UNUSABLE else None


_PROJECTION_RULES: Final[tuple[Rule, ...]] = (
    configuration_renders,
    has_no_conflicts,
    sidecar_is_declared,
    keystone_accepts_backend,
    change_is_accepted,  # before the mount is checked, so that a held change is reported with its cause
    configuration_is_mounted,
    domain_is_known_to_the_pods,  # before the rollout is checked, because running pods may have ignored the file
    every_replica_runs_it,
)
CONFIG_RULES: Final[tuple[Rule, ...]] = (
    declared_settings_are_served,
    *_PROJECTION_RULES,
    keystone_can_use_the_directory,
)

_RENDER_RULES: Final[tuple[Rule, ...]] = (configuration_renders, has_no_conflicts, keystone_accepts_backend)
_WEB_SERVER_RULES: Final[tuple[Rule, ...]] = (
    *_RENDER_RULES,
    external.web_files_are_published,
    external.web_server_is_configured,
)
_DIRECTORY_RULES: Final[tuple[Rule, ...]] = (
    *external.CLEANUP_RULES,
    *_RENDER_RULES,
    change_is_accepted,
    *external.DELIVERY_RULES,
)


def directory_is_in_effect(state: BackendState) -> RuleResult:
    """A held edit does not stop the accepted settings from being written, but it is reported first."""
    result = evaluate(_DIRECTORY_RULES, state)
    continues = result in (external.ANNOUNCEMENT, SAVING) or not isinstance(result, Outcome | None)
    return result if continues else declared_settings_are_served(state) or result


def config_rules(state: BackendState) -> Sequence[Rule]:
    if not state.is_external:
        return CONFIG_RULES
    return (
        (directory_is_in_effect,)
        if state.desired_objects is None
        else (declared_settings_are_served, *_WEB_SERVER_RULES)
    )


def is_projected(state: BackendState) -> bool:
    """Whether every replica runs the settings in effect. A held edit does not stop their repair."""
    return evaluate(_WEB_SERVER_RULES if state.is_external else _PROJECTION_RULES, state) is None
