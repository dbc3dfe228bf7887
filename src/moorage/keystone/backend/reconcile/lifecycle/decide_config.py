"""Rules for ConfigProjected: every replica runs exactly the declared configuration."""

from typing import Final

from moorage.core.outcome import Waiting
from moorage.keystone.backend.reconcile.rule import POLL, RuleResult
from moorage.keystone.backend.reconcile.state import BackendState
from moorage.keystone.backend_settings import causes
from moorage.keystone.connection.fault import Fault
from moorage.keystone.types.backend import FEDERATION_OBJECTS_READY
from moorage.runtime.rules import Unknown


def declared_settings_are_in_effect(state: BackendState) -> RuleResult:
    return causes.outcome_of(state.held_for(*causes.EDITS, *causes.FAULTS, causes.TRIAL_FAILED), after=POLL)


def configuration_renders(state: BackendState) -> RuleResult:
    """Skip a backend that cannot be rendered. The Secret watch triggers a retry."""
    return Waiting("WaitingForProjection", state.desired.message) if isinstance(state.desired, Fault) else None


def still_enabled(state: BackendState) -> str:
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
    message = (
        f"backend {names} takes priority and is in use: {why}. Change this backend, or delete one of them"
        " after checking the effects with `moorage delete --dry-run`"
    )
    return Waiting("WaitingForProjection", message, after=POLL)


def keystone_accepts_backend(state: BackendState) -> RuleResult:
    """Relay why the Keystone controller skipped this backend. The message may be one reconcile old."""
    if state.mount.carries or state.keystone is None or not state.keystone.skip_message:
        return None
    detail = f"{state.in_effect.spec.keystone_ref.label} last reported: {state.keystone.skip_message}"
    if state.is_external:
        return Waiting("WaitingForProjection", f"its files are not published; {detail}", after=POLL)
    return Waiting("WaitingForProjection", f"{state.file} is not mounted; {detail}{still_enabled(state)}", after=POLL)


def configuration_is_mounted(state: BackendState) -> RuleResult:
    if state.mount.current:
        return None
    message = (
        f"the Keystone Deployment mounts an older {state.file}"
        if state.mount.carries
        else f"{state.file} is not mounted yet{still_enabled(state)}"
    )
    return Waiting("WaitingForProjection", message, after=POLL)


_NOT_REPLACED: Final = "pods with the previous configuration are still running"
_DRAIN_POLL: Final = 2.0


def every_replica_runs_it(state: BackendState, hint: str = "") -> RuleResult:
    """Wait until every replica is ready with this configuration, and the old pods are gone.

    A pending rollout counts as not projected, even if the backend was Ready. `hint` may explain unready pods.
    """
    if state.mount.draining:
        return Waiting("WaitingForRollout", _NOT_REPLACED, after=_DRAIN_POLL)
    if state.mount.rolled_out:
        return None

    not_ready = f"every replica has this configuration, but not all are ready{hint}{state.keystone_problem}"
    return Waiting("WaitingForRollout", not_ready if state.mount.replaced else _NOT_REPLACED, after=POLL)
