"""Rules for deleting a backend: disable logins, remove its files from the pods, then clean up in Keystone."""

from typing import Final

from moorage.core.listing import join_limited
from moorage.core.outcome import Done, Failed, Outcome, Waiting
from moorage.keystone.backend.reconcile.adoption.release import domain_is_unmarked, other_owner_keeps_everything
from moorage.keystone.backend.reconcile.plan import DeleteDomain, DisableDomain, DomainPlan, Plan
from moorage.keystone.backend.reconcile.rule import POLL, RuleResult, Rules, evaluate
from moorage.keystone.backend.reconcile.state import (
    DEFAULT_DOMAIN_ID,
    STUCK_SECONDS,
    BackendState,
    Lookup,
)
from moorage.keystone.backend_settings.federation.desired import applied_of
from moorage.keystone.backend_settings.render import VARIANTS
from moorage.keystone.roles.record import revoked_on_deletion
from moorage.keystone.types.backend import DOMAIN_READY, FINALIZER, READY
from moorage.runtime.spec import Event, Finalized


def deletion_step[State: BackendState](state: State, rules: Rules[State]) -> Plan | Outcome | Finalized:
    result = evaluate((nothing_to_finalize, keystone_is_gone, other_owner_keeps_everything, *rules), state) or Done()
    return (domain_is_unmarked(state) or result) if isinstance(result, Finalized) else result


def nothing_to_finalize(state: BackendState) -> RuleResult:
    """Finish if our finalizer is gone or this version does not know the backend type."""
    return Finalized() if not state.holds_finalizer or state.in_effect.spec.type not in VARIANTS else None


def keystone_is_gone(observed: BackendState) -> RuleResult:
    """Finish the deletion and retain the domain if the Keystone is missing or being deleted.

    A backend must never block the teardown of the whole stack.
    """
    if observed.keystone is not None and not observed.keystone.terminating:
        return None
    state = "does not exist" if observed.keystone is None else "is being deleted"
    return _retain_and_finalize(observed, f"{observed.in_effect.spec.keystone_ref.label} {state}")


def configuration_is_gone(state: BackendState) -> RuleResult:
    """Wait until no Keystone replica runs with the backend's file.

    Keystone must never run with the file of a deleted domain. Without a recorded domain, none was projected.
    """
    file = state.file
    if state.conflicting and not _deletes_mounted_domain(state):
        return None  # the mounted file belongs to the conflicting backend
    if state.mount.carries:
        return _deleting(f"waiting until the Keystone Deployment no longer mounts {file}{_delay_details(state)}")
    if state.mount.exists and not state.mount.rolled_out and state.in_effect.status.domain_id:
        return _deleting(f"waiting until every replica runs without {file}{_delay_details(state)}")
    return None


def _delay_details(state: BackendState) -> str:
    """Explain a delay, but only after the first poll, so that a normal rollout causes no status writes."""
    if state.deletion_age < POLL:
        return ""
    cause = f"{state.keystone_problem}. Deletion resumes once that is resolved" if state.keystone_problem else ""
    force = (
        f". To finish now, remove finalizer {FINALIZER} by hand:"
        " the objects stay in Keystone, and the files in its pods until they restart"
    )
    return cause if state.deletion_age < STUCK_SECONDS else cause + force


def _deletes_mounted_domain(state: BackendState) -> bool:
    """Whether the file's domain will be deleted, in which case no successor can really be using the file."""
    return (
        state.deletes_domain
        and not state.successors
        and state.found is not None
        and state.found.name == state.domain_name
    )


def domain_is_retained(state: BackendState) -> RuleResult:
    return None if state.deletes_domain else Finalized(state.events_with(*_left_disabled(state)))


def domain_has_successor(state: BackendState) -> RuleResult:
    """Retain a domain that another backend adopts, whatever the deletion policy."""
    if not state.successors or (isinstance(state.lookup, Lookup) and state.found is None):
        return None
    message = (
        f"domain {state.domain_name!r} is retained in spite of deletionPolicy Delete:"
        f" backend {', '.join(state.successors)} adopts it"
    )
    return Finalized(state.events_with(Event("Warning", "DomainRetained", message), *_left_disabled(state)))


def admin_password_is_gone(state: BackendState) -> RuleResult:
    """Finish the deletion and retain the domain if the admin password, which is needed to delete it, is unavailable."""
    return _retain_and_finalize(state, state.admin_fault) if state.admin_fault else None


def deletion_step_worked(state: BackendState) -> RuleResult:
    """Keep the finalizer and retry with backoff. The domain is not re-enabled."""
    if state.failure is None:
        return None
    return _failed(state, state.failure.message)


def api_is_ready_for_deletion(state: BackendState) -> RuleResult:
    if state.keystone is None or state.keystone.api_ready:
        return None
    what = state.deleted_objects
    why = f" ({state.keystone.api_message})" if state.is_external else ""
    label = state.in_effect.spec.keystone_ref.label
    return _deleting(f"waiting for the API of {label} to delete {what}{why}. {state.recovery_hint}")


def deletion_lookup_worked(state: BackendState) -> RuleResult:
    """Fail the deletion unless the domain was looked up. After a failed lookup, the domain may still exist."""
    if isinstance(state.lookup, Lookup):
        return None
    why = state.lookup.message if state.lookup else "Keystone was not queried"
    return _failed(state, why)


CREATE_GRACE_SECONDS: Final = 90.0
"""Seconds in which a timed-out create may still complete. Keystone aborts requests after 60 by default."""


def no_create_is_pending(state: BackendState) -> RuleResult:
    """Wait for a pending create, which would leave an orphaned domain. Then finish with a warning."""
    if state.found is not None or not _create_may_be_pending(state):
        return None
    pending = f"a request to create domain {state.domain_name!r} (id {state.domain_id}) may still complete"
    if state.deletion_age < CREATE_GRACE_SECONDS:
        return _deleting(f"waiting up to {CREATE_GRACE_SECONDS:.0f} s: {pending}. {state.recovery_hint}")
    return Finalized(
        state.events_with(Event("Warning", "DomainDeleteFailed", f"{pending}; if it does, delete or adopt that domain"))
    )


def _create_may_be_pending(state: BackendState) -> bool:
    """Whether no domain is recorded and the last reconcile failed, found Keystone down, or was interrupted."""
    status = state.in_effect.status
    ready = state.stored(DOMAIN_READY)
    if (status.domain_id and not status.domain_lost) or any(item.reason == "DomainDeleted" for item in state.events):
        return False
    return ready is None or ready.is_true or ready.reason in ("IdentityAPIError", "WaitingForKeystoneAPI")


def domain_is_gone(state: BackendState) -> RuleResult:
    return Finalized(state.events) if state.found is None else None


def domain_is_removed(state: BackendState) -> RuleResult:
    """Disable, then delete. Foreign domains and the default domain are never deleted."""
    if state.found is None:
        return None
    if state.found.id == DEFAULT_DOMAIN_ID:
        return _retain_and_finalize(state, "the domain with id default is never deleted")
    return DisableDomain(state.found.id) if state.found.enabled else DeleteDomain(state.found.id)


def _deleting(message: str) -> Waiting:
    return Waiting("Deleting", message, after=POLL)


def _failed(state: BackendState, why: str) -> Failed:
    domain = state.failure is not None and isinstance(state.failure.plan, DomainPlan)
    return Failed("DomainDeleteFailed" if domain else state.teardown_failure, f"{why}. {state.recovery_hint}")


def _retain_and_finalize(state: BackendState, why: str) -> Finalized:
    """Finish with a warning, retaining the domain and the federation objects."""
    events = []
    if left := applied_of(state.in_effect).identity_providers:
        names = ", ".join(item.name for item in left)
        message = f"{why}; identity provider {names} stays in Keystone with its mapping and protocol"
        events.append(Event("Warning", "FederationTeardownFailed", message))

    reason = "DomainDeleteFailed" if state.deletes_domain else "DomainRetained"
    message = f"{why}; the backend is released and domain {state.domain_name!r} is retained"
    events.append(Event("Warning", reason, message))
    if not state.creates_groups and (roles := revoked_on_deletion(state)):
        events.append(Event("Warning", "RoleRetained", f"{why}; not revoked: {join_limited(roles, 5)}"))
    return Finalized(state.events_with(*events, *_left_disabled(state)))


def _left_disabled(state: BackendState) -> tuple[Event, ...]:
    """Warn if an abandoned deletion may have disabled the domain. Deletion never re-enables it."""
    ready = state.stored(READY)
    failed = ready is not None and ready.reason == "DomainDeleteFailed"
    unseen = state.edited_during_deletion and not isinstance(state.lookup, Lookup)
    disabled = state.found is not None and not state.found.enabled
    if state.adopts or not (disabled or failed or unseen):
        return ()
    status = "stays disabled" if disabled else "may have been disabled by the interrupted deletion"
    message = (
        f"domain {state.domain_name!r} {status}; to allow logins: openstack domain set --enable {state.domain_name}"
    )
    return (Event("Warning", "DomainLeftDisabled", message),)
